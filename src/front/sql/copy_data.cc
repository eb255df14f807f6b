#include "front/sql/copy_data.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "front/postgres/wire.h"

namespace asterism::postgres_sql {

namespace {

constexpr std::string_view text_end_mark = "\\.";
/// The text format writes each of these characters as a backslash and the letter at the same place.
constexpr std::string_view control_characters = "\b\f\n\r\t\v", control_letters = "bfnrtv";

/// Takes what follows a backslash off the text, which is not empty.
char take_escaped(std::string_view& text) {
  const bool is_hex = text[0] == 'x';
  const std::string_view digits = is_hex ? text.substr(1, 2) : text.substr(0, 3);
  unsigned code = 0;
  const auto [end, error] = std::from_chars(digits.begin(), digits.end(), code, is_hex ? 16 : 8);
  if (error == std::errc()) {
    text.remove_prefix(end - text.begin());
    return static_cast<char>(code);
  }
  const char letter = text[0];
  text.remove_prefix(1);
  const size_t control = control_letters.find(letter);
  return control != std::string_view::npos ? control_characters[control] : letter;
}

/// Takes a quoted part off the line, from behind its opening quote.
void take_quoted(const CopyDialect& dialect, std::string_view& line, std::string& field) {
  while (!line.empty()) {
    const bool escapes =
        line[0] == dialect.escape && line.size() > 1 && (line[1] == dialect.quote || line[1] == dialect.escape);
    if (escapes) line.remove_prefix(1);
    const char c = line[0];
    line.remove_prefix(1);
    if (!escapes && c == dialect.quote) return;
    field += c;
  }
}

}  // namespace

std::optional<std::string> take_copy_field(const CopyDialect& dialect, std::string_view& line) {
  const bool is_csv = dialect.kind == CopyDialect::Kind::csv;
  const std::string_view whole = line;
  std::string field;
  const char delimiter = dialect.delimiter, special = is_csv ? dialect.quote : '\\';
  while (true) {
    const std::string_view plain(line.begin(),
                                 std::ranges::find_if(line, [=](char c) { return c == delimiter || c == special; }));
    field += plain;
    line.remove_prefix(plain.size());
    if (line.empty() || line[0] == delimiter) break;
    line.remove_prefix(1);
    if (is_csv)
      take_quoted(dialect, line, field);
    else
      field += line.empty() ? special : take_escaped(line);
  }
  if (whole.substr(0, whole.size() - line.size()) == dialect.null) return std::nullopt;
  return field;
}

void append_copy_field(const CopyDialect& dialect, std::string_view text, Bytes& out) {
  if (dialect.kind == CopyDialect::Kind::text) {
    for (const char c : text) {
      const size_t control = c < ' ' ? control_characters.find(c) : std::string_view::npos;
      if (control != std::string_view::npos || c == '\\' || c == dialect.delimiter) out += '\\';
      out += control != std::string_view::npos ? control_letters[control] : c;
    }
    return;
  }
  const char special[] = {dialect.delimiter, dialect.quote, '\n', '\r'};
  const bool has_special = text.find_first_of(special, 0, sizeof special) != std::string_view::npos;
  if (!has_special && text != dialect.null && text != text_end_mark) {
    out += text;
    return;
  }
  out += dialect.quote;
  for (const char c : text) {
    if (c == dialect.quote || c == dialect.escape) out += dialect.escape;
    out += c;
  }
  out += dialect.quote;
}

CopyReader::CopyReader(CopyDialect dialect)
    : dialect_(std::move(dialect)),
      expects_header_(dialect_.has_header || dialect_.kind == CopyDialect::Kind::binary) {}

void CopyReader::add(BytesView bytes) {
  if (has_met_end_mark_) return;
  bytes_.erase(0, std::exchange(taken_, 0));
  bytes_ += bytes;
}

std::optional<CopyRecord> CopyReader::next() {
  const BytesView unread = BytesView(bytes_).substr(taken_);
  const bool is_binary = dialect_.kind == CopyDialect::Kind::binary;
  const bool lacks_header = is_binary && expects_header_;  // even an empty input needs it
  if (has_met_end_mark_ || (unread.empty() && !lacks_header)) return std::nullopt;
  std::optional<CopyRecord> record = is_binary ? find_binary_record(unread) : find_line(unread);
  if (!record && has_all_input_) record = {.bytes = unread, .content = unread, .is_cut = is_binary || is_in_quotes_};
  if (!record) return record;

  taken_ += record->bytes.size();
  scanned_ = 0;
  if (std::exchange(expects_header_, false)) record->kind = CopyRecord::Kind::header;
  has_met_end_mark_ = !record->is_cut && record->content == (is_binary ? binary_copy_end_mark : text_end_mark);
  if (has_met_end_mark_) record->kind = CopyRecord::Kind::end_mark;
  return record;
}

std::optional<CopyRecord> CopyReader::find_line(BytesView unread) {
  const bool is_csv = dialect_.kind == CopyDialect::Kind::csv;
  const char quote = dialect_.quote, escape = is_csv ? dialect_.escape : '\\';
  bool is_in_quotes = is_in_quotes_;
  size_t at = scanned_;
  for (; at < unread.size(); ++at) {
    const char c = unread[at];
    if (c == quote && is_csv)
      is_in_quotes = !is_in_quotes;
    else if (c == escape && (is_in_quotes || !is_csv))
      ++at;
    else if ((c == '\n' || c == '\r') && !is_in_quotes)
      break;
  }
  scanned_ = at;
  is_in_quotes_ = is_in_quotes;
  if (at >= unread.size()) return std::nullopt;
  const BytesView line_end = unread.substr(at, 2);
  if (line_end == "\r" && !has_all_input_) return std::nullopt;  // a line feed may follow
  return CopyRecord{.bytes = unread.substr(0, at + (line_end == "\r\n" ? 2 : 1)), .content = unread.substr(0, at)};
}

std::optional<CopyRecord> CopyReader::find_binary_record(BytesView unread) {
  using postgres_wire::length_bytes;
  const auto has = [&](size_t bytes) { return scanned_ + bytes <= unread.size(); };
  if (scanned_ == 0 && expects_header_) {
    // The header's extension follows its signature and flags, with a length as a field has.
    scanned_ = binary_copy_signature.size() + sizeof(uint32_t);
    fields_left_ = 1;
  } else if (scanned_ == 0) {
    if (!has(sizeof(uint16_t))) return std::nullopt;
    scanned_ = sizeof(uint16_t);
    fields_left_ = unread.starts_with(binary_copy_end_mark) ? 0 : load_big_endian<uint16_t>(unread.data());
  }
  for (; fields_left_ > 0 && has(length_bytes); --fields_left_) {
    const auto length = load_big_endian<uint32_t>(&unread[scanned_]);
    scanned_ += length_bytes + (length == postgres_wire::null_length ? 0 : length);
  }
  if (fields_left_ > 0 || !has(0)) return std::nullopt;
  return CopyRecord{.bytes = unread.substr(0, scanned_), .content = unread.substr(0, scanned_)};
}

}  // namespace asterism::postgres_sql
