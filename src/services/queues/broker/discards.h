// Counts and logs the messages that this node has discarded, as a group's leader or for its clients.
#pragma once

#include <array>

#include "engine/base/metrics.h"
#include "engine/cluster/member.h"
#include "front/service/discard_counter.h"
#include "services/queues/store/discard.h"

namespace asterism::queues {

class Discards {
 public:
  /// The member must outlive it.
  explicit Discards(Member& member) : member_(member) {}

  /// `name` names the queue; for an unroutable message, the exchange or the missing queue. `vhost` is empty if unknown.
  void note(Discard reason, BytesView vhost, BytesView name, uint64_t messages = 1);
  void report(MetricsPage& page) const;

 private:
  Member& member_;
  std::array<DiscardCounter, std::to_underlying(Discard::undeliverable) + 1> counters_;
};

}  // namespace asterism::queues
