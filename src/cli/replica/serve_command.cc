// asterism serve: the one command of every replica.
#include <CLI/CLI.hpp>
#include <csignal>

#include "cli/cluster/advertised.h"
#include "cli/cluster/commands.h"
#include "cli/cluster/cores_option.h"
#include "cli/cluster/node_run.h"
#include "cli/cluster/up.h"
#include "cli/replica/replica_ports.h"
#include "engine/runtime/real/files.h"
#include "engine/runtime/real/log_sink.h"
#include "engine/runtime/real/secret.h"
#include "front/command/output.h"
#include "front/service/services.h"

namespace asterism {
namespace {

constexpr size_t spare_file_bytes = 64 << 10;
constexpr Duration greet_again_after = 300ms, tell_of_waiting_after = 2s;

Task<void> greet_into(ReplicaPorts& ports, std::string peer, std::optional<Greeting>& answer, std::string& why_not) {
  Result<Greeting> greeted = co_await ports.greet(peer, false);
  if (greeted)
    answer = std::move(*greeted);
  else
    why_not = fmt::format("; {}: {}", peer, greeted.error().message);
}

/// Greets the peers until the replica has a place in a cluster.
Task<Status> find_place(RealCore& core, Replica& replica, ReplicaPorts& ports, Log log) {
  const Greeting own = replica.greeting();
  // Clusters that share a network, and perhaps a secret, do not take one another's nodes for their own.
  const std::string new_name = "asterism-" + to_hex(secret_bytes(6));
  Instant tell_at = core.clock().now() + tell_of_waiting_after;
  for (std::string told;; co_await sleep_for(greet_again_after)) {
    std::vector<std::optional<Greeting>> answers(own.peers.size());
    std::vector<std::string> errors(own.peers.size());
    TaskGroup greeting(core.executor());
    for (size_t i = 0; i < own.peers.size(); ++i)
      if (own.peers[i] != own.sender.name) greeting.spawn(greet_into(ports, own.peers[i], answers[i], errors[i]));
    co_await greeting.join();
    ReplicaStep step = next_replica_step(own, answers, new_name);
    if (step.kind == ReplicaStep::Kind::start) {
      log.info("{} the cluster {}", step.cluster_name == new_name ? "founds" : "takes its place in", step.cluster_name);
      co_return replica.enter(std::move(step.cluster_name), std::move(step.seeds), step.joined);
    }
    if (step.kind == ReplicaStep::Kind::ask_to_join) {
      (void)co_await ports.greet(own.peers[step.peer], true);
      step.waits_for = own.peers[step.peer] + " to begin the join; its log says what stands in the way";
    }
    for (const std::string& error : errors) step.waits_for += error;
    if (core.clock().now() < tell_at || std::exchange(told, step.waits_for) == step.waits_for) continue;
    log.warning("waits for {}", told);
    tell_at = core.clock().now() + tell_of_waiting_after;
  }
}

/// False if a signal came first. A replica that has left its cluster only waits for that, since an orchestrator would
/// start it again.
Result<bool> await_place(Replica& replica, const Log& log) {
  RealCore core;
  ReplicaPorts ports(core, replica, log);
  TRY_STATUS(ports.listen());
  ports.set_unready(replica.has_left ? "left" : "waiting for peers");
  core.on_signals({SIGTERM, SIGINT, SIGHUP}, [&](int signal) {
    if (signal != SIGHUP) core.stop();
  });
  std::optional<Status> found;
  const auto find = [&]() -> Task<void> {
    found = co_await find_place(core, replica, ports, log);
    core.stop();
  };
  TaskGroup finding(core.executor());
  if (replica.has_left)
    log.warning("has left its cluster. To join again, it needs an empty folder");
  else
    finding.spawn(find());
  core.run();
  if (found) TRY_STATUS(*found);
  return found.has_value();
}

Result<int> serve_replica(const ReplicaOptions& options) {
  TRY_STATUS(make_folders(options.cluster.data));
  const Result<FileLock> lock = FileLock::acquire(options.cluster.data + "/serve.lock");
  if (!lock && lock.error().code == ErrorCode::already_exists)
    return fail(ErrorCode::already_exists, "asterism serve already runs on {}", options.cluster.data);
  if (!lock) return fail(lock.error());
  // On a full volume, this makes room for the certificate and the settings of a new address.
  const std::string spare = options.cluster.data + "/serve.spare";
  (void)remove_file(spare);
  TRY(Replica replica, Replica::prepare(options));
  (void)write_file(spare, secret_bytes(spare_file_bytes));
  DescriptorLogSink sink(2);
  const Log log(sink, replica.config.name);
  if (replica.config.seeds.empty()) {
    TRY(const bool has_place, await_place(replica, log));
    if (!has_place) return 0;
  }
  NodeRunOptions run;
  run.data = replica.config.data_folder;
  run.make_companion = [&](RealCore& core) -> Result<NodeCompanion> {
    const auto ports = std::make_shared<ReplicaPorts>(core, replica, log);
    TRY_STATUS(ports->listen());
    return [ports](Node& node) { return ports->speak_for(node); };
  };
  return run_node_process(run);
}

/// For the settings that `up` leaves to node.toml, which `serve` writes anew at each start.
void add_further_settings(CLI::App& serve, ClusterOptions& cluster) {
  for (const ServiceSetting* setting : all_settings()) {
    if (!setting->option.empty()) continue;
    std::string name = fmt::format("--{}", setting->name);
    std::ranges::replace(name, '_', '-');
    const auto take = [setting, &cluster](const std::string& value) { cluster.settings[setting] = value; };
    CLI::Option* option = serve.add_option_function<std::string>(name, take, std::string(setting->help));
    if (setting->type == ServiceSetting::Type::number)
      option->check(CLI::TypeValidator<uint64_t>(""))->type_name("UINT");
    if (setting->type == ServiceSetting::Type::flag) option->check(CLI::IsMember({"true", "false"}));
  }
}

/// --http-port may be given as ASTERISM_HTTP_PORT.
void take_options_from_environment(CLI::App& serve) {
  for (CLI::Option* option : serve.get_options()) {
    if (option == serve.get_help_ptr() || option->get_group().empty()) continue;
    std::string name = "ASTERISM_" + option->get_lnames().front();
    for (char& c : name) c = c == '-' ? '_' : static_cast<char>(std::toupper(c));
    option->envname(name);
  }
}

}  // namespace

void add_serve(CLI::App& app, Chosen& chosen) {
  auto options = std::make_shared<ReplicaOptions>();
  ClusterOptions& cluster = options->cluster;
  const CLI::Range ports(1, 65535);
  CLI::App* serve = app.add_subcommand("serve", "Run one replica under an orchestrator: it founds, joins or restarts");
  serve->footer("Example: ASTERISM_SECRET=… asterism serve --peers db-0,db-1,db-2 --data /data");
  serve->add_option("--peers", options->peers, "The hosts of the replicas that found the cluster, and that others ask")
      ->delimiter(',')
      ->required();
  serve->add_option("--listen", options->listen, "This replica's address; 0.0.0.0 finds it")->capture_default_str();
  add_folder_option(*serve, cluster.data, "This replica's folder; made where it is missing");
  serve->add_option("--secret-file", options->secret_file, "Its first line is the secret, instead of ASTERISM_SECRET");
  serve->add_option("--admin-password-file", cluster.admin_password_file,
                    "Its first line is admin's first password, instead of ASTERISM_ADMIN_PASSWORD (the secret)");
  serve->add_flag("--insecure", cluster.insecure, "Serve clients and other nodes without TLS and logins");
  serve->add_option("--name", options->name, "The node's name (its host in --peers, or the machine's, up to the dot)");
  serve->add_option("--datacenter", cluster.datacenter, "Where a new node stands (dc1)");
  serve->add_option("--rack", options->rack, "In which rack or zone a new node stands (rack1)");
  add_advertised_option(*serve, options->advertised);
  serve->add_option("--tls-name", cluster.tls_names, "More host names or addresses for the certificate")
      ->delimiter(',');
  add_cores_option(*serve, cluster.cores, "How many cores it uses, or all; can be raised later (1)");
  add_memory_option(*serve, cluster, "The memory budget of each core in MiB, or auto: by the machine (256)");
  serve->add_option("--log-level", options->log_level, "The least level that is logged (info)")
      ->check(CLI::IsMember({"debug", "info", "warning", "error"}));
  serve->add_option("--most-feature-level", options->most_feature_level, "The feature level does not rise beyond it")
      ->check(CLI::Range(floor_feature_level, newest_feature_level).description(""))
      ->type_name("LEVEL");
  serve->add_option("--http-port", cluster.http_port, "Port for HTTP (7070)")->check(ports);
  serve->add_option("--rpc-port", cluster.rpc_port, "Port between nodes (7000)")->check(ports);
  serve->add_option("--greeting-port", options->greeting_port, "Port on which replicas find their cluster (7001)")
      ->check(ports);
  serve->add_option("--probe-port", options->probe_port, "Port for /livez and /readyz, without TLS (7072)")
      ->check(ports);
  serve->add_option("--port-offset", cluster.port_offset, "Added to all ports")->check(CLI::Range(0, 65535));
  add_service_options(*serve, cluster);
  add_further_settings(*serve, cluster);
  take_options_from_environment(*serve);
  serve->callback([options, &chosen] {
    chosen = [options] {
      const Result<int> ended = serve_replica(*options);
      if (!ended) print_error(ended.error().message);
      return ended ? *ended : ended.error().code == ErrorCode::invalid_argument ? 2 : 1;
    };
  });
}

}  // namespace asterism
