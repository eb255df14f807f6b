#include "services/streams/sql/pipeline.h"

#include "engine/base/assert.h"

namespace asterism::streams::sql {

namespace {

/// Whether the column belongs to a table whose whole primary key is among the keys.
bool depends_on_keys(const Scope& scope, const Expressions& keys, uint32_t place) {
  const auto is_key = [&](uint32_t column) {
    return std::ranges::any_of(keys,
                               [&](const Expression& key) { return key.kind == Kind::column && key.column == column; });
  };
  return std::ranges::any_of(scope.ranges, [&](const Range& range) {
    return !range.primary_key.empty() && std::ranges::count(range.fields, place, &Field::place) > 0 &&
           std::ranges::all_of(range.primary_key, is_key);
  });
}

std::unexpected<SqlError> ungrouped(const Block& block, uint32_t place) {
  std::string name;
  for (const Field& field : block.scope.fields)
    if (field.place == place) name = field.column.name;
  for (const Range& range : block.scope.ranges)
    for (const Field& field : range.fields)
      if (field.place == place) name = fmt::format("{}.{}", range.name, field.column.name);
  auto error = sql_error(sqlstate::grouping_error,
                         "column \"{}\" must appear in the GROUP BY clause or be used in an aggregate function", name);
  if (const auto named = block.positions.find(place); named != block.positions.end())
    error.error().position = named->second;
  return error;
}

/// Replaces the parts that equal a key by that key's place in the groups. Columns that the keys determine become keys.
SqlStatus read_groups(Block& block, Expressions& keys, Expression& expression) {
  if (expression.kind == Kind::constant) return {};
  if (const auto key = std::ranges::find(keys, expression); key != keys.end()) {
    expression = column_at(key - keys.begin(), expression.type);
    return {};
  }
  for (Expression& argument : expression.arguments) TRY_STATUS(read_groups(block, keys, argument));
  if (expression.kind != Kind::column) return {};

  if (slot_of(expression.column) == Slot::subquery) {
    Subquery& subquery = block.subqueries[index_of(expression.column)];
    if (std::exchange(subquery.is_grouped, true)) return {};
    for (Expression* term : outer_terms(subquery)) TRY_STATUS(read_groups(block, keys, *term));
  } else if (slot_of(expression.column) == Slot::column) {
    if (!depends_on_keys(block.scope, keys, expression.column)) return ungrouped(block, expression.column);
    keys.push_back(expression);
    expression.column = static_cast<uint32_t>(keys.size() - 1);
  }
  return {};
}

}  // namespace

void Pipeline::correlate(Correlation& correlation) {
  domain_ = graph_.values({}, types_of(block_.outer_values));
  outer_at_ = graph_.width(rows_);
  outer_count_ = graph_.width(domain_);
  rows_ = graph_.join({.left = rows_, .right = domain_});
  correlation = {.values = block_.outer_values, .domain = domain_};
}

SqlStatus Pipeline::resolve(Expression& expression) {
  for (Expression& argument : expression.arguments) TRY_STATUS(resolve(argument));
  if (expression.kind != Kind::column) return {};
  const uint32_t index = index_of(expression.column);
  switch (slot_of(expression.column)) {
    case Slot::column:
    case Slot::inner:
      break;
    case Slot::aggregate:
      expression.column = aggregates_at_ + index;
      break;
    case Slot::window:
      ASSERT(index < window_places_.size());
      expression.column = window_places_[index];
      break;
    case Slot::outer:
      ASSERT(index < outer_count_);
      expression.column = outer_at_ + index;
      break;
    case Slot::subquery:
      TRY_STATUS(join_subquery(block_.subqueries[index], false));
      expression = *block_.subqueries[index].result;
      break;
  }
  return {};
}

SqlStatus Pipeline::filter(Expressions conditions) {
  Expressions plain, with_subqueries;
  for (Expression& condition : conditions)
    (refers_to(condition, Slot::subquery) ? with_subqueries : plain).push_back(std::move(condition));
  // The plain conditions come first, so that fewer rows are joined with subqueries.
  for (Expressions* part : {&plain, &with_subqueries}) {
    for (Expression& condition : *part) {
      if (condition.kind == Kind::column && slot_of(condition.column) == Slot::subquery)
        TRY_STATUS(join_subquery(block_.subqueries[index_of(condition.column)], true));
      TRY_STATUS(resolve(condition));
    }
    rows_ = graph_.filter(rows_, std::move(*part));
  }
  return {};
}

SqlResult<std::vector<uint32_t>> Pipeline::compute(Expressions values) {
  for (Expression& value : values) TRY_STATUS(resolve(value));
  std::vector<uint32_t> places;
  Expressions computed;
  for (Expression& value : values) {
    const size_t index = std::ranges::find(computed, value) - computed.begin();
    places.push_back(value.kind == Kind::column ? value.column : graph_.width(rows_) + static_cast<uint32_t>(index));
    if (value.kind != Kind::column && index == computed.size()) computed.push_back(std::move(value));
  }
  rows_ = graph_.extend(rows_, std::move(computed));
  TRY_STATUS(block_.context.check_size());
  return places;
}

SqlStatus Pipeline::group(Expressions keys, const std::vector<Expression*>& later) {
  for (Expression* expression : later) TRY_STATUS(read_groups(block_, keys, *expression));
  for (Window& window : block_.windows)
    for (Expressions* terms : {&window.partition, &window.order})
      for (Expression& term : *terms) TRY_STATUS(read_groups(block_, keys, term));

  const auto key_count = static_cast<uint32_t>(keys.size());
  Expressions inputs = std::move(keys);
  for (const AggregateCall& call : block_.aggregates) {
    if (call.argument) inputs.push_back(*call.argument);
    if (call.filter) inputs.push_back(*call.filter);
  }
  TRY(const std::vector<uint32_t> places, compute(std::move(inputs)));

  auto next = places.begin() + key_count;
  op::Aggregate aggregate{.from = rows_, .keys = {places.begin(), next}};
  for (const uint32_t place : outer_places()) aggregate.keys.push_back(place);
  for (const AggregateCall& call : block_.aggregates) {
    aggregate.calls.push_back({.kind = call.kind, .is_distinct = call.is_distinct});
    if (call.argument) aggregate.calls.back().column = *next++;
    if (call.filter) aggregate.calls.back().filter = *next++;
  }
  rows_ = graph_.aggregate(aggregate);
  outer_at_ = key_count;
  aggregates_at_ = key_count + outer_count_;
  if (key_count == 0 && outer_count_ > 0) add_empty_groups(aggregate.calls);
  return {};
}

/// Without GROUP BY, outer values that match no row have a group, too.
void Pipeline::add_empty_groups(const std::vector<op::Aggregate::Call>& calls) {
  Expressions outputs = graph_.columns(domain_);
  Expressions conditions;
  for (const Expression& value : outputs)
    conditions.push_back(not_distinct(value, column_at(outer_count_ + value.column, value.type)));
  for (size_t i = 0; i < calls.size(); ++i) {
    Expression result = column_at(outer_count_ + aggregates_at_ + i, graph_.types(rows_)[aggregates_at_ + i]);
    if (calls[i].kind == CallKind::count_rows || calls[i].kind == CallKind::count)
      result = compound(Kind::coalesce, Type::int8, list_of(std::move(result), constant(Type::int8, int64_t{0})));
    outputs.push_back(std::move(result));
  }
  rows_ = graph_.join({.kind = JoinKind::left, .left = domain_, .right = rows_, .conditions = std::move(conditions)});
  rows_ = graph_.map(rows_, {}, std::move(outputs));
}

SqlStatus Pipeline::number_rows() {
  for (Window& window : block_.windows) {
    op::Top top{.is_numbered = true};
    TRY(top.partition, compute(std::move(window.partition)));
    TRY(const std::vector<uint32_t> order, compute(std::move(window.order)));
    for (size_t i = 0; i < order.size(); ++i)
      top.order.push_back({.column = order[i], .direction = window.directions[i]});
    keep_top(std::move(top));
    window_places_.push_back(graph_.width(rows_) - 1);
  }
  return {};
}

SqlStatus Pipeline::project(Expressions outputs) {
  for (Expression& output : outputs) TRY_STATUS(resolve(output));
  const auto count = static_cast<uint32_t>(outputs.size());
  for (const uint32_t place : outer_places()) outputs.push_back(column_at(place, graph_.types(rows_)[place]));
  outer_at_ = count;
  rows_ = graph_.map(rows_, {}, std::move(outputs));
  return block_.context.check_size();
}

void Pipeline::keep_top(op::Top top) {
  top.from = rows_;
  for (const uint32_t place : outer_places()) top.partition.push_back(place);
  rows_ = graph_.top(std::move(top));
}

}  // namespace asterism::streams::sql
