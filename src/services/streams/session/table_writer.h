// Puts one statement's changes of a table into a transaction's buffer, and checks the table's constraints.
#pragma once

#include "services/streams/session/write_buffer.h"

namespace asterism::streams::session {

/// After an error, the buffer has some of the statement's changes.
class TableWriter {
 public:
  TableWriter(Context& context, WriteBuffer& buffer, std::shared_ptr<const Relation> table)
      : context_(context), buffer_(buffer), table_(std::move(table)), held_(&context.memory) {
    buffer_.begin_statement();
  }

  SqlStatus remove(const Row& row) { return buffer_.change(table_, row, -1); }
  /// Errors: not_null_violation, and those of WriteBuffer::change().
  SqlStatus add(const Row& row);
  /// Call it after the last change. It finds keys that the buffer has twice. If the statement added few keys, and
  /// `lookups_left` allows, it also looks them up in the table. Errors: unique_violation, and those of reading.
  Task<SqlStatus> check_keys(const Requester& requester, size_t& lookups_left);

 private:
  Task<SqlResult<bool>> is_stored(const Requester& requester, const Row& key);
  std::unexpected<SqlError> duplicate(const Row& key) const;

  Context& context_;
  WriteBuffer& buffer_;
  std::shared_ptr<const Relation> table_;
  Bytes added_keys_;  // by append_row()
  size_t added_count_ = 0;
  MemoryShare::Hold held_;
};

}  // namespace asterism::streams::session
