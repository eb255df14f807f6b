// How a node joins its cluster, and the operators' requests that add and remove members.
#include "node/node_parts.h"

#include <algorithm>
#include <set>

#include "cluster/ring.h"

namespace asterism {

constexpr Duration farewell = 2s;  // in which the clients of a node that has left go elsewhere
constexpr Duration time_to_propose = 5s;

/// A first user must be able to log in to make the others.
Task<void> Node::Parts::found_superuser() {
  Role admin;
  admin.name = admin_role;
  admin.login = admin.superuser = true;
  auto verifier = parse_verifier(config.admin);
  if (!verifier) co_return log.error("no superuser is made: admin in node.toml: {}", verifier.error().message);
  admin.password = std::move(*verifier);
  while (!access.has_superuser()) {
    auto made = co_await member->metadata.propose(AccessState::section_name, AccessState::found(admin),
                                                  ports.executor.now() + 5s);
    if (made) log.info("role {} is the first superuser", admin.name);
    if (!made) co_await sleep_for(100ms);
  }
}

Task<Status> Node::Parts::join() {
  Seeds seeds{.nodes = {}, .founders = !config.joined};
  for (const MemberConfig& seed : config.seeds) {
    seeds.nodes.push_back({seed.id, seed.name, seed.address, seed.rpc_port, {}, seed.place, {}, {}});
    if (seed.id == config.id) listen_for_services(seeds.nodes.back());
  }
  CO_TRY_STATUS(member->start(seeds));
  for (const auto& [group, machine] : tuning.groups)
    CO_TRY_STATUS(member->host.add_group(group, seeds.first_configuration(), *machine));
  member->metadata.state().on_change([this] {
    if (const auto& change = member->cluster.change(); change && change->moves) balance_cancelled |= change->cancelled;
  });
  tasks.spawn(remove_dropped_rows());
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
  while (!member->left.is_set() && !faces->serves_cql()) {
    if (Status listening = faces->listen_cql(); !listening) {
      log.error("cannot serve clients: {}", listening.error().to_string());
      co_await sleep_for(1s);
    }
  }
  // Without a process around it, it was not drained before.
  if (tuning.environment != nullptr) tasks.spawn(tell_serving());
  co_await member->left.wait();
  log.info("this node is no member any more");
  co_await sleep_for(farewell);
  faces->close_cql();
}

/// A node that was just killed is noticed within a moment.
Task<bool> Node::Parts::is_down(NodeId node) {
  const Instant noticed = ports.executor.now() + metadata_patience;
  while (member->liveness.up(node) && ports.executor.now() < noticed) co_await sleep_for(node_poll);
  co_return !member->liveness.up(node);
}

/// Members go before tokens: a node that gets other tokens keeps those that it has, however the step began.
Task<Status> Node::Parts::turn_rebalance_back(Instant deadline) {
  CO_TRY_STATUS(co_await member->metadata.barrier(deadline));
  while (member->cluster.change() && member->cluster.change()->moves &&
         ports.executor.now() + time_to_propose < deadline) {
    const NodeId node = member->cluster.change()->moves;
    if (!member->cluster.change()->cancelled) {
      log.info("node {} keeps its tokens, because nodes come or leave", node);
      (void)co_await member->metadata.propose(ClusterState::section_name, ClusterState::cancel_command(node), deadline);
    }
    co_await sleep_for(node_poll);
  }
  co_return Status{};
}

Task<Status> Node::add_member(NodeInfo node, NodeId replaces, Instant deadline) {
  Parts& parts = *parts_;
  CO_TRY_STATUS(co_await parts.turn_rebalance_back(deadline));
  if (replaces && !co_await parts.is_down(replaces))
    co_return fail(ErrorCode::invalid_argument,
                   "node {} is up: only a dead node can be replaced; decommission this one", replaces);
  std::set<size_t> factors;
  for (const auto& [id, shard] : parts.member->cluster.shards()) factors.insert(shard.replicas.size());
  factors.erase(0);
  if (factors.empty()) factors = {3};
  const auto& members = parts.member->cluster.nodes();
  const size_t count = members.empty() ? parts.tuning.tokens_per_node : members.begin()->second.tokens.size();
  if (node.host_id.empty()) node.host_id = random_host_id(parts.ports.random);
  if (!replaces)
    node.tokens = joining_tokens(parts.member->cluster.ring(), node.place, count, {factors.begin(), factors.end()});
  CO_TRY_STATUS(co_await parts.member->metadata.propose(ClusterState::section_name,
                                                        ClusterState::add_node_command(node, replaces), deadline));
  co_return Status{};
}

Task<Status> Node::remove_member(NodeId node, Instant deadline) {
  CO_TRY_STATUS(co_await parts_->turn_rebalance_back(deadline));
  CO_TRY_STATUS(co_await parts_->member->metadata.propose(ClusterState::section_name,
                                                          ClusterState::remove_node_command(node), deadline));
  co_return Status{};
}

Task<Status> Node::remove_dead_member(NodeId node, Instant deadline) {
  if (!co_await parts_->is_down(node))
    co_return fail(ErrorCode::invalid_argument, "node {} is up: only a dead node can be removed; decommission this one",
                   node);
  CO_TRY_STATUS(co_await parts_->turn_rebalance_back(deadline));
  CO_TRY_STATUS(co_await parts_->member->metadata.propose(ClusterState::section_name,
                                                          ClusterState::remove_node_command(node, true), deadline));
  co_return Status{};
}

Task<Status> Node::set(std::string name, std::string value, Instant deadline) {
  CO_TRY_STATUS(co_await parts_->member->wait_for_level(balance_feature_level));
  CO_TRY_STATUS(co_await parts_->member->metadata.propose(ClusterState::section_name,
                                                          ClusterState::set_command(name, value), deadline));
  co_return Status{};
}

Task<Status> Node::cancel_change(NodeId node, Instant deadline) {
  CO_TRY_STATUS(co_await parts_->member->metadata.propose(ClusterState::section_name,
                                                          ClusterState::cancel_command(node), deadline));
  co_return Status{};
}

}  // namespace asterism
