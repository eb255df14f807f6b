#include "cluster/group_keeper.h"
#include "cluster/node_sets.h"

#include <algorithm>

namespace asterism {

namespace {

constexpr Duration look_again_after = 100ms;  // while groups move, or something could not be told
constexpr Duration time_to_tell = 5s;
constexpr uint64_t entries_behind = 100;

std::vector<NodeId> sorted(std::vector<NodeId> nodes) {
  std::ranges::sort(nodes);
  return nodes;
}

/// The target of a cancelled move may be a voter already, and the group needs it until it has moved back.
bool keeps_copy(const GroupInfo* group, NodeId node) {
  return group != nullptr && (group->holds(node) || group->moving());
}

}  // namespace

GroupKeeper::GroupKeeper(NodeId self, Executor& executor, MetadataService& metadata, const ClusterState& cluster,
                         raft::Host& host, const Liveness& liveness, Log log, Defects defects)
    : self_(self),
      executor_(executor),
      metadata_(metadata),
      cluster_(cluster),
      host_(host),
      liveness_(liveness),
      log_(std::move(log)),
      defects_(defects),
      tasks_(executor) {}

void GroupKeeper::start() {
  metadata_changed_ = leaders_changed_ = true;
  metadata_.state().on_change([this] {
    metadata_changed_ = true;
    news_.wake_all();
  });
  host_.on_change([this](ShardId) {
    leaders_changed_ = true;
    news_.wake_all();
  });
  host_.on_damage([this](ShardId group) {
    damaged_.insert(group);
    news_.wake_all();
  });
  tasks_.spawn(learn_past());
  tasks_.spawn(run());
}

Task<void> GroupKeeper::learn_past() {
  if (!defects_.has(defect::end_unknown_groups)) co_await metadata_.know_past();
  started_at_ = metadata_.applied_index();
  for (ShardId id : host_.unclaimed_groups()) {
    const GroupInfo* group = cluster_.groups().find(id);
    if (!keeps_copy(group, self_))
      host_.remove_group(id);
    else if (!group->holds(self_))
      begin(*group);
  }
  for (const auto& [kind, machines] : machines_)
    if (machines.remove_ended) machines.remove_ended();
  metadata_changed_ = true;
  news_.wake_all();
}

Task<void> GroupKeeper::run() {
  while (true) {
    while (!metadata_changed_ && !leaders_changed_ && !moving_ && damaged_.empty()) co_await news_.wait();
    replace_damaged();
    if (std::exchange(metadata_changed_, false)) begin_and_end();
    leaders_changed_ = false;
    co_await look_at_led();
    co_await revive_groups();
    if (moving_) co_await sleep_for(look_again_after);
  }
}

const GroupKeeper::Machines* GroupKeeper::machines_of(const GroupInfo& group) const {
  auto it = machines_.find(group.scope.substr(0, group.scope.find('/')));
  return it == machines_.end() ? nullptr : &it->second;
}

void GroupKeeper::begin_and_end() {
  const bool knows_past = started_at_ != UINT64_MAX;
  for (auto it = open_.begin(); it != open_.end();) {
    const GroupInfo* group = cluster_.groups().find(it->first);
    if (!knows_past || keeps_copy(group, self_)) {
      ++it;
      continue;
    }
    host_.remove_group(it->first);
    it->second->close(it->first);
    it = open_.erase(it);
  }
  for (const auto& [id, group] : cluster_.groups().all())
    if (group.holds(self_) && !open_.contains(id)) begin(group);
}

void GroupKeeper::begin(const GroupInfo& group) {
  const Machines* machines = machines_of(group);
  if (machines == nullptr || host_.stopped()) return;
  raft::Configuration first;  // a group that moves here brings its own configuration
  if (group.has_replica(self_)) {
    first.voters = sorted(group.replicas);
    first.priorities = {{group.replicas.front(), 1}};
  }
  using Past = raft::Host::Past;
  Past past = group.made > started_at_ || group.replicas.size() == 1 ? Past::none : Past::unknown;
  if (damaged_.erase(group.id) > 0) past = Past::lost;
  Status added = host_.add_group(group.id, std::move(first), machines->open(group), past);
  if (!added) return log_.error("group {} of {} does not start: {}", group.id, group.scope, added.error().to_string());
  open_[group.id] = machines;
  const bool alone = group.replicas.size() == 1 && !group.moving();
  if ((group.made > started_at_ || alone) && group.replicas.front() == self_) host_.campaign(group.id);
}

/// Recreates damaged groups that other members still have. A sole copy is left for the operator.
void GroupKeeper::replace_damaged() {
  for (ShardId id : std::set<ShardId>(damaged_)) {
    const GroupInfo* group = cluster_.groups().find(id);
    const auto open = open_.find(id);
    if (group == nullptr || open == open_.end() || group->replicas.size() < 2) {
      damaged_.erase(id);
      continue;
    }
    host_.remove_group(id);
    open->second->close(id);
    open_.erase(open);
    begin(*group);
  }
}

/// Every new voter must have caught up, and so must a majority of all. A voter that stays may be down, and so may one
/// that a cancelled change returns to.
bool GroupKeeper::may_become_voters(const raft::Raft& raft, const std::vector<NodeId>& wanted) const {
  if (defects_.has(defect::promote_early)) return true;
  const auto peers = raft.progress();
  const bool goes_back = cluster_.change() && cluster_.change()->cancelled;
  size_t caught_up = 0;
  for (NodeId node : wanted) {
    const auto peer = std::ranges::find(peers, node, &raft::Raft::PeerStatus::node);
    const bool up = liveness_.up(node);
    if (up && peer != peers.end() && !peer->recovering && peer->match.value > 0 &&
        peer->match + entries_behind >= raft.last_index())
      ++caught_up;
    else if (!raft.configuration().is_voter(node) && (up || !goes_back))
      return false;
  }
  return 2 * caught_up > wanted.size();
}

/// Whether the group has lost its majority to a dead node, and can go on from this node.
bool GroupKeeper::is_last_survivor(const GroupInfo& group) const {
  const auto& change = cluster_.change();
  if (!change || change->is_dead(self_) || !group.moving() || !host_.has_group(group.id)) return false;
  const auto is_gone = [&](NodeId node) {
    return change->is_dead(node) && !liveness_.up(node) && !contains(group.target, node);
  };
  const std::vector<NodeId>& voters = host_.raft(group.id).configuration().voters;
  if (voters.empty())
    return change->loses_data && group.replicas.size() == 1 && change->is_dead(group.replicas.front());
  return voters.size() == 2 && contains(voters, self_) && std::ranges::any_of(voters, is_gone);
}

Task<void> GroupKeeper::revive_groups() {
  const auto& change = cluster_.change();
  if (!change || (!change->without() && change->given_up.empty())) co_return;
  moving_ = true;  // nothing wakes the keeper when a node goes down
  const auto& groups = cluster_.groups().all();
  if (std::ranges::none_of(groups, [&](const auto& entry) { return is_last_survivor(entry.second); })) co_return;
  // An outdated view might call a node dead that is a member again.
  if (!co_await metadata_.barrier(executor_.now() + time_to_tell)) co_return;
  for (const auto& [id, group] : groups)
    if (is_last_survivor(group) && host_.lead_alone(id, raft::Term{group.term}))
      log_.warning("group {} of {} goes on without its dead replica", id, group.scope);
}

/// One step on the way to the wanted voters. False where the group has arrived.
bool GroupKeeper::change_voters(const GroupInfo& group, Epochs& moved) {
  const raft::Raft& raft = host_.raft(group.id);
  const raft::Configuration& now = raft.configuration();
  const std::vector<NodeId> wanted = sorted(group.wanted());
  const std::vector<raft::Priority> priorities{{group.wanted().front(), 1}};
  if (now.joint() || raft.configuration_index() > raft.commit_index()) return true;
  if (now.voters == wanted && now.learners.empty() && now.priorities == priorities) {
    if (group.moving()) moved.emplace_back(group.id, group.epoch);
    return false;
  }
  raft::ConfigurationTarget target{now.voters, now.learners, now.priorities};
  for (NodeId node : wanted)
    if (!now.contains(node)) target.learners.push_back(node);
  const bool ready = may_become_voters(raft, wanted);
  if (ready) target = {wanted, {}, priorities};
  if (ready || target.learners != now.learners) (void)host_.change_configuration(group.id, std::move(target));
  return true;
}

/// Tells of the groups that this node leads, and moves them on.
Task<void> GroupKeeper::look_at_led() {
  Terms led;
  Epochs moved;
  moving_ = false;
  const bool written_off = cluster_.change() && cluster_.change()->loses_data && cluster_.change()->is_dead(self_);
  for (const auto& [id, machines] : open_) {
    const GroupInfo* group = cluster_.groups().find(id);
    if (group == nullptr || !host_.is_leader(id)) continue;
    if (written_off && group->replicas.size() == 1) continue;  // it may have begun anew elsewhere
    if (const uint64_t term = host_.raft(id).term().value; term > group->term) led.emplace_back(id, term);
    moving_ |= change_voters(*group, moved);
  }
  if (led.empty() && moved.empty()) co_return;
  const Instant deadline = executor_.now() + time_to_tell;
  if (!led.empty() &&
      !co_await metadata_.tell(ClusterState::section_name, ClusterState::led_command(self_, led), deadline))
    moving_ = true;
  if (!moved.empty() &&
      !co_await metadata_.tell(ClusterState::section_name, ClusterState::moved_command(moved), deadline))
    moving_ = true;
}

}  // namespace asterism
