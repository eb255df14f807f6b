#include "services/log/records/batch_packer.h"

#include <algorithm>

#include "engine/base/assert.h"

namespace asterism::kafka {

constexpr uint64_t offsets_of_batch_max = INT32_MAX;

bool BatchPacker::fits_open_batch(const RecordBatch& source, const RecordView& record) const {
  if (records_.size() + record.content.size() > batch_bytes_) return false;
  if (record.offset - end_ >= offsets_of_batch_max) return false;
  if (source.leader_epoch != open_.leader_epoch || source.log_append_time != open_.log_append_time) return false;
  return !source.log_append_time || record.timestamp == open_.max_timestamp;
}

void BatchPacker::add(const RecordBatch& source, const RecordView& record) {
  ASSERT(record.offset >= end_ && (open_.records == 0 || record.offset > last_offset_));
  if (open_.records > 0 && !fits_open_batch(source, record)) close_at(last_offset_ + 1);
  while (record.offset - end_ >= offsets_of_batch_max) close_at(end_ + offsets_of_batch_max);
  if (open_.records == 0) {
    open_.leader_epoch = source.leader_epoch;
    open_.log_append_time = source.log_append_time;
    open_.base_timestamp = open_.max_timestamp = record.timestamp;
  }
  if (source.compression != Compression::none) open_.compression = source.compression;
  open_.max_timestamp = std::max(open_.max_timestamp, record.timestamp);
  ++open_.records;
  last_offset_ = record.offset;

  numbers_.assign(1, '\0');  // attributes
  ByteWriter numbers(numbers_);
  put_signed(numbers, static_cast<int64_t>(static_cast<uint64_t>(record.timestamp) -
                                           static_cast<uint64_t>(open_.base_timestamp)));
  put_signed(numbers, static_cast<int64_t>(record.offset - end_));
  ByteWriter out(records_);
  put_signed(out, static_cast<int64_t>(numbers_.size() + record.content.size()));
  out.raw(numbers_);
  out.raw(record.content);
}

void BatchPacker::finish(uint64_t end) {
  ASSERT(open_.records == 0 || end > last_offset_);
  while (end_ < end) close_at(std::min(end, end_ + offsets_of_batch_max));
}

void BatchPacker::finish_with(BytesView batch, uint64_t end) {
  finish(end - 1);
  packed_.batches += batch;
  packed_.end = end_ = end;
}

void BatchPacker::close_at(uint64_t end) {
  open_.base_offset = static_cast<int64_t>(end_);
  open_.last_offset_delta = static_cast<int32_t>(end - end_ - 1);
  packed_.batches += assemble_batch(open_, records_);
  packed_.latest_ms = std::max(packed_.latest_ms, open_.max_timestamp);
  packed_.end = end_ = end;
  open_ = {.leader_epoch = open_.leader_epoch};
  records_.clear();
}

Result<Bytes> clip_batch(const RecordBatch& header, BytesView batch, uint64_t from) {
  BatchPacker packer(from, SIZE_MAX);
  RecordReader reader(header, batch);
  const auto end = static_cast<uint64_t>(header.next_offset());
  while (true) {
    TRY(const std::optional<RecordView> record, reader.next());
    if (!record) break;
    if (record->offset < from || record->offset >= end) continue;
    packer.add(header, *record);
    from = record->offset + 1;
  }
  packer.finish(end);
  return packer.take().batches;
}

}  // namespace asterism::kafka
