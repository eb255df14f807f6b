// The text, CSV and binary formats of COPY. Pure.
#pragma once

#include "services/streams/sql/statement.h"

namespace asterism::streams::session {

/// What comes before the first row and behind the last one. Either may be empty.
Bytes copy_header(const CopyFormat& format, const Columns& columns);
Bytes copy_trailer(const CopyFormat& format);
void append_copy_row(const CopyFormat& format, const Columns& columns, const Row& row, Bytes& out);

/// Takes any bytes in any pieces, in time that grows with their sum. After an error it must not be used.
class CopyDecoder {
 public:
  /// The statement must outlive the decoder.
  explicit CopyDecoder(const statement::CopyIn& copy) : copy_(copy), expects_header_(has_header(copy.format)) {}

  void add(BytesView bytes);
  void end_input() { has_all_input_ = true; }
  /// The next row, with all columns of the table; none until more is added. Errors: bad_copy_file_format,
  /// program_limit_exceeded, and those of the columns' types. Their hints name the line.
  SqlResult<std::optional<Row>> next();
  size_t buffered_bytes() const { return bytes_.size(); }
  size_t unread_bytes() const { return rest().size(); }

 private:
  using Fields = std::vector<std::optional<std::string>>;

  static bool has_header(const CopyFormat& format) {
    return format.has_header || format.kind == CopyFormat::Kind::binary;
  }
  BytesView rest() const { return BytesView(bytes_).substr(taken_); }
  SqlResult<std::optional<Fields>> next_fields();
  SqlResult<std::optional<BytesView>> take_line();
  SqlResult<std::optional<Fields>> take_tuple();
  SqlStatus take_binary_header();
  SqlResult<Row> row_of(const Fields& fields);

  const statement::CopyIn& copy_;
  Bytes bytes_;
  size_t taken_ = 0;
  uint64_t line_ = 1;
  bool expects_header_;
  bool has_all_input_ = false, has_met_end_mark_ = false;

  // How far the search for the end of the line in rest() has come.
  size_t scanned_ = 0;
  bool is_in_quotes_ = false, is_escaped_ = false, follows_return_ = false;
};

}  // namespace asterism::streams::session
