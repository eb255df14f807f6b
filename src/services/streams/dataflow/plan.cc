#include "services/streams/dataflow/plan.h"

#include "services/streams/dataflow/graph.h"

namespace asterism::streams {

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

bool only_appends(const Plan& plan) { return traits_of(plan).back().only_appends; }

}  // namespace asterism::streams
