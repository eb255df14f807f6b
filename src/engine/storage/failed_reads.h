// Private to key_value_store*.cc: the errors that RocksDB's iterators meet in table files.
//
// In RocksDB 7.8 an iterator drops a level whose next file cannot be read, and so does one that skips a deleted range.
// It then lacks keys, or shows deleted ones, and its status is OK (mended in 8.5.2). No interface tells of the error,
// so the linker routes the two functions that every such error passes through failed_reads.cc.
#pragma once

#include <rocksdb/status.h>

namespace asterism {

/// While it lives, the first failed read of a table file on this thread is stored in `first`.
class FailedReads {
 public:
  explicit FailedReads(rocksdb::Status& first);
  FailedReads(const FailedReads&) = delete;
  ~FailedReads();
};

}  // namespace asterism
