// Rounding, roots, powers and logarithms.
#include <numbers>

#include "services/streams/functions/floats.h"
#include "services/streams/functions/numeric_powers.h"
#include "services/streams/functions/registry.h"
#include "services/streams/types/scan.h"

namespace asterism::streams {

namespace {

int sign_of(double value) { return (value > 0) - (value < 0); }

SqlResult<Value> float_ceil(const Function&, Arguments in) { return std::ceil(in.real(0)); }
SqlResult<Value> float_floor(const Function&, Arguments in) { return std::floor(in.real(0)); }
SqlResult<Value> float_round(const Function&, Arguments in) { return std::rint(in.real(0)); }
SqlResult<Value> float_trunc(const Function&, Arguments in) { return std::trunc(in.real(0)); }
SqlResult<Value> float_sign(const Function&, Arguments in) { return static_cast<double>(sign_of(in.real(0))); }
SqlResult<Value> float_pi(const Function&, Arguments) { return std::numbers::pi; }

SqlResult<Value> float_sqrt(const Function&, Arguments in) {
  if (in.real(0) < 0) return square_root(Numeric(-1));  // the same error
  return std::sqrt(in.real(0));
}

SqlResult<Value> float_exp(const Function&, Arguments in) {
  const bool is_infinite = std::isinf(in.real(0));
  return checked_float(Type::float8, std::exp(in.real(0)),
                       {.allows_infinity = is_infinite, .allows_zero = is_infinite});
}

SqlResult<Value> float_logarithm(const Function& self, Arguments in) {
  const double value = in.real(0);
  if (!std::isnan(value)) TRY_STATUS(check_logarithm(sign_of(value)));
  return self.name == "ln" ? std::log(value) : std::log10(value);
}

SqlResult<Value> float_power(const Function&, Arguments in) {
  const double base = in.real(0);
  const double exponent = in.real(1);
  if (!std::isnan(base) && !std::isnan(exponent))
    TRY_STATUS(check_power(sign_of(base), sign_of(exponent), std::floor(exponent) == exponent));
  const bool has_infinity = std::isinf(base) || std::isinf(exponent);
  return checked_float(Type::float8, std::pow(base, exponent),
                       {.allows_infinity = has_infinity, .allows_zero = has_infinity || base == 0});
}

SqlResult<Value> round_numeric(Arguments in, Rounding rounding) {
  const int64_t wanted = in.size() > 1 ? in.integer(1) : 0;
  const auto scale = static_cast<int>(std::clamp<int64_t>(wanted, -numeric_digits_max - 1, numeric_digits_max));
  return in.numeric(0).rounded(scale, rounding).checked();
}

SqlResult<Value> numeric_ceil(const Function&, Arguments in) { return round_numeric(in, Rounding::ceiling); }
SqlResult<Value> numeric_floor(const Function&, Arguments in) { return round_numeric(in, Rounding::floor); }
SqlResult<Value> numeric_trunc(const Function&, Arguments in) { return round_numeric(in, Rounding::toward_zero); }
SqlResult<Value> numeric_round(const Function&, Arguments in) {
  return round_numeric(in, Rounding::half_away_from_zero);
}
SqlResult<Value> numeric_sign(const Function&, Arguments in) {
  return in.numeric(0).is_nan() ? Numeric::nan() : Numeric(in.numeric(0).sign());
}
SqlResult<Value> numeric_sqrt(const Function&, Arguments in) { return square_root(in.numeric(0)); }
SqlResult<Value> numeric_exp(const Function&, Arguments in) { return exponential(in.numeric(0)); }
SqlResult<Value> numeric_ln(const Function&, Arguments in) { return natural_logarithm(in.numeric(0)); }
SqlResult<Value> numeric_log(const Function&, Arguments in) {
  return logarithm(in.size() > 1 ? in.numeric(0) : Numeric(10), in.numeric(in.size() - 1));
}
SqlResult<Value> numeric_power(const Function&, Arguments in) { return power(in.numeric(0), in.numeric(1)); }

std::unexpected<SqlError> bad_buckets(std::string_view message) {
  return sql_error(sqlstate::invalid_argument_for_width_bucket_function, "{}", message);
}

/// The bucket, from 0, of an operand that lies between the bounds.
int64_t inner_bucket(Arguments in) {
  const int64_t count = in.integer(3);
  if (std::holds_alternative<Numeric>(in[0])) {
    const Numeric scaled = (in.numeric(0) - in.numeric(1)) * Numeric(count);
    return *scaled.quotient(in.numeric(2) - in.numeric(1), 0, Rounding::floor).to_int64();
  }
  const double width = in.real(2) - in.real(1);
  double bucket = static_cast<double>(count) * (in.real(0) - in.real(1)) / width;
  if (!std::isfinite(width) || !std::isfinite(bucket))  // halves do not overflow
    bucket = static_cast<double>(count) * ((in.real(0) / 2 - in.real(1) / 2) / (in.real(2) / 2 - in.real(1) / 2));
  return std::min(static_cast<int64_t>(bucket), count - 1);
}

/// width_bucket(operand, start, end, count)
SqlResult<Value> width_bucket(const Function& self, Arguments in) {
  const bool is_real = self.parameters[0] == Type::float8;
  const int64_t count = in.integer(3);
  if (count <= 0) return bad_buckets("count must be greater than zero");
  for (size_t i = 0; i < 3; ++i)
    if (is_real ? std::isnan(in.real(i)) : in.numeric(i).is_nan())
      return bad_buckets("operand, lower bound, and upper bound cannot be NaN");
  if (is_real && (std::isinf(in.real(1)) || std::isinf(in.real(2))))
    return bad_buckets("lower and upper bounds must be finite");
  const std::weak_ordering before = compare(in[1], in[2]);
  if (before == 0) return bad_buckets("lower bound cannot equal upper bound");
  if (compare(in[0], in[1]) == before) return int64_t{0};
  const int64_t bucket = 1 + (compare(in[0], in[2]) == before ? inner_bucket(in) : count);
  if (!is_in_range(Type::int4, bucket)) return out_of_range(Type::int4);
  return bucket;
}

}  // namespace

void add_mathematics(Registry& registry) {
  using enum Type;
  struct Unary {
    std::string_view name;
    Function::Body of_float, of_numeric;
  };
  static constexpr Unary unaries[] = {
      {"ceil", float_ceil, numeric_ceil},      {"ceiling", float_ceil, numeric_ceil},
      {"floor", float_floor, numeric_floor},   {"round", float_round, numeric_round},
      {"trunc", float_trunc, numeric_trunc},   {"sign", float_sign, numeric_sign},
      {"sqrt", float_sqrt, numeric_sqrt},      {"exp", float_exp, numeric_exp},
      {"ln", float_logarithm, numeric_ln},     {"log", float_logarithm, numeric_log},
      {"log10", float_logarithm, numeric_log},
  };
  for (const Unary& unary : unaries) {
    registry.add(unary.name, {float8}, float8, unary.of_float);
    registry.add(unary.name, {numeric}, numeric, unary.of_numeric);
  }
  for (const std::string_view name : {"^", "power", "pow"}) {
    registry.add(name, {float8, float8}, float8, float_power);
    registry.add(name, {numeric, numeric}, numeric, numeric_power);
  }
  registry.add("round", {numeric, int4}, numeric, numeric_round);
  registry.add("trunc", {numeric, int4}, numeric, numeric_trunc);
  registry.add("log", {numeric, numeric}, numeric, numeric_log);
  registry.add_total("pi", {}, float8, float_pi);
  for (const Type type : {float8, numeric}) registry.add("width_bucket", {type, type, type, int4}, int4, width_bucket);
}

}  // namespace asterism::streams
