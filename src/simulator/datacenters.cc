#include "simulator/datacenters.h"

#include "simulator/all_services_run.h"

namespace asterism::simulation {
namespace {

constexpr Duration datacenter_round_trip = 80ms;
/// Requests that were under way when the datacenter was lost have ended by then.
constexpr Duration failover_time = 5s;
constexpr Duration go_on_limit = 60s;
/// Copies of files are spread again within two looks of their upkeep.
constexpr Duration become_local_limit = 150s;

class DatacenterRun final : public AllServicesRun {
 public:
  explicit DatacenterRun(const RunOptions& options)
      : AllServicesRun(options, {.between_datacenters = datacenter_round_trip / 2}) {}

 private:
  void play() override;
  bool all_read_locally(size_t datacenter);
  Task<void> read_until_local(Workload& workload, Site site);
  std::vector<size_t> nodes_in(size_t datacenter) const;
};

std::vector<size_t> DatacenterRun::nodes_in(size_t datacenter) const {
  std::vector<size_t> nodes;
  for (size_t node = 0; node < cluster_->nodes(); ++node)
    if (cluster_->config(node).place.datacenter == datacenter_name(datacenter)) nodes.push_back(node);
  return nodes;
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

void DatacenterRun::play() {
  if (!begin_load()) return;

  const size_t lost = random_.below(datacenter_count);
  tell(fmt::format("{} is lost", datacenter_name(lost)));
  for (const size_t node : nodes_in(lost)) cluster_->bury(node, sim::Crash::power);
  simulation_.run_for(failover_time);
  if (!all_go_on(go_on_limit) || !end_load()) return;
  for (size_t datacenter = 0; datacenter < datacenter_count; ++datacenter)
    if (datacenter != lost && !all_read_locally(datacenter)) return;

  tell(fmt::format("{} is back", datacenter_name(lost)));
  for (const size_t node : nodes_in(lost)) cluster_->revive(node);
  if (wait_until_formed()) all_read_locally(lost);
}

}  // namespace

RunResult run_datacenters(const RunOptions& options) { return DatacenterRun(options).go(); }

}  // namespace asterism::simulation
