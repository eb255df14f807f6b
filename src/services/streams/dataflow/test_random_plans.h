// For tests: random plans and rows. Values are few, so that keys collide and divisions fail.
#pragma once

#include <random>

#include "services/streams/dataflow/test_plans.h"

namespace asterism::streams::test_plans {

class RandomPlans {
 public:
  explicit RandomPlans(uint64_t seed) : random_(seed) {}

  uint32_t below(size_t bound) { return random_() % bound; }
  bool one_in(size_t bound) { return below(bound) == 0; }

  /// For an input.
  Row row() {
    static const Row numerics = {decimal("1"),    decimal("1.0"),   decimal("1.00"),
                                 decimal("-2.5"), decimal("0.125"), decimal("7")};
    Row row = {integer(below(3)), integer(below(6)), numerics[below(numerics.size())], one_in(2)};
    for (Value& value : row)
      if (one_in(8)) value = Null();
    return row;
  }

  Changes shuffled(Changes changes) {
    std::ranges::shuffle(changes, random_);
    return changes;
  }

  Plan plan() {
    builder_ = {};
    const std::vector<Type> types = {Type::int8, Type::int8, Type::numeric, Type::boolean};
    builder_.scan(types, one_in(2));
    builder_.scan(types, one_in(2));
    if (one_in(3)) builder_.add({.does = op::Values{.rows = {row(), row(), row()}}, .types = types});
    for (uint32_t left = 1 + below(4); left > 0; --left) add_operator();
    return builder_.plan;
  }

 private:
  uint32_t some_operator() { return below(builder_.plan.operators.size()); }

  std::optional<uint32_t> column_of(const std::vector<Type>& types, Type type) {
    const uint32_t start = below(types.size());
    for (uint32_t step = 0; step < types.size(); ++step)
      if (types[(start + step) % types.size()] == type) return (start + step) % types.size();
    return std::nullopt;
  }

  std::vector<uint32_t> some_columns(const std::vector<Type>& types) {
    std::vector<uint32_t> columns(below(3));
    for (uint32_t& column : columns) column = below(types.size());
    return columns;
  }

  Expression some_integer(const std::vector<Type>& types) {
    const std::optional<uint32_t> column = column_of(types, Type::int8);
    const Expression operand = column ? column_at(*column) : constant_of(below(3));
    return one_in(4) ? binary("/", constant_of(6), operand) : operand;
  }

  std::vector<Expression> some_conditions(const std::vector<Type>& types) {
    if (one_in(2)) return {};
    return {binary("<=", some_integer(types), some_integer(types))};
  }

  void add_operator() {
    const uint32_t from = one_in(3) ? some_operator() : builder_.plan.operators.size() - 1;
    const std::vector<Type> types = builder_.types_of(from);
    const uint32_t choice = below(8);
    if (choice < 2) return add_join(from, types);
    if (choice < 4) return add_aggregate(from, types);
    if (choice < 6) return add_top(from, types);
    if (choice < 7) {
      const uint32_t other = some_operator();
      builder_.add(
          {.does = op::Union{.from = {from, builder_.types_of(other) == types ? other : from}}, .types = types});
      return;
    }
    op::Map map{.from = from, .conditions = some_conditions(types), .outputs = {some_integer(types)}};
    for (const uint32_t column : some_columns(types)) map.outputs.push_back(column_at(column, types[column]));
    builder_.map(map);
  }

  void add_join(uint32_t from, const std::vector<Type>& types) {
    op::Join join{.kind = static_cast<JoinKind>(below(3)), .left = from, .right = some_operator()};
    const std::vector<Type> other = builder_.types_of(join.right);
    for (const uint32_t key : some_columns(types)) {
      const std::optional<uint32_t> other_key = column_of(other, types[key]);
      if (!other_key) continue;
      join.left_keys.push_back(key);
      join.right_keys.push_back(*other_key);
    }
    if (one_in(2)) {
      std::swap(join.left, join.right);
      std::swap(join.left_keys, join.right_keys);
    }
    std::vector<Type> pair = builder_.types_of(join.left);
    for (const Type type : builder_.types_of(join.right)) pair.push_back(type);
    join.conditions = some_conditions(pair);
    builder_.join(join);
  }

  void add_aggregate(uint32_t from, const std::vector<Type>& types) {
    op::Aggregate aggregate{.from = from, .keys = some_columns(types)};
    for (uint32_t left = below(4); left > 0; --left) {
      op::Aggregate::Call call{.kind = static_cast<CallKind>(below(13)), .column = below(types.size())};
      call.is_distinct = call.kind != CallKind::count_rows && one_in(3);
      if (one_in(4)) call.filter = column_of(types, Type::boolean);
      if (result_type(call.kind, types[call.column])) aggregate.calls.push_back(call);
    }
    if (aggregate.keys.empty() && aggregate.calls.empty()) aggregate.calls.emplace_back();
    builder_.aggregate(aggregate);
  }

  void add_top(uint32_t from, const std::vector<Type>& types) {
    op::Top top{.from = from, .partition = some_columns(types)};
    for (const uint32_t column : some_columns(types))
      top.order.push_back({.column = column, .direction = {.descending = one_in(2), .nulls_first = one_in(2)}});
    if (one_in(3)) top.offset = below(4);
    if (!one_in(4)) top.limit = one_in(3) ? 1 : below(6);
    top.is_numbered = one_in(2);
    builder_.top(top);
  }

  std::mt19937_64 random_;
  PlanBuilder builder_;
};

}  // namespace asterism::streams::test_plans
