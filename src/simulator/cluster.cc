#include "simulator/cluster.h"

#include <algorithm>

#include "front/service/services.h"

namespace asterism::simulation {

SimulatedCluster::SimulatedCluster(sim::Simulation& simulation, ClusterShape shape, JournalChecker& checker)
    : simulation_(simulation), shape_(std::move(shape)), checker_(checker) {
  std::vector<MemberConfig> seeds;
  for (uint32_t i = 0; i < nodes(); ++i) {
    sim::MachineOptions options;
    options.name = fmt::format("n{}", i + 1);
    options.disk = shape_.disk;
    sim::Machine& machine = simulation_.add_machine(std::move(options));
    if (shape_.slice_work) machine.executor().set_slice_work(*shape_.slice_work);
    if (i < shape_.nodes) seeds.push_back({NodeId{i + 1}, machine.name(), machine.host(), 7000, place_of(i)});
  }
  for (uint32_t i = 0; i < shape_.clients; ++i) {
    sim::MachineOptions options;
    options.name = fmt::format("client{}", i + 1);
    simulation_.add_machine(std::move(options));
  }
  for (const auto& [from, to] : far_links())
    simulation_.network().set_link(from, to, {.delay_base = shape_.between_datacenters, .delay_tail = 1ms});
  for (uint32_t i = 0; i < nodes(); ++i) {
    sim::Machine& machine = simulation_.machine(i);
    NodeConfig config;
    config.id = NodeId{i + 1};
    config.name = machine.name();
    config.address = machine.host();
    config.place = place_of(i);
    config.insecure = true;
    config.data_folder = "/";
    config.seeds = seeds;
    config.stretched = shape_.stretched;
    config.settings = shape_.settings;
    config.joined = i >= shape_.nodes;
    if (config.joined) config.seeds.push_back({config.id, config.name, config.address, config.rpc_port, config.place});
    for (const ServiceDescriptor& service : all_services()) {
      const bool is_wanted = shape_.services.empty() || shape_.services.contains(service.name);
      const bool is_chosen = service.required || (is_wanted && !config.place.is_witness);
      if (is_chosen && shape_.has_models && service.make_simulated_programs != nullptr)
        models_[i][service.name] =
            service.make_simulated_programs(machine.executor(), machine.random(), shape_.tuning.defects);
      else if (!is_chosen || service.needed_program != nullptr)
        config.turn_off(service);
    }
    configs_.push_back(config);
    present_.push_back(!config.joined);
    levels_.push_back(config.joined ? newest_feature_level : shape_.founders_level);
    if (shape_.skip_sync) machine.disk().store().set_sync_skipped("");
    install_node(i);
    if (!config.joined) machine.start();
  }
  for (uint32_t i = 0; i < shape_.clients; ++i) {
    client_machine(i).set_process([](sim::Machine&) { return std::make_unique<ClientProcess>(); });
    client_machine(i).start();
  }
}

void SimulatedCluster::install_node(size_t node) {
  node_machine(node).set_process([this, node](sim::Machine& on) -> std::unique_ptr<sim::Process> {
    NodeTuning tuning = shape_.tuning;
    tuning.feature_level = levels_[node];
    for (const auto& [service, model] : models_[node]) tuning.simulated_programs[service] = model.get();
    return std::make_unique<NodeProcess>(on, shape_.network_of(on), configs_[node], std::move(tuning),
                                         shape_.register_groups, checker_);
  });
}

static void set_address(NodeConfig& config, NodeId member, const std::string& host) {
  if (config.id == member) config.address = host;
  for (MemberConfig& seed : config.seeds)
    if (seed.id == member) seed.address = host;
}

void SimulatedCluster::move(const std::map<size_t, std::string>& hosts, bool tells_all) {
  for (const auto& [node, host] : hosts) simulation_.network().assign(configs_[node].address, nullptr);
  for (const auto& [node, host] : hosts) {
    ASSERT(!node_machine(node).running());
    simulation_.network().assign(host, &node_machine(node));
    node_machine(node).tell("it moves to " + host);
    for (size_t told = 0; told < nodes(); ++told)
      if (tells_all || told == node) set_address(configs_[told], configs_[node].id, host);
  }
}

void SimulatedCluster::start_copy(size_t node, sim::Machine& on) {
  NodeConfig config = configs_[node];
  set_address(config, config.id, on.host());
  for (const ServiceDescriptor& service : all_services())
    if (service.needed_program != nullptr) config.turn_off(service);
  on.set_process([this, config](sim::Machine& machine) -> std::unique_ptr<sim::Process> {
    return std::make_unique<NodeProcess>(machine, machine.network(), config, shape_.tuning, shape_.register_groups,
                                         checker_);
  });
  on.start();
}

std::vector<std::pair<uint32_t, uint32_t>> SimulatedCluster::far_links() const {
  std::vector<std::pair<uint32_t, uint32_t>> links;
  for (uint32_t from = 0; from < shape_.places.size(); ++from)
    for (uint32_t to = 0; to < shape_.places.size(); ++to)
      if (place_of(from).datacenter != place_of(to).datacenter) links.emplace_back(from, to);
  return links;
}

uint64_t SimulatedCluster::bytes_between_datacenters() {
  uint64_t bytes = 0;
  for (const auto& [from, to] : far_links()) bytes += simulation_.network().bytes_sent(from, to);
  return bytes;
}

void SimulatedCluster::bury(size_t node, sim::Crash how) {
  if (node_machine(node).running()) node_machine(node).crash(how);
  node_machine(node).set_process({});
  present_[node] = false;
  buried_.insert(node);
}

void SimulatedCluster::revive(size_t node) {
  if (node_machine(node).running()) node_machine(node).crash(sim::Crash::kill);
  install_node(node);
  node_machine(node).start();
  present_[node] = true;
  buried_.erase(node);
}

Node* SimulatedCluster::freshest() {
  Node* best = nullptr;
  for (size_t i = 0; i < nodes(); ++i) {
    Node* node = present(i) ? serving(i) : nullptr;
    if (node != nullptr && (best == nullptr || node->metadata().applied_index() > best->metadata().applied_index()))
      best = node;
  }
  return best;
}

NodeInfo SimulatedCluster::prepare_to_join(size_t machine, NodeId first) {
  NodeConfig& config = configs_[machine];
  if (first) config.place.machine = first;
  config.seeds.clear();
  for (const auto& [id, node] : freshest()->cluster().nodes())
    config.seeds.push_back({id, node.name, node.host, node.rpc_port, node.place});
  config.seeds.push_back(config.as_member());
  NodeInfo info;
  info.id = config.id;
  info.name = config.name;
  info.host = config.address;
  info.rpc_port = config.rpc_port;
  info.endpoints = {{"http", config.http_port}};  // it announces the others
  info.place = config.place;
  return info;
}

SimulatedCluster::~SimulatedCluster() {
  for (size_t i = simulation_.machine_count(); i-- > 0;)
    if (simulation_.machine(i).running()) simulation_.machine(i).crash(sim::Crash::kill);
}

std::vector<sim::Machine*> SimulatedCluster::node_machines() {
  std::vector<sim::Machine*> machines;
  for (size_t i = 0; i < nodes(); ++i) machines.push_back(&node_machine(i));
  return machines;
}

size_t SimulatedCluster::some_node(Random& random) const {
  std::vector<size_t> members;
  for (size_t node = 0; node < nodes(); ++node)
    if (present(node) && !is_witness(node)) members.push_back(node);
  return members.empty() ? 0 : members[random.below(members.size())];  // all may be buried for the moment
}

size_t SimulatedCluster::node_after(size_t node) const {
  do node = (node + 1) % nodes();
  while (!present(node) || is_witness(node));
  return node;
}

NodeProcess* SimulatedCluster::process(size_t node) { return static_cast<NodeProcess*>(node_machine(node).process()); }

Node* SimulatedCluster::serving(size_t node) {
  NodeProcess* running = process(node);
  return running == nullptr ? nullptr : running->serving();
}

bool SimulatedCluster::all_serving() {
  for (size_t i = 0; i < nodes(); ++i) {
    if (!present(i)) continue;
    Node* node = serving(i);
    if (node == nullptr || node->state() != NodeState::serving) return false;
  }
  return true;
}

std::shared_ptr<bool> SimulatedCluster::spawn(size_t client, Task<void> task) {
  auto done = std::make_shared<bool>(false);
  client_machine(client).spawn([](Task<void> inner, std::shared_ptr<bool> flag) -> Task<void> {
    co_await std::move(inner);
    *flag = true;
  }(std::move(task), done));
  return done;
}

}  // namespace asterism::simulation
