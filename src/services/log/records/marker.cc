#include "services/log/records/marker.h"

#include <algorithm>

namespace asterism::kafka {

constexpr uint32_t abort_marker_key = 0, commit_marker_key = 1;  // version 0 and the type, 16 bits each
constexpr size_t marker_number_at = 6;                           // behind a version and Kafka's coordinator epoch

static Bytes write_in_transaction(const std::vector<Record>& records, const RecordBatch& owner) {
  const Bytes plain = write_batch(records);
  RecordBatch header = *read_batch_header(plain);
  header.transactional = true;
  header.control = owner.control;
  header.producer_id = owner.producer_id;
  header.producer_epoch = owner.producer_epoch;
  header.base_sequence = owner.base_sequence;
  return assemble_batch(header, BytesView(plain).substr(record_batch_header_bytes));
}

Bytes write_transactional_batch(const std::vector<Record>& records, int64_t producer, int16_t epoch, int32_t sequence) {
  return write_in_transaction(records, {.producer_id = producer, .producer_epoch = epoch, .base_sequence = sequence});
}

Bytes write_marker(const Marker& marker, int64_t timestamp_ms) {
  Record record;
  record.timestamp = timestamp_ms;
  ByteWriter(record.key.emplace()).u32_be(marker.commits ? commit_marker_key : abort_marker_key);
  ByteWriter(record.value.emplace(marker_number_at, '\0')).u64_be(static_cast<uint64_t>(marker.number));
  return write_in_transaction({record},
                              {.control = true, .producer_id = marker.producer, .producer_epoch = marker.epoch});
}

Bytes neutral_marker(const RecordBatch& header) {
  Bytes batch = write_marker({.producer = no_producer, .epoch = -1, .commits = true}, header.max_timestamp);
  place_batch(batch.data(), header.base_offset, header.leader_epoch);
  return batch;
}

Result<Marker> read_marker(BytesView batch) {
  TRY(const RecordBatch header, read_batch_header(batch));
  TRY(const auto records, read_records(batch));
  if (!header.control || records.size() != 1 || !records[0].key || !records[0].value)
    return fail(ErrorCode::corrupt, "a transaction's marker is malformed");
  ByteReader value(*records[0].value);
  value.raw(marker_number_at);
  return Marker{.producer = header.producer_id,
                .epoch = header.producer_epoch,
                .commits = ByteReader(*records[0].key).u32_be() == commit_marker_key,
                .number = static_cast<int64_t>(value.u64_be())};
}

CommittedBatches::CommittedBatches(std::vector<AbortedTransaction> aborted) : later_(std::move(aborted)) {
  std::ranges::sort(later_, std::greater(), &AbortedTransaction::first_offset);
}

bool CommittedBatches::includes(const RecordBatch& batch) {
  for (; !later_.empty() && later_.back().first_offset < batch.next_offset(); later_.pop_back())
    aborting_.insert(later_.back().producer_id);
  if (!batch.control) return !batch.transactional || !aborting_.contains(batch.producer_id);
  aborting_.erase(batch.producer_id);
  return false;
}

}  // namespace asterism::kafka
