// parse_binary() and append_binary() of formats.h.
#include "services/streams/types/array.h"
#include "services/streams/types/calendar.h"
#include "services/streams/types/formats.h"
#include "services/streams/types/number_text.h"
#include "services/streams/types/scan.h"

namespace asterism::streams {

namespace {

constexpr char jsonb_version = 1;
constexpr uint16_t sign_positive = 0, sign_negative = 0x4000, sign_nan = 0xc000;
constexpr uint16_t sign_infinity = 0xd000, sign_minus_infinity = 0xf000;
constexpr int group_digits = 4;

std::unexpected<SqlError> bad_binary(Type type) {
  return sql_error(sqlstate::invalid_binary_representation, "incorrect binary data format for type {}", name_of(type));
}

/// A header of four 16-bit numbers, then the digits in base 10,000.
SqlResult<Numeric> parse_binary_numeric(BytesView bytes) {
  ByteReader in(bytes);
  const int groups = in.u16_be();
  const int weight = static_cast<int16_t>(in.u16_be());
  const uint16_t sign = in.u16_be();
  const int scale = in.u16_be();
  if (in.failed() || in.remaining() != groups * sizeof(uint16_t)) return bad_binary(Type::numeric);
  if (sign == sign_nan) return Numeric::nan();
  if (sign == sign_infinity || sign == sign_minus_infinity) return Numeric::parse("Infinity");
  if (sign != sign_positive && sign != sign_negative) return bad_binary(Type::numeric);
  if (scale > numeric_digits_max || std::abs(weight) > numeric_digits_max || groups > numeric_digits_max)
    return numeric_overflow();
  std::string digits;
  while (!in.at_end()) {
    const uint16_t group = in.u16_be();
    if (group > 9999) return bad_binary(Type::numeric);
    append_integer(group, digits, group_digits);
  }
  const int exponent = (weight + 1 - groups) * group_digits;
  const Numeric exact = Numeric::from_digits(sign == sign_negative, digits, exponent, std::max(-exponent, 0));
  return exact.rounded(scale, Rounding::toward_zero).checked();
}

void append_binary_numeric(const Numeric& number, ByteWriter& out) {
  std::string digits = number.digits();
  if (!digits.empty()) {
    digits.resize(digits.find_last_not_of('0') + 1);
    digits.insert(0, (number.weight() + 1) * group_digits - number.magnitude(), '0');
    digits.append((group_digits - digits.size() % group_digits) % group_digits, '0');
  }
  out.u16_be(digits.size() / group_digits);
  out.u16_be(number.weight());
  out.u16_be(number.is_nan() ? sign_nan : number.sign() < 0 ? sign_negative : sign_positive);
  out.u16_be(number.scale());
  for (size_t i = 0; i < digits.size(); i += group_digits)
    out.u16_be(capped_value_of(std::string_view(digits).substr(i, group_digits)));
}

/// For the integers, dates and timestamps.
SqlResult<int64_t> parse_binary_integer(Type type, BytesView bytes) {
  int64_t value = (bytes[0] & 0x80) != 0 ? -1 : 0;
  for (const char byte : bytes) value = value << 8 | static_cast<uint8_t>(byte);
  if (type == Type::date && !is_valid_date(value) && !is_infinite_date(value)) return out_of_range(type);
  if (is_timestamp(type) && !is_valid_timestamp(value) && !is_infinite_timestamp(value)) return out_of_range(type);
  if (type == Type::time && !is_valid_time(value))
    return sql_error(sqlstate::datetime_field_overflow, "time out of range");
  return value;
}

}  // namespace

SqlResult<Value> parse_binary(Type type, BytesView bytes) {
  if (is_array(type)) return parse_binary_array(element_of(type), bytes, LowerBound::one);
  if (size_of(type) > 0 && std::ssize(bytes) != size_of(type)) return bad_binary(type);
  ByteReader in(bytes);
  switch (type) {
    case Type::boolean:
      return in.u8() != 0;
    case Type::float4:
      return double{std::bit_cast<float>(in.u32_be())};
    case Type::float8:
      return std::bit_cast<double>(in.u64_be());
    case Type::numeric:
      return parse_binary_numeric(bytes);
    case Type::interval:
      return Interval{.microseconds = static_cast<int64_t>(in.u64_be()),
                      .days = static_cast<int32_t>(in.u32_be()),
                      .months = static_cast<int32_t>(in.u32_be())};
    case Type::jsonb:
      // A parameter of type json, which is treated as jsonb, has no version.
      return parse_text(type, bytes.substr(bytes.starts_with(jsonb_version) ? 1 : 0));
    case Type::unknown:
    case Type::text:
      return parse_text(type, bytes);
    case Type::bytea:
    case Type::uuid:
      TRY_STATUS(check_value_size(bytes.size()));
      return Bytes(bytes);
    default:
      return parse_binary_integer(type, bytes);
  }
}

void append_binary(Type type, const Value& value, Bytes& out) {
  if (is_array(type)) return append_binary_array(element_of(type), value, out);
  ByteWriter writer(out);
  switch (type) {
    case Type::boolean:
      return writer.u8(std::get<bool>(value) ? 1 : 0);
    case Type::int2:
      return writer.u16_be(std::get<int64_t>(value));
    case Type::int4:
    case Type::date:
      return writer.u32_be(std::get<int64_t>(value));
    case Type::int8:
    case Type::time:
    case Type::timestamp:
    case Type::timestamptz:
      return writer.u64_be(std::get<int64_t>(value));
    case Type::float4:
      return writer.u32_be(std::bit_cast<uint32_t>(static_cast<float>(std::get<double>(value))));
    case Type::float8:
      return writer.u64_be(std::bit_cast<uint64_t>(std::get<double>(value)));
    case Type::numeric:
      return append_binary_numeric(std::get<Numeric>(value), writer);
    case Type::interval:
      writer.u64_be(std::get<Interval>(value).microseconds);
      writer.u32_be(std::get<Interval>(value).days);
      return writer.u32_be(std::get<Interval>(value).months);
    case Type::jsonb:
      writer.u8(jsonb_version);
      [[fallthrough]];
    case Type::unknown:
    case Type::text:
    case Type::bytea:
    case Type::uuid:
      return writer.raw(std::get<std::string>(value));
  }
}

}  // namespace asterism::streams
