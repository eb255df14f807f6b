#include "services/tables/language/number.h"

#include <algorithm>
#include <cstdint>

#include "engine/base/ascii.h"
#include "engine/base/parse_as.h"
#include "services/tables/language/type.h"
#include "services/tables/language/varint.h"

namespace asterism::tables {

namespace {

bool is_negative(BytesView varint) { return !varint.empty() && (varint[0] & 0x80) != 0; }

/// Splits BigDecimal text; digits keep leading zeros.
struct Written {
  bool negative = false;
  std::string digits;
  int64_t scale = 0;
};

bool read_decimal(std::string_view text, Written& out) {
  if (!text.empty() && (text[0] == '-' || text[0] == '+')) {
    out.negative = text[0] == '-';
    text.remove_prefix(1);
  }
  bool point = false;
  size_t i = 0;
  for (; i < text.size(); ++i) {
    if (is_digit(text[i])) {
      out.digits.push_back(text[i]);
      if (point) ++out.scale;
    } else if (text[i] == '.' && !point) {
      point = true;
    } else {
      break;
    }
  }
  if (out.digits.empty()) return false;
  if (i == text.size()) return true;
  if (text[i] != 'e' && text[i] != 'E') return false;
  text.remove_prefix(i + 1);
  if (!text.empty() && text[0] == '+') {
    text.remove_prefix(1);
    if (text.empty() || !is_digit(text[0])) return false;
  }
  const auto exponent = parse_as<int32_t>(text);
  if (!exponent) return false;
  out.scale -= *exponent;
  return true;
}

}  // namespace

BytesView shortest_varint(BytesView varint) {
  while (varint.size() > 1 &&
         ((varint[0] == '\0' && (varint[1] & 0x80) == 0) || (varint[0] == '\xff' && (varint[1] & 0x80) != 0))) {
    varint.remove_prefix(1);
  }
  return varint;
}

int compare_varint(BytesView a, BytesView b) {
  a = shortest_varint(a);
  b = shortest_varint(b);
  bool negative = is_negative(a);
  if (negative != is_negative(b)) return negative ? -1 : 1;
  if (a.size() != b.size()) return (a.size() < b.size()) != negative ? -1 : 1;
  return a.compare(b);
}

mpz_class varint_to_integer(BytesView varint) {
  mpz_class number;
  mpz_import(number.get_mpz_t(), varint.size(), 1, 1, 0, 0, varint.data());
  if (is_negative(varint)) number -= mpz_class(1) << (varint.size() * 8);
  return number;
}

Bytes varint_from_integer(const mpz_class& number) {
  const size_t size = mpz_sizeinbase(number.get_mpz_t(), 2) / 8 + 1;  // with room for the sign
  // A 1 in front keeps the leading zeros, and gives a negative number its two's complement.
  const mpz_class prefixed = number + (mpz_class(number < 0 ? 2 : 1) << (size * 8));
  Bytes bytes(size + 1, '\0');
  mpz_export(bytes.data(), nullptr, 1, 1, 0, 0, prefixed.get_mpz_t());
  return Bytes(shortest_varint(BytesView(bytes).substr(1)));
}

std::string varint_to_text(BytesView varint) {
  const mpz_class number = varint_to_integer(varint);
  std::string text(mpz_sizeinbase(number.get_mpz_t(), 10) + 2, '\0');
  mpz_get_str(text.data(), 10, number.get_mpz_t());
  text.resize(text.find('\0'));
  return text;
}

bool varint_from_text(std::string_view text, Bytes& out) {
  bool negative = false;
  if (!text.empty() && (text[0] == '-' || text[0] == '+')) {
    negative = text[0] == '-';
    text.remove_prefix(1);
  }
  if (text.empty() || !std::all_of(text.begin(), text.end(), is_digit)) return false;
  while (text.size() > 1 && text[0] == '0') text.remove_prefix(1);
  if (text.size() > max_number_size_bytes * 5 / 2) return false;
  mpz_class number;
  number.set_str(std::string(text), 10);
  if (negative) number = -number;
  const Bytes bytes = varint_from_integer(number);
  if (bytes.size() > max_number_size_bytes) return false;
  out += bytes;
  return true;
}

Bytes varint_from_int(int64_t value) {
  Bytes bytes;
  ByteWriter(bytes).u64_be(static_cast<uint64_t>(value));
  return Bytes(shortest_varint(bytes));
}

Decimal Decimal::from_bytes(BytesView value) {
  ByteReader in(value);
  auto scale = static_cast<int32_t>(in.u32_be());
  Decimal decimal;
  std::string digits = varint_to_text(in.rest());
  decimal.sign = 1;
  if (digits[0] == '-') {
    decimal.sign = -1;
    digits.erase(0, 1);
  }
  if (digits == "0") return {};
  decimal.exponent = static_cast<int64_t>(digits.size()) - scale;
  digits.erase(digits.find_last_not_of('0') + 1);
  decimal.digits = std::move(digits);
  return decimal;
}

bool Decimal::to_bytes(Bytes& out) const {
  std::string text = digits.empty() ? "0" : digits;
  int64_t scale = digits.empty() ? 0 : static_cast<int64_t>(digits.size()) - exponent;
  if (scale > INT32_MAX) return false;
  int64_t zeros = 0;
  if (scale < 0 && exponent <= 100) zeros = -scale;
  if (scale < INT32_MIN) zeros = INT32_MIN - scale;
  if (zeros > static_cast<int64_t>(max_number_size_bytes) * 3) return false;
  text.append(static_cast<size_t>(zeros), '0');
  ByteWriter(out).u32_be(static_cast<uint32_t>(scale + zeros));
  return varint_from_text((sign < 0 ? "-" : "") + text, out);
}

int compare(const Decimal& a, const Decimal& b) {
  if (a.sign != b.sign) return a.sign < b.sign ? -1 : 1;
  if (a.exponent != b.exponent) return (a.exponent < b.exponent) == (a.sign > 0) ? -1 : 1;
  int order = a.digits.compare(b.digits);
  return a.sign < 0 ? -order : order;
}

std::string decimal_to_text(BytesView value) {
  ByteReader in(value);
  int64_t scale = static_cast<int32_t>(in.u32_be());
  std::string digits = varint_to_text(in.rest());
  std::string sign;
  if (digits[0] == '-') {
    sign = "-";
    digits.erase(0, 1);
  }
  if (scale == 0) return sign + digits;
  auto size = static_cast<int64_t>(digits.size());
  int64_t adjusted = size - 1 - scale;
  if (scale > 0 && adjusted >= -6) {
    if (scale >= size) return sign + "0." + std::string(static_cast<size_t>(scale - size), '0') + digits;
    return sign + digits.substr(0, static_cast<size_t>(size - scale)) + "." +
           digits.substr(static_cast<size_t>(size - scale));
  }
  std::string text = sign + digits.substr(0, 1);
  if (size > 1) text += "." + digits.substr(1);
  if (adjusted != 0) text += fmt::format("E{:+}", adjusted);
  return text;
}

bool decimal_from_text(std::string_view text, Bytes& out) {
  Written written;
  if (!read_decimal(text, written)) return false;
  if (written.scale < INT32_MIN || written.scale > INT32_MAX) return false;
  Bytes unscaled;
  if (!varint_from_text((written.negative ? "-" : "") + written.digits, unscaled)) return false;
  ByteWriter writer(out);
  writer.u32_be(static_cast<uint32_t>(written.scale));
  writer.raw(unscaled);
  return true;
}

}  // namespace asterism::tables
