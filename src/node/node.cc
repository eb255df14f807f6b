#include <ranges>

#include "engine/cluster/group_load.h"
#include "engine/ports/loopback.h"
#include "engine/runtime/io.h"
#include "front/service/services.h"
#include "node/audit_trail.h"
#include "node/node_parts.h"
#include "node/node_rpc.h"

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
  ports.executor.meter().on_hold({});
  http.reset();
  if (backups) backups->stop();
  for (auto& [name, served] : services) served->stop();
  if (directory) directory->stop();
  if (member) member->stop();
  for (const ServiceDescriptor& service : std::views::reverse(all_services()))
    services.erase(std::string(service.name));
}

void Node::Parts::make_parts() {
  if (faulty_network) member->rpc.on_stream(std::bind_front(&FaultyNetwork::name_peer, faulty_network.get()));
  access.follow_level([this] { return member->cluster.level(); });
  member->metadata.state().add_section(AccessState::section_name, access);
  for (const auto& [name, section] : tuning.sections) member->metadata.state().add_section(name, *section);
  member->rpc.handle(rpc_method::node_load,
                     [this](RpcRequest) -> Task<Result<Bytes>> { co_return boost::json::serialize(load_object()); });
  member->rpc.handle(rpc_method::node_history,
                     [this](RpcRequest) -> Task<Result<Bytes>> { co_return boost::json::serialize(history_object()); });
  member->rpc.handle(rpc_method::node_audit, [this](RpcRequest request) {
    return serve_audit_trail(tuning.environment, ports.disk, std::move(request.payload));
  });
  member->rpc.handle(rpc_method::node_signs, [this](RpcRequest) -> Task<Result<Bytes>> {
    co_return Bytes(tuning.environment != nullptr && tuning.environment->can_sign() ? "yes" : "");
  });
  member->rpc.handle(rpc_method::node_give_up_rows, [this](RpcRequest) -> Task<Result<Bytes>> {
    shard_service->give_up_lost();
    co_return Bytes();
  });
  answer_load_surveys(*member);
  ports.executor.meter().on_hold([this](const LoopMeter::Timed& hold) { note_hold(hold); });
  handle_departures();
  handle_clearance();
  large_turns.emplace(*member);
  make_services();
  losses = std::make_unique<Losses>(member->cluster, *shard_service);
  member->metadata.state().add_section(Losses::section_name, *losses);
  rescue = std::make_unique<Rescue>(*member);
  takeover = std::make_unique<Takeover>(*member);
  make_backups();
}

void Node::Parts::make_services() {
  authenticator = std::make_unique<Authenticator>(access, ports.disk, ports.random, tuning.audit);
  const std::string secret = tuning.environment != nullptr ? tuning.environment->folder_secret() : "";
  http_guard = std::make_unique<HttpGuard>(config.authentication ? HttpGuard(*authenticator, access, secret)
                                                                 : HttpGuard(secret));
  for (const ServiceDescriptor& service : all_services()) {
    const ChargedTo charged = charge(service);
    for (const std::string_view resources : service.resources) access.declare_resources(resources);
    if (!service.required) {
      services[std::string(service.name)] = service.make(context_for(service));
      continue;
    }
    const ShardContext more{
        .config = config, .tuning = tuning, .authenticator = *authenticator, .environment = tuning.environment};
    std::unique_ptr<ShardService> made = store->make_service(context_for(service), more);
    shard_service = made.get();
    services[std::string(service.name)] = std::move(made);
  }
}

ServiceContext Node::Parts::context_for(const ServiceDescriptor& service) {
  MeteredPorts& metered =
      meters.try_emplace(service.name, ports.clients(), ports.plain_clients(), ports.datagrams).first->second;
  const auto model = tuning.simulated_programs.find(service.name);
  return {.member = *member,
          .clients = service.required ? ports.clients() : metered.clients,  // see ShardService::traffic()
          .clients_tls = config.tls.enabled(),
          .plain_clients = metered.plain_clients,
          .access = access,
          .logins = config.authentication ? authenticator.get() : nullptr,
          .http_guard = *http_guard,
          .audit = tuning.audit,
          .memory_bytes = tuning.memory_bytes / 256 * service.memory_share,
          .large_requests = &large_requests,
          .outside = ports.outside,
          .outside_tls = ports.outside_tls,
          .datagrams = metered.datagrams,
          .compute = ports.compute,
          .programs = model != tuning.simulated_programs.end() ? model->second : ports.programs,
          .disk_path = ports.programs != nullptr ? config.data_folder + "/data" : "",
          .neighbours = neighbours,
          .traffic = metered.traffic,
          .settings = config.settings,
          .log = log.child(std::string(service.name))};
}

void Node::Parts::make_backups() {
  backups = std::make_unique<Backups>(*member, access, *rescue, config.cluster_name);
  for (const ServiceDescriptor& service : all_services()) {
    const bool has_programs = ports.programs != nullptr || tuning.simulated_programs.contains(service.name);
    if (service.needed_program != nullptr && !has_programs) continue;
    ServiceBackup* backup = services.find(service.name)->second->backup();
    ASSERT(backup != nullptr || !service.backup.left_out_because.empty());
    if (backup != nullptr) backups->add(std::string(service.name), *backup);
  }
}

Task<Status> Node::prepare_growth(uint64_t room_bytes, Instant deadline) {
  for (auto& [name, each] : parts_->services) CO_TRY_STATUS(co_await each->prepare_growth(room_bytes, deadline));
  co_return Status();
}

Task<bool> Node::Parts::may_leave() {
  for (auto& [name, each] : services)
    if (!co_await each->may_leave()) co_return false;
  co_return true;
}

/// Notes the served ports in `own`. A port that is taken is reported and left out.
void Node::Parts::listen_for_services(NodeInfo& own) {
  own.endpoints = {{"http", config.http_port}};
  if (config.place.is_witness) return;
  for (const auto& [service, port] : all_ports()) {
    const Address address = config.service_address(port.name);
    if (service.required) {
      own.endpoints[std::string(port.name)] = address.port;  // it listens once the node is a member
      continue;
    }
    if (config.faces.at(port.name).port != 0 && config.lacks_secret(port))
      log.warning("{} are not served: with logins, and beyond loopback, they need {}", port.clients,
                  port.secret->option);
    if (address.port == 0) continue;
    const ChargedTo charged = charge(service);
    const Status listening = services.find(service.name)->second->listen(port.name, address);
    // The port is the first node's, which serves it in any case, and whose address clients are told.
    if (port.is_dealt && config.is_further()) {
      if (!listening) log.warning("this core takes no connections of {}: {}", port.clients, listening.error().message);
      continue;
    }
    if (!listening) {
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

Status Node::Parts::listen_for_shards() {
  const std::string_view port = shard_descriptor().ports.front().name;
  const ChargedTo charged = charge(shard_descriptor());
  return shard_service->listen(port, config.service_address(port));
}

/// Before anything is opened, so that nothing changes.
Task<Status> Node::Parts::refuse_lacking_services() {
  if (lacking_services().empty()) co_return Status();
  CO_TRY(const std::vector<DirectoryEntry> entries, co_await list(ports.disk, ""));
  for (const DirectoryEntry& entry : entries)
    if (std::ranges::count(lacking_services(), entry.name) > 0)
      co_return fail(ErrorCode::unsupported, "{}/data has data of the service {}, and nothing was changed{}",
                     config.data_folder, entry.name, lacking_services_hint());
  co_return Status();
}

/// A node that joins begins like one that has lost its disk, and learns from the metadata whether it had any rows.
Task<Status> Node::Parts::skip_needless_rebuild() {
  if (!lacks_rows || !member->metadata.knows_past() || member->cluster.has_had_rows(config.id)) co_return Status{};
  CO_TRY_STATUS(co_await shard_service->renew_fence());
  CO_TRY_STATUS(co_await clear_mark(ports.disk, rebuilding_mark));
  shard_service->end_rebuild();
  lacks_rows = false;
  co_return Status{};
}

/// A replica that lost its rows answers no reads until it has compared itself with every other replica.
Task<void> Node::Parts::rebuild() {
  const Instant began = ports.executor.now();
  // With the rows it lost how much of the metadata it had promised to know.
  while (!co_await member->metadata.barrier(ports.executor.now() + metadata_patience)) co_await sleep_for(100ms);
  // Its start may have found no leader. A joiner that went on would wait for a rebuilding member, and that one for it.
  if (!co_await skip_needless_rebuild() || !lacks_rows) co_return;
  if (Status renewed = co_await shard_service->renew_fence(); !renewed) co_return;  // no write succeeds any more
  co_await record_losses();
  // A node that joins gets its other replicas by the change of members.
  const bool was_member = member->cluster.nodes().contains(config.id);
  while (true) {
    Status rebuilt = co_await shard_service->rebuild(began, ports.executor.now() + std::chrono::hours(1));
    if (rebuilt) rebuilt = co_await store->flush();
    if (rebuilt && was_member) rebuilt = co_await set_mark(ports.disk, refilling_mark);
    if (rebuilt) rebuilt = co_await clear_mark(ports.disk, rebuilding_mark);
    if (rebuilt) break;
    log.info("rebuilding goes on: {}", rebuilt.error().to_string());
    co_await sleep_for(1s);
  }
  shard_service->end_rebuild();
  lacks_rows = false;
  refilling |= was_member;
  log.info("the rows that other replicas have are here again");
  if (refilling) co_await refill();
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
  return is_rebuilding() ? NodeState::rebuilding : NodeState::serving;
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
  // Each snapshot flushes the state store, so a larger memtable needs a longer log. The bound keeps the replay short.
  tuning.snapshot_after_bytes = std::clamp<uint64_t>(memory_bytes / 64, tuning.snapshot_after_bytes, 16 << 20);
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
  if (const NodeEnvironment* environment = parts.tuning.environment;
      environment != nullptr && (environment->is_supervised() || is_loopback(parts.config.address)))
    parts.faulty_network = std::make_unique<FaultyNetwork>(parts.ports.network, parts.ports.executor);
  if (parts.tuning.follows_addresses) {
    Network& within = parts.faulty_network ? *parts.faulty_network : parts.ports.network;
    parts.directory = std::make_unique<PeerDirectory>(within, parts.ports.executor);
  }
  CO_TRY(const std::vector<DirectoryEntry> entries, co_await list(parts.ports.disk, ""));
  parts.log_lost = std::ranges::count(entries, recovering_mark, &DirectoryEntry::name) > 0;
  parts.refilling = std::ranges::count(entries, refilling_mark, &DirectoryEntry::name) > 0;
  parts.had_distant_peers = std::ranges::count(entries, Member::distant_peers_mark, &DirectoryEntry::name) > 0;
  CO_TRY_STATUS(co_await parts.check_level_marks());
  CO_TRY_STATUS(co_await parts.refuse_lacking_services());
  CO_TRY_STATUS(co_await parts.open_storage());
  CO_TRY(parts.lacks_rows, co_await has_mark(parts.ports.disk, rebuilding_mark));
  parts.make_parts();
  {
    const ChargedTo charged = parts.charge(shard_descriptor());
    CO_TRY_STATUS(parts.shard_service->start_replica(parts.lacks_rows));
  }
  parts.tasks.spawn(parts.watch_for_failure());
  CO_TRY_STATUS(co_await parts.rescue->shun_marked());
  CO_TRY_STATUS(co_await parts.join());
  CO_TRY_STATUS(co_await parts.skip_needless_rebuild());
  {
    const ChargedTo charged = parts.charge(shard_descriptor());
    CO_TRY_STATUS(parts.shard_service->start_upkeep([&parts] { return parts.may_leave(); }));
  }
  parts.tasks.spawn(parts.mark_levels());
  if (parts.config.authentication) parts.tasks.spawn(parts.require_grants());
  parts.tasks.spawn(parts.keep_marking_log_end());
  parts.tasks.spawn(parts.record_divergences());
  parts.tasks.spawn(parts.shard_service->measure_load());
  parts.tasks.spawn(parts.watch_majorities());
  parts.tasks.spawn(parts.tend_balance());
  parts.tasks.spawn(parts.tend_group_balance());
  parts.tasks.spawn(
      keep_stretch(*parts.member, parts.tuning.reinforce_after, [&parts] { return parts.services_have_all_copies(); }));
  parts.serving = true;
  if (parts.is_rebuilding()) parts.tasks.spawn(parts.lacks_rows ? parts.rebuild() : parts.refill());
  if (parts.log_lost) parts.tasks.spawn(parts.forget_recovery());
  parts.shard_service->start();
  parts.http = std::make_unique<HttpFace>(*this, parts.ports, parts.tuning.environment, parts.log);
  CO_TRY_STATUS(parts.http->listen());
  // Clients are not told of a node before it is a member, and it serves none.
  if (parts.member->cluster.nodes().contains(parts.config.id)) CO_TRY_STATUS(parts.listen_for_shards());
  parts.tasks.spawn(parts.serve_clients());
  if (parts.ports.programs != nullptr)
    parts.backups->scheduler().start(*parts.ports.programs, parts.config.data_folder);
  // Nobody watches a simulated node, or measures its memory.
  if (const NodeEnvironment* environment = parts.tuning.environment) {
    parts.tasks.spawn(parts.sample_traffic());
    parts.tasks.spawn(parts.large_turns->pace(parts.large_requests, *environment, parts.tuning.memory_bytes));
  }
  for (const ServiceDescriptor& service : all_services()) {
    const ChargedTo charged = parts.charge(service);
    if (!service.required && !parts.config.is_off(service)) parts.services.find(service.name)->second->start();
  }
  co_return Status{};
}

Task<void> Node::stop() {
  Parts& parts = *parts_;
  if (!parts.is_open() || parts.full || parts.failed.is_set()) co_return;
  parts.http.reset();
  if (parts.backups) parts.backups->stop();
  for (auto& [name, served] : parts.services) served->stop();
  parts.tasks.cancel();
  if (Status flushed = co_await parts.store->flush(); !flushed)
    parts.log.warning("the store was not flushed: {}", flushed.error().to_string());
  if (Status closed = co_await parts.member->close(); !closed)
    parts.log.warning("the log was not closed: {}", closed.error().to_string());
  if (Status marked = co_await parts.mark_log_end(); !marked)
    parts.log.warning("the log's end was not marked: {}", marked.error().to_string());
  if (parts.directory) co_await parts.directory->save();
}

Task<Error> Node::failed() {
  co_await parts_->failed.wait();
  co_return *parts_->failure;
}

NodeState Node::state() const { return parts_->state(); }
bool Node::lacks_rows() const { return parts_->lacks_rows; }
const NodeConfig& Node::config() const { return parts_->config; }
ClusterState& Node::cluster() { return parts_->member->cluster; }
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

ShardService& Node::shard_service() { return *parts_->shard_service; }
Backups& Node::backups() { return *parts_->backups; }
Rescue& Node::rescue() { return *parts_->rescue; }
Takeover& Node::takeover() { return *parts_->takeover; }

boost::json::object Node::load() const { return parts_->load_object(); }

void Node::isolate(bool isolated) {
  ASSERT(parts_->faulty_network != nullptr);
  if (isolated != parts_->faulty_network->isolated())
    parts_->log.warning("{}", isolated ? "is cut off from the other nodes" : "reaches the other nodes again");
  parts_->faulty_network->isolate(isolated);
}

void Node::set_fault(const LinkFault& fault, Duration lasting) {
  ASSERT(parts_->faulty_network != nullptr);
  if (fault.cut)
    parts_->log.warning("is cut off from the other {} for {} s", fault.spared.empty() ? "nodes" : "datacenters",
                        lasting / 1s);
  else if (fault.delay > 0s)
    parts_->log.warning("sends {} ms late for {} s", fault.delay / 1ms, lasting / 1s);
  else if (fault != parts_->faulty_network->fault())
    parts_->log.info("is healed");
  parts_->faulty_network->set_fault(fault, lasting);
}

}  // namespace asterism
