#include "services/applications/erlang/big_integer.h"

#include <fmt/format.h>

#include "services/applications/erlang/external_tag.h"

namespace asterism::applications {

/// Digits are converted 16 at a time, which leaves room for a byte in 64 bits.
constexpr size_t digits_of_a_group = 16;
constexpr uint64_t digit_group_base = 10'000'000'000'000'000;

std::optional<std::string> big_integer_text(const Term& term) {
  ByteReader in(term.text());
  const uint8_t tag = in.u8();
  if (!term.is(Term::Kind::opaque) || (tag != small_big_ext && tag != large_big_ext)) return std::nullopt;
  const size_t size = tag == small_big_ext ? in.u8() : in.u32_be();
  const bool negative = in.u8() != 0;
  // A byte has more than two digits.
  if (size > big_integer_digits_max / 2) return std::nullopt;
  Bytes magnitude(in.raw(size));  // the lowest byte first
  std::string digits;
  while (!magnitude.empty()) {
    uint64_t rest = 0;
    for (size_t i = magnitude.size(); i-- > 0;) {
      rest = rest << 8 | static_cast<uint8_t>(magnitude[i]);
      magnitude[i] = static_cast<char>(rest / digit_group_base);
      rest %= digit_group_base;
    }
    while (magnitude.ends_with('\0')) magnitude.pop_back();
    digits.insert(0, fmt::format("{:0{}}", rest, magnitude.empty() ? 1 : digits_of_a_group));
  }
  if (digits.size() > big_integer_digits_max) return std::nullopt;
  return negative ? "-" + digits : digits;
}

Term big_integer_from(std::string_view text) {
  const bool negative = text.starts_with('-');
  text.remove_prefix(negative ? 1 : 0);
  Bytes magnitude;
  while (!text.empty()) {
    const std::string_view group = text.substr(0, digits_of_a_group);
    text.remove_prefix(group.size());
    uint64_t carry = 0, factor = 1;
    for (const char digit : group) {
      carry = 10 * carry + (digit - '0');
      factor *= 10;
    }
    for (char& byte : magnitude) {
      carry += static_cast<uint8_t>(byte) * factor;
      byte = static_cast<char>(carry);
      carry >>= 8;
    }
    for (; carry != 0; carry >>= 8) magnitude.push_back(static_cast<char>(carry));
  }
  Bytes encoded;
  ByteWriter out(encoded);
  const bool is_small = magnitude.size() <= UINT8_MAX;
  out.u8(is_small ? small_big_ext : large_big_ext);
  is_small ? out.u8(magnitude.size()) : out.u32_be(magnitude.size());
  out.u8(negative);
  out.raw(magnitude);
  return Term::opaque(std::move(encoded));
}

}  // namespace asterism::applications
