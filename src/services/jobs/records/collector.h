// The map side: lines become records, which are combined, partitioned and sorted.
#pragma once

#include <memory>

#include "services/jobs/records/record_reader.h"
#include "services/jobs/records/runs.h"
#include "services/jobs/records/spec.h"
#include "services/jobs/records/totals.h"

namespace re2 {
class RE2;
}

namespace asterism::jobs {

/// Takes a mapper's output, or the input of a built-in job.
class Collector {
 public:
  struct Options {
    uint32_t partitions = 1;
    size_t buffer_bytes = 0;
    /// Of the job sort: the first order and key of each partition but the first.
    std::vector<Bytes> boundaries{};
    bool from_combiner = false;
  };

  Collector(std::shared_ptr<const Spec> spec, Options options);

  /// Removes lines from the front of `lines` until full(). Errors: too_large.
  Status take(BytesView& lines);
  /// For a job that reads_records(): takes them until full(). Returns whether the reader may have more.
  /// Errors: too_large, and those of the reader.
  Result<bool> take(RecordReader& reader);
  bool full() const;
  /// All that was taken. The caller drains it before the next take().
  SortBuffer& sorted();
  uint64_t records() const { return records_; }

 private:
  Status take_one(BytesView line);
  void take_words(BytesView line);
  Status take_record(const InputRecord& record, uint32_t input);
  BytesView joined_keys(const InputRecord& record);
  /// With the order in order_.
  Status add(BytesView key, BytesView value);
  uint32_t partition_of(BytesView key);

  std::shared_ptr<const Spec> spec_;
  Options options_;
  KeySplit split_;
  SortBuffer buffer_;
  TotalsByKey<uint64_t> counts_;
  TotalsByKey<Total> totals_;
  Bytes order_, key_scratch_, value_scratch_;
  uint64_t records_ = 0;
};

/// Appends the beginnings of the bytes by which the job sort orders these lines. They may begin within a record of
/// CSV, so what cannot be read is left out.
void sample_orders(const std::shared_ptr<const Spec>& spec, RecordReader::Origin origin, Bytes lines,
                   std::vector<Bytes>& orders);
/// Boundaries that divide such samples evenly among the partitions.
std::vector<Bytes> choose_boundaries(std::vector<Bytes> orders, uint32_t partitions);

/// Keeps the lines in which a regular expression matches. Its time is linear in their size.
class LineFilter {
 public:
  /// Errors: invalid_argument.
  static Result<LineFilter> make(const std::string& pattern);
  Bytes filter(BytesView lines) const;

 private:
  std::shared_ptr<const re2::RE2> expression_;
};

/// Splits each line, and joins key and value with `separator`, as Hadoop's text formats do.
Bytes rejoin_lines(BytesView lines, const KeySplit& split, BytesView separator);

}  // namespace asterism::jobs
