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
  explicit CopyDecoder(const statement::CopyIn& copy) : copy_(copy), reader_(copy.format) {}

  void add(BytesView bytes) { reader_.add(bytes); }
  void end_input() { reader_.end_input(); }
  /// The next row, with all columns of the table; none until more is added. Errors: bad_copy_file_format,
  /// program_limit_exceeded, and those of the columns' types. Their hints name the line.
  SqlResult<std::optional<Row>> next();
  size_t buffered_bytes() const { return reader_.buffered_bytes(); }
  size_t unread_bytes() const { return reader_.unread_bytes(); }

 private:
  SqlResult<Row> row_of(const postgres_sql::CopyRecord& record);

  const statement::CopyIn& copy_;
  postgres_sql::CopyReader reader_;
  uint64_t line_ = 1;
};

}  // namespace asterism::streams::session
