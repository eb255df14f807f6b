#include "cli/cluster/node_run.h"

#include <csignal>

#include "cli/cluster/bundled_programs.h"
#include "cli/cluster/further_processes.h"
#include "cli/cluster/launch.h"
#include "cli/cluster/log_source.h"
#include "cli/cluster/own_authority.h"
#include "cli/cluster/replacement.h"
#include "cli/cluster/serve.h"
#include "engine/runtime/io.h"
#include "engine/runtime/real/files.h"
#include "engine/runtime/real/log_sink.h"
#include "engine/runtime/task_group.h"
#include "engine/runtime/timeout.h"
#include "front/command/cluster_folder.h"
#include "front/command/output.h"
#include "front/config/further_nodes.h"
#include "node/node.h"

namespace asterism {
namespace {

constexpr Duration clean_stop_limit = 1s, further_stop_limit = 1200ms;

/// A file beside data/ with the id of the node that has served from there.
std::string served_path(const NodeConfig& config) { return config.data_folder + "/node.served"; }
bool has_served(const NodeConfig& config) { return read_file(served_path(config)) == std::to_string(config.id.value); }

/// A missing data/ may be a volume that is not mounted, so the node does not fill it again unasked. One that has lost
/// only its rows is marked, or it would count as a complete replica.
Status check_deleted_data(const NodeConfig& config) {
  const std::string data = config.data_folder + "/data";
  if (!has_served(config)) return {};
  const std::string wal = data + "/" + Member::wal_folder;
  if (!file_exists(wal)) {
    // A core cannot be replaced without its machine.
    const std::string replacement =
        config.is_further() ? ""
                            : fmt::format("; or delete {}, start the other nodes and run asterism node replace {}",
                                          config.data_folder, config.name);
    return fail(ErrorCode::invalid_argument,
                "it was a member with data, and {} is gone. Put that back; or delete {}, and it copies everything from "
                "the other nodes{}",
                wal, served_path(config), replacement);
  }
  if (file_exists(data + "/store")) return {};
  return write_file(data + "/" + rebuilding_mark, "");
}

/// A node's folder and its data/ hold the same random number, so that the volume of another node or cluster shows.
Status check_own_data(const NodeConfig& config, Random& random) {
  const std::string outer_path = config.data_folder + "/node.volume", inner_path = config.data_folder + "/data/volume";
  // The id of a further node follows from its folder's name.
  if (config.is_further() && !read_file(served_path(config)).value_or("").empty() && !has_served(config))
    return fail(ErrorCode::invalid_argument, "{} is the folder of another core or machine: put that of {} there",
                config.data_folder, config.name);
  const Result<Bytes> outer = read_file(outer_path), inner = read_file(inner_path);
  if (outer && inner) {
    if (*outer == *inner) return {};
    return fail(ErrorCode::invalid_argument,
                "{0}/data is not the one that it last ran with, but that of another node or cluster. Put the right "
                "one there; or, if this is the right one, delete {1}",
                config.data_folder, outer_path);
  }
  const Bytes number = inner.value_or(fmt::format("{:016x}\n", random.next()));
  // A full disk must not keep the node from starting: the next start writes what is missing.
  if (outer && !remove_file(outer_path)) return {};
  if (inner || write_file(inner_path, number)) (void)write_file(outer_path, number);
  return {};
}

/// The settings of the node that the options name.
Result<NodeConfig> config_to_run(const NodeRunOptions& options) {
  TRY(NodeConfig first, load_node_config(options.data));
  if (!options.name.empty() && first.name != options.name)
    return fail(ErrorCode::invalid_argument, "{} belongs to {}, not to {}", options.data, first.name, options.name);
  first.insecure |= options.insecure;
  first.settings = with_bundled_programs(first.settings);
  for (const std::string& port : options.without) {
    const auto face = first.faces.find(port);
    if (face == first.faces.end()) return fail(ErrorCode::invalid_argument, "no service has a port '{}'", port);
    face->second.port = 0;
  }
  TRY_STATUS(check_enough_cores(first));
  if (options.core == 1) return first;
  std::vector<NodeConfig> further = further_nodes_of(first);
  if (options.core - 2 >= further.size())
    return fail(ErrorCode::invalid_argument, "{} has no node on core {}", first.name, options.core);
  return with_dealt_ports(std::move(further[options.core - 2]), first);
}

/// Everything that the process owns, in the order in which it may be destroyed from the end.
struct NodeProcess {
  NodeConfig config;
  std::optional<FileLock> lock;
  std::unique_ptr<LogSink> sink, audit_sink, trail_sink;
  RealCore core;
  std::unique_ptr<Disk> disk;
  std::optional<FurtherProcesses> further;  // on a first node with several cores
  NodeCompanion companion;
  std::unique_ptr<ServingNode> node;
  TaskGroup tasks{core.executor()};
  bool stopping = false, reported = false;
  Status outcome;

  Status prepare(const NodeRunOptions& options) {
    TRY(config, config_to_run(options));
    TRY_STATUS(check_exposure(config));
    if (!options.supervised_by && file_exists(unfinished_path(config.data_folder + "/..")))
      return fail(ErrorCode::invalid_argument, "the data of {} is not complete: run asterism up", config.name);
    auto locked = FileLock::acquire(config.data_folder + "/node.lock");
    if (!locked) return fail(locked.error().code, "{} is already running in {}", config.name, config.data_folder);
    lock.emplace(std::move(*locked));
    TRY_STATUS(write_pid_file(config));
    if (options.report && !options.no_log_file) {
      TRY(sink, FileLogSink::open(log_path(config)));
    } else {
      sink = std::make_unique<DescriptorLogSink>(2);
    }
    TRY(audit_sink, FileLogSink::open(audit_path(config)));
    TRY(trail_sink, FileLogSink::open(trail_path(config)));
    TRY_STATUS(check_deleted_data(config));
    TRY(disk, core.open_disk(config.data_folder + "/data"));
    TRY_STATUS(check_own_data(config, core.random()));
    for (const Error& error : set_file_modes(config)) log().warning("{}", error.message);
    if (const Status certified = certify_new_address(config); !certified)
      log().warning("clients may refuse its certificate, which does not name {}: {}", config.address,
                    certified.error().message);
    for (const NodeConfig& each : further_nodes_of(config)) TRY_STATUS(await_killed(core, each));
    if (options.make_companion) {
      TRY(companion, options.make_companion(core));
    }
    return {};
  }
  Audit audit() const { return Audit(Log(*audit_sink, config.name), Log(*trail_sink, config.name)); }
  Log log() const { return Log(*sink, config.name, level_named(config.log_level).value_or(LogLevel::info)); }
};

void report(NodeProcess& process, const NodeRunOptions& options, const Status& status) {
  if (std::exchange(process.reported, true)) return;
  if (!status) print_error(explain_port_in_use(status.error()).message);
  if (!options.report) return;
  (void)write_descriptor(child_pipe, launch_report(status) + "\n");
  close_descriptor(child_pipe);
}

Task<Result<bool>> stop_node(ServingNode& node) {
  co_await node.stop();
  co_return true;
}

Task<void> stop(NodeProcess& process) {
  const Instant prepared_by = process.core.clock().now() + prepare_stop_limit;
  if (process.further) process.further->begin_stop();
  if (process.node) co_await process.node->prepare_stop(prepared_by);
  if (process.node && !co_await with_timeout(clean_stop_limit, stop_node(*process.node)))
    process.log().warning("did not stop within {} s", std::chrono::duration<double>(clean_stop_limit).count());
  if (process.further) co_await process.further->await_ends(prepared_by + further_stop_limit);
  process.core.stop();
}

void fail_machine(NodeProcess& process, const NodeRunOptions& options, const Error& error) {
  if (std::exchange(process.stopping, true)) return;
  process.outcome = fail(error);
  process.log().error("{}: {}", process.reported ? "stops with all its cores" : "cannot start", error.message);
  report(process, options, process.outcome);
  process.tasks.spawn(stop(process));
}

/// Reports when all of the machine's nodes serve, and ends the machine when one of them has ended.
void follow_nodes(NodeProcess& process, const NodeRunOptions& options) {
  if (process.further && process.further->failure()) return fail_machine(process, options, *process.further->failure());
  if (process.stopping || !process.node || (process.further && !process.further->all_serve())) return;
  report(process, options, {});
}

Status start_further_nodes(NodeProcess& process, const NodeRunOptions& options) {
  if (process.config.cores == 1) return {};
  const LaunchOptions how{.supervisor_socket = options.supervisor_socket, .logs_here = !options.report};
  process.further.emplace(process.core, process.config, how, process.log(), [&] { follow_nodes(process, options); });
  return process.further->start();
}

Task<void> start(NodeProcess& process, const NodeRunOptions& options) {
  if (!process.config.is_further())
    if (const Status renewed = renew_secret(process.config); !renewed)
      process.log().warning("has no new node.secret, and may make no join tokens: {}", renewed.error().to_string());
  // Before this node, which may need them as founders or voters.
  if (const Status further = start_further_nodes(process, options); !further)
    co_return fail_machine(process, options, further.error());
  auto started = co_await start_serving(process.core, *process.disk, process.config, options.supervisor_socket,
                                        process.log(), process.audit());
  if (!started) co_return fail_machine(process, options, started.error());
  process.node = std::move(*started);
  process.log().info("serves CQL on {}", process.config.cql().to_string());
  if (!has_served(process.config))
    if (const Status noted = write_file(served_path(process.config), std::to_string(process.config.id.value)); !noted)
      process.log().warning("a deletion of data/ would go unnoticed: {}", noted.error().message);
  if (process.further) process.node->run_beside([&process](Node& node) { return process.further->add_missing(node); });
  if (process.companion) process.node->run_beside(process.companion);
  release_code_pages();
  follow_nodes(process, options);
}

void reload_certificates(NodeProcess& process) {
  if (!process.node) return process.log().warning("ignores SIGHUP, since it does not serve yet");
  process.node->reload_certificates();
  if (process.further) process.further->reload_certificates();
}

}  // namespace

int run_node_process(const NodeRunOptions& options) {
  // A first node that ends without stopping the further ones was killed, and so is all of its machine.
  const int parent_signal = options.core == 1 ? SIGTERM : SIGKILL;
  if (options.supervised_by && !end_with_parent(*options.supervised_by, parent_signal)) return 1;
  raise_descriptor_limit();
  NodeProcess process;
  if (Status prepared = process.prepare(options); !prepared) {
    report(process, options, prepared);
    return 1;
  }
  process.core.on_signals({SIGTERM, SIGINT, SIGHUP}, [&](int signal) {
    if (signal == SIGHUP) return reload_certificates(process);
    if (std::exchange(process.stopping, true)) return;
    process.log().info("stops");
    process.tasks.spawn(stop(process));
  });
  process.tasks.spawn(start(process, options));
  process.core.run();
  process.tasks.cancel();
  process.node.reset();
  remove_pid_file(process.config);
  return process.outcome ? 0 : 1;
}

}  // namespace asterism
