// Counts a group's requests, and finds the keys that get most of them, from a sample and in constant memory. Pure.
#pragma once

#include "engine/base/recent_rate.h"
#include "engine/group/activity.h"
#include "services/keys/commands/call_format.h"

namespace asterism::keys {

class HotKeys {
 public:
  void note(const Calls& calls, Instant now);
  group::Activity activity(Instant now) const;

 private:
  struct Candidate {
    Bytes name;
    RecentRate samples{};
  };

  void sample(BytesView request, Instant now);

  uint64_t requests_ = 0;
  RecentRate samples_;
  std::vector<Candidate> candidates_;
};

}  // namespace asterism::keys
