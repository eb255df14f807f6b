// What operators set for the whole cluster while it runs. Kept in the metadata log (cluster_state.h).
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "engine/base/result.h"

namespace asterism {

struct ClusterSettings {
  static constexpr std::string_view strict_access_name = "strict_access";
  static constexpr uint32_t most_move_mib_per_second = 1'000'000;

  /// Of rows that each node fetches and sends to catch up with the shards that move to it, at most.
  uint32_t move_mib_per_second = 64;
  /// Nodes that are uneven for a while get other tokens by themselves.
  bool balancer = true;
  /// A machine's clock that differs from the majority's by more is not used (clock_watch.h).
  uint32_t clock_tolerance_seconds = 30;
  /// A sick node gives up leading where others can take over (verdict_watch.h). Otherwise it is only reported.
  bool step_aside = true;
  /// Metrics name queues and consumer groups also where clients must log in, although their page needs no login.
  bool names_in_metrics = false;
  /// A setting of earlier releases, which logs and snapshots have. It counts until AccessState::requires_grants().
  bool strict_access = false;

  /// Errors: not_found (no such setting), invalid_argument naming what it may be. Then nothing changes.
  Status set(std::string_view name, std::string_view value);
  /// All of them as set() takes them, but for strict_access.
  std::map<std::string, std::string> list() const;

  bool operator==(const ClusterSettings&) const = default;
};

}  // namespace asterism
