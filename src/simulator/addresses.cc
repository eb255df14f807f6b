#include "simulator/addresses.h"

#include <numeric>

#include "front/service/services.h"
#include "simulator/all_services_run.h"
#include "simulator/node_call.h"

namespace asterism::simulation {
namespace {

constexpr Duration addresses_link_delay = 5ms;  // clients that wait for their answers send less
constexpr Duration meet_again_limit = 30s, copy_runs_for = 6s;
constexpr int moves_of_a_run = 3;

RunOptions for_addresses(RunOptions options) {
  if (!options.nodes) options.nodes = options.seed % 4 == 0 ? 5 : 3;
  options.faults_for /= 4;
  return options;
}

std::set<std::string_view> idle_during_moves(const RunOptions& options) {
  constexpr uint64_t seeds_for_all = 6;
  std::set<std::string_view> idle;
  uint64_t turn = options.seed;
  for (const ServiceDescriptor& service : all_services()) {
    const bool is_due = ++turn % seeds_for_all == 0 && options.defects.empty();
    if (options.service.empty() ? !is_due : options.service != service.name) idle.insert(service.name);
  }
  return idle;
}

/// As a snapshot of the volume does, at one instant.
void copy_stored_folder(sim::FileStore& from, sim::FileStore& to, const std::string& folder) {
  for (const DirectoryEntry& entry : from.list(folder).value()) {
    const std::string path = folder.empty() ? entry.name : folder + "/" + entry.name;
    if (entry.directory) {
      ASSERT(to.make_directory(path).has_value());
      copy_stored_folder(from, to, path);
      continue;
    }
    const sim::FileStore::Ref original = from.find(path).value(), copy = to.create(path, false).value();
    ASSERT(to.append(*copy, original->data).has_value() && to.sync(*copy).has_value());
  }
  ASSERT(to.sync_directory(folder).has_value());
}

class AddressesRun final : public AllServicesRun {
 public:
  explicit AddressesRun(const RunOptions& options)
      : AllServicesRun(for_addresses(options), {.between_datacenters = addresses_link_delay,
                                                .idle_services = idle_during_moves(options),
                                                .follows_addresses = true}) {}

 private:
  void play() override;
  bool have_met();
  bool move_some();
  bool write_through(size_t node);
  bool run_copy();

  int hosts_given_ = 0;
};

/// Whether each node reaches all others, and tells clients their present addresses.
bool AddressesRun::have_met() {
  if (!cluster_->all_serving()) return false;
  for (size_t i = 0; i < cluster_->nodes(); ++i) {
    Node& node = *cluster_->serving(i);
    for (size_t other = 0; other < cluster_->nodes(); ++other) {
      const NodeConfig& config = cluster_->config(other);
      if (!node.liveness().up(config.id) || node.cluster().node(config.id)->host != config.address) return false;
    }
  }
  return true;
}

bool AddressesRun::move_some() {
  std::vector<size_t> movers(cluster_->nodes());
  std::iota(movers.begin(), movers.end(), 0);
  for (size_t i = movers.size(); i > 1; --i) std::swap(movers[i - 1], movers[random_.below(i)]);
  const size_t staying = random_.below(movers.size());
  movers.resize(movers.size() - staying);
  const bool swaps = movers.size() > 1 && random_.chance(0.5);
  std::map<size_t, std::string> hosts;
  for (size_t i = 0; i < movers.size(); ++i) {
    const std::string& of_next = cluster_->config(movers[(i + 1) % movers.size()]).address;
    hosts[movers[i]] = swaps ? of_next : fmt::format("10.200.0.{}", ++hosts_given_);
    if (!take_down(movers[i])) return false;
  }
  // Nodes find one another by way of those that stay, if these are enough to elect a leader with any one mover.
  cluster_->move(hosts, staying < cluster_->nodes() / 2 || random_.chance(0.3));
  for (const size_t node : movers) {
    simulation_.run_for(sim::random_between(random_, 1ms, 1s));
    cluster_->node_machine(node).start();
  }
  return wait("the meeting of all nodes", [this] { return have_met(); }, meet_again_limit) && all_go_on(step_limit);
}

/// Has the node write to its log, and gives its heartbeats the time to tell that.
bool AddressesRun::write_through(size_t node) {
  const auto change = [](Node& asked, NodeProcess&, Instant deadline) -> Task<Result<Bytes>> {
    const Bytes command = ClusterState::update_node_command(*asked.cluster().node(asked.config().id));
    co_return co_await asked.metadata().propose(ClusterState::section_name, command, deadline);
  };
  const auto insist = [&]() -> Task<void> {
    while (!co_await call_node<Bytes>(*cluster_, node, meet_again_limit, change)) co_await sleep_for(1s);
    co_await sleep_for(1s);
  };
  return await("a change of the metadata", 0, insist());
}

/// The copy runs while its original is down. Before that, it has run beside the original, or the original has taken
/// part in a change. It must get no current metadata.
bool AddressesRun::run_copy() {
  const size_t node = random_.below(cluster_->nodes());
  sim::MachineOptions options;
  options.name = "copy-of-" + cluster_->config(node).name;
  sim::Machine& copy = simulation_.add_machine(std::move(options));
  copy_stored_folder(cluster_->node_machine(node).disk().store(), copy.disk().store(), "");
  const bool runs_beside = random_.chance(0.5);
  if (runs_beside) cluster_->start_copy(node, copy);
  const auto stays_out = [&] {
    const auto counts = [&] {
      Node* serving = static_cast<NodeProcess*>(copy.process())->serving();
      return serving != nullptr && serving->metadata().knows_past();
    };
    if (simulation_.run_until(counts, copy_runs_for)) verdict_.fail(copy.name() + " counts as a member");
    return !verdict_.failed();
  };
  if (!(runs_beside ? stays_out() : write_through(node)) || !take_down(node)) return false;
  if (!runs_beside) cluster_->start_copy(node, copy);
  if (!stays_out()) return false;
  cluster_->node_machine(node).start();
  if (!wait("the return of the original", [this] { return have_met(); }, meet_again_limit)) return false;
  copy.crash(sim::Crash::kill);
  return true;
}

void AddressesRun::play() {
  if (!begin_load()) return;
  const auto copies_before = static_cast<int>(random_.below(moves_of_a_run));
  for (int move = 0; move < moves_of_a_run; ++move)
    if ((move == copies_before && !run_copy()) || !move_some()) return;
  end_load();
}

}  // namespace

RunResult run_addresses(const RunOptions& options) { return AddressesRun(options).go(); }

}  // namespace asterism::simulation
