#include "cli/cluster/serve.h"

#include <deque>

#include "cli/cluster/all_addresses.h"
#include "cli/cluster/log_source.h"
#include "cli/cluster/own_authority.h"
#include "engine/ports/loopback.h"
#include "engine/runtime/one_shot.h"
#include "engine/runtime/real/certificates.h"
#include "engine/runtime/real/dealt_connections.h"
#include "engine/runtime/real/files.h"
#include "engine/runtime/real/line_socket.h"
#include "engine/runtime/real/named_datagrams.h"
#include "engine/runtime/real/named_network.h"
#include "engine/runtime/real/peer_network.h"
#include "engine/runtime/real/process.h"
#include "engine/runtime/real/programs.h"
#include "engine/runtime/real/secret.h"
#include "engine/runtime/real/tls.h"
#include "engine/runtime/task_group.h"
#include "engine/runtime/timeout.h"
#include "front/command/cluster_folder.h"
#include "front/command/command.h"
#include "front/command/node_tls.h"
#include "front/config/further_nodes.h"
#include "front/http/own_host_names.h"
#include "node/node.h"
#include "simulator/stories/story.h"

namespace asterism {
namespace {

constexpr Duration retry_after_failure = 1s;

std::vector<TrailLine> read_trail(const std::string& path, const TrailQuery& query) {
  std::deque<TrailLine> last;
  LogSource source("", path, true, UINT64_MAX);
  while (std::optional<LogEntry> entry = source.next()) {
    if (entry->at_us < query.since_us || !entry->message.contains(query.text)) continue;
    last.push_back({.at_us = entry->at_us, .time = std::move(entry->time), .text = std::move(entry->message)});
    if (last.size() > query.lines) last.pop_front();
  }
  return {last.begin(), last.end()};
}

std::string new_secret() { return to_hex(secret_bytes(32)); }

/// All cores have the first one's, since any of them may get a connection to its ports. Without that, one that nobody
/// knows.
std::string secret_of_machine(NodeConfig config) {
  if (config.is_further()) config.data_folder += "/..";
  return read_secret(config).value_or(new_secret());
}

class ProcessEnvironment final : public NodeEnvironment {
 public:
  ProcessEnvironment(RealCore& core, const NodeConfig& config, std::string socket)
      : core_(core), config_(config), socket_(std::move(socket)) {
    if (config.tls.enabled())
      expiry_ = asterism::certificate_expiry(read_file(tls_file(config, config.tls.certificate)).value_or(""));
  }

  std::string version() const override { return asterism::version(); }
  std::optional<uint64_t> resident_bytes() const override { return asterism::resident_bytes(self_); }
  Duration processor_time() const override { return asterism::processor_time(); }
  OpenFiles open_files() const override { return {.count = count_open_files(), .limit = open_files_limit()}; }
  std::optional<WallTime> certificate_expiry() const override { return expiry_; }
  bool is_supervised() const override { return !socket_.empty(); }
  Task<Result<std::string>> ask_supervisor(std::string question) override {
    // Starting a node takes longest.
    constexpr Duration limit = 30s;
    return ask_line(core_, socket_, std::move(question), limit);
  }
  std::string stories() const override { return simulation::stories_as_json(); }
  bool has_story(std::string_view name) const override { return simulation::find_story(name) != nullptr; }
  std::function<std::vector<TrailLine>()> trail_reader(TrailQuery query) const override {
    return std::bind_front(read_trail, trail_path(config_), std::move(query));
  }
  const std::string& folder_secret() const override { return secret_; }
  Result<std::string> authority() const override { return read_authority(config_); }
  bool can_sign() const override { return has_authority_key(config_); }
  Result<std::string> sign(const std::string& request, const std::string& name, const std::string& address,
                           const std::vector<std::string>& host_names) override {
    return sign_for(config_, request, name, address, host_names);
  }

 private:
  RealCore& core_;
  const NodeConfig& config_;
  std::string socket_;
  std::string secret_ = secret_of_machine(config_);
  ProcessName self_ = current_process();
  std::optional<WallTime> expiry_;
};

/// Whether other nodes could have joined it: from other machines, or in the cluster's folder.
bool may_have_peers(const NodeConfig& config) {
  const auto nodes = read_cluster(config.data_folder + (config.is_further() ? "/../.." : "/.."));
  return !is_loopback(config.address) || (nodes && nodes->size() > 1);
}

/// The names in the node's certificate, and the one that it advertises.
std::vector<std::string> host_names_of(const NodeConfig& config) {
  std::vector<std::string> names;
  if (config.tls.enabled()) names = certificate_names(read_file(tls_file(config, config.tls.certificate)).value_or(""));
  if (!config.advertise.empty()) names.push_back(config.advertise);
  return names;
}

/// Null on a machine of one core.
std::unique_ptr<Network> network_of_cores(RealCore& core, const NodeConfig& config) {
  if (config.is_further()) return make_taking_network(core, config.data_folder, std::bind_front(is_own_port, config));
  std::vector<std::string> folders;
  for (uint32_t each = 2; each <= config.cores; ++each) folders.push_back(further_folder(config, each));
  return folders.empty() ? nullptr : make_dealing_network(core, std::move(folders));
}

/// A node that is made anew when its disk failed and works again.
class RestartingNode final : public ServingNode {
 public:
  RestartingNode(RealCore& core, Disk& disk, NodeConfig config, std::string supervisor_socket, Log log, Audit audit)
      : core_(core),
        config_(std::move(config)),
        // Faults are for trying out: where a cluster is guarded, no page kills its nodes.
        environment_(core, config_,
                     config_.authentication || config_.tls.enabled() ? std::string() : std::move(supervisor_socket)),
        disk_(disk),
        log_(std::move(log)),
        audit_(std::move(audit)),
        tasks_(core.executor()) {}
  ~RestartingNode() override {
    tasks_.cancel();
    beside_.cancel();
  }

  Task<Status> start() {
    if (config_.is_further())
      if (Status published = write_file(secret_path(config_), environment_.folder_secret()); !published)
        log_.warning("commands cannot show its folder's secret: {}", published.error().to_string());
    own_host_names() = host_names_of(config_);
    CO_TRY(clients_, listening_tls(core_, plain_clients(), config_));
    CO_TRY(nodes_, nodes_tls(core_, config_));
    peers_ = make_peer_network(core_, nodes_ ? *nodes_ : core_.network());
    const auto reaches_outside = [&](const ServiceSetting* each) {
      return each->reaches_outside && config_.settings.is_set(*each);
    };
    if (std::ranges::any_of(all_settings(), reaches_outside)) {
      outside_ = make_named_network(core_);
      if (!named_datagrams_) named_datagrams_ = make_named_datagrams(core_, plain_datagrams());
      CO_TRY(outside_tls_, outside_tls(core_, *outside_));
    }
    node_ = std::make_unique<Node>(config_, ports(), tuning(), log_);
    CO_TRY_STATUS(co_await node_->start());
    tasks_.spawn(restart_after_failures());
    co_return Status{};
  }
  Task<void> prepare_stop(Instant deadline) override {
    // The node must not be replaced meanwhile.
    tasks_.cancel();
    if (node_) co_await node_->prepare_stop(deadline);
  }
  Task<void> stop() override {
    tasks_.cancel();
    beside_.cancel();
    if (node_) co_await node_->stop();
    node_.reset();
  }
  void reload_certificates() override {
    if (!clients_) return log_.info("has no certificates to read again");
    Status reloaded = nodes_ ? reload_tls(*nodes_) : Status();
    if (reloaded) reloaded = reload_tls(*clients_);
    if (!reloaded) return log_.error("keeps its certificates: {}", reloaded.error().message);
    own_host_names() = host_names_of(config_);
    log_.info("has read its certificates again");
  }
  void run_beside(std::function<Task<void>(Node&)> task) override {
    beside_.spawn(companions_.emplace_back(std::move(task))(*node_));
  }

 private:
  Network& plain_clients() {
    if (of_cores_) return *of_cores_;
    return config_.advertise.empty() ? core_.network() : forwarded_network_;
  }
  Datagrams& plain_datagrams() { return config_.advertise.empty() ? core_.datagrams() : forwarded_datagrams_; }
  NodePorts ports() {
    Network& plain = plain_clients();
    Network& clients = clients_ ? *clients_ : plain;
    return {.executor = core_.executor(),
            .random = core_.random(),
            .network = *peers_,
            .disk = disk_,
            .datagrams = named_datagrams_ ? *named_datagrams_ : plain_datagrams(),
            .compute = core_.compute(),
            .programs = programs_.get(),
            .client_network = &clients,
            .plain_network = &plain,
            .outside = outside_.get(),
            .outside_tls = outside_tls_.get()};
  }
  NodeTuning tuning() {
    NodeTuning made = NodeTuning::within(uint64_t{config_.memory_mib} << 20);
    made.environment = &environment_;
    made.audit = audit_;
    made.follows_addresses = true;
    if (may_have_peers(config_)) made.listen_before_founding = listen_for_cluster;
    return made;
  }

  Task<void> restart_after_failures() {
    while (true) {
      const Error why = co_await node_->failed();
      log_.error("starts again because of {}", why.to_string());
      beside_.cancel();
      Status started;
      do {
        node_.reset();
        co_await sleep_for(retry_after_failure);
        node_ = std::make_unique<Node>(config_, ports(), tuning(), log_);
        started = co_await node_->start();
        if (!started) log_.error("cannot start again: {}", started.error().to_string());
      } while (!started);
      for (const auto& companion : companions_) beside_.spawn(companion(*node_));
    }
  }

  RealCore& core_;
  NodeConfig config_;
  ProcessEnvironment environment_;
  Disk& disk_;
  AllAddressesNetwork forwarded_network_{core_.network()};
  AllAddressesDatagrams forwarded_datagrams_{core_.datagrams()};
  const std::unique_ptr<Network> of_cores_ = network_of_cores(core_, config_);
  std::unique_ptr<Network> clients_, nodes_, peers_, outside_, outside_tls_;
  std::unique_ptr<Datagrams> named_datagrams_;
  std::unique_ptr<Programs> programs_ = make_programs(core_);
  Log log_;
  Audit audit_;
  std::unique_ptr<Node> node_;
  std::deque<std::function<Task<void>(Node&)>> companions_;
  TaskGroup tasks_, beside_{core_.executor()};
};

}  // namespace

Status renew_secret(const NodeConfig& first) { return write_file(secret_path(first), new_secret()); }

Task<Result<std::unique_ptr<ServingNode>>> start_serving(RealCore& core, Disk& disk, NodeConfig config,
                                                         std::string supervisor_socket, Log log, Audit audit) {
  auto node = std::make_unique<RestartingNode>(core, disk, std::move(config), std::move(supervisor_socket),
                                               std::move(log), std::move(audit));
  CO_TRY_STATUS(co_await node->start());
  co_return node;
}

}  // namespace asterism
