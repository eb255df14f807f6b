// How a node gets ready to be stopped without any request failing, and how others take notice.
#include "node/node_parts.h"

#include "engine/runtime/timeout.h"
#include "front/http/json_members.h"
#include "front/service/user_programs.h"
#include "node/node_rpc.h"

namespace asterism {

constexpr Duration steady_least = 5s;      // by then drivers are back on a node that came back
constexpr Duration steady_patience = 60s;  // for that, and for the clearance
constexpr Duration down_patience = 4s;     // for a node that is down to come back
constexpr Duration departure_ask_limit = 2s;
constexpr Duration announcing = 500ms;     // in which clients that listen to events go elsewhere
constexpr Duration finish_patience = 12s;  // beyond what any request may take
constexpr Duration last_words = 200ms;     // in which clients read the last answers
constexpr Duration hand_over_patience = 5s;
/// After SIGTERM: for primaries and clients, and for all that is handed over.
constexpr Duration programs_stop_patience = 3s, hand_over_stop_limit = 4s;
/// Nodes that are stopped together get their signals within the first, and answer within the second.
constexpr Duration signals_spread = 20ms, stay_ask_limit = 300ms;

namespace {

constexpr uint8_t node_goes = 0, node_serves = 1;

}  // namespace

void Node::Parts::handle_departures() {
  member->liveness.on_change([this](NodeId, bool) { steady_since = ports.executor.now(); });
  member->rpc.handle(rpc_method::node_steady, [this](RpcRequest) -> Task<Result<Bytes>> {
    Bytes answer;
    ByteWriter(answer).u64_le(static_cast<uint64_t>(steady_for() / 1ms));
    co_return answer;
  });
  member->rpc.handle(rpc_method::node_departure, [this](RpcRequest request) -> Task<Result<Bytes>> {
    if (request.payload.size() != 1) co_return fail(ErrorCode::corrupt, "malformed news of a departure");
    shard_service->announce(request.from, request.payload[0] == node_serves);
    co_return Bytes{};
  });
}

/// For how long this node has seen all members up.
Duration Node::Parts::steady_for() const {
  if (!member->all_up()) return Duration{0};
  return ports.executor.now() - std::max(steady_since, started);
}

/// A member that is down, or was until just now, for this node or another one.
Task<Node::Parts::Unsteady> Node::Parts::find_unsteady() {
  std::vector<NodeId> others;
  for (const auto& [id, node] : member->cluster.nodes()) {
    if (!member->liveness.up(id)) co_return Unsteady{member->cluster.machine_name(id), true};
    if (id != config.id) others.push_back(id);
  }
  const auto answers = co_await member->rpc.call_all(others, rpc_method::node_steady, {}, departure_ask_limit);
  Unsteady found;
  for (size_t i = 0; i < others.size(); ++i) {
    ByteReader in(answers[i] ? BytesView(*answers[i]) : BytesView());
    const uint64_t ms = in.u64_le();
    if (in.failed() || ms < static_cast<uint64_t>(steady_least / 1ms))
      found.name = member->cluster.machine_name(others[i]);
  }
  co_return found;
}

Task<void> Node::Parts::tell_departure(uint8_t what) {
  co_await member->rpc.call_all(member->others_up(), rpc_method::node_departure, Bytes(1, static_cast<char>(what)),
                                departure_ask_limit);
}

Task<void> Node::Parts::tell_serving() { return tell_departure(node_serves); }

Task<std::vector<Obstacle>> Node::Parts::ask_to_drain(Node& node) {
  is_asking_to_drain = true;
  const Checkup found = co_await node.check_up({}, ports.executor.now() + departure_ask_limit);
  is_asking_to_drain = false;
  co_return found.clearance.against_stop(member->cluster.machine_name(config.id));
}

Task<Status> Node::Parts::wait_for_clearance(Node& node) {
  const Instant began = ports.executor.now();
  Instant hopeful_at = began;  // the latest look at which nothing needed an operator
  while (!drain_is_forced) {
    const Unsteady unsteady = co_await find_unsteady();
    bool needs_operator = unsteady.down;
    if (!unsteady.name.empty()) {
      drain_waits_for =
          unsteady.down ? unsteady.name + " is down"
                        : fmt::format("{} has not seen all nodes up for {} s yet", unsteady.name, steady_least / 1s);
    } else {
      const std::vector<Obstacle> obstacles = co_await ask_to_drain(node);
      if (obstacles.empty()) co_return Status{};
      const auto lasting = std::ranges::find_if(obstacles, &Obstacle::lasts);
      needs_operator = lasting != obstacles.end();
      drain_waits_for = needs_operator ? lasting->what : obstacles.back().what;
    }
    const Instant now = ports.executor.now();
    if (!needs_operator) hopeful_at = now;
    if (!drain_is_forced && (now - hopeful_at >= down_patience || now - began >= steady_patience))
      co_return fail(ErrorCode::unavailable, "{}: without {} as well, requests could fail. {} --force to accept that",
                     drain_waits_for, config.name, needs_operator ? "Say" : "Try again later, or say");
    // Two nodes that have asked at once do not meet again.
    co_await sleep_for(ports.random.between(50, 250) * 1ms);
  }
  co_return Status{};
}

Task<void> Node::Parts::send_clients_away() {
  // Clients were never told of it.
  if (config.place.is_witness) co_return;
  shard_service->refuse_connections();
  co_await tell_departure(node_goes);
  co_await sleep_for(announcing);
  shard_service->refuse_requests();
  const Instant until = ports.executor.now() + finish_patience;
  while (shard_service->open_requests() > 0 && ports.executor.now() < until) co_await sleep_for(node_poll);
  co_await sleep_for(last_words);
  shard_service->stop();
}

Task<void> Node::Parts::hand_programs_over(Duration patience) {
  for (auto& [name, service] : services)
    if (auto* programs = dynamic_cast<UserPrograms*>(service.get()))
      co_await programs->hand_over(ports.executor.now() + patience);
}

Task<void> Node::Parts::hand_leaders_over(Duration patience) {
  for (const Instant late = ports.executor.now() + patience;
       member->host.hand_over() > 0 && ports.executor.now() < late;)
    co_await sleep_for(20 * node_poll);
}

Task<void> Node::Parts::drain(Node& node) {
  drain_error.reset();
  // The other nodes do without an absent one already.
  const bool is_cut_off = faulty_network != nullptr && faulty_network->isolated();
  if (!is_cut_off && member->liveness.verdict_of(config.id).standing != Standing::absent) {
    if (Status cleared = co_await wait_for_clearance(node); !cleared) {
      drain_error = cleared.error().message;
      log.warning("is not drained: {}", *drain_error);
      drain_phase = DrainPhase::none;
      co_return;
    }
  }
  log.info("serves no new clients: it is drained");
  drain_phase = DrainPhase::draining;
  co_await hand_programs_over(hand_over_patience);
  co_await send_clients_away();
  // Otherwise the groups that prefer this node would give it their leadership back.
  member->host.note_drained();
  co_await hand_leaders_over(hand_over_patience);
  // Until now these ports have told their clients of the new leaders.
  for (auto& [service, metered] : meters) {
    metered.clients.close_to_clients();
    metered.plain_clients.close_to_clients();
  }
  if (Status flushed = co_await store->flush(); !flushed)
    log.warning("the store was not flushed: {}", flushed.error().to_string());
  drain_phase = DrainPhase::drained;
  log.info("is drained: it may be stopped");
}

/// Whether more than half of the members serve on without this node.
Task<bool> Node::Parts::majority_stays() {
  const auto& members = member->cluster.nodes();
  const std::vector<NodeId> others = member->others_up();
  if (2 * others.size() <= members.size()) co_return false;
  co_await sleep_for(signals_spread);
  const auto stays = [](const Result<Bytes>& answer) {
    const auto load = parse_json_object(answer.value_or(""));
    const std::string state = load ? exact_text_member(*load, "state") : "";
    return state == to_string(NodeState::serving) || state == to_string(NodeState::rebuilding);
  };
  const auto answers = co_await member->rpc.call_all(others, rpc_method::node_load, {}, stay_ask_limit);
  co_return 2 * static_cast<size_t>(std::ranges::count_if(answers, stays)) > members.size();
}

/// A drain that needs no clearance, since the node stops in any case.
Task<Status> Node::Parts::hand_over_before_stop() {
  if (!co_await majority_stays()) co_return Status();
  log.info("hands its primaries and leaders over");
  TaskGroup leaving(ports.executor);
  leaving.spawn(send_clients_away());
  const Instant began = ports.executor.now();
  leaving.spawn(hand_programs_over(programs_stop_patience));
  while (leaving.size() > 0 && ports.executor.now() < began + programs_stop_patience) co_await sleep_for(node_poll);
  co_await hand_leaders_over(hand_over_stop_limit);
  co_return Status();
}

Task<void> Node::prepare_stop(Instant deadline) {
  Parts& parts = *parts_;
  const NodeState now = parts.state();
  // Its groups take no writes, or its services have stopped.
  if (now == NodeState::starting || now == NodeState::failed || now == NodeState::left) co_return;
  if (now == NodeState::serving || now == NodeState::rebuilding) {
    parts.drain_phase = DrainPhase::draining;
    const Instant late = std::min(deadline, parts.ports.executor.now() + hand_over_stop_limit);
    if (!co_await with_deadline(late, parts.hand_over_before_stop()))
      parts.log.warning("has not handed everything over in time");
  }
  TaskGroup preparing(parts.ports.executor);
  for (auto& [name, service] : parts.services)
    if (auto* programs = dynamic_cast<UserPrograms*>(service.get())) preparing.spawn(programs->prepare_stop(deadline));
  co_await preparing.join();
}

Status Node::begin_drain(bool force) {
  Parts& parts = *parts_;
  if (parts.drain_phase != DrainPhase::none) {
    if (force) parts.drain_is_forced = true;
    return {};
  }
  const bool serves = parts.state() == NodeState::serving || parts.state() == NodeState::rebuilding;
  const bool is_ready = parts.http && (parts.config.place.is_witness || parts.shard_service->is_listening());
  if (!serves || !is_ready)
    return fail(ErrorCode::invalid_argument, "{} does not serve: it can be stopped", parts.config.name);
  parts.drain_phase = DrainPhase::waiting;
  parts.drain_waits_for.clear();
  parts.drain_is_forced = force;
  parts.tasks.spawn(parts.drain(*this));
  return {};
}

}  // namespace asterism
