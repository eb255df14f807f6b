#include "services/databases/server/overseer.h"

#include "engine/cluster/verdict_watch.h"
#include "engine/runtime/timeout.h"

namespace asterism::databases {

static constexpr Duration watch_pause = 500ms, report_limit = 1s, primary_silence_max = 2s;
static constexpr Duration oversight_limit = 4s, aside_switch_limit = 15s, switch_poll = 50ms;
/// A switchover ends all sessions, so a home that has just returned must show that it stays.
static constexpr Duration primary_abroad_max = 5s;
static constexpr uint64_t successor_lag_bytes_max = 16 << 20;

static std::optional<proto::Report> parse_report(const Result<Bytes>& answer) {
  proto::Report report;
  if (!answer || !report.ParseFromString(*answer)) return std::nullopt;
  return report;
}

std::string Survey::trouble_of_all_but(NodeId left_out) const {
  std::string trouble;
  for (const auto& [node, report] : servers) {
    if (node == left_out || !report) continue;
    if (report->trouble().empty()) return "";
    trouble = report->trouble();
  }
  return trouble;
}

std::map<NodeId, std::string> Survey::objections() const {
  std::map<NodeId, std::string> found;
  for (const auto& [node, report] : servers) {
    if (!report) continue;
    const proto::Testimony& testimony = report->on_newest_base();
    if (testimony.verdict() == proto::Testimony::OBJECTS && testimony.base() == newest_base(instance))
      found[node] = testimony.words();
  }
  return found;
}

Overseer::Overseer(const ServiceContext& context, Groups& groups)
    : context_(context), groups_(groups), tasks_(context.executor) {
  if (context.programs == nullptr) return;
  for (uint32_t number = 0; number < instances_max; ++number) tasks_.spawn(watch_primary(groups.instance(number)));
}

/// A sick node counts as silent.
Task<std::optional<proto::Report>> Overseer::report_of(NodeId node, uint32_t number) {
  if (!context_.member.liveness.up(node)) co_return std::nullopt;
  const Instant deadline = context_.executor.now() + report_limit;
  co_return parse_report(co_await context_.member.rpc.call(node, method::report, std::to_string(number), deadline,
                                                           RpcPriority::heartbeat));
}

bool Overseer::steps_aside(NodeId node) const {
  const std::map<NodeId, NodeVerdict> sick = context_.member.verdict_watch().sick_nodes();
  return sick.contains(node) && sick.at(node).steps_aside();
}

/// Only the leader judges, so two nodes with a broken link between them do not depose each other in turn.
Task<void> Overseer::watch_primary(InstanceGroup& group) {
  Duration silence{0}, abroad{0};
  while (true) {
    while (!exists(group.known())) co_await group.changed.wait();
    co_await sleep_for(watch_pause);
    const Duration silence_before = std::exchange(silence, 0s);
    const NodeId primary{group.known().primary()};
    const uint64_t epoch = group.known().epoch();
    if (!primary || !group.is_leader()) continue;
    const Instant asked_at = context_.executor.now();
    const std::optional<proto::Report> report = co_await report_of(primary, group.number);
    const bool serves = report && report->epoch() == epoch;
    // A node with a full disk still answers.
    if (serves && steps_aside(primary)) (void)co_await with_timeout(aside_switch_limit, switch_over(group, {}));
    abroad = serves && group.is_far_from_home(primary) ? abroad + watch_pause : 0s;
    if (abroad >= primary_abroad_max) {
      abroad = 0s;
      // It fails until a standby at home has caught up.
      (void)co_await with_timeout(aside_switch_limit, bring_home(group));
    }
    if (serves) continue;
    // A longer wait than the limit was a pause of this node.
    silence = silence_before + watch_pause + std::min(report_limit, context_.executor.now() - asked_at);
    if (!report && silence < primary_silence_max) continue;
    silence = 0s;
    if (co_await group.vacate(epoch, {}))
      context_.log.warning("{} is no longer the primary: {}", context_.member.cluster.name_of(primary),
                           report ? "its server has ended" : "it does not answer");
  }
}

Task<Result<Survey>> Overseer::survey(InstanceGroup& group, Duration limit) {
  Survey found;
  if (!group.id()) co_return found;
  CO_TRY(found.instance, co_await group.fetch(limit / 2));
  if (!exists(found.instance)) co_return found;
  std::vector<NodeId> nodes = group.replicas();
  const NodeId primary{found.instance.primary()};
  if (primary && std::ranges::count(nodes, primary) == 0) nodes.push_back(primary);
  for (const NodeId node : nodes) found.servers[node] = std::nullopt;
  std::erase_if(nodes, [this](NodeId node) { return !context_.member.liveness.up(node); });
  const auto answers =
      co_await context_.member.rpc.call_all(nodes, method::report, std::to_string(group.number), limit / 2);
  for (size_t i = 0; i < nodes.size(); ++i) found.servers[nodes[i]] = parse_report(answers[i]);
  co_return found;
}

Task<Overseer::Surveys> Overseer::survey_all(Groups::DirectoryView directory, Duration limit) {
  Surveys all;
  for (const Directory::Entry& instance : all_instances(*directory)) all.emplace_back(instance, Survey());
  const auto survey_one = [&](uint32_t number, Result<Survey>& found) -> Task<void> {
    found = co_await survey(groups_.instance(number), limit);
  };
  TaskGroup surveying(context_.executor);
  for (auto& [instance, found] : all) surveying.spawn(survey_one(instance.number(), found));
  co_await surveying.join();
  co_return all;
}

Task<Status> Overseer::check_dispensable(InstanceGroup& group, NodeId node) {
  // A server that hangs never ends its check, and must be replaceable.
  const Instant patient_until = context_.executor.now() + oversight_limit;
  for (;; co_await sleep_for(switch_poll)) {
    CO_TRY(const Survey found, co_await survey(group, oversight_limit));
    const auto server = found.servers.find(node ? node : NodeId{found.instance.primary()});
    if (server == found.servers.end() || !server->second) co_return Status();  // no server is there to be lost
    const bool is_checking = server->second->on_newest_base().verdict() == proto::Testimony::CHECKING;
    if (is_checking && context_.executor.now() < patient_until) continue;
    const std::map<NodeId, std::string> objections = found.objections();
    if (objections.size() != 1 || !objections.contains(server->first)) co_return Status();
    co_return fail(ErrorCode::invalid_argument,
                   "the server of {} would be built anew, and only it has {}: see asterism db status",
                   context_.member.cluster.name_of(server->first), objections.begin()->second);
  }
}

/// The standby that has caught up best, at home if one has there. 0 where none has.
NodeId Overseer::choose_successor(const InstanceGroup& group, const Survey& found, NodeId target) const {
  NodeId successor;
  std::pair<bool, uint64_t> best_rank;
  for (const auto& [node, report] : found.servers) {
    if (target ? node != target : steps_aside(node)) continue;
    if (!report || report->role() != proto::Report::STANDBY) continue;
    const std::pair rank{group.is_far_from_home(node), found.lag_bytes(*report)};
    if (rank.second >= successor_lag_bytes_max || (successor && rank >= best_rank)) continue;
    successor = node;
    best_rank = rank;
  }
  return successor;
}

Task<Status> Overseer::bring_home(InstanceGroup& group) {
  CO_TRY_STATUS(co_await check_dispensable(group, {}));
  CO_TRY(const Survey found, co_await survey(group, oversight_limit));
  const NodeId successor = choose_successor(group, found, {});
  if (!successor || group.is_far_from_home(successor) || !group.is_far_from_home(NodeId{found.instance.primary()}))
    co_return Status();
  context_.log.info("the primary moves home, to {}", context_.member.cluster.name_of(successor));
  CO_TRY(std::ignore, co_await replace_primary(group, found.instance, successor));
  co_return Status();
}

Task<Result<NodeId>> Overseer::switch_over(InstanceGroup& group, NodeId target) {
  CO_TRY(const Survey found, co_await survey(group, oversight_limit));
  if (target && target.value == found.instance.primary()) co_return target;
  const NodeId successor = choose_successor(group, found, target);
  if (!successor)
    co_return fail(ErrorCode::invalid_argument, "{} has no standby that has caught up: see asterism db status",
                   target ? context_.member.cluster.name_of(target) : "the cluster");
  co_return co_await replace_primary(group, found.instance, successor);
}

Task<Result<NodeId>> Overseer::restart(InstanceGroup& group) {
  CO_TRY(const Survey found, co_await survey(group, oversight_limit));
  if (found.servers.empty()) co_return fail(ErrorCode::not_found, "the instance does not run");
  if (found.servers.size() == 1) co_return co_await replace_primary(group, found.instance, {});
  // The standbys may still be starting with the new settings.
  while (true) {
    Result<NodeId> primary = co_await switch_over(group, {});
    if (primary || primary.error().code != ErrorCode::invalid_argument) co_return primary;
    co_await sleep_for(watch_pause);
    CO_TRY(const Survey latest, co_await survey(group, oversight_limit));
    if (const std::string trouble = latest.trouble_of_all_but({latest.instance.primary()}); !trouble.empty())
      co_return fail(ErrorCode::invalid_argument, "no standby runs, so the primary goes on: {}", trouble);
  }
}

/// The primary steps down by itself if it can, since only it knows which commits it has acknowledged.
Task<Status> Overseer::end_primary(InstanceGroup& group, const Instance& instance, NodeId successor) {
  const NodeId primary{instance.primary()};
  const auto is_up = [&] { return primary && context_.member.liveness.up(primary); };
  if (is_up()) {
    proto::StepDown request;
    request.set_instance(group.number);
    request.set_epoch(instance.epoch());
    request.set_successor(successor.value);
    const Instant deadline = context_.executor.now() + save_commits_limit;
    Task<Result<Bytes>> asking =
        context_.member.rpc.call(primary, method::step_down, request.SerializeAsString(), deadline);
    const Result<Bytes> answer = co_await with_timeout_unless(watch_pause, is_up, deadline, std::move(asking));
    if (answer) co_return Status();
    // Otherwise its server does not serve, or the node is down.
    if (answer.error().code == ErrorCode::timeout && is_up()) co_return fail(answer.error());
  }
  CO_TRY_STATUS(co_await group.vacate(instance.epoch(), successor));
  co_return Status();
}

Task<Result<NodeId>> Overseer::replace_primary(InstanceGroup& group, Instance instance, NodeId successor) {
  CO_TRY_STATUS(co_await end_primary(group, instance, successor));
  while (true) {
    co_await sleep_for(switch_poll);
    CO_TRY(const Instance latest, co_await group.fetch(oversight_limit));
    const NodeId primary{latest.primary()};
    const std::optional<proto::Report> report = co_await report_of(primary, group.number);
    if (report && report->role() == proto::Report::PRIMARY && report->epoch() == latest.epoch()) co_return primary;
  }
}

}  // namespace asterism::databases
