// The data of COPY in PostgreSQL's text, CSV and binary formats. Pure.
#pragma once

#include <algorithm>
#include <optional>
#include <string>

#include "engine/base/bytes.h"

namespace asterism::postgres_sql {

inline constexpr BytesView binary_copy_signature("PGCOPY\n\377\r\n\0", 11), binary_copy_end_mark = "\xFF\xFF";

struct CopyDialect {
  enum class Kind : uint8_t { text, csv, binary };
  Kind kind = Kind::text;
  char delimiter = '\t', quote = '"', escape = '"';
  std::string null = "\\N";
  bool has_header = false;
};

/// Takes a field off a line of text or CSV, and leaves the delimiter behind it. None for NULL.
std::optional<std::string> take_copy_field(const CopyDialect& dialect, std::string_view& line);
/// Appends a field that is not NULL to a line of text or CSV.
void append_copy_field(const CopyDialect& dialect, std::string_view text, Bytes& out);

/// Its views are valid until more is added to the reader.
struct CopyRecord {
  enum class Kind : uint8_t { header, row, end_mark };
  Kind kind = Kind::row;
  BytesView bytes;      // as they came
  BytesView content;    // without the line end
  bool is_cut = false;  // the input has ended within quotes, or within a binary record
};

/// Finds where records end, and checks nothing else. It takes any bytes in any pieces, in time that grows with their
/// sum. The caller bounds the size of a record.
class CopyReader {
 public:
  explicit CopyReader(CopyDialect dialect);

  /// Ignores what follows the end mark, as PostgreSQL does.
  void add(BytesView bytes);
  /// The last record then needs no line end.
  void end_input() { has_all_input_ = true; }
  /// None until more is added.
  std::optional<CopyRecord> next();

  size_t buffered_bytes() const { return bytes_.size(); }
  size_t unread_bytes() const { return bytes_.size() - taken_; }
  /// When next() has yielded none: the least size of the next record, which a binary one announces in advance.
  size_t awaited_bytes() const { return has_met_end_mark_ ? 0 : std::max(unread_bytes(), scanned_); }

 private:
  std::optional<CopyRecord> find_line(BytesView unread);
  std::optional<CopyRecord> find_binary_record(BytesView unread);

  CopyDialect dialect_;
  Bytes bytes_;
  size_t taken_ = 0;
  bool expects_header_;
  bool has_all_input_ = false, has_met_end_mark_ = false;

  // How far the search for the end of the next record has come. It may be ahead of the unread bytes.
  size_t scanned_ = 0;
  bool is_in_quotes_ = false;
  size_t fields_left_ = 0;  // of a binary record
};

}  // namespace asterism::postgres_sql
