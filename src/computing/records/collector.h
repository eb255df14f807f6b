// The map side: lines become records, which are combined, partitioned and sorted.
#pragma once

#include <memory>

#include "computing/records/runs.h"
#include "computing/records/spec.h"
#include "computing/records/totals.h"

namespace re2 {
class RE2;
}

namespace asterism::computing {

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

  /// Removes lines from the front of `lines` until full(). `input`: their place among the job's inputs.
  /// Errors: invalid_argument, too_large.
  Status take(BytesView& lines, uint32_t input);
  bool full() const;
  /// All that was taken. The caller drains it before the next take().
  SortBuffer& sorted();
  uint64_t records() const { return records_; }

 private:
  Status take_one(BytesView line, uint32_t input);
  void take_words(BytesView line);
  Status take_keyed(BytesView line, uint32_t input);
  Status add(BytesView key, BytesView value);
  uint32_t partition_of(BytesView key);

  std::shared_ptr<const Spec> spec_;
  Options options_;
  KeySplit split_;
  SortBuffer buffer_;
  TotalsByKey totals_;
  Bytes order_, key_scratch_, value_scratch_;
  uint64_t records_ = 0;
};

/// Boundaries that divide these lines evenly among the partitions of the job sort.
std::vector<Bytes> choose_boundaries(const Spec& spec, BytesView lines, uint32_t partitions);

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

}  // namespace asterism::computing
