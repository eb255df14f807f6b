#include "simulator/datacenters.h"

#include "front/service/services.h"
#include "simulator/liveness_check.h"
#include "simulator/spread_rows.h"

namespace asterism::simulation {
namespace {

constexpr uint32_t datacenter_count = 3;
constexpr Duration datacenter_round_trip = 80ms;
/// Requests that were under way when the datacenter was lost have ended by then.
constexpr Duration failover_time = 5s;
constexpr Duration go_on_limit = 60s, step_limit = 300s;
/// Copies of files are spread again within two looks of their upkeep.
constexpr Duration become_local_limit = 150s;

std::string datacenter_name(size_t number) { return fmt::format("dc{}", number + 1); }

/// Nodes of one datacenter follow one another, so that the first members are not spread by luck. Client K is in
/// datacenter K.
std::vector<NodePlace> choose_places(uint32_t nodes, Random& random) {
  std::vector<uint32_t> sizes(datacenter_count, 1);
  for (uint32_t left = nodes - datacenter_count; left > 0; --left) ++sizes[random.below(datacenter_count)];
  const uint64_t racks = random.below(3) + 1;
  std::vector<NodePlace> places;
  for (size_t number = 0; number < datacenter_count; ++number)
    for (uint32_t i = 0; i < sizes[number]; ++i)
      places.push_back({.datacenter = datacenter_name(number), .rack = fmt::format("rack{}", i % racks + 1)});
  for (size_t number = 0; number < datacenter_count; ++number)
    places.push_back({.datacenter = datacenter_name(number), .rack = "clients"});
  return places;
}

class DatacenterRun {
 public:
  explicit DatacenterRun(const RunOptions& options);
  RunResult go();

 private:
  void all();
  bool wait(const std::string& what, const std::function<bool()>& condition, Duration limit);
  bool await(const std::string& what, size_t client, Task<void> task);
  bool await_each(const char* what, Task<void> (Workload::*step)());
  bool all_go_on();
  bool all_read_locally(size_t datacenter);
  Task<void> read_until_local(Workload& workload, Site site);
  std::vector<size_t> nodes_in(size_t datacenter) const;
  void tell(std::string_view line) { simulation_.tell(sim::Simulation::no_machine, line); }

  const RunOptions options_;
  sim::Simulation simulation_;
  sim::SeededRandom random_;
  Verdict verdict_;
  JournalChecker journal_{verdict_};
  std::vector<std::unique_ptr<Workload>> workloads_;
  std::unique_ptr<SimulatedCluster> cluster_;
};

DatacenterRun::DatacenterRun(const RunOptions& options)
    : options_(options), simulation_(options.seed, {.log_level = options.log_level}), random_(simulation_.stream(1)) {
  ClusterShape shape;
  shape.nodes = options.nodes.value_or(static_cast<uint32_t>(random_.between(3, 8)));
  shape.clients = datacenter_count;
  shape.places = choose_places(shape.nodes, random_);
  shape.between_datacenters = datacenter_round_trip / 2;
  shape.tuning.background_compaction = false;
  shape.tuning.memtable_bytes = shape.tuning.state_bytes = shape.tuning.wal_segment_bytes = 256 << 10;
  shape.tuning.tokens_per_node = 2;
  shape.tuning.defects = options.defects;
  cluster_ = std::make_unique<SimulatedCluster>(simulation_, shape, journal_);
  workloads_.push_back(std::make_unique<SpreadRowLoad>(*cluster_, verdict_));
  for (const ServiceDescriptor& service : all_services())
    if (service.make_workload != nullptr) workloads_.push_back(service.make_workload(*cluster_, verdict_, random_));
}

std::vector<size_t> DatacenterRun::nodes_in(size_t datacenter) const {
  std::vector<size_t> nodes;
  for (size_t node = 0; node < cluster_->nodes(); ++node)
    if (cluster_->config(node).place.datacenter == datacenter_name(datacenter)) nodes.push_back(node);
  return nodes;
}

bool DatacenterRun::wait(const std::string& what, const std::function<bool()>& condition, Duration limit) {
  if (!simulation_.run_until([&] { return verdict_.failed() || condition(); }, limit))
    verdict_.fail(fmt::format("{} did not happen within {} s", what, limit / 1s));
  return !verdict_.failed();
}

bool DatacenterRun::await(const std::string& what, size_t client, Task<void> task) {
  const auto done = std::make_shared<bool>(false);
  cluster_->client_machine(client).spawn([](Task<void> inner, std::shared_ptr<bool> flag) -> Task<void> {
    co_await std::move(inner);
    *flag = true;
  }(std::move(task), done));
  return wait(what, [&] { return *done; }, step_limit);
}

bool DatacenterRun::await_each(const char* what, Task<void> (Workload::*step)()) {
  return std::ranges::all_of(workloads_, [&](const auto& workload) {
    return await(fmt::format("{} of {}", what, workload->describe()), 0, (*workload.*step)());
  });
}

bool DatacenterRun::all_go_on() {
  std::map<const Workload*, uint64_t> before;
  for (const auto& workload : workloads_) before[workload.get()] = workload->operations();
  return std::ranges::all_of(workloads_, [&](const auto& workload) {
    const auto goes_on = [&] { return workload->operations() > before[workload.get()]; };
    return wait("a further operation of " + workload->describe(), goes_on, go_on_limit);
  });
}

Task<void> DatacenterRun::read_until_local(Workload& workload, Site site) {
  for (const Instant until = simulation_.now() + become_local_limit;; co_await sleep_for(5s)) {
    const Status read = co_await workload.read_locally(site);
    if (read) co_return;
    if (simulation_.now() >= until)
      co_return verdict_.fail(fmt::format("in {}, {}", site.datacenter, read.error().message));
  }
}

bool DatacenterRun::all_read_locally(size_t datacenter) {
  for (const size_t node : nodes_in(datacenter))
    for (const auto& workload : workloads_) {
      const Site site{.datacenter = datacenter_name(datacenter), .client = datacenter, .node = node};
      if (!await("a local read of " + workload->describe(), site.client, read_until_local(*workload, site)))
        return false;
    }
  return true;
}

void DatacenterRun::all() {
  const auto is_formed = [&] {
    return cluster_->all_serving() && cluster_->freshest()->cluster().level() == newest_feature_level;
  };
  if (!wait("every node serving", is_formed, step_limit) || !await_each("the set-up", &Workload::set_up)) return;
  for (const auto& workload : workloads_) workload->start();
  simulation_.run_for(sim::random_between(random_, options_.faults_for / 3, options_.faults_for));

  const size_t lost = random_.below(datacenter_count);
  tell(fmt::format("{} is lost", datacenter_name(lost)));
  for (const size_t node : nodes_in(lost)) cluster_->bury(node, sim::Crash::power);
  simulation_.run_for(failover_time);
  if (!all_go_on()) return;
  for (const auto& workload : workloads_) workload->stop();
  if (!wait("the end of all requests", [&] { return std::ranges::all_of(workloads_, &Workload::ended); }, step_limit))
    return;
  if (!await_each("a late change", &Workload::change_late)) return;
  if (!await_each("the final check", &Workload::final_check)) return;
  for (size_t datacenter = 0; datacenter < datacenter_count; ++datacenter)
    if (datacenter != lost && !all_read_locally(datacenter)) return;

  tell(fmt::format("{} is back", datacenter_name(lost)));
  for (const size_t node : nodes_in(lost)) cluster_->revive(node);
  if (wait("every node serving", is_formed, step_limit)) all_read_locally(lost);
}

RunResult DatacenterRun::go() {
  all();
  RunResult result;
  result.seed = options_.seed;
  result.nodes = static_cast<uint32_t>(cluster_->nodes());
  result.failure = verdict_.what();
  if (verdict_.failed()) {
    tell_of_nodes(*cluster_);
    tell("FAILED: " + verdict_.what());
  }
  for (const auto& workload : workloads_) result.operations += workload->operations();
  note_course(simulation_, result);
  return result;
}

}  // namespace

RunResult run_datacenters(const RunOptions& options) { return DatacenterRun(options).go(); }

}  // namespace asterism::simulation
