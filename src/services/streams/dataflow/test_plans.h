// For tests: builds plans, and runs them step by step.
#pragma once

#include <algorithm>

#include "engine/base/assert.h"
#include "services/streams/dataflow/dataflow.h"
#include "services/streams/dataflow/graph.h"

namespace asterism::streams::test_plans {

using CallKind = op::Aggregate::Call::Kind;
using JoinKind = op::Join::Kind;

inline Value integer(int64_t number) { return number; }
inline Value decimal(std::string_view text) { return Numeric::parse(text).value(); }

inline Row integers(std::initializer_list<int64_t> numbers) { return {numbers.begin(), numbers.end()}; }

inline Expression column_at(uint32_t place, Type type = Type::int8) {
  return {.kind = Expression::Kind::column, .type = type, .column = place};
}

inline Expression constant_of(int64_t number) { return {.type = Type::int8, .value = number}; }

inline Expression binary(std::string_view name, Expression left, Expression right) {
  const Function* function = resolve_operator(name, std::vector{left.type, right.type}).value();
  return {.kind = Expression::Kind::call,
          .type = function->result,
          .function = function,
          .arguments = {std::move(left), std::move(right)}};
}

/// Each method adds an operator with its types, and returns its place.
struct PlanBuilder {
  Plan plan;

  std::vector<Type> types_of(uint32_t place) const { return plan.operators[place].types; }

  uint32_t add(Operator added) {
    plan.operators.push_back(std::move(added));
    return plan.operators.size() - 1;
  }

  uint32_t scan(std::vector<Type> types, bool appends = false) {
    const uint32_t input = plan.inputs.size();
    plan.inputs.push_back({.relation = input + 1, .only_appends = appends, .needed = std::vector(types.size(), true)});
    return add({.does = op::Scan{.input = input}, .types = std::move(types)});
  }

  uint32_t map(const op::Map& does) {
    std::vector<Type> types;
    for (const Expression& output : does.outputs) types.push_back(output.type);
    return add({.does = does, .types = types});
  }

  uint32_t join(const op::Join& does) {
    std::vector<Type> types = types_of(does.left);
    for (const Type type : does.kind == JoinKind::mark ? std::vector{Type::boolean} : types_of(does.right))
      types.push_back(type);
    return add({.does = does, .types = types});
  }

  uint32_t aggregate(const op::Aggregate& does) {
    const std::vector<Type> source = types_of(does.from);
    std::vector<Type> types = types_at(source, does.keys);
    for (const auto& call : does.calls) types.push_back(result_type(call.kind, source[call.column]).value());
    return add({.does = does, .types = types});
  }

  uint32_t top(const op::Top& does) {
    std::vector<Type> types = types_of(does.from);
    if (does.is_numbered) types.push_back(Type::int8);
    return add({.does = does, .types = types});
  }
};

inline std::string text_of(const Row& row) {
  std::string text;
  for (const Value& value : row) {
    if (!text.empty()) text += '|';
    if (is_null(value)) text += "null";
    if (const auto* truth = std::get_if<bool>(&value)) text += *truth ? "t" : "f";
    if (const auto* whole = std::get_if<int64_t>(&value)) text += std::to_string(*whole);
    if (const auto* real = std::get_if<double>(&value)) text += fmt::format("{}", *real);
    if (const auto* string = std::get_if<std::string>(&value)) text += *string;
    if (const auto* number = std::get_if<Numeric>(&value)) text += number->to_string();
    if (const auto* span = std::get_if<Interval>(&value))
      text += fmt::format("{}m{}d{}us", span->months, span->days, span->microseconds);
  }
  return text;
}

/// Weights by text_of().
using Bag = std::map<std::string, int64_t>;

inline void add_to(Bag& bag, const Changes& changes) {
  for (const Change& change : changes) {
    const std::string text = text_of(change.row);
    bag[text] += change.weight;
    if (bag[text] == 0) bag.erase(text);
  }
}

/// Counts each get, each start of a scan and each visited entry as a read.
struct CountingMap final : OrderedMap {
  Result<std::optional<Bytes>> get(BytesView key) const override {
    ++reads;
    return entries.get(key);
  }
  Status scan(BytesView from, BytesView to, const Visit& visit) const override {
    ++reads;
    return entries.scan(from, to, [&](BytesView key, BytesView value) {
      ++reads;
      return visit(key, value);
    });
  }
  Status apply(std::span<const Change> changes) override {
    writes += changes.size();
    return entries.apply(changes);
  }

  InMemoryMap entries;
  mutable size_t reads = 0;
  size_t writes = 0;
};

/// Accumulates what a plan yields. `last` and the state's counts are those of the last step.
struct View {
  explicit View(Plan its_plan) : plan(std::move(its_plan)), has_ended(plan.inputs.size()) {}

  SqlStatus step(const std::vector<Changes>& changes, const StepLimits& limits = {}) {
    std::vector<StepInput> inputs(plan.inputs.size());
    for (size_t input = 0; input < inputs.size(); ++input) {
      if (input < changes.size()) inputs[input].changes = changes[input];
      inputs[input].has_ended = has_ended[input];
    }
    state.reads = 0;
    state.writes = 0;
    TRY(last, run_step(plan, inputs, std::exchange(is_first, false), state, limits));
    add_to(rows, last.rows);
    add_to(errors, last.errors);
    return {};
  }

  /// Changes one row of one input.
  void change(const Row& row, int64_t weight = 1, size_t input = 0) {
    std::vector<Changes> changes(input + 1);
    changes[input].push_back({.row = row, .weight = weight});
    ASSERT(step(changes).has_value());
  }

  Plan plan;
  std::vector<bool> has_ended;
  CountingMap state;
  bool is_first = true;
  StepOutput last;
  Bag rows, errors;
};

}  // namespace asterism::streams::test_plans
