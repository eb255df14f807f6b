// How a node reports lost data, lost majorities and missing replicas.
#include <algorithm>

#include "node/node_parts.h"
#include "node/node_rpc.h"
#include "runtime/io.h"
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

Health Node::Parts::health() const {
  std::map<std::string, ScopeName> names;
  for (const auto& [name, keyspace] : tables->schema.keyspaces()) names[name] = {"tables", "keyspace " + name};
  for (const auto& [service, each] : services)
    for (auto& [scope, name] : each->scope_names()) names[scope] = {service, std::move(name)};
  return {*member, std::move(names)};
}

Health Node::health() const { return parts_->health(); }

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

Task<std::vector<Problem>> Node::find_problems(Instant deadline) {
  Parts& parts = *parts_;
  std::vector<Problem> problems = parts.losses->report(health());
  std::ranges::move(health().lost_majorities(), std::back_inserter(problems));
  if (!health().voters_are_complete())
    problems.push_back({"cluster", "the voters of the metadata are not complete yet", false, 1});
  std::set<NodeId> rebuilding;
  TaskGroup asking(parts.ports.executor);
  for (const auto& [id, node] : parts.member->cluster.nodes())
    if (parts.member->liveness.up(id))
      asking.spawn(note_if_rebuilding(parts.member->rpc, id, parts.ports.executor.now() + state_limit, rebuilding));
  co_await asking.join();
  std::map<std::string, size_t> emptied;  // shards by keyspace
  for (const auto& [id, shard] : parts.member->cluster.shards()) {
    if (shard.replicas.empty()) continue;
    // A node records the loss of a single replica by itself.
    if (shard.replicas.size() > 1 &&
        std::ranges::all_of(shard.replicas, [&](NodeId node) { return rebuilding.contains(node); }))
      ++emptied[shard.scope];
  }
  for (const auto& [keyspace, shards] : emptied)
    problems.push_back(
        {"tables", fmt::format("shards of keyspace {} whose replicas have all lost their rows: {}", keyspace, shards),
         true});
  for (auto& [name, service] : parts.services) {
    const auto found = co_await with_deadline(deadline, service->problems());
    if (!found) problems.push_back({name, "the check for missing data failed: " + found.error().message, false, 1});
    for (const Problem& problem : found.value_or(std::vector<Problem>())) problems.emplace_back(problem).service = name;
  }
  co_return problems;
}

Task<Status> Node::accept_losses(Instant deadline) {
  CO_TRY_STATUS(co_await parts_->member->wait_for_level(losses_feature_level));
  CO_TRY_STATUS(co_await parts_->member->metadata.propose(Losses::section_name, Losses::accept_command(), deadline));
  co_return Status{};
}

}  // namespace asterism
