#include "cli/cluster/packaged_service.h"

#include <algorithm>

#include "engine/runtime/real/files.h"
#include "engine/runtime/real/machine.h"
#include "front/command/ask_nodes.h"
#include "front/command/cluster_folder.h"
#include "front/command/look_until.h"

namespace asterism {

constexpr const char* start_service_script = "/usr/libexec/asterism/start-service";
constexpr Duration service_start_limit = 60s;

Status check_may_start_packaged_service() {
  if (!file_exists(start_service_script))
    return fail(ErrorCode::not_found,
                "the Debian package is not installed. Without it, use asterism up --listen ADDRESS on the first "
                "machine, and asterism node start --join on the others");
  if (!runs_as_root()) return fail(ErrorCode::unauthorized, "only root can set the service up: use sudo");
  return {};
}

bool needs_packaged_service(const NodeConfig& config) {
  std::string folder = config.data_folder;
  const auto repeated_slashes = std::ranges::unique(folder, [](char a, char b) { return a == '/' && b == '/'; });
  folder.erase(repeated_slashes.begin(), repeated_slashes.end());
  return folder == packaged_node_folder && check_may_start_packaged_service();
}

static Status run_start_service_script() {
  SpawnOptions options;
  options.program = start_service_script;
  TRY(const Child child, spawn(options));
  RealCore core;
  std::optional<ExitStatus> ended;
  TRY(const auto watch, watch_process(core, child.process, [&](ExitStatus status) { ended = status; }));
  core.run_until([&] { return ended.has_value(); }, service_start_limit);
  if (ended && ended->code == 0) return {};
  return fail(ErrorCode::unavailable, "the service did not start: see systemctl status asterism");
}

Result<ProcessName> start_packaged_service(const NodeConfig& config) {
  TRY_STATUS(run_start_service_script());
  std::optional<ProcessName> process;
  const auto answered = look_until(service_start_limit, [&]() -> std::optional<Status> {
    process = running_process(config);
    const auto answers = [](const NodeConfig& node) { return ask_node(node, {.target = "/status"}).has_value(); };
    if (process && std::ranges::all_of(with_further_nodes({config}), answers)) return Status();
    return std::nullopt;
  });
  if (answered) return *process;
  return fail(ErrorCode::timeout, "{} does not serve yet: see journalctl -u asterism", config.name);
}

}  // namespace asterism
