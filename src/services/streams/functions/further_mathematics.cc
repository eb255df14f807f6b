// Trigonometry, divisors, and the scale of a numeric.
#include <numbers>
#include <numeric>

#include "services/streams/functions/floats.h"
#include "services/streams/functions/registry.h"
#include "services/streams/types/scan.h"
#include "services/streams/types/work_meter.h"

namespace asterism::streams {

namespace {

constexpr double radians_per_degree = std::numbers::pi / 180;

/// `may_be_infinite`: such a result is a pole or a limit, and no overflow.
template <double (*compute)(double), bool may_be_infinite = true>
SqlResult<Value> of_real(const Function&, Arguments in) {
  const double result = compute(in.real(0));
  if (std::isnan(result) && !std::isnan(in.real(0)))
    return sql_error(sqlstate::numeric_value_out_of_range, "input is out of range");
  return checked_float(Type::float8, result, {.allows_infinity = may_be_infinite || std::isinf(in.real(0))});
}

double cotangent(double angle) { return 1 / std::tan(angle); }
double in_degrees(double angle) { return angle / radians_per_degree; }
double in_radians(double angle) { return angle * radians_per_degree; }
SqlResult<Value> angle_of_point(const Function&, Arguments in) { return std::atan2(in.real(0), in.real(1)); }

/// gcd and lcm.
SqlResult<Value> of_divisors(const Function& self, Arguments in) {
  const auto magnitude = [&](size_t index) {
    return static_cast<uint64_t>(Int128{in.integer(index)} * (in.integer(index) < 0 ? -1 : 1));
  };
  Int128 result = std::gcd(magnitude(0), magnitude(1));
  if (self.name == "lcm" && result != 0) result = magnitude(0) / result * magnitude(1);
  if (result > INT64_MAX || !is_in_range(self.result, static_cast<int64_t>(result))) return out_of_range(self.result);
  return static_cast<int64_t>(result);
}

SqlResult<Value> factorial(const Function&, Arguments in) {
  if (in.integer(0) < 0)
    return sql_error(sqlstate::numeric_value_out_of_range, "factorial of a negative number is undefined");
  Numeric product(1);
  for (int64_t factor = 2; factor <= in.integer(0); ++factor) {
    TRY_STATUS(charge_work(row_work + product.heap_bytes()));
    TRY(product, (product * Numeric(factor)).checked());
  }
  return product;
}

SqlResult<Value> scale_of(const Function& self, Arguments in) {
  if (in.numeric(0).is_nan()) return Value{};
  return int64_t{self.name == "scale" ? in.numeric(0).scale() : in.numeric(0).trimmed().scale()};
}

SqlResult<Value> trim_scale(const Function&, Arguments in) { return in.numeric(0).trimmed(); }

SqlResult<Value> count_nulls(const Function& self, Arguments in) {
  int64_t count = 0;
  for (size_t i = 0; i < in.size(); ++i) count += is_null(in[i]) == (self.name == "num_nulls") ? 1 : 0;
  return count;
}

}  // namespace

void add_further_mathematics(Registry& registry) {
  using enum Type;
  static constexpr std::pair<std::string_view, Function::Body> of_reals[] = {
      {"sin", of_real<std::sin>},      {"cos", of_real<std::cos>},     {"tan", of_real<std::tan>},
      {"cot", of_real<cotangent>},     {"asin", of_real<std::asin>},   {"acos", of_real<std::acos>},
      {"atan", of_real<std::atan>},    {"sinh", of_real<std::sinh>},   {"cosh", of_real<std::cosh>},
      {"tanh", of_real<std::tanh>},    {"asinh", of_real<std::asinh>}, {"acosh", of_real<std::acosh>},
      {"atanh", of_real<std::atanh>},  {"cbrt", of_real<std::cbrt>},   {"degrees", of_real<in_degrees, false>},
      {"radians", of_real<in_radians>}};
  for (const auto& [name, body] : of_reals) registry.add(name, {float8}, float8, body);
  registry.add_total("atan2", {float8, float8}, float8, angle_of_point);
  for (const std::string_view name : {"gcd", "lcm"})
    for (const Type type : {int4, int8}) registry.add(name, {type, type}, type, of_divisors);
  registry.add("factorial", {int8}, numeric, factorial);
  for (const std::string_view name : {"scale", "min_scale"}) registry.add_total(name, {numeric}, int4, scale_of);
  registry.add_total("trim_scale", {numeric}, numeric, trim_scale);
  for (const std::string_view name : {"num_nulls", "num_nonnulls"})
    registry.add_variadic({.name = name,
                           .parameters = {unknown},
                           .result = int4,
                           .is_strict = false,
                           .may_fail = false,
                           .body = count_nulls});
}

}  // namespace asterism::streams
