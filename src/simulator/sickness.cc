#include "simulator/sickness.h"

#include "simulator/all_services_run.h"

namespace asterism::simulation {
namespace {

enum class Sickness : uint8_t { hung_disk, slow_syncs, full_disk, wrong_clock, broken_link, all_disks_slow };
constexpr uint64_t sickness_count = 6;

constexpr Duration step_aside_limit = 8s, sick_for = 16s, recovery_limit = 30s;
constexpr Duration sick_sync_delay = 2s, clock_error = 3 * 24h;

/// Clients that wait for their answers send less, which makes a run cheaper.
constexpr Duration link_delay = 20ms;

/// Three or four nodes, and a short load before the sickness.
RunOptions smaller(RunOptions options) {
  if (!options.nodes) options.nodes = 3 + static_cast<uint32_t>(options.seed / sickness_count % 2);
  options.faults_for /= 4;
  return options;
}

class SicknessRun final : public AllServicesRun {
 public:
  explicit SicknessRun(const RunOptions& options)
      : AllServicesRun(smaller(options), {.between_datacenters = link_delay}),
        sickness_(static_cast<Sickness>(options.seed % sickness_count)) {}

 private:
  void play() override;
  void fall_sick();
  void cure();
  bool steps_aside_in_time();
  bool all_serve_on();
  std::vector<size_t> nodes_whose_verdict(bool (NodeVerdict::*holds)() const);
  bool leads_replicated_group(size_t node);

  const Sickness sickness_;
  size_t patient_ = 0;    // the sick machine; of a broken link the end with the higher id
  size_t other_end_ = 0;  // of a broken link
  bool cuts_from_patient_ = false;
};

void SicknessRun::fall_sick() {
  sim::Machine& machine = cluster_->node_machine(patient_);
  switch (sickness_) {
    case Sickness::hung_disk:
      machine.tell("its disk hangs");
      return machine.disk().hang_for(sick_for);
    case Sickness::slow_syncs:
      machine.tell("its disk takes 2 s for a sync");
      return machine.disk().set_sync_delay(sick_sync_delay);
    case Sickness::full_disk:
      machine.tell("its disk is nearly full");
      return machine.disk().store().set_capacity(machine.disk().store().used_bytes() + DiskReserve::bytes_min / 4);
    case Sickness::wrong_clock:
      machine.tell("its wall clock is wrong by three days");
      return machine.clock().step_wall(clock_error);
    case Sickness::broken_link: {
      const auto [from, to] = cuts_from_patient_ ? std::pair(patient_, other_end_) : std::pair(other_end_, patient_);
      tell(fmt::format("nothing passes from {} to {}", from, to));
      return simulation_.network().block(static_cast<uint32_t>(from), static_cast<uint32_t>(to));
    }
    case Sickness::all_disks_slow:
      tell("all disks take 2 s for a sync");
      for (sim::Machine* each : cluster_->node_machines()) each->disk().set_sync_delay(sick_sync_delay);
  }
}

void SicknessRun::cure() {
  tell("everything heals");
  simulation_.network().heal();
  if (sickness_ == Sickness::wrong_clock) cluster_->node_machine(patient_).clock().step_wall(-clock_error);
  for (sim::Machine* machine : cluster_->node_machines()) {
    machine->disk().set_sync_delay({});
    machine->disk().store().set_capacity(machine->normal_capacity());
  }
}

std::vector<size_t> SicknessRun::nodes_whose_verdict(bool (NodeVerdict::*holds)() const) {
  std::vector<size_t> nodes;
  for (size_t index = 0; index < cluster_->nodes(); ++index)
    if (Node* node = cluster_->serving(index); node != nullptr && (node->verdict().*holds)()) nodes.push_back(index);
  return nodes;
}

bool SicknessRun::leads_replicated_group(size_t index) {
  Node& node = *cluster_->serving(index);
  const auto leads = [&](const auto& entry) {
    return entry.second.replicas.size() >= 3 && node.raft_host().is_leader(entry.first);
  };
  return node.raft_host().is_leader(metadata_shard) || std::ranges::any_of(node.cluster().groups().all(), leads);
}

bool SicknessRun::steps_aside_in_time() {
  simulation_.run_for(step_aside_limit);
  const std::vector<size_t> aside = nodes_whose_verdict(&NodeVerdict::steps_aside);
  if (aside != std::vector{patient_})
    verdict_.fail(fmt::format("machine {} should have stepped aside alone, and those that have are [{}]", patient_,
                              fmt::join(aside, ", ")));
  else if (leads_replicated_group(patient_))
    verdict_.fail(fmt::format("machine {} has stepped aside, and still leads", patient_));
  return !verdict_.failed();
}

bool SicknessRun::all_serve_on() {
  const auto one_steps_aside = [&] { return !nodes_whose_verdict(&NodeVerdict::steps_aside).empty(); };
  if (simulation_.run_until(one_steps_aside, sick_for))
    verdict_.fail("a machine steps aside although all disks are slow");
  else if (nodes_whose_verdict(&NodeVerdict::is_sick).size() != cluster_->nodes())
    verdict_.fail("not all machines find that their disks are slow");
  return !verdict_.failed();
}

void SicknessRun::play() {
  if (!begin_load()) return;
  const bool is_link = sickness_ == Sickness::broken_link;
  patient_ = random_.between(is_link ? 1 : 0, static_cast<int64_t>(cluster_->nodes()) - 1);
  if (is_link) other_end_ = random_.below(patient_);
  cuts_from_patient_ = random_.chance(0.5);

  const Instant cured_at = simulation_.now() + sick_for;
  fall_sick();
  if (sickness_ == Sickness::all_disks_slow) {
    if (!all_serve_on()) return;
  } else {
    // Clients that look for a node choose a healthy one, as a load balancer would.
    cluster_->set_present(patient_, false);
    if (!steps_aside_in_time() || !all_go_on(cured_at - simulation_.now())) return;
    simulation_.run_for(cured_at - simulation_.now());
    cluster_->set_present(patient_, true);
  }
  cure();
  const auto all_are_well = [&] { return nodes_whose_verdict(&NodeVerdict::is_well).size() == cluster_->nodes(); };
  if (wait("the recovery of all machines", all_are_well, recovery_limit)) end_load();
}

}  // namespace

RunResult run_sickness(const RunOptions& options) { return SicknessRun(options).go(); }

}  // namespace asterism::simulation
