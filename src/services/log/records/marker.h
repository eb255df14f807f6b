// The batches that end transactions, and how a reader skips what was aborted.
#pragma once

#include <set>

#include "services/log/records/record_batch.h"

namespace asterism::kafka {

/// Ends the open transaction of a producer in one partition.
struct Marker {
  int64_t producer = no_producer;
  int16_t epoch = 0;  // that the producer has from now on
  bool commits = false;
  /// Of the transaction: it rises, so that a repeated marker cannot end a later one. 0 in an operator's marker.
  int64_t number = 0;
};

/// What a transactional producer sends.
Bytes write_transactional_batch(const std::vector<Record>& records, int64_t producer, int16_t epoch, int32_t sequence);
/// A control batch as Kafka has it, with the number behind the record's value.
Bytes write_marker(const Marker& marker, int64_t timestamp_ms);
/// Errors: corrupt.
Result<Marker> read_marker(BytesView batch);

/// A marker of no producer in the place of this one. Librdkafka's position passes a marker, but no empty batch.
Bytes neutral_marker(const RecordBatch& header);

struct AbortedTransaction {
  int64_t producer_id = 0, first_offset = 0;
  void fields(auto& io) { io(producer_id, first_offset); }
};

/// Tells which batches of one fetch have committed records.
class CommittedBatches {
 public:
  /// All that overlap the batches, and none whose marker lies before them.
  explicit CommittedBatches(std::vector<AbortedTransaction> aborted);
  /// Must get every batch, in order.
  bool includes(const RecordBatch& batch);

 private:
  std::vector<AbortedTransaction> later_;  // the next one last
  std::set<int64_t> aborting_;             // producers
};

}  // namespace asterism::kafka
