// What a partition remembers of idempotent producers, so that nothing they send again is stored twice. Pure.
#pragma once

#include <deque>
#include <map>
#include <vector>

#include "messaging/records/record_batch.h"

namespace asterism::messaging {

class Producers {
 public:
  /// As many of a partition; those that wrote longest ago are forgotten beyond it.
  static constexpr size_t most = 10'000;

  enum class Verdict : uint8_t { next, repeated, out_of_order, old_epoch };
  struct Check {
    Verdict verdict = Verdict::next;
    uint64_t offset = 0;  // of the first record, where it is repeated
  };
  /// Checks the batch's sequence against its producer's latest five batches. Of one that is not known anything is the
  /// next.
  Check check(const kafka::RecordBatch& batch) const;
  bool knows(int64_t producer) const { return producers_.contains(producer); }
  /// The batch was stored with this offset. Others than those of idempotent producers are ignored.
  void add(const kafka::RecordBatch& batch, uint64_t offset);
  /// Takes over what another one knows of a producer.
  void copy(int64_t producer, const Producers& from);
  /// Adds the batches of an earlier state that lie before all that it knows of their producers.
  void add_earlier(const Producers& earlier);
  /// Forgets the producer where this batch is its latest.
  void forget(const kafka::RecordBatch& batch);
  void clear() { producers_.clear(); }

  struct Latest {
    int64_t producer = 0;
    int16_t epoch = 0;
    int32_t sequence = 0;  // of its latest record
  };
  std::vector<Latest> latest() const;

  void encode(ByteWriter& out) const;
  /// Errors: corrupt.
  Status decode(ByteReader& in);

 private:
  struct Batch {
    int32_t first = 0, last = 0;  // sequence numbers
    uint64_t offset = 0;
  };
  struct Producer {
    int16_t epoch = 0;
    std::deque<Batch> latest;  // never empty
  };
  std::map<int64_t, Producer> producers_;
};

}  // namespace asterism::messaging
