// asterism down: stops `asterism up` and all nodes of a cluster's folder.
#include <CLI/CLI.hpp>
#include <boost/json.hpp>
#include <csignal>

#include "cli/cluster/commands.h"
#include "cli/cluster/supervisor.h"
#include "front/command/look_until.h"
#include "front/command/output.h"

namespace asterism {
namespace {

constexpr Duration down_limit = 60s;

struct DownOptions {
  std::string data = default_data_folder;
  bool json = false;
};

/// Returns when no supervisor holds the folder's lock any more. A supervisor stops its nodes before it ends.
Status stop_supervisor(const std::string& data) {
  const std::string lock_path = supervisor_lock_path(data);
  if (!file_exists(lock_path)) return {};
  std::optional<ProcessName> signalled;
  const auto stopped = look_until(down_limit, [&]() -> std::optional<Status> {
    const auto lock = FileLock::acquire(lock_path);
    if (lock) return Status();
    if (lock.error().code != ErrorCode::already_exists) return Status(fail(lock.error()));
    const auto process = process_in_file(supervisor_pid_path(data));
    // A second SIGTERM would make it kill its nodes.
    if (!process || process == signalled) return std::nullopt;
    signalled = process;
    (void)send_signal(*process, SIGTERM);
    // It may be suspended by Ctrl-Z.
    (void)send_signal(*process, SIGCONT);
    return std::nullopt;
  });
  if (stopped) return *stopped;
  return fail(ErrorCode::timeout, "asterism up still runs on {} after {} s: end it with Ctrl-C or kill", data,
              down_limit / 1s);
}

Status stop_and_await(const NodeConfig& node) {
  TRY_STATUS(stop_process(node));
  RealCore core;
  TRY_STATUS(await_killed(core, node));
  if (const auto process = running_process(node))
    return fail(ErrorCode::unavailable, "{} still runs as process {}", node.name, process->pid);
  return {};
}

Status run_down(const DownOptions& options) {
  boost::json::array stopped;
  // A damaged node.toml is reported below: it must not keep the supervisor running.
  for (const NodeConfig& node : read_cluster(options.data).value_or(std::vector<NodeConfig>()))
    if (running_process(node)) stopped.emplace_back(node.name);
  TRY_STATUS(stop_supervisor(options.data));
  TRY(const std::vector<NodeConfig> nodes, read_cluster(options.data));
  for (const NodeConfig& node : nodes) TRY_STATUS(stop_and_await(node));
  if (options.json)
    print_line(boost::json::serialize(boost::json::object{{"stopped", stopped}}));
  else if (nodes.empty())
    print_line(fmt::format("Nothing to stop: {} holds no cluster", options.data));
  else
    print_line(bold(fmt::format("Asterism is down: {} stopped", plural(stopped.size(), "node"))) +
               dim(fmt::format("   data stays in {}", options.data)));
  return {};
}

}  // namespace

void add_down(CLI::App& app, Chosen& chosen) {
  auto options = std::make_shared<DownOptions>();
  CLI::App* down = app.add_subcommand("down", "Stop the cluster's nodes on this machine; their data stays");
  add_folder_option(*down, options->data);
  down->add_flag("--json", options->json, "Print one line of JSON");
  when_chosen(*down, chosen, [options] { return run_down(*options); });
}

}  // namespace asterism
