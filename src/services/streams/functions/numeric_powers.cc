#include "services/streams/functions/numeric_powers.h"

#include <cmath>
#include <numbers>

#include "services/streams/types/scan.h"
#include "services/streams/types/work_meter.h"

namespace asterism::streams {

namespace {

/// Digits that are computed beyond those of the result, and absorb the errors of rounding.
constexpr int guard_digits = 12;
/// Powers with whole exponents are computed exactly while they have no more digits.
constexpr int64_t exact_power_digits_max = 10'000;

/// 16 significant digits for a result of about 10^weight, and no fewer places than the operands have.
int result_scale(int weight, int operand_scale) {
  return std::clamp(std::max(16 - weight, operand_scale), 0, numeric_digits_max);
}

bool is_near_one(const Numeric& number) {
  return compare((number - Numeric(1)).abs(), Numeric::from_int128(1, 1)) <= 0;
}

/// Of a positive number, with an error below 10^-scale.
Numeric approximate_ln(Numeric number, int scale) {
  const int places = scale + guard_digits;
  int64_t factor = 2;
  for (; !is_near_one(number); factor *= 2) number = number.root(places + std::max(-number.magnitude(), 0));
  // ln x = 2 (z + z^3/3 + z^5/5 + ...), where z = (x - 1) / (x + 1)
  Numeric term = (number - Numeric(1)).quotient(number + Numeric(1), places);
  const Numeric square = (term * term).rounded(places);
  Numeric sum;
  for (int64_t n = 1; term.sign() != 0; n += 2) {
    sum = sum + term.quotient(Numeric(n), places);
    term = (term * square).rounded(places);
  }
  return sum * Numeric(factor);
}

/// The power of ten of the logarithm's first digit, roughly.
int ln_weight(const Numeric& number) {
  if (!is_near_one(number)) return static_cast<int>(std::log10(std::abs(approximate_ln(number, 4).to_double())));
  const Numeric distance = number - Numeric(1);
  return distance.sign() == 0 ? 0 : distance.magnitude() - 1;
}

/// The power of ten of e^exponent, cut off just beyond the limits of numeric.
int exp_weight(const Numeric& exponent) {
  constexpr double beyond = numeric_digits_max + 2;
  return static_cast<int>(std::clamp(exponent.to_double() * std::numbers::log10e, -beyond, beyond));
}

SqlResult<Numeric> rounded_exp(const Numeric& exponent, int scale) {
  const int weight = exp_weight(exponent);
  if (weight > numeric_digits_max) return numeric_overflow();
  if (weight < -numeric_digits_max - 1) return Numeric().rounded(scale);
  // e^x = (e^(x / 2^n))^(2^n), and the series converges quickly for the small exponent.
  constexpr int halvings = 20;
  const int places = scale + std::max(weight, 0) + 2 * guard_digits;
  const Numeric small = exponent.quotient(Numeric(int64_t{1} << halvings), places);
  Numeric sum;
  Numeric term(1);
  for (int64_t n = 1; term.sign() != 0; ++n) {
    sum = sum + term;
    term = (term * small).quotient(Numeric(n), places);
  }
  for (int i = 0; i < halvings; ++i) sum = (sum * sum).rounded(places);
  return sum.rounded(scale).checked();
}

SqlResult<Numeric> exact_power(Numeric base, int64_t exponent, int scale) {
  Numeric product(1);
  for (int64_t rest = std::abs(exponent); rest > 0; rest /= 2) {
    if (rest % 2 == 1) product = product * base;
    if (rest > 1) base = base * base;
  }
  return (exponent < 0 ? Numeric(1).quotient(product, scale) : product.rounded(scale)).checked();
}

}  // namespace

SqlStatus check_logarithm(int sign) {
  if (sign > 0) return {};
  return sql_error(sqlstate::invalid_argument_for_logarithm, "cannot take logarithm of {}",
                   sign == 0 ? "zero" : "a negative number");
}

SqlStatus check_power(int base_sign, int exponent_sign, bool is_exponent_whole) {
  if (base_sign == 0 && exponent_sign < 0)
    return sql_error(sqlstate::invalid_argument_for_power_function, "zero raised to a negative power is undefined");
  if (base_sign < 0 && !is_exponent_whole)
    return sql_error(sqlstate::invalid_argument_for_power_function,
                     "a negative number raised to a non-integer power yields a complex result");
  return {};
}

SqlResult<Numeric> exponential(const Numeric& exponent) {
  TRY_STATUS(charge_work(long_call_work));
  if (exponent.is_nan()) return exponent;
  return rounded_exp(exponent, result_scale(exp_weight(exponent), exponent.scale()));
}

SqlResult<Numeric> natural_logarithm(const Numeric& number) {
  TRY_STATUS(charge_work(long_call_work));
  if (number.is_nan()) return number;
  TRY_STATUS(check_logarithm(number.sign()));
  const int scale = result_scale(ln_weight(number), number.scale());
  return approximate_ln(number, scale + guard_digits).rounded(scale);
}

SqlResult<Numeric> logarithm(const Numeric& base, const Numeric& number) {
  TRY_STATUS(charge_work(long_call_work));
  if (base.is_nan() || number.is_nan()) return Numeric::nan();
  TRY_STATUS(check_logarithm(base.sign()));
  TRY_STATUS(check_logarithm(number.sign()));
  const int base_weight = ln_weight(base);
  const int scale = result_scale(ln_weight(number) - base_weight, std::max(base.scale(), number.scale()));
  const int places = scale + guard_digits + 2 * std::max(-base_weight, 0);
  const Numeric divisor = approximate_ln(base, places);
  if (divisor.sign() == 0) return division_by_zero_error();
  return approximate_ln(number, places).quotient(divisor, scale).checked();
}

SqlResult<Numeric> power(const Numeric& base, const Numeric& exponent) {
  TRY_STATUS(charge_work(long_call_work));
  if (base.is_nan()) return exponent.sign() == 0 && !exponent.is_nan() ? Numeric(1) : base;
  if (exponent.is_nan()) return compare(base, Numeric(1)) == 0 ? Numeric(1) : exponent;
  const bool is_whole = exponent.trimmed().scale() == 0;
  TRY_STATUS(check_power(base.sign(), exponent.sign(), is_whole));
  const int64_t count = exponent.to_int64().value_or(INT64_MAX);
  const bool is_small_whole = is_whole && is_in_range(Type::int4, count);
  const int whole_scale = result_scale(0, base.scale());
  if (is_small_whole && std::abs(count) * (std::ssize(base.digits()) + base.scale()) <= exact_power_digits_max)
    return exact_power(base, count, whole_scale);
  if (base.sign() == 0) return Numeric().rounded(is_small_whole ? whole_scale : result_scale(0, 0));

  const int places = guard_digits + std::max(exponent.magnitude(), 0);
  const int weight = exp_weight(approximate_ln(base.abs(), places) * exponent);
  const int scale = is_small_whole ? whole_scale : result_scale(weight, std::max(base.scale(), exponent.scale()));
  const Numeric ln = approximate_ln(base.abs(), places + scale + std::max(weight, 0));
  TRY(const Numeric result, rounded_exp(ln * exponent, scale));
  const bool is_negative = base.sign() < 0 && modulo(exponent, Numeric(2))->sign() != 0;
  return is_negative ? -result : result;
}

}  // namespace asterism::streams
