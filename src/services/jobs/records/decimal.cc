#include "services/jobs/records/decimal.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "engine/base/ascii.h"
#include "engine/base/parse_as.h"

namespace asterism::jobs {
namespace {

using Wide = unsigned __int128;

constexpr size_t nano_digits = 9;
constexpr uint64_t nanos_in_one = 1'000'000'000;
constexpr Wide finer_in_nano = Wide{nanos_in_one} * nanos_in_one * nanos_in_one;

/// Returns whether it was a minus.
bool take_sign(BytesView& text) {
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  return negative;
}

BytesView leading_digits(BytesView text) { return {text.begin(), std::ranges::find_if_not(text, is_digit)}; }

Decimal negated(const Decimal& number) {
  if (number.finer == 0) return {.nanos = -number.nanos};
  return {.nanos = -number.nanos - 1, .finer = finer_in_nano - number.finer};
}

/// Appends `count` digits to the number, with zeros where the text has fewer.
Wide with_digits(Wide number, BytesView digits, size_t count) {
  for (size_t i = 0; i < count; ++i) number = number * 10 + (i < digits.size() ? digits[i] - '0' : 0);
  return number;
}

}  // namespace

std::optional<Numeral> Numeral::parse(BytesView text) {
  while (text.starts_with(' ')) text.remove_prefix(1);
  while (text.ends_with(' ')) text.remove_suffix(1);
  Numeral numeral;
  numeral.negative = take_sign(text);
  numeral.whole = leading_digits(text);
  text.remove_prefix(numeral.whole.size());
  if (text.starts_with('.')) {
    numeral.fraction = leading_digits(text.substr(1));
    text.remove_prefix(1 + numeral.fraction.size());
  }
  if (numeral.whole.empty() && numeral.fraction.empty()) return std::nullopt;
  if (text.empty()) return numeral;
  if (to_lower(text[0]) != 'e') return std::nullopt;
  text.remove_prefix(1);
  const bool shrinks = take_sign(text);
  const auto exponent = parse_as<uint16_t>(text);
  if (!exponent || *exponent > exponent_max) return std::nullopt;
  numeral.exponent = shrinks ? -*exponent : *exponent;
  return numeral;
}

Bytes Numeral::plain() const {
  const auto shift = static_cast<size_t>(std::abs(exponent));
  Bytes text(exponent < 0 ? shift : 0, '0');
  text.append(whole).append(fraction).append(exponent > 0 ? shift : 0, '0');
  text.insert(whole.size() + (exponent > 0 ? shift : 0), ".");
  return negative ? "-" + text : text;
}

std::optional<Decimal> Decimal::parse(BytesView text) {
  const auto numeral = Numeral::parse(text);
  if (!numeral) return std::nullopt;
  if (numeral->exponent != 0) return parse(numeral->plain());
  BytesView whole = numeral->whole;
  while (whole.starts_with('0')) whole.remove_prefix(1);
  if (whole.size() > whole_digits_max) return std::nullopt;
  const BytesView fraction = numeral->fraction;
  Decimal number;
  number.nanos = static_cast<__int128>(with_digits(with_digits(0, whole, whole.size()), fraction, nano_digits));
  if (fraction.size() > nano_digits)
    number.finer = with_digits(0, fraction.substr(nano_digits), fraction_digits - nano_digits);
  return numeral->negative ? negated(number) : number;
}

Decimal& Decimal::operator+=(const Decimal& other) {
  finer += other.finer;
  const bool carries = finer >= finer_in_nano;
  if (carries) finer -= finer_in_nano;
  // Unsigned, so that an overflow is defined.
  nanos = static_cast<__int128>(static_cast<Wide>(nanos) + static_cast<Wide>(other.nanos) + (carries ? 1 : 0));
  return *this;
}

Bytes Decimal::text() const {
  const Decimal size = nanos < 0 ? negated(*this) : *this;
  const auto units = static_cast<Wide>(size.nanos);
  Bytes text = fmt::format("{}{}.{:09}", nanos < 0 ? "-" : "", units / nanos_in_one,
                           static_cast<uint64_t>(units % nanos_in_one));
  if (size.finer != 0) text += fmt::format("{:027}", size.finer);
  while (text.ends_with('0')) text.pop_back();
  if (text.ends_with('.')) text.pop_back();
  return text;
}

Bytes Decimal::mean_text(uint64_t count) const {
  const Decimal size = nanos < 0 ? negated(*this) : *this;
  // Long division, nine digits at a time, since a remainder times 10^27 could overflow.
  Decimal quotient{.nanos = size.nanos / count};
  Wide rest = static_cast<Wide>(size.nanos) % count;
  for (Wide unit = finer_in_nano / nanos_in_one; unit > 0; unit /= nanos_in_one) {
    rest = rest * nanos_in_one + size.finer / unit % nanos_in_one;
    quotient.finer += rest / count * unit;
    rest %= count;
  }
  const Bytes exact = (nanos < 0 ? negated(quotient) : quotient).text();
  double mean = 0;
  std::from_chars(exact.data(), exact.data() + exact.size(), mean);
  char buffer[128];
  return {buffer, std::to_chars(buffer, std::end(buffer), mean, std::chars_format::fixed).ptr};
}

}  // namespace asterism::jobs
