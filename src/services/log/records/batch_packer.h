// Packs records that keep their offsets into new batches.
#pragma once

#include "services/log/records/record_reader.h"

namespace asterism::kafka {

/// Each batch begins at the offset where the one before has ended, whichever records are missing. Where no batch can
/// span a gap, batches without records fill it. The batches have no producer.
class BatchPacker {
 public:
  /// A batch ends when its records have `batch_bytes` before compression.
  BatchPacker(uint64_t from, size_t batch_bytes) : end_(from), batch_bytes_(batch_bytes) {}

  /// Offsets must rise, and lie at or after `from`. `source` is the header of the record's batch.
  void add(const RecordBatch& source, const RecordView& record);
  /// Ends the last batch at this offset, which lies behind all records.
  void finish(uint64_t end);

  /// The same, with a batch of one offset as the last.
  void finish_with(BytesView batch, uint64_t end);

  struct Packed {
    Bytes batches;
    uint64_t end = 0;  // behind their offsets
    int64_t latest_ms = -1;
  };
  /// Of the batches that have ended and were not taken.
  size_t bytes() const { return packed_.batches.size(); }
  Packed take() { return std::exchange(packed_, {}); }

 private:
  bool fits_open_batch(const RecordBatch& source, const RecordView& record) const;
  void close_at(uint64_t end);

  uint64_t end_;  // of the batches that have ended
  const size_t batch_bytes_;
  RecordBatch open_;
  Bytes records_, numbers_;
  uint64_t last_offset_ = 0;
  Packed packed_;
};

/// The batch without its offsets before `from`, which must be among them. Errors: corrupt, too_large.
Result<Bytes> clip_batch(const RecordBatch& header, BytesView batch, uint64_t from);

}  // namespace asterism::kafka
