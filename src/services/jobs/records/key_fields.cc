#include "services/jobs/records/key_fields.h"

#include <algorithm>
#include <charconv>

#include "engine/base/ascii.h"
#include "services/jobs/records/decimal.h"

namespace asterism::jobs {
namespace {

constexpr size_t nowhere = BytesView::npos;

/// Where the field begins.
size_t field_start(BytesView text, uint32_t field, BytesView separator) {
  size_t at = 0;
  for (; field > 1; --field) {
    at = separator.size() == 1 ? text.find(separator[0], at) : text.find(separator, at);
    if (at == nowhere) return nowhere;
    at += separator.size();
  }
  return at;
}

std::optional<BytesView> key_part(BytesView key, const KeyField& field, BytesView separator) {
  size_t from = field_start(key, field.first_field, separator);
  if (from != nowhere) from += field.first_character - 1;
  if (from >= key.size()) return std::nullopt;
  size_t to = field.last_field == 0 ? nowhere : field_start(key, field.last_field, separator);
  if (to != nowhere) to = field.last_character == 0 ? key.find(separator, to) : to + field.last_character;
  return key.substr(from, to < from ? 0 : to - from);
}

BytesView take_digits(BytesView& text) {
  const BytesView digits = text.substr(0, std::ranges::find_if_not(text, is_digit) - text.begin());
  text.remove_prefix(digits.size());
  return digits;
}

bool take_character(BytesView& text, char wanted) {
  if (!text.starts_with(wanted)) return false;
  text.remove_prefix(1);
  return true;
}

void invert_from(Bytes& out, size_t from) {
  for (; from < out.size(); ++from) out[from] = static_cast<char>(~out[from]);
}

/// A text that begins with no number counts as zero.
void append_number_order(Bytes& out, BytesView text) {
  const bool negative = take_character(text, '-');
  BytesView whole = take_digits(text), fraction = take_character(text, '.') ? take_digits(text) : BytesView();
  while (whole.starts_with('0')) whole.remove_prefix(1);
  while (fraction.ends_with('0')) fraction.remove_suffix(1);
  if (whole.empty() && fraction.empty()) return out.push_back(2);
  out.push_back(negative ? 1 : 3);
  const size_t from = out.size();
  out.push_back(static_cast<char>(std::min<size_t>(whole.size(), 255)));
  if (whole.size() >= 255) ByteWriter(out).u32_be(static_cast<uint32_t>(whole.size()));
  out.append(whole).append(fraction).push_back(0);
  if (negative) invert_from(out, from);
}

/// A text that is no number as a whole counts as the number that it begins with.
void append_numeral_order(Bytes& out, BytesView text) {
  while (text.starts_with(' ')) text.remove_prefix(1);
  const auto numeral = Numeral::parse(text);
  if (numeral && (numeral->exponent != 0 || text.starts_with('+'))) return append_number_order(out, numeral->plain());
  append_number_order(out, text);
}

bool take_position(BytesView& text, uint32_t& number) {
  const BytesView digits = take_digits(text);
  return std::from_chars(digits.begin(), digits.end(), number).ec == std::errc();
}

void take_flags(BytesView& text, KeyField& field) {
  for (; text.starts_with('n') || text.starts_with('r'); text.remove_prefix(1))
    (text[0] == 'n' ? field.numeric : field.reverse) = true;
}

bool take_key_field(BytesView& text, KeyField& field) {
  while (text.starts_with(' ')) text.remove_prefix(1);
  if (!take_position(text, field.first_field)) return false;
  if (take_character(text, '.') && !take_position(text, field.first_character)) return false;
  take_flags(text, field);
  if (take_character(text, ',')) {
    if (!take_position(text, field.last_field)) return false;
    if (take_character(text, '.') && !take_position(text, field.last_character)) return false;
    take_flags(text, field);
  }
  return field.first_field > 0 && field.first_character > 0;
}

uint32_t java_hash(BytesView bytes, uint32_t hash) {
  for (const char byte : bytes) hash = 31 * hash + static_cast<uint32_t>(static_cast<int8_t>(byte));
  return hash;
}

}  // namespace

std::pair<BytesView, BytesView> KeySplit::operator()(BytesView line) const {
  const size_t value = field_start(line, fields + 1, separator);
  if (value == nowhere) return {line, {}};
  return {line.substr(0, value - separator.size()), line.substr(value)};
}

Result<std::vector<KeyField>> parse_key_fields(std::string_view options) {
  std::vector<KeyField> fields;
  KeyField global;
  for (BytesView text = options; !text.empty();) {
    if (take_character(text, ' ')) continue;
    bool good = take_character(text, '-');
    if (good && take_character(text, 'k'))
      good = fields.size() < key_fields_max && take_key_field(text, fields.emplace_back());
    else if (good)
      take_flags(text, global);
    if (!good || !(text.empty() || text[0] == ' '))
      return fail(ErrorCode::invalid_argument, "\"{}\" is not up to {} options such as -k2,2nr or -k1.1,1.4", options,
                  key_fields_max);
  }
  if (fields.empty() && (global.numeric || global.reverse)) fields.emplace_back();
  for (KeyField& field : fields) {
    if (field.numeric || field.reverse) continue;
    field.numeric = global.numeric;
    field.reverse = global.reverse;
  }
  return fields;
}

void append_text_order(Bytes& out, BytesView text) {
  for (size_t zero = 0; (zero = text.find('\0')) != nowhere; text.remove_prefix(zero + 1))
    out.append(text.substr(0, zero + 1)).push_back(1);
  out.append(text).append(2, '\0');
}

void append_order(Bytes& out, BytesView key, const std::vector<KeyField>& fields, BytesView separator) {
  for (const KeyField& field : fields) {
    const size_t from = out.size();
    const auto part = key_part(key, field, separator);
    if (!field.numeric)
      append_text_order(out, part.value_or(""));
    else if (part)
      append_number_order(out, *part);
    else
      out.push_back(0);
    if (field.reverse) invert_from(out, from);
  }
}

void append_record_order(Bytes& out, std::span<const BytesView> values, const KeyField& field, char separator) {
  const size_t first = field.first_field - 1;
  size_t end = field.last_field == 0 ? values.size() : std::min<size_t>(field.last_field, values.size());
  if (field.numeric) end = std::min(end, first + 1);
  Bytes joined;
  BytesView part;
  for (size_t i = first; i < end; ++i) {
    const bool is_cut = i + 1 == field.last_field && field.last_character != 0;
    part = values[i].substr(0, is_cut ? field.last_character : nowhere);
    if (end == first + 1) break;
    if (i > first) joined += separator;
    part = joined.append(part);
  }
  part.remove_prefix(std::min<size_t>(part.size(), field.first_character - 1));
  const size_t from = out.size();
  if (!field.numeric)
    append_text_order(out, part);
  else if (first < values.size())
    append_numeral_order(out, part);
  else
    out.push_back(0);
  if (field.reverse) invert_from(out, from);
}

uint32_t hash_partition(BytesView key, uint32_t partitions) { return (java_hash(key, 1) & INT32_MAX) % partitions; }

uint32_t field_partition(BytesView key, const std::vector<KeyField>& fields, BytesView separator, uint32_t partitions) {
  uint32_t hash = fields.empty() ? java_hash(key, 0) : 0;
  for (const KeyField& field : fields) hash = java_hash(key_part(key, field, separator).value_or(""), hash);
  return (hash & INT32_MAX) % partitions;
}

}  // namespace asterism::jobs
