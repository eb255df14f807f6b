// SQL's types, and columns.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace asterism::streams {

/// The numbers are stored. These are the scalar types; array.h derives an array type from each.
enum class Type : uint8_t {
  unknown = 0,  // of a literal in quotes, NULL or a parameter, until its use decides
  boolean = 1,
  int2 = 2,
  int4 = 3,
  int8 = 4,
  float4 = 5,
  float8 = 6,
  numeric = 7,
  text = 8,
  date = 9,
  timestamp = 10,
  timestamptz = 11,
  interval = 12,
  jsonb = 13,
  bytea = 14,
  uuid = 15,
  time = 16,  // without a zone
};
inline constexpr size_t type_count = 17;

constexpr bool is_integer(Type type) { return type == Type::int2 || type == Type::int4 || type == Type::int8; }
constexpr bool is_float(Type type) { return type == Type::float4 || type == Type::float8; }
constexpr bool is_timestamp(Type type) { return type == Type::timestamp || type == Type::timestamptz; }

/// Whether an integer type has the value.
constexpr bool is_in_range(Type type, int64_t value) {
  if (type == Type::int4) return value == static_cast<int32_t>(value);
  return type != Type::int2 || value == static_cast<int16_t>(value);
}

/// As in PostgreSQL's messages: "integer", "timestamp without time zone".
std::string_view name_of(Type type);
/// By pg_type.typname, which the parser yields: "int4", "bool". Also "varchar", "bpchar" and "name" (text), "json"
/// (jsonb) and "oid" (int8). The name of an array type is "_" and that of its elements.
std::optional<Type> type_named(std::string_view name);
/// pg_type.typname, pg_type.oid and pg_type.typlen.
std::string_view short_name_of(Type type);
uint32_t oid_of(Type type);
int16_t size_of(Type type);
/// Also for the other names of type_named().
std::optional<Type> type_of_oid(uint32_t oid);

/// Of varchar(length), numeric(length, scale), timestamp(length) and time(length).
struct TypeLimit {
  int32_t length = 0, scale = 0;
  bool operator==(const TypeLimit&) const = default;
};

struct Column {
  std::string name;
  Type type = Type::text;
  std::optional<TypeLimit> limit{};
  bool not_null = false;
  bool is_hidden = false;  // `*` leaves it out
  bool operator==(const Column&) const = default;
};
using Columns = std::vector<Column>;

inline constexpr size_t columns_max = 1600;

}  // namespace asterism::streams
