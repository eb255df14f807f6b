#include "simulator/all_services_run.h"

#include "front/service/services.h"
#include "simulator/spread_rows.h"

namespace asterism::simulation {

AllServicesRun::AllServicesRun(const RunOptions& options, const Plan& plan)
    : options_(options), simulation_(options.seed, {.log_level = options.log_level}), random_(simulation_.stream(1)) {
  ClusterShape shape;
  shape.nodes = options.nodes.value_or(static_cast<uint32_t>(random_.between(3, 8)));
  shape.clients = datacenter_count;
  if (!plan.nodes.empty()) shape.nodes = static_cast<uint32_t>(plan.nodes.size());
  shape.places = plan.nodes.empty() ? choose_places(shape.nodes) : plan.nodes;
  for (size_t number = 0; number < datacenter_count; ++number)
    shape.places.push_back({.datacenter = datacenter_name(number), .rack = "clients"});
  shape.stretched = plan.stretched;
  shape.tuning.follows_addresses = plan.follows_addresses;
  shape.tuning.reinforce_after = plan.reinforce_after;
  shape.tuning.forwarded_bytes_min = 100;  // so that the workloads have bulk, and smaller writes beside it
  shape.between_datacenters = plan.between_datacenters;
  shape.tuning.background_compaction = false;
  shape.tuning.memtable_bytes = shape.tuning.state_bytes = shape.tuning.wal_segment_bytes = 256 << 10;
  shape.tuning.tokens_per_node = 2;
  shape.tuning.defects = options.defects;
  shape.founders_level = plan.founders_level;
  shape.has_models =
      options.defects.empty() && plan.founders_level == newest_feature_level;  // see Run::choose_models()
  cluster_ = std::make_unique<SimulatedCluster>(simulation_, shape, journal_);
  // No quorum of rows outlives one of two datacenters.
  if (plan.nodes.empty()) workloads_.push_back(std::make_unique<SpreadRowLoad>(*cluster_, verdict_));
  for (const ServiceDescriptor& service : all_services())
    if (service.make_workload != nullptr && !cluster_->config(0).is_off(service) &&
        !plan.idle_services.contains(service.name))
      workloads_.push_back(service.make_workload(*cluster_, verdict_, random_));
}

/// Nodes of one datacenter follow one another, so that the first members are not spread by luck.
std::vector<NodePlace> AllServicesRun::choose_places(uint32_t nodes) {
  std::vector<uint32_t> sizes(datacenter_count, 1);
  for (uint32_t left = nodes - datacenter_count; left > 0; --left) ++sizes[random_.below(datacenter_count)];
  const uint64_t racks = random_.below(3) + 1;
  std::vector<NodePlace> places;
  for (size_t number = 0; number < datacenter_count; ++number)
    for (uint32_t i = 0; i < sizes[number]; ++i)
      places.push_back({.datacenter = datacenter_name(number), .rack = fmt::format("rack{}", i % racks + 1)});
  return places;
}

bool AllServicesRun::wait(const std::string& what, const std::function<bool()>& condition, Duration limit) {
  if (!simulation_.run_until([&] { return verdict_.failed() || condition(); }, limit))
    verdict_.fail(fmt::format("{} did not happen within {} s", what, limit / 1s));
  return !verdict_.failed();
}

bool AllServicesRun::await(const std::string& what, size_t client, Task<void> task) {
  const auto done = cluster_->spawn(client, std::move(task));
  return wait(what, [&] { return *done; }, step_limit);
}

bool AllServicesRun::await_each(const char* what, Task<void> (Workload::*step)()) {
  return std::ranges::all_of(workloads_, [&](const auto& workload) {
    return await(fmt::format("{} of {}", what, workload->describe()), 0, (*workload.*step)());
  });
}

bool AllServicesRun::wait_until_formed(FeatureLevel level) {
  const auto is_formed = [&] { return cluster_->all_serving() && cluster_->freshest()->cluster().level() == level; };
  return wait("every node serving", is_formed, step_limit);
}

bool AllServicesRun::begin_load() {
  if (!wait_until_formed(cluster_->founders_level()) || !await_each("the set-up", &Workload::set_up)) return false;
  for (const auto& workload : workloads_) workload->start();
  simulation_.run_for(sim::random_between(random_, options_.faults_for / 3, options_.faults_for));
  return true;
}

bool AllServicesRun::all_go_on(Duration limit) {
  std::map<const Workload*, uint64_t> before;
  for (const auto& workload : workloads_) before[workload.get()] = workload->operations();
  const Instant until = simulation_.now() + limit;
  return std::ranges::all_of(workloads_, [&](const auto& workload) {
    const auto goes_on = [&] { return workload->operations() > before[workload.get()]; };
    return wait("a further operation of " + workload->describe(), goes_on, until - simulation_.now());
  });
}

bool AllServicesRun::take_down(size_t node) {
  sim::Machine& machine = cluster_->node_machine(node);
  if (random_.chance(0.6)) {
    machine.crash(random_.chance(0.5) ? sim::Crash::kill : sim::Crash::power);
    return true;
  }
  machine.stop();
  return wait("a clean stop", [&] { return !machine.running(); }, step_limit);
}

bool AllServicesRun::end_load() {
  for (const auto& workload : workloads_) workload->stop();
  const auto ends = [&](const auto& workload) {
    return wait("the end of the requests of " + workload->describe(), [&] { return workload->ended(); }, step_limit);
  };
  return std::ranges::all_of(workloads_, ends) && await_each("a late change", &Workload::change_late) &&
         await_each("the final check", &Workload::final_check);
}

RunResult AllServicesRun::go() {
  play();
  RunResult result = result_of(*cluster_, verdict_, options_.seed);
  result.nodes = static_cast<uint32_t>(cluster_->nodes());
  for (const auto& workload : workloads_) result.operations += workload->operations();
  return result;
}

}  // namespace asterism::simulation
