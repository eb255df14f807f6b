// The records of a batch one by one, without copies of their parts.
#pragma once

#include "services/log/records/compression.h"

namespace asterism::kafka {

struct RecordView {
  uint64_t offset = 0;
  int64_t timestamp = 0;
  std::optional<BytesView> key;
  bool has_value = false;
  BytesView content;  // key, value and headers as they are encoded
};

/// Holds one record and one piece of the unpacked batch at most.
class RecordReader {
 public:
  /// The batch must outlive it, and be whole.
  RecordReader(const RecordBatch& header, BytesView batch);

  /// None behind the last record. The views hold until the next call. Errors: corrupt, too_large.
  Result<std::optional<RecordView>> next();

 private:
  Result<BytesView> take(size_t bytes);
  Result<int64_t> take_size();

  const RecordBatch header_;
  Unpacker unpacker_;
  BytesView piece_;  // what is left of it
  Bytes joined_;     // a record that lies in several pieces
  int32_t records_ = 0;
};

}  // namespace asterism::kafka
