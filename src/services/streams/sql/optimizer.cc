#include "services/streams/sql/optimizer.h"

#include <algorithm>

namespace asterism::streams::sql {

namespace {

/// Beyond it the passes neither compute constants nor copy expressions.
constexpr size_t rewriting_bytes_max = 64 << 20;

/// The column, if the expression is one or casts an integer column to another integer: they have the same values.
const Expression* as_key_column(const Expression& tested, uint32_t place) {
  const bool casts_integer = is_integer(tested.type) && is_call(tested, "cast") && is_integer(tested.arguments[0].type);
  const Expression& column = casts_integer ? tested.arguments[0] : tested;
  return column.kind == Kind::column && column.column == place ? &column : nullptr;
}

bool fits_key_column(const Expression& column, const Expression& other) {
  if (other.kind != Kind::constant || is_null(other.value)) return false;
  const bool are_integers = is_integer(column.type) && is_integer(other.type);
  return are_integers ? is_in_range(column.type, std::get<int64_t>(other.value)) : column.type == other.type;
}

/// The constant, if the condition is `column name constant` or `constant mirrored column`.
const Value* compared_constant(const Expression& condition, uint32_t place, std::string_view name,
                               std::string_view mirrored) {
  for (const size_t side : {0, 1}) {
    if (!is_call(condition, side == 0 ? name : mirrored)) continue;
    const Expression* column = as_key_column(condition.arguments[side], place);
    const Expression& other = condition.arguments[1 - side];
    if (column != nullptr && fits_key_column(*column, other)) return &other.value;
  }
  return nullptr;
}

/// The values of the first condition `column IN (constants)`. None if there is no such list, or if it is long.
Row values_listed(const Expressions& conditions, uint32_t place) {
  constexpr size_t looked_up_values_max = 1000;
  for (const Expression& condition : conditions) {
    if (condition.kind != Kind::is_in || condition.arguments.size() > 1 + looked_up_values_max) continue;
    const Expression* column = as_key_column(condition.arguments[0], place);
    if (column == nullptr) continue;
    Row values;
    for (const Expression& item : std::span(condition.arguments).subspan(1))
      if (fits_key_column(*column, item) && (values.empty() || compare(values.back(), item.value) != 0))
        values.push_back(item.value);
    return values;
  }
  return {};
}

/// The constant to which the condition ties the column, if it does.
const Value* value_required(const Expression& condition, uint32_t place) {
  return compared_constant(condition, place, "=", "=");
}

/// The range includes its bounds, because the conditions are applied all the same.
void find_range(const Expressions& conditions, uint32_t place, Input& input) {
  for (const Expression& condition : conditions) {
    for (const auto& [above, below] : {std::pair{">", "<"}, std::pair{">=", "<="}}) {
      const Value* least = compared_constant(condition, place, above, below);
      if (least != nullptr && (is_null(input.least) || compare(*least, input.least) > 0)) input.least = *least;
      const Value* greatest = compared_constant(condition, place, below, above);
      if (greatest != nullptr && compare(*greatest, input.greatest) < 0) input.greatest = *greatest;
    }
  }
  if (!is_null(input.least) && compare(input.least, input.greatest) > 0) input.greatest = input.least;
}

Row prefix_of(const Expressions& conditions, const std::vector<uint32_t>& key) {
  Row prefix;
  for (const uint32_t place : key) {
    const auto found = std::ranges::find_if(
        conditions, [&](const Expression& condition) { return value_required(condition, place) != nullptr; });
    if (found == conditions.end()) break;
    prefix.push_back(*value_required(*found, place));
  }
  return prefix;
}

}  // namespace

SqlResult<Plan> optimize(Plan plan, uint32_t root, bool raises_constant_errors) {
  Budget budget(rewriting_bytes_max);
  TRY(plan, push_down(std::move(plan), root, budget));
  // Merging folds constants, after which fewer columns may be read.
  for (int round = 0; round < 2; ++round) plan = merge_operators(prune_columns(std::move(plan)), budget);

  if (plan.operators.size() > operators_max)
    return sql_error(sqlstate::statement_too_complex, "statement needs more than {} operators", operators_max);
  for (Operator& each : plan.operators) {
    for (const Expression* expression : expressions_of(each)) {
      if (depth_of(*expression) > expression_depth_max)
        return sql_error(sqlstate::statement_too_complex, "expression is nested too deeply");
      if (raises_constant_errors && !budget.is_exhausted()) TRY_STATUS(check_constants(*expression));
    }
  }
  return plan;
}

Plan number_by_windows(Plan plan) {
  for (Operator& each : plan.operators) {
    const auto* top = std::get_if<op::Top>(&each.does);
    if (top == nullptr || !top->is_numbered || top->limit || top->offset > 0) continue;
    each.does = op::Window{.from = top->from,
                           .partition = top->partition,
                           .order = top->order,
                           .calls = {{.kind = op::Window::Call::Kind::row_number}}};
  }
  return plan;
}

void find_prefix(Plan& plan, const Relation& relation) {
  const std::vector<uint32_t> readers = count_readers(plan, static_cast<uint32_t>(plan.operators.size() - 1));
  for (const Operator& each : plan.operators) {
    const auto* map = std::get_if<op::Map>(&each.does);
    if (map == nullptr || readers[map->from] != 1) continue;
    const auto* scan = std::get_if<op::Scan>(&plan.operators[map->from].does);
    if (scan == nullptr) continue;
    Input& input = plan.inputs[scan->input];
    if (input.relation != relation.id || input.part != Input::Part::rows) continue;
    std::vector<uint32_t> key = relation.lookup_key.empty() ? relation.primary_key : relation.lookup_key;
    if (key.empty()) key = places_from(0, relation.columns.size());
    input.prefix = prefix_of(map->conditions, key);
    if (input.prefix.size() == key.size()) continue;
    input.among = values_listed(map->conditions, key[input.prefix.size()]);
    // Other services find rows only by equalities.
    if (relation.lookup_key.empty() && input.among.empty())
      find_range(map->conditions, key[input.prefix.size()], input);
  }
}

}  // namespace asterism::streams::sql
