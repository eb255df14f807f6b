#include "services/streams/dataflow/plan.h"

#include "services/streams/dataflow/calls.h"
#include "services/streams/dataflow/graph.h"
#include "services/streams/types/array.h"

namespace asterism::streams {

std::optional<Type> result_type(op::Aggregate::Call::Kind kind, Type argument) {
  using Kind = op::Aggregate::Call::Kind;
  const bool is_small_integer = argument == Type::int2 || argument == Type::int4;
  const bool is_exact = is_small_integer || argument == Type::int8 || argument == Type::numeric;
  const bool is_float = argument == Type::float4 || argument == Type::float8;
  const bool is_time = argument == Type::date || argument == Type::time || is_timestamp(argument);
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
      if (is_array(argument) && element_of(argument) != Type::jsonb) return argument;
      break;
    case Kind::bool_and:
    case Kind::bool_or:
      if (argument == Type::boolean) return argument;
      break;
    case Kind::single:
      return argument;
    default:
      return ordered_result_type(kind, argument);
  }
  return std::nullopt;
}

bool only_appends(const Plan& plan) { return traits_of(plan).back().only_appends; }

uint64_t memory_of_expressions(const std::vector<Expression>& expressions) {
  uint64_t bytes = 0;
  for (const Expression& expression : expressions) {
    bytes += sizeof(Expression) + memory_of_expressions(expression.arguments);
    bytes += payload_bytes_of(expression.value);
  }
  return bytes;
}

uint64_t memory_of_plan(const Plan& plan) {
  uint64_t bytes = 0;
  for (const Input& input : plan.inputs)
    if (input.recursion != nullptr) bytes += memory_of_plan(input.recursion->plan);
  for (const Operator& each : plan.operators) {
    bytes += sizeof(Operator) + each.types.size();
    if (const auto* map = std::get_if<op::Map>(&each.does))
      bytes += memory_of_expressions(map->conditions) + memory_of_expressions(map->outputs);
    if (const auto* join = std::get_if<op::Join>(&each.does)) bytes += memory_of_expressions(join->conditions);
    if (const auto* expand = std::get_if<op::Expand>(&each.does)) bytes += memory_of_expressions(expand->arrays);
    if (const auto* values = std::get_if<op::Values>(&each.does))
      for (const Row& row : values->rows) bytes += memory_of(row);
  }
  return bytes;
}

}  // namespace asterism::streams
