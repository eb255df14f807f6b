#include "cli/cluster/launch.h"

#include <boost/json.hpp>
#include <csignal>

#include "cli/cluster/packaged_service.h"
#include "engine/ports/loopback.h"
#include "engine/runtime/real/line_socket.h"
#include "engine/runtime/real/machine.h"
#include "front/command/cluster_folder.h"
#include "front/command/output.h"
#include "front/command/run_task.h"
#include "front/config/further_nodes.h"
#include "front/http/json_members.h"

namespace asterism {

constexpr Duration usual_start = 10s, start_limit = 60s;
constexpr Duration stop_limit = prepare_stop_limit + 3s, ending_limit = 10s, supervisor_limit = 5s;

std::string launch_report(const Status& status) {
  if (status) return JsonLine().boolean("ready", true).str();
  return JsonLine()
      .boolean("ready", false)
      .number("code", static_cast<int64_t>(status.error().code))
      .text("error", status.error().message)
      .str();
}

bool says_it_has_left(const Error& error) {
  // The words of Member::check_membership().
  return error.code == ErrorCode::not_found && error.message.contains("has left this cluster");
}

static Status read_report(const NodeConfig& config, const std::optional<std::string>& line) {
  const std::optional<boost::json::object> report = parse_json_object(line.value_or(""));
  if (!report) return fail(ErrorCode::closed, "{} ended before it served: see {}", config.name, log_path(config));
  if (flag_member(*report, "ready")) return {};
  const int64_t code = integer_member(*report, "code");
  const bool is_known = code >= 0 && code <= static_cast<int64_t>(ErrorCode::internal);
  return fail(is_known ? static_cast<ErrorCode>(code) : ErrorCode::internal, "{}: {}", config.name,
              exact_text_member(*report, "error"));
}

Result<std::unique_ptr<NodeLaunch>> NodeLaunch::start(RealCore& core, const NodeConfig& first, const LaunchOptions& how,
                                                      std::function<void(Status)> ready) {
  const NodeConfig config = how.core == 1 ? first : further_node(first, how.core, {});
  SpawnOptions options;
  options.program = own_program();
  options.arguments = {"node", "run", "--name", first.name, "--data", first.data_folder, "--report"};
  if (config.insecure) options.arguments.push_back("--insecure");
  for (const auto& [service, port] : all_ports())
    if (first.faces.at(port.name).port == 0) {
      options.arguments.emplace_back("--without");
      options.arguments.emplace_back(port.name);
    }
  const auto add = [&](const char* option, std::string value) {
    options.arguments.emplace_back(option);
    options.arguments.push_back(std::move(value));
  };
  if (how.core != 1) add("--core", std::to_string(how.core));
  if (how.ends_with_this) add("--supervised-by", std::to_string(current_process().pid));
  if (!how.supervisor_socket.empty()) add("--supervisor-socket", how.supervisor_socket);
  if (how.logs_here)
    options.arguments.emplace_back("--no-log-file");
  else
    options.output_path = log_path(config);
  options.detached = true;
  options.with_pipe = true;
  TRY(Child child, spawn(options));
  std::unique_ptr<NodeLaunch> launch(new NodeLaunch());
  launch->process_ = child.process;
  launch->reader_ = read_lines(core, child.pipe, [config, ready = std::move(ready), said = false](auto line) mutable {
    if (std::exchange(said, true)) return;
    ready(read_report(config, line));
  });
  return launch;
}

static Status await_killed_node(RealCore& core, const NodeConfig& config) {
  const auto process = running_process(config);
  if (!process || !is_ending(*process)) return {};
  bool ended = false;
  auto watch = watch_process(core, *process, [&](ExitStatus) { ended = true; });
  if (watch && !core.run_until([&] { return ended; }, ending_limit))
    return fail(ErrorCode::timeout, "{} was killed, but its process {} has not ended for {} s", config.name,
                process->pid, std::chrono::duration<double>(ending_limit).count());
  return {};
}

Status await_killed(RealCore& core, const NodeConfig& config) {
  for (const NodeConfig& node : with_further_nodes({config})) TRY_STATUS(await_killed_node(core, node));
  return {};
}

void turn_off_named(NodeConfig& config, std::string_view name) {
  for (const ServiceDescriptor& service : all_services())
    if (service.name == name) config.turn_off(service);
  for (const auto& [service, port] : all_ports())
    if (port.is_added && port.name == name) config.faces.at(port.name).port = 0;
}

static void follow_supervisor(RealCore& core, NodeConfig& config) {
  const Result<std::string> answer = *run_task(
      core, ask_line(core, config.data_folder + "/../up.sock", R"({"action":"services-off"})", supervisor_limit));
  if (!answer) return;
  boost::system::error_code error;
  const boost::json::value names = boost::json::parse(*answer, error);
  if (!names.is_array()) return;
  for (const boost::json::value& name : names.get_array())
    if (name.is_string()) turn_off_named(config, name.get_string());
}

static std::string describe_slow_start(const NodeConfig& config) {
  std::string ports = std::to_string(config.rpc_port);
  if (config.cores > 1)
    ports += fmt::format(" and {} to {}", first_port_of_core(config.rpc_port, 2),
                         first_port_of_core(config.rpc_port, config.cores) + ports_of_a_core - 1);
  return fmt::format(
      "waiting: {} does not serve yet. It needs a majority of the cluster, and the machines must reach one another on "
      "{}; see {}",
      config.name, ports, log_path(config));
}

Result<ProcessName> launch_and_wait(NodeConfig& config) {
  RealCore core;
  follow_supervisor(core, config);
  TRY_STATUS(await_killed(core, config));
  if (auto process = running_process(config))
    return fail(ErrorCode::already_exists, "{} is already running as process {}", config.name, process->pid);
  if (Status free = check_ports_free(core, config); !free)
    return fail(free.error().code, "{}\n  Stop the process that uses it; a node keeps the ports of its node.toml.",
                free.error().message);
  if (needs_packaged_service(config)) return start_packaged_service(config);
  std::optional<Status> ready;
  TRY(auto launch, NodeLaunch::start(core, config, {}, [&](Status status) { ready = std::move(status); }));
  const auto has_reported = [&] { return ready.has_value(); };
  if (!core.run_until(has_reported, usual_start)) print_error(describe_slow_start(config));
  if (!core.run_until(has_reported, start_limit - usual_start))
    return fail(ErrorCode::timeout, "{} runs as process {} but does not serve yet: see {} and asterism status",
                config.name, launch->process().pid, log_path(config));
  TRY_STATUS(*ready);
  return launch->process();
}

Status stop_process(const NodeConfig& config) {
  const auto process = running_process(config);
  if (!process) return {};
  RealCore core;
  bool ended = false;
  const auto watch = watch_process(core, *process, [&](ExitStatus) { ended = true; });
  if (!watch) return {};  // it has ended meanwhile
  (void)send_signal(*process, SIGTERM);
  (void)send_signal(*process, SIGCONT);
  core.run_until([&] { return ended; }, stop_limit);
  if (is_alive(*process)) (void)send_signal(*process, SIGKILL);
  return {};
}

Error explain_port_in_use(const Error& error) {
  if (error.code != ErrorCode::already_exists) return error;
  return {error.code, error.message +
                          "\n  Another program uses that port. Stop it, or choose other ports for all nodes with\n"
                          "  --port-offset 100, or single ones with --cql-port, --http-port or --rpc-port.\n"
                          "  If that program is another Asterism, give each its own folder with --data."};
}

Status check_reachable_address(const std::string& address) {
  if (is_loopback(address) || address == "0.0.0.0" || address == "::")
    return fail(ErrorCode::invalid_argument, "other machines cannot reach a node at {}: name one of these: {}", address,
                fmt::join(interface_addresses(), ", "));
  const RealCore core;
  if (core.network().listen({address, 0})) return {};
  return fail(ErrorCode::invalid_argument, "{} is no address of this machine, which has {}", address,
              fmt::join(interface_addresses(), ", "));
}

static Status check_own_ports_free(RealCore& core, const NodeConfig& config) {
  for (const Address& address : {config.cql(), config.http(), config.rpc()})
    if (auto listener = core.network().listen(address); !listener)
      return fail(listener.error().code, "{}: {}", config.name, listener.error().message);
  return {};
}

Status check_ports_free(RealCore& core, const NodeConfig& config) {
  TRY_STATUS(check_own_ports_free(core, config));
  for (uint32_t each = 2; each <= config.cores; ++each) {
    const NodeConfig further = further_node(config, each, {});
    TRY_STATUS(check_own_ports_free(core, further));
    // It would lead partitions that no client reaches, while the machine seems to serve them.
    for (const auto& [service, port] : all_ports()) {
      const Address address = further.service_address(port.name);
      if (port.place_on_core == 0 || address.port == 0) continue;
      if (auto listener = core.network().listen(address); !listener)
        return fail(listener.error().code, "{}: {}", further.name, listener.error().message);
    }
  }
  return {};
}

}  // namespace asterism
