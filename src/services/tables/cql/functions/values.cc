#include "services/tables/cql/functions/values.h"

#include <array>
#include <bit>
#include <charconv>
#include <cmath>

#include "services/tables/language/literal.h"

namespace asterism::cql {

constexpr int64_t day_zero = int64_t{1} << 31;  // a date's number for 1970-01-01

int64_t load_integer(BytesView value) {
  uint64_t bits = 0;
  for (const char byte : value) bits = bits << 8U | static_cast<uint8_t>(byte);
  const size_t unused = 64 - 8 * value.size();
  return static_cast<int64_t>(bits << unused) >> unused;
}

Bytes long_value(int64_t value) { return big_endian_of<int64_t>(value); }

Bytes int_value(int32_t value) { return big_endian_of<int32_t>(value); }

Bytes date_of_ms(int64_t ms) {
  const int64_t days = (ms >= 0 ? ms : ms - day_ms + 1) / day_ms;
  return int_value(static_cast<int32_t>(static_cast<uint32_t>(days + day_zero)));
}

int64_t load_long(BytesView value) { return load_big_endian<int64_t>(value.data()); }

static int64_t ms_of_date(BytesView value) {
  return (static_cast<int64_t>(load_big_endian<uint32_t>(value.data())) - day_zero) * day_ms;
}

static int64_t ms_of_timeuuid(BytesView value) {
  const uint64_t high = load_big_endian<uint64_t>(value.data());
  const uint64_t ticks = (high >> 32) | ((high & 0xffff0000) << 16) | ((high & 0x0fff) << 48);
  const int64_t since = static_cast<int64_t>(ticks) - uuid_epoch_ticks;
  return (since >= 0 ? since : since - 9999) / 10000;
}

int64_t load_ms(TypeKind kind, BytesView value) {
  if (kind == TypeKind::timeuuid) return ms_of_timeuuid(value);
  return kind == TypeKind::date ? ms_of_date(value) : load_long(value);
}

bool is_integer(TypeKind kind) {
  return kind == TypeKind::tinyint || kind == TypeKind::smallint || kind == TypeKind::int_ ||
         kind == TypeKind::bigint || kind == TypeKind::counter;
}
bool is_float(TypeKind kind) { return kind == TypeKind::float_ || kind == TypeKind::double_; }
bool is_number(TypeKind kind) {
  return is_integer(kind) || is_float(kind) || kind == TypeKind::varint || kind == TypeKind::decimal;
}

Bytes store_integer(int64_t value, TypeKind kind) {
  Bytes all = long_value(value);
  const size_t size = kind == TypeKind::tinyint ? 1 : kind == TypeKind::smallint ? 2 : kind == TypeKind::int_ ? 4 : 8;
  return all.substr(8 - size);
}

double load_float(TypeKind kind, BytesView value) {
  if (kind == TypeKind::float_) return std::bit_cast<float>(load_big_endian<uint32_t>(value.data()));
  return std::bit_cast<double>(load_big_endian<uint64_t>(value.data()));
}

Bytes store_float(double value, TypeKind kind) {
  if (kind == TypeKind::float_) return int_value(std::bit_cast<int32_t>(static_cast<float>(value)));
  return long_value(std::bit_cast<int64_t>(value));
}

int64_t saturate(double value, TypeKind to) {
  const bool wide = to == TypeKind::bigint || to == TypeKind::counter;
  const double most = wide ? 0x1p63 : 0x1p31;
  if (std::isnan(value)) return 0;
  if (value >= most) return wide ? INT64_MAX : INT32_MAX;
  if (value < -most) return wide ? INT64_MIN : INT32_MIN;
  return static_cast<int64_t>(value);
}

/// As Java's Double.toString() and Float.toString().
static std::string float_to_text(TypeKind kind, BytesView value) {
  const double number = load_float(kind, value);
  const double size = std::abs(number);
  if (!std::isfinite(number) || number == 0 || (size >= 1e-3 && size < 1e7)) return tables::to_display(kind, value);
  const auto shortest = [](auto of) {
    std::array<char, 32> buffer;
    return std::string(buffer.begin(),
                       std::to_chars(buffer.begin(), buffer.end(), of, std::chars_format::scientific).ptr);
  };
  const std::string text = kind == TypeKind::float_ ? shortest(static_cast<float>(number)) : shortest(number);
  const size_t at = text.find('e');
  const std::string digits = text.substr(0, at);
  return fmt::format("{}{}E{}", digits, digits.contains('.') ? "" : ".0", std::stoi(text.substr(at + 1)));
}

std::string cast_to_text(TypeKind from, BytesView value) {
  if (is_float(from)) return float_to_text(from, value);
  std::string text = tables::to_display(from, value);
  if (from != TypeKind::inet || value.size() != 16 || !text.contains(':')) return text;
  text.clear();
  for (size_t i = 0; i < value.size(); i += 2)
    text += fmt::format("{}{:x}", i == 0 ? "" : ":", load_big_endian<uint16_t>(value.data() + i));
  return text;
}

Bytes without_trailing_nulls(const DataType& type, BytesView value) {
  const auto types = type.arguments();
  if (types.empty()) return Bytes(value);
  std::vector<MaybeBytes> items;
  for (const MaybeView& item : split_collection(type, value)) {
    const DataType& item_type = types[items.size() % types.size()];
    items.push_back(item ? without_trailing_nulls(item_type, *item) : MaybeBytes());
  }
  if (type.is_vector()) return join_vector(type, items);
  while (!items.empty() && !items.back()) items.pop_back();
  if (type.has_fields() && items.empty()) items.emplace_back();  // drivers read a value without any field as null
  return join_collection(type.kind(), items);
}

}  // namespace asterism::cql
