// What a Liveness has of the nodes that it pings, and of gossip. Internal to its sources.
#pragma once

#include <set>

#include "engine/cluster/liveness.h"
#include "engine/cluster/rumours.h"
#include "engine/runtime/channel.h"

namespace asterism {

struct Liveness::Pinged {
  bool is_new = true;      // its first ping is under way
  bool is_unknown = true;  // and no rumour has said how it is
  uint32_t silent_pings = 0;
  Instant heard_at{0};

  // The numbers of the last changes that it has of this node's rumours, and this node of its own in that life.
  uint64_t sent = 0, received = 0, life = 0;
  /// While it seems down here and rumours say that it is up: when to say so again.
  std::optional<Instant> accuse_at;
  Duration accuse_pause{0};

  std::optional<Instant> next_ping;  // while none is under way
  WaitQueue due;
  Timer timer;
  TaskGroup tasks;

  explicit Pinged(Executor& executor) : timer(executor), tasks(executor) {}
  void ping_at(Instant when) {
    next_ping = when;
    timer.arm(when, [this] { due.wake_all(); });
  }
};

struct Liveness::Gossip {
  /// Rumours that arrive within this time travel on together.
  static constexpr Duration spread_after = 10ms;

  bool is_used = false;
  /// Names the numbering of `rumours`: it differs after a restart, and after they were forgotten.
  uint64_t life = 0;
  Rumours rumours;
  std::set<NodeId> neighbours;
  bool must_choose = false;
  std::map<NodeId, Instant> suspects;  // count as down from then on, unless they object
  std::set<NodeId> doubts;             // a call or a connection contradicts what is believed of them
  NodeId swept;                        // the last one that was tried of those that are down
  bool most_are_down = false;
  uint64_t silent_rounds = 0;  // since rumours, or none, came from any node
  std::optional<Instant> called_at;
  /// Also without gossip: until then large data may fill the queue of a link, which delays or drops pings.
  Instant congested_until{0};
};

}  // namespace asterism
