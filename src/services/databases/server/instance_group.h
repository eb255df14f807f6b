// The consensus group of the instance, as one node sees it.
#pragma once

#include "engine/cluster/member.h"
#include "front/groups/group_set.h"
#include "services/databases/state/store.h"

namespace asterism::databases {

inline constexpr FeatureLevel databases_feature_level = 18;
/// In backups and reports.
inline constexpr const char* instance_name = "main";

namespace method {
inline constexpr RpcMethod group = 1200, report = 1201, list = 1202, open_session = 1203, cancel = 1204,
                           tunnel_data = 1205, tunnel_close = 1206, tunnel_list = 1207;
}  // namespace method

class InstanceGroup {
 public:
  explicit InstanceGroup(Member& member);

  /// 0 until the first propose() or fetch() of any node, which creates the group.
  ShardId id() const { return groups_.id(number); }
  bool is_leader() const { return groups_.is_leader(number); }
  std::vector<NodeId> replicas() const;

  /// Errors: those of apply_command() and of GroupSet.
  Task<Result<Instance>> propose(uint64_t epoch, Command command, Duration limit);
  /// A linearizable read.
  Task<Result<Instance>> fetch(Duration limit);
  Task<std::vector<std::string>> verify(Instant deadline) { return groups_.verify(deadline); }

  // This node's replica has only what is committed, and may be stale. Both references are valid until a co_await, and
  // empty without a replica.
  bool has_replica() const { return groups_.machine(number) != nullptr; }
  const Instance& known() const;
  const OrderedMap& map() const;

  /// Woken when the replica has changed, and whenever anything changes for which this node's server may wait.
  WaitQueue changed;

 private:
  /// The set has a group for each possible instance. This version uses the first.
  static constexpr uint32_t number = 0, instances_max = 256;

  Member& member_;
  const InMemoryMap no_map_;
  GroupSet groups_;
};

}  // namespace asterism::databases
