#include "services/databases/server/overseer.h"

namespace asterism::databases {

static constexpr Duration watch_pause = 500ms, report_limit = 1s, primary_silence_max = 2s;
static constexpr Duration oversight_limit = 4s, switch_poll = 50ms;
static constexpr uint64_t successor_lag_bytes_max = 16 << 20;

static std::optional<proto::Report> parse_report(const Result<Bytes>& answer) {
  proto::Report report;
  if (!answer || !report.ParseFromString(*answer)) return std::nullopt;
  return report;
}

Overseer::Overseer(const ServiceContext& context, InstanceGroup& group)
    : context_(context), group_(group), tasks_(context.executor) {
  if (context.programs != nullptr) tasks_.spawn(watch_primary());
}

/// A sick node counts as silent.
Task<std::optional<proto::Report>> Overseer::report_of(NodeId node) {
  if (!context_.member.liveness.up(node)) co_return std::nullopt;
  const Instant deadline = context_.executor.now() + report_limit;
  co_return parse_report(co_await context_.member.rpc.call(node, method::report, {}, deadline, RpcPriority::heartbeat));
}

Task<Result<Instance>> Overseer::depose(uint64_t epoch, NodeId successor) {
  Command command;
  command.set_vacate(successor.value);
  return group_.propose(epoch, command, oversight_limit);
}

/// Only the leader judges, so two nodes with a broken link between them do not depose each other in turn.
Task<void> Overseer::watch_primary() {
  Duration silence{0};
  while (true) {
    while (!group_.has_replica()) co_await group_.changed.wait();
    co_await sleep_for(watch_pause);
    const Duration silence_before = std::exchange(silence, 0s);
    const NodeId primary{group_.known().primary()};
    const uint64_t epoch = group_.known().epoch();
    if (!primary || !group_.is_leader()) continue;
    const Instant asked_at = context_.executor.now();
    const std::optional<proto::Report> report = co_await report_of(primary);
    if (report && report->epoch() == epoch) continue;
    // A longer wait than the limit was a pause of this node.
    silence = silence_before + watch_pause + std::min(report_limit, context_.executor.now() - asked_at);
    if (!report && silence < primary_silence_max) continue;
    silence = 0s;
    if (co_await depose(epoch, {}))
      context_.log.warning("{} is no longer the primary: {}", context_.member.cluster.name_of(primary),
                           report ? "its server has ended" : "it does not answer");
  }
}

Task<Result<Survey>> Overseer::survey(Duration limit) {
  Survey found;
  if (!group_.id()) co_return found;
  CO_TRY(found.instance, co_await group_.fetch(limit / 2));
  std::vector<NodeId> nodes = group_.replicas();
  const NodeId primary{found.instance.primary()};
  if (primary && std::ranges::count(nodes, primary) == 0) nodes.push_back(primary);
  const auto answers = co_await context_.member.rpc.call_all(nodes, method::report, {}, limit / 2);
  for (size_t i = 0; i < nodes.size(); ++i) found.servers[nodes[i]] = parse_report(answers[i]);
  co_return found;
}

Task<Result<NodeId>> Overseer::switch_over(NodeId target) {
  CO_TRY(const Survey found, co_await survey(oversight_limit));
  if (target && target.value == found.instance.primary()) co_return target;
  NodeId successor;
  uint64_t least_lag = successor_lag_bytes_max;
  for (const auto& [node, report] : found.servers) {
    if (target && node != target) continue;
    if (!report || report->role() != proto::Report::STANDBY || found.lag_bytes(*report) >= least_lag) continue;
    successor = node;
    least_lag = found.lag_bytes(*report);
  }
  if (!successor)
    co_return fail(ErrorCode::invalid_argument, "{} has no standby that has caught up: see asterism db status",
                   target ? context_.member.cluster.name_of(target) : "the cluster");
  CO_TRY_STATUS(co_await depose(found.instance.epoch(), successor));
  while (true) {
    co_await sleep_for(switch_poll);
    CO_TRY(const Instance latest, co_await group_.fetch(oversight_limit));
    const NodeId primary{latest.primary()};
    const std::optional<proto::Report> report = co_await report_of(primary);
    if (report && report->role() == proto::Report::PRIMARY) co_return primary;
  }
}

}  // namespace asterism::databases
