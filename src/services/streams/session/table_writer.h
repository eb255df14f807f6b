// Puts one statement's changes of a table into a transaction's buffer, and checks the table's constraints.
#pragma once

#include "services/streams/iceberg/table_write.h"
#include "services/streams/session/write_buffer.h"

namespace asterism::streams::session {

/// After an error, the buffer has some of the statement's changes.
class TableWriter {
 public:
  /// With a write, the changes go there and not into the buffer.
  struct Iceberg {
    iceberg::TableWrite* write;
    MemoryShare::Hold* held;  // for what that keeps in memory
  };

  TableWriter(Context& context, WriteBuffer& buffer, std::shared_ptr<const Relation> table, Iceberg iceberg)
      : context_(context), buffer_(buffer), table_(std::move(table)), iceberg_(iceberg), held_(&context.memory) {
    buffer_.begin_statement();
  }

  SqlStatus remove(const Row& row) {
    return iceberg_.write != nullptr ? iceberg_.write->remove(row) : buffer_.change(table_, row, -1);
  }
  /// Call it between batches of changes. It may write a file of an Iceberg table.
  Task<SqlStatus> pass_on();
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
  Iceberg iceberg_;
  Bytes added_keys_;  // by append_row()
  size_t added_count_ = 0;
  MemoryShare::Hold held_;
};

}  // namespace asterism::streams::session
