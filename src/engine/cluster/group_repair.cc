#include "engine/cluster/group_repair.h"

#include "engine/cluster/defects.h"
#include "engine/cluster/node_sets.h"
#include "engine/cluster/rpc_methods.h"
#include "engine/raft/host.h"
#include "engine/raft/quorum.h"
#include "engine/runtime/periodic.h"

namespace asterism {

constexpr Duration survey_limit = 1s;
/// Longer than a survey takes: see may_rebuild().
constexpr Duration look_for_damage_every = 1500ms;
constexpr Duration follow_leaders_every = 200ms, recover_again_after = 200ms;
/// A step reads about a MiB.
constexpr Duration scrub_step_every = 500ms, first_scrub_after = 5s, scrub_again_after = std::chrono::hours(24);

static Sleep until_next_look(const Member& member) {
  return sleep_until(next_multiple(member.ports.executor.now(), follow_leaders_every));
}

GroupRepair::GroupRepair(Member& member)
    : member_(member), self_(member.options.self), survey_(member), tasks_(member.ports.executor) {
  member.rpc.handle(rpc_method::group_recover, [this](RpcRequest request) -> Task<Result<Bytes>> {
    CO_TRY_STATUS(serve_recover(request.payload));
    co_return Bytes();
  });
}

void GroupRepair::start() {
  tasks_.spawn(scrub());
  tasks_.spawn(rebuild_damaged());
  tasks_.spawn(watch_disk());
}

// Groups that wait for an operator.

std::optional<StuckGroup> GroupRepair::judge(ShardId id, const Survey& troubled) const {
  const GroupInfo* group = member_.cluster.groups().find(id);
  if (group == nullptr && id != metadata_shard) return std::nullopt;
  StuckGroup stuck{.group = id};
  const std::vector<ReplicaState>& listed = troubled.groups.at(id);
  if (group != nullptr) stuck.survivors = member_.keeper.survivors_of(*group);
  if (group == nullptr)
    for (const auto& [node, info] : member_.cluster.nodes()) stuck.survivors.push_back(node);
  for (const ReplicaState& replica : listed)
    if (replica.runs && !contains(stuck.survivors, replica.node)) stuck.survivors.push_back(replica.node);
  std::vector<const ReplicaState*> replicas;
  for (NodeId node : stuck.survivors) {
    const ReplicaState* replica = troubled.find(id, node);
    // It does not answer, is well, or has not begun yet. A learner that is well has no more than it was sent.
    const bool copies = group != nullptr && !group->has_replica(node) && troubled.answered.contains(node);
    if (replica == nullptr && copies && std::ranges::any_of(listed, &ReplicaState::damaged)) continue;
    if (replica == nullptr || (!replica->runs && !replica->damaged)) return std::nullopt;
    replicas.push_back(replica);
  }
  const auto intact = [&](NodeId node) {
    const ReplicaState* replica = troubled.find(id, node);
    return replica != nullptr && replica->runs && !replica->recovering;
  };
  const auto is_damaged = [](const ReplicaState* replica) { return replica->damaged; };
  const auto is_whole = [&](const ReplicaState* replica) {
    return intact(replica->node) && !replica->damaged && replica->configuration.is_voter(replica->node);
  };
  if (std::ranges::any_of(replicas, is_damaged) && std::ranges::none_of(replicas, is_whole)) {
    stuck.reason = StuckGroup::Reason::all_damaged;
    for (const ReplicaState* replica : replicas)
      if (replica->damaged) stuck.lost.push_back(replica->node);
    return stuck;
  }
  if (std::ranges::any_of(replicas, &ReplicaState::has_leader)) return std::nullopt;
  const ReplicaState& longest = *std::ranges::max(replicas, {}, [](const ReplicaState* replica) {
    // Of equal logs, any may campaign.
    const bool knows_commit = replica->configuration == replica->committed_configuration;
    return std::tuple(replica->last_term, replica->last_index, knows_commit);
  });
  const raft::Configuration& latest = longest.configuration;
  const bool has_majority = raft::has_quorum(latest, intact);
  const bool loses_nothing = raft::has_all_committed(latest, longest.committed_configuration, intact);
  const bool elects = group != nullptr ? loses_nothing || longest.may_lose_entries
                                       : has_majority || (loses_nothing && raft::is_pair(latest));
  if (elects) return std::nullopt;
  for (NodeId node : latest.voters.empty() && group != nullptr ? group->replicas : latest.voters)
    if (!intact(node)) stuck.lost.push_back(node);
  return stuck;
}

Task<std::vector<StuckGroup>> GroupRepair::find_stuck(Instant deadline) {
  std::vector<StuckGroup> found;
  if (member_.options.defects.has(defect::hide_stuck_groups)) co_return found;
  const Survey troubled = co_await survey_.ask(GroupSurvey::Replicas::troubled, deadline);
  for (const auto& [id, replicas] : troubled.groups)
    if (auto stuck = judge(id, troubled)) found.push_back(std::move(*stuck));
  co_return found;
}

// Request, for each group: its id, u8 1 where damaged replicas begin anew, and the survivors with their number first.

Status GroupRepair::serve_recover(BytesView request) {
  ByteReader in(request);
  while (!in.at_end()) {
    const ShardId id{in.varint()};
    const bool begins_anew = in.u8() != 0;
    raft::Survivors survivors{.nodes = {}, .may_lose_entries = true};
    for (uint64_t count = in.varint(); count > 0 && !in.failed(); --count)
      survivors.nodes.push_back(NodeId{static_cast<uint32_t>(in.varint())});
    if (in.failed()) return fail(ErrorCode::corrupt, "a malformed request to recover groups");
    if (const GroupInfo* group = member_.cluster.groups().find(id)) survivors.known = {group->term};
    if (begins_anew && (member_.host.is_damaged(id) || member_.keeper.has_ended_as_damaged(id)))
      member_.keeper.begin_anew(id);
    member_.host.allow_election_among(id, std::move(survivors));
    if (member_.host.has_group(id) && member_.host.raft(id).role() == raft::Role::follower) member_.host.campaign(id);
  }
  return {};
}

Task<Status> GroupRepair::recover(std::vector<StuckGroup> groups, Instant deadline) {
  for (bool first = true; !groups.empty(); first = false) {
    std::map<NodeId, Bytes> requests;
    for (const StuckGroup& stuck : groups) {
      for (NodeId node : stuck.survivors) {
        ByteWriter out(requests[node]);
        out.varint(stuck.group.value);
        out.u8(first && stuck.reason == StuckGroup::Reason::all_damaged ? 1 : 0);
        out.varint(stuck.survivors.size());
        for (NodeId survivor : stuck.survivors) out.varint(survivor.value);
      }
    }
    for (auto& [node, request] : requests) {
      CO_TRY(std::ignore, co_await member_.rpc.call(node, rpc_method::group_recover, std::move(request), deadline));
    }
    co_await sleep_for(recover_again_after);
    const Survey leading = co_await survey_.ask(GroupSurvey::Replicas::leading, deadline);
    std::erase_if(groups, [&](const StuckGroup& stuck) { return leading.groups.contains(stuck.group); });
    if (!groups.empty() && member_.ports.executor.now() >= deadline)
      co_return fail(ErrorCode::timeout, "{} groups have not elected a leader", groups.size());
  }
  co_return Status();
}

// Damaged replicas.

Task<void> GroupRepair::scrub() {
  co_await sleep_for(first_scrub_after);
  while (true) {
    std::vector<ShardId> groups;
    for (const auto& [id, group] : member_.cluster.groups().all())
      if (member_.host.kept_log(id) != nullptr) groups.push_back(id);
    // A node that restarts more often than a round takes must not read the same groups each time.
    if (!groups.empty())
      std::ranges::rotate(groups, groups.begin() + static_cast<ptrdiff_t>(member_.ports.random.below(groups.size())));
    for (ShardId id : groups) {
      for (group::LogIndex next{1}; next;) {
        group::KeptLog* kept = member_.host.kept_log(id);
        if (kept == nullptr || kept->damage() || member_.host.stopped()) break;
        OneShot<group::LogIndex> read;
        kept->scrub(next, read.callback());
        next = (co_await read.receive()).value_or(group::LogIndex{});
        if (next) co_await sleep_for(scrub_step_every);
      }
    }
    co_await sleep_for(scrub_again_after);
  }
}

/// A replica that begins anew is lost until it has caught up, so all others must run, and one of them must be whole.
/// Of several damaged ones the lowest id goes first. One that finds damage while another has just decided to go sees
/// that in its second look.
bool GroupRepair::may_rebuild(ShardId id, const Survey& troubled) const {
  const GroupInfo* group = member_.cluster.groups().find(id);
  if (group == nullptr) return false;
  bool one_is_whole = false;
  for (NodeId node : group->replicas) {
    if (node == self_) continue;
    if (!troubled.answered.contains(node)) return false;
    const ReplicaState* other = troubled.find(id, node);
    one_is_whole |= other == nullptr;
    if (other != nullptr && (!other->has_leader || other->recovering || node < self_)) return false;
  }
  return one_is_whole && !member_.host.is_leader(id);
}

Task<void> GroupRepair::rebuild_damaged() {
  std::set<ShardId> seen_once;
  while (true) {
    co_await sleep_for(look_for_damage_every);
    const std::set<ShardId> before = std::exchange(seen_once, {});
    if (member_.host.damaged_groups().empty()) continue;
    const Survey troubled =
        co_await survey_.ask(GroupSurvey::Replicas::troubled, member_.ports.executor.now() + survey_limit);
    for (ShardId id : member_.host.damaged_groups()) {
      if (!may_rebuild(id, troubled) || member_.host.stopped()) continue;
      if (before.contains(id))
        member_.keeper.begin_anew(id);
      else
        seen_once.insert(id);
    }
  }
}

// A full disk.

Task<void> GroupRepair::watch_disk() {
  DiskReserve& reserve = member_.log_files.reserve();
  for (bool was_low = false; !member_.host.stopped(); co_await until_next_look(member_)) {
    const bool low = reserve.is_in_use() && reserve.level() != DiskReserve::Level::untouched;
    member_.host.set_low_on_disk(low);
    if (low == std::exchange(was_low, low)) continue;
    if (low)
      member_.options.log.error("the disk is full: records are refused until more than {} MiB are free",
                                reserve.bytes() >> 20);
    else
      member_.options.log.info("the disk has room for records again");
  }
  co_await follow_leaders();
}

/// A stopped host's groups and metadata stand still, while clients go on asking it who leads. It serves the reads of a
/// group that it led as long as the others cannot elect a leader.
Task<void> GroupRepair::follow_leaders() {
  while (true) {
    const Survey leading =
        co_await survey_.ask(GroupSurvey::Replicas::leading, member_.ports.executor.now() + survey_limit);
    const auto votes = [&](NodeId node) { return leading.answered.contains(node); };
    for (const auto& [id, group] : member_.cluster.groups().all()) {
      if (const auto found = leading.groups.find(id); found != leading.groups.end()) {
        const ReplicaState& latest = *std::ranges::max_element(found->second, {}, &ReplicaState::term);
        member_.host.note_leader(id, {latest.node, latest.term});
      } else if (member_.host.has_group(id)) {
        const raft::Raft& raft = member_.host.raft(id);
        const bool serves = raft.role() == raft::Role::leader && !raft::has_quorum(raft.configuration(), votes);
        member_.host.note_leader(id, {serves ? self_ : NodeId{}, raft.term()});
      }
    }
    co_await until_next_look(member_);
  }
}

}  // namespace asterism
