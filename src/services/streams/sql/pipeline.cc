#include "services/streams/sql/pipeline.h"

#include "engine/base/assert.h"
#include "services/streams/dataflow/calls.h"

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
  } else if (slot_of(expression.column) == Slot::set) {
    SetCall& set = block.sets[index_of(expression.column) / 2];
    if (!std::exchange(set.is_grouped, true)) TRY_STATUS(read_groups(block, keys, set.array));
  } else if (slot_of(expression.column) == Slot::column) {
    if (!depends_on_keys(block.scope, keys, expression.column)) return ungrouped(block, expression.column);
    keys.push_back(expression);
    expression.column = static_cast<uint32_t>(keys.size() - 1);
  }
  return {};
}

/// By Block::groupings, the places of the arguments among the keys.
SqlResult<std::vector<std::vector<uint32_t>>> keys_of_groupings(const Block& block, const Expressions& keys) {
  std::vector<std::vector<uint32_t>> groupings;
  for (const Expressions& arguments : block.groupings) {
    std::vector<uint32_t>& places = groupings.emplace_back();
    for (const Expression& argument : arguments) {
      places.push_back(std::ranges::find(keys, argument) - keys.begin());
      if (places.back() == keys.size())
        return sql_error(sqlstate::grouping_error,
                         "arguments to GROUPING must be grouping expressions of the associated query level");
    }
  }
  return groupings;
}

bool only_numbers_rows(const std::vector<Window>& windows, const std::vector<size_t>& indexes) {
  return indexes.size() == 1 && windows[indexes[0]].call.kind == op::Window::Call::Kind::row_number;
}

}  // namespace

void Pipeline::correlate(Correlation& correlation) {
  domain_ = graph_.values({}, types_of(block_.outer_values));
  outer_at_ = graph_.width(rows_);
  outer_count_ = graph_.width(domain_);
  rows_ = graph_.join({.left = rows_, .right = domain_});
  correlation = {.values = block_.outer_values, .domain = domain_};
}

void Pipeline::fill_domain(const OuterColumns& columns) {
  op::Aggregate distinct{.from = domain_};
  const Expressions& all = block_.outer_values;
  for (const Expression& value : columns.values) distinct.keys.push_back(std::ranges::find(all, value) - all.begin());
  graph_.plan.operators[columns.domain].does = std::move(distinct);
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
    case Slot::grouping:
      expression.column = groupings_at_ + index;
      break;
    case Slot::window:
      ASSERT(index < window_places_.size());
      expression.column = window_places_[index];
      break;
    case Slot::set:
      if (!set_places_.contains(index)) return misplaced_set("the test of a subquery");
      expression.column = set_places_.at(index);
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
  std::vector<Expressions> parts;
  parts.push_back(std::move(plain));
  for (Expression& condition : with_subqueries) {
    // In a query, each subquery is computed only for the rows that are left. A view keeps the plan that it always got.
    if (parts.size() == 1 || !block_.context.is_for_view()) parts.emplace_back();
    parts.back().push_back(std::move(condition));
  }
  for (Expressions& part : parts) {
    for (Expression& condition : part) {
      if (condition.kind == Kind::column && slot_of(condition.column) == Slot::subquery)
        TRY_STATUS(join_subquery(block_.subqueries[index_of(condition.column)], true));
      TRY_STATUS(resolve(condition));
    }
    rows_ = graph_.filter(rows_, std::move(part));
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

/// Columns that the keys of all sets determine become keys of all sets.
SqlStatus Pipeline::read_groups_later(Expressions& keys, std::vector<GroupingSet>& sets,
                                      const std::vector<Expression*>& later) {
  Expressions common;
  for (uint32_t key = 0; key < keys.size(); ++key) {
    if (std::ranges::all_of(sets, [&](const GroupingSet& set) { return std::ranges::binary_search(set, key); }))
      common.push_back(keys[key]);
    else if (keys[key].kind == Kind::constant)
      return unsupported({}, "a constant that only some grouping sets have as a key");
  }
  const auto written_count = static_cast<uint32_t>(keys.size());
  for (Expression* expression : later) TRY_STATUS(read_groups(block_, keys, *expression));
  for (Window& window : block_.windows)
    for (Expressions* terms : {&window.partition, &window.order, &window.operands})
      for (Expression& term : *terms) TRY_STATUS(read_groups(block_, keys, term));
  for (const AggregateCall& call : block_.aggregates) {
    // A percentile's fraction is taken from any row, so it must depend only on the keys.
    if (call.kind <= CallKind::mode || refers_to(*call.second, Slot::subquery)) continue;
    Expression fraction = *call.second;
    TRY_STATUS(read_groups(block_, keys, fraction));
  }
  for (uint32_t key = written_count; key < keys.size(); ++key) {
    if (!depends_on_keys(block_.scope, common, keys[key].column)) return ungrouped(block_, keys[key].column);
    for (GroupingSet& set : sets) set.push_back(key);
  }
  return {};
}

SqlStatus Pipeline::group(Expressions keys, std::vector<GroupingSet> sets, const std::vector<Expression*>& later) {
  TRY(const auto groupings, keys_of_groupings(block_, keys));
  TRY_STATUS(expand_sets(keys));
  TRY_STATUS(read_groups_later(keys, sets, later));
  const auto key_count = static_cast<uint32_t>(keys.size());
  Expressions inputs = std::move(keys);
  op::Aggregate aggregate;
  for (const AggregateCall& call : block_.aggregates) aggregate.calls.push_back(call.over(inputs));
  TRY(const std::vector<uint32_t> places, compute(std::move(inputs)));

  aggregate.from = rows_;
  aggregate.keys.assign(places.begin(), places.begin() + key_count);
  for (op::Aggregate::Call& call : aggregate.calls)
    for (uint32_t* column : column_fields(call)) *column = places[*column];
  std::vector<uint32_t> groups;
  for (const GroupingSet& set : sets) {
    group_by_set(aggregate, set, groupings);
    groups.push_back(rows_);
    TRY_STATUS(block_.context.check_size());
  }
  if (groups.size() > 1) rows_ = graph_.unite(std::move(groups));
  set_places_.clear();
  outer_at_ = key_count;
  aggregates_at_ = key_count + outer_count_;
  groupings_at_ = aggregates_at_ + aggregate.calls.size();
  return {};
}

void Pipeline::group_by_set(const op::Aggregate& all, const GroupingSet& set,
                            const std::vector<std::vector<uint32_t>>& groupings) {
  op::Aggregate aggregate{.from = all.from, .calls = all.calls};
  for (const uint32_t key : set) aggregate.keys.push_back(all.keys[key]);
  for (const uint32_t place : outer_places()) aggregate.keys.push_back(place);
  rows_ = graph_.aggregate(std::move(aggregate));
  if (set.empty() && outer_count_ > 0) add_empty_groups(all.calls);

  const auto lacks = [&](uint32_t key) { return !std::ranges::binary_search(set, key); };
  Expressions outputs = graph_.columns(rows_);
  for (uint32_t key = 0; key < all.keys.size(); ++key)
    if (lacks(key)) outputs.insert(outputs.begin() + key, constant(graph_.types(all.from)[all.keys[key]]));
  for (const std::vector<uint32_t>& arguments : groupings) {
    int64_t bits = 0;
    for (const uint32_t key : arguments) bits = 2 * bits + (lacks(key) ? 1 : 0);
    outputs.push_back(constant(Type::int4, bits));
  }
  if (outputs.size() > graph_.width(rows_)) rows_ = graph_.map(rows_, {}, std::move(outputs));
}

/// Without GROUP BY, outer values that match no row have a group, too.
void Pipeline::add_empty_groups(const std::vector<op::Aggregate::Call>& calls) {
  Expressions outputs = graph_.columns(domain_);
  Expressions conditions;
  for (const Expression& value : outputs)
    conditions.push_back(not_distinct(value, column_at(outer_count_ + value.column, value.type)));
  for (size_t i = 0; i < calls.size(); ++i) {
    Expression result = column_at(2 * size_t{outer_count_} + i, graph_.types(rows_)[outer_count_ + i]);
    if (calls[i].kind == CallKind::count_rows || calls[i].kind == CallKind::count)
      result = compound(Kind::coalesce, Type::int8, list_of(std::move(result), constant(Type::int8, int64_t{0})));
    outputs.push_back(std::move(result));
  }
  rows_ = graph_.join({.kind = JoinKind::left, .left = domain_, .right = rows_, .conditions = std::move(conditions)});
  rows_ = graph_.map(rows_, {}, std::move(outputs));
}

SqlStatus Pipeline::compute_windows() {
  const std::vector<Window>& windows = block_.windows;
  std::vector<std::vector<size_t>> alike;
  for (size_t index = 0; index < windows.size(); ++index) {
    const auto found = std::ranges::find_if(alike, [&](const std::vector<size_t>& indexes) {
      const Window &one = windows[indexes[0]], &other = windows[index];
      return one.partition == other.partition && one.order == other.order && one.directions == other.directions;
    });
    (found != alike.end() ? *found : alike.emplace_back()).push_back(index);
  }
  window_places_.resize(windows.size());
  // A condition on row_number() becomes a limit only if it passes no other window, so those come first.
  for (const bool wants_numbers : {false, true})
    for (const std::vector<size_t>& indexes : alike)
      if (only_numbers_rows(windows, indexes) == wants_numbers) TRY_STATUS(compute_window(indexes));
  return {};
}

SqlStatus Pipeline::compute_window(const std::vector<size_t>& indexes) {
  const Window& first = block_.windows[indexes[0]];
  op::Window window;
  TRY(window.partition, compute(first.partition));
  TRY(const std::vector<uint32_t> order, compute(first.order));
  for (size_t i = 0; i < order.size(); ++i)
    window.order.push_back({.column = order[i], .direction = first.directions[i]});
  Expressions operands;
  for (const size_t index : indexes) {
    const Window& each = block_.windows[index];
    for (uint32_t* column : column_fields(window.calls.emplace_back(each.call))) *column += operands.size();
    append_all(operands, each.operands);
  }
  TRY(const std::vector<uint32_t> places, compute(std::move(operands)));
  for (op::Window::Call& call : window.calls)
    for (uint32_t* column : column_fields(call)) *column = places[*column];
  for (size_t i = 0; i < indexes.size(); ++i) window_places_[indexes[i]] = graph_.width(rows_) + i;

  if (only_numbers_rows(block_.windows, indexes)) {
    keep_top({.partition = window.partition, .order = window.order, .is_numbered = true});
    return {};
  }
  window.from = rows_;
  for (const uint32_t place : outer_places()) window.partition.push_back(place);
  rows_ = graph_.window(std::move(window));
  return {};
}

SqlStatus Pipeline::expand(Expressions arrays, bool keeps_empty) {
  for (Expression& array : arrays) TRY_STATUS(resolve(array));
  rows_ = graph_.expand(rows_, std::move(arrays), keeps_empty);
  return block_.context.check_size();
}

SqlStatus Pipeline::expand_sets(const Expressions& readers) {
  const std::vector<SetCall>& sets = block_.sets;
  if (sets.empty()) return {};
  std::vector<bool> is_read(sets.size());
  const auto note_reads = [&](const Expression& reader) {
    for_columns(reader, [&](const Expression& reference) {
      if (slot_of(reference.column) == Slot::set) is_read[index_of(reference.column) / 2] = true;
    });
  };
  std::ranges::for_each(readers, note_reads);
  std::map<size_t, std::vector<uint32_t>> by_level;
  // A set reads only earlier ones.
  for (size_t index = sets.size(); index-- > 0;) {
    if (!is_read[index]) continue;
    note_reads(sets[index].array);
    by_level[sets[index].level].push_back(index);
  }
  for (const auto& [level, indexes] : by_level) {
    Expressions arrays;
    for (const uint32_t index : indexes) arrays.push_back(sets[index].array);
    TRY_STATUS(expand(std::move(arrays), false));
    const uint32_t number = graph_.width(rows_) - 1;
    for (size_t i = 0; i < indexes.size(); ++i) {
      set_places_[2 * indexes[i]] = number - indexes.size() + i;
      set_places_[2 * indexes[i] + 1] = number;
    }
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

SqlStatus Pipeline::keep_ranks(std::vector<SortKey> order, uint64_t count) {
  TRY(Expression is_kept, apply_operator(block_.context, "<=",
                                         list_of(column_at(graph_.width(rows_), Type::int8),
                                                 constant(Type::int8, static_cast<int64_t>(count)))));
  const uint32_t ranked = graph_.window({.from = rows_,
                                         .partition = outer_places(),
                                         .order = std::move(order),
                                         .calls = {{.kind = op::Window::Call::Kind::rank}}});
  rows_ = graph_.map(ranked, list_of(std::move(is_kept)), graph_.columns(rows_));
  return {};
}

void Pipeline::keep_top(op::Top top) {
  top.from = rows_;
  for (const uint32_t place : outer_places()) top.partition.push_back(place);
  rows_ = graph_.top(std::move(top));
}

}  // namespace asterism::streams::sql
