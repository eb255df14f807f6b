// How a node reports lost data, lost majorities and missing replicas.
#include <algorithm>

#include "engine/cluster/group_repair.h"
#include "engine/cluster/verdict_watch.h"
#include "engine/runtime/io.h"
#include "engine/runtime/timeout.h"
#include "front/http/json_members.h"
#include "front/service/user_programs.h"
#include "node/node_parts.h"
#include "node/node_rpc.h"

namespace asterism {

constexpr Duration state_limit = 500ms;

/// Empty where the node does not answer.
static Task<boost::json::object> ask_load(Rpc& rpc, NodeId node, Instant deadline) {
  const auto answer = co_await rpc.call(node, rpc_method::node_load, {}, deadline);
  co_return parse_json_object(answer.value_or("")).value_or(boost::json::object());
}

static bool has_state(const boost::json::object& load, NodeState state) {
  return exact_text_member(load, "state") == to_string(state);
}

static Task<void> note_if_rebuilding(Rpc& rpc, NodeId node, Instant deadline, std::set<NodeId>& rebuilding) {
  const boost::json::object load = co_await ask_load(rpc, node, deadline);
  const boost::json::value* lacks = load.if_contains("lacks_rows");  // only a node that refills says it
  if (lacks != nullptr ? *lacks == true : has_state(load, NodeState::rebuilding)) rebuilding.insert(node);
}

/// Until each node that is up serves, and has begun its groups.
static Task<Status> wait_for_starts(Member& member, Instant deadline) {
  constexpr Duration ask_again_after = 100ms, groups_begin_within = 1s;
  std::vector<NodeId> nodes;
  for (const auto& [node, info] : member.cluster.nodes()) nodes.push_back(node);
  for (NodeId node : nodes) {
    while (member.liveness.up(node) && has_state(co_await ask_load(member.rpc, node, deadline), NodeState::starting)) {
      if (member.ports.executor.now() + groups_begin_within >= deadline)
        co_return fail(ErrorCode::timeout, "the metadata has a leader, and {} does not serve yet: run this again",
                       member.cluster.name_of(node));
      co_await sleep_for(ask_again_after);
    }
  }
  co_await sleep_for(groups_begin_within);
  co_return Status();
}

static std::vector<Problem> describe_stuck(const Health& health, const std::vector<StuckGroup>& groups) {
  std::vector<Problem> problems;
  for (const StuckGroup& stuck : groups) problems.push_back(health.describe(stuck));
  return problems;
}

/// Of this node, after its storage was set aside and a barrier has succeeded.
Task<void> Node::Parts::record_losses() {
  const Bytes command = losses->record_command(config.id, log_lost);
  if (command.empty()) co_return;
  log.error("data is lost: this node had the only replica of some shards; asterism verify names them");
  while (true) {
    const auto recorded =
        co_await member->metadata.propose(Losses::section_name, command, ports.executor.now() + metadata_patience);
    if (recorded) co_return;
    log.warning("the loss is not recorded yet: {}", recorded.error().message);
    co_await sleep_for(1s);
  }
}

/// Other replicas may have been started from older copies of their disks, which only this node can notice.
Task<void> Node::Parts::record_divergences() {
  std::set<ShardId> groups;
  while (true) {
    co_await sleep_for(1s);
    groups.merge(member->host.take_diverged());
    if (groups.empty()) continue;
    const Bytes command = losses->diverged_command(config.id, groups);
    if (co_await member->metadata.propose(Losses::section_name, command, ports.executor.now() + metadata_patience))
      groups.clear();
  }
}

Health Node::Parts::health() const {
  std::map<std::string, ScopeName> names;
  for (const auto& [service, each] : services)
    for (auto& [scope, name] : each->scope_names()) names[scope] = {service, std::move(name)};
  return {*member, std::move(names)};
}

Health Node::health() const { return parts_->health(); }

Task<std::string> Node::why_unready() {
  Parts& parts = *parts_;
  const NodeState now = state();
  // Where no other node could do better, the reads must go on.
  const bool serves_on = verdict().standing == Standing::serves_on && verdict_watch().may_step_aside();
  if (now != NodeState::serving && !(now == NodeState::full && serves_on)) co_return to_string(now);
  if (verdict().steps_aside()) co_return fmt::format("sick: {}", describe(verdict().ailment));
  if (!parts.config.place.is_witness && !parts.shard_service->is_listening()) co_return "joining";
  if (parts.was_complete) co_return "";
  if (!metadata().knows_past()) co_return "catching up: cluster";
  std::vector<Obstacle> lacks = co_await parts.find_own_lacks(parts.ports.executor.now() + state_limit);
  // With its disk intact, these are groups that were moving here. Such a move may wait for a node that is down.
  if (!parts.is_rebuilding() && !parts.member->host.lost_its_log() && !parts.member->all_up())
    std::erase_if(lacks, [](const Obstacle& each) { return each.what.ends_with(recovering_words); });
  if (!lacks.empty()) co_return "catching up: " + lacks.front().service;
  parts.was_complete = true;
  co_return "";
}

/// Logs when a service loses its majority, and when all have one again.
Task<void> Node::Parts::watch_majorities() {
  constexpr Duration look_every = 1s;
  std::set<std::string> logged;
  while (true) {
    co_await sleep_for(look_every);
    if (member->left.is_set()) co_return;
    if (logged.empty() && member->all_up()) continue;
    std::set<std::string> now;
    for (const Problem& problem : health().lost_majorities()) {
      if (!logged.contains(problem.what)) log.warning("{}: {}", problem.service, problem.what);
      now.insert(problem.what);
    }
    if (now.empty() && !logged.empty()) log.info("all services have their majorities again");
    logged = std::move(now);
  }
}

Task<std::string> Node::cluster_metrics() {
  // The page needs no login, so its readers must not be able to keep all nodes busy.
  constexpr Duration kept_for = 1s;
  Parts& parts = *parts_;
  const Instant now = parts.ports.executor.now();
  if (now < parts.cluster_metrics_until) co_return parts.cluster_metrics;
  parts.cluster_metrics_until = now + kept_for;
  MetricsPage page;
  const auto report_disk = [](Disk& disk, MetricsPage& to) -> Task<Status> {
    CO_TRY(const uint64_t bytes, co_await free_space(disk));
    to.gauge("asterism_disk_free_bytes", "Free space on the node's disk.", static_cast<double>(bytes));
    co_return Status();
  };
  const auto until = [](Instant deadline, Task<Status> task) -> Task<void> {
    (void)co_await with_deadline(deadline, std::move(task));
  };
  TaskGroup asking(parts.ports.executor);
  asking.spawn(until(now + kept_for, report_disk(parts.ports.disk, page)));
  for (auto& [name, service] : parts.services)
    asking.spawn(until(now + kept_for, service->report_cluster(page, now + state_limit)));
  co_await asking.join();
  co_return parts.cluster_metrics = page.text();
}

/// A replica that is being rebuilt compares with all others, and so waits for ever for one that is in the same state or
/// dead.
Task<Node::Parts::StuckRows> Node::Parts::find_stuck_rows() {
  const ClusterState& cluster = member->cluster;
  std::set<NodeId> emptied;
  TaskGroup asking(ports.executor);
  for (const NodeInfo* node : cluster.nodes_and_joiners())
    if (member->liveness.up(node->id))
      asking.spawn(note_if_rebuilding(member->rpc, node->id, ports.executor.now() + state_limit, emptied));
  co_await asking.join();
  const auto is_emptied = [&](NodeId node) { return emptied.contains(node); };
  const auto is_dead = [&](NodeId node) { return cluster.change() && cluster.change()->is_dead(node); };
  struct Counts {
    size_t some_left = 0, none_left = 0;
  };
  std::map<std::string, Counts> keyspaces;
  StuckRows stuck;
  for (const auto& [id, shard] : cluster.shards()) {
    const auto lost = static_cast<size_t>(std::ranges::count_if(shard.replicas, is_emptied));
    const bool move_waits =
        shard.moving() && lost > 0 && cluster.change() &&
        !cluster.has_all_writes(shard, [&](NodeId node) { return !is_emptied(node) && !is_dead(node); }, is_dead);
    // A node records the loss of a single replica by itself.
    if (shard.replicas.size() < 2 || (lost < 2 && !move_waits)) continue;
    Counts& counts = keyspaces[shard.scope];
    ++(lost == shard.replicas.size() ? counts.none_left : counts.some_left);
    std::ranges::copy_if(shard.replicas, std::inserter(stuck.nodes, stuck.nodes.end()), is_emptied);
  }
  for (const auto& [keyspace, counts] : keyspaces) {
    const std::string what = counts.none_left > 0
                                 ? fmt::format("all lost their rows: {}", counts.none_left)
                                 : fmt::format("lost their rows on several nodes: {}", counts.some_left);
    stuck.problems.push_back(
        {"tables",
         fmt::format("shards of keyspace {} whose replicas have {}. To go on with the rows that are "
                     "left, run {}",
                     keyspace, what, recover_command),
         true});
  }
  co_return stuck;
}

Task<std::vector<Problem>> Node::find_problems(Instant deadline) {
  Parts& parts = *parts_;
  std::vector<Problem> problems = parts.losses->report(health());
  std::ranges::move(health().lost_majorities(), std::back_inserter(problems));
  std::ranges::move(parts.find_stretch_warnings(), std::back_inserter(problems));
  for (const auto& [id, node] : cluster().nodes()) {
    const bool stopped = liveness().up(id) && liveness().groups_of(id) == Liveness::Groups::stopped;
    if (id == parts.config.id ? parts.full : stopped)
      problems.push_back(
          {"cluster", fmt::format("{} takes no writes: its log says how much room its disk needs", node.name), false});
  }
  if (liveness().is_unreachable())
    problems.push_back({"cluster", fmt::format("no other node reaches {} at {}: a firewall may block that",
                                               parts.config.name, parts.config.rpc().to_string())});
  if (parts.directory && !parts.directory->refusal().empty())
    problems.push_back({"cluster", parts.directory->refusal() + ". Stop it, or start it with an empty disk"});
  if (!health().voters_are_complete())
    problems.push_back({"cluster", "the voters of the metadata are not complete yet", false, 1});
  if (const size_t moving = cluster().change() ? 0 : cluster().groups().moving(); moving > 0)
    problems.push_back({"cluster", fmt::format("groups whose new replica has no vote yet: {}", moving), false, moving});
  if (const size_t moving = cluster().change() ? 0 : cluster().moving_shards(); moving > 0) {
    std::string what = fmt::format("shards whose replicas are being filled after ALTER KEYSPACE: {}", moving);
    if (const std::string missed = health().moves_wait_for(); !missed.empty()) what += "; " + missed;
    problems.push_back({"tables", std::move(what), false, moving});
  }
  const Instant answered_by = parts.ports.executor.now() + state_limit;
  const std::vector<StuckGroup> stuck = co_await parts.member->group_repair().find_stuck(answered_by);
  std::ranges::move(describe_stuck(health(), stuck), std::back_inserter(problems));
  std::ranges::move((co_await parts.find_stuck_rows()).problems, std::back_inserter(problems));
  std::ranges::move(parts.backups->problems(), std::back_inserter(problems));
  for (auto& [name, service] : parts.services) {
    const auto found = co_await with_deadline(deadline, service->problems());
    if (!found) problems.push_back({name, "the check for missing data failed: " + found.error().message, false, 1});
    for (const Problem& problem : found.value_or(std::vector<Problem>())) problems.emplace_back(problem).service = name;
  }
  co_return problems;
}

Task<std::vector<Problem>> Node::find_failing_programs(Instant deadline) {
  std::vector<Problem> warnings;
  for (auto& [name, service] : parts_->services)
    if (auto* programs = dynamic_cast<UserPrograms*>(service.get()))
      for (std::string& what : co_await programs->failing(deadline)) warnings.push_back({name, std::move(what)});
  co_return warnings;
}

Task<Status> Node::recover(bool lose_data, std::vector<Problem>& named, Instant deadline) {
  GroupRepair& repair = parts_->member->group_repair();
  std::vector<StuckGroup> stuck = co_await repair.find_stuck(deadline);
  const Parts::StuckRows rows = co_await parts_->find_stuck_rows();
  std::vector<Problem> problems = describe_stuck(health(), stuck);
  problems.insert(problems.end(), rows.problems.begin(), rows.problems.end());
  named.insert(named.end(), problems.begin(), problems.end());
  if (!lose_data) co_return Status();
  for (const Problem& problem : problems) parts_->log.warning("an operator accepts the loss: {}", problem.what);
  for (NodeId node : rows.nodes) {
    CO_TRY(std::ignore, co_await rpc().call(node, rpc_method::node_give_up_rows, {}, deadline));
  }
  const bool has_metadata = std::ranges::find(stuck, metadata_shard, &StuckGroup::group) != stuck.end();
  CO_TRY_STATUS(co_await repair.recover(std::move(stuck), deadline));
  if (!has_metadata) co_return Status();
  // Nodes without the metadata could not tell what else they have lost.
  CO_TRY_STATUS(co_await wait_for_starts(*parts_->member, deadline));
  co_return co_await recover(lose_data, named, deadline);
}

Task<Status> Node::accept_losses(Instant deadline) {
  CO_TRY_STATUS(co_await parts_->member->metadata.propose(Losses::section_name, Losses::accept_command(), deadline));
  for (const auto& [name, service] : parts_->services)
    if (auto* data = dynamic_cast<NodeData*>(service.get()))
      CO_TRY_STATUS(co_await with_deadline(deadline, data->accept_losses()));
  co_return Status{};
}

}  // namespace asterism
