#include "simulator/log/scale.h"

#include <algorithm>
#include <numeric>
#include <ranges>

#include "services/log/simulation/topic_load.h"
#include "simulator/liveness_check.h"
#include "simulator/load.h"
#include "simulator/node_call.h"
#include "simulator/tables_of.h"

namespace asterism::simulation {
namespace {

constexpr uint32_t scale_founders = 5, scale_clients = 4, racks_most = 20;
/// Nodes that one command names while the cluster forms, and the commands by which it grows under load.
constexpr uint32_t formed_at_once = 250, join_commands = 5;
constexpr Duration scale_step_limit = 60s, scale_look_every = 50ms;
constexpr Duration idle_after = 10s, idle_for = 20s, loaded_for = 3s;
constexpr Duration notice_limit = 2s;

double in_seconds(Duration time) { return std::chrono::duration<double>(time).count(); }

/// The nodes take turns in the racks. Those that join under load come as machines of two cores.
std::vector<NodePlace> scale_places(uint32_t nodes, uint32_t joiners) {
  const uint32_t racks = std::min(racks_most, nodes);
  const auto in_rack = [&](uint32_t machine) {
    return NodePlace{.datacenter = "dc1", .rack = fmt::format("rack{}", machine % racks + 1)};
  };
  std::vector<NodePlace> places;
  for (uint32_t i = 0; i < nodes; ++i) places.push_back(in_rack(i));
  for (uint32_t i = 0; i < joiners; ++i) {
    places.push_back(in_rack(i / 2));
    if (i % 2 == 1) places.back().machine = NodeId{nodes + i};
  }
  places.insert(places.end(), scale_clients, {.datacenter = "dc1", .rack = "clients"});
  return places;
}

class ScaleRun {
 public:
  explicit ScaleRun(const ScaleOptions& options);
  ScaleResult go();

 private:
  bool form();
  bool set_up();
  void measure_idle();
  bool grow();
  bool lose_rack();
  bool check();

  bool begin_join(size_t first, size_t end);
  bool end_join(size_t end);
  bool change_members(const MemberRequest& request);
  bool loads_go_on();
  bool has_settled();
  std::string find_crowded_copies();
  std::vector<Node*> living();
  bool wait(std::string_view what, const std::function<bool()>& condition, Duration limit = scale_step_limit);
  bool await(std::string_view what, Task<void> task);
  void tell(const std::string& line) { options_.tell(Duration(simulation_.now().ns), line); }

  const ScaleOptions options_;
  const uint64_t bytes_before_ = options_.resident_bytes();
  sim::Simulation simulation_;
  sim::SeededRandom random_;
  Verdict verdict_;
  JournalChecker journal_{verdict_};
  ScaleResult result_;
  std::unique_ptr<Load> tables_;
  std::unique_ptr<TopicLoad> topic_;
  std::unique_ptr<SimulatedCluster> cluster_;
};

ScaleRun::ScaleRun(const ScaleOptions& options)
    : options_(options), simulation_(options.seed), random_(simulation_.stream(1)) {
  result_.joined = options.nodes / 10;
  ClusterShape shape;
  shape.nodes = scale_founders;
  shape.spares = options.nodes + result_.joined - scale_founders;
  shape.clients = scale_clients;
  shape.places = scale_places(options.nodes, result_.joined);
  shape.services = {"log"};
  shape.tuning.background_compaction = false;
  shape.tuning.memtable_bytes = shape.tuning.state_bytes = shape.tuning.wal_segment_bytes = 256 << 10;
  shape.tuning.snapshot_after_bytes = 64 << 10;
  shape.tuning.tokens_per_node = 4;
  shape.tuning.defects = options.defects;
  cluster_ = std::make_unique<SimulatedCluster>(simulation_, shape, journal_);
}

bool ScaleRun::wait(std::string_view what, const std::function<bool()>& condition, Duration limit) {
  // A condition looks at every node, which is too much after every event.
  for (const Instant until = simulation_.now() + limit; !verdict_.failed() && !condition();) {
    if (simulation_.now() >= until) verdict_.fail(fmt::format("{} did not happen within {} s", what, limit / 1s));
    simulation_.run_for(scale_look_every);
  }
  return !verdict_.failed();
}

bool ScaleRun::await(std::string_view what, Task<void> task) {
  const auto done = cluster_->spawn(0, std::move(task));
  return wait(what, [&] { return *done; });
}

std::vector<Node*> ScaleRun::living() {
  std::vector<Node*> nodes;
  for (size_t i = 0; i < cluster_->nodes(); ++i)
    if (Node* node = cluster_->serving(i)) nodes.push_back(node);
  return nodes;
}

/// Asks some member, as an operator does.
bool ScaleRun::change_members(const MemberRequest& request) {
  const auto ask = [](ScaleRun& run, MemberRequest wanted) -> Task<void> {
    const auto change = [wanted](Node& node, NodeProcess&, Instant deadline) -> Task<Result<bool>> {
      CO_TRY_STATUS(co_await node.change_members(wanted, deadline));
      co_return true;
    };
    const auto changed = co_await call_node<bool>(*run.cluster_, run.cluster_->some_node(run.random_), 60s, change);
    if (!changed) run.verdict_.fail("the change of members is refused: " + changed.error().message);
  };
  return await("the beginning of a change of members", ask(*this, request));
}

bool ScaleRun::begin_join(size_t first, size_t end) {
  MemberRequest request;
  for (size_t node = first; node < end; ++node) request.comes.push_back({.node = cluster_->prepare_to_join(node)});
  if (!change_members(request)) return false;
  for (size_t node = first; node < end; ++node) cluster_->node_machine(node).start();
  return true;
}

/// Until the first so many nodes are members for all of them.
bool ScaleRun::end_join(size_t end) {
  const auto has_ended = [&] {
    const std::vector<Node*> nodes = living();
    const auto knows_all = [&](Node* node) {
      return node->cluster().nodes().size() == end && node->cluster().moving() == 0;
    };
    return nodes.size() == end && std::ranges::all_of(nodes, knows_all);
  };
  if (!wait(fmt::format("the join that makes {} members", end), has_ended)) return false;
  for (size_t node = 0; node < end; ++node) cluster_->set_present(node, true);
  return true;
}

bool ScaleRun::form() {
  const auto is_founded = [&] {
    return cluster_->all_serving() && cluster_->freshest()->cluster().level() == newest_feature_level;
  };
  if (!wait("the founding", is_founded)) return false;
  for (size_t members = scale_founders; members < options_.nodes;) {
    const size_t next = std::min<size_t>(members + formed_at_once, options_.nodes);
    if (!begin_join(members, next) || !end_join(next)) return false;
    members = next;
    tell(fmt::format("{} nodes are members", members));
  }
  return true;
}

bool ScaleRun::set_up() {
  LoadPlan tables;
  tables.by_rack = true;
  tables.think_most = 100ms;
  tables.growing_to = tables.growing_from;
  tables.expiring = tables.journal = tables.churn = 0;
  tables_ = std::make_unique<Load>(*cluster_, journal_, verdict_, tables);
  // About one replica on each node.
  topic_ =
      std::make_unique<TopicLoad>(*cluster_, verdict_, TopicPlan{.partitions = options_.nodes / 3, .producers = 4});
  if (!await("the tables' set-up", tables_->set_up()) || !await("the topic's set-up", topic_->set_up())) return false;
  if (!has_settled()) return false;
  const ClusterState& state = cluster_->freshest()->cluster();
  tell(
      fmt::format("tables have {} shards, and the topic has {} partitions", state.shards().size(), options_.nodes / 3));
  return true;
}

void ScaleRun::measure_idle() {
  simulation_.run_for(idle_after);
  const std::vector<Node*> nodes = living();
  std::vector<uint64_t> before;
  for (Node* node : nodes) before.push_back(node->rpc().counters().messages_sent);
  simulation_.run_for(idle_for);
  for (size_t i = 0; i < nodes.size(); ++i) {
    const double rate =
        static_cast<double>(nodes[i]->rpc().counters().messages_sent - before[i]) / in_seconds(idle_for);
    result_.messages_mean += rate / static_cast<double>(nodes.size());
    result_.messages_most = std::max(result_.messages_most, rate);
  }
  result_.node_bytes = (options_.resident_bytes() - bytes_before_) / nodes.size();
  result_.metadata_bytes = nodes.front()->metadata().snapshot().size();
  tell(fmt::format(
      "an idle node sends {:.0f} messages a second, the busiest {:.0f}; it takes {} KiB, and the metadata has {} KiB",
      result_.messages_mean, result_.messages_most, result_.node_bytes >> 10, result_.metadata_bytes >> 10));
}

bool ScaleRun::loads_go_on() {
  simulation_.run_for(loaded_for);
  const auto answered = [&] { return tables_->operations() - tables_->refusals() - tables_->unknowns(); };
  const uint64_t rows = answered(), records = topic_->operations();
  return wait("further requests", [&] { return answered() > rows && topic_->operations() > records; }, 10s);
}

/// Each command enters the change of those before it.
bool ScaleRun::grow() {
  tables_->start();
  topic_->start();
  if (!loads_go_on()) return false;
  const Instant began = simulation_.now();
  const size_t end = cluster_->nodes();
  const size_t at_once = std::max<size_t>(2, result_.joined / join_commands / 2 * 2);
  for (size_t first = options_.nodes; first < end; first += at_once)
    if (!begin_join(first, std::min(first + at_once, end))) return false;
  if (!end_join(end)) return false;
  result_.join_time = simulation_.now() - began;
  tell(fmt::format("{} more have joined under load, in {:.1f} s", result_.joined, in_seconds(result_.join_time)));
  return loads_go_on();
}

/// That of the metadata log's leader.
bool ScaleRun::lose_rack() {
  const NodePlace lost = cluster_->config(cluster_->freshest()->metadata().leader().value - 1).place;
  MemberRequest removal{.dead = true};
  for (size_t node = 0; node < cluster_->nodes(); ++node) {
    if (!cluster_->config(node).place.shares_rack(lost)) continue;
    removal.leaves.push_back(cluster_->config(node).id);
    cluster_->bury(node, sim::Crash::power);
  }
  result_.died = static_cast<uint32_t>(removal.leaves.size());
  const Instant died_at = simulation_.now();
  const auto has_noticed = [&](Node* node) {
    return std::ranges::none_of(removal.leaves, [&](NodeId dead) { return node->liveness().up(dead); });
  };
  const auto all_have_noticed = [&] { return std::ranges::all_of(living(), has_noticed); };
  if (!wait("the notice of the dead rack", all_have_noticed, notice_limit)) return false;
  result_.notice_time = simulation_.now() - died_at;
  tell(fmt::format("{} with {} nodes and the metadata's leader has lost power; all others know it after {:.2f} s",
                   lost.rack, result_.died, in_seconds(result_.notice_time)));
  if (!loads_go_on()) return false;

  const Instant removed_at = simulation_.now();
  const auto has_removed = [&](Node* node) { return node->cluster().removed(removal.leaves.front()); };
  if (!change_members(removal) || !wait("the removal", [&] { return std::ranges::all_of(living(), has_removed); }))
    return false;
  result_.removal_time = simulation_.now() - removed_at;
  tell(fmt::format("the rack is removed, and all its copies are made again, in {:.1f} s",
                   in_seconds(result_.removal_time)));
  return loads_go_on();
}

bool ScaleRun::has_settled() {
  std::string unsettled;
  const auto is_settled = [&] { return (unsettled = find_unsettled(*cluster_, UINT64_MAX)).empty(); };
  if (wait("the cluster's rest", is_settled, 60s)) return true;
  tell(unsettled);
  return false;
}

std::string ScaleRun::find_crowded_copies() {
  Node& node = *cluster_->freshest();
  const ClusterState& state = node.cluster();
  const auto is_crowded = [&](const std::vector<NodeId>& copies, size_t wanted) {
    const auto shares_rack = [&](NodeId copy) { return crowding(copy, copies, state.ring().places()).in_rack > 0; };
    return copies.size() != wanted || std::ranges::any_of(copies, shares_rack);
  };
  for (const auto& [id, shard] : state.shards())
    if (is_crowded(shard.replicas, 3)) return fmt::format("shard {}", id);
  for (const auto& [id, group] : state.groups().all())
    if (is_crowded(group.replicas, group.copies)) return fmt::format("group {}", id);
  return is_crowded(node.raft_host().raft(metadata_shard).configuration().voters, 5) ? "the metadata log" : "";
}

bool ScaleRun::check() {
  tables_->stop();
  topic_->stop();
  if (!wait("the end of all requests", [&] { return tables_->ended() && topic_->ended(); }) || !has_settled())
    return false;
  if (const std::string crowded = find_crowded_copies(); !crowded.empty())
    verdict_.fail(crowded + " lacks copies, or has two in one rack");
  const std::vector<Node*> nodes = living();
  const auto facts_of = [](Node* node) { return hash_of_facts(node->cluster(), tables_of(*node).schema); };
  const uint64_t facts = facts_of(nodes.front());
  for (Node* node : nodes) {
    const auto is_up = [&](NodeId other) { return node->liveness().up(other); };
    if (facts_of(node) != facts) verdict_.fail(node->config().name + " has other metadata than the others");
    if (!std::ranges::all_of(node->cluster().nodes() | std::views::keys, is_up))
      verdict_.fail(node->config().name + " takes a living node for down");
  }
  return await("the tables' final check", tables_->final_check()) &&
         await("the topic's final check", topic_->final_check());
}

ScaleResult ScaleRun::go() {
  if (form() && set_up()) {
    measure_idle();
    if (grow() && lose_rack() && check())
      tell("every acknowledged row and record is there, and all nodes have the same metadata");
    result_.operations = tables_->operations() + topic_->operations();
  }
  result_.failure = verdict_.what();
  if (verdict_.failed()) {
    tell_of_nodes(*cluster_);
    result_.story = simulation_.story();
  }
  result_.trace = simulation_.trace_hash();
  result_.simulated = Duration(simulation_.now().ns);
  return result_;
}

}  // namespace

ScaleResult run_scale(const ScaleOptions& options) { return ScaleRun(options).go(); }

}  // namespace asterism::simulation
