// Counts requests, and finds the keys that get most of them, from a sample and in constant memory. Pure.
#pragma once

#include <algorithm>
#include <optional>

#include "engine/base/hash.h"
#include "engine/base/recent_rate.h"
#include "engine/group/activity.h"

namespace asterism::group {

class KeySampler {
 public:
  static constexpr size_t name_bytes_max = 128;

  explicit KeySampler(uint64_t one_in) : one_in_(one_in) {}

  /// Counts a request, and returns whether to sample it; if so, the caller passes it to add(). A hash decides, because
  /// a fixed interval would always hit the same request of a client that sends its requests in a cycle.
  bool takes_next() { return xxh3(BytesView(), ++requests_) % one_in_ == 0; }

  void add(std::optional<BytesView> key, Instant now) {
    samples_.add(now, 1);
    if (!key) return;
    const BytesView name = key->substr(0, name_bytes_max);
    auto candidate = std::ranges::find(candidates_, name, &Candidate::name);
    if (candidate == candidates_.end()) {
      const auto rate = [&](const Candidate& each) { return each.samples.per_second(now); };
      if (candidates_.size() == candidates_max) candidates_.erase(std::ranges::min_element(candidates_, {}, rate));
      candidate = candidates_.insert(candidates_.end(), {Bytes(name)});
    }
    candidate->samples.add(now, 1);
    ++candidate->count;
  }

  Activity activity(Instant now) const {
    const double samples_per_s = samples_.per_second(now);
    Activity found{.requests_per_s = samples_per_s * static_cast<double>(one_in_)};
    // Too few samples cannot show which keys are hot.
    if (samples_per_s < 2) return found;
    for (const Candidate& each : candidates_)
      if (const double share = each.samples.per_second(now) / samples_per_s;
          share >= reported_share_min && each.count >= reported_count_min)
        found.hot_keys.push_back({each.name, share});
    std::ranges::sort(found.hot_keys, std::greater(), &Activity::HotKey::share);
    found.hot_keys.resize(std::min(found.hot_keys.size(), reported_keys_max));
    return found;
  }

 private:
  static constexpr size_t candidates_max = 32, reported_keys_max = 3;
  static constexpr double reported_share_min = 0.05;
  /// A key needs this many samples to be reported, because among few samples every key has a large share.
  static constexpr uint64_t reported_count_min = 4;

  struct Candidate {
    Bytes name;
    RecentRate samples{};
    uint64_t count = 0;
  };

  uint64_t one_in_;
  uint64_t requests_ = 0;
  RecentRate samples_;
  std::vector<Candidate> candidates_;
};

}  // namespace asterism::group
