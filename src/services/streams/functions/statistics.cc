// The results of the aggregates of pairs, from their exact sums: see pair_statistics.
#include "services/streams/functions/floats.h"
#include "services/streams/functions/registry.h"

namespace asterism::streams {

namespace {

SqlResult<Value> exact_ratio(const Numeric& dividend, const Numeric& divisor) {
  constexpr int spare_digits = 20;
  if (dividend.is_nan() || divisor.is_nan()) return double{NAN};
  if (divisor.sign() == 0) return Value{};
  const int scale = std::max(spare_digits + divisor.magnitude() - dividend.magnitude(), 0);
  return checked_float(Type::float8, dividend.quotient(divisor, scale).to_double(), {});
}

/// The sums are null if there is no pair, so the count is positive.
SqlResult<Value> statistic_of_sums(const Function& self, Arguments in) {
  const Numeric count(in.integer(0));
  const Numeric &x = in.numeric(1), &y = in.numeric(2);
  // The sums of products of deviations from the means, times the count.
  const Numeric xx = count * in.numeric(3) - x * x;
  const Numeric yy = count * in.numeric(4) - y * y;
  const Numeric xy = count * in.numeric(5) - x * y;
  const std::string_view name = self.name;
  if (name == "regr_avgx" || name == "regr_avgy") return exact_ratio(name == "regr_avgx" ? x : y, count);
  if (name.starts_with("regr_s") && name != "regr_slope")
    return exact_ratio(name == "regr_sxx" ? xx : name == "regr_syy" ? yy : xy, count);
  if (name == "covar_pop") return exact_ratio(xy, count * count);
  if (name == "covar_samp") return exact_ratio(xy, count * (count - Numeric(1)));
  if (name == "regr_slope") return exact_ratio(xy, xx);
  if (name == "regr_intercept") return exact_ratio(y * xx - x * xy, count * xx);
  if (name == "regr_r2" && yy.sign() == 0 && !yy.is_nan()) return exact_ratio(xx, xx);
  TRY(Value square, exact_ratio(xy * xy, xx * yy));
  if (name == "regr_r2" || is_null(square)) return square;
  return std::copysign(std::sqrt(std::get<double>(square)), xy.sign());
}

}  // namespace

void add_statistics(Registry& registry) {
  using enum Type;
  for (const std::string_view name : pair_statistics)
    registry.add(name, {int8, numeric, numeric, numeric, numeric, numeric}, float8, statistic_of_sums);
}

}  // namespace asterism::streams
