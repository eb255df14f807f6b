// Decides when a side of a stretched cluster goes out, and when it is back. Pure.
#pragma once

#include <optional>

#include "engine/base/time.h"
#include "engine/cluster/cluster_state.h"

namespace asterism {

/// A node creates a new judge whenever it becomes the leader of the metadata log.
class StretchJudge {
 public:
  /// A side goes out when some group has had no live replica there for this long.
  static constexpr Duration out_after = 3s;
  /// A side is filled again once all its machines have been up for `back_after`, or enough for `partly_back_after`.
  static constexpr Duration back_after = 2s, partly_back_after = 20s;
  /// The least time for refilling a side; only then may the other side go out. It outlasts any permission to elect
  /// without the returning side (GroupKeeper): 5 s for the barrier, and 2.4 s at Raft's highest pace.
  static constexpr Duration filling_lasts = 10s;

  /// `reinforce_after`: when a side has been out for this long, the groups get a third replica on the other side.
  explicit StretchJudge(Duration reinforce_after) : reinforce_after_(reinforce_after) {}

  /// Returns the step that is due, if any. Before a step to `whole`, the caller must wait for all data outside groups.
  std::optional<StretchStep> look(const ClusterState& cluster, const ClusterState::NodeTest& is_up, Instant now);

 private:
  const Duration reinforce_after_;
  std::optional<StretchStep> pending_;
  Instant pending_since_;
};

}  // namespace asterism
