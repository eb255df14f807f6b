// to_text(), to_display() and print_literal().
#include <bit>
#include <cmath>

#include "engine/base/calendar.h"
#include "services/tables/language/duration.h"
#include "services/tables/language/elements.h"
#include "services/tables/language/literal.h"
#include "services/tables/language/number.h"
#include "services/tables/language/parser.h"

namespace asterism::tables {

namespace {

// 0000-01-01 and 9999-12-31: outside, a timestamp prints as a number, which CQL reads as well.
constexpr int64_t first_printable_day = -719528;
constexpr int64_t last_printable_day = 2932896;

template <class Float>
std::string print_float(Float value) {
  if (std::isnan(value)) return "NaN";
  if (std::isinf(value)) return value < 0 ? "-Infinity" : "Infinity";
  std::string text = fmt::format("{}", value);
  if (text.find_first_of(".e") == std::string::npos) text += ".0";
  return text;
}

std::string print_uuid(BytesView value) {
  std::string hex = to_hex(value);
  for (size_t at : {20, 16, 12, 8}) hex.insert(at, 1, '-');
  return hex;
}

std::string quoted(std::string text, bool quotes) { return quotes ? cql::quote_string(text) : text; }

std::string print_timestamp_or_number(int64_t milliseconds, bool quotes) {
  if (milliseconds < first_printable_day * day_ms || milliseconds >= (last_printable_day + 1) * day_ms) {
    return fmt::format("{}", milliseconds);
  }
  return quoted(print_timestamp(milliseconds), quotes);
}

/// `value` is valid, and its type has no arguments.
std::string scalar_text(const DataType& type, BytesView value, bool quotes) {
  if (type.kind() == TypeKind::ascii || type.kind() == TypeKind::text) return quoted(Bytes(value), quotes);
  if (type.kind() == TypeKind::blob) return "0x" + to_hex(value);
  if (value.empty()) return quotes ? "''" : "";
  const char* from = value.data();
  switch (type.kind()) {
    case TypeKind::bigint:
    case TypeKind::counter:
      return fmt::format("{}", load_big_endian<int64_t>(from));
    case TypeKind::int_:
      return fmt::format("{}", load_big_endian<int32_t>(from));
    case TypeKind::smallint:
      return fmt::format("{}", load_big_endian<int16_t>(from));
    case TypeKind::tinyint:
      return fmt::format("{}", static_cast<int>(static_cast<int8_t>(value[0])));
    case TypeKind::boolean:
      return value[0] == 0 ? "false" : "true";
    case TypeKind::date:
      return quoted(print_date(int64_t{load_big_endian<uint32_t>(from)} - (int64_t{1} << 31)), quotes);
    case TypeKind::time:
      return quoted(print_time(load_big_endian<int64_t>(from)), quotes);
    case TypeKind::timestamp:
      return print_timestamp_or_number(load_big_endian<int64_t>(from), quotes);
    case TypeKind::decimal:
      return decimal_to_text(value);
    case TypeKind::varint:
      return varint_to_text(value);
    case TypeKind::float_:
      return print_float(std::bit_cast<float>(load_big_endian<uint32_t>(from)));
    case TypeKind::double_:
      return print_float(std::bit_cast<double>(load_big_endian<uint64_t>(from)));
    case TypeKind::duration:
      return DurationValue::from_bytes(value).value_or(DurationValue()).to_text();
    case TypeKind::inet:
      return quoted(print_inet(value), quotes);
    default:
      return print_uuid(value);
  }
}

std::string scalar_literal(const DataType& type, BytesView value) { return scalar_text(type, value, true); }

/// ttl() and writetime() give lists with nulls, which are not valid as stored values. None for other values.
std::optional<std::string> print_stamp_list(const DataType& type, BytesView value) {
  if (type.kind() != TypeKind::list) return std::nullopt;
  const TypeKind kind = type.element().kind();
  if (kind != TypeKind::int_ && kind != TypeKind::bigint) return std::nullopt;
  ByteReader in(value);
  std::vector<std::string> items;
  for (uint32_t left = in.u32_be(); left > 0; --left) {
    const auto size = static_cast<int32_t>(in.u32_be());
    if (in.failed() || (size != -1 && size != (kind == TypeKind::int_ ? 4 : 8))) return std::nullopt;
    items.push_back(size == -1 ? "null" : to_text(kind, in.raw(static_cast<uint32_t>(size))));
  }
  if (in.failed() || !in.at_end()) return std::nullopt;
  return fmt::format("[{}]", fmt::join(items, ", "));
}

}  // namespace

std::string print_literal(const DataType& type, BytesView value, ScalarPrinter print_scalar, NullFields nulls) {
  const auto types = type.arguments();
  if (types.empty()) return print_scalar(type, value);
  const bool omits_nulls = type.is_user_type() && nulls == NullFields::omitted;
  std::vector<cql::MaybeView> items = cql::split_collection(type, value);
  if (type.has_fields() && !omits_nulls) items.resize(types.size());
  std::string text;
  for (size_t i = 0; i < items.size(); ++i) {
    if (!items[i] && omits_nulls) continue;
    if (!text.empty()) text += type.kind() == TypeKind::map && i % 2 == 1 ? ": " : ", ";
    if (type.is_user_type()) text += cql::quote_identifier(type.names().fields[i]) + ": ";
    text += items[i] ? print_literal(types[i % types.size()], *items[i], print_scalar, nulls) : "null";
  }
  if (text.empty() && omits_nulls)
    text = cql::quote_identifier(type.names().fields[0]) + ": null";  // {} would be a set
  if (type.kind() == TypeKind::tuple) return "(" + text + ")";
  return type.kind() == TypeKind::list || type.is_vector() ? "[" + text + "]" : "{" + text + "}";
}

std::string to_text(const DataType& type, BytesView value) {
  if (!validate(type, value)) return "0x" + to_hex(value);
  return print_literal(type, value, scalar_literal, NullFields::omitted);
}

std::string to_display(const DataType& type, BytesView value) {
  if (!validate(type, value)) return print_stamp_list(type, value).value_or("0x" + to_hex(value));
  if (type.arguments().empty()) return scalar_text(type, value, false);
  return print_literal(type, value, scalar_literal, NullFields::omitted);
}

}  // namespace asterism::tables
