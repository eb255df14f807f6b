// asterism fault: cuts and delays the links of a local cluster's node or datacenter, for a time.
#include <CLI/CLI.hpp>
#include <boost/json.hpp>

#include "cli/cluster/commands.h"
#include "engine/cluster/faulty_network.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/http/json_members.h"

namespace asterism {
namespace {

constexpr Duration fault_post_limit = 3s;

struct FaultOptions {
  std::string name;
  std::string data = default_data_folder;
  bool cut = false;
  int64_t delay_ms = 0;
  int64_t seconds = 60;
  bool json = false;
};

Status send_fault(const NodeConfig& machine, const FaultOptions& options) {
  const bool heals = !options.cut && options.delay_ms == 0;
  const boost::json::object body{{"cut", options.cut},
                                 {"delay_ms", options.delay_ms},
                                 {"seconds", options.seconds},
                                 {"between_datacenters", !heals && options.name != machine.name}};
  for (const NodeConfig& node : with_further_nodes({machine})) {
    HttpCall call{.method = HttpMethod::post,
                  .target = "/local/fault",
                  .headers = proof_headers(node),
                  .body = boost::json::serialize(body),
                  .limit = fault_post_limit};
    if (const auto answer = ask_node(node, std::move(call)); !answer)
      return fail(answer.error().code, "{}: {}", node.name, answer.error().message);
  }
  return {};
}

/// Prints a line for each machine that has a fault.
Status list_faults(const FaultOptions& options) {
  TRY(const std::vector<NodeAnswer> answers, ask_status(options.data));
  if (freshest(answers) == nullptr)
    return fail(ErrorCode::unavailable, "no node answers: start the cluster with asterism up");
  boost::json::object faults;
  for (const NodeAnswer& answer : answers)
    if (answer.status && !answer.config.is_further() && answer.status->contains("fault"))
      faults[answer.config.name] = answer.status->at("fault");
  if (options.json) {
    print_line(boost::json::serialize(boost::json::object{{"faults", faults}}));
    return {};
  }
  if (faults.empty()) print_line("no node has a fault");
  for (const auto& [name, fault] : faults) {
    const int64_t delay_ms = integer_member(fault.as_object(), "delay_ms");
    const bool is_far = flag_member(fault.as_object(), "between_datacenters");
    const std::string what = fault.at("cut") == true
                                 ? fmt::format("is cut off from the other {}", is_far ? "datacenters" : "nodes")
                                 : fmt::format("sends {} ms late{}", delay_ms, is_far ? " to other datacenters" : "");
    print_line(fmt::format("{} {}, for {} s", name, what, integer_member(fault.as_object(), "seconds")));
  }
  return {};
}

/// The node of that name, or else all in the datacenter of that name.
Result<std::vector<NodeConfig>> fault_machines(const FaultOptions& options) {
  const Result<NodeConfig> node = find_node(options.data, options.name);
  if (node) return std::vector{*node};
  TRY(std::vector<NodeConfig> machines, read_cluster(options.data));
  std::erase_if(machines, [&](const NodeConfig& machine) { return machine.place.datacenter != options.name; });
  if (machines.empty()) return fail(node.error());
  return machines;
}

Status begin_fault(const FaultOptions& options) {
  TRY(std::vector<NodeConfig> machines, fault_machines(options));
  std::erase_if(machines, [](const NodeConfig& machine) { return !running_process(machine); });
  if (machines.empty()) return fail(ErrorCode::unavailable, "{} does not run", options.name);
  for (const NodeConfig& machine : machines) TRY_STATUS(send_fault(machine, options));
  return list_faults(options);
}

Status heal_faults(const FaultOptions& options) {
  if (!options.name.empty()) return begin_fault(options);
  TRY(const std::vector<NodeConfig> machines, read_cluster(options.data));
  Status outcome;
  for (const NodeConfig& machine : machines)
    if (running_process(machine))
      if (Status sent = send_fault(machine, options); !sent) outcome = std::move(sent);
  TRY_STATUS(outcome);
  return list_faults(options);
}

CLI::App& add_fault_command(CLI::App& fault, Chosen& chosen, const char* name, const char* help,
                            std::shared_ptr<FaultOptions> options, Status (*run)(const FaultOptions&)) {
  CLI::App* command = fault.add_subcommand(name, help);
  add_folder_option(*command, options->data);
  command->add_flag("--json", options->json, "Print one line of JSON");
  when_chosen(*command, chosen, [options, run] { return run(*options); });
  return *command;
}

void add_node_and_time(CLI::App& command, FaultOptions& options) {
  command.add_option("name", options.name, "The node, such as n2; or a datacenter, for the links that leave it")
      ->required();
  command.add_option("--seconds", options.seconds, "The node heals itself after this time")
      ->check(CLI::Range(int64_t{1}, int64_t{LinkFault::lasting_max / 1s}))
      ->capture_default_str();
}

}  // namespace

void add_fault(CLI::App& app, Chosen& chosen) {
  CLI::App* fault =
      app.add_subcommand("fault", "Cut or delay the links of a node or datacenter on loopback, for a time");
  fault->require_subcommand(1);
  fault->footer("Example: asterism fault delay n2 200 --seconds 30");

  auto cut = std::make_shared<FaultOptions>();
  cut->cut = true;
  add_node_and_time(add_fault_command(*fault, chosen, "cut", "Cut a node off from the others; clients still reach it",
                                      cut, begin_fault),
                    *cut);

  auto delay = std::make_shared<FaultOptions>();
  CLI::App& delaying =
      add_fault_command(*fault, chosen, "delay", "Delay all that a node sends to the others", delay, begin_fault);
  add_node_and_time(delaying, *delay);
  delaying.add_option("milliseconds", delay->delay_ms, "What each round trip takes longer")
      ->check(CLI::Range(int64_t{1}, int64_t{LinkFault::delay_max / 1ms}))
      ->required();

  auto heal = std::make_shared<FaultOptions>();
  add_fault_command(*fault, chosen, "heal", "End a node's fault now", heal, heal_faults)
      .add_option("name", heal->name, "The node or datacenter; without it, all");

  add_fault_command(*fault, chosen, "list", "Show the faults", std::make_shared<FaultOptions>(), list_faults);
}

}  // namespace asterism
