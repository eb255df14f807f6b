#include "simulator/emergencies.h"

#include "engine/runtime/sim/empty_folder.h"
#include "front/service/services.h"
#include "simulator/disk_damage.h"
#include "simulator/liveness_check.h"
#include "simulator/node_call.h"
#include "simulator/operator.h"

namespace asterism::simulation {
namespace {

constexpr Duration settle_limit = 90s, emergencies_limit = 900s, operator_pause = 500ms;
constexpr uint64_t kept_bytes_most = 256 << 10;
constexpr uint32_t spare_machines = 6;
/// Files lag behind the write-ahead log by no more than this, where the process is killed and the disk is not slow.
constexpr Duration files_lag_most = 500ms;

class EmergencyRun {
 public:
  explicit EmergencyRun(const RunOptions& options);
  RunResult go();

 private:
  using Emergency = Task<Destruction> (EmergencyRun::*)();

  Task<void> all();
  Task<void> settle(Destruction destruction);
  Task<void> cancel_tasks();
  using Inside = Task<Status> (EmergencyWorkload::*)(Neighbours&);
  Task<bool> call_inside(EmergencyWorkload& workload, Inside function, size_t node, Duration limit);
  Task<void> call_all_inside(Inside function);
  Task<Destruction> empty_disk();
  Task<Destruction> damage_log();
  Task<Destruction> damage_two_logs();
  Task<Destruction> damage_segment();
  Task<Destruction> fill_disk();
  Task<Destruction> interrupt_join();
  Task<Destruction> interrupt_decommission();
  Task<Destruction> interrupt_replacement();
  Task<Destruction> lose_two_machines();

  Task<void> wait_for_step();
  uint64_t count_steps(bool of_snapshots);
  Task<Destruction> strike(size_t node, bool may_die);
  Task<void> restart(std::vector<size_t> nodes);
  void flip_log(size_t node);
  void check_nothing_damaged();
  std::vector<size_t> members();
  size_t other_than(size_t node);
  sim::FileStore& disk(size_t node) { return cluster_->node_machine(node).disk().store(); }
  sim::Crash any_crash() { return random_.chance(0.5) ? sim::Crash::kill : sim::Crash::power; }
  Task<void> pause(Duration most) { co_await sleep_for(sim::random_between(random_, 1ms, most)); }
  void tell(std::string_view line) { simulation_.tell(sim::Simulation::no_machine, line); }

  const RunOptions options_;
  sim::Simulation simulation_;
  sim::SeededRandom random_;
  Verdict verdict_;
  JournalChecker journal_{verdict_};
  Operator::Workloads workloads_;
  std::unique_ptr<Operator> operator_;
  std::unique_ptr<SimulatedCluster> cluster_;
  bool damaged_any_ = false, ended_ = false;
};

EmergencyRun::EmergencyRun(const RunOptions& options)
    : options_(options), simulation_(options.seed, {.log_level = options.log_level}), random_(simulation_.stream(1)) {
  ClusterShape shape;
  shape.nodes = options.nodes.value_or(std::array{2u, 3u, 3u, 3u, 5u, 5u}[random_.below(6)]);
  shape.spares = spare_machines;
  shape.tuning.background_compaction = false;
  shape.tuning.memtable_bytes = shape.tuning.state_bytes = shape.tuning.wal_segment_bytes = 256 << 10;
  shape.tuning.tokens_per_node = 2;
  shape.tuning.snapshot_after_bytes = 1 << 10 << random_.below(4);
  shape.tuning.entry_bytes_most = kept_bytes_most;
  shape.tuning.referenced_bytes_min = random_.between(1, 6000);
  shape.tuning.defects = options.defects;
  if (random_.chance(0.3)) shape.disk.sync_base = sim::random_between(random_, 1ms, 10ms);
  cluster_ = std::make_unique<SimulatedCluster>(simulation_, shape, journal_);
  for (size_t spare = shape.nodes; spare < cluster_->nodes(); ++spare) cluster_->bury(spare, sim::Crash::kill);
  for (const ServiceDescriptor& service : all_services())
    if (service.make_emergency_workload != nullptr)
      workloads_.push_back(service.make_emergency_workload(*cluster_, verdict_, shape.nodes));
  operator_ = std::make_unique<Operator>(*cluster_, workloads_);
}

std::vector<size_t> EmergencyRun::members() {
  std::vector<size_t> present;
  for (size_t node = 0; node < cluster_->nodes(); ++node)
    if (cluster_->present(node)) present.push_back(node);
  return present;
}

size_t EmergencyRun::other_than(size_t node) {
  std::vector<size_t> others = members();
  std::erase(others, node);
  return others[random_.below(others.size())];
}

/// Of buried machines, in any order.
Task<void> EmergencyRun::restart(std::vector<size_t> nodes) {
  while (!nodes.empty()) {
    std::swap(nodes[random_.below(nodes.size())], nodes.back());
    co_await pause(1s);
    cluster_->revive(nodes.back());
    nodes.pop_back();
  }
}

// Disks.

/// What the victim and the others acknowledge while one node is down, the victim forgets. Then those two start first.
Task<Destruction> EmergencyRun::empty_disk() {
  const size_t victim = cluster_->some_node(random_), behind = other_than(victim);
  cluster_->bury(behind, any_crash());
  co_await pause(4s);
  std::vector<size_t> others = members();
  std::erase(others, victim);
  if (others.size() > 1) others.resize(2);  // the rest has no majority with them
  for (size_t node : others) cluster_->bury(node, any_crash());
  cluster_->bury(victim, sim::Crash::kill);
  const bool whole_disk = random_.chance(0.5);
  tell(fmt::format("n{} loses {}", victim + 1, whole_disk ? "its disk" : "its write-ahead log"));
  sim::empty_folder(disk(victim), whole_disk ? "" : Member::wal_folder);
  const Destruction destruction{1, whole_disk ? Instant{} : simulation_.now() - files_lag_most};
  damaged_any_ = true;
  co_await restart({victim, behind});
  co_await pause(8s);
  co_await restart(others);
  co_return destruction;
}

void EmergencyRun::flip_log(size_t node) {
  disk(node).connect();
  auto files = disk(node).list(Member::wal_folder).value();
  std::erase_if(files, [](const DirectoryEntry& file) { return !file.name.ends_with(".wal"); });
  const std::string path =
      fmt::format("{}/{}", Member::wal_folder, std::ranges::min(files, {}, &DirectoryEntry::name).name);
  ASSERT(disk(node).corrupt(path, 10).has_value());
  tell(fmt::format("a bit of {} flips on n{}", path, node + 1));
  damaged_any_ = true;
}

/// Sometimes all nodes restart with it.
Task<Destruction> EmergencyRun::damage_log() {
  const size_t victim = cluster_->some_node(random_);
  const std::vector<size_t> stopped = random_.chance(0.5) ? members() : std::vector{victim};
  for (size_t node : stopped) cluster_->bury(node, sim::Crash::kill);
  flip_log(victim);
  const Destruction destruction{1, simulation_.now() - files_lag_most};
  co_await restart(stopped);
  co_return destruction;
}

Task<Destruction> EmergencyRun::damage_two_logs() {
  if (members().size() < 3) co_return co_await damage_log();  // nothing would be left
  const size_t first = cluster_->some_node(random_);
  const std::vector victims{first, other_than(first)};
  for (size_t node : victims) {
    cluster_->bury(node, sim::Crash::kill);
    flip_log(node);
  }
  co_await restart(victims);
  co_return Destruction{2, {}};
}

/// In a running node, which then restarts: its scrub would otherwise come a day later.
Task<Destruction> EmergencyRun::damage_segment() {
  const size_t victim = cluster_->some_node(random_);
  const auto has_workload = [](const ServiceDescriptor& each) {
    return each.make_emergency_workload != nullptr && !each.required;
  };
  const std::string folder(std::ranges::find_if(all_services(), has_workload)->data_folder);
  for (uint64_t flips = random_.between(1, 8); flips > 0; --flips)
    tell(fmt::format("a bit of {} flips on n{}", disk(victim).flip_random_byte(random_, folder + "/"), victim + 1));
  damaged_any_ = true;
  co_await pause(3s);
  cluster_->bury(victim, any_crash());
  co_await restart({victim});
  co_await sleep_for(30s);
  co_return Destruction{1, {}};
}

/// Its clients stay, and ask it who leads.
Task<Destruction> EmergencyRun::fill_disk() {
  const size_t victim = cluster_->some_node(random_);
  tell(fmt::format("the disk of n{} is full", victim + 1));
  disk(victim).set_capacity(disk(victim).used_bytes() + random_.below(4000));
  simulation_.count(sim::Fault::full_disk);
  co_await pause(3s);
  if (members().size() >= 3)
    for (const auto& workload : workloads_) co_await workload->check_progress(3, victim);
  disk(victim).set_capacity(cluster_->node_machine(victim).normal_capacity());
  co_return Destruction{};
}

// Changes of members.

/// A number that changes with each configuration that a leader appends, or with each snapshot that a new node gets.
uint64_t EmergencyRun::count_steps(bool of_snapshots) {
  uint64_t sum = 0;
  for (size_t i : members()) {
    Node* node = cluster_->serving(i);
    if (node == nullptr) continue;
    const raft::Host& host = node->raft_host();
    for (const auto& [id, group] : node->cluster().groups().all()) {
      if (!of_snapshots && host.is_leader(id)) sum += host.raft(id).configuration_index().value;
      if (of_snapshots && i == members().back() && host.kept_log(id)) sum += host.kept_log(id)->first_index().value - 1;
    }
  }
  return sum;
}

Task<void> EmergencyRun::wait_for_step() {
  if (random_.chance(0.25)) co_return co_await pause(600ms);
  const bool of_snapshots = random_.chance(0.4);
  const Instant until = simulation_.now() + 2s;
  uint64_t before = count_steps(of_snapshots);
  for (uint64_t steps = of_snapshots ? 1 : random_.between(1, 12); steps > 0 && simulation_.now() < until;) {
    co_await sleep_for(of_snapshots ? 100us : 500us);
    if (const uint64_t now = count_steps(of_snapshots); std::exchange(before, now) != now) --steps;
  }
  if (of_snapshots) co_await sleep_for(sim::random_between(random_, 1us, random_.chance(0.5) ? 500us : 10ms));
}

/// The node restarts once or more often, or dies for good.
Task<Destruction> EmergencyRun::strike(size_t node, bool may_die) {
  const bool dies = may_die && random_.chance(0.5);
  for (uint64_t times = dies ? 0 : random_.between(1, 3); times > 0; --times) {
    cluster_->bury(node, any_crash());
    co_await restart({node});
    if (times > 1) co_await wait_for_step();
  }
  if (!dies) co_return Destruction{};
  tell(fmt::format("n{} dies for good", node + 1));
  cluster_->bury(node, any_crash());
  co_return Destruction{1, {}};
}

Task<Destruction> EmergencyRun::interrupt_join() {
  const size_t before = members().size();
  const std::optional<size_t> joiner = co_await operator_->add();
  if (!joiner) co_return Destruction{};
  co_await wait_for_step();
  if (random_.chance(0.15)) (void)co_await operator_->cancel(*joiner);
  // One of two voters of the metadata must not die.
  if (random_.chance(0.3)) co_return co_await strike(other_than(*joiner), before >= 3);
  Destruction destruction = co_await strike(*joiner, true);
  co_await sleep_for(2s);
  if (!cluster_->is_buried(*joiner) || cluster_->freshest()->cluster().nodes().contains(cluster_->config(*joiner).id))
    co_return destruction;
  // It has never been a member, so nothing depends on it.
  for (const auto& workload : workloads_) co_await workload->check_progress(1, {});
  co_return Destruction{};
}

Task<Destruction> EmergencyRun::interrupt_decommission() {
  if (members().size() < 4) co_return co_await interrupt_join();
  const size_t leaving = cluster_->some_node(random_);
  if (!co_await operator_->decommission(leaving)) co_return Destruction{};
  co_await wait_for_step();
  if (random_.chance(0.15)) (void)co_await operator_->cancel(leaving);
  co_return co_await strike(random_.chance(0.5) ? leaving : other_than(leaving), true);
}

Task<Destruction> EmergencyRun::interrupt_replacement() {
  if (members().size() < 3) co_return co_await interrupt_join();
  const size_t dead = cluster_->some_node(random_);
  tell(fmt::format("n{} dies for good", dead + 1));
  cluster_->bury(dead, any_crash());
  const Destruction first{1, {}};
  std::optional<size_t> joiner;
  for (const size_t before = members().size(); !joiner && !verdict_.failed(); co_await sleep_for(1ms)) {
    (void)co_await operator_->look(first);
    if (members().size() > before) joiner = members().back();
    if (!joiner && cluster_->freshest() != nullptr && cluster_->freshest()->cluster().change()) co_return first;
  }
  co_await wait_for_step();
  // Once it votes in the metadata log, its death may be that of the second of three.
  const bool may_die = members().size() >= 5 || cluster_->freshest()->cluster().change().has_value();
  const Destruction second = co_await strike(joiner.value_or(dead), may_die);
  co_return Destruction{1 + second.replicas, {}};
}

Task<Destruction> EmergencyRun::lose_two_machines() {
  if (members().size() < 5) co_return co_await interrupt_replacement();
  for (int i = 0; i < 2; ++i) {
    const size_t dead = cluster_->some_node(random_);
    tell(fmt::format("n{} dies for good", dead + 1));
    cluster_->bury(dead, any_crash());
    co_await pause(1s);
  }
  co_return Destruction{2, {}};
}

// The run.

/// Destroys the call at the limit.
Task<bool> EmergencyRun::call_inside(EmergencyWorkload& workload, Inside function, size_t node, Duration limit) {
  const auto call = [&workload, function](Node& on, NodeProcess&, Instant deadline) -> Task<Result<bool>> {
    CO_TRY_STATUS(co_await with_deadline(deadline, (workload.*function)(on.neighbours())));
    co_return true;
  };
  co_return (co_await call_node<bool>(*cluster_, node, limit, call)).has_value();
}

Task<void> EmergencyRun::call_all_inside(Inside function) {
  const Instant until = simulation_.now() + settle_limit;
  for (const auto& workload : workloads_) {
    while (!co_await call_inside(*workload, function, cluster_->some_node(random_), 10s)) {
      if (simulation_.now() >= until) co_return verdict_.fail(workload->describe() + " cannot be used");
      co_await sleep_for(operator_pause);
    }
  }
}

Task<void> EmergencyRun::cancel_tasks() {
  sim::SeededRandom random = simulation_.stream(86);
  while (!ended_) {
    co_await sleep_for(sim::random_between(random, 1ms, 60ms));
    EmergencyWorkload& workload = *workloads_[random.below(workloads_.size())];
    const Duration lives = sim::random_between(random, 1us, random.chance(0.5) ? 1ms : 50ms);
    (void)co_await call_inside(workload, &EmergencyWorkload::use_as_neighbour, cluster_->some_node(random), lives);
  }
}

Task<void> EmergencyRun::settle(Destruction destruction) {
  const Instant until = simulation_.now() + settle_limit;
  // Under load a node may hold more.
  const uint64_t bytes_most = ended_ ? kept_bytes_most : UINT64_MAX;
  for (int calm_looks = 0; calm_looks < 2 && !verdict_.failed(); co_await sleep_for(operator_pause)) {
    const bool calm = co_await operator_->look(destruction);
    const std::string unsettled = find_unsettled(*cluster_, bytes_most);
    calm_looks = calm && unsettled.empty() ? calm_looks + 1 : 0;
    if (simulation_.now() >= until)
      verdict_.fail("long after the emergency, " + (unsettled.empty() ? "status names a problem" : unsettled));
  }
  for (const auto& workload : workloads_)
    if (!verdict_.failed()) co_await workload->check_progress(1, {});
}

/// Kills and power failures damage nothing.
void EmergencyRun::check_nothing_damaged() {
  if (simulation_.story().contains(" damaged")) verdict_.fail("a node has reported damage, and there was none");
}

Task<void> EmergencyRun::all() {
  static constexpr Emergency emergencies[] = {&EmergencyRun::empty_disk,
                                              &EmergencyRun::damage_log,
                                              &EmergencyRun::damage_two_logs,
                                              &EmergencyRun::damage_segment,
                                              &EmergencyRun::fill_disk,
                                              &EmergencyRun::interrupt_join,
                                              &EmergencyRun::interrupt_join,
                                              &EmergencyRun::interrupt_decommission,
                                              &EmergencyRun::interrupt_replacement,
                                              &EmergencyRun::lose_two_machines};
  while (!cluster_->all_serving() || cluster_->freshest()->cluster().level() < newest_feature_level)
    co_await sleep_for(10ms);
  for (const auto& workload : workloads_) co_await workload->set_up();
  co_await call_all_inside(&EmergencyWorkload::set_up_as_neighbour);
  for (const auto& workload : workloads_) workload->start();
  cluster_->client_machine(0).spawn(cancel_tasks());
  for (uint64_t left = random_.between(1, 2); left > 0 && !verdict_.failed(); --left) {
    co_await sleep_for(sim::random_between(random_, 1s, 4s));
    const Destruction destruction = co_await (this->*emergencies[random_.below(std::size(emergencies))])();
    co_await pause(3s);
    tell("the operator comes");
    co_await settle(destruction);
    if (!damaged_any_ && destruction.replicas == 0) check_nothing_damaged();
    damaged_any_ |= destruction.replicas > 0;
  }
  ended_ = true;
  for (const auto& workload : workloads_) workload->stop();
  while (!std::ranges::all_of(workloads_, &Workload::ended)) co_await sleep_for(100ms);
  if (const std::vector<size_t> stopped = members(); random_.chance(0.5)) {
    for (size_t node : stopped) cluster_->bury(node, any_crash());
    co_await restart(stopped);
  }
  co_await settle({});
  for (const auto& workload : workloads_) co_await workload->final_check();
  co_await call_all_inside(&EmergencyWorkload::check_as_neighbour);
}

RunResult EmergencyRun::go() {
  const auto done = cluster_->spawn(0, all());
  if (!simulation_.run_until([&] { return *done || verdict_.failed(); }, emergencies_limit))
    verdict_.fail("a command of the operator has not ended");
  RunResult result = result_of(*cluster_, verdict_, options_.seed);
  result.nodes = static_cast<uint32_t>(cluster_->founders());
  for (const auto& workload : workloads_) result.operations += workload->operations();
  return result;
}

}  // namespace

RunResult run_emergencies(const RunOptions& options) { return EmergencyRun(options).go(); }

}  // namespace asterism::simulation
