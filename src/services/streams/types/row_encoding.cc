#include "services/streams/types/row_encoding.h"

#include <boost/container/small_vector.hpp>
#include <cmath>

namespace asterism::streams {

namespace {

/// The first byte of a value (README.md). The numbers are stored.
namespace tag {
constexpr uint8_t end_of_row = 0x00;
constexpr uint8_t null_first = 0x01;
constexpr uint8_t is_false = 0x02;
constexpr uint8_t is_true = 0x03;
constexpr uint8_t real = 0x04;
constexpr uint8_t text = 0x05;
constexpr uint8_t interval = 0x06;
constexpr uint8_t numeric_negative = 0x07;
constexpr uint8_t numeric_zero = 0x08;
constexpr uint8_t numeric_positive = 0x09;
constexpr uint8_t numeric_nan = 0x0a;
constexpr uint8_t array = 0x0b;
constexpr uint8_t integer_first = 0x10;
constexpr uint8_t integer_zero = 0x18;
constexpr uint8_t integer_small_last = 0xf5;
constexpr uint8_t integer_last = 0xfd;
constexpr uint8_t null_last = 0xfe;
}  // namespace tag

constexpr char text_end = 0;
constexpr char text_escape = 1;
constexpr uint64_t float_sign_bit = uint64_t{1} << 63;
constexpr uint64_t canonical_nan_bits = 0x7ff8'0000'0000'0000;
/// Keeps the exponents of usual fractions within one byte.
constexpr int exponent_bias = 64;

void put_byte(uint8_t byte, Bytes& out) { out.push_back(static_cast<char>(byte)); }

void invert_from(size_t start, Bytes& out) {
  for (size_t i = start; i < out.size(); ++i) out[i] = static_cast<char>(~out[i]);
}

void put_integer(int64_t value, Bytes& out) {
  if (value >= 0 && value <= tag::integer_small_last - tag::integer_zero)
    return put_byte(tag::integer_zero + value, out);
  const auto bits = static_cast<uint64_t>(value);
  const int size = (std::bit_width((value < 0 ? ~bits : bits) | 1) + 7) / 8;
  char bytes[9];
  bytes[0] = static_cast<char>(value < 0 ? tag::integer_zero - size : tag::integer_small_last + size);
  store_big_endian(bytes + 1, bits << (64 - 8 * size));
  out.append(bytes, size + 1);
}

void put_float(double value, Bytes& out) {
  uint64_t bits = std::bit_cast<uint64_t>(value == 0 ? 0.0 : value);
  if (std::isnan(value)) bits = canonical_nan_bits;
  put_byte(tag::real, out);
  ByteWriter(out).u64_be((bits & float_sign_bit) != 0 ? ~bits : bits | float_sign_bit);
}

void put_text(std::string_view text, Bytes& out) {
  put_byte(tag::text, out);
  if (text.contains(text_end) || text.contains(text_escape)) {
    for (const char c : text) {
      const bool is_escaped = c == text_end || c == text_escape;
      if (is_escaped) out.push_back(text_escape);
      out.push_back(is_escaped ? static_cast<char>(c + 1) : c);
    }
  } else {
    out.append(text);
  }
  out.push_back(text_end);
}

void put_numeric(const Numeric& number, Bytes& out) {
  if (number.sign() == 0) return put_byte(number.is_nan() ? tag::numeric_nan : tag::numeric_zero, out);
  put_byte(number.sign() < 0 ? tag::numeric_negative : tag::numeric_positive, out);
  const size_t start = out.size();
  const std::string digits = number.digits();
  put_integer(std::ssize(digits) - number.scale() + exponent_bias, out);
  const size_t count = digits.find_last_not_of('0') + 1;
  for (size_t i = 0; i < count; i += 2) {
    const int pair = (digits[i] - '0') * 10 + (i + 1 < count ? digits[i + 1] - '0' : 0);
    put_byte(2 * pair + (i + 2 < count ? 1 : 0), out);
  }
  if (number.sign() < 0) invert_from(start, out);
}

void put_interval(const Interval& span, Bytes& out) {
  // Days and time are cut toward zero, so the pair sorts as the length does.
  put_byte(tag::interval, out);
  put_integer(static_cast<int64_t>(length_of(span) / microseconds_per_day), out);
  put_integer(static_cast<int64_t>(length_of(span) % microseconds_per_day), out);
}

void put_key(const Value& value, Bytes& out) {
  if (const auto* integer = std::get_if<int64_t>(&value)) return put_integer(*integer, out);
  if (const auto* text = std::get_if<std::string>(&value)) return put_text(*text, out);
  if (const auto* number = std::get_if<Numeric>(&value)) return put_numeric(*number, out);
  if (const auto* real = std::get_if<double>(&value)) return put_float(*real, out);
  if (const auto* truth = std::get_if<bool>(&value)) return put_byte(*truth ? tag::is_true : tag::is_false, out);
  if (const auto* span = std::get_if<Interval>(&value)) return put_interval(*span, out);
  if (is_null(value)) return put_byte(tag::null_last, out);
  put_byte(tag::array, out);
  for (const Value& element : std::get<Array>(value).elements()) put_key(element, out);
  put_byte(tag::end_of_row, out);
}

/// Appends what tells the value from others with the same key.
void put_detail(const Value& value, Bytes& out) {
  if (const auto* number = std::get_if<Numeric>(&value)) {
    put_integer(number->scale(), out);
  } else if (const auto* real = std::get_if<double>(&value); real && *real == 0) {
    put_byte(std::signbit(*real) ? 1 : 0, out);
  } else if (const auto* span = std::get_if<Interval>(&value)) {
    put_integer(span->months, out);
    put_integer(span->days, out);
  } else if (const auto* array = std::get_if<Array>(&value)) {
    for (const Value& element : array->elements()) put_detail(element, out);
  }
}

/// Reads the keys of a row, then completes them from the details. Malformed bytes make the reader fail.
class RowDecoder {
 public:
  RowDecoder(ByteReader& in, const std::vector<bool>& needed) : in_(in), needed_(needed) {}

  Row read() {
    constexpr size_t usual_columns = 8;
    Row row;
    row.reserve(needed_.empty() ? usual_columns : needed_.size());
    // A failed reader yields zeros, which end the row.
    for (uint8_t first = in_.u8(); first != tag::end_of_row; first = in_.u8()) {
      const size_t place = row.size();
      if (!is_needed(place) && skip_key(first))
        row.emplace_back();
      else
        read_key(first, row);
      if (may_have_detail(first)) detailed_.push_back(place);
    }
    for (const size_t place : detailed_) {
      if (in_.failed()) break;
      if (is_null(row[place]))
        read_integer();  // the scale of a numeric that was skipped
      else
        read_detail(row[place]);
      if (!is_needed(place)) row[place] = Null();
    }
    return row;
  }

 private:
  bool is_needed(size_t place) const { return place >= needed_.size() || needed_[place]; }
  static bool may_have_detail(uint8_t first) { return first >= tag::real && first <= tag::array && first != tag::text; }

  /// False for a value that must be read to find its end or its detail.
  bool skip_key(uint8_t first) {
    if (first == tag::text) {
      in_.raw(in_.rest().find(text_end));
      in_.u8();
    } else if (first == tag::numeric_negative || first == tag::numeric_positive) {
      const uint8_t mask = first == tag::numeric_negative ? 0xff : 0;
      read_integer(mask);
      for (bool has_more = true; has_more;) has_more = (in_.u8() ^ mask) % 2 == 1 && !in_.failed();
    } else if (first >= tag::integer_first && first <= tag::integer_last) {
      in_.raw(integer_size_after(first));
    } else {
      return first == tag::is_false || first == tag::is_true;
    }
    return true;
  }

  static size_t integer_size_after(uint8_t first) {
    if (first < tag::integer_zero) return tag::integer_zero - first;
    return first > tag::integer_small_last ? first - tag::integer_small_last : 0;
  }

  void read_key(uint8_t first, Row& row) {
    switch (first) {
      case tag::null_last:
        row.emplace_back();
        break;
      case tag::is_false:
      case tag::is_true:
        row.emplace_back(first == tag::is_true);
        break;
      case tag::real:
        row.emplace_back(read_float());
        break;
      case tag::text:
        row.emplace_back(read_text());
        break;
      case tag::interval:
        row.emplace_back(read_interval());
        break;
      case tag::numeric_negative:
      case tag::numeric_zero:
      case tag::numeric_positive:
      case tag::numeric_nan:
        row.emplace_back(read_numeric(first));
        break;
      case tag::array:
        row.emplace_back(read_array());
        break;
      default:
        row.emplace_back(integer_after(first));
    }
  }

  Array read_array() {
    Row elements;
    for (uint8_t first = in_.u8(); first != tag::end_of_row; first = in_.u8()) {
      if (first == tag::array)
        in_.fail();
      else
        read_key(first, elements);
    }
    return Array::of(std::move(elements));
  }

  /// `mask` is 0xFF where the bytes are inverted.
  int64_t integer_after(uint8_t first, uint8_t mask = 0) {
    if (first >= tag::integer_zero && first <= tag::integer_small_last) return first - tag::integer_zero;
    if (first < tag::integer_first || first > tag::integer_last) return malformed<int64_t>();
    const bool is_negative = first < tag::integer_zero;
    uint64_t bits = is_negative ? ~uint64_t{0} : 0;
    for (const char byte : in_.raw(integer_size_after(first))) bits = bits << 8 | (static_cast<uint8_t>(byte) ^ mask);
    return static_cast<int64_t>(bits);
  }

  int64_t read_integer(uint8_t mask = 0) { return integer_after(in_.u8() ^ mask, mask); }

  double read_float() {
    const uint64_t bits = in_.u64_be();
    return std::bit_cast<double>((bits & float_sign_bit) != 0 ? bits ^ float_sign_bit : ~bits);
  }

  std::string read_text() {
    const BytesView escaped = in_.raw(in_.rest().find(text_end));
    in_.u8();
    if (!escaped.contains(text_escape)) return std::string(escaped);
    std::string text;
    for (size_t i = 0; i < escaped.size(); ++i) {
      const bool is_escape = escaped[i] == text_escape;
      if (is_escape && ++i == escaped.size()) return malformed<std::string>();
      text.push_back(is_escape ? static_cast<char>(escaped[i] - 1) : escaped[i]);
    }
    return text;
  }

  /// Yields the number with the least scale that holds it.
  Numeric read_numeric(uint8_t first) {
    if (first == tag::numeric_zero) return {};
    if (first == tag::numeric_nan) return Numeric::nan();
    const uint8_t mask = first == tag::numeric_negative ? 0xff : 0;
    const int64_t biased = read_integer(mask);
    if (biased < exponent_bias - stored_numeric_digits_max || biased > exponent_bias + stored_numeric_digits_max)
      return malformed<Numeric>();
    if (std::optional<Numeric> number = read_short_digits(mask, biased - exponent_bias)) return *std::move(number);
    std::string digits;
    for (bool has_more = true; has_more;) {
      const int byte = in_.u8() ^ mask;
      if (byte >= 200 || in_.failed() || digits.size() > size_t{2} * stored_numeric_digits_max)
        return malformed<Numeric>();
      digits.push_back(static_cast<char>('0' + byte / 20));
      digits.push_back(static_cast<char>('0' + byte / 2 % 10));
      has_more = byte % 2 == 1;
    }
    if (digits.back() == '0') digits.pop_back();
    const auto exponent = static_cast<int>(biased - exponent_bias - std::ssize(digits));
    return Numeric::from_digits(mask != 0, digits, exponent, std::max(-exponent, 0));
  }

  /// The same for the usual numbers, without their text. None, and nothing is read, for any others.
  std::optional<Numeric> read_short_digits(uint8_t mask, int64_t exponent) {
    constexpr int64_t digits_max = 18;
    if (exponent > digits_max) return std::nullopt;
    int64_t mantissa = 0, scale = -exponent;
    for (size_t count = 0; const char each : in_.rest().substr(0, digits_max / 2)) {
      const int byte = static_cast<uint8_t>(each) ^ mask;
      if (byte >= 200) break;
      mantissa = mantissa * 100 + byte / 2;
      scale += 2;
      ++count;
      if (byte % 2 == 1) continue;
      if (scale > 0 && mantissa % 10 == 0) {
        mantissa /= 10;
        --scale;
      }
      for (; scale < 0; ++scale) mantissa *= 10;
      in_.raw(count);
      return Numeric::from_int128(mask != 0 ? -mantissa : mantissa, static_cast<int>(scale));
    }
    return std::nullopt;
  }

  /// The length may not fit an Interval until the months and days are known, so it waits in lengths_.
  Interval read_interval() {
    const Int128 days = read_integer();
    lengths_.push_back(days * microseconds_per_day + read_integer());
    return {};
  }

  void read_detail(Value& value) {
    if (auto* number = std::get_if<Numeric>(&value)) {
      const int64_t scale = read_integer();
      if (scale < number->scale() || scale > stored_numeric_digits_max) return in_.fail();
      if (scale != number->scale()) *number = number->rounded(static_cast<int>(scale));
    } else if (auto* real = std::get_if<double>(&value); real && *real == 0) {
      *real = in_.u8() != 0 ? -0.0 : 0.0;
    } else if (auto* span = std::get_if<Interval>(&value)) {
      const Int128 months = read_integer();
      const Int128 days = read_integer();
      const Int128 time = lengths_[next_length_++] - (months * days_per_month + days) * microseconds_per_day;
      const auto whole = checked_interval(months, days, time);
      if (!whole) return in_.fail();
      *span = *whole;
    } else if (auto* array = std::get_if<Array>(&value)) {
      Row elements = array->elements();
      for (Value& element : elements)
        if (!in_.failed()) read_detail(element);
      *array = Array::of(std::move(elements));
    }
  }

  template <class T>
  T malformed() {
    in_.fail();
    return {};
  }

  ByteReader& in_;
  const std::vector<bool>& needed_;
  boost::container::small_vector<size_t, 16> detailed_;  // the places of the values that may have a detail
  std::vector<Int128> lengths_;
  size_t next_length_ = 0;
};

}  // namespace

void append_key(const Value& value, Bytes& out, Direction direction) {
  if (is_null(value)) return put_byte(direction.nulls_first ? tag::null_first : tag::null_last, out);
  const size_t start = out.size();
  put_key(value, out);
  if (direction.descending) invert_from(start, out);
}

void append_row(const Row& row, Bytes& out) {
  for (const Value& value : row) put_key(value, out);
  put_byte(tag::end_of_row, out);
  for (const Value& value : row) put_detail(value, out);
}

Result<Row> read_row(ByteReader& in, const std::vector<bool>& needed) {
  Row row = RowDecoder(in, needed).read();
  if (in.failed()) return fail(ErrorCode::corrupt, "a stored row is malformed");
  return row;
}

}  // namespace asterism::streams
