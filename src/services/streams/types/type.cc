#include "services/streams/types/type.h"

#include <array>

#include "engine/base/assert.h"
#include "services/streams/types/array.h"

namespace asterism::streams {

namespace {

struct TypeFacts {
  Type type;
  std::string_view short_name;
  uint32_t oid, array_oid;
  int16_t size = -1;
  std::string_view name{};
};

/// The types in the order of their numbers, then the types of PostgreSQL that are treated as one of them.
constexpr auto type_facts = std::to_array<TypeFacts>({
    {Type::unknown, "unknown", 705, 0, -2, "unknown"},
    {Type::boolean, "bool", 16, 1000, 1, "boolean"},
    {Type::int2, "int2", 21, 1005, 2, "smallint"},
    {Type::int4, "int4", 23, 1007, 4, "integer"},
    {Type::int8, "int8", 20, 1016, 8, "bigint"},
    {Type::float4, "float4", 700, 1021, 4, "real"},
    {Type::float8, "float8", 701, 1022, 8, "double precision"},
    {Type::numeric, "numeric", 1700, 1231, -1, "numeric"},
    {Type::text, "text", 25, 1009, -1, "text"},
    {Type::date, "date", 1082, 1182, 4, "date"},
    {Type::timestamp, "timestamp", 1114, 1115, 8, "timestamp without time zone"},
    {Type::timestamptz, "timestamptz", 1184, 1185, 8, "timestamp with time zone"},
    {Type::interval, "interval", 1186, 1187, 16, "interval"},
    {Type::jsonb, "jsonb", 3802, 3807, -1, "jsonb"},
    {Type::bytea, "bytea", 17, 1001, -1, "bytea"},
    {Type::uuid, "uuid", 2950, 2951, 16, "uuid"},
    {Type::time, "time", 1083, 1183, 8, "time without time zone"},
    {Type::text, "varchar", 1043, 1015},
    {Type::text, "bpchar", 1042, 1014},
    {Type::text, "name", 19, 1003},
    {Type::jsonb, "json", 114, 199},
    {Type::int8, "oid", 26, 1028},
});

const TypeFacts& facts_of(Type type) {
  ASSERT(static_cast<size_t>(type) < type_count);
  return type_facts[static_cast<size_t>(type)];
}

struct ArrayNames {
  std::string name, short_name;
};

const ArrayNames& array_names_of(Type array) {
  // Never destroyed, since other threads may still evaluate while the process exits.
  static const auto* const names = [] {
    auto* all = new std::vector<ArrayNames>();
    for (const TypeFacts& facts : type_facts)
      all->push_back({.name = std::string(facts.name) + "[]", .short_name = "_" + std::string(facts.short_name)});
    return all;
  }();
  return names->at(static_cast<size_t>(element_of(array)));
}

}  // namespace

std::string_view name_of(Type type) { return is_array(type) ? array_names_of(type).name : facts_of(type).name; }
std::string_view short_name_of(Type type) {
  return is_array(type) ? array_names_of(type).short_name : facts_of(type).short_name;
}
uint32_t oid_of(Type type) { return is_array(type) ? facts_of(element_of(type)).array_oid : facts_of(type).oid; }
int16_t size_of(Type type) { return is_array(type) ? int16_t{-1} : facts_of(type).size; }

std::optional<Type> type_named(std::string_view name) {
  for (const TypeFacts& facts : type_facts) {
    if (facts.short_name == name) return facts.type;
    if (facts.array_oid != 0 && name.starts_with('_') && facts.short_name == name.substr(1))
      return array_of(facts.type);
  }
  return std::nullopt;
}

std::optional<Type> type_of_oid(uint32_t oid) {
  for (const TypeFacts& facts : type_facts) {
    if (facts.oid == oid) return facts.type;
    if (facts.array_oid != 0 && facts.array_oid == oid) return array_of(facts.type);
  }
  return std::nullopt;
}

}  // namespace asterism::streams
