#include "stream/dataflow/plan.h"

#include <algorithm>

#include "base/assert.h"
#include "stream/dataflow/graph.h"

namespace asterism::stream {

namespace {

/// Returns the input's place. An input of the same part of a relation is widened to serve both readers.
uint32_t merge_input(const Input& input, std::vector<Input>& inputs) {
  for (uint32_t place = 0; place < inputs.size(); ++place) {
    Input& merged = inputs[place];
    if (merged.relation != input.relation || merged.part != input.part) continue;
    merged.only_appends = merged.only_appends && input.only_appends;
    merged.needed.resize(std::max(merged.needed.size(), input.needed.size()));
    for (size_t column = 0; column < input.needed.size(); ++column)
      if (input.needed[column]) merged.needed[column] = true;
    merged.prefix.clear();
    return place;
  }
  inputs.push_back(input);
  return inputs.size() - 1;
}

void move_sources(Operator& reader, std::span<const uint32_t> new_places) {
  const auto move = [&](uint32_t& place) { place = new_places[place]; };
  if (auto* map = std::get_if<op::Map>(&reader.does)) move(map->from);
  if (auto* all = std::get_if<op::Union>(&reader.does)) std::ranges::for_each(all->from, move);
  if (auto* aggregate = std::get_if<op::Aggregate>(&reader.does)) move(aggregate->from);
  if (auto* top = std::get_if<op::Top>(&reader.does)) move(top->from);
  if (auto* join = std::get_if<op::Join>(&reader.does)) {
    move(join->left);
    move(join->right);
  }
}

}  // namespace

std::optional<Type> result_type(op::Aggregate::Call::Kind kind, Type argument) {
  using Kind = op::Aggregate::Call::Kind;
  const bool is_small_integer = argument == Type::int2 || argument == Type::int4;
  const bool is_exact = is_small_integer || argument == Type::int8 || argument == Type::numeric;
  const bool is_float = argument == Type::float4 || argument == Type::float8;
  const bool is_time = argument == Type::date || argument == Type::timestamp || argument == Type::timestamptz;
  switch (kind) {
    case Kind::count_rows:
    case Kind::count:
      return Type::int8;
    case Kind::sum:
      if (is_small_integer) return Type::int8;
      if (is_exact) return Type::numeric;
      if (is_float || argument == Type::interval) return argument;
      break;
    case Kind::avg:
      if (argument == Type::interval) return argument;
      [[fallthrough]];
    case Kind::var_pop:
    case Kind::var_samp:
    case Kind::stddev_pop:
    case Kind::stddev_samp:
      if (is_exact) return Type::numeric;
      if (is_float) return Type::float8;
      break;
    case Kind::min:
    case Kind::max:
      if (is_exact || is_float || is_time || argument == Type::interval || argument == Type::text) return argument;
      break;
    case Kind::bool_and:
    case Kind::bool_or:
      if (argument == Type::boolean) return argument;
      break;
    case Kind::single:
      return argument;
  }
  return std::nullopt;
}

Plan inline_input(const Plan& plan, RelationId relation, const Plan& definition) {
  const auto is_replaced = [&](const Input& input) {
    return input.relation == relation && input.part == Input::Part::rows;
  };
  // Nothing would read the definition.
  if (std::ranges::none_of(plan.inputs, is_replaced)) return plan;

  Plan whole = definition;
  const uint32_t definition_place = whole.operators.size() - 1;
  std::vector<uint32_t> new_places;
  for (Operator moved : plan.operators) {
    if (auto* scan = std::get_if<op::Scan>(&moved.does)) {
      const Input& input = plan.inputs[scan->input];
      if (is_replaced(input)) {
        ASSERT(moved.types.size() == definition.operators.back().types.size());
        new_places.push_back(definition_place);
        continue;
      }
      scan->input = merge_input(input, whole.inputs);
    }
    move_sources(moved, new_places);
    new_places.push_back(whole.operators.size());
    whole.operators.push_back(std::move(moved));
  }
  // The result must be last, also where it was a replaced scan.
  whole.operators.resize(new_places.back() + 1);
  return whole;
}

bool only_appends(const Plan& plan) { return traits_of(plan).back().only_appends; }

}  // namespace asterism::stream
