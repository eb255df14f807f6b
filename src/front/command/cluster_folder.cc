#include "front/command/cluster_folder.h"

#include <algorithm>
#include <charconv>
#include <set>

#include "engine/cluster/member.h"
#include "engine/runtime/real/files.h"
#include "front/command/node_options.h"
#include "front/command/output.h"
#include "front/config/further_nodes.h"

namespace asterism {
namespace {

Result<uint16_t> port_of(std::string_view name, int port) {
  if (port >= 1 && port <= UINT16_MAX) return static_cast<uint16_t>(port);
  return fail(ErrorCode::invalid_argument, "the port for {} would be {}: choose one from 1 to 65535", name, port);
}

void apply_settings(ServiceSettings& settings, const ClusterOptions& options) {
  for (const ServiceSetting* setting : all_settings()) {
    if (const auto given = options.settings.find(setting); given != options.settings.end())
      settings.set(*setting, given->second);
    else if (options.settings.contains(setting->needs))
      settings.set(*setting, setting->standard);
  }
}

bool changes_ports(const ClusterOptions& options) {
  const auto follows_option = [&](const DeclaredPort& each) { return options.settings.contains(each.port.setting); };
  return options.http_port || options.rpc_port || options.port_offset || !options.service_ports.empty() ||
         !options.services.empty() || std::ranges::any_of(all_ports(), follows_option);
}

bool is_served(const ServiceDescriptor& service, const ClusterOptions& options) {
  return service.required || options.services.empty() || std::ranges::count(options.services, service.name) > 0;
}

Status apply_ports(NodeConfig& config, const ClusterOptions& options) {
  const NodeConfig standard;
  const int offset = options.port_offset.value_or(0);
  TRY(config.http_port, port_of("HTTP", options.http_port.value_or(standard.http_port) + offset));
  TRY(config.rpc_port, port_of("RPC", options.rpc_port.value_or(standard.rpc_port) + offset));
  std::set<int> taken{config.http_port, config.rpc_port};
  apply_settings(config.settings, options);
  config.off.clear();
  for (const ServiceDescriptor& service : all_services())
    if (service.ports.empty() && !is_served(service, options)) config.turn_off(service);
  for (const auto& [service, port] : all_ports()) {
    const auto given = options.service_ports.find(std::string(port.name));
    const bool chosen = given != options.service_ports.end();
    const bool with_setting = port.setting != nullptr && config.settings.is_set(*port.setting);
    const int number = offset + (chosen ? given->second : with_setting ? port.standard_with_setting : port.standard);
    // An option that turns a service's first port off turns its added ports off too.
    const bool is_first = &port == &service.ports.front();
    const bool is_alone = port.is_added && !is_first && config.faces.at(service.ports.front().name).port == 0;
    const bool yields = !chosen && (number > UINT16_MAX || taken.contains(number) || is_alone);
    uint16_t& result = config.faces.at(port.name).port;
    result = 0;
    if (!service.required && (!is_served(service, options) || number == offset || yields)) continue;
    TRY(result, port_of(port.clients, number));
    taken.insert(number);
  }
  if (config.place.is_witness) config.make_witness();
  return {};
}

/// Changes only the ports that the options name: by themselves, by their service, or by their setting.
Status apply_named_ports(NodeConfig& config, const ClusterOptions& options) {
  const NodeConfig before = config;
  TRY_STATUS(apply_ports(config, options));
  if (options.port_offset) return {};
  if (!options.http_port) config.http_port = before.http_port;
  if (!options.rpc_port) config.rpc_port = before.rpc_port;
  if (options.services.empty()) config.off = before.off;
  for (const auto& [service, port] : all_ports()) {
    const bool was_on = !before.is_off(service);
    const bool is_switched = !options.services.empty() && is_served(service, options) != was_on;
    const uint16_t old_port = before.faces.at(port.name).port;
    uint16_t& new_port = config.faces.at(port.name).port;
    const bool follows_setting = was_on && options.settings.contains(port.setting) && (old_port == 0 || new_port == 0);
    if (!is_switched && !follows_setting && !options.service_ports.contains(std::string(port.name)))
      new_port = old_port;
  }
  return {};
}

/// "datacenter1", "datacenter2" and so on, from `first`; "east", "east2" where that has no number.
std::string datacenter_name(const std::string& first, size_t index) {
  const size_t digits = first.find_last_not_of("0123456789") + 1;
  size_t number = 1;
  std::from_chars(first.data() + digits, first.data() + first.size(), number);
  return index == 0 ? first : first.substr(0, digits) + std::to_string(number + index);
}

/// Where node k stands: datacenters take turns, and racks do within each.
NodePlace place_of(size_t k, const std::string& first_datacenter, const ClusterOptions& options) {
  const auto datacenters = static_cast<size_t>(options.datacenters.value_or(1));
  const auto racks = static_cast<size_t>(options.racks.value_or(1));
  return {datacenter_name(first_datacenter, (k - 1) % datacenters),
          fmt::format("rack{}", (k - 1) / datacenters % racks + 1)};
}

Status check_datacenter(const std::vector<NodeConfig>& nodes, const ClusterOptions& options) {
  if (options.datacenter.empty() ||
      std::ranges::any_of(nodes, [&](const NodeConfig& node) { return node.place.datacenter == options.datacenter; }))
    return {};
  return fail(
      ErrorCode::invalid_argument,
      "{} holds a cluster whose datacenter is {}, not {}, and that cannot be changed: leave out --datacenter, or "
      "use another folder with --data",
      options.data, nodes.front().place.datacenter, options.datacenter);
}

bool listens(const ClusterOptions& options) { return !options.address.empty() || !options.advertise.empty(); }

Status check_listening(const std::vector<NodeConfig>& nodes, const ClusterOptions& options) {
  const NodeConfig& first = nodes.front();
  if (listens(options) && nodes.size() > 1)
    return fail(ErrorCode::invalid_argument,
                "{} holds a cluster of {}, and --listen is for one node: use another folder with --data", options.data,
                plural(nodes.size(), "node"));
  if (!options.address.empty() && options.address != first.address)
    return fail(ErrorCode::invalid_argument,
                "{} listens on {}, and no command changes an address: leave out --listen, edit its node.toml, or "
                "use another folder with --data",
                first.name, first.address);
  return {};
}

/// Sets where clients reach the node, and opens the ports without TLS that the options name.
void apply_reach(NodeConfig& node, const ClusterOptions& options) {
  if (listens(options)) node.insecure = options.insecure;
  if (!options.advertise.empty()) {
    for (auto& [name, face] : node.faces)
      if (!node.advertise.empty() && face.advertised.host == node.advertise) face.advertised.host = options.advertise;
    node.advertise = options.advertise;
  }
  for (const auto& [service, port] : all_ports()) {
    std::string& host = node.faces.at(port.name).advertised.host;
    if (!port.plain || !host.empty() || std::ranges::count(options.plain, service.name) == 0) continue;
    host = node.advertise.empty() ? node.address : node.advertise;
  }
}

Status check_places(const std::vector<MemberConfig>& known, size_t members, const std::string& first_datacenter,
                    const ClusterOptions& options) {
  if (!options.racks && !options.datacenters) return {};
  const int wanted = options.racks.value_or(1) * options.datacenters.value_or(1);
  if (static_cast<size_t>(wanted) > members)
    return fail(ErrorCode::invalid_argument, "{} {} too few for {} racks: choose more with --nodes",
                plural(members, "node"), members == 1 ? "is" : "are", wanted);
  for (size_t k = 1; k <= std::min(known.size(), members); ++k)
    if (known[k - 1].place != place_of(k, first_datacenter, options))
      return fail(ErrorCode::invalid_argument,
                  "{} holds a cluster with other racks or datacenters: leave out --racks and --datacenters, or use "
                  "another folder with --data",
                  options.data);
  return {};
}

Status check_stretch(const std::vector<NodeConfig>& known, size_t members, const ClusterOptions& options) {
  if (!options.stretch && !options.witness) return {};
  if (known.empty()) {
    if (options.datacenters == 2 && members >= 2 * Stretch::side_machines_min) return {};
    return fail(ErrorCode::invalid_argument, "a stretched cluster needs --datacenters 2, and at least {} nodes",
                2 * Stretch::side_machines_min);
  }
  const auto is_witness = [](const auto& node) { return node.place.is_witness; };
  if (options.witness && std::ranges::none_of(known, is_witness) &&
      std::ranges::none_of(known.front().seeds, is_witness))
    return fail(ErrorCode::invalid_argument,
                "{} holds a cluster without a witness: start it without --witness, and run asterism node add --witness",
                options.data);
  if (!options.witness && !known.front().stretched)
    return fail(ErrorCode::invalid_argument,
                "{} holds a cluster that was founded without --stretch: leave that out, and run asterism datacenter "
                "stretch if it is not stretched yet",
                options.data);
  return {};
}

std::string pid_path(const NodeConfig& config) { return config.data_folder + "/node.pid"; }

/// 0 if the machine has no node on that core yet.
NodeId id_of_core(const NodeConfig& first, uint32_t core) {
  const std::string name = further_name(first.name, core);
  for (const MemberConfig& seed : first.seeds)
    if (seed.place.machine == first.id && seed.name == name) return seed.id;
  const Bytes text = read_file(further_folder(first, core) + "/node.id").value_or("");
  NodeId id;
  std::from_chars(text.data(), text.data() + text.size(), id.value);
  return id;
}

size_t count_machines(const std::vector<MemberConfig>& members) {
  return static_cast<size_t>(std::ranges::count_if(members, [](auto& member) { return !member.place.machine; }));
}

/// All first nodes come before all second ones, since founders get their tokens in the order of their ids.
std::vector<MemberConfig> founders_of(const std::vector<NodeConfig>& firsts, size_t cores) {
  std::vector<MemberConfig> founders;
  for (uint32_t core = 1; core <= cores; ++core)
    for (const NodeConfig& first : firsts) {
      if (core > 1 && first.place.is_witness) continue;
      const NodeId id{static_cast<uint32_t>(founders.size() + 1)};
      founders.push_back(core == 1 ? first.as_member() : further_node(first, core, id).as_member());
    }
  return founders;
}

}  // namespace

Result<NodeConfig> load_node_config(const std::string& folder) {
  TRY(std::string absolute, absolute_path(folder));
  TRY(Bytes text, read_file(absolute + "/node.toml"));
  auto config = parse_node_config(text);
  if (!config) return fail(config.error().code, "{}: {}", absolute, config.error().message);
  config->data_folder = absolute;
  return config;
}

Status save_node_config(const NodeConfig& config) {
  TRY_STATUS(check_node_config(config));
  TRY_STATUS(make_folders(config.data_folder));
  return write_file(config.data_folder + "/node.toml", format_node_config(config));
}

Result<std::vector<NodeConfig>> read_cluster(const std::string& data) {
  std::vector<NodeConfig> nodes;
  if (!file_exists(data)) return nodes;
  TRY(std::vector<std::string> names, list_folder(data));
  for (const std::string& name : names) {
    const std::string folder = data + "/" + name;
    if (!file_exists(folder + "/node.toml")) continue;
    TRY(NodeConfig config, load_node_config(folder));
    nodes.push_back(std::move(config));
  }
  std::ranges::sort(nodes, {}, &NodeConfig::id);
  return nodes;
}

std::vector<NodeConfig> further_nodes_of(const NodeConfig& first) {
  std::vector<NodeConfig> nodes;
  if (is_remote(first) || first.is_further()) return nodes;
  for (uint32_t core = 2; core <= cores_max; ++core) {
    const NodeId id = id_of_core(first, core);
    if (!id) break;
    nodes.push_back(further_node(first, core, id));
  }
  return nodes;
}

std::vector<NodeConfig> with_further_nodes(std::vector<NodeConfig> firsts) {
  for (size_t i = 0, count = firsts.size(); i < count; ++i)
    std::ranges::move(further_nodes_of(firsts[i]), std::back_inserter(firsts));
  return firsts;
}

Status write_further_id(const NodeConfig& further) {
  TRY_STATUS(make_folders(further.data_folder));
  return write_file(further.data_folder + "/node.id", fmt::format("{}\n", further.id));
}

Status check_enough_cores(const NodeConfig& first) {
  const size_t nodes = further_nodes_of(first).size() + 1;
  if (nodes <= first.cores) return {};
  return fail(
      ErrorCode::invalid_argument,
      "{0} has data on {1} cores, and cannot go back to {2}: keep cores = {1}, or add a machine with fewer and "
      "run asterism node decommission {0}. If more cores were cancelled while it was down, start it once with {1}",
      first.name, nodes, first.cores);
}

std::string where_to_find_cluster(const std::string& data) {
  if (data == default_data_folder && file_exists(packaged_cluster_folder))
    return fmt::format("say --data {} for this machine's node", packaged_cluster_folder);
  return "start one with asterism up --data " + data;
}

Result<std::vector<NodeConfig>> nodes_of_cluster(const std::string& data) {
  TRY(std::vector<NodeConfig> configs, read_cluster(data));
  if (configs.empty())
    return fail(ErrorCode::not_found,
                "{} holds no cluster: {}. This command works only on a node's "
                "machine, not with --server",
                data, where_to_find_cluster(data));
  return configs;
}

Result<NodeConfig> find_node(const std::string& data, const std::string& name) {
  TRY(std::vector<NodeConfig> nodes, nodes_of_cluster(data));
  std::string names;
  for (NodeConfig& node : nodes) {
    if (node.name == name) return std::move(node);
    names += " " + node.name;
  }
  return fail(ErrorCode::not_found, "{} has no node {}: it has{}", data, name, names);
}

Status retire_node(const NodeConfig& config) {
  const std::string path = config.data_folder + "/node.toml";
  TRY(const Bytes text, read_file(path));
  TRY_STATUS(write_file(path + ".left", text));
  return remove_file(path);
}

/// Members came or went since the cluster was founded: it is complete as it is.
static bool has_changed(const std::string& data, const std::vector<NodeConfig>& nodes) {
  if (std::ranges::any_of(nodes, &NodeConfig::joined)) return true;
  // Founding writes all settings before any node starts. So this member was lost, and must not come back empty.
  const auto has_run = [](const NodeConfig& node) { return file_exists(node.data_folder + "/data"); };
  if (nodes.size() < count_machines(nodes.front().seeds) && std::ranges::any_of(nodes, has_run)) return true;
  auto names = list_folder(data);
  return names && std::ranges::any_of(*names, [&](const std::string& name) {
           return file_exists(data + "/" + name + "/node.toml.left");
         });
}

/// Whether every member is nK on 127.0.0.K with its folder nK, as `up` and `node add` create them. Otherwise the
/// settings were written by hand or by a join, and cannot be derived from the number of members.
static bool has_local_layout(const NodeConfig& node) {
  const auto is_local = [](const MemberConfig& member) {
    if (member.place.machine) return true;
    return member.name == fmt::format("n{}", member.id) && member.address == fmt::format("127.0.0.{}", member.id);
  };
  return node.data_folder.ends_with("/" + node.name) && std::ranges::all_of(node.seeds, is_local);
}

/// See ServicePort::is_added.
static void keep_added_ports_off(NodeConfig& node, const NodeConfig& before, const ClusterOptions& options) {
  for (const auto& [service, port] : all_ports()) {
    // A service that is turned on gets all its ports. One that a later release has added must be named for that.
    const bool may_turn_on = !service.ports.front().is_added || std::ranges::count(options.services, service.name) > 0;
    const bool was_off = before.faces.at(port.name).port == 0 && !(before.is_off(service) && may_turn_on);
    if (port.is_added && was_off && !options.service_ports.contains(std::string(port.name)))
      node.faces.at(port.name).port = 0;
  }
}

Status apply_node_options(NodeConfig& node, const ClusterOptions& options, const NodeConfig* before) {
  TRY_STATUS(apply_ports(node, options));
  if (before != nullptr) keep_added_ports_off(node, *before, options);
  apply_reach(node, options);
  node.memory_mib = options.memory_mib.value_or(node.memory_mib);
  node.cores = options.cores.value_or(before != nullptr ? before->cores : node.cores);
  return {};
}

/// Gives nodes other ports, and leaves their names, addresses and members as they are.
static Result<std::vector<NodeConfig>> with_changed_ports(std::vector<NodeConfig> nodes,
                                                          const ClusterOptions& options) {
  if (!changes_ports(options)) return nodes;
  const auto apply = std::ranges::all_of(nodes, has_local_layout) ? apply_ports : apply_named_ports;
  const std::vector<NodeConfig> before = nodes;
  for (NodeConfig& node : nodes) {
    const NodeConfig old = node;
    const uint16_t old_rpc_port = node.rpc_port;
    TRY_STATUS(apply(node, options));
    keep_added_ports_off(node, old, options);
    if (node.rpc_port == old_rpc_port) continue;
    for (MemberConfig& member : node.seeds)
      member.rpc_port =
          member.place.machine ? static_cast<uint16_t>(member.rpc_port + node.rpc_port - old_rpc_port) : node.rpc_port;
  }
  if (nodes == before) return nodes;
  for (const NodeConfig& node : nodes)
    if (running_process(node))
      return fail(ErrorCode::already_exists, "{} is running, so that its ports cannot be changed: stop it first",
                  node.name);
  for (const NodeConfig& node : nodes) TRY_STATUS(save_node_config(node));
  return nodes;
}

Result<std::vector<NodeConfig>> read_or_found_cluster(const ClusterOptions& options) {
  TRY(std::string data, absolute_path(options.data));
  TRY(std::vector<NodeConfig> nodes, read_cluster(data));
  const bool known = !nodes.empty();
  const bool new_ports = changes_ports(options);
  if (known) TRY_STATUS(check_datacenter(nodes, options));
  if (known) TRY_STATUS(check_listening(nodes, options));
  const auto is_witness = [](const MemberConfig& member) { return member.place.is_witness; };
  const bool stretched = known ? nodes.front().stretched : options.stretch || options.witness;
  const size_t witnesses = known ? std::ranges::count_if(nodes.front().seeds, is_witness) : options.witness;
  const int usual_nodes = listens(options) ? 1 : stretched ? 2 * Stretch::side_machines_min : 3;
  const auto members = known ? count_machines(nodes.front().seeds) - witnesses
                             : static_cast<size_t>(options.nodes.value_or(usual_nodes));
  TRY_STATUS(check_stretch(nodes, members, options));
  if (known && has_changed(data, nodes)) return with_changed_ports(std::move(nodes), options);
  if (known && options.nodes && static_cast<size_t>(*options.nodes) != members)
    return fail(ErrorCode::invalid_argument,
                "{} holds a cluster of {}, not {}: leave out --nodes, or use another folder with --data", options.data,
                plural(members, "node"), *options.nodes);
  const std::string datacenter = known                        ? nodes.front().place.datacenter
                                 : options.datacenter.empty() ? default_place.datacenter
                                                              : options.datacenter;
  TRY_STATUS(check_places(known ? nodes.front().seeds : std::vector<MemberConfig>(), members, datacenter, options));
  if (!std::ranges::all_of(nodes, has_local_layout)) return with_changed_ports(std::move(nodes), options);
  const bool founded_whole = nodes.size() == members + witnesses;
  if (founded_whole && !new_ports) return nodes;

  // A folder that founding left incomplete is completed: the settings follow from the number of members.
  // Cores beyond the most founders join later.
  const size_t founding_cores =
      known ? (nodes.front().seeds.size() - witnesses) / members
            : std::min<size_t>(options.cores.value_or(1), (Seeds::founders_max - witnesses) / members);
  const std::vector<NodeConfig> before = std::move(nodes);
  nodes.clear();
  for (size_t k = 1; k <= members + witnesses; ++k) {
    NodeConfig config;
    if (auto same = std::ranges::find(before, static_cast<uint32_t>(k), [](auto& node) { return node.id.value; });
        same != before.end())
      config = *same;
    config.id = NodeId{static_cast<uint32_t>(k)};
    config.name = fmt::format("n{}", k);
    config.address = options.address.empty() ? fmt::format("127.0.0.{}", k) : options.address;
    config.data_folder = fmt::format("{}/{}", data, config.name);
    config.place = known ? before.front().seeds[k - 1].place : place_of(k, datacenter, options);
    if (!known && k > members) config.place = {default_witness_datacenter, default_place.rack};
    config.stretched = stretched;
    if (!known) config.cores = options.cores.value_or(1);
    if (known) config.cores = std::max(config.cores, static_cast<uint32_t>(founding_cores));
    if (!known || new_ports) TRY_STATUS(apply_ports(config, options));
    if (known && new_ports) keep_added_ports_off(config, before.front(), options);
    if (known && !new_ports) {
      config.http_port = before.front().http_port;
      config.rpc_port = before.front().rpc_port;
      config.faces = before.front().faces;
      config.off = before.front().off;
    }
    if (k > members) config.make_witness();
    nodes.push_back(std::move(config));
  }
  const std::vector<MemberConfig> seeds = founders_of(nodes, founding_cores);
  for (NodeConfig& node : nodes) {
    if (running_process(node))
      return fail(ErrorCode::already_exists, "{} is running, so that its ports cannot be changed: stop it first",
                  node.name);
    node.seeds = seeds;
  }
  for (const NodeConfig& node : nodes) TRY_STATUS(save_node_config(node));
  return nodes;
}

Status change_settings(std::vector<NodeConfig>& nodes, const ClusterOptions& options) {
  for (NodeConfig& node : nodes) {
    NodeConfig changed = node;
    changed.memory_mib = options.memory_mib.value_or(node.memory_mib);
    changed.cores = options.cores.value_or(node.cores);
    TRY_STATUS(check_enough_cores(changed));
    apply_settings(changed.settings, options);
    apply_reach(changed, options);
    if (changed.place.is_witness) changed.make_witness();
    if (changed == node) continue;
    if (running_process(node))
      return fail(ErrorCode::already_exists, "{} is running, so that its settings cannot be changed: stop it first",
                  node.name);
    node = std::move(changed);
    TRY_STATUS(save_node_config(node));
  }
  return {};
}

std::vector<Error> set_file_modes(const NodeConfig& config) {
  std::vector<Error> errors;
  const auto change = [&](const std::string& path, uint32_t cleared, uint32_t set) {
    const Status changed = change_file_mode(path, cleared, set);
    if (!changed && changed.error().code != ErrorCode::not_found) errors.push_back(changed.error());
  };
  change(config.data_folder + "/data", 0077, 0);
  change(log_path(config), 0007, 0);
  change(log_path(config) + ".1", 0007, 0);
  if (!config.tls.enabled()) return errors;
  for (const std::string& path : {config.data_folder + "/ca.pem", config.data_folder + "/../ca.pem"}) {
    const auto text = read_file(path);
    // An operator's own file may hold the authority's key too.
    if (text && !text->contains("PRIVATE KEY")) change(path, 0, 0044);
  }
  return errors;
}

/// The file itself has the id alone, for `kill $(cat node.pid)`.
static std::string started_path(const std::string& pid_path) { return pid_path + ".started"; }

std::optional<ProcessName> process_in_file(const std::string& path) {
  constexpr uint64_t bytes_max = 100;
  auto text = read_file(path, bytes_max);
  // A process of an earlier release has both numbers there.
  if (text && !text->contains(' ')) text = read_file(started_path(path), bytes_max);
  if (!text) return std::nullopt;
  ProcessName process;
  const char* end = text->data() + text->size();
  auto [next, error] = std::from_chars(text->data(), end, process.pid);
  if (error != std::errc() || next == end) return std::nullopt;
  if (std::from_chars(next + 1, end, process.start_ticks).ec != std::errc()) return std::nullopt;
  if (process.pid <= 0 || !is_alive(process)) return std::nullopt;
  return process;
}

Status write_process_file(const std::string& path) {
  const ProcessName self = current_process();
  TRY_STATUS(write_file(started_path(path), fmt::format("{} {}\n", self.pid, self.start_ticks)));
  return write_file(path, fmt::format("{}\n", self.pid));
}

std::optional<ProcessName> running_process(const NodeConfig& config) {
  if (is_remote(config)) return std::nullopt;
  return process_in_file(pid_path(config));
}
Status write_pid_file(const NodeConfig& config) { return write_process_file(pid_path(config)); }
void remove_pid_file(const NodeConfig& config) { (void)remove_file(pid_path(config)); }
std::string log_path(const NodeConfig& config) { return config.data_folder + "/node.log"; }
std::string audit_path(const NodeConfig& config) { return config.data_folder + "/audit.log"; }
std::string trail_path(const NodeConfig& config) { return config.data_folder + "/changes.log"; }
std::string secret_path(const NodeConfig& config) { return config.data_folder + "/node.secret"; }

Result<std::string> read_secret(const NodeConfig& config) {
  constexpr uint64_t secret_bytes_max = 1024;
  if (is_remote(config)) return fail(ErrorCode::not_found, "the folder of {} is not on this machine", config.name);
  return read_file(secret_path(config), secret_bytes_max);
}

}  // namespace asterism
