#include <ranges>

#include "cluster/group_load.h"
#include "datastore/defects.h"
#include "node/node_parts.h"
#include "node/node_rpc.h"
#include "node/services.h"

namespace asterism {

const char* to_string(NodeState state) {
  switch (state) {
    case NodeState::starting:
      return "starting";
    case NodeState::rebuilding:
      return "rebuilding";
    case NodeState::serving:
      return "serving";
    case NodeState::draining:
      return "draining";
    case NodeState::drained:
      return "drained";
    case NodeState::left:
      return "left";
    case NodeState::full:
      return "full";
    case NodeState::failed:
      return "failed";
  }
  return "unknown";
}

Node::Parts::~Parts() {
  // Tasks of any part may wait in another: all of them go before the first part does.
  tasks.cancel();
  faces.reset();
  if (backups) backups->stop();
  for (auto& [name, served] : services) served->stop();
  if (member) member->stop();
  for (const ServiceDescriptor& service : std::views::reverse(all_services()))
    services.erase(std::string(service.name));
}

void Node::Parts::make_parts() {
  datastore::TableParts::Options options;
  options.coordinator.datacenter = config.place.datacenter;
  options.purger.least_grace = tuning.purge_least_grace;
  options.purger.paxos_grace = tuning.purge_paxos_grace;
  options.purger.delay = tuning.purge_delay;
  options.purger.again_after = options.repair.again_after = tuning.repair_again_after;
  options.repair.pause = tuning.repair_pause;
  tables = std::make_unique<datastore::TableParts>(*member, *replica, options);
  shard_sizes = std::make_unique<datastore::ShardSizes>(*member, tables->schema, *replica, tables->service.load());
  snapshots = std::make_unique<Snapshots>(config, ports, member->rpc, member->metadata, member->cluster, tables->schema,
                                          member->liveness, *store, *replica, log.child("snapshots"));
  losses = std::make_unique<Losses>(member->cluster, tables->schema);
  access.follow_level([this] { return member->cluster.level(); });
  member->metadata.state().add_section(AccessState::section_name, access);
  member->metadata.state().add_section(Losses::section_name, *losses);
  for (const auto& [name, section] : tuning.sections) member->metadata.state().add_section(name, *section);
  member->rpc.handle(rpc_method::node_load,
                     [this](RpcRequest) -> Task<Result<Bytes>> { co_return boost::json::serialize(load_object()); });
  member->rpc.handle(rpc_method::node_history,
                     [this](RpcRequest) -> Task<Result<Bytes>> { co_return boost::json::serialize(history_object()); });
  member->rpc.handle(rpc_method::node_signs, [this](RpcRequest) -> Task<Result<Bytes>> {
    co_return Bytes(tuning.environment != nullptr && tuning.environment->can_sign() ? "yes" : "");
  });
  member->rpc.handle(rpc_method::node_give_up_rows, [this](RpcRequest) -> Task<Result<Bytes>> {
    tables->anti_entropy.give_up_lost_rows();
    co_return Bytes();
  });
  answer_load_surveys(*member);
  handle_departures();
  make_services();
  make_backups();
}

void Node::Parts::make_services() {
  authenticator = std::make_unique<Authenticator>(access, ports.disk, ports.random, tuning.audit);
  const std::string secret = tuning.environment != nullptr ? tuning.environment->folder_secret() : "";
  http_guard = std::make_unique<HttpGuard>(config.authentication ? HttpGuard(*authenticator, access, secret)
                                                                 : HttpGuard(secret));
  neighbours.tables = &neighbour_tables.emplace(*member, *tables, access, config.authentication, tuning.audit);
  for (const ServiceDescriptor& service : all_services()) {
    for (const std::string_view resources : service.resources) access.declare_resources(resources);
    if (service.required) continue;
    const std::string name(service.name);
    MeteredPorts& metered =
        meters.try_emplace(service.name, ports.clients(), ports.plain_clients(), ports.datagrams).first->second;
    services[name] = service.make({.member = *member,
                                   .clients = metered.clients,
                                   .clients_tls = config.tls.enabled(),
                                   .plain_clients = metered.plain_clients,
                                   .access = access,
                                   .logins = config.authentication ? authenticator.get() : nullptr,
                                   .http_guard = *http_guard,
                                   .memory_bytes = tuning.memory_bytes / 256 * service.memory_share,
                                   .outside = ports.outside,
                                   .outside_tls = ports.outside_tls,
                                   .datagrams = metered.datagrams,
                                   .compute = ports.compute,
                                   .programs = ports.programs,
                                   .disk_path = ports.programs != nullptr ? config.data_folder + "/data" : "",
                                   .neighbours = neighbours,
                                   .traffic = metered.traffic,
                                   .settings = config.settings,
                                   .log = log.child(name)});
  }
}

void Node::Parts::make_backups() {
  backups = std::make_unique<Backups>(*member, access, config.cluster_name);
  for (const ServiceDescriptor& service : all_services()) {
    ServiceBackup* backup = service.required ? &tables->backup : services.find(service.name)->second->backup();
    ASSERT((backup != nullptr) == service.backup.left_out_because.empty());
    if (backup != nullptr) backups->add(std::string(service.name), *backup);
  }
}

Task<bool> Node::Parts::may_leave() {
  for (auto& [name, each] : services)
    if (!co_await each->may_leave()) co_return false;
  co_return true;
}

/// Notes the served ports in `own`. A port that is taken is reported and left out.
void Node::Parts::listen_for_services(NodeInfo& own) {
  own.endpoints = {{"cql", config.cql().port}, {"http", config.http_port}};
  for (const auto& [service, port] : all_ports()) {
    const auto served = services.find(service.name);
    const Address address = config.service_address(port.name);
    if (config.faces.at(port.name).port != 0 && config.lacks_secret(port))
      log.warning("{} are not served: with logins, and beyond loopback, they need {}", port.clients,
                  port.secret->option);
    if (served == services.end() || address.port == 0) continue;
    if (Status listening = served->second->listen(port.name, address); !listening) {
      unserved.push_back(fmt::format("{} are not served: {}", port.clients, listening.error().message));
      log.warning("{}", unserved.back());
      continue;
    }
    const std::string name(port.name);
    own.endpoints[name] = address.port;
    if (Address elsewhere = config.advertised(port.name); !elsewhere.host.empty()) {
      if (elsewhere.port == 0) elsewhere.port = address.port;
      own.advertised[name] = std::move(elsewhere);
    }
  }
}

/// Those go first that were dropped before this process started and are still there.
Task<void> Node::Parts::remove_dropped_rows() {
  const bool planted = tuning.defects.has(defect::drop_unknown_tables);
  if (!planted) co_await member->metadata.know_past();
  size_t done = 0;
  while (true) {
    const size_t dropped = tables->schema.dropped_numbers();
    if (dropped == done) {
      co_await member->news.wait();
      continue;
    }
    const Status removed = co_await replica->drop_tables([&](uint32_t number) {
      return planted ? tables->schema.table(number) == nullptr : tables->schema.was_dropped(number);
    });
    if (removed) {
      done = dropped;
      continue;
    }
    log.warning("rows of dropped tables stay for now: {}", removed.error().to_string());
    co_await sleep_for(10s);
  }
}

/// A node that joins begins like one that has lost its disk, and learns from the metadata whether it had any rows.
Task<Status> Node::Parts::skip_needless_rebuild() {
  if (!rebuilding || !member->metadata.knows_past() || member->cluster.has_had_rows(config.id)) co_return Status{};
  CO_TRY_STATUS(co_await tables->service.renew_fence());
  CO_TRY_STATUS(co_await clear_mark(ports.disk, rebuilding_mark));
  tables->service.set_rebuilding(false);
  rebuilding = false;
  co_return Status{};
}

/// A replica that lost its rows answers no reads until it has compared itself with every other replica.
Task<void> Node::Parts::rebuild() {
  const Instant began = ports.executor.now();
  // With the rows it lost how much of the metadata it had promised to know.
  while (!co_await member->metadata.barrier(ports.executor.now() + metadata_patience)) co_await sleep_for(100ms);
  if (Status renewed = co_await tables->service.renew_fence(); !renewed) co_return;  // no write succeeds any more
  co_await record_losses();
  while (true) {
    Status rebuilt = co_await tables->rebuild(began, ports.executor.now() + std::chrono::hours(1));
    if (rebuilt) rebuilt = co_await store->flush();
    if (rebuilt) rebuilt = co_await clear_mark(ports.disk, rebuilding_mark);
    if (rebuilt) break;
    log.info("rebuilding goes on: {}", rebuilt.error().to_string());
    co_await sleep_for(1s);
  }
  tables->service.set_rebuilding(false);
  rebuilding = false;
  log.info("the rows that other replicas have are here again");
}

Task<void> Node::Parts::forget_recovery() {
  while (!member->keeper.has_begun_all() || member->host.recovering()) co_await sleep_for(100ms);
  if (Status forgotten = co_await clear_mark(ports.disk, recovering_mark); !forgotten)
    log.warning("the mark of a lost log stays: {}", forgotten.error().to_string());
}

NodeState Node::Parts::state() const {
  if (failed.is_set()) return NodeState::failed;
  if (full) return NodeState::full;
  if (member && member->left.is_set()) return NodeState::left;
  if (!serving) return NodeState::starting;
  if (drain_phase == DrainPhase::draining) return NodeState::draining;
  if (drain_phase == DrainPhase::drained) return NodeState::drained;
  return rebuilding ? NodeState::rebuilding : NodeState::serving;
}

NodeTuning NodeTuning::within(uint64_t memory_bytes) {
  NodeTuning tuning;
  tuning.memory_bytes = memory_bytes;
  tuning.memtable_bytes = memory_bytes / 14;
  tuning.block_cache_bytes = memory_bytes / 8;
  tuning.row_cache_bytes = memory_bytes * 5 / 64;
  tuning.slice_cache_bytes = memory_bytes / 16;
  tuning.caches_bytes = tuning.row_cache_bytes;
  tuning.pending_bytes = memory_bytes / 16;
  tuning.state_bytes = memory_bytes / 32;
  return tuning;
}

// Node.

Node::Node(NodeConfig config, NodePorts ports, NodeTuning tuning, Log log)
    : parts_(std::make_unique<Parts>(std::move(config), ports, tuning, std::move(log))) {}

Node::~Node() = default;

Task<Status> Node::start() {
  Status started = co_await start_all();
  if (parts_->must_reopen) {
    auto anew = std::make_unique<Parts>(parts_->config, parts_->ports, parts_->tuning, parts_->log);
    parts_.reset();
    parts_ = std::move(anew);
    started = co_await start_all();
  }
  // Damage that opening the files did not find: the next start must not come upon it again.
  if (!started && started.error().code == ErrorCode::corrupt && parts_->is_open())
    co_await set_mark(parts_->ports.disk, damaged_mark);
  co_return started;
}

Task<Status> Node::start_all() {
  Parts& parts = *parts_;
  if (parts.tuning.environment != nullptr && parts.tuning.environment->is_supervised())
    parts.isolation = std::make_unique<IsolatingNetwork>(parts.ports.network);
  CO_TRY(parts.log_lost, co_await has_mark(parts.ports.disk, recovering_mark));
  CO_TRY_STATUS(co_await parts.check_level_marks());
  CO_TRY_STATUS(co_await parts.open_storage());
  CO_TRY(const bool rebuilding, co_await has_mark(parts.ports.disk, rebuilding_mark));
  parts.make_parts();
  parts.rebuilding = rebuilding;
  parts.tables->service.set_rebuilding(rebuilding);
  CO_TRY_STATUS(parts.tables->service.start());
  if (rebuilding) parts.tables->service.fence_lost();
  parts.tasks.spawn(parts.watch_for_failure());
  CO_TRY_STATUS(co_await parts.join());
  CO_TRY_STATUS(co_await parts.skip_needless_rebuild());
  CO_TRY_STATUS(parts.tables->hints.start());
  CO_TRY_STATUS(parts.tables->coordinator.start());
  parts.tables->anti_entropy.start();
  parts.tables->index_keeper.start();
  parts.tables->view_keeper.start();
  parts.tables->mover.start([&parts] { return parts.may_leave(); });
  parts.tasks.spawn(parts.mark_levels());
  parts.tasks.spawn(parts.keep_marking_log_end());
  parts.tasks.spawn(parts.record_divergences());
  parts.tasks.spawn(parts.tend_load());
  parts.tasks.spawn(parts.watch_majorities());
  parts.tasks.spawn(parts.tend_balance());
  parts.tasks.spawn(parts.tend_group_balance());
  parts.serving = true;
  if (parts.rebuilding) parts.tasks.spawn(parts.rebuild());
  if (parts.log_lost) parts.tasks.spawn(parts.forget_recovery());
  parts.faces = std::make_unique<ClientFaces>(*this, parts.ports, parts.tuning.environment, parts.log);
  CO_TRY_STATUS(parts.faces->listen());
  // Clients are not told of a node before it is a member, and it serves none.
  if (parts.member->cluster.nodes().contains(parts.config.id)) CO_TRY_STATUS(parts.faces->listen_cql());
  parts.tasks.spawn(parts.serve_clients());
  // Nobody watches a simulated node.
  if (parts.tuning.environment != nullptr) parts.tasks.spawn(parts.sample_traffic());
  for (const ServiceDescriptor& service : all_services())
    if (!service.required && !parts.config.is_off(service)) parts.services.find(service.name)->second->start();
  co_return Status{};
}

Task<void> Node::stop() {
  Parts& parts = *parts_;
  if (!parts.is_open() || parts.full || parts.failed.is_set()) co_return;
  parts.faces.reset();
  if (parts.backups) parts.backups->stop();
  for (auto& [name, served] : parts.services) served->stop();
  parts.tasks.cancel();
  if (Status flushed = co_await parts.store->flush(); !flushed)
    parts.log.warning("the store was not flushed: {}", flushed.error().to_string());
  if (Status closed = co_await parts.member->close(); !closed)
    parts.log.warning("the log was not closed: {}", closed.error().to_string());
  if (Status marked = co_await parts.mark_log_end(); !marked)
    parts.log.warning("the log's end was not marked: {}", marked.error().to_string());
}

Task<Error> Node::failed() {
  co_await parts_->failed.wait();
  co_return *parts_->failure;
}

NodeState Node::state() const { return parts_->state(); }
const NodeConfig& Node::config() const { return parts_->config; }
ClusterState& Node::cluster() { return parts_->member->cluster; }
datastore::Schema& Node::schema() { return parts_->tables->schema; }
const AccessState& Node::access() const { return parts_->access; }
const Audit& Node::audit() const { return parts_->tuning.audit; }
MetadataService& Node::metadata() { return parts_->member->metadata; }
Liveness& Node::liveness() { return parts_->member->liveness; }
Rpc& Node::rpc() { return parts_->member->rpc; }
raft::Host& Node::raft_host() { return parts_->member->host; }
Authenticator& Node::authenticator() { return *parts_->authenticator; }
Neighbours& Node::neighbours() { return parts_->neighbours; }
HttpGuard& Node::http_guard() { return *parts_->http_guard; }

Task<std::vector<std::pair<std::string, std::string>>> Node::verify_services(Instant deadline) {
  std::vector<std::pair<std::string, std::string>> all;
  for (auto& [name, service] : parts_->services)
    for (std::string& difference : co_await service->verify(deadline)) all.emplace_back(name, std::move(difference));
  co_return all;
}

datastore::Coordinator& Node::tables() { return parts_->tables->coordinator; }
datastore::AntiEntropy& Node::anti_entropy() { return parts_->tables->anti_entropy; }
const datastore::Purger& Node::purger() const { return parts_->tables->purger; }
datastore::Hints& Node::hints() { return parts_->tables->hints; }
const datastore::Replica& Node::replica() const { return *parts_->replica; }
Snapshots& Node::snapshots() { return *parts_->snapshots; }
Backups& Node::backups() { return *parts_->backups; }

Task<datastore::Served<void>> Node::write_versions(datastore::TablePtr table, std::vector<Bytes> mutations,
                                                   datastore::Consistency consistency, Instant deadline) {
  return parts_->tables->coordinator.write_versions(std::move(table), std::move(mutations), consistency, deadline);
}

boost::json::object Node::load() const { return parts_->load_object(); }

void Node::isolate(bool isolated) {
  ASSERT(parts_->isolation != nullptr);
  if (isolated != parts_->isolation->isolated())
    parts_->log.warning("{}", isolated ? "is cut off from the other nodes" : "reaches the other nodes again");
  parts_->isolation->isolate(isolated);
}

}  // namespace asterism
