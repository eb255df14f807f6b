#include "services/streams/types/numeric.h"

#include <gmpxx.h>

#include <array>
#include <charconv>
#include <cmath>

#include "engine/base/assert.h"
#include "services/streams/types/scan.h"

namespace asterism::streams {

namespace {

constexpr int small_digits_max = 18;  // every number of so many digits fits 64 bits
constexpr int significant_digits_min = 16;

constexpr auto powers_of_ten = [] {
  std::array<int64_t, small_digits_max + 1> powers{1};
  for (size_t i = 1; i < powers.size(); ++i) powers[i] = powers[i - 1] * 10;
  return powers;
}();

uint64_t absolute(int64_t value) { return value < 0 ? 0 - static_cast<uint64_t>(value) : value; }

/// Whether an inexact quotient, cut toward zero, moves one step away from zero.
bool rounds_away(Rounding rounding, bool is_negative, bool is_half_or_more) {
  if (rounding == Rounding::half_away_from_zero) return is_half_or_more;
  return rounding == (is_negative ? Rounding::floor : Rounding::ceiling);
}

Int128 rounded_quotient(Int128 dividend, Int128 divisor, Rounding rounding) {
  const Int128 quotient = dividend / divisor;
  const Int128 rest = dividend - quotient * divisor;
  if (rest == 0) return quotient;
  const bool is_negative = (dividend < 0) != (divisor < 0);
  const bool is_half_or_more = 2 * (rest < 0 ? -rest : rest) >= (divisor < 0 ? -divisor : divisor);
  if (!rounds_away(rounding, is_negative, is_half_or_more)) return quotient;
  return is_negative ? quotient - 1 : quotient + 1;
}

/// Takes an exponent such as "e-5". Yields 0 if there is none.
int64_t take_exponent(Scanner& in) {
  Scanner ahead = in;
  if (!ahead.take('e') && !ahead.take('E')) return 0;
  const bool is_negative = ahead.take_sign();
  const std::string_view digits = ahead.take_digits();
  if (digits.empty()) return 0;  // the caller finds the "e" left over
  in = ahead;
  return is_negative ? -capped_value_of(digits) : capped_value_of(digits);
}

SqlResult<Numeric> parse_special_numeric(std::string_view input) {
  Scanner word(without_white_space(input));
  if (equals_folded(word.rest(), "nan")) return Numeric::nan();
  word.take_sign();
  if (equals_folded(word.rest(), "infinity") || equals_folded(word.rest(), "inf"))
    return sql_error(sqlstate::feature_not_supported, "infinity is not supported for type numeric");
  return invalid_input(Type::numeric, input);
}

}  // namespace

/// A class of its own, so that the header needs no gmpxx.h.
class Numeric::Big : public mpz_class {
 public:
  using mpz_class::mpz_class;

  void shift(int places) {
    if (places == 0) return;
    mpz_class power;
    mpz_ui_pow_ui(power.get_mpz_t(), 10, places);
    *this *= power;
  }
};

Numeric Numeric::from_big(Big&& mantissa, int scale) {
  Numeric number;
  number.scale_ = scale;
  number.small_ = mantissa.fits_slong_p() ? mantissa.get_si() : sgn(mantissa);
  if (!mantissa.fits_slong_p()) number.big_ = std::make_shared<const Big>(std::move(mantissa));
  return number;
}

Numeric::Big Numeric::widened(int shift) const {
  Big wide = big_ ? *big_ : Big(small_);
  wide.shift(shift);
  return wide;
}

std::optional<Int128> Numeric::shifted(int shift) const {
  if (big_ || shift > small_digits_max) return std::nullopt;
  return Int128{small_} * powers_of_ten[shift];
}

Numeric Numeric::from_int128(Int128 mantissa, int scale) {
  ASSERT(scale >= 0);
  if (mantissa == static_cast<int64_t>(mantissa)) {
    Numeric number(static_cast<int64_t>(mantissa));
    number.scale_ = scale;
    return number;
  }
  return from_big((Big(static_cast<int64_t>(mantissa >> 64)) << 64) + static_cast<uint64_t>(mantissa), scale);
}

Numeric Numeric::from_digits(bool is_negative, std::string_view digits, int exponent, int scale) {
  const int shift = exponent + scale;
  ASSERT(shift >= 0);
  if (digits.size() <= small_digits_max && shift <= small_digits_max) {
    int64_t mantissa = 0;
    for (const char digit : digits) mantissa = mantissa * 10 + (digit - '0');
    return from_int128(Int128{is_negative ? -mantissa : mantissa} * powers_of_ten[shift], scale);
  }
  Big wide;
  if (!digits.empty()) wide.set_str(std::string(digits), 10);
  if (is_negative) wide *= -1;
  wide.shift(shift);
  return from_big(std::move(wide), scale);
}

Numeric Numeric::nan() {
  Numeric number;
  number.is_nan_ = true;
  return number;
}

SqlResult<Numeric> Numeric::parse(std::string_view text) {
  Scanner in(without_white_space(text));
  const bool is_negative = in.take_sign();
  const std::string_view whole = in.take_digits();
  in.take('.');
  const std::string_view fraction = in.take_digits();
  if (whole.empty() && fraction.empty()) return parse_special_numeric(text);
  const int64_t exponent = take_exponent(in) - std::ssize(fraction);
  if (!in.at_end()) return invalid_input(Type::numeric, text);

  std::string digits(whole);
  digits += fraction;
  digits.erase(0, digits.find_first_not_of('0'));
  if (-exponent > numeric_digits_max) return numeric_overflow();
  const int scale = static_cast<int>(std::max<int64_t>(-exponent, 0));
  if (digits.empty()) return from_int128(0, scale);
  if (std::ssize(digits) + exponent > numeric_digits_max) return numeric_overflow();
  return from_digits(is_negative, digits, static_cast<int>(exponent), scale);
}

std::string Numeric::digits() const {
  if (small_ == 0) return {};
  if (!big_) return std::to_string(absolute(small_));
  std::string text(mpz_sizeinbase(big_->get_mpz_t(), 10) + 2, '\0');
  mpz_get_str(text.data(), 10, big_->get_mpz_t());
  text.resize(text.find('\0'));
  if (small_ < 0) text.erase(0, 1);
  return text;
}

int Numeric::magnitude() const {
  if (small_ == 0) return 0;
  if (big_) return static_cast<int>(digits().size()) - scale_;
  int count = 1;
  while (count <= small_digits_max && absolute(small_) >= static_cast<uint64_t>(powers_of_ten[count])) ++count;
  return count - scale_;
}

int Numeric::weight() const { return small_ == 0 ? 0 : (magnitude() - 1) >> 2; }

int Numeric::leading_group() const {
  const std::string text = digits();
  const size_t count = ((static_cast<int>(text.size()) - scale_ - 1) & 3) + 1;
  int group = 0;
  for (size_t i = 0; i < count; ++i) group = group * 10 + (i < text.size() ? text[i] - '0' : 0);
  return group;
}

size_t Numeric::heap_bytes() const {
  constexpr size_t overhead_bytes = 48;
  return big_ ? overhead_bytes + mpz_size(big_->get_mpz_t()) * sizeof(mp_limb_t) : 0;
}

Numeric Numeric::rounded(int scale, Rounding rounding) const {
  if (is_nan_ || scale == scale_) return *this;
  if (const std::optional<Int128> longer = scale > scale_ ? shifted(scale - scale_) : std::nullopt)
    return from_int128(*longer, scale);
  if (scale >= 0) return quotient(Numeric(1), scale, rounding);
  const Numeric unit = from_digits(false, "1", -scale, 0);
  return quotient(unit, 0, rounding) * unit;
}

Numeric Numeric::trimmed() const {
  if (small_ == 0) return rounded(0);
  const std::string text = digits();
  const auto zeros = static_cast<int>(text.size() - 1 - text.find_last_not_of('0'));
  return rounded(std::max(scale_ - zeros, 0));
}

SqlResult<Numeric> Numeric::checked() const {
  if (scale_ > numeric_digits_max) return rounded(numeric_digits_max).checked();
  // GMP's count of digits is cheap, and at most one too high.
  const bool may_be_long =
      big_ && static_cast<int>(mpz_sizeinbase(big_->get_mpz_t(), 10)) - scale_ > numeric_digits_max;
  if (may_be_long && magnitude() > numeric_digits_max) return numeric_overflow();
  return *this;
}

double Numeric::to_double() const {
  if (is_nan_) return NAN;
  // Both operands are exact, so the quotient is rounded correctly.
  if (!big_ && absolute(small_) <= uint64_t{1} << 53 && scale_ <= small_digits_max)
    return static_cast<double>(small_) / static_cast<double>(powers_of_ten[scale_]);
  const std::string text = to_string();
  double value = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), value).ec == std::errc{}) return value;
  return magnitude() > 0 ? sign() * HUGE_VAL : 0;
}

std::optional<int64_t> Numeric::to_int64() const {
  const Numeric whole = rounded(0);
  if (whole.is_nan_ || whole.big_) return std::nullopt;
  return whole.small_;
}

void Numeric::append_to(std::string& out) const {
  if (is_nan_) {
    out += "NaN";
    return;
  }
  if (small_ < 0) out += '-';
  const std::string text = digits();
  const auto scale = static_cast<size_t>(scale_);
  if (text.size() <= scale) out.append(scale + 1 - text.size(), '0');
  out += text;
  if (scale > 0) out.insert(out.size() - scale, 1, '.');
}

std::string Numeric::to_string() const {
  std::string text;
  append_to(text);
  return text;
}

Numeric Numeric::operator-() const {
  if (is_nan_) return *this;
  return big_ ? from_big(-*big_, scale_) : from_int128(-Int128{small_}, scale_);
}

Numeric Numeric::operator+(const Numeric& other) const {
  if (is_nan_ || other.is_nan_) return nan();
  const int scale = std::max(scale_, other.scale_);
  const auto left = shifted(scale - scale_);
  const auto right = other.shifted(scale - other.scale_);
  if (left && right) return from_int128(*left + *right, scale);
  return from_big(widened(scale - scale_) + other.widened(scale - other.scale_), scale);
}

Numeric Numeric::operator*(const Numeric& other) const {
  if (is_nan_ || other.is_nan_) return nan();
  const int scale = scale_ + other.scale_;
  if (!big_ && !other.big_) return from_int128(Int128{small_} * other.small_, scale);
  return from_big(widened() * other.widened(), scale);
}

int Numeric::division_scale(const Numeric& divisor) const {
  const int quotient_weight = weight() - divisor.weight() - (leading_group() <= divisor.leading_group() ? 1 : 0);
  const int scale = std::max({significant_digits_min - 4 * quotient_weight, scale_, divisor.scale_});
  return std::min(scale, numeric_digits_max);
}

Numeric Numeric::quotient(const Numeric& divisor, int scale, Rounding rounding) const {
  if (is_nan_ || divisor.is_nan_) return nan();
  ASSERT(divisor.sign() != 0 && scale >= 0);
  const int shift = scale + divisor.scale_ - scale_;
  const auto small_dividend = shifted(std::max(shift, 0));
  const auto small_divisor = divisor.shifted(std::max(-shift, 0));
  if (small_dividend && small_divisor)
    return from_int128(rounded_quotient(*small_dividend, *small_divisor, rounding), scale);

  const Big wide_divisor = divisor.widened(std::max(-shift, 0));
  Big result;
  Big rest;
  mpz_tdiv_qr(result.get_mpz_t(), rest.get_mpz_t(), widened(std::max(shift, 0)).get_mpz_t(), wide_divisor.get_mpz_t());
  rest <<= 1;
  const bool is_negative = sign() != divisor.sign();
  const bool is_half_or_more = mpz_cmpabs(rest.get_mpz_t(), wide_divisor.get_mpz_t()) >= 0;
  if (rest != 0 && rounds_away(rounding, is_negative, is_half_or_more)) result += is_negative ? -1 : 1;
  return from_big(std::move(result), scale);
}

Numeric Numeric::root(int scale) const {
  if (is_nan_) return *this;
  ASSERT(sign() >= 0 && scale >= 0);
  const int cut_scale = std::max(scale + 1, scale_);  // a digit more than is kept decides the rounding
  return from_big(sqrt(widened(2 * cut_scale - scale_)), cut_scale).rounded(scale);
}

bool Numeric::operator==(const Numeric& other) const { return scale_ == other.scale_ && compare(*this, other) == 0; }

std::weak_ordering compare(const Numeric& left, const Numeric& right) {
  if (left.is_nan_ || right.is_nan_) return left.is_nan_ <=> right.is_nan_;
  const int scale = std::max(left.scale_, right.scale_);
  const auto small_left = left.shifted(scale - left.scale_);
  const auto small_right = right.shifted(scale - right.scale_);
  if (small_left && small_right) return *small_left <=> *small_right;
  return cmp(left.widened(scale - left.scale_), right.widened(scale - right.scale_)) <=> 0;
}

SqlResult<Numeric> divide(const Numeric& dividend, const Numeric& divisor) {
  if (dividend.is_nan() || divisor.is_nan()) return Numeric::nan();
  if (divisor.sign() == 0) return division_by_zero_error();
  return dividend.quotient(divisor, dividend.division_scale(divisor)).checked();
}

SqlResult<Numeric> modulo(const Numeric& dividend, const Numeric& divisor) {
  if (dividend.is_nan() || divisor.is_nan()) return Numeric::nan();
  if (divisor.sign() == 0) return division_by_zero_error();
  return (dividend - dividend.quotient(divisor, 0, Rounding::toward_zero) * divisor).checked();
}

SqlResult<Numeric> square_root(const Numeric& number) {
  if (number.sign() < 0)
    return sql_error(sqlstate::invalid_argument_for_power_function, "cannot take square root of a negative number");
  const int whole_digits = 2 * number.weight() + 1;
  const int scale = std::max(significant_digits_min - whole_digits, number.scale());
  return number.root(std::min(scale, numeric_digits_max)).checked();
}

std::unexpected<SqlError> numeric_overflow() {
  auto failure = sql_error(sqlstate::numeric_value_out_of_range, "value overflows numeric format");
  failure.error().hint =
      fmt::format("A numeric has at most {0} digits before the decimal point and {0} after it.", numeric_digits_max);
  return failure;
}

}  // namespace asterism::streams
