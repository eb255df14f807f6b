// The rows of a running statement.
#pragma once

#include <deque>

#include "services/streams/session/context.h"

namespace asterism::streams::session {

using Rows = std::vector<Row>;

/// One call at a time. After an error, or a call that was destroyed, it must not be called again.
class RowSource {
 public:
  virtual ~RowSource() = default;
  /// Yields 1 to `rows_max` rows of about batch_bytes at most, or none at the end.
  virtual Task<SqlResult<Rows>> next(uint64_t rows_max) = 0;
  /// Whether next() may wait for ever.
  virtual bool is_feed() const { return false; }
};

/// Rows in memory, which count against the node's bound.
class RowQueue final : public RowSource {
 public:
  explicit RowQueue(Context& context) : held_(&context.memory) {}

  /// Errors: out_of_memory.
  SqlStatus push(Row row);
  Rows pop(uint64_t rows_max);
  Task<SqlResult<Rows>> next(uint64_t rows_max) override { co_return pop(rows_max); }
  uint64_t bytes() const { return held_.bytes(); }
  bool empty() const { return rows_.empty(); }

 private:
  std::deque<Row> rows_;
  MemoryShare::Hold held_;
};

}  // namespace asterism::streams::session
