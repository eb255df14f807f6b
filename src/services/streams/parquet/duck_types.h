// Maps SQL's types to DuckDB's types. Pure.
#pragma once

#include "services/streams/parquet/parquet.pb.h"
#include "services/streams/types/type.h"

namespace asterism::streams::parquet {

inline constexpr int32_t decimal_digits_max = 38;

/// A type as DuckDB holds it. In DuckDB every numeric has a precision and a scale.
struct DuckType {
  Type type = Type::unknown;
  TypeLimit decimal{};
  bool operator==(const DuckType&) const = default;

  /// Returns DuckDB's name for the type, such as "DECIMAL(8,2)[]".
  std::string name() const;
};

/// Describes a file's column from DuckDB's name for its type. Chooses the narrowest SQL type that holds all its values.
wire::Column column_of_file(std::string name, std::string_view duckdb_type);
/// Returns the DuckDB type of a column that column_of_file() has returned.
DuckType type_in_file(const wire::Column& column);

/// Whether a column of an Iceberg table can read a data file's column. The conversion then keeps each value, or fails
/// for one that is out of range. Any other cast could round a number or reinterpret a string.
bool fits_iceberg_column(const DuckType& stored, const Column& column);

/// Returns the number that DuckDB stores for a date or a timestamp, or none if DuckDB cannot represent the value.
std::optional<int64_t> duckdb_time(Type type, int64_t time);

}  // namespace asterism::streams::parquet
