// The machines of one run: nodes and clients.
#pragma once

#include <vector>

#include "engine/ports/programs.h"
#include "engine/runtime/sim/sim_network.h"
#include "engine/runtime/sim/simulation.h"
#include "simulator/network_of.h"
#include "simulator/node_process.h"

namespace asterism::simulation {

/// What a client machine runs: nothing but what its tasks need, which goes after them.
class ClientProcess final : public sim::Process {
 public:
  void keep(std::shared_ptr<void> thing) { kept_.push_back(std::move(thing)); }

 private:
  std::vector<std::shared_ptr<void>> kept_;
};

struct ClusterShape {
  uint32_t nodes = 3;
  uint32_t clients = 2;
  uint32_t spares = 0;  // machines of nodes that join later
  uint32_t register_groups = 0;
  /// Of each node and then of each client. Empty: all are in one rack.
  std::vector<NodePlace> places;
  /// The services that are on besides tables. None: all.
  std::set<std::string_view> services;
  ServiceSettings settings;
  /// Otherwise the services are off that need a program of other makers.
  bool has_models = false;
  Duration between_datacenters{0};  // one way
  bool stretched = false;           // from the start
  NodeTuning tuning;
  std::optional<uint64_t> slice_work;  // see Executor::set_slice_work()
  sim::DiskOptions disk;
  NetworkOf network_of = &sim::Machine::network;
  FeatureLevel founders_level = newest_feature_level;  // that their version supports
  bool skip_sync = false;                              // the planted defect of that name
};

class SimulatedCluster final : public ClientView {
 public:
  /// Adds and starts the machines. What it is given must outlive the simulation's machines.
  SimulatedCluster(sim::Simulation& simulation, ClusterShape shape, JournalChecker& checker);
  /// Ends every process first: nothing of a machine runs any more.
  ~SimulatedCluster();

  sim::Simulation& simulation() override { return simulation_; }
  /// Machines for nodes: those that founded the cluster, then spare ones.
  size_t nodes() const { return shape_.nodes + shape_.spares; }
  size_t founders() const { return shape_.nodes; }
  FeatureLevel founders_level() const override { return shape_.founders_level; }
  /// Whether it takes part: it should serve when all is well.
  bool present(size_t node) const { return present_[node]; }
  void set_present(size_t node, bool present) { present_[node] = present; }
  size_t some_node(Random& random) const override;
  Address address(size_t node, std::string_view port) const override { return config(node).service_address(port); }
  bool has_datacenters() const override { return !shape_.places.empty(); }
  uint64_t bytes_between_datacenters() override;
  bool is_witness(size_t node) const { return configs_[node].place.is_witness; }
  /// The one after it that takes part, and is no witness.
  size_t node_after(size_t node) const;
  size_t clients() const override { return shape_.clients; }
  sim::Machine& node_machine(size_t node) { return simulation_.machine(node); }
  sim::Machine& client_machine(size_t client) override { return simulation_.machine(nodes() + client); }
  ClientProcess& client(size_t client) { return static_cast<ClientProcess&>(*client_machine(client).process()); }
  /// Runs the task on the client's machine. The flag is set when the task has ended.
  std::shared_ptr<bool> spawn(size_t client, Task<void> task);
  std::vector<sim::Machine*> node_machines();

  /// Null where the machine runs no process.
  NodeProcess* process(size_t node);
  /// Null where the node does not serve.
  Node* serving(size_t node);
  bool all_serving();
  /// The present node that knows most of the metadata; null where none serves.
  Node* freshest();
  /// Gives a spare machine the members that freshest() knows as its seeds. Returns what it tells them of itself.
  /// With `first`, placement takes it for a further node of that node's machine, though faults hit them apart.
  NodeInfo prepare_to_join(size_t node, NodeId first = {});
  /// The machine dies, and runs no node when a fault or its end starts it, until revive().
  void bury(size_t node, sim::Crash how);
  void revive(size_t node);
  bool is_buried(size_t node) const { return buried_.contains(node); }
  const NodeConfig& config(size_t node) const { return configs_[node]; }
  /// Gives nodes that are down these hosts, which may be one another's. With `tells_all`, the settings of all nodes get
  /// the new addresses; otherwise only those of each node itself do.
  void move(const std::map<size_t, std::string>& hosts, bool tells_all);
  /// Starts the node a second time, on another machine that has a copy of its disk.
  void start_copy(size_t node, sim::Machine& on);
  /// Which feature level the node's version supports; in force when its machine is started the next time.
  void set_level(size_t node, FeatureLevel level) { levels_[node] = level; }
  /// From each node's next start on, its write-ahead log takes records as large as a real one does.
  void allow_large_records() { shape_.tuning.wal_record_bytes = NodeTuning().wal_record_bytes; }

 private:
  void install_node(size_t node);
  NodePlace place_of(size_t machine) const { return has_datacenters() ? shape_.places.at(machine) : default_place; }
  /// The pairs of machines in different datacenters, in both directions.
  std::vector<std::pair<uint32_t, uint32_t>> far_links() const;

  sim::Simulation& simulation_;
  ClusterShape shape_;
  JournalChecker& checker_;
  std::vector<NodeConfig> configs_;
  std::vector<bool> present_;
  std::vector<FeatureLevel> levels_;
  std::set<size_t> buried_;
  /// Of each node, by service. They outlive its processes, as the folders of real programs do.
  std::map<size_t, std::map<std::string_view, std::unique_ptr<Programs>>> models_;
};

}  // namespace asterism::simulation
