#include "services/streams/dataflow/graph.h"

#include <algorithm>

#include "services/streams/dataflow/timed.h"
#include "services/streams/types/array.h"

namespace asterism::streams {

namespace {

/// For an operator that is not constant, and whose sources only append.
bool keeps_appending(const Plan& plan, const Operator& reader, std::span<const Traits> traits) {
  if (const auto* scan = std::get_if<op::Scan>(&reader.does)) return plan.inputs[scan->input].only_appends;
  if (is_timed(reader, op::Timed::Kind::during)) return false;
  // A later right row would retract the row that stands for no match.
  if (const auto* join = std::get_if<op::Join>(&reader.does))
    return join->kind == op::Join::Kind::inner || traits[join->right].is_constant;
  // A group's row changes with its results, and with the spelling of its keys.
  if (const auto* aggregate = std::get_if<op::Aggregate>(&reader.does))
    return aggregate->calls.empty() && std::ranges::none_of(reader.types, has_spellings);
  if (const auto* top = std::get_if<op::Top>(&reader.does)) return top->offset == 0 && !top->limit && !top->is_numbered;
  return !std::holds_alternative<op::Window>(reader.does);
}

std::optional<std::vector<uint32_t>> unique_columns_of(const Operator& reader, std::span<const Traits> traits) {
  std::vector<uint32_t> columns;
  if (const auto* aggregate = std::get_if<op::Aggregate>(&reader.does)) {
    for (uint32_t column = 0; column < aggregate->keys.size(); ++column) columns.push_back(column);
    return columns;
  }
  const auto* map = std::get_if<op::Map>(&reader.does);
  if (map == nullptr || !traits[map->from].unique_columns) return std::nullopt;
  for (const uint32_t column : *traits[map->from].unique_columns) {
    const auto copy = std::ranges::find_if(map->outputs, [&](const Expression& output) {
      return output.kind == Expression::Kind::column && output.column == column;
    });
    if (copy == map->outputs.end()) return std::nullopt;
    columns.push_back(static_cast<uint32_t>(copy - map->outputs.begin()));
  }
  return columns;
}

template <class Int>
bool is_integer_of(const Value& value) {
  const auto* integer = std::get_if<int64_t>(&value);
  return integer != nullptr && std::in_range<Int>(*integer);
}

}  // namespace

std::vector<uint32_t> sources_of(const Operator& reader) {
  if (const auto* map = std::get_if<op::Map>(&reader.does)) return {map->from};
  if (const auto* timed = std::get_if<op::Timed>(&reader.does)) return {timed->from};
  if (const auto* all = std::get_if<op::Union>(&reader.does)) return all->from;
  if (const auto* join = std::get_if<op::Join>(&reader.does)) return {join->left, join->right};
  if (const auto* aggregate = std::get_if<op::Aggregate>(&reader.does)) return {aggregate->from};
  if (const auto* top = std::get_if<op::Top>(&reader.does)) return {top->from};
  if (const auto* expand = std::get_if<op::Expand>(&reader.does)) return {expand->from};
  if (const auto* window = std::get_if<op::Window>(&reader.does)) return {window->from};
  return {};
}

bool keeps_partitions(const Operator& computed) {
  if (const auto* aggregate = std::get_if<op::Aggregate>(&computed.does))
    return std::ranges::any_of(aggregate->calls, &op::Aggregate::Call::is_ordered);
  return std::holds_alternative<op::Window>(computed.does);
}

std::vector<Traits> traits_of(const Plan& plan) {
  std::vector<Traits> traits(plan.operators.size());
  for (size_t place = 0; place < traits.size(); ++place) {
    const Operator& reader = plan.operators[place];
    bool is_constant =
        !std::holds_alternative<op::Scan>(reader.does) && !std::holds_alternative<op::Timed>(reader.does);
    bool sources_append = true;
    for (const uint32_t source : sources_of(reader)) {
      is_constant = is_constant && traits[source].is_constant;
      sources_append = sources_append && traits[source].only_appends;
    }
    traits[place].is_constant = is_constant;
    traits[place].only_appends = is_constant || (sources_append && keeps_appending(plan, reader, traits));
    if (const auto* join = std::get_if<op::Join>(&reader.does); join != nullptr && join->looks_up)
      traits[place].only_appends = traits[join->left].only_appends;
    traits[place].only_appends |= is_timed(reader, op::Timed::Kind::hold);
    traits[place].unique_columns = unique_columns_of(reader, traits);
  }
  traits.back().readers = 1;
  for (size_t place = traits.size(); place-- > 0;) {
    if (traits[place].readers == 0) continue;
    for (const uint32_t source : sources_of(plan.operators[place])) ++traits[source].readers;
  }
  return traits;
}

bool has_spellings(Type type) {
  type = element_of(type);
  return type == Type::float4 || type == Type::float8 || type == Type::numeric || type == Type::interval;
}

bool is_of_type(const Value& value, Type type) {
  if (is_null(value)) return true;
  if (is_array(type)) {
    const auto is_element = [&](const Value& each) { return is_of_type(each, element_of(type)); };
    return std::holds_alternative<Array>(value) && std::ranges::all_of(elements_of(value), is_element);
  }
  constexpr size_t uuid_bytes = 16;
  switch (type) {
    case Type::boolean:
      return std::holds_alternative<bool>(value);
    case Type::int2:
      return is_integer_of<int16_t>(value);
    case Type::int4:
    case Type::date:
      return is_integer_of<int32_t>(value);
    case Type::int8:
    case Type::time:
    case Type::timestamp:
    case Type::timestamptz:
      return std::holds_alternative<int64_t>(value);
    case Type::float4:
    case Type::float8:
      return std::holds_alternative<double>(value);
    case Type::numeric:
      return std::holds_alternative<Numeric>(value);
    case Type::interval:
      return std::holds_alternative<Interval>(value);
    case Type::uuid:
      return std::holds_alternative<std::string>(value) && std::get<std::string>(value).size() == uuid_bytes;
    case Type::unknown:
    case Type::text:
    case Type::jsonb:
    case Type::bytea:
      return std::holds_alternative<std::string>(value);
  }
  return false;
}

bool is_of_types(const Row& row, std::span<const Type> types) { return std::ranges::equal(row, types, is_of_type); }

std::vector<Type> types_at(std::span<const Type> types, std::span<const uint32_t> columns) {
  std::vector<Type> chosen;
  for (const uint32_t column : columns) chosen.push_back(types[column]);
  return chosen;
}

}  // namespace asterism::streams
