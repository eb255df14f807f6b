#include "engine/cluster/group_load.h"

#include "engine/cluster/metadata.pb.h"
#include "engine/cluster/rpc_methods.h"
#include "engine/raft/host.h"

namespace asterism {

namespace {

/// A group that takes less is left out, so that an idle cluster's answers are empty.
constexpr double reported_load_min = 1e-5;

Bytes own_loads(const Member& member) {
  meta::GroupLoads answer;
  member.host.visit_led([&](ShardId id, double load, const group::StateMachine& machine) {
    if (id == metadata_shard || load < reported_load_min) return;
    meta::GroupLoads::Load& each = *answer.add_groups();
    each.set_group(id.value);
    each.set_load(load);
    const group::Activity activity = machine.activity();
    each.set_requests_per_s(activity.requests_per_s);
    for (const group::Activity::HotKey& key : activity.hot_keys) {
      each.add_key_names(key.name);
      each.add_key_shares(key.share);
    }
  });
  return answer.SerializeAsString();
}

Task<void> ask_loads(Member& member, NodeId node, Instant deadline, LoadSurvey& survey) {
  Result<Bytes> bytes = fail(ErrorCode::unavailable, "it is down");
  if (member.liveness.up(node)) bytes = co_await member.rpc.call(node, rpc_method::group_loads, {}, deadline);
  meta::GroupLoads answer;
  if (!bytes || !answer.ParseFromString(*bytes)) survey.is_complete = false;
  for (const meta::GroupLoads::Load& each : answer.groups()) {
    const ShardId id{each.group()};
    survey.loads[id] = each.load();
    if (each.requests_per_s() == 0) continue;
    group::Activity& activity = survey.activities[id] = {.requests_per_s = each.requests_per_s()};
    for (int i = 0; i < std::min(each.key_names_size(), each.key_shares_size()); ++i)
      activity.hot_keys.push_back({each.key_names(i), each.key_shares(i)});
  }
}

}  // namespace

void answer_load_surveys(Member& member) {
  member.rpc.handle(rpc_method::group_loads,
                    [&member](RpcRequest) -> Task<Result<Bytes>> { co_return own_loads(member); });
}

Task<LoadSurvey> survey_loads(Member& member, Instant deadline) {
  LoadSurvey survey;
  TaskGroup asking(member.ports.executor);
  for (const auto& [id, node] : member.cluster.nodes()) asking.spawn(ask_loads(member, id, deadline, survey));
  co_await asking.join();
  co_return survey;
}

}  // namespace asterism
