// Finds the ranges of a store that are dense with tombstones, from a sample of the deleted keys. Pure.
#pragma once

#include "engine/storage/key_value_store.h"

namespace asterism {

class DeletedRanges {
 public:
  using Range = KeyValueStore::Range;
  /// As KeyValueStore::file_bytes_between().
  using BytesBetween = std::function<uint64_t(BytesView from, BytesView to)>;

  /// A compaction is worth rewriting so many bytes for each tombstone.
  static constexpr uint64_t rewritten_bytes_per_deletion = 2 << 10;
  /// Ranges that are closer are compacted together, since the file between them would be written twice.
  static constexpr uint64_t joined_gap_bytes_max = 64 << 20;

  void note(BytesView key) {
    if (++unsampled_ >= stride_) sample(key);
  }
  /// Whether take() may find anything.
  bool has_many() const { return samples_.size() >= samples_least; }
  /// The dense ranges, in order. It forgets the deletions so far.
  std::vector<Range> take(const BytesBetween& bytes_between);

  /// Sorts ranges that do not overlap, and joins those that are close.
  static std::vector<Range> joined(std::vector<Range> ranges, const BytesBetween& bytes_between);

 private:
  static constexpr uint64_t stride_least = 256;
  static constexpr size_t samples_least = 2, samples_max = 512, sample_bytes_max = 256;

  void sample(BytesView key);

  uint64_t stride_ = stride_least, unsampled_ = 0;
  std::vector<Bytes> samples_;
};

}  // namespace asterism
