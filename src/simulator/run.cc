#include "simulator/run.h"

#include <algorithm>
#include <chrono>
#include <numeric>
#include <ranges>

#include "built.h"
#include "engine/cluster/defects.h"
#include "engine/runtime/sim/faults.h"
#include "front/groups/split_defects.h"
#include "node/backups.h"
#include "simulator/backup_load.h"
#include "simulator/conditional_load.h"
#include "simulator/defects.h"
#include "simulator/definitions.h"
#include "simulator/disk_damage.h"
#include "simulator/indexed_rows.h"
#include "simulator/liveness_check.h"
#include "simulator/load.h"
#include "simulator/members.h"
#include "simulator/node_call.h"
#include "simulator/registers.h"
#include "simulator/split_loads.h"
#include "simulator/stream_loads.h"
#include "simulator/tables_of.h"

namespace asterism::simulation {
namespace {

constexpr Duration form_limit = 60s;
constexpr Duration set_up_limit = 120s;
constexpr Duration converge_limit = 120s;
constexpr Duration check_limit = 300s, verify_limit = 60s, repair_limit = 15s;
constexpr uint64_t entry_bytes_most = 256 << 10;
constexpr double members_share = 0.35;       // of runs in which members change
constexpr double purges_share = 0.3;         // of runs in which deletions are forgotten
constexpr double definitions_share = 0.35;   // of runs in which definitions and rights come and go
constexpr double sickness_share = 0.3;       // of runs in which machines are sick for long enough to step aside
constexpr double indexes_share = 0.35;       // of runs in which an index is searched
constexpr double models_share = 0.25;        // of the runs without upgrades
constexpr double restores_share = 0.6;       // of the runs without upgrades and definitions
constexpr double lone_upgrades_share = 0.2;  // of the other runs, in which the nodes are only upgraded
constexpr double splits_share = 0.2;         // of runs in which groups split
constexpr uint64_t services_least = 2, services_most = 3;

/// Faults of kinds that say nothing of how hard a run was.
bool is_fault(sim::Fault fault) {
  return fault != sim::Fault::restart && fault != sim::Fault::heal && fault != sim::Fault::retransmission &&
         fault != sim::Fault::connection_refused;
}

NodeTuning tuning_for(Random& random, Defects defects) {
  NodeTuning tuning;
  tuning.background_compaction = false;
  tuning.memtable_bytes = 32 << 10 << random.below(4);
  tuning.block_cache_bytes = 1 << 20;
  tuning.row_cache_bytes = tuning.slice_cache_bytes = 16 << 10;
  tuning.caches_bytes = 24 << 10;  // so that rows come and go
  tuning.wal_segment_bytes = 16 << 10 << random.below(4);
  tuning.snapshot_after_bytes = 1 << 10 << random.below(4);
  tuning.tokens_per_node = static_cast<uint32_t>(random.between(1, 3));
  tuning.repair_pause = sim::random_between(random, 20ms, 200ms);
  tuning.repair_again_after = sim::random_between(random, 1s, 5s);
  // Long after what is uneven is so, in most runs: a change that begins by itself keeps others from beginning.
  tuning.balance_every = sim::random_between(random, 200ms, 2s);
  tuning.balance_after = sim::random_between(random, 1s, 20s);
  tuning.busy_group_load = 5e-5;  // five entries a second
  tuning.entry_bytes_most = entry_bytes_most;
  tuning.defects = defects;
  return tuning;
}

/// In some runs deletions are forgotten while faults go on, which takes longer. Clocks agree in them: the grace must
/// not be shorter than the clock skew.
bool choose_purges(Random& random, LoadPlan& load, NodeTuning& tuning, sim::FaultPlan& faults) {
  if (!random.chance(purges_share)) return false;
  load.grace_s = static_cast<uint32_t>(random.between(5, 9));
  tuning.purge_least_grace = tuning.purge_paxos_grace = std::chrono::seconds(*load.grace_s);
  tuning.purge_delay = sim::random_between(random, 3s, 6s);
  faults.clock_step = Duration{0};
  return true;
}

/// The planted bug needs a group with one replica, which only these have.
bool choose_definitions(sim::SeededRandom random, const Defects& defects) {
  return defects.has(defect::end_unknown_groups) || random.chance(definitions_share);
}

/// Nodes that are upgraded begin at the last release's feature level.
MemberPlan choose_members(Random& random, ClusterShape& shape) {
  MemberPlan plan;
  if (random.chance(members_share))
    plan = MemberPlan::from(random);
  else if (random.chance(lone_upgrades_share))
    plan.steps.push_back({MemberStep::upgrade, std::nullopt});
  if (plan.upgrades()) shape.founders_level = floor_feature_level;
  return plan;
}

class Run {
 public:
  explicit Run(const RunOptions& options);
  RunResult go();

 private:
  void all();
  void end();
  void load_for(Duration time);
  bool wait(std::string_view what, const std::function<bool()>& condition, Duration limit);
  bool await(std::string_view what, Task<void> task, Duration limit);
  bool change_late();
  bool cut_off_only_replica();
  bool restart_all();
  bool converge();
  bool has_planted_bug() const;
  bool is_named(const ServiceDescriptor& service) const;
  bool choose_models(sim::SeededRandom random) const;
  void choose_splits(ServiceSettings& settings);
  void add_service_workload(const ServiceDescriptor& service, Random& random);
  void add_service_workloads(sim::SeededRandom random);
  bool add_restore(sim::SeededRandom random);
  void add_workloads(const LoadPlan& plan, const RegisterPlan& registers, bool has_definitions);
  bool set_up_loads();
  bool loads_ended() const;
  void check_services();
  void check_holds();
  bool settle();
  void count_purged();
  Task<void> look_for_differences(std::string& found, bool& done);
  Task<void> compare_services(Instant repaired_by);

  RunOptions options_;
  sim::Simulation simulation_;
  sim::SeededRandom random_;
  Verdict verdict_;
  JournalChecker journal_{verdict_};
  uint32_t nodes_ = 3;
  std::unique_ptr<SimulatedCluster> cluster_;
  std::unique_ptr<Load> load_;
  std::vector<std::unique_ptr<Workload>> workloads_;
  std::multimap<const ServiceDescriptor*, Workload*> service_workloads_;  // in the order of all_services()
  bool has_joined_stores_ = false;
  Workload* view_over_shards_ = nullptr;  // one of `workloads_`
  std::unique_ptr<sim::Nemesis> nemesis_;
  std::unique_ptr<DiskDamage> damage_;
  std::unique_ptr<MemberLoad> members_;
  bool has_splits_ = false;
  uint64_t purged_ = 0;
};

Run::Run(const RunOptions& options)
    : options_(options),
      simulation_(options.seed,
                  [&] {
                    sim::SimulationOptions simulation;
                    simulation.log_level = options.log_level;
                    return simulation;
                  }()),
      random_(simulation_.stream(1)) {
  // Only a queue's workload leaves data that a restore without rest loses.
  if (options_.defects.has(defect::restore_without_rest)) options_.service = "queues";
}

bool Run::wait(std::string_view what, const std::function<bool()>& condition, Duration limit) {
  const bool came = simulation_.run_until([&] { return verdict_.failed() || condition(); }, limit);
  if (!came) verdict_.fail(fmt::format("{} did not happen within {} s", what, limit.count() / 1'000'000'000));
  return !verdict_.failed();
}

bool Run::await(std::string_view what, Task<void> task, Duration limit) {
  return wait(what, [done = cluster_->spawn(0, std::move(task))] { return *done; }, limit);
}

/// Nodes that restart now may not know yet what is changed here.
bool Run::change_late() {
  if (!await("a late table", load_->add_late_table(), set_up_limit)) return false;
  return std::ranges::all_of(workloads_, [&](const auto& workload) {
    const auto done = cluster_->spawn(0, workload->change_late());
    const bool cuts = options_.defects.has(defect::end_unknown_groups) || random_.chance(0.3);
    if (cuts && !wait("a late change", [&] { return *done || cut_off_only_replica(); }, set_up_limit)) return false;
    return wait("a late change", [&] { return *done; }, set_up_limit);
  });
}

/// Cuts off the first node that runs a group alone, before it has stored that the group's creation is committed.
bool Run::cut_off_only_replica() {
  constexpr Duration cut_for = 10s;
  for (uint32_t i = 0; i < cluster_->nodes(); ++i) {
    Node* node = cluster_->serving(i);
    const auto runs_alone = [&](const auto& entry) {
      return entry.second.copies == 1 && node->raft_host().has_group(entry.first);
    };
    if (node == nullptr || std::ranges::none_of(node->cluster().groups().all(), runs_alone)) continue;
    for (uint32_t other = 0; other < cluster_->nodes(); ++other) {
      if (other == i) continue;
      simulation_.network().clog(i, other, cut_for);
      simulation_.network().clog(other, i, cut_for);
    }
    return true;
  }
  return false;
}

/// One after the other, or all together: then the first ones are alone for a while.
bool Run::restart_all() {
  const bool together = random_.chance(0.5);
  std::vector<sim::Machine*> stopped;
  for (size_t i = 0; i < cluster_->nodes(); ++i) {
    if (!cluster_->present(i)) continue;
    sim::Machine& machine = cluster_->node_machine(i);
    const uint64_t how = random_.below(3);
    if (how < 2) {
      machine.crash(how == 0 ? sim::Crash::power : sim::Crash::kill);
    } else {
      machine.stop();
      if (!wait("a clean stop", [&] { return !machine.running(); }, 60s)) return false;
    }
    if (together) {
      stopped.push_back(&machine);
      continue;
    }
    machine.start();
    if (random_.chance(0.5)) simulation_.run_for(sim::random_between(random_, 1ms, 500ms));
  }
  while (!stopped.empty()) {
    std::swap(stopped[random_.below(stopped.size())], stopped.back());
    stopped.back()->start();
    stopped.pop_back();
    if (random_.chance(0.5)) simulation_.run_for(sim::random_between(random_, 1ms, 5s));
  }
  return true;
}

Task<void> Run::look_for_differences(std::string& found, bool& done) {
  auto differences = co_await call_node<std::vector<tables::Difference>>(
      *cluster_, cluster_->node_after(cluster_->nodes() - 1), 20s,
      [](Node& node, NodeProcess&, Instant deadline) { return tables_of(node).anti_entropy.verify(deadline); });
  done = differences && differences->empty();
  found = !differences ? differences.error().to_string() : "";
  if (differences && !differences->empty()) {
    const auto& first = differences->front();
    found = fmt::format("{} differences, the first in {}.{} between nodes {} and {} {}", differences->size(),
                        first.keyspace, first.table, first.a, first.b, first.what);
  }
}

/// As `asterism verify` does. It may be the first to read a flipped bit of a file's copy, which is then made again.
Task<void> Run::compare_services(Instant repaired_by) {
  using Differences = std::vector<std::pair<std::string, std::string>>;
  const auto found =
      co_await call_node<Differences>(*cluster_, cluster_->node_after(cluster_->nodes() - 1), verify_limit,
                                      [](Node& node, NodeProcess&, Instant deadline) -> Task<Result<Differences>> {
                                        co_return co_await node.verify_services(deadline);
                                      });
  if (!found) co_return verdict_.fail("services cannot be compared: " + found.error().to_string());
  const auto is_of_files = [](const auto& difference) { return difference.first == "files"; };
  if (simulation_.now() < repaired_by && !found->empty() && std::ranges::all_of(*found, is_of_files)) {
    co_await sleep_for(500ms);
    co_return co_await compare_services(repaired_by);
  }
  for (const auto& [service, difference] : *found) verdict_.fail(fmt::format("{}: {}", service, difference));
}

/// Every node serves, no hint waits and all replicas are equal.
bool Run::converge() {
  if (!wait("every node serving", [&] { return cluster_->all_serving(); }, converge_limit)) return false;
  const auto no_hints = [&] {
    for (size_t i = 0; i < cluster_->nodes(); ++i) {
      if (!cluster_->present(i)) continue;
      Node* node = cluster_->serving(i);
      if (node == nullptr || tables_of(*node).hints.waiting() > 0) return false;
    }
    return true;
  };
  if (!wait("the delivery of all hints", no_hints, converge_limit)) return false;
  const Instant until = simulation_.now() + converge_limit;
  std::string found;
  for (bool done = false; !done;) {
    if (simulation_.now() >= until) {
      verdict_.fail("replicas still differ: " + found);
      return false;
    }
    if (!await("a comparison of replicas", look_for_differences(found, done), 60s)) return false;
    if (!done) simulation_.run_for(500ms);
  }
  return true;
}

bool Run::settle() {
  const Instant until = simulation_.now() + converge_limit;
  for (std::string found; !(found = find_unsettled(*cluster_, entry_bytes_most)).empty(); simulation_.run_for(100ms)) {
    if (simulation_.now() < until) continue;
    verdict_.fail("long after the last fault, " + found);
    return false;
  }
  return true;
}

/// Until then everything goes wrong; then nothing does any more.
void Run::load_for(Duration time) {
  load_->start();
  for (const auto& workload : workloads_) workload->start();
  members_->start();
  wait("", [&, end = simulation_.now() + time] { return simulation_.now() >= end; }, time + 1s);
  load_->stop();
  for (const auto& workload : workloads_) workload->stop();
  members_->stop();
  if (damage_) damage_->stop();
  count_purged();
  nemesis_->heal();
}

/// By the nodes that run, since their last restart.
void Run::count_purged() {
  for (size_t i = 0; i < cluster_->nodes(); ++i)
    if (Node* node = cluster_->serving(i)) purged_ += tables_of(*node).purger.counters().keys;
}

bool Run::has_planted_bug() const {
  return std::ranges::any_of(all_defects(), [&](Defect defect) { return options_.defects.has(defect); });
}

/// By the options, or by a planted bug.
bool Run::is_named(const ServiceDescriptor& service) const {
  const auto is_planted = [&](Defect defect) { return options_.defects.has(defect); };
  return options_.service.empty() ? std::ranges::any_of(service.defects, is_planted) : options_.service == service.name;
}

/// Services that run on the model of a program are drawn apart from the others, and are off in all other runs. So they
/// change no run that looks for another's planted bug.
bool Run::choose_models(sim::SeededRandom random) const {
  if (options_.service.empty() && !has_planted_bug()) return random.chance(models_share);
  if constexpr (built::streams)
    if (has_planted_log_bug(options_.defects)) return true;
  return std::ranges::any_of(all_services(), [&](const ServiceDescriptor& service) {
    return service.make_simulated_programs != nullptr && is_named(service);
  });
}

/// Each service whose groups split has a setting for their number.
void Run::choose_splits(ServiceSettings& settings) {
  const auto is_planted = [&](Defect defect) { return options_.defects.has(defect); };
  has_splits_ = has_planted_bug() ? std::ranges::any_of(defect::of_splits, is_planted)
                                  : simulation_.stream(190).chance(splits_share);
  for (const ServiceSetting* setting : all_settings())
    if (has_splits_ && setting->name.ends_with("_groups")) settings.set(*setting, std::to_string(split_groups));
}

void Run::add_service_workload(const ServiceDescriptor& service, Random& random) {
  const auto add = [&](std::unique_ptr<Workload> workload) {
    service_workloads_.emplace(&service, workload.get());
    workloads_.push_back(std::move(workload));
  };
  add(service.make_workload(*cluster_, verdict_, random));
  if constexpr (built::keys)
    if (has_splits_ && service.name == "keys") add(make_moving_slots_load(*cluster_, verdict_));
  if constexpr (built::queues)
    if (has_splits_ && service.name == "queues") add(make_moving_queues_load(*cluster_, verdict_));
  if constexpr (built::streams) {
    if (service.name == "streams") add(make_lost_history_load(*cluster_, verdict_));
    if (service.name == "streams") add(make_closing_windows_load(*cluster_, verdict_));
    if (service.name == "streams" && spreads_views(options_.defects, has_planted_bug()))
      add(make_spread_views_load(*cluster_, verdict_));
    if (service.name == "databases")
      if (auto load = make_followed_shards_load(*cluster_, verdict_, options_.defects, has_planted_bug())) {
        view_over_shards_ = load.get();
        add(std::move(load));
      }
    const bool joins = joins_stores(service, options_.defects, has_planted_bug());
    const bool is_first = joins && !std::exchange(has_joined_stores_, true);
    if (auto load = is_first ? make_joined_stores_load(*cluster_, verdict_) : nullptr) add(std::move(load));
  }
}

/// Of the service that is named; else of several, chosen by the weights of all.
void Run::add_service_workloads(sim::SeededRandom random) {
  std::vector<const ServiceDescriptor*> lots;
  for (const ServiceDescriptor& service : all_services()) {
    if (service.make_workload == nullptr) continue;
    if (is_named(service)) {
      lots = {&service};
      break;
    }
    lots.insert(lots.end(), service.workload_weight, &service);
  }
  std::erase_if(lots, [](const ServiceDescriptor* service) { return service->make_simulated_programs != nullptr; });
  // The search for a planted bug of the engine is quicker with one.
  auto left = has_planted_bug() ? 1 : random.between(services_least, services_most);
  for (; left > 0 && !lots.empty(); --left) {
    const ServiceDescriptor* chosen = lots[random.below(lots.size())];
    std::erase(lots, chosen);
    add_service_workload(*chosen, random);
  }
  for (const ServiceDescriptor& service : all_services())
    if (service.make_simulated_programs != nullptr && !cluster_->config(0).is_off(service))
      add_service_workload(service, random);
}

/// Restores the run's last service, and perhaps those before it. A service uses only earlier ones, so no client that
/// goes on writes to what is restored.
bool Run::add_restore(sim::SeededRandom random) {
  if (has_planted_bug() ? !options_.defects.has(defect::restore_without_rest) : !random.chance(restores_share))
    return false;
  RestorePlan plan{.stop_after = options_.faults_for / 2};
  for (const auto& [service, workload] : service_workloads_ | std::views::reverse) {
    const bool is_further = !plan.services.empty() && !plan.services.contains(std::string(service->name));
    if (!service->backup.left_out_because.empty() || (is_further && random.chance(0.4))) break;
    // A view fails if its topic is restored without it.
    if (has_joined_stores_ && service->name == "log" && !plan.services.contains("streams")) break;
    plan.services.emplace(service->name);
    plan.workloads.push_back(workload);
  }
  if (plan.services.empty()) return false;
  // A view that is restored without its topic sends rows again.
  if (view_over_shards_ != nullptr && plan.services.contains("streams")) plan.workloads.push_back(view_over_shards_);
  workloads_.push_back(make_backup_load(*cluster_, verdict_, std::move(plan)));
  return true;
}

void Run::add_workloads(const LoadPlan& plan, const RegisterPlan& registers, bool has_definitions) {
  workloads_.push_back(std::make_unique<RegisterLoad>(*cluster_, verdict_, registers));
  workloads_.push_back(std::make_unique<ConditionalLoad>(*cluster_, verdict_, plan));
  add_service_workloads(simulation_.stream(83));
  if (has_definitions) {
    auto definitions = std::make_unique<DefinitionLoad>(*cluster_, verdict_);
    definitions->start_early();
    workloads_.push_back(std::move(definitions));
  }
  if (simulation_.stream(121).chance(indexes_share))
    workloads_.push_back(std::make_unique<IndexedRowLoad>(*cluster_, verdict_));
}

bool Run::set_up_loads() {
  return await("the set-up", load_->set_up(), set_up_limit) &&
         std::ranges::all_of(workloads_, [&](const auto& workload) {
           return await("the set-up of " + workload->describe(), workload->set_up(), set_up_limit);
         });
}

bool Run::loads_ended() const { return load_->ended() && std::ranges::all_of(workloads_, &Workload::ended); }

void Run::check_services() {
  for (const auto& workload : workloads_)
    if (!await("the final check of " + workload->describe(), workload->final_check(), check_limit)) return;
  const bool has_flipped_bits = damage_ && damage_->flips() > 0;
  const Instant repaired_by = simulation_.now() + (has_flipped_bits ? repair_limit : Duration{0});
  await("a comparison of services", compare_services(repaired_by), check_limit);
}

/// The workloads' commands are short, so only short slices make them give way. No planted bug needs that.
std::optional<uint64_t> choose_slice_work(sim::SeededRandom random, const Defects& defects) {
  if (!defects.empty() || random.chance(0.5)) return std::nullopt;
  return random.between(1, 40);
}

void Run::check_holds() {
  constexpr Duration turn_most = 100ms;
  for (size_t i = 0; i < simulation_.machine_count() && !verdict_.failed(); ++i)
    if (const sim::Machine& machine = simulation_.machine(i); machine.longest_turn() > turn_most)
      verdict_.fail(
          fmt::format("the event loop of {} was held for {} ms", machine.name(), machine.longest_turn() / 1ms));
}

void Run::all() {
  nodes_ = options_.nodes.value_or(random_.chance(0.6) ? 3u : 5u);
  ClusterShape shape;
  shape.nodes = nodes_;
  shape.clients = static_cast<uint32_t>(random_.between(2, 4));
  shape.tuning = tuning_for(random_, options_.defects);
  // Some disks take long to sync, which leaves much to lose when the power fails.
  if (random_.chance(0.3)) {
    shape.disk.sync_base = sim::random_between(random_, 1ms, 20ms);
    shape.disk.sync_tail = sim::random_between(random_, 1ms, 20ms);
  }
  shape.skip_sync = options_.defects.has(defect::skip_sync);
  bool damage = random_.chance(0.35);
  // Drawn beside the other choices, which so stay what they are in runs without changes of members.
  sim::SeededRandom member_random = simulation_.stream(80);
  const MemberPlan member_plan = choose_members(member_random, shape);
  damage &= !member_plan.loses_disks() && !member_plan.calm;
  LoadPlan plan = LoadPlan::from(random_, nodes_, damage || member_plan.loses_disks());
  // Rows with one replica have no copy to repair a move's losses from.
  if (!member_plan.steps.empty() && !member_plan.loses_disks() && !damage) {
    plan.weak = 8;
    plan.weak_replicas = 1;
  }
  RegisterPlan register_plan = RegisterPlan::from(random_);
  // The groups of registers keep the members that they began with.
  if (!member_plan.steps.empty()) register_plan.groups = register_plan.workers = 0;
  shape.register_groups = register_plan.groups;
  shape.spares = static_cast<uint32_t>(member_plan.spares());
  sim::FaultPlan faults = sim::FaultPlan::from(random_, 4s);
  if (!has_planted_bug() && simulation_.stream(150).chance(sickness_share)) faults.sickness = 6s;
  if (member_plan.calm) faults = {};
  if (options_.defects.has(defect::trust_own_clock)) faults.wrong_clock = 2s;
  sim::SeededRandom purge_random = simulation_.stream(81);
  const bool purges = choose_purges(purge_random, plan, shape.tuning, faults);
  // Some of the definitions have one replica.
  const bool has_definitions = !damage && choose_definitions(simulation_.stream(91), options_.defects);
  // Batches of the log's workload have 70 to 150 bytes.
  shape.tuning.referenced_bytes_min = simulation_.stream(92).between(1, 250);
  shape.slice_work = choose_slice_work(simulation_.stream(140), options_.defects);
  shape.has_models = !member_plan.upgrades() && choose_models(simulation_.stream(161));
  if constexpr (built::streams)
    if (spreads_views(options_.defects, has_planted_bug())) shape.settings = settings_for_spread_views();
  choose_splits(shape.settings);
  // Splits and PostgreSQL write entries of 256 KiB.
  if (has_definitions && !has_splits_ && !shape.has_models)
    shape.tuning.wal_record_bytes = DefinitionLoad::wal_record_bytes;
  cluster_ = std::make_unique<SimulatedCluster>(simulation_, shape, journal_);
  load_ = std::make_unique<Load>(*cluster_, journal_, verdict_, plan);
  add_workloads(plan, register_plan, has_definitions);
  // A restore needs nodes of one release, and would replace the topics of the definitions.
  const bool restores = !member_plan.upgrades() && !has_definitions && add_restore(simulation_.stream(130));
  std::string story = fmt::format("{} nodes; {}; {}", nodes_, plan.describe(), member_plan.describe());
  for (const auto& workload : workloads_) story += "; " + workload->describe();
  simulation_.tell(sim::Simulation::no_machine, story);
  nemesis_ = std::make_unique<sim::Nemesis>(simulation_, cluster_->node_machines(), faults, (nodes_ - 1) / 2);
  if (!wait("every node serving", [&] { return cluster_->all_serving(); }, form_limit)) return;
  if (!set_up_loads()) return;
  nemesis_->start();
  if (damage) {
    damage_ = std::make_unique<DiskDamage>(*cluster_, sim::random_between(random_, 2s, 8s));
    damage_->start();
  }
  members_ = std::make_unique<MemberLoad>(*cluster_, verdict_, member_plan,
                                          [this](size_t node, Duration time) { load_->write_by(node, time); });
  load_for(options_.faults_for * (purges ? 4 : restores ? 3 : 2) / 2);
  end();
}

/// Restarts all nodes, and compares everything with what was acknowledged.
void Run::end() {
  if (verdict_.failed() || !wait("the end of all requests", [&] { return loads_ended(); }, 120s)) return;
  if (!wait("the end of the change of members", [&] { return members_->ended(); }, 300s)) return;
  cluster_->allow_large_records();  // final checks may write large values
  if (!change_late() || !restart_all() || !converge()) return;
  simulation_.run_for(15s);  // rows with a time to live are gone by then, whatever the clocks are off by
  count_purged();
  if (!settle() || !await("the final check", load_->final_check(), check_limit)) return;
  check_services();
}

RunResult Run::go() {
  all();
  check_holds();
  RunResult result = result_of(*cluster_, verdict_, options_.seed);
  result.nodes = nodes_;
  result.purged = purged_;
  if (load_) {
    result.operations = load_->operations();
    for (const auto& workload : workloads_) result.operations += workload->operations();
    result.refused = load_->refusals();
    result.unknown = load_->unknowns();
  }
  damage_.reset();
  nemesis_.reset();
  cluster_.reset();
  load_.reset();
  workloads_.clear();
  members_.reset();
  return result;
}

}  // namespace

RunResult result_of(SimulatedCluster& cluster, const Verdict& verdict, uint64_t seed) {
  sim::Simulation& simulation = cluster.simulation();
  if (verdict.failed()) {
    tell_of_nodes(cluster);
    simulation.tell(sim::Simulation::no_machine, "FAILED: " + verdict.what());
  }
  RunResult result;
  result.seed = seed;
  result.failure = verdict.what();
  result.trace = simulation.trace_hash();
  for (size_t i = 0; i < static_cast<size_t>(sim::Fault::count_); ++i)
    if (is_fault(static_cast<sim::Fault>(i))) result.faults += simulation.counted(static_cast<sim::Fault>(i));
  result.fault_summary = simulation.fault_summary();
  result.simulated = Duration(simulation.now().ns);
  result.story = simulation.story();
  return result;
}

RunResult run_cluster(const RunOptions& options) { return Run(options).go(); }

}  // namespace asterism::simulation
