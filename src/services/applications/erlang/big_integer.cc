#include "services/applications/erlang/big_integer.h"

#include <gmpxx.h>

#include "services/applications/erlang/external_tag.h"

namespace asterism::applications {

/// The order of bytes for mpz_import and mpz_export.
constexpr int lowest_byte_first = -1;

std::optional<std::string> big_integer_text(const Term& term) {
  ByteReader in(term.text());
  const uint8_t tag = in.u8();
  if (!term.is(Term::Kind::opaque) || (tag != small_big_ext && tag != large_big_ext)) return std::nullopt;
  const size_t size = tag == small_big_ext ? in.u8() : in.u32_be();
  const bool negative = in.u8() != 0;
  // A byte has more than two digits.
  if (size > big_integer_digits_max / 2) return std::nullopt;
  const BytesView magnitude = in.raw(size);
  mpz_class number;
  mpz_import(number.get_mpz_t(), magnitude.size(), lowest_byte_first, 1, 0, 0, magnitude.data());
  const std::string digits = number.get_str();
  if (digits.size() > big_integer_digits_max) return std::nullopt;
  return negative ? "-" + digits : digits;
}

Term big_integer_from(std::string_view text) {
  const mpz_class number(std::string(text), 10);
  Bytes magnitude((mpz_sizeinbase(number.get_mpz_t(), 2) + 7) / 8, '\0');
  mpz_export(magnitude.data(), nullptr, lowest_byte_first, 1, 0, 0, number.get_mpz_t());
  Bytes encoded;
  ByteWriter out(encoded);
  const bool is_small = magnitude.size() <= UINT8_MAX;
  out.u8(is_small ? small_big_ext : large_big_ext);
  is_small ? out.u8(magnitude.size()) : out.u32_be(magnitude.size());
  out.u8(number < 0);
  out.raw(magnitude);
  return Term::opaque(std::move(encoded));
}

}  // namespace asterism::applications
