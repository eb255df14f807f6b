// Ways out for consensus groups with damaged or lost replicas (docs/internals/disk-failures.md).
#pragma once

#include "engine/cluster/group_survey.h"

namespace asterism {

/// A group that only an operator can help, because going on may lose committed entries.
struct StuckGroup {
  enum class Reason : uint8_t {
    too_few_intact,  // it has no leader, and the intact replicas may lack committed entries
    all_damaged,     // some of its entries cannot be read, and no replica has them
  };
  ShardId group;
  Reason reason = Reason::too_few_intact;
  std::vector<NodeId> survivors{};
  std::vector<NodeId> lost{};  // dead, recovering or damaged
};

/// Scrubs kept logs, rebuilds damaged replicas from intact ones, and keeps a stopped host informed of the leaders.
/// Used by one core.
class GroupRepair {
 public:
  /// Registers its RPC handlers. The member must outlive it.
  explicit GroupRepair(Member& member);
  void start();
  void stop() { tasks_.cancel(); }

  /// Leaves out groups with a replica that is merely down.
  Task<std::vector<StuckGroup>> find_stuck(Instant deadline);
  /// Has each go on from its best survivor, and completes when all have leaders. Errors: timeout, and those of RPC.
  Task<Status> recover(std::vector<StuckGroup> groups, Instant deadline);

 private:
  std::optional<StuckGroup> judge(ShardId id, const Survey& troubled) const;
  Status serve_recover(BytesView request);
  Task<void> scrub();
  Task<void> rebuild_damaged();
  bool may_rebuild(ShardId id, const Survey& troubled) const;
  Task<void> watch_disk();
  Task<void> follow_leaders();

  Member& member_;
  const NodeId self_;
  GroupSurvey survey_;
  TaskGroup tasks_;
};

}  // namespace asterism
