// How a node records and reports data of which no copy is left.
#include <algorithm>

#include "node/node_parts.h"
#include "node/node_rpc.h"
#include "runtime/timeout.h"

namespace asterism {

constexpr Duration state_limit = 500ms;

static Task<void> note_if_rebuilding(Rpc& rpc, NodeId node, Instant deadline, std::set<NodeId>& rebuilding) {
  const auto answer = co_await rpc.call(node, rpc_method::node_load, {}, deadline);
  boost::json::error_code ignored;
  const boost::json::value load = boost::json::parse(answer.value_or(""), ignored);
  const boost::json::value* state = load.find_pointer("/state", ignored);
  if (state != nullptr && *state == to_string(NodeState::rebuilding)) rebuilding.insert(node);
}

/// Of this node, after its storage was set aside and a barrier has succeeded.
Task<void> Node::Parts::record_losses() {
  const Bytes command = losses->record_command(config.id, log_lost);
  if (command.empty()) co_return;
  log.error("data is lost: this node had the only replica of some shards; asterism verify names them");
  // Waiting for older nodes would hold up their upgrade, which needs this node to serve.
  if (!co_await member->wait_for_level(losses_feature_level)) co_return;
  while (true) {
    const auto recorded =
        co_await member->metadata.propose(Losses::section_name, command, ports.executor.now() + metadata_patience);
    if (recorded) co_return;
    log.warning("the loss is not recorded yet: {}", recorded.error().message);
    co_await sleep_for(1s);
  }
}

Task<std::vector<DataProblem>> Node::find_problems(Instant deadline) {
  Parts& parts = *parts_;
  std::vector<DataProblem> problems = parts.losses->report();
  std::set<NodeId> rebuilding;
  TaskGroup asking(parts.ports.executor);
  for (const auto& [id, node] : parts.member->cluster.nodes())
    if (parts.member->liveness.up(id))
      asking.spawn(note_if_rebuilding(parts.member->rpc, id, parts.ports.executor.now() + state_limit, rebuilding));
  co_await asking.join();
  std::map<std::string, size_t> emptied, unreachable;  // shards by keyspace
  for (const auto& [id, shard] : parts.member->cluster.shards()) {
    if (shard.replicas.empty()) continue;
    // A node records the loss of a single replica by itself.
    if (shard.replicas.size() > 1 &&
        std::ranges::all_of(shard.replicas, [&](NodeId node) { return rebuilding.contains(node); }))
      ++emptied[shard.scope];
    if (std::ranges::none_of(shard.replicas, [&](NodeId node) { return parts.member->liveness.up(node); }))
      ++unreachable[shard.scope];
  }
  for (const auto& [keyspace, shards] : emptied)
    problems.push_back(
        {"tables", fmt::format("shards of keyspace {} whose replicas have all lost their rows: {}", keyspace, shards),
         true});
  for (const auto& [keyspace, shards] : unreachable)
    problems.push_back(
        {"tables", fmt::format("shards of keyspace {} with no replica that is up: {}", keyspace, shards)});
  for (auto& [name, service] : parts.services) {
    const auto lost = co_await with_deadline(deadline, service->losses());
    if (!lost) problems.push_back({name, "the check for missing data failed: " + lost.error().message});
    for (const std::string& what : lost.value_or(std::vector<std::string>())) problems.push_back({name, what, true});
  }
  co_return problems;
}

Task<Status> Node::accept_losses(Instant deadline) {
  CO_TRY_STATUS(co_await parts_->member->wait_for_level(losses_feature_level));
  CO_TRY_STATUS(co_await parts_->member->metadata.propose(Losses::section_name, Losses::accept_command(), deadline));
  co_return Status{};
}

}  // namespace asterism
