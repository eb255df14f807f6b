#include "services/ledgers/evm/modexp.h"

#include <gmp.h>

#include <algorithm>
#include <limits>

namespace asterism::ledgers {
namespace {

constexpr uint64_t header_bytes = 96;

/// The bytes of the input from `offset` on, at most `size` of them. Missing input counts as trailing zeros.
BytesView part(BytesView input, uint64_t offset, uint64_t size) {
  return offset >= input.size() ? BytesView{} : input.substr(offset, size);
}

uint256 padded_number(BytesView input, uint64_t offset, uint64_t size) {
  Bytes bytes(part(input, offset, size));
  bytes.resize(size);
  return to_uint256(bytes);
}

struct Lengths {
  explicit Lengths(BytesView input)
      : base(padded_number(input, 0, 32).saturated()),
        exponent(padded_number(input, 32, 32).saturated()),
        modulus(padded_number(input, 64, 32).saturated()) {}
  uint64_t base, exponent, modulus;
};

/// How hard one multiplication is: EIP-198, EIP-2565 and EIP-7883.
uint256 multiplication_complexity(uint64_t longest, Revision revision) {
  const uint256 length = longest, words = (length + 7) >> 3;
  if (revision >= Revision::osaka) return longest <= 32 ? uint256{16} : (words * words) << 1;
  if (revision >= Revision::berlin) return words * words;
  const uint256 square = length * length;
  if (longest <= 64) return square;
  if (longest <= 1024) return (square >> 2) + length * 96 - 3072;
  return (square >> 4) + length * 480 - 199680;
}

uint256 iterations(BytesView input, const Lengths& lengths, Revision revision) {
  const uint64_t head_size = std::min<uint64_t>(lengths.exponent, 32);
  const uint64_t offset = lengths.base > input.size() ? input.size() : header_bytes + lengths.base;
  const int head_bits = bit_width(padded_number(input, offset, head_size));
  const uint256 beyond = lengths.exponent > 32 ? lengths.exponent - 32 : 0;
  const uint256 count =
      beyond * (revision >= Revision::osaka ? 16 : 8) + static_cast<uint64_t>(std::max(head_bits - 1, 0));
  return std::max(count, uint256{1});
}

/// A number of GMP that frees itself.
struct Number {
  Number() { mpz_init(value); }
  /// `size` bytes, the last of which may be missing.
  Number(BytesView bytes, uint64_t size) : Number() {
    mpz_import(value, bytes.size(), 1, 1, 1, 0, bytes.data());
    mpz_mul_2exp(value, value, 8 * (size - bytes.size()));
  }
  ~Number() { mpz_clear(value); }
  Number(const Number&) = delete;
  Number& operator=(const Number&) = delete;
  mpz_t value;
};

}  // namespace

int64_t modexp_gas(BytesView input, Revision revision) {
  const Lengths lengths(input);
  const uint256 work = multiplication_complexity(std::max(lengths.base, lengths.modulus), revision) *
                       iterations(input, lengths, revision);
  const uint64_t divisor = revision >= Revision::osaka ? 1 : revision >= Revision::berlin ? 3 : 20;
  const uint64_t least = revision >= Revision::osaka ? 500 : revision >= Revision::berlin ? 200 : 0;
  constexpr uint64_t most = std::numeric_limits<int64_t>::max();
  return static_cast<int64_t>(std::clamp((work / divisor).saturated(), least, most));
}

bool modexp(BytesView input, Revision revision, Bytes& output) {
  const Lengths lengths(input);
  if (revision >= Revision::osaka && std::max({lengths.base, lengths.exponent, lengths.modulus}) > 1024) {
    return false;  // EIP-7823
  }
  if (lengths.modulus == 0) return true;
  const uint64_t exponent_offset = header_bytes + lengths.base, modulus_offset = exponent_offset + lengths.exponent;
  const Number modulus(part(input, modulus_offset, lengths.modulus), lengths.modulus);
  output.resize(lengths.modulus);
  if (mpz_cmp_ui(modulus.value, 1) <= 0) return true;
  const Number base(part(input, header_bytes, lengths.base), lengths.base);
  const Number exponent(part(input, exponent_offset, lengths.exponent), lengths.exponent);
  Number power;
  mpz_powm(power.value, base.value, exponent.value, modulus.value);
  const size_t size = (mpz_sizeinbase(power.value, 2) + 7) / 8;
  if (mpz_sgn(power.value) != 0) mpz_export(output.data() + lengths.modulus - size, nullptr, 1, 1, 1, 0, power.value);
  return true;
}

}  // namespace asterism::ledgers
