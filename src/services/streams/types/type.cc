#include "services/streams/types/type.h"

#include <array>

#include "engine/base/assert.h"

namespace asterism::streams {

namespace {

struct TypeFacts {
  Type type;
  std::string_view short_name;
  uint32_t oid;
  int16_t size = -1;
  std::string_view name{};
};

/// The types in the order of their numbers, then the types of PostgreSQL that are treated as one of them.
constexpr auto type_facts = std::to_array<TypeFacts>({
    {Type::unknown, "unknown", 705, -2, "unknown"},
    {Type::boolean, "bool", 16, 1, "boolean"},
    {Type::int2, "int2", 21, 2, "smallint"},
    {Type::int4, "int4", 23, 4, "integer"},
    {Type::int8, "int8", 20, 8, "bigint"},
    {Type::float4, "float4", 700, 4, "real"},
    {Type::float8, "float8", 701, 8, "double precision"},
    {Type::numeric, "numeric", 1700, -1, "numeric"},
    {Type::text, "text", 25, -1, "text"},
    {Type::date, "date", 1082, 4, "date"},
    {Type::timestamp, "timestamp", 1114, 8, "timestamp without time zone"},
    {Type::timestamptz, "timestamptz", 1184, 8, "timestamp with time zone"},
    {Type::interval, "interval", 1186, 16, "interval"},
    {Type::jsonb, "jsonb", 3802, -1, "jsonb"},
    {Type::bytea, "bytea", 17, -1, "bytea"},
    {Type::uuid, "uuid", 2950, 16, "uuid"},
    {Type::text, "varchar", 1043},
    {Type::text, "bpchar", 1042},
    {Type::text, "name", 19},
    {Type::jsonb, "json", 114},
    {Type::int8, "oid", 26},
});

const TypeFacts& facts_of(Type type) {
  ASSERT(static_cast<size_t>(type) < type_count);
  return type_facts[static_cast<size_t>(type)];
}

}  // namespace

std::string_view name_of(Type type) { return facts_of(type).name; }
std::string_view short_name_of(Type type) { return facts_of(type).short_name; }
uint32_t oid_of(Type type) { return facts_of(type).oid; }
int16_t size_of(Type type) { return facts_of(type).size; }

std::optional<Type> type_named(std::string_view name) {
  for (const TypeFacts& facts : type_facts)
    if (facts.short_name == name) return facts.type;
  return std::nullopt;
}

std::optional<Type> type_of_oid(uint32_t oid) {
  for (const TypeFacts& facts : type_facts)
    if (facts.oid == oid) return facts.type;
  return std::nullopt;
}

}  // namespace asterism::streams
