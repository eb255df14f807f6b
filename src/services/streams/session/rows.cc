#include "services/streams/session/rows.h"

namespace asterism::streams::session {

SqlStatus RowQueue::push(Row row) {
  rows_.push_back(std::move(row));
  return hold(held_, held_.bytes() + memory_of(rows_.back()));
}

Rows RowQueue::pop(uint64_t rows_max) {
  Rows batch;
  size_t popped_bytes = 0;
  while (!rows_.empty() && batch.size() < rows_max && popped_bytes < batch_bytes) {
    popped_bytes += memory_of(rows_.front());
    batch.push_back(std::move(rows_.front()));
    rows_.pop_front();
  }
  held_.set(held_.bytes() - popped_bytes);
  return batch;
}

}  // namespace asterism::streams::session
