#include "services/streams/dataflow/binary_fraction.h"

#include <cmath>

#include "engine/base/assert.h"

namespace asterism::streams {

namespace {

/// Squares of doubles lie between 2^-2148 and 2^2048, and a weight adds 63 bits.
constexpr int64_t fraction_exponent_max = 2200;
constexpr size_t fraction_bytes_max = 2 * fraction_exponent_max / 8;

int64_t bits_of(const mpz_class& number) { return static_cast<int64_t>(mpz_sizeinbase(number.get_mpz_t(), 2)); }
int64_t lowest_bit_of(const mpz_class& number) { return static_cast<int64_t>(mpz_scan1(number.get_mpz_t(), 0)); }

}  // namespace

BinaryFraction::BinaryFraction(double finite) {
  ASSERT(std::isfinite(finite));
  constexpr int digits = std::numeric_limits<double>::digits;
  int exponent = 0;
  mantissa_ = static_cast<int64_t>(std::ldexp(std::frexp(finite, &exponent), digits));
  exponent_ = exponent - digits;
}

BinaryFraction BinaryFraction::operator*(const BinaryFraction& other) const {
  BinaryFraction product;
  product.mantissa_ = mantissa_ * other.mantissa_;
  product.exponent_ = exponent_ + other.exponent_;
  return product;
}

void BinaryFraction::add(const BinaryFraction& other, int64_t times) {
  if (other.exponent_ < exponent_) {
    mantissa_ <<= exponent_ - other.exponent_;
    exponent_ = other.exponent_;
  }
  mpz_class term = other.mantissa_ * times;
  term <<= other.exponent_ - exponent_;
  mantissa_ += term;
}

double BinaryFraction::rounded_quotient(const BinaryFraction& divisor, int digits, int exponent_min) const {
  ASSERT(divisor.mantissa_ > 0);
  if (mantissa_ == 0) return 0;
  // The quotient gets more bits than the result, so at least one is dropped.
  const int64_t shift = bits_of(divisor.mantissa_) + digits + 1;
  const int64_t exponent = exponent_ - divisor.exponent_ - shift;
  mpz_class quotient = abs(mantissa_) << shift;
  mpz_class remainder;
  mpz_tdiv_qr(quotient.get_mpz_t(), remainder.get_mpz_t(), quotient.get_mpz_t(), divisor.mantissa_.get_mpz_t());

  const int64_t dropped = std::max(bits_of(quotient) - digits, exponent_min - exponent);
  const bool has_half = mpz_tstbit(quotient.get_mpz_t(), dropped - 1) != 0;
  const bool has_more = remainder != 0 || lowest_bit_of(quotient) < dropped - 1;
  quotient >>= dropped;
  uint64_t kept = quotient.get_ui();
  if (has_half && (has_more || kept % 2 == 1)) ++kept;
  return sgn(mantissa_) * std::ldexp(static_cast<double>(kept), static_cast<int>(exponent + dropped));
}

void BinaryFraction::write(ByteWriter& out) const {
  if (mantissa_ == 0) return out.varint(0);
  const int64_t zeros = lowest_bit_of(mantissa_);
  const mpz_class odd = abs(mantissa_) >> zeros;
  Bytes bytes((bits_of(odd) + 7) / 8, '\0');
  mpz_export(bytes.data(), nullptr, 1, 1, 0, 0, odd.get_mpz_t());
  out.varint(2 * bytes.size() + (mantissa_ < 0 ? 1 : 0));
  out.varint(exponent_ + zeros + fraction_exponent_max);
  out.raw(bytes);
}

void BinaryFraction::read(ByteReader& in) {
  mantissa_ = 0;
  exponent_ = 0;
  const uint64_t size_and_sign = in.varint();
  if (size_and_sign == 0) return;
  const uint64_t biased_exponent = in.varint();
  const BytesView bytes = in.raw(size_and_sign / 2);
  if (bytes.empty() || bytes.size() > fraction_bytes_max || biased_exponent > uint64_t{2} * fraction_exponent_max)
    return in.fail();
  mpz_import(mantissa_.get_mpz_t(), bytes.size(), 1, 1, 0, 0, bytes.data());
  if (size_and_sign % 2 == 1) mantissa_ = -mantissa_;
  exponent_ = static_cast<int64_t>(biased_exponent) - fraction_exponent_max;
}

}  // namespace asterism::streams
