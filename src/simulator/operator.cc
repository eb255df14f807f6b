#include "simulator/operator.h"

#include "simulator/node_call.h"

namespace asterism::simulation {

constexpr Duration command_limit = 8s, recover_limit = 30s, command_again_after = 200ms;

static NodeId id_of(size_t node) { return NodeId{static_cast<uint32_t>(node + 1)}; }

static bool is_refusal(const Error& error) {
  return error.code == ErrorCode::already_exists || error.code == ErrorCode::invalid_argument ||
         error.code == ErrorCode::not_found;
}

Operator::Operator(SimulatedCluster& cluster, const Workloads& workloads)
    : cluster_(cluster),
      workloads_(workloads),
      random_(cluster.simulation().stream(85)),
      next_spare_(cluster.founders()) {}

/// Of the freshest node, until one answers.
Task<Status> Operator::ask(Request request) {
  const auto work = [request](Node& node, NodeProcess&, Instant deadline) -> Task<Result<bool>> {
    CO_TRY_STATUS(co_await request(node, deadline));
    co_return true;
  };
  while (true) {
    if (const Node* node = cluster_.freshest()) {
      const auto answer = co_await call_node<bool>(cluster_, node->config().id.value - 1, command_limit, work);
      if (answer) co_return Status();
      if (is_refusal(answer.error())) co_return fail(answer.error());
    }
    co_await sleep_for(command_again_after);
  }
}

Task<std::optional<size_t>> Operator::join(NodeId replaces, bool lose_data) {
  while (cluster_.freshest() == nullptr) co_await sleep_for(command_again_after);
  const NodeInfo joiner = cluster_.prepare_to_join(next_spare_);
  const MemberRequest request{.comes = {{.node = joiner, .replaces = replaces}}, .lose_data = lose_data};
  const Status begun = co_await ask([=](Node& node, Instant deadline) -> Task<Status> {
    // An attempt without an answer may have been taken.
    CO_TRY_STATUS(co_await node.metadata().barrier(deadline));
    if (node.cluster().node(joiner.id) != nullptr) co_return Status();
    co_return co_await node.change_members(request, deadline);
  });
  if (!begun) {
    refusal_ = begun.error();
    co_return std::nullopt;
  }
  cluster_.simulation().tell(sim::Simulation::no_machine,
                             fmt::format("the operator has {} join{}", joiner.name,
                                         replaces ? fmt::format(" in the place of n{}", replaces) : ""));
  cluster_.revive(next_spare_);
  co_return next_spare_++;
}

Task<std::optional<size_t>> Operator::add() { return join({}, false); }

Task<std::optional<size_t>> Operator::replace(size_t dead) {
  if (const auto joiner = co_await join(id_of(dead), false)) co_return joiner;
  if (!refusal_.message.contains("--lose-data")) co_return std::nullopt;
  accept_loss(refusal_.message);
  co_return co_await join(id_of(dead), true);
}

Task<bool> Operator::decommission(size_t node) {
  cluster_.simulation().tell(sim::Simulation::no_machine, fmt::format("the operator decommissions n{}", node + 1));
  const auto request = [node](Node& asked, Instant deadline) {
    return asked.change_members({.leaves = {id_of(node)}}, deadline);
  };
  co_return (co_await ask(request)).has_value();
}

Task<bool> Operator::cancel(size_t node) {
  cluster_.simulation().tell(sim::Simulation::no_machine, fmt::format("the operator cancels n{}", node + 1));
  const auto request = [node](Node& asked, Instant deadline) { return asked.cancel_change(id_of(node), deadline); };
  co_return (co_await ask(request)).has_value();
}

void Operator::accept_loss(const std::string& report) {
  cluster_.simulation().tell(sim::Simulation::no_machine, "the operator is told: " + report);
  for (const auto& workload : workloads_) workload->accept_loss(report, destruction_);
}

/// One step of `node remove` or `node replace`.
Task<Status> Operator::take_out(size_t dead, bool lose_data) {
  const NodeId id = id_of(dead);
  const ClusterState& state = cluster_.freshest()->cluster();
  if (state.change()) {
    if (state.change()->is_dead(id)) co_return Status();
    cluster_.simulation().tell(sim::Simulation::no_machine, fmt::format("the operator gives n{} up", id));
    co_return co_await ask([=](Node& node, Instant deadline) { return node.give_up(id, deadline, lose_data); });
  }
  if (state.nodes().size() <= 3 || random_.chance(0.5)) {
    (void)co_await replace(dead);
    co_return Status();
  }
  cluster_.simulation().tell(sim::Simulation::no_machine, fmt::format("the operator removes n{}", id));
  co_return co_await ask([=](Node& node, Instant deadline) {
    return node.change_members({.leaves = {id}, .dead = true, .lose_data = lose_data}, deadline);
  });
}

/// As the commands do, without waiting for anything.
void Operator::stop_removed() {
  for (const NodeId id : std::set(cluster_.freshest()->cluster().removed_nodes()))
    if (cluster_.present(id.value - 1)) cluster_.bury(id.value - 1, sim::Crash::kill);
}

Task<bool> Operator::look(Destruction destruction) {
  destruction_ = destruction;
  if (cluster_.freshest() == nullptr) co_return false;
  stop_removed();
  if (cluster_.freshest() == nullptr) co_return false;
  using Problems = std::vector<Problem>;
  const auto problems =
      co_await call_node<Problems>(cluster_, cluster_.freshest()->config().id.value - 1, command_limit,
                                   [](Node& node, NodeProcess&, Instant deadline) -> Task<Result<Problems>> {
                                     co_return co_await node.find_problems(deadline);
                                   });
  if (!problems) co_return false;
  const auto names = [&](std::string_view command) {
    return std::ranges::any_of(*problems, [&](const Problem& problem) { return problem.what.contains(command); });
  };
  for (const Problem& problem : *problems)
    if (problem.lost) accept_loss(problem.what);
  if (names(recover_command)) {
    // It may find more than `status` did a moment before.
    const auto recover = [](Node& node, NodeProcess&, Instant until) -> Task<Result<Problems>> {
      Problems named;
      // After an error the next look repeats the command.
      (void)co_await node.recover(true, named, until);
      co_return named;
    };
    const auto recovered = co_await call_node<Problems>(cluster_, cluster_.some_node(random_), recover_limit, recover);
    for (const Problem& problem : recovered.value_or(Problems())) accept_loss(problem.what);
  } else if (names("--accept-losses")) {
    (void)co_await ask([](Node& node, Instant deadline) { return node.accept_losses(deadline); });
  }
  for (size_t node = 0; node < cluster_.nodes() && cluster_.freshest() != nullptr; ++node) {
    if (!cluster_.is_buried(node) || cluster_.freshest()->cluster().node(id_of(node)) == nullptr) continue;
    const Status begun = co_await take_out(node, false);
    if (begun || !begun.error().message.contains("--lose-data") || cluster_.freshest() == nullptr) continue;
    accept_loss(begun.error().message);
    (void)co_await take_out(node, true);
  }
  const bool calm = problems->empty();
  co_return calm;
}

}  // namespace asterism::simulation
