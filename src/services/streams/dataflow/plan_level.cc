#include "services/streams/dataflow/plan_level.h"

#include <algorithm>

#include "services/streams/dataflow/graph.h"
#include "services/streams/types/array.h"

namespace asterism::streams {

namespace {

bool have_analytics(const std::vector<Expression>& expressions) {
  return std::ranges::any_of(expressions, [](const Expression& expression) {
    const bool has_zone = expression.kind == Expression::Kind::call && !is_null(expression.value);
    return has_zone || is_array(expression.type) || have_analytics(expression.arguments);
  });
}

bool is_analytic(const Operator& checked) {
  if (std::ranges::any_of(checked.types, is_array)) return true;
  if (const auto* map = std::get_if<op::Map>(&checked.does))
    return have_analytics(map->conditions) || have_analytics(map->outputs);
  if (const auto* join = std::get_if<op::Join>(&checked.does)) return have_analytics(join->conditions);
  return std::holds_alternative<op::Expand>(checked.does) || keeps_partitions(checked);
}

bool is_time_of_day(Type type) { return element_of(type) == Type::time; }

bool have_everyday_sql(const std::vector<Expression>& expressions) {
  return std::ranges::any_of(expressions, [](const Expression& expression) {
    const bool is_new_call = expression.function != nullptr && expression.function->needs_level_19;
    return is_new_call || is_time_of_day(expression.type) || have_everyday_sql(expression.arguments);
  });
}

bool is_of_everyday_sql(const Operator& checked) {
  if (std::ranges::any_of(checked.types, is_time_of_day)) return true;
  if (const auto* map = std::get_if<op::Map>(&checked.does))
    return have_everyday_sql(map->conditions) || have_everyday_sql(map->outputs);
  if (const auto* join = std::get_if<op::Join>(&checked.does)) return have_everyday_sql(join->conditions);
  if (const auto* timed = std::get_if<op::Timed>(&checked.does)) return have_everyday_sql(timed->conditions);
  const auto* expand = std::get_if<op::Expand>(&checked.does);
  return expand != nullptr && have_everyday_sql(expand->arrays);
}

}  // namespace

bool uses_analytics(const Plan& plan) { return std::ranges::any_of(plan.operators, is_analytic); }
bool uses_everyday_sql(const Plan& plan) { return std::ranges::any_of(plan.operators, is_of_everyday_sql); }

}  // namespace asterism::streams
