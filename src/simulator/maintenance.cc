#include "simulator/maintenance.h"

#include "engine/runtime/sim/empty_folder.h"
#include "front/service/neighbours.h"
#include "front/service/services.h"
#include "simulator/all_services_run.h"
#include "simulator/node_call.h"

namespace asterism::simulation {
namespace {

enum class Chore : uint8_t { upgrade, wipe, restart };

constexpr Duration maintenance_link_delay = 5ms;  // clients that wait for their answers send less
constexpr Duration clearance_patience = 120s, checkup_limit = 5s;

/// The workloads remove their files within seconds, so none of them would be there through all wipes.
constexpr const char* lasting_path = "/lasting";
constexpr size_t lasting_bytes = 300'000;

Task<Status> write_lasting_file(FileAccess& files) {
  CO_TRY(const auto writer, co_await files.create("", lasting_path, {}));
  CO_TRY_STATUS(co_await writer->write(Bytes(lasting_bytes, 'x')));
  co_return co_await writer->close();
}

Task<Status> check_lasting_file(FileAccess& files) {
  CO_TRY(const auto reader, co_await files.open("", lasting_path));
  CO_TRY(const Bytes content, co_await reader->read(0, FileAccess::read_bytes_max));
  if (content != Bytes(lasting_bytes, 'x')) co_return fail(ErrorCode::corrupt, "it has other bytes");
  co_return Status();
}

RunOptions for_maintenance(RunOptions options) {
  if (!options.nodes) options.nodes = options.seed % 5 == 0 ? 4 : 3;
  options.faults_for /= 4;
  return options;
}

/// The services that keep data outside groups are always used. The seeds take the others in turn, since a run is long.
std::set<std::string_view> choose_idle_services(const RunOptions& options) {
  constexpr uint64_t seeds_for_all = 4;
  std::set<std::string_view> idle;
  uint64_t turn = options.seed;
  for (const ServiceDescriptor& service : all_services()) {
    const bool is_due = ++turn % seeds_for_all == 0 && options.defects.empty();
    const bool is_chosen = options.service.empty() ? is_due : options.service == service.name;
    if (!is_chosen && service.lost_with_machines.empty()) idle.insert(service.name);
  }
  return idle;
}

class MaintenanceRun final : public AllServicesRun {
 public:
  explicit MaintenanceRun(const RunOptions& options)
      : AllServicesRun(for_maintenance(options),
                       {.between_datacenters = maintenance_link_delay,
                        .founders_level = options.seed % 3 == 0 ? floor_feature_level : newest_feature_level,
                        .idle_services = choose_idle_services(options)}) {}

 private:
  void play() override;
  bool do_in_turn(Chore chore);
  Task<Result<Node::Checkup>> check_up(size_t node);
  Task<void> await_clearance(size_t node, Chore chore);
  Task<void> use_lasting_file(Task<Status> (*step)(FileAccess&));
};

/// Asks any node, as a command does.
Task<Result<Node::Checkup>> MaintenanceRun::check_up(size_t node) {
  const NodeId subject = cluster_->config(node).id;
  const auto ask = [subject](Node& asked, NodeProcess&, Instant deadline) -> Task<Result<Node::Checkup>> {
    co_return co_await asked.check_up(subject, deadline);
  };
  co_return co_await call_node<Node::Checkup>(*cluster_, cluster_->some_node(random_), checkup_limit, ask);
}

Task<void> MaintenanceRun::await_clearance(size_t node, Chore chore) {
  const std::string name = cluster_->config(node).name;
  std::string waits_for = "an answer";
  for (const Instant until = simulation_.now() + clearance_patience; simulation_.now() < until;) {
    if (const Result<Node::Checkup> found = co_await check_up(node)) {
      if (const auto loss = std::ranges::find_if(found->problems, &Problem::lost); loss != found->problems.end())
        co_return verdict_.fail(fmt::format("{}: {}", loss->service, loss->what));
      const Clearance& clearance = found->clearance;
      const auto obstacles = chore == Chore::wipe ? clearance.against_wipe(name) : clearance.against_stop(name);
      if (obstacles.empty()) co_return;
      if (std::exchange(waits_for, obstacles.back().what) != obstacles.back().what)
        tell(fmt::format("{} may not go yet: {}", name, waits_for));
    }
    co_await sleep_for(50ms);
  }
  verdict_.fail(fmt::format("{} gets no clearance: {}", name, waits_for));
}

bool MaintenanceRun::do_in_turn(Chore chore) {
  const size_t first = random_.below(cluster_->nodes());
  for (size_t turn = 0; turn < cluster_->nodes(); ++turn) {
    const size_t node = (first + turn) % cluster_->nodes();
    if (!await("a clearance", 0, await_clearance(node, chore)) || !take_down(node)) return false;
    sim::Machine& machine = cluster_->node_machine(node);
    if (chore == Chore::upgrade) cluster_->set_level(node, newest_feature_level);
    if (chore == Chore::wipe) {
      sim::empty_folder(machine.disk().store(), "");
      machine.tell("it gets a new disk");
    }
    simulation_.run_for(sim::random_between(random_, 1ms, 1s));
    machine.start();
  }
  return true;
}

Task<void> MaintenanceRun::use_lasting_file(Task<Status> (*step)(FileAccess&)) {
  const auto use = [step](Node& node, NodeProcess&, Instant) -> Task<Result<bool>> {
    if (FileAccess* files = node.neighbours().files) CO_TRY_STATUS(co_await step(*files));
    co_return true;
  };
  if (const Result<bool> done = co_await call_node<bool>(*cluster_, 0, clearance_patience, use); !done)
    verdict_.fail(fmt::format("{}: {}", lasting_path, done.error().message));
}

void MaintenanceRun::play() {
  if (!begin_load() || !await("a write of a file", 0, use_lasting_file(write_lasting_file))) return;
  std::vector<Chore> chores{Chore::wipe, Chore::restart};
  if (random_.chance(0.5)) std::ranges::reverse(chores);
  if (cluster_->founders_level() < newest_feature_level) chores.insert(chores.begin(), Chore::upgrade);
  if (!std::ranges::all_of(chores, [this](Chore chore) { return do_in_turn(chore); })) return;
  // The last node must become complete too, and two clearances cover all nodes.
  for (const size_t node : {0, 1})
    if (!await("a clearance", 0, await_clearance(node, Chore::wipe))) return;
  if (wait_until_formed() && await("a read of a file", 0, use_lasting_file(check_lasting_file))) end_load();
}

}  // namespace

RunResult run_maintenance(const RunOptions& options) { return MaintenanceRun(options).go(); }

}  // namespace asterism::simulation
