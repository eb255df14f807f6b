#include "services/streams/flow/flows.h"

#include "engine/group/stored_map_key.h"

namespace asterism::streams {

static constexpr Duration proposal_limit = 10s;

Flows::Flows(const ServiceContext& of)
    : context(of),
      groups(context.member,
             {.name = "flows",
              .folder = "streams",
              .groups = first_flows,
              .rpc_method = flow_groups_rpc,
              .further = flow_count - first_flows},
             [this](const GroupMachine::Context& group) {
               return std::make_shared<FlowMachine>(group, [this, flow = group.number] {
                 room.note_change();
                 ++changes_seen[flow];
                 changes[flow].wake_all();
                 on_change(flow);
               });
             }) {}

const FlowMachine* Flows::replica(uint32_t flow) const {
  return static_cast<const FlowMachine*>(groups.machine(flow).get());
}

std::shared_ptr<FlowSnapshot> Flows::snapshot(uint32_t flow) const {
  return std::make_shared<FlowSnapshot>(context.member.state(), groups.id(flow), *groups.machine(flow)->stored_map(),
                                        replica(flow)->head().version());
}

uint64_t Flows::disk_bytes(uint32_t flow, BytesView from, BytesView to) const {
  const uint32_t generation = ByteReader(groups.machine(flow)->stored_map()->name()).u32_be();
  const Bytes prefix = group::stored_key(groups.id(flow), generation, group::entry_kind, group_set::service_prefix);
  return context.member.state().map().file_bytes_between(Bytes(prefix).append(from), Bytes(prefix).append(to));
}

NodeId Flows::leader(uint32_t flow) const {
  const ShardId id = groups.id(flow);
  const GroupInfo* group = id == ShardId() ? nullptr : context.member.cluster.groups().find(id);
  return group == nullptr ? NodeId() : context.member.live_leader(*group);
}

uint32_t Flows::usable_count() const {
  const ClusterState& cluster = context.member.cluster;
  return std::min(group_set::Splits{.roots = first_flows}.count_for(cluster.nodes().size()), flow_count);
}

Task<Status> Flows::create(uint32_t flow) {
  if (groups.id(flow) == ShardId())
    CO_TRY_STATUS(co_await groups.query(flow, {}, context.executor.now() + proposal_limit));
  co_return Status();
}

Task<Status> Flows::propose(uint32_t flow, const proto::Command& command) {
  CO_TRY_STATUS(co_await groups.propose(flow, command.SerializeAsString(), context.executor.now() + proposal_limit));
  co_return Status();
}

}  // namespace asterism::streams
