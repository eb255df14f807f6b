#include <CLI/CLI.hpp>
#include <algorithm>

#include "cli/cluster/clearance_check.h"
#include "cli/cluster/commands.h"
#include "cli/cluster/drain.h"
#include "cli/cluster/join.h"
#include "cli/cluster/launch.h"
#include "cli/cluster/members.h"
#include "cli/cluster/node_run.h"
#include "cli/cluster/own_authority.h"
#include "cli/cluster/token.h"
#include "front/command/ask_nodes.h"
#include "front/command/cluster_folder.h"
#include "front/command/look_until.h"
#include "front/command/machine_answers.h"
#include "front/command/output.h"
#include "front/config/further_nodes.h"

namespace asterism {
namespace {

constexpr Duration use_limit = 15s;

/// Of a node that this machine has, or with a member to ask of one that it shall have.
struct NodeStartOptions {
  std::string name;
  JoinOptions join;
};

/// A rolling restart goes on once this node has started: the others must use it again by then, or requests fail.
/// Where they cannot reach it, that is no matter of its start.
void wait_until_used(const std::string& data, const std::string& name) {
  (void)look_until(use_limit, [&]() -> std::optional<Status> {
    const auto answers = ask_status(data);
    if (!answers) return Status();
    const std::vector<NodeAnswer> machines = by_machine(*answers);
    const auto own = std::ranges::find(machines, name, [](const NodeAnswer& each) { return each.config.name; });
    if (own != machines.end() && state_word(*own, *answers) == std::string_view("starting")) return std::nullopt;
    return Status();
  });
}

Status add_tls_names(const JoinOptions& options, const NodeConfig& config) {
  ClusterOptions cluster;
  cluster.data = options.data;
  cluster.tls_names = options.tls_names;
  std::vector nodes{config};
  return turn_tls_on(cluster, nodes);
}

Status set_cores(std::optional<uint32_t> cores, NodeConfig& config) {
  ClusterOptions cluster;
  cluster.cores = cores;
  std::vector nodes{config};
  TRY_STATUS(change_settings(nodes, cluster));
  config = nodes.front();
  return {};
}

/// Of a machine that serves. The cluster is asked, because a core whose folder was lost is a member still.
void tell_of_cores_to_come(const NodeConfig& first) {
  if (first.cores == 1) return;
  const auto status = ask_node(first, {.target = "/status", .limit = StatusQuestion::local_limit});
  if (!status) return;
  size_t missing = 0;
  for (uint32_t core = 2; core <= first.cores; ++core) missing += !is_member(*status, further_name(first.name, core));
  if (missing == 0) return;
  print_line(
      fmt::format("It gets {} while it serves: asterism status shows the progress", plural(missing, "more core")));
}

Status start_node(const NodeStartOptions& options) {
  const JoinOptions& join = options.join;
  if (!join.member.empty() || !join.token_file.empty()) {
    if (join.member.empty() || join.token_file.empty() || !options.name.empty())
      return fail(ErrorCode::invalid_argument,
                  "joining needs --join and --token, and takes the name of the node with --name");
    return join_cluster(join);
  }
  if (options.name.empty()) return fail(ErrorCode::invalid_argument, "name the node to start, such as n2");
  TRY(NodeConfig config, find_node(join.data, options.name));
  NodeConfig exposed = config;
  exposed.insecure |= join.insecure;
  TRY_STATUS(check_exposure(exposed));
  TRY_STATUS(stop_drained(config));
  TRY_STATUS(set_cores(join.cores, config));
  config.insecure = exposed.insecure;
  TRY_STATUS(add_tls_names(join, config));
  TRY(const ProcessName process, launch_and_wait(config));
  wait_until_used(join.data, options.name);
  if (join.json)
    print_line(node_json(config, process.pid));
  else if (config.place.is_witness)
    print_line(fmt::format("{} is the witness, as process {}", config.name, process.pid));
  else
    print_line(fmt::format("{} serves CQL on {} as process {}", config.name, config.cql().to_string(), process.pid));
  if (!join.json) tell_of_cores_to_come(config);
  return {};
}

void add_start(CLI::App& node, Chosen& chosen) {
  auto options = std::make_shared<NodeStartOptions>();
  JoinOptions& join = options->join;
  join.data = default_data_folder;
  CLI::App* start = node.add_subcommand(
      "start", "Start a node of this machine again, or make this machine a node of a cluster elsewhere");
  start->add_option("name", options->name, "The node, such as n2");
  add_folder_option(*start, join.data);
  start->add_flag("--insecure", join.insecure,
                  "Listen although others could reach unprotected ports; as insecure = true in node.toml");
  start->add_flag("--json", join.json, "Print one line of JSON");
  add_join_options(*start, join);
  when_chosen(*start, chosen, [options] { return start_node(*options); });
}

}  // namespace

void add_node(CLI::App& app, Chosen& chosen) {
  CLI::App* node = app.add_subcommand("node", "Work with one node");
  node->require_subcommand(1);

  add_start(*node, chosen);
  add_check_command(*node, chosen);
  add_drain_commands(*node, chosen);
  add_token_command(*node, chosen);
  add_member_commands(*node, chosen);
  add_rebalance(*node, chosen);

  auto run_options = std::make_shared<NodeRunOptions>();
  CLI::App* run = node->add_subcommand("run", "Be a node, in the foreground");
  run->group("");
  run->add_option("--name", run_options->name, "The node that the folder must belong to");
  run->add_option("--data", run_options->data, "The node's own folder")->required();
  run->add_option("--core", run_options->core, "Be the further node of that core")
      ->check(CLI::Range(uint32_t{1}, cores_max));
  run->add_flag("--no-log-file", run_options->no_log_file, "Log to standard error, also with --report");
  run->add_flag("--insecure", run_options->insecure, "As insecure = true in node.toml");
  run->add_option("--without", run_options->without, "A port of a service that is off now, such as kafka")
      ->allow_extra_args(false);
  run->add_flag("--report", run_options->report, "Report to descriptor 3; log to node.log");
  run->add_option("--supervised-by", run_options->supervised_by, "End when this parent process ends");
  run->add_option("--supervisor-socket", run_options->supervisor_socket, "Where that process answers questions");
  run->callback([run_options, &chosen] { chosen = [run_options] { return run_node_process(*run_options); }; });
}

}  // namespace asterism
