// asterism setup: makes the Debian package's node the first of a secure cluster, or a member of one.
#include <CLI/CLI.hpp>
#include <algorithm>

#include "cli/cluster/banner.h"
#include "cli/cluster/commands.h"
#include "cli/cluster/cores_option.h"
#include "cli/cluster/first_superuser.h"
#include "cli/cluster/join.h"
#include "cli/cluster/launch.h"
#include "cli/cluster/own_authority.h"
#include "cli/cluster/packaged_service.h"
#include "cli/cluster/token.h"
#include "cli/cluster/up.h"
#include "engine/base/ascii.h"
#include "engine/runtime/real/files.h"
#include "engine/runtime/real/machine.h"
#include "front/command/node_tls.h"
#include "front/command/output.h"
#include "front/config/further_nodes.h"

namespace asterism {
namespace {

constexpr const char* first_machine_group = "Of the first machine; the others take them from it";
/// The first token is for the other machines of a cluster of three.
constexpr uint32_t first_token_uses = 2;

struct SetupOptions {
  JoinOptions node;
  ClusterOptions cluster;
};

/// The machine's host name up to its first dot. Empty if a node cannot have that name.
std::string node_name_of_machine() {
  std::string name = host_name();
  name.resize(std::min(name.find('.'), name.size()));
  std::ranges::transform(name, name.begin(), to_lower);
  const bool is_usable = name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos;
  return is_usable && name != "localhost" ? name : "";
}

/// A join that was interrupted may go on.
Status check_not_set_up(bool joins) {
  const std::string folder = packaged_node_folder;
  if (!file_exists(folder + "/data") || (joins && file_exists(folder + "/joining.key"))) return {};
  return fail(ErrorCode::already_exists,
              "this machine has a node already: systemctl start asterism starts it. To begin anew and lose its data, "
              "run systemctl stop asterism, apt purge asterism and rm -r {}, and install the package again",
              packaged_cluster_folder);
}

Result<std::string> address_of_first_machine(const std::string& given) {
  if (!given.empty()) {
    TRY(std::string address, address_of_host(given));
    TRY_STATUS(check_reachable_address(address));
    return address;
  }
  const std::vector<std::string> addresses = interface_addresses();
  if (addresses.size() == 1) return addresses.front();
  return fail(ErrorCode::invalid_argument, "say with --address where the other machines reach this one. It has: {}",
              addresses.empty() ? "no IPv4 address" : fmt::to_string(fmt::join(addresses, ", ")));
}

/// Gives the package's settings the node's name, address and place, and keeps what else the operator has changed.
Status name_first_node(const JoinOptions& options) {
  TRY(NodeConfig config, load_node_config(packaged_node_folder));
  TRY(config.address, address_of_first_machine(options.address));
  config.name = options.name.empty() ? node_name_of_address(config.address) : options.name;
  if (!options.datacenter.empty()) config.place.datacenter = options.datacenter;
  if (!options.rack.empty()) config.place.rack = options.rack;
  config.cores = *options.cores;
  config.seeds = members_of_new_machine(config, config.cores);
  // An attempt that failed may have left a certificate for another address, and a password that nobody has seen.
  if (config.tls.certificate == "node.pem") config.tls = {};
  config.authentication = false;
  config.admin.clear();
  config.joined = false;
  return save_node_config(config);
}

void print_first_node(const NodeConfig& node, const std::string& token) {
  const std::string folder = packaged_cluster_folder;
  print_line(bold(fmt::format("{} is the first node of a cluster with TLS and logins", node.name)));
  print_line(fmt::format("\nWithin an hour, run this on {}:", plural(first_token_uses, "machine")));
  print_line(bold(fmt::format("  asterism setup --join {}", node.address)));
  print_line(fmt::format("It asks for this token:\n  {}\n", token));
  print_hints({{http_url(node), "opens the console"},
               {"asterism status" + data_argument(folder), "shows the nodes"},
               {authority_path(folder), "is what clients must trust"},
               {folder + "/ca.key", "lets machines join: keep a copy"}});
}

void print_cores(const NodeConfig& node) {
  if (node.cores > 1) print_line("  " + cores_note(node));
}

void print_closed_ports(const NodeConfig& node) {
  for (const std::string& why : closed_port_notes(node)) print_line("  " + why);
}

Status start_first_node(NodeConfig& node) {
  TRY(std::ignore, launch_and_wait(node));
  TRY(const std::string token, make_join_token(packaged_cluster_folder, first_token_uses));
  print_first_node(node, token);
  print_cores(node);
  print_closed_ports(node);
  return {};
}

Status set_up_first_machine(SetupOptions options) {
  TRY_STATUS(name_first_node(options.node));
  ClusterOptions& cluster = options.cluster;
  cluster.data = packaged_cluster_folder;
  cluster.tls = true;
  cluster.tls_names = options.node.tls_names;
  cluster.authentication = true;
  TRY(std::vector<NodeConfig> nodes, read_or_found_cluster(cluster));
  TRY_STATUS(change_settings(nodes, cluster));
  TRY_STATUS(turn_tls_on(cluster, nodes));
  TRY(const std::optional<std::string> password, turn_authentication_on(cluster, nodes));
  const Status started = start_first_node(nodes.front());
  // After a failure too, since the node may start later.
  if (password) print_line("  " + password_notice(bold(*password)));
  return started;
}

Status set_up_joining_machine(JoinOptions options) {
  options.data = packaged_cluster_folder;
  options.packaged = true;
  if (options.token_file.empty()) options.token_file = "-";
  TRY_STATUS(join_cluster(options));
  TRY(const NodeConfig node, load_node_config(packaged_node_folder));
  print_cores(node);
  print_closed_ports(node);
  return {};
}

Status run_setup(const CLI::App& command, SetupOptions options) {
  JoinOptions& node = options.node;
  const bool joins = !node.member.empty();
  for (const CLI::Option* option : command.get_options())
    if (joins && option->get_group() == first_machine_group && option->count() > 0)
      return fail(ErrorCode::invalid_argument, "a machine that joins takes {} from the cluster: leave it out",
                  option->get_name());
  TRY_STATUS(check_may_start_packaged_service());
  TRY_STATUS(check_not_set_up(joins));
  if (!node.cores) {
    const NodeConfig packaged = load_node_config(packaged_node_folder).value_or(NodeConfig());
    node.cores = packaged.cores != 1 ? packaged.cores : all_cores(packaged.memory_mib);
  }
  if (node.name.empty()) {
    node.name = node_name_of_machine();
    if (!node.name.empty() && node.name == node.replace) node.name += "-new";
  }
  return joins ? set_up_joining_machine(std::move(node)) : set_up_first_machine(std::move(options));
}

}  // namespace

void add_setup(CLI::App& app, Chosen& chosen) {
  auto options = std::make_shared<SetupOptions>();
  CLI::App* setup = app.add_subcommand(
      "setup", "Make this machine the first node of a secure cluster, or join one; needs the Debian package and root");
  add_join_options(*setup, options->node);
  setup->get_option("--token")->needs("--join");
  setup->get_option("--name")->description("The name of the node (the machine's host name)");
  setup->get_option("--cores")->description("How many cores it uses (all)");
  setup->option_defaults()->group(first_machine_group);
  setup->add_option("--admin-password-file", options->cluster.admin_password_file,
                    "Its first line is admin's password, which is then not made up and not printed");
  add_service_options(*setup, options->cluster);
  when_chosen(*setup, chosen, [setup, options] { return run_setup(*setup, *options); });
}

}  // namespace asterism
