#include "simulator/members.h"

#include <algorithm>

#include "engine/runtime/sim/sim_network.h"
#include "simulator/node_call.h"

namespace asterism::simulation {

constexpr Duration ask_limit = 5s;
constexpr int tries_most = 20;
constexpr double moves_only_share = 0.4;

static bool comes(MemberStep what) { return what == MemberStep::add || what == MemberStep::replace; }

static const char* to_string(MemberStep what) {
  switch (what) {
    case MemberStep::add:
      return "add";
    case MemberStep::decommission:
      return "decommission";
    case MemberStep::replace:
      return "replace";
    case MemberStep::remove:
      return "remove";
    case MemberStep::rebalance:
      return "rebalance";
    case MemberStep::upgrade:
      return "upgrade";
  }
  return "unknown";
}

MemberPlan MemberPlan::from(Random& random) {
  MemberPlan plan;
  const auto maybe_cancelled = [&]() -> std::optional<Duration> {
    if (random.chance(0.65)) return std::nullopt;
    return sim::random_between(random, 1ms, 3s);
  };
  // Where no disk is lost, rows with one replica tell of every mistake of a move.
  if (random.chance(moves_only_share)) {
    plan.pause_most = sim::random_between(random, 200ms, 3s);
    plan.calm = random.chance(0.6);
    for (uint64_t steps = 2 + random.below(12); steps > 0; --steps)
      plan.steps.push_back({MemberStep::rebalance, maybe_cancelled()});
    return plan;
  }
  if (random.chance(0.4)) plan.pause_most = 0s;
  plan.steps.push_back({random.chance(0.7) ? MemberStep::add : MemberStep::replace, maybe_cancelled()});
  for (uint64_t more = random.below(3); more > 0; --more) {
    const MemberStep what = random.chance(0.4)   ? MemberStep::decommission
                            : random.chance(0.4) ? MemberStep::remove
                            : random.chance(0.5) ? MemberStep::add
                                                 : MemberStep::replace;
    plan.steps.push_back({what, maybe_cancelled()});
  }
  for (Step& step : plan.steps)
    if (step.what == MemberStep::add && random.chance(0.5))
      step.companions = static_cast<uint32_t>(random.between(1, 2));
  // The range in front of a token that goes moves as a whole; those of a node that comes are new shards.
  for (uint64_t more = random.below(4); more > 0; --more) {
    const auto where = static_cast<ptrdiff_t>(random.below(plan.steps.size() + 1));
    plan.steps.insert(plan.steps.begin() + where, {MemberStep::rebalance, maybe_cancelled()});
  }
  if (random.chance(0.25)) {
    const auto where = static_cast<ptrdiff_t>(random.below(plan.steps.size() + 1));
    plan.steps.insert(plan.steps.begin() + where, {MemberStep::upgrade, std::nullopt});
  }
  return plan;
}

size_t MemberPlan::spares() const {
  size_t count = 0;
  for (const Step& step : steps) count += comes(step.what) + step.companions;
  return count;
}

bool MemberPlan::loses_disks() const {
  return std::ranges::any_of(
      steps, [](const Step& step) { return step.what == MemberStep::replace || step.what == MemberStep::remove; });
}

bool MemberPlan::upgrades() const {
  return std::ranges::any_of(steps, [](const Step& step) { return step.what == MemberStep::upgrade; });
}

std::string MemberPlan::describe() const {
  std::string text;
  for (const Step& step : steps) {
    text += !text.empty() ? ", " : calm ? "members, without other faults: " : "members: ";
    text += to_string(step.what);
    if (step.companions > 0) text += fmt::format(" with {} more", step.companions);
    if (step.cancelled_after)
      text += fmt::format(" (cancelled after {} ms)", step.cancelled_after->count() / 1'000'000);
  }
  return text;
}

MemberLoad::MemberLoad(SimulatedCluster& cluster, Verdict& verdict, MemberPlan plan,
                       std::function<void(size_t, Duration)> on_late)
    : cluster_(cluster),
      verdict_(verdict),
      plan_(std::move(plan)),
      on_late_(std::move(on_late)),
      random_(cluster.simulation().stream(81)) {}

void MemberLoad::start() {
  if (plan_.steps.empty()) return;
  working_ = true;
  cluster_.client_machine(0).spawn(work());
}

Task<void> MemberLoad::work() {
  bool upgrade_is_due = plan_.upgrades();
  for (const MemberPlan::Step& step : plan_.steps) {
    co_await sleep_for(sim::random_between(random_, 0ms, plan_.pause_most));
    if (stopping_ || verdict_.failed()) break;
    TaskGroup companions(cluster_.client_machine(0).executor());
    for (uint32_t i = 0; i < step.companions; ++i) companions.spawn(accompany());
    if (step.what == MemberStep::upgrade)
      co_await upgrade();
    else if (step.what == MemberStep::rebalance)
      co_await rebalance(step);
    else
      co_await carry_out(step);
    co_await companions.join();
    if (step.what == MemberStep::upgrade) upgrade_is_due = false;
    if (step.what != MemberStep::upgrade && step.what != MemberStep::rebalance) co_await wait_for_replicas();
  }
  // Final checks use what only the newest release has.
  if (upgrade_is_due && !verdict_.failed()) co_await upgrade();
  working_ = false;
}

/// Null where no node serves that knows what was seen before: it could take a change for ended that it has not heard
/// of.
const ClusterState* MemberLoad::freshest() {
  Node* node = cluster_.freshest();
  if (node == nullptr || node->metadata().applied_index() < seen_) return nullptr;
  seen_ = node->metadata().applied_index();
  return &node->cluster();
}

/// False: it was refused. Unanswered requests are retried. A frozen node may make the request long after its caller
/// has gone on, so it refers to nothing of the caller's.
Task<bool> MemberLoad::ask(std::function<Task<Status>(Node&, Instant)> request) {
  auto work = [request = std::move(request)](Node& node, NodeProcess&, Instant deadline) -> Task<Result<bool>> {
    CO_TRY_STATUS(co_await request(node, deadline));
    co_return true;
  };
  auto answer = co_await call_node<bool>(cluster_, cluster_.some_node(random_), ask_limit, work);
  refusal_ = answer ? "" : answer.error().message;
  if (answer) co_return true;
  const ErrorCode code = answer.error().code;
  if (code != ErrorCode::already_exists && code != ErrorCode::invalid_argument && code != ErrorCode::not_found &&
      code != ErrorCode::unsupported)
    refusal_.clear();
  co_return false;
}

Task<bool> MemberLoad::begin(MemberStep what, size_t subject, size_t replaced, NodeInfo info) {
  const NodeId id{static_cast<uint32_t>(subject + 1)};
  const NodeId dead = what == MemberStep::replace ? NodeId{static_cast<uint32_t>(replaced + 1)} : NodeId{};
  const std::function<Task<Status>(Node&, Instant)> request = [=](Node& node, Instant deadline) {
    if (what == MemberStep::decommission) return node.change_members({.leaves = {id}}, deadline);
    if (what == MemberStep::remove) return node.change_members({.leaves = {id}, .dead = true}, deadline);
    return node.change_members({.comes = {{.node = info, .replaces = dead}}}, deadline);
  };
  for (int tries = 0; !verdict_.failed();) {
    const bool taken = co_await ask(request);
    // An unanswered attempt may have been taken.
    const ClusterState* state = freshest();
    const bool begun = state != nullptr && ((state->change() && state->change()->concerns(id)) ||
                                            (comes(what) && state->nodes().contains(id)) || state->removed(id));
    if (taken || begun) co_return true;
    // A node that was killed counts as up for a moment; or it was started again.
    const bool seems_up = refusal_.ends_with("decommission this one") && ++tries < tries_most;
    // The balancer's steps end by themselves.
    const bool balancing = refusal_.find("is being rebalanced") != std::string::npos;
    if (!refusal_.empty() && !seems_up && !balancing) {
      cluster_.simulation().tell(sim::Simulation::no_machine, "the change of members is refused: " + refusal_);
      co_return false;
    }
    co_await sleep_for(300ms);
  }
  co_return false;
}

Task<void> MemberLoad::finish(MemberPlan::Step step, size_t subject) {
  const NodeId id{static_cast<uint32_t>(subject + 1)};
  const Instant began = cluster_.simulation().now();
  bool cancelled = false;
  while (!verdict_.failed()) {
    const ClusterState* state = freshest();
    const bool over = state != nullptr && (!state->change() || !state->change()->concerns(id));
    const bool known = state != nullptr && (state->nodes().contains(id) || state->removed(id));
    if (over && known) co_return;
    if (step.cancelled_after && !cancelled && cluster_.simulation().now() - began >= *step.cancelled_after)
      cancelled = co_await ask([id](Node& node, Instant deadline) { return node.cancel_change(id, deadline); });
    // Where the subject hears late, little moves.
    const size_t late = cluster_.some_node(random_);
    if (!stopping_ && random_.chance(0.1) && (late != subject || random_.chance(0.2)))
      delay_news(late, sim::random_between(random_, 200ms, 5s));
    co_await sleep_for(50ms);
  }
}

/// A node hears late of what was decided, while it talks to everybody else.
void MemberLoad::delay_news(size_t late, Duration time) {
  Node* node = cluster_.serving(late);
  const NodeId leader = node != nullptr ? node->metadata().leader() : NodeId{};
  if (!leader || leader.value == late + 1) return;
  cluster_.simulation().network().clog(leader.value - 1, static_cast<uint32_t>(late), time);
  on_late_(late, time);
}

/// A node that ranges with one replica neither come from nor go to when `subject` gets these tokens: were it to hear
/// late of the move, the move would wait for it.
std::optional<size_t> MemberLoad::bystander(const ClusterState& state, NodeId subject,
                                            const std::vector<int64_t>& tokens) {
  Ring others = state.ring();
  others.remove(subject);
  std::set<NodeId> concerned{subject};
  for (const auto* changed : {&state.nodes().at(subject).tokens, &tokens})
    for (int64_t token : *changed)
      if (!others.tokens().empty()) concerned.insert(others.place_simple(token, 1).front());
  std::vector<size_t> found;
  for (const auto& [id, node] : state.nodes())
    if (!concerned.contains(id)) found.push_back(id.value - 1);
  if (found.empty()) return std::nullopt;
  return found[random_.below(found.size())];
}

/// A random part of them is replaced by others.
std::vector<int64_t> MemberLoad::other_tokens(const std::vector<int64_t>& tokens) {
  std::vector<int64_t> others = tokens;
  for (int64_t& token : others)
    if (random_.chance(0.6)) token = static_cast<int64_t>(random_.next() | 1);
  if (others == tokens) others.front() = static_cast<int64_t>(random_.next() | 1);
  return others;
}

Task<void> MemberLoad::rebalance(MemberPlan::Step step) {
  const size_t subject = cluster_.some_node(random_);
  const NodeId id{static_cast<uint32_t>(subject + 1)};
  while (!verdict_.failed() && !stopping_) {
    const ClusterState* state = freshest();
    if (state != nullptr && !state->nodes().contains(id)) co_return;
    if (state != nullptr) {
      const std::vector<int64_t> tokens = other_tokens(state->nodes().at(id).tokens);
      const std::optional<size_t> aside = bystander(*state, id, tokens);
      if (random_.chance(0.7))
        delay_news(aside && random_.chance(0.8) ? *aside : cluster_.some_node(random_),
                   sim::random_between(random_, 200ms, 5s));
      const bool taken =
          co_await ask([id, tokens](Node& node, Instant deadline) { return node.move_tokens(id, tokens, deadline); });
      state = freshest();
      const bool begun = state != nullptr && state->change() && state->change()->moves == id;
      if (taken || begun) break;
      if (!refusal_.empty()) {
        cluster_.simulation().tell(sim::Simulation::no_machine, "other tokens are refused: " + refusal_);
        co_return;
      }
    }
    co_await sleep_for(300ms);
  }
  cluster_.simulation().tell(sim::Simulation::no_machine, fmt::format("n{} gets other tokens", subject + 1));
  co_await finish(step, subject);
}

/// Whether all nodes that take part get there within a while, as far as faults let them.
Task<bool> MemberLoad::reaches_level(FeatureLevel level) {
  for (int tries = 0; tries < tries_most; ++tries) {
    const ClusterState* state = freshest();
    if (state != nullptr && state->level() >= level) co_return true;
    co_await sleep_for(100ms);
  }
  co_return false;
}

/// One node after the other is ended and started with the newer version. Before the last one the level must not rise.
Task<void> MemberLoad::upgrade() {
  std::vector<size_t> left;
  for (size_t i = 0; i < cluster_.founders(); ++i)
    if (cluster_.present(i)) left.push_back(i);
  while (!left.empty() && !verdict_.failed()) {
    const ClusterState* state = freshest();
    if (state != nullptr && state->level() > cluster_.founders_level())
      co_return verdict_.fail("the feature level rose before every node supported it");
    const size_t chosen = random_.below(left.size());
    const size_t node = left[chosen];
    left.erase(left.begin() + static_cast<ptrdiff_t>(chosen));
    cluster_.set_level(node, newest_feature_level);
    sim::Machine& machine = cluster_.node_machine(node);
    if (machine.running()) machine.crash(random_.chance(0.7) ? sim::Crash::kill : sim::Crash::power);
    co_await sleep_for(sim::random_between(random_, 10ms, 500ms));
    if (!machine.running()) machine.start();
    co_await sleep_for(sim::random_between(random_, 10ms, 800ms));
  }
  cluster_.simulation().tell(sim::Simulation::no_machine, "every node has the newer version");
  (void)co_await reaches_level(newest_feature_level);
}

/// No group that moves may count on the vote of a node that has never run.
Task<void> MemberLoad::start_late(size_t subject) {
  co_await sleep_for(sim::random_between(random_, 100ms, 1500ms));
  if (cluster_.node_machine(subject).running()) co_return;
  const NodeId id = cluster_.config(subject).id;
  for (size_t i = 0; i < cluster_.nodes(); ++i) {
    Node* node = cluster_.serving(i);
    if (node == nullptr) continue;
    for (const auto& [number, group] : node->cluster().groups().all())
      if (group.moving() && !group.has_replica(id) && node->raft_host().has_group(number) &&
          node->raft_host().raft(number).configuration().is_voter(id))
        verdict_.fail(fmt::format("n{} votes in group {} before it has started", id, number));
  }
  cluster_.node_machine(subject).start();
}

/// As the commands do: only then may the next node be lost.
Task<void> MemberLoad::wait_for_replicas() {
  const auto none_missing = [](Node& node, Instant deadline) -> Task<Status> {
    CO_TRY_STATUS(co_await node.metadata().barrier(deadline));
    for (const Problem& problem : co_await node.find_problems(deadline))
      if (problem.missing > 0) co_return fail(ErrorCode::unavailable, "{}", problem.what);
    co_return Status();
  };
  while (!verdict_.failed() && !co_await ask(none_missing)) co_await sleep_for(100ms);
}

Task<void> MemberLoad::accompany() {
  co_await sleep_for(sim::random_between(random_, 0ms, 1s));
  MemberPlan::Step step{.what = MemberStep::add};
  if (random_.chance(0.3)) step.cancelled_after = sim::random_between(random_, 1ms, 1s);
  const NodeConfig& other = cluster_.config(cluster_.some_node(random_));
  co_await carry_out(step, !other.joined && random_.chance(0.5) ? other.id : NodeId{});
}

/// `machine`: the first node of the joiner's machine, unless that is the joiner.
Task<void> MemberLoad::carry_out(MemberPlan::Step step, NodeId machine) {
  size_t subject = cluster_.some_node(random_), replaced = 0;
  while (freshest() == nullptr) co_await sleep_for(100ms);
  if (stopping_) co_return;  // Everything heals, and the machines of the steps that have not begun run by then.
  NodeInfo joiner;
  if (comes(step.what)) {
    replaced = subject;
    subject = cluster_.founders() + used_++;
    joiner = cluster_.prepare_to_join(subject, machine);
  }
  // As `node add` does, some nodes start only when their change has begun.
  const bool starts_late = comes(step.what) && random_.chance(0.5);
  if (comes(step.what) && !starts_late) cluster_.node_machine(subject).start();
  const bool kills = step.what == MemberStep::replace || step.what == MemberStep::remove;
  const size_t dead = step.what == MemberStep::replace ? replaced : subject;
  if (kills) {
    cluster_.set_present(dead, false);
    sim::Machine& victim = cluster_.node_machine(dead);
    if (victim.running()) victim.crash(random_.chance(0.5) ? sim::Crash::kill : sim::Crash::power);
  }
  const bool begun = co_await begin(step.what, subject, replaced, joiner);
  if (begun && starts_late) co_await start_late(subject);
  if (begun) {
    cluster_.set_present(subject, step.what != MemberStep::remove);
    cluster_.simulation().tell(sim::Simulation::no_machine, fmt::format("the change of n{} has begun", subject + 1));
    co_await finish(step, subject);
  }
  const ClusterState* state = freshest();
  const auto member = [&](size_t node) {
    return state != nullptr && state->nodes().contains(NodeId{static_cast<uint32_t>(node + 1)});
  };
  cluster_.set_present(subject, member(subject));
  cluster_.simulation().tell(sim::Simulation::no_machine,
                             fmt::format("n{} is {} now", subject + 1, member(subject) ? "a member" : "no member"));
  if (comes(step.what) && !member(subject) && cluster_.node_machine(subject).running())
    cluster_.node_machine(subject).crash(sim::Crash::kill);
  if (!kills || !member(dead)) co_return;
  // The way back leads to the old node.
  cluster_.set_present(dead, true);
  if (!cluster_.node_machine(dead).running()) cluster_.node_machine(dead).start();
}

}  // namespace asterism::simulation
