// How a node joins its cluster, and the operators' requests that add and remove members.
#include "node/node_parts.h"

#include <algorithm>
#include <set>

#include "engine/cluster/ring.h"
#include "engine/cluster/tokens.h"

namespace asterism {

constexpr Duration farewell = 500ms;  // in which drivers hear that a node has left, and go by themselves
constexpr Duration time_to_propose = 5s;
/// Later nodes get higher ids than all earlier ones, even if a join is cancelled.
constexpr uint64_t skipped_ids_max = 32;

/// A first user must be able to log in to make the others.
Task<void> Node::Parts::found_superuser() {
  Role admin;
  admin.name = admin_role;
  admin.login = admin.superuser = true;
  auto verifier = parse_verifiers(config.admin);
  if (!verifier) co_return log.error("no superuser is made: admin in node.toml: {}", verifier.error().message);
  admin.password = std::move(verifier->password);
  admin.other_password = std::move(verifier->other_password);
  while (!access.has_superuser()) {
    auto made = co_await member->metadata.propose(AccessState::section_name, AccessState::found(admin),
                                                  ports.executor.now() + 5s);
    if (made) log.info("role {} is the first superuser", admin.name);
    if (!made) co_await sleep_for(100ms);
  }
}

Task<Status> Node::Parts::join() {
  Seeds seeds{.nodes = {}, .founders = !config.joined, .stretched = config.stretched};
  for (const MemberConfig& seed : config.seeds) {
    seeds.nodes.push_back({seed.id, seed.name, seed.address, seed.rpc_port, {}, seed.place, {}, {}});
    if (seed.id == config.id) listen_for_services(seeds.nodes.back());
  }
  if (directory) co_await directory->begin(*member, seeds);
  CO_TRY_STATUS(member->listen(seeds));
  CO_TRY_STATUS(co_await check_empty_log());
  if (Status taken = member->take_part(); !taken)
    co_return taken.error().code == ErrorCode::corrupt ? co_await give_log_up(taken.error()) : taken;
  for (const auto& [group, machine] : tuning.groups)
    CO_TRY_STATUS(member->host.add_group(group, seeds.first_configuration(), *machine));
  member->metadata.state().on_change([this] {
    if (const auto& change = member->cluster.change(); change && change->moves) balance_cancelled |= change->cancelled;
  });
  tasks.spawn(shard_service->remove_dropped());
  CO_TRY_STATUS(co_await member->join([this] { return failed.is_set() ? Status(fail(*failure)) : Status(); }));
  if (config.authentication && !config.admin.empty() && !access.has_superuser()) {
    tasks.spawn(found_superuser());
    // A client that is told that the node serves may log in at once.
    for (const Instant until = ports.executor.now() + metadata_patience;
         !access.has_superuser() && ports.executor.now() < until;)
      co_await sleep_for(node_poll);
  }
  co_return Status{};
}

/// From when this node is a member until it is none.
Task<void> Node::Parts::serve_clients() {
  while (!member->cluster.nodes().contains(config.id) && !member->left.is_set()) co_await member->news.wait();
  while (!member->left.is_set() && !shard_service->is_listening()) {
    if (Status listening = listen_for_shards(); !listening) {
      log.error("cannot serve clients: {}", listening.error().to_string());
      co_await sleep_for(1s);
    }
  }
  // Without a process around it, it was not drained before.
  if (tuning.environment != nullptr) tasks.spawn(tell_serving());
  co_await member->left.wait();
  log.info("this node is no member any more");
  co_await sleep_for(farewell);
  co_await send_clients_away();
  // Services would go on renewing leases and answering from metadata that gets no news. Requests to them end first.
  http->close();
  for (auto& [name, served] : services) served->stop();
  if (Status listening = http->listen(); !listening) log.error("cannot serve HTTP: {}", listening.error().to_string());
}

/// A node that was just killed is noticed within a moment.
Task<bool> Node::Parts::is_down(NodeId node) {
  const Instant noticed = ports.executor.now() + metadata_patience;
  while (member->liveness.up(node) && ports.executor.now() < noticed) co_await sleep_for(node_poll);
  co_return !member->liveness.up(node);
}

/// Errors: invalid_argument where data would go with the dead nodes, or may; unavailable.
Task<Status> Node::Parts::check_nothing_is_lost(std::set<NodeId> nodes, Instant deadline) {
  std::vector<std::string> lost, doubts;
  const Instant searched_by = deadline - std::min(time_to_propose, (deadline - ports.executor.now()) / 2);
  for (const auto& [service, stranded] : co_await find_stranded(nodes, NodeData::Effort::thorough, searched_by)) {
    if (!stranded.things.empty()) lost.push_back(stranded.things);
    if (!stranded.doubt.empty()) doubts.push_back(stranded.doubt);
  }
  // After the search, during which another node may have been given up.
  if (std::string replicas = health().lost_without(nodes); !replicas.empty()) lost.insert(lost.begin(), replicas);
  if (lost.empty() && doubts.empty()) co_return Status();
  // The advice below would not let the change begin.
  if (!health().metadata_has_majority()) co_return fail(ErrorCode::unavailable, "the metadata has no majority");
  const std::string name = fmt::to_string(fmt::join(names_of_machines(nodes), ", "));
  if (lost.empty())
    co_return fail(ErrorCode::invalid_argument,
                   "it is not known whether data goes with {}: {}. Run this again, with all other nodes up, or say "
                   "--lose-data to go on without knowing",
                   name, fmt::join(doubts, "; "));
  co_return fail(ErrorCode::invalid_argument,
                 "start {} again, or say --lose-data to lose for good the data that only it has of: {}", name,
                 fmt::join(lost, ", "));
}

/// Whether writes to shards or groups go with the nodes, so that the change must not wait for them.
Task<Result<bool>> Node::Parts::check_dead(std::set<NodeId> nodes, const char* action, bool lose_data,
                                           Instant deadline) {
  for (const NodeId node : nodes)
    if (!co_await is_down(node))
      co_return fail(ErrorCode::invalid_argument, "{} is up: only a dead node can be {}; decommission this one",
                     member->cluster.machine_name(node), action);
  if (!lose_data) {
    CO_TRY_STATUS(co_await check_nothing_is_lost(nodes, deadline));
    co_return false;
  }
  const std::string lost = health().lost_without(nodes);
  if (lost.empty()) co_return false;
  const std::string name = fmt::to_string(fmt::join(names_of_machines(nodes), ", "));
  log.warning("an operator accepts to lose the data that only {} has of: {}", name, lost);
  co_return true;
}

/// `lost`: a node whose data is given up in the same step, or 0.
Task<Status> Node::Parts::change_members(Bytes command, NodeId lost, Instant deadline) {
  const char* section = ClusterState::section_name;
  Bytes record =
      lost ? MetadataState::encode_records(section, command, section, ClusterState::give_up_command(lost, true))
           : MetadataState::encode_record(section, command);
  CO_TRY_STATUS(co_await member->metadata.propose_record(std::move(record), deadline));
  co_return Status{};
}

/// A cancelled change cannot go forward again, so it must not come to depend on a node that may be dead for good.
Status Node::Parts::check_cancel() const {
  const auto& change = member->cluster.change();
  if (!change || change->cancelled) return {};
  for (NodeId node : member->cluster.needed_to_cancel())
    if (!member->liveness.up(node) && !(change->leavers_are_dead() && change->leaves.contains(node)))
      return fail(ErrorCode::invalid_argument,
                  "shards cannot move back to {0}, which is down: start it, or let the change end with asterism node "
                  "remove {0} or replace {0}",
                  member->cluster.machine_name(node));
  return {};
}

/// Members go before tokens: a node that gets other tokens keeps those that it has, however the step began.
Task<Status> Node::Parts::turn_rebalance_back(Instant deadline) {
  CO_TRY_STATUS(co_await member->metadata.barrier(deadline));
  while (member->cluster.change() && member->cluster.change()->moves &&
         ports.executor.now() + time_to_propose < deadline) {
    const NodeId node = member->cluster.change()->moves;
    if (!member->cluster.change()->cancelled && check_cancel()) {
      log.info("node {} keeps its tokens, because nodes come or leave", node);
      (void)co_await member->metadata.propose(ClusterState::section_name, ClusterState::cancel_command(node), deadline);
    }
    co_await sleep_for(node_poll);
  }
  co_return Status{};
}

Task<void> Node::Parts::choose_tokens(MemberRequest& request) {
  JoinerTokens tokens(member->cluster, request);
  for (auto& [node, replaces] : request.comes) {
    if (node.host_id.empty()) node.host_id = random_host_id(ports.random);
    if (replaces || node.place.is_witness) continue;
    node.tokens = tokens.choose(node);
    if (request.comes.size() > 1) co_await long_turn();
  }
}

Task<Status> Node::change_members(MemberRequest request, Instant deadline) {
  Parts& parts = *parts_;
  std::set<NodeId> dead;
  if (request.dead || !request.comes.empty()) dead.insert(request.leaves.begin(), request.leaves.end());
  const NodeId next = cluster().next_node();
  for (const auto& [node, replaces] : request.comes) {
    if (node.id.value >= next.value + request.comes.size() + skipped_ids_max)
      co_return fail(ErrorCode::invalid_argument, "node id {} is too high: the next free id is {}", node.id, next);
    if (replaces) dead.insert(replaces);
  }
  bool loses = false;
  if (!dead.empty()) {
    const char* action = request.comes.empty() ? "removed" : "replaced";
    CO_TRY(loses, co_await parts.check_dead(dead, action, request.lose_data, deadline));
  }
  while (true) {
    CO_TRY_STATUS(co_await parts.turn_rebalance_back(deadline));
    if (cluster().nodes().empty()) co_return fail(ErrorCode::unavailable, "the cluster is not founded yet");
    const uint64_t version = cluster().members_version();
    co_await parts.choose_tokens(request);
    const Status changed = co_await parts.change_members(ClusterState::change_members_command(request),
                                                         loses ? *dead.begin() : NodeId{}, deadline);
    // Another node may have chosen the same tokens for another joiner at the same time.
    const bool may_have_collided = !changed && changed.error().code == ErrorCode::invalid_argument &&
                                   !request.comes.empty() && cluster().members_version() != version;
    if (!may_have_collided) co_return changed;
  }
}

Task<Status> Node::give_up(NodeId node, Instant deadline, bool lose_data) {
  CO_TRY(const bool lost, co_await parts_->check_dead({node}, "given up", lose_data, deadline));
  // Shards that are on their way to the node would never arrive.
  const auto& change = cluster().change();
  const auto comes_to_node = [&](const auto& entry) {
    return entry.second.holds(node) && !entry.second.has_replica(node);
  };
  const bool blocks = std::ranges::any_of(cluster().shards(), comes_to_node) ||
                      std::ranges::any_of(cluster().groups().all(), comes_to_node);
  // No list of the metadata shows which groups have given the node their votes.
  const bool loses = lost || (lose_data && change && change->comes.contains(node));
  // Of several joins only that of the dead node ends, by the command below.
  const bool is_shared = change && change->comes.size() > 1;
  if (change && blocks && !is_shared && !change->leavers_are_dead() && parts_->check_cancel())
    CO_TRY_STATUS(co_await cancel_change(change->subject(), deadline));
  co_return co_await parts_->change_members(ClusterState::give_up_command(node, loses), {}, deadline);
}

Task<Status> Node::set(std::string name, std::string value, Instant deadline) {
  if (name == ClusterSettings::strict_access_name)
    co_return fail(ErrorCode::not_found, "there is no setting '{}': roles always need grants", name);
  CO_TRY_STATUS(co_await parts_->member->metadata.propose(ClusterState::section_name,
                                                          ClusterState::set_command(name, value), deadline));
  co_return Status{};
}

Task<Status> Node::cancel_change(NodeId node, Instant deadline) {
  CO_TRY_STATUS(parts_->check_cancel());
  co_return co_await parts_->change_members(ClusterState::cancel_command(node), {}, deadline);
}

}  // namespace asterism
