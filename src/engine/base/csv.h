// CSV as RFC 4180 has it, and as people write it: records end with LF, CRLF or CR; a quoted field may hold delimiters,
// line ends and quotes, doubled or behind an escape character. A quote within a field that does not begin with one is
// text. Lines that are empty, or hold nothing but blanks and delimiters, are no records. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "engine/base/bytes.h"

namespace asterism {

struct CsvDialect {
  char delimiter = ',';
  /// A blank behind each delimiter belongs to it.
  bool blank = false;
  /// Makes the character behind it part of the field; \n, \r, \t and \xHH are control characters where it is \. A
  /// quote: there is none, and quotes within quotes are doubled.
  char escape = '"';
  /// Fields are escaped once more, as cqlsh's COPY TO does.
  bool twice = false;
  /// The escape character is text outside of quotes, as in the files of dsbulk.
  bool in_quotes_only = false;
  /// Quotes enclose fields. Else they are text, as in plain TSV, and no field holds a delimiter or a line end.
  bool quotes = true;
  bool operator==(const CsvDialect&) const = default;
};

struct CsvField {
  BytesView text;  // without its quotes
  bool quoted = false;
};

/// A record's position, or its error. Lines and columns count from 1, columns in bytes.
struct CsvError {
  uint64_t line = 0;
  uint64_t column = 0;
  std::string reason;
};

/// Takes one record after the other off a buffer, in place: fields are views into it, without doubled quotes and
/// escapes.
class CsvReader {
 public:
  static constexpr size_t record_bytes_max = 16 << 20;
  static constexpr size_t fields_max = 10'000;

  explicit CsvReader(CsvDialect dialect = {});

  /// For input whose quotes may be text: from now on a quoted field over several lines is `bad` if each of these lines
  /// has as many fields as a row.
  void doubt_quotes(size_t row_fields) { row_fields_ = row_fields; }

  enum class Found : uint8_t { record, bad, nothing };
  /// The record at the buffer's begin. `nothing`: it is not whole, which with `last` means that there is none. After
  /// `bad` the next call goes on behind the line where it went wrong.
  Found take(char* data, size_t size, bool last);

  /// Of the latest record, until the buffer changes.
  const std::vector<CsvField>& fields() const { return fields_; }
  const CsvError& error() const { return error_; }
  /// Bytes that belong to what was found, lines in front of it that are no records included; with `nothing`, those
  /// alone.
  size_t consumed() const { return consumed_; }
  /// Where the latest record begins, and the line that the next one would begin on.
  uint64_t line() const { return record_line_; }
  uint64_t next_line() const { return next_line_; }
  void set_next_line(uint64_t line) { next_line_ = line; }

 private:
  /// Of the record under way.
  struct Window {
    char* data;
    const char* begin;
    const char* end;
    bool last;
  };
  struct Raw {
    size_t begin, size;
    bool quoted, escaped;
  };
  Found scan(const Window& in);
  /// Both give the field's end, and where there is none, null and what was found.
  const char* take_plain(const Window& in, const char* at, Raw& raw, Found& found);
  const char* take_quoted(const Window& in, const char* at, Raw& raw, Found& found);
  const char* skip_quoted(const char* at, const char* end, bool& escaped) const;
  /// `closed` is behind the quote that closes a field. Gives `record` if the field is beyond doubt.
  Found check_quoted_lines(const Window& in, const char* open, const char* closed);
  void keep_fields(char* data);
  bool is_blank_record() const;
  Found not_whole(const Window& in, const char* at, const char* reason);
  Found bad(const Window& in, const char* at, std::string reason);
  bool escapes() const { return dialect_.escape != '"'; }

  CsvDialect dialect_;
  std::array<bool, 256> special_{};  // bytes that end the plain part of a field
  std::vector<Raw> raw_;
  std::vector<CsvField> fields_;
  CsvError error_;
  size_t row_fields_ = 0;  // 0: quotes are not doubted
  size_t consumed_ = 0;
  uint64_t record_line_ = 1, next_line_ = 1;
};

/// Removes each `escape` in place; the size that is left. Where it is \, its letters become what they stand for.
size_t unescape(char* text, size_t size, char escape);

/// Spreadsheets run a cell that begins with =, +, - or @ as a formula, unless this mark is in front.
inline constexpr char text_mark = '\'';
/// Also true where marks are in front already, so that removing one mark always gives the text back.
bool needs_text_mark(BytesView text);
inline bool has_text_mark(BytesView text) { return text.starts_with(text_mark) && needs_text_mark(text); }

/// Appends the field, in quotes where it needs them or `quotes` wants them.
void append_csv(BytesView text, CsvDialect dialect, bool quotes, std::string& out);

}  // namespace asterism
