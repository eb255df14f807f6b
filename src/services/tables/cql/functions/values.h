// Serialized values as the numbers, times and elements that functions compute with.
#pragma once

#include "engine/base/calendar.h"
#include "services/tables/language/elements.h"
#include "services/tables/language/timeuuid.h"

namespace asterism::cql {

using tables::TypeKind;

using tables::uuid_epoch_ticks;

inline constexpr TypeKind number_kinds[] = {TypeKind::tinyint, TypeKind::smallint, TypeKind::int_,   TypeKind::bigint,
                                            TypeKind::float_,  TypeKind::double_,  TypeKind::varint, TypeKind::decimal};

/// tinyint to bigint; not varint.
bool is_integer(TypeKind kind);
bool is_float(TypeKind kind);
bool is_number(TypeKind kind);
inline bool is_text(TypeKind kind) { return kind == TypeKind::text || kind == TypeKind::ascii; }
/// Null, or empty in a type where that encodes no value, such as int.
inline bool is_missing(TypeKind kind, MaybeView value) {
  return !value || (value->empty() && !is_text(kind) && kind != TypeKind::blob);
}

/// The value of a tinyint to bigint: 1 to 8 bytes.
int64_t load_integer(BytesView value);
int64_t load_long(BytesView value);
/// Keeps as many low bytes as the type has.
Bytes store_integer(int64_t value, TypeKind kind);
Bytes long_value(int64_t value);
Bytes int_value(int32_t value);

double load_float(TypeKind kind, BytesView value);
Bytes store_float(double value, TypeKind kind);
/// As a Java narrowing conversion: saturates, NaN is 0.
int64_t saturate(double value, TypeKind to);

/// Milliseconds since 1970 of a timestamp, date or timeuuid.
int64_t load_ms(TypeKind kind, BytesView value);
Bytes date_of_ms(int64_t ms);

/// The text that Java prints for the value: 1.0E30, and IPv6 addresses that are never shortened.
std::string cast_to_text(TypeKind from, BytesView value);

/// Removes null fields, other than the first, from the end of each tuple and user-defined type in a valid value. Equal
/// values then have equal bytes, whether they were written before or after ALTER TYPE ADD.
Bytes without_trailing_nulls(const DataType& type, BytesView value);

}  // namespace asterism::cql
