#include "engine/base/csv.h"

#include <algorithm>

#include "engine/base/ascii.h"

namespace asterism {
namespace {

constexpr const char* too_long = "a record of over 16 MiB";
constexpr const char* escaped_quote =
    "a quote behind a backslash: --escape '\\' reads such files; --escape dsbulk where only quoted fields have escapes";

bool is_blank(char c) { return c == ' ' || c == '\t'; }
bool is_blank(const char* from, const char* to) {
  return std::all_of(from, to, [](char c) { return is_blank(c); });
}

/// The size of the line end at `at`; 0 where there is none, or where a CR is the last that is known.
size_t line_end_size(const char* at, const char* end, bool last) {
  if (at == end) return 0;
  if (*at == '\n') return 1;
  if (*at != '\r' || (at + 1 == end && !last)) return 0;
  return at + 1 < end && at[1] == '\n' ? 2 : 1;
}

/// Null where no line ends.
const char* behind_line(const char* at, const char* end, bool last) {
  for (; at < end; ++at)
    if (const size_t size = line_end_size(at, end, last)) return at + size;
  return nullptr;
}

uint64_t count_lines(const char* from, const char* to) {
  auto lines = static_cast<uint64_t>(std::count(from, to, '\n'));
  while ((from = static_cast<const char*>(std::memchr(from, '\r', static_cast<size_t>(to - from)))) != nullptr) {
    ++from;
    if (from == to || *from != '\n') ++lines;
  }
  return lines;
}

/// Whether each line that is not empty has so many fields, if quotes are text.
bool are_rows(BytesView lines, char delimiter, size_t fields) {
  while (!lines.empty()) {
    const BytesView line = lines.substr(0, lines.find_first_of("\r\n"));
    if (!line.empty() && static_cast<size_t>(std::ranges::count(line, delimiter)) + 1 != fields) return false;
    lines.remove_prefix(std::min(line.size() + 1, lines.size()));
  }
  return true;
}

/// `""` to `"`, in place; the size that is left.
size_t undouble(char* text, size_t size) {
  char* to = text;
  for (size_t i = 0; i < size; ++i) {
    *to++ = text[i];
    if (text[i] == '"') ++i;
  }
  return static_cast<size_t>(to - text);
}

}  // namespace

size_t unescape(char* text, size_t size, char escape) {
  char* to = text;
  for (size_t i = 0; i < size; ++i) {
    if (text[i] != escape || i + 1 == size) {
      *to++ = text[i];
      continue;
    }
    const char c = text[++i];
    const int high = i + 2 < size ? hex_digit_value(text[i + 1]) : -1,
              low = i + 2 < size ? hex_digit_value(text[i + 2]) : -1;
    if (escape == '\\' && c == 'x' && high >= 0 && low >= 0) {
      const int code = high * 16 + low;
      if (code >= 0x80) *to++ = static_cast<char>(0xC0 | code >> 6);
      *to++ = static_cast<char>(code < 0x80 ? code : 0x80 | (code & 0x3F));
      i += 2;
    } else if (escape == '\\' && (c == 'n' || c == 'r' || c == 't')) {
      *to++ = c == 'n' ? '\n' : c == 'r' ? '\r' : '\t';
    } else {
      *to++ = c;
    }
  }
  return static_cast<size_t>(to - text);
}

CsvReader::CsvReader(CsvDialect dialect) : dialect_(dialect) {
  for (char c : {dialect.delimiter, '"', '\n', '\r'}) special_[static_cast<uint8_t>(c)] = true;
  if (!dialect.in_quotes_only) special_[static_cast<uint8_t>(dialect.escape)] = true;
  special_['"'] = dialect.quotes;
}

CsvReader::Found CsvReader::take(char* data, size_t size, bool last) {
  Window in{data, data, data + size, last};
  while (true) {
    while (const size_t line = line_end_size(in.begin, in.end, last)) {
      in.begin += line;
      ++next_line_;
    }
    consumed_ = static_cast<size_t>(in.begin - data);
    record_line_ = next_line_;
    if (in.begin == in.end) return Found::nothing;
    raw_.clear();
    const Found found = scan(in);
    if (found != Found::record) return found;
    keep_fields(data);
    if (!is_blank_record()) return found;
    in.begin = data + consumed_;
  }
}

CsvReader::Found CsvReader::scan(const Window& in) {
  const char* at = in.begin;
  bool plain = true;
  while (true) {
    const char* const field = at;
    Raw raw{static_cast<size_t>(at - in.data), 0, false, false};
    Found found = Found::nothing;
    at = take_plain(in, at, raw, found);
    if (at == nullptr) return found;
    plain &= !raw.quoted && !raw.escaped;
    if (raw_.size() == fields_max) return bad(in, field, "over 10,000 fields");
    raw_.push_back(raw);
    if (at == in.end || *at != dialect_.delimiter) break;
    // A delimiter at the very end is followed by one more, empty field.
    ++at;
    if (dialect_.blank && at < in.end && *at == ' ') ++at;
    if (at == in.end && !in.last) return not_whole(in, field, "");
  }
  const size_t line = line_end_size(at, in.end, in.last);
  if (line == 0 && !in.last) return not_whole(in, at, "");
  if (static_cast<size_t>(at - in.begin) > record_bytes_max) return bad(in, in.begin, too_long);
  next_line_ += (line > 0 ? 1 : 0) + (plain ? 0 : count_lines(in.begin, at));
  consumed_ = static_cast<size_t>(at - in.data) + line;
  return Found::record;
}

const char* CsvReader::take_plain(const Window& in, const char* at, Raw& raw, Found& found) {
  const char* const field = at;
  for (bool first = true;; first = false) {
    while (at < in.end && !special_[static_cast<uint8_t>(*at)]) ++at;
    if (at == in.end || *at == dialect_.delimiter || *at == '\n' || *at == '\r') break;
    if (*at == '"') {
      if (first && is_blank(field, at)) return take_quoted(in, at, raw, found);
      if (at[-1] == '\\' && !escapes()) {
        found = bad(in, at, escaped_quote);
        return nullptr;
      }
      ++at;
      continue;
    }
    raw.escaped = true;
    at = std::min(at + 2, in.end);
  }
  if (at == in.end && !in.last) {
    found = not_whole(in, field, "");
    return nullptr;
  }
  raw.size = static_cast<size_t>(at - field);
  return at;
}

const char* CsvReader::take_quoted(const Window& in, const char* at, Raw& raw, Found& found) {
  const char* const open = at;
  at = skip_quoted(open, in.end, raw.escaped);
  if (at == nullptr) {
    found = not_whole(in, open, "the quote that opens here is never closed");
    return nullptr;
  }
  found = check_quoted_lines(in, open, at);
  if (found != Found::record) return nullptr;
  raw.quoted = true;
  raw.begin = static_cast<size_t>(open + 1 - in.data);
  raw.size = static_cast<size_t>(at - open) - 2;
  const char* const closed = at;
  while (at < in.end && is_blank(*at) && *at != dialect_.delimiter) ++at;
  // The quote may be the first half of a doubled one.
  if (at == in.end && !in.last) {
    found = not_whole(in, open, "");
    return nullptr;
  }
  if (at == in.end || *at == dialect_.delimiter || *at == '\n' || *at == '\r') return at;
  found =
      bad(in, closed,
          closed[-2] == '\\' && !escapes() ? escaped_quote
                                           : "a closing quote must be followed by a delimiter or the end of the line");
  return nullptr;
}

CsvReader::Found CsvReader::check_quoted_lines(const Window& in, const char* open, const char* closed) {
  // With one field in a row, every line would look like a row.
  if (row_fields_ < 2 || behind_line(open, closed, true) == nullptr) return Found::record;
  const char* end = behind_line(closed, in.end, in.last);
  if (end == nullptr && !in.last) return not_whole(in, open, "");
  if (end == nullptr) end = in.end;
  if (!are_rows({in.begin, end}, dialect_.delimiter, row_fields_)) return Found::record;
  return bad(in, open,
             "the quote that opens here encloses lines that look like rows: --escape '\"' reads them as one field");
}

/// Behind the closing quote; null where there is none.
const char* CsvReader::skip_quoted(const char* at, const char* end, bool& escaped) const {
  for (++at; escapes(); ++at) {
    while (at < end && *at != '"' && *at != dialect_.escape) ++at;
    if (at == end) return nullptr;
    if (*at == '"') return at + 1;
    escaped = true;
    if (++at == end) return nullptr;
  }
  while (true) {
    at = static_cast<const char*>(std::memchr(at, '"', static_cast<size_t>(end - at)));
    if (at == nullptr) return nullptr;
    if (at + 1 == end || at[1] != '"') return at + 1;
    escaped = true;
    at += 2;
  }
}

void CsvReader::keep_fields(char* data) {
  fields_.clear();
  for (const Raw& raw : raw_) {
    char* text = data + raw.begin;
    size_t size = raw.size;
    if (raw.escaped) size = escapes() ? unescape(text, size, dialect_.escape) : undouble(text, size);
    if (raw.escaped && dialect_.twice) size = unescape(text, size, dialect_.escape);
    fields_.push_back({BytesView(text, size), raw.quoted});
  }
}

bool CsvReader::is_blank_record() const {
  return std::ranges::all_of(fields_, [](const CsvField& field) {
    return !field.quoted && is_blank(field.text.data(), field.text.data() + field.text.size());
  });
}

CsvReader::Found CsvReader::not_whole(const Window& in, const char* at, const char* reason) {
  if (in.last) return bad(in, at, reason);
  if (static_cast<size_t>(in.end - in.begin) > record_bytes_max) return bad(in, in.begin, too_long);
  return Found::nothing;
}

CsvReader::Found CsvReader::bad(const Window& in, const char* at, std::string reason) {
  const char* behind = behind_line(at, in.end, in.last);
  if (behind == nullptr && !in.last && static_cast<size_t>(in.end - in.begin) <= record_bytes_max)
    return Found::nothing;
  if (behind == nullptr) behind = in.end;
  const char* line_begin = in.begin;
  for (const char* next = behind_line(in.begin, at, true); next != nullptr; next = behind_line(next, at, true))
    line_begin = next;
  error_ = {record_line_ + count_lines(in.begin, at), static_cast<uint64_t>(at - line_begin) + 1, std::move(reason)};
  next_line_ += count_lines(in.begin, behind);
  consumed_ = static_cast<size_t>(behind - in.data);
  return Found::bad;
}

bool needs_text_mark(BytesView text) {
  const size_t first = text.find_first_not_of(text_mark);
  return first != BytesView::npos && BytesView("=+-@\t\r").contains(text[first]);
}

void append_csv(BytesView text, CsvDialect dialect, bool quotes, std::string& out) {
  const bool escapes = dialect.escape != '"';
  const char special[] = {dialect.delimiter, '"', '\n', '\r', dialect.escape};
  quotes |= dialect.blank && text.starts_with(' ');
  const size_t first = quotes ? 0 : text.find_first_of(BytesView(special, sizeof special));
  if (first == BytesView::npos || !dialect.quotes) {
    out += text;
    return;
  }
  out += '"';
  for (char c : text) {
    if (c == '"' || (escapes && c == dialect.escape)) out += dialect.escape;
    out += c;
  }
  out += '"';
}

}  // namespace asterism
