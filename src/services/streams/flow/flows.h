// The groups of all flows, and what the parts of a node that work on them share.
#pragma once

#include "engine/group/frozen_map.h"
#include "front/groups/disk_room.h"
#include "front/groups/group_set.h"
#include "front/groups/group_set_format.h"
#include "front/service/service.h"
#include "services/streams/catalog/section.h"
#include "services/streams/flow/machine.h"
#include "services/streams/types/error.h"

namespace asterism::streams {

/// For a write whose statement_timeout has passed before a step took it.
inline SqlError write_timed_out() { return {sqlstate::query_canceled, "canceling statement due to statement timeout"}; }

inline constexpr RpcMethod flow_groups_rpc = 1000, flow_leader_rpc = 1001;

/// A flow's map at one version. One thread at a time may read it.
struct FlowSnapshot {
  FlowSnapshot(const StateStore& store, ShardId group, group::StoredMap& stored, uint64_t at_version)
      : frozen(store, group, stored), version(at_version) {}

  group::FrozenMap frozen;  // its status() tells whether all reads have succeeded
  const PrefixedMap map{frozen, Bytes(group_set::service_prefix)};
  const uint64_t version;
};

/// Made before the metadata log is replayed. Used by one core.
class Flows {
 public:
  /// The context must outlive it.
  explicit Flows(const ServiceContext& context);

  /// Null if this node has none. It must not be used after a co_await.
  const FlowMachine* replica(uint32_t flow) const;
  /// Of replica(), which must exist.
  std::shared_ptr<FlowSnapshot> snapshot(uint32_t flow) const;
  /// An estimate, which lacks the latest changes.
  uint64_t disk_bytes(uint32_t flow, BytesView from, BytesView to) const;
  /// 0 if this node knows none that is up.
  NodeId leader(uint32_t flow) const;
  /// New views choose among so many flows.
  uint32_t usable_count() const;

  /// Creates the flow's group, if it has none.
  Task<Status> create(uint32_t flow);
  /// Errors: those of GroupSet::propose() and FlowMachine.
  Task<Status> propose(uint32_t flow, const proto::Command& command);

  const ServiceContext& context;
  CatalogSection catalog{context.member};
  DiskRoom room{context.member};
  /// By flow: woken when this node's replica changes.
  std::array<WaitQueue, flow_count> changes;
  std::array<uint64_t, flow_count> changes_seen{};
  /// Called at the same times. It must not read the replica.
  std::function<void(uint32_t flow)> on_change = [](uint32_t) {};
  /// Appends the outbox's entries from state.next_entry() on to the view's Iceberg table, unless it has them. It counts
  /// the rows that the table cannot have in the state. The view and the state must outlive the task.
  std::function<Task<SqlStatus>(const Entry& view, std::vector<proto::Outgoing>, proto::SinkState&)> write_to_iceberg;
  GroupSet groups;
};

}  // namespace asterism::streams
