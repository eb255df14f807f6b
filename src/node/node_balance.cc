// How the nodes are kept even: what they store and do is measured, and one of them gets other tokens, or groups get
// other leaders or replicas.
#include "engine/cluster/group_load.h"
#include "node/balance_watch.h"
#include "node/load_report.h"
#include "node/node_parts.h"

namespace asterism {

constexpr Duration measure_limit = 10s;
constexpr Duration begin_limit = 10s;
constexpr Duration quick = 100ms;
constexpr int rests_for = 200;                       // times as long as measuring took
constexpr Duration respect = std::chrono::hours(1);  // pause after an operator cancelled a step

/// A survey asks every node, so a cluster of hundreds has it more seldom: the leader's load stays the same.
static Duration between_surveys(const NodeTuning& tuning, const ClusterState& cluster) {
  constexpr size_t nodes_in_period = 50;
  return tuning.balance_every * std::max<size_t>(1, cluster.nodes().size() / nodes_in_period);
}

Task<BalanceOutlook> Node::Parts::look_at_balance(size_t most_steps, Instant deadline) {
  const auto scopes = co_await shard_service->measure(deadline);
  Ring ring = member->cluster.ring();
  BalanceOutlook outlook = look_ahead(ring, scopes, 0);
  while (outlook.steps.size() < most_steps) {
    BalanceOutlook next = look_ahead(ring, scopes, 1);
    if (next.steps.empty()) break;
    const BalanceStep step = std::move(next.steps.front());
    const NodePlace place = ring.places().at(step.node);
    ring.remove(step.node);
    ring.add(step.node, place, step.tokens);
    outlook.steps.push_back(step);
    outlook.after = std::move(next.after);
    outlook.load_after = std::move(next.load_after);
    co_await long_turn();
  }
  co_return outlook;
}

Task<Status> Node::Parts::move_tokens(NodeId node, std::vector<int64_t> tokens, Instant deadline) {
  const auto known = member->cluster.nodes().find(node);
  if (known == member->cluster.nodes().end()) co_return fail(ErrorCode::not_found, "node {} is not a member", node);
  Bytes command = ClusterState::move_tokens_command(node, known->second.tokens, tokens);
  CO_TRY_STATUS(co_await member->metadata.propose(ClusterState::section_name, std::move(command), deadline));
  co_return Status{};
}

/// Only the leader of the metadata log begins a step by itself, and only where nothing else is the matter.
bool Node::Parts::may_balance() const {
  return member->host.is_leader(metadata_shard) && member->cluster.settings().balancer &&
         !member->cluster.is_changing() && member->all_up();
}

Task<void> Node::Parts::tend_balance() {
  BalanceWatch watch({tuning.balance_after, tuning.balance_load_after, tuning.balance_load_rest});
  Instant not_before;
  Duration rest = tuning.balance_every;
  while (true) {
    co_await sleep_for(std::max(rest, between_surveys(tuning, member->cluster)));
    if (std::exchange(balance_cancelled, false)) not_before = ports.executor.now() + respect;
    if (!may_balance() || ports.executor.now() < not_before) {
      watch.begin_anew();
      continue;
    }
    const Instant begun_at = ports.executor.now();
    const auto scopes = co_await shard_service->measure(begun_at + measure_limit);
    // With very many tables or shards it is done more seldom.
    const Duration took = ports.executor.now() - begun_at;
    rest = took > quick ? std::max(tuning.balance_every, took * rests_for) : tuning.balance_every;
    if (!may_balance()) continue;
    const auto step = watch.look(member->cluster.ring(), scopes, ports.executor.now());
    if (!step) continue;
    log.info("{}: node {} gets other tokens", watch.reason(), step->node);
    if (Status begun = co_await move_tokens(step->node, step->tokens, ports.executor.now() + begin_limit); !begun)
      log.info("balancing waits: {}", begun.error().to_string());
  }
}

Task<void> Node::Parts::tend_group_balance() {
  constexpr int uneven_looks_wanted = 2;
  for (int uneven_looks = 0;; co_await sleep_for(between_surveys(tuning, member->cluster))) {
    std::vector<GroupPlacement> step;
    if (may_balance() && !member->cluster.groups().all().empty()) {
      const LoadSurvey survey = co_await survey_loads(*member, ports.executor.now() + measure_limit);
      if (survey.is_complete && may_balance())
        step = balance_groups(member->cluster.groups(), member->cluster.ring().places(), survey.loads,
                              tuning.busy_group_load);
    }
    uneven_looks = step.empty() ? 0 : uneven_looks + 1;
    if (uneven_looks < uneven_looks_wanted) continue;
    uneven_looks = 0;
    log.info("the nodes are unevenly busy: {} groups get other leaders or replicas", step.size());
    const Result<Bytes> placed = co_await member->metadata.tell(
        ClusterState::section_name, ClusterState::place_groups_command(step), ports.executor.now() + begin_limit);
    if (!placed) log.info("balancing waits: {}", placed.error().to_string());
  }
}

Task<std::vector<Problem>> Node::find_hot_groups(Instant deadline) {
  const LoadSurvey survey = co_await survey_loads(*parts_->member, deadline);
  std::vector<Problem> hot;
  for (const ShardId id : hot_groups(cluster().groups(), survey.loads)) {
    const GroupInfo& group = *cluster().groups().find(id);
    const ScopeName scope = health().name_of(group.scope);
    std::string what = fmt::format("shard {} of {} takes {:.0f} % of a processor on {}", group.number, scope.name,
                                   survey.loads.at(id) * 100, cluster().name_of(group.leader));
    const auto activity = survey.activities.find(id);
    if (activity != survey.activities.end() && !parts_->config.authentication) {
      const char* lead = "; hottest keys: ";
      for (const auto& [name, share] : activity->second.hot_keys)
        what += fmt::format("{}{:?} ({:.0f} %)", std::exchange(lead, ", "), name, share * 100);
    }
    hot.push_back({scope.service, std::move(what)});
  }
  co_return hot;
}

Task<boost::json::object> Node::find_busiest(Instant deadline) {
  const LoadSurvey survey = co_await survey_loads(*parts_->member, deadline);
  const Health names = health();
  const auto name = [&](const GroupInfo& group) {
    ScopeName scope = names.name_of(group.scope);
    const auto service = parts_->services.find(scope.service);
    std::optional<ScalingHint> hint;
    if (service != parts_->services.end()) hint = service->second->scaling_hint(group);
    if (!hint) hint = {.group = std::move(scope.name), .advice = "use a faster processor: one group does this work"};
    return std::pair(std::move(scope.service), std::move(*hint));
  };
  const std::vector<ServiceLoad> services = report_load(cluster().groups(), survey, name);
  co_return boost::json::object{{"services", load_json(services, cluster(), !parts_->config.authentication)},
                                {"complete", survey.is_complete}};
}

Task<BalanceOutlook> Node::balance(Instant deadline) {
  co_return co_await parts_->look_at_balance(BalanceOutlook::most_steps, deadline);
}

Task<Status> Node::rebalance(Instant deadline) {
  const BalanceOutlook outlook = co_await parts_->look_at_balance(1, deadline);
  if (outlook.steps.empty())
    co_return fail(
        ErrorCode::not_found,
        "the nodes are {:.1f} % off the mean at most, the busiest does {:.0f} % more, and no step would help "
        "enough",
        unevenness(outlook.before) * 100, outlook.load_before.excess() * 100);
  co_return co_await parts_->move_tokens(outlook.steps.front().node, outlook.steps.front().tokens, deadline);
}

Task<Status> Node::move_tokens(NodeId node, std::vector<int64_t> tokens, Instant deadline) {
  co_return co_await parts_->move_tokens(node, std::move(tokens), deadline);
}

}  // namespace asterism
