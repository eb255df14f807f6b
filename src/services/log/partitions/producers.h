// What a partition remembers of producers: nothing they send again is stored twice, and their transactions are open
// from their first batch to their marker. Pure.
#pragma once

#include <deque>
#include <map>
#include <vector>

#include "services/log/records/marker.h"

namespace asterism::log {

/// What allows a batch into a partition: the word of a transaction's coordinator that the partition is part of it, or
/// that of WriterFences.
struct Admission {
  int64_t number = 0;              // of the transaction; 0: the coordinator was not asked
  bool restarts_sequence = false;  // the producer begins each transaction with sequence number 0
  uint64_t term = 0;               // the only term of the leader in which the batch may be appended; 0: any
};

class Producers {
 public:
  /// As many of a partition; beyond it, those without an open transaction that wrote longest ago are forgotten.
  static constexpr size_t most = 10'000;
  static constexpr size_t open_transactions_max = most / 2;

  enum class Verdict : uint8_t {
    next,
    repeated,
    out_of_order,
    old_epoch,
    not_admitted,  // it would open a transaction that no marker may ever end
    outside_transaction,
  };
  struct Check {
    Verdict verdict = Verdict::next;
    uint64_t offset = 0;  // where it is repeated: the first copy is stored once this offset is
  };
  /// Checks the batch's sequence against its producer's latest five batches. Of one that is not known anything is the
  /// next. For a marker, `admission` has its number.
  Check check(const kafka::RecordBatch& batch, Admission admission = {}) const;
  bool knows(int64_t producer) const { return producers_.contains(producer); }
  bool has_written_from(int64_t id, uint64_t offset) const {
    return knows(id) && producers_.at(id).last_offset >= offset;
  }
  /// The number of the producer's latest marker; 0 if none is known.
  int64_t latest_marker(int64_t producer) const { return knows(producer) ? producers_.at(producer).ended : 0; }
  bool has_open_transaction(int64_t producer, int16_t epoch) const;
  /// The batch was stored with this offset. Others than those of idempotent producers are ignored.
  void add(const kafka::RecordBatch& batch, uint64_t offset);
  /// The marker was stored with this offset. Returns the first offset of the transaction, if it has records here.
  std::optional<uint64_t> add(const kafka::Marker& marker, uint64_t offset);
  /// Takes over what another one knows of a producer.
  void copy(int64_t producer, const Producers& from);
  /// Adds what an earlier state knows of the time before all that this one knows of the same producers.
  void add_earlier(const Producers& earlier);
  /// Forgets the producer where its latest batch or marker has this offset.
  void forget(int64_t producer, uint64_t offset);
  void clear() { *this = {}; }

  /// Their producers, by their first offsets.
  const std::map<uint64_t, int64_t>& open_transactions() const { return open_; }
  struct Latest {
    int64_t producer = 0;
    int16_t epoch = 0;
    int32_t sequence = -1;  // of its latest record in this epoch
    int64_t timestamp_ms = -1;
    std::optional<uint64_t> open_since{};
  };
  std::vector<Latest> latest() const;

  void encode(ByteWriter& out) const;
  /// Errors: corrupt.
  Status decode(ByteReader& in);
  /// Whether encode() leaves something out, which the next two functions add.
  bool has_transactions() const;
  void encode_transactions(ByteWriter& out) const;
  /// After decode(). Errors: corrupt.
  Status decode_transactions(ByteReader& in);

 private:
  struct Batch {
    int32_t first = 0, last = 0;  // sequence numbers
    uint64_t offset = 0;
  };
  struct Producer {
    int16_t epoch = 0;
    std::deque<Batch> latest;  // empty where a marker has begun the epoch
    uint64_t last_offset = 0;  // of its latest batch or marker
    int64_t timestamp_ms = -1;
    std::optional<uint64_t> open_since;
    int64_t ended = 0;  // the highest number of its markers

    bool is_transactional() const { return open_since || ended != 0 || latest.empty(); }
  };

  static Check check_sequence(const Producer* producer, const kafka::RecordBatch& batch, bool from_zero);
  Producer& note(int64_t id, int16_t epoch, uint64_t offset);

  std::map<int64_t, Producer> producers_;
  std::map<uint64_t, int64_t> open_;
};

}  // namespace asterism::log
