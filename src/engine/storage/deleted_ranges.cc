#include "engine/storage/deleted_ranges.h"

#include <algorithm>

namespace asterism {

void DeletedRanges::sample(BytesView key) {
  unsampled_ = 0;
  samples_.emplace_back(key.substr(0, sample_bytes_max));
  if (samples_.size() < samples_max) return;
  std::ranges::sort(samples_);
  // The first and the last one stay.
  for (size_t kept = 1; kept < samples_max / 2; ++kept) samples_[kept] = std::move(samples_[2 * kept + 1]);
  samples_.resize(samples_max / 2);
  stride_ *= 2;
}

std::vector<DeletedRanges::Range> DeletedRanges::take(const BytesBetween& bytes_between) {
  std::vector<Bytes> samples = std::exchange(samples_, {});
  const uint64_t dense_bytes_max = std::exchange(stride_, stride_least) * rewritten_bytes_per_deletion;
  std::ranges::sort(samples);
  std::vector<Range> dense;
  for (size_t i = 1; i < samples.size(); ++i)
    if (bytes_between(samples[i - 1], samples[i]) <= dense_bytes_max)
      dense.push_back({.first = samples[i - 1], .last = samples[i]});
  return joined(std::move(dense), bytes_between);
}

std::vector<DeletedRanges::Range> DeletedRanges::joined(std::vector<Range> ranges, const BytesBetween& bytes_between) {
  std::ranges::sort(ranges, {}, [](const Range& range) { return std::tie(range.first, range.last); });
  std::vector<Range> all;
  for (Range& range : ranges) {
    if (!all.empty() && bytes_between(all.back().last, range.first) <= joined_gap_bytes_max)
      all.back().last = std::move(range.last);
    else
      all.push_back(std::move(range));
  }
  return all;
}

}  // namespace asterism
