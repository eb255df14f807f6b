#include "services/content/ipld/multibase.h"

#include <algorithm>

#include "engine/base/ascii.h"
#include "engine/base/assert.h"
#include "engine/base/radix.h"

namespace asterism::content {

namespace {

struct Alphabet {
  Multibase base;
  std::string_view name, digits;

  bool has_whole_bits() const { return std::has_single_bit(digits.size()); }
  unsigned bits() const { return static_cast<unsigned>(std::countr_zero(digits.size())); }
  bool ignores_case() const { return digits.size() <= 36; }
};

constexpr Alphabet alphabets[] = {
    {Multibase::base16, "base16", "0123456789abcdef"},
    {Multibase::base16upper, "base16upper", "0123456789ABCDEF"},
    {Multibase::base32, "base32", base32_digits},
    {Multibase::base32upper, "base32upper", "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"},
    {Multibase::base36, "base36", "0123456789abcdefghijklmnopqrstuvwxyz"},
    {Multibase::base36upper, "base36upper", "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ"},
    {Multibase::base58btc, "base58btc", base58_digits},
    {Multibase::base64, "base64", "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"},
    {Multibase::base64url, "base64url", "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"},
};
constexpr size_t radix_digits_max = 2048;

const Alphabet* find_alphabet(Multibase base) {
  const auto* found = std::ranges::find(alphabets, base, &Alphabet::base);
  return found == std::end(alphabets) ? nullptr : found;
}

}  // namespace

std::optional<Multibase> multibase_named(std::string_view name) {
  const auto* found = std::ranges::find(alphabets, name, &Alphabet::name);
  return found == std::end(alphabets) ? std::nullopt : std::optional(found->base);
}

std::string to_digits(Multibase base, BytesView bytes) {
  const Alphabet* alphabet = find_alphabet(base);
  ASSERT(alphabet != nullptr);
  return spell_digits(alphabet->has_whole_bits() ? regroup_bits(bytes, 8, alphabet->bits(), true)
                                                 : change_radix(bytes, 256, alphabet->digits.size()),
                      alphabet->digits);
}

Result<Bytes> from_digits(Multibase base, std::string_view digits) {
  const Alphabet* alphabet = find_alphabet(base);
  if (alphabet == nullptr) return fail(ErrorCode::invalid_argument, "selected encoding not supported");
  if (!alphabet->has_whole_bits() && digits.size() > radix_digits_max)
    return fail(ErrorCode::invalid_argument, "{} has at most {} digits", alphabet->name, radix_digits_max);
  const std::string lower_digits = folded(alphabet->digits);
  Bytes values;
  for (const char digit : digits) {
    const size_t value = alphabet->ignores_case() ? lower_digits.find(to_lower(digit)) : alphabet->digits.find(digit);
    if (value == std::string_view::npos)
      return fail(ErrorCode::invalid_argument, "illegal {} data at input byte {}", alphabet->name, values.size());
    values.push_back(static_cast<char>(value));
  }
  if (!alphabet->has_whole_bits()) return change_radix(values, alphabet->digits.size(), 256);
  if (values.size() * alphabet->bits() % 8 >= alphabet->bits())
    return fail(ErrorCode::invalid_argument, "{} has one digit too many or too few", alphabet->name);
  return regroup_bits(values, alphabet->bits(), 8, false);
}

std::string to_multibase(Multibase base, BytesView bytes) { return static_cast<char>(base) + to_digits(base, bytes); }

Result<Bytes> from_multibase(std::string_view text) {
  if (text.empty()) return fail(ErrorCode::invalid_argument, "cannot decode multibase for zero length string");
  return from_digits(static_cast<Multibase>(text.front()), text.substr(1));
}

}  // namespace asterism::content
