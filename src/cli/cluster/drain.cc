#include "cli/cluster/drain.h"

#include <CLI/CLI.hpp>
#include <boost/json.hpp>

#include "cli/cluster/clearance_check.h"
#include "cli/cluster/launch.h"
#include "front/command/ask_nodes.h"
#include "front/command/command.h"
#include "front/command/look_until.h"
#include "front/command/output.h"

namespace asterism {
namespace {

constexpr Duration drain_post_limit = 5s, drain_limit = 120s;

struct DrainOptions {
  std::string name;
  std::string data = default_data_folder;
  bool force = false;
  bool json = false;
};

/// The node's own status. A node that is only busy must not count as one that hangs.
Result<boost::json::object> status_of_node(const NodeConfig& node) {
  constexpr Duration limit = 3s;
  return ask_node(node, {.target = "/status", .limit = limit});
}

bool is_drained(const NodeConfig& node) {
  const auto status = status_of_node(node);
  return status && text_member(*status, "state") == "drained";
}

/// Such a node refuses a drain, since the cluster does without it already.
bool is_out_of_service(const NodeConfig& node) {
  const std::string state = text_member(status_of_node(node).value_or(boost::json::object()), "state");
  return state == "starting" || state == "full" || state == "failed" || state == "left";
}

/// The machine's nodes, without cores that are being added: those have no clients yet.
std::vector<NodeConfig> nodes_to_drain(const NodeConfig& first) {
  std::vector<NodeConfig> nodes = with_further_nodes({first});
  if (const auto status = status_of_node(first))
    std::erase_if(nodes, [&](const NodeConfig& node) { return node.is_further() && !is_member(*status, node.name); });
  std::erase_if(nodes, is_drained);
  return nodes;
}

Status wait_until_drained(const NodeConfig& node) {
  constexpr int quiet_looks = 50;  // after each line: a count in it changes at every look
  std::string told;
  int looks_since_told = quiet_looks;
  Error last{ErrorCode::timeout, "it does not answer"};
  const auto outcome = look_until(drain_limit, [&]() -> std::optional<Status> {
    const auto status = status_of_node(node);
    if (!status) {
      last = status.error();
      return std::nullopt;
    }
    const std::string state = text_member(*status, "state");
    if (state == "drained") return Status();
    const std::string given_up = text_member(*status, "drain_error");
    if (state != "draining" && state != "full" && text_member(*status, "drain") != "waiting")
      return fail(ErrorCode::unavailable, "{}", given_up.empty() ? "it serves again" : given_up);
    const std::string waits_for = text_member(*status, "drain_waits_for");
    ++looks_since_told;
    if (!waits_for.empty() && waits_for != told && looks_since_told > quiet_looks) {
      print_error(fmt::format("{} waits{}: {}", node.name, told.empty() ? ", also after Ctrl-C" : "", waits_for));
      told = waits_for;
      looks_since_told = 0;
    }
    last = {ErrorCode::timeout, "it is " + state};
    return std::nullopt;
  });
  if (outcome) return *outcome;
  return fail(ErrorCode::timeout, "{} is not drained yet: {}", node.name, last.message);
}

Status drain(const DrainOptions& options, const NodeConfig& config, bool is_for_stop) {
  if (!running_process(config)) return fail(ErrorCode::not_found, "{} does not run", config.name);
  std::vector<NodeConfig> nodes = nodes_to_drain(config);
  if (is_for_stop) std::erase_if(nodes, is_out_of_service);
  for (const NodeConfig& node : nodes)
    TRY_STATUS(post_to_node(node, options.force ? "/drain?force=true" : "/drain", drain_post_limit));
  for (const NodeConfig& node : nodes) TRY_STATUS(wait_until_drained(node));
  return {};
}

void print_drain_outcome(const DrainOptions& options, const char* event, const NodeConfig& config, const char* words) {
  if (options.json) return print_line(JsonLine().text("event", event).text("name", config.name).str());
  print_line(as_typed(fmt::format(fmt::runtime(words), config.name, options.data)));
}

Status run_drain(const DrainOptions& options) {
  TRY(const NodeConfig config, find_node(options.data, options.name));
  TRY_STATUS(drain(options, config, false));
  print_drain_outcome(
      options, "node_drained", config,
      "{0} serves no clients any more and may be stopped; asterism node start {0} --data {1} brings it back");
  return {};
}

Status run_stop(const DrainOptions& options) {
  TRY(const NodeConfig config, find_node(options.data, options.name));
  const auto hangs = [](const NodeConfig& node) { return running_process(node) && !status_of_node(node); };
  const std::vector<NodeConfig> nodes = with_further_nodes({config});
  const auto hanging = std::ranges::find_if(nodes, hangs);
  if (hanging == nodes.end()) TRY_STATUS(drain(options, config, true));
  if (hanging != nodes.end() && !options.force)
    return fail(ErrorCode::timeout, "{} does not answer, so it cannot be drained: --force stops {} without that",
                hanging->name, config.name);
  // --force does not wait for nodes that may hang.
  const bool tells_of_disk = !options.force && !options.json;
  boost::json::object clearance;
  if (tells_of_disk) clearance = ask_clearance(config, config.name).value_or(boost::json::object());
  TRY_STATUS(stop_process(config));
  print_drain_outcome(options, "node_stopped", config,
                      "{0} has stopped; asterism node start {0} --data {1} brings it back");
  print_outage(clearance);
  if (clearance["may_wipe"] == false) {
    print_line("Keep its disk:");
    print_obstacles(clearance, true);
  }
  return {};
}

void add_drain_command(CLI::App& node, Chosen& chosen, const char* name, const char* help,
                       Status (*run)(const DrainOptions&)) {
  auto options = std::make_shared<DrainOptions>();
  CLI::App* command = node.add_subcommand(name, help);
  command->add_option("name", options->name, "The node, such as n2")->required();
  add_folder_option(*command, options->data);
  command->add_flag("--force", options->force,
                    "Although another node is down or incomplete, so that requests may fail");
  command->add_flag("--json", options->json, "Print one line of JSON");
  when_chosen(*command, chosen, [options, run] { return run(*options); });
}

}  // namespace

Status stop_drained(const NodeConfig& config) {
  if (!running_process(config) || std::ranges::none_of(with_further_nodes({config}), is_drained)) return {};
  return stop_process(config);
}

void add_drain_commands(CLI::App& node, Chosen& chosen) {
  add_drain_command(node, chosen, "drain", "Get a node ready to be stopped: no request fails, and clients go elsewhere",
                    run_drain);
  add_drain_command(node, chosen, "stop", "Drain a node, then stop it", run_stop);
}

}  // namespace asterism
