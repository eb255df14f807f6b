// Turns the subqueries of expressions into joins.
#include "services/streams/sql/pipeline.h"
#include "services/streams/types/array.h"

namespace asterism::streams::sql {

namespace {

/// That a row's outer values are those of the subquery's row, which has them from place `first` on.
Expressions same_values(const Expressions& values, size_t first) {
  Expressions conditions;
  for (const Expression& value : values)
    conditions.push_back(not_distinct(value, placeholder(Slot::inner, first++, value.type)));
  return conditions;
}

/// Whether a test is null exactly if one of its two operands is.
bool is_plain_comparison(const Expression& test) {
  const Expression& call = test.kind == Kind::negation ? test.arguments[0] : test;
  return std::ranges::any_of(std::array{"=", "<>", "<", "<=", ">", ">="},
                             [&](std::string_view name) { return is_call(call, name); });
}

}  // namespace

std::vector<Expression*> outer_terms(Subquery& subquery) {
  std::vector<Expression*> terms;
  for (Expression& condition : subquery.rows.correlation.conditions) terms.push_back(&condition);
  for (Expression& value : subquery.rows.correlation.values) terms.push_back(&value);
  if (subquery.test) terms.push_back(&*subquery.test);
  return terms;
}

void fill_domain_from(Graph& graph, uint32_t rows, const Correlation& correlation) {
  if (correlation.values.empty()) return;
  const uint32_t values = graph.map(rows, {}, correlation.values);
  graph.plan.operators[correlation.domain].does =
      op::Aggregate{.from = values, .keys = places_from(0, correlation.values.size())};
}

Expression Pipeline::join(JoinKind kind, uint32_t right, Expressions conditions) {
  const uint32_t first = graph_.width(rows_);
  for (Expression& condition : conditions) {
    for_columns(condition, [&](Expression& reference) {
      if (slot_of(reference.column) == Slot::inner) reference.column = first + index_of(reference.column);
    });
  }
  rows_ = graph_.join({.kind = kind, .left = rows_, .right = right, .conditions = std::move(conditions)});
  return column_at(first, graph_.types(rows_)[first]);
}

SqlStatus Pipeline::join_subquery(Subquery& subquery, bool only_filters) {
  // BETWEEN and its like repeat their operands.
  if (subquery.result) return {};
  for (Expression* term : outer_terms(subquery)) TRY_STATUS(resolve(*term));
  const Rows& rows = subquery.rows;
  const Correlation& correlation = rows.correlation;
  Expressions conditions = correlation.conditions;
  fill_domain_from(graph_, rows_, correlation);
  if (!correlation.values.empty())
    conditions = same_values(correlation.values, graph_.width(rows.at) - correlation.values.size());

  if (subquery.form == Subquery::Form::scalar) {
    subquery.result = join_scalar(rows, std::move(conditions));
  } else if (subquery.form == Subquery::Form::array) {
    subquery.result = join_array(rows);
  } else if (subquery.test && !only_filters) {
    TRY(subquery.result, join_any(subquery, std::move(conditions)));
  } else {
    if (subquery.test) conditions.push_back(*subquery.test);
    // A join without conditions would revisit all its left rows for each change of the subquery.
    const uint32_t right =
        conditions.empty() ? graph_.distinct(graph_.map(rows.at, {}, list_of(truth(true)))) : rows.at;
    subquery.result = join(JoinKind::mark, right, std::move(conditions));
  }
  return block_.context.check_size();
}

Expression Pipeline::join_scalar(const Rows& rows, Expressions conditions) {
  if (rows.has_one_row_at_most) return join(JoinKind::left, rows.at, std::move(conditions));
  const Expressions& values = rows.correlation.values;
  const uint32_t single = graph_.aggregate({.from = rows.at,
                                            .keys = places_from(graph_.width(rows.at) - values.size(), values.size()),
                                            .calls = {{.kind = CallKind::single}}});
  const Expression first = join(JoinKind::left, single, same_values(values, 0));
  return column_at(first.column + values.size(), rows.columns[0].type);
}

Expression Pipeline::join_array(const Rows& rows) {
  const Expressions& values = rows.correlation.values;
  op::Aggregate::Call call{.kind = CallKind::array_agg, .order = rows.order};
  call.order.insert(call.order.end(), rows.arrival.begin(), rows.arrival.end());
  const uint32_t arrays = graph_.aggregate(
      {.from = rows.at, .keys = places_from(graph_.width(rows.at) - values.size(), values.size()), .calls = {call}});
  const Expression first = join(JoinKind::left, arrays, same_values(values, 0));
  const Type type = array_of(rows.columns[0].type);
  return compound(Kind::coalesce, type,
                  list_of(column_at(first.column + values.size(), type), constant(type, make_array({}))));
}

/// True if the test holds for a row of the subquery; else null if it is null for one; else false.
SqlResult<Expression> Pipeline::join_any(const Subquery& subquery, Expressions conditions) {
  const Rows& rows = subquery.rows;
  const Expression& test = *subquery.test;
  Expressions matching = conditions;
  TRY(matching.emplace_back(), block_.context.budget.copy(test));
  Expression holds_for_one = join(JoinKind::mark, rows.at, std::move(matching));

  uint32_t right = rows.at;
  if (conditions.empty() && is_plain_comparison(test)) {
    // All that matters of the subquery's rows is whether they are null, which leaves two rows at most to join.
    const Expression& value = (test.kind == Kind::negation ? test.arguments[0] : test).arguments[0];
    right = graph_.distinct(graph_.map(right, {}, list_of(null_test(column_at(0, rows.columns[0].type)))));
    conditions.push_back(connected(Kind::any, list_of(placeholder(Slot::inner, 0, Type::boolean), null_test(value))));
  } else {
    conditions.push_back(null_test(test));
  }
  Expression is_null_for_one = join(JoinKind::mark, right, std::move(conditions));
  Expression otherwise = connected(Kind::all, list_of(std::move(is_null_for_one), constant(Type::boolean)));
  return connected(Kind::any, list_of(std::move(holds_for_one), std::move(otherwise)));
}

}  // namespace asterism::streams::sql
