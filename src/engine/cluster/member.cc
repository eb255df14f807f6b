#include "engine/cluster/member.h"

#include <algorithm>

#include "engine/cluster/clock_watch.h"
#include "engine/cluster/far_neighbours.h"
#include "engine/cluster/founding.h"
#include "engine/cluster/group_repair.h"
#include "engine/cluster/member_setup.h"
#include "engine/cluster/rpc_methods.h"
#include "engine/cluster/verdict_watch.h"
#include "engine/cluster/voters.h"
#include "engine/runtime/timeout.h"
#include "engine/storage/marks.h"

namespace asterism {
namespace {

constexpr const char* state_folder = "state";
constexpr Duration member_poll = 10ms, peers_patience = 500ms, level_patience = 3s, own_proposal_limit = 5s;
constexpr Duration raise_level_every = 200ms, first_record_poll = 1ms;
constexpr Duration tell_of_wait = 5s, tell_of_wait_again = 60s;
constexpr Duration early_campaigns = 500ms;  // the longest pause between two

static_assert(Seeds::founders_max == raft::max_members);

MemberSetup completed(MemberSetup options) {
  options.raft.self = options.self;
  options.raft.defects = options.defects;
  options.wal.directory = Member::wal_folder;
  options.state.path = state_folder;
  return options;
}

/// Whether the next feature level is about to become active: all nodes are up, and none has told of a lower one.
bool level_rises(const Member& member) {
  const FeatureLevel next = level_after(member.cluster.level());
  return next <= member.options.supported_level && member.all_up() &&
         std::ranges::all_of(member.cluster.nodes(), [&](const auto& entry) {
           return member.liveness.level_of(entry.first).value_or(next) >= next;
         });
}

}  // namespace

Bytes random_host_id(Random& random) {
  Bytes uuid;
  ByteWriter out(uuid);
  out.u64_be(random.next());
  out.u64_be(random.next());
  uuid[6] = static_cast<char>((uuid[6] & 0x0f) | 0x40);
  uuid[8] = static_cast<char>((uuid[8] & 0x3f) | 0x80);
  return uuid;
}

raft::Configuration Seeds::first_configuration() const {
  raft::Configuration configuration;
  if (!founders) return configuration;
  std::map<std::string, size_t> machines;  // by datacenter
  for (const NodeInfo& node : nodes) {
    const bool is_needed = !stretched || machines[node.place.datacenter] < Stretch::side_machines_min;
    const bool votes = configuration.voters.size() < max_voters && !node.place.machine && is_needed;
    machines[node.place.datacenter] += votes;
    (votes ? configuration.voters : configuration.learners).push_back(node.id);
  }
  std::ranges::sort(configuration.voters);
  std::ranges::sort(configuration.learners);
  return configuration;
}

Member::Member(MemberPorts its_ports, MemberSetup setup)
    : ports(its_ports),
      options(setup),
      rpc({.self = options.self, .cluster = options.cluster_name}, ports.executor, ports.network, ports.random,
          options.log.child("rpc")),
      setup_(std::make_unique<MemberSetup>(completed(std::move(setup)))),
      host_(std::make_unique<raft::Host>(
          setup_->raft, ports.executor, ports.clock, ports.random,
          [this](NodeId to, Buffers batch, bool are_heartbeats) {
            const RpcPriority priority = are_heartbeats ? RpcPriority::heartbeat : RpcPriority::control;
            rpc.send_shared(to, rpc_method::raft, std::move(batch), priority);
          },
          options.log.child("raft"))),
      host(*host_),
      local_groups(*host_),
      metadata(options.self, ports.executor, rpc, host, options.log.child("metadata")),
      liveness(options.self, ports.executor, rpc, options.log.child("liveness"), options.defects),
      log_files(ports.disk, ports.clock),
      keeper(options.self, ports.executor, metadata, cluster, host, liveness, options.log.child("groups"),
             options.defects),
      clock_watch_(std::make_unique<ClockWatch>(*this)),
      verdict_watch_(std::make_unique<VerdictWatch>(*this)),
      founding_(std::make_unique<Founding>(ports.executor, ports.random, rpc, liveness, host, options.log)),
      tasks_(ports.executor) {
  rpc.handle(rpc_method::raft, [this](RpcRequest request) -> Task<Result<Bytes>> {
    const bool has_no_metadata_log = is_open() && seeds_.nodes.empty();
    if (!has_no_metadata_log && !takes_part_.is_set()) co_await takes_part_.wait();
    host.receive(request.from, std::move(request.payload));
    co_return Bytes{};
  });
  host.forward_among([this](NodeId a, NodeId b) { return are_far_neighbours(cluster, options.self, a, b); });
  cluster.plant(options.defects);
  cluster.set_supported_level(options.supported_level);
  metadata.state().add_section(ClusterState::section_name, cluster);
  metadata.state().set_guard([this] { return cluster.check_level(); });
  if (!options.lacking_services.empty()) {
    metadata.state().stop_at_foreign_sections();
    metadata.state().on_change([this] { look_for_foreign_groups(); });
  }
  metadata.relay_among(cluster, liveness, options.defects);
  liveness.announce(options.supported_level);
  liveness.announce([this] {
    if (host.stopped()) return Liveness::Groups::stopped;
    const raft::Raft* log = host.has_group(metadata_shard) ? &host.raft(metadata_shard) : nullptr;
    const bool recovers = log != nullptr && log->recovering() && !log->is_outsider();
    return recovers ? Liveness::Groups::recovering : Liveness::Groups::running;
  });
  liveness.on_change([this](NodeId node, bool) { tell_host_of(node); });
  liveness.on_groups_change([this](NodeId node) {
    // It may have lost its disk between two pings, and resting groups must not wait for it to speak first.
    if (liveness.groups_of(node) == Liveness::Groups::recovering) host.report_unreachable(node);
    tell_host_of(node);
  });
  const auto is_out = [this](NodeId node) { return cluster.removed(node) || rpc.shunned().contains(node); };
  liveness.on_removal(is_out, [this] { leave(); });
}

Member::~Member() { stop(); }

bool Member::has_empty_log() const { return !host.was_replayed(metadata_shard); }

bool Member::lacks_disk_room() {
  constexpr uint64_t compaction_bytes_max = 1 << 30;
  const uint64_t spare = log_files.reserve().spare_bytes();
  return spare < compaction_bytes_max && spare <= state_->map().file_bytes();
}

uint64_t Member::record_bytes_max() const { return setup_->wal.max_record_bytes; }

void Member::look_for_foreign_groups() {
  for (const auto& [id, group] : cluster.groups().all())
    if (!keeper.has_machines_for(group)) foreign_scope_ = group.scope;
}

/// Whether this program can follow the metadata log.
Status Member::check_metadata() const {
  TRY_STATUS(cluster.check_level());
  const std::string& section = metadata.state().foreign_section();
  if (section.empty() && foreign_scope_.empty()) return {};
  return fail(ErrorCode::unsupported,
              "the cluster has data of a service that this program lacks ({}): it was built without {}. Nothing was "
              "deleted. Build it with ASTERISM_BUILD_SERVICES=all",
              section.empty() ? foreign_scope_ : section, fmt::join(options.lacking_services, ", "));
}

void Member::tell_host_of(NodeId node) {
  if (liveness.up(node) && liveness.groups_of(node) != Liveness::Groups::stopped)
    host.report_reachable(node);
  else
    host.report_unreachable(node);
}

Task<Status> Member::open_state() {
  CO_TRY(const bool marked, co_await has_mark(ports.disk, damaged_state_mark));
  if (!marked) {
    auto opened = co_await StateStore::open(ports.disk, ports.executor, setup_->state);
    if (opened || opened.error().code != ErrorCode::corrupt) {
      CO_TRY(state_, std::move(opened));
      co_return Status{};
    }
  }
  CO_TRY(const std::string to, co_await KeyValueStore::quarantine(ports.disk, state_folder));
  if (marked) CO_TRY_STATUS(co_await clear_mark(ports.disk, damaged_state_mark));
  options.log.error("{} is damaged; it is kept in {} and its content comes from the other members", state_folder, to);
  auto empty = co_await StateStore::open(ports.disk, ports.executor, setup_->state);
  // The caller would take `corrupt` for a damaged write-ahead log.
  if (!empty && empty.error().code == ErrorCode::corrupt) empty.error().code = ErrorCode::io;
  CO_TRY(state_, std::move(empty));
  co_return Status{};
}

Task<Status> Member::open(OtherOwners others) {
  CO_TRY_STATUS(co_await open_state());
  WriteAheadLog::Options wal_options = setup_->wal;
  wal_options.new_log_id = ports.random.next() | 1;
  const auto replay = [&](const Record& record) {
    const auto other = others.find(record.owner);
    return other != others.end() ? other->second(record) : host.replay(record);
  };
  CO_TRY(wal_, co_await WriteAheadLog::open(ports.disk, ports.executor, wal_options, replay));
  // The log has about six segments under load.
  static constexpr uint64_t segments_per_room = 16, room_bytes_least = 64 << 20;
  wal_->limit_segments([this] {
    uint64_t room_bytes = std::max(log_files.reserve().measured_free_bytes().value_or(UINT64_MAX), room_bytes_least);
    if (state_->cache_bytes() != 0) room_bytes = std::min(room_bytes, state_->cache_bytes());
    return room_bytes / segments_per_room;
  });
  host.start(*wal_);
  group_client_ =
      std::make_unique<GroupClient>(ports.executor, ports.random, rpc, cluster, liveness, host, options.defects);
  group_verifier_ = std::make_unique<GroupVerifier>(ports.executor, ports.disk, rpc, cluster, host, *state_);
  group_repair_ = std::make_unique<GroupRepair>(*this);
  co_return Status{};
}

const NodeInfo* Member::seed(NodeId node) const {
  const auto found = std::ranges::lower_bound(seeds_.nodes, node, {}, &NodeInfo::id);
  return found == seeds_.nodes.end() || found->id != node ? nullptr : &*found;
}

Status Member::start(Seeds seeds) {
  TRY_STATUS(listen(std::move(seeds)));
  return take_part();
}

Status Member::listen(Seeds seeds) {
  seeds_ = std::move(seeds);
  std::ranges::sort(seeds_.nodes, {}, &NodeInfo::id);
  ASSERT(is_open() && seed(options.self) != nullptr);
  if (seeds_.founders && seeds_.nodes.size() > Seeds::founders_max)
    return fail(ErrorCode::invalid_argument, "{} nodes found the cluster; the limit is {}: let the others join",
                seeds_.nodes.size(), Seeds::founders_max);
  for (const NodeInfo& node : seeds_.nodes) rpc.set_peer(node.id, node.rpc_address());
  TRY_STATUS(rpc.listen(seed(options.self)->rpc_address()));
  // So many seeds are those of a large cluster, whose nodes tell of one another.
  const size_t stride = seeds_.nodes.size() > Seeds::founders_max ? seeds_.nodes.size() / small_cluster_nodes : 1;
  for (size_t i = options.self.value % stride; i < seeds_.nodes.size(); i += stride) liveness.watch(seeds_.nodes[i].id);
  if (seed(options.self)->place.is_witness) liveness.stop_relaying();
  follow_distance_if_any();
  return {};
}

Task<bool> Member::is_new_founder(Duration least) {
  if (!seeds_.founders) co_return false;
  std::map<NodeId, std::string> others;
  for (const NodeInfo& node : seeds_.nodes)
    if (node.id != options.self) others[node.id] = node.name;
  co_return co_await founding_->is_new(std::move(others), least);
}

/// Even the answer to a pre-vote lets others begin, who would then tell this member that it has lost its disk.
Task<void> Member::admit_messages() {
  while (host.awaits_base(metadata_shard) && !host.stopped()) co_await sleep_for(first_record_poll);
  takes_part_.set();
}

Status Member::take_part() {
  TRY_STATUS(metadata.start(seeds_.first_configuration()));
  metadata.state().on_change([this] { follow_metadata(); });
  clock_watch_->start();
  tasks_.spawn(admit_messages());
  if (seeds_.founders) {
    tasks_.spawn(campaign_early());
    tasks_.spawn(found_cluster());
  }
  tasks_.spawn(tend_members());
  tasks_.spawn(outvote_removed());
  return {};
}

/// With no leader in sight the founding members need not wait for election timeouts: the first asks at once, each later
/// one a little later. Asking disturbs no leader (pre-vote), but it disturbs an election: they ask again less
/// and less often, and soon leave it to the timeouts.
Task<void> Member::campaign_early() {
  Duration wait{0};
  for (const NodeInfo& node : seeds_.nodes) {
    if (node.id == options.self) break;
    wait += 5 * setup_->raft.tick;
  }
  co_await sleep_for(wait);
  for (Duration pause = 2 * setup_->raft.tick; !metadata.leader() && pause < early_campaigns;) {
    const auto connected = static_cast<size_t>(
        std::ranges::count_if(seeds_.nodes, [&](const NodeInfo& node) { return rpc.connected(node.id); }));
    const bool asks = connected > seeds_.first_configuration().voters.size() / 2;
    if (asks) host.campaign(metadata_shard);
    co_await sleep_for(pause);
    if (asks) pause *= 2;
  }
}

Task<void> Member::found_cluster() {
  while (cluster.nodes().empty()) {
    if (host.is_leader(metadata_shard)) {
      std::vector<NodeInfo> nodes = seeds_.nodes;
      for (NodeInfo& node : nodes) {
        node.host_id = random_host_id(ports.random);
        // Each node corrects these when it announces its address.
        node.endpoints = seed(options.self)->endpoints;
        node.advertised.clear();
      }
      // Another leader may have been first: the command then fails and changes nothing.
      co_await metadata.propose(ClusterState::section_name,
                                ClusterState::bootstrap_command(nodes, options.tokens_per_node, seeds_.stretched),
                                ports.executor.now() + own_proposal_limit);
    }
    co_await sleep_for(member_poll);
  }
}

Status Member::check_membership() const {
  const NodeInfo& own = *seed(options.self);
  if (left.is_set() || cluster.removed(own.id))
    return fail(ErrorCode::not_found, "{} has left this cluster, and cannot come back: add a new node", own.name);
  const NodeInfo* known = cluster.node(own.id);
  if (known == nullptr) return fail(ErrorCode::invalid_argument, "node {} is not a member of this cluster", own.id);
  // Replicas are placed by datacenter and rack; a change would need them moved.
  if (known->place.machine != own.place.machine)
    return fail(ErrorCode::invalid_argument,
                "{} is on the machine of node {}, which cannot be changed to that of node {}", own.name,
                machine_of(own.id, known->place), machine_of(own.id, own.place));
  if (known->place.is_witness != own.place.is_witness)
    return fail(ErrorCode::invalid_argument, "{} is {} witness, which cannot be changed", own.name,
                known->place.is_witness ? "a" : "no");
  if (known->place != own.place)
    return fail(ErrorCode::invalid_argument,
                "{} belongs to datacenter {} and rack {}, which cannot be changed to {} and {}", own.name,
                known->place.datacenter, known->place.rack, own.place.datacenter, own.place.rack);
  return {};
}

Task<Status> Member::join(std::function<Status()> may_wait) {
  Instant tell_at = ports.executor.now() + tell_of_wait;
  while (true) {
    CO_TRY_STATUS(check_metadata());
    if (may_wait) CO_TRY_STATUS(may_wait());
    const bool known = seeds_.founders ? !cluster.nodes().empty() : cluster.node(options.self) != nullptr;
    if (known || left.is_set()) break;
    // Members that are no seeds hear only from pings that this one has lost its log. It may be their resting leader.
    for (NodeId caller : liveness.callers()) liveness.watch(caller);
    if (ports.executor.now() >= tell_at) {
      options.log.warning(
          "waits for the metadata, which only a leader sends: a majority of its voters must run with their logs, and "
          "reach {}",
          seed(options.self)->rpc_address().to_string());
      tell_at = tell_at + tell_of_wait_again;
    }
    co_await sleep_for(member_poll);
  }
  CO_TRY_STATUS(check_membership());
  const Status current = co_await metadata.barrier(ports.executor.now() + metadata_patience);
  CO_TRY_STATUS(check_metadata());
  follow_metadata();
  tasks_.spawn(raise_level());
  CO_TRY_STATUS(co_await wait_for_floor(may_wait));
  if (!current) options.log.warning("no leader of the metadata log answers; going on with what was known");
  keeper.start();
  group_repair_->start();
  verdict_watch_->start();
  // Clients that come at once should find the replicas that are there, and get the cluster's time for their writes.
  const auto knows_peers = [this] { return all_up() && ports.clock.is_trusted(); };
  for (const Instant until = ports.executor.now() + peers_patience; !knows_peers() && ports.executor.now() < until;)
    co_await sleep_for(member_poll);
  tasks_.spawn(announce_address());
  // A new cluster that loses a node in its first moments would stay at the floor until that node is back.
  for (const Instant until = ports.executor.now() + level_patience; level_rises(*this) && ports.executor.now() < until;)
    co_await sleep_for(member_poll);
  // Its own log may end before the entry that removed it: then only its peers have told it by now.
  co_return check_membership();
}

/// Updates this member's addresses in the metadata, if they differ.
Task<void> Member::announce_address() {
  const NodeInfo& own = *seed(options.self);
  while (true) {
    const NodeInfo* known = cluster.node(own.id);
    if (known == nullptr || (own.host == known->host && own.rpc_port == known->rpc_port &&
                             own.endpoints == known->endpoints && own.advertised == known->advertised))
      co_return;
    const auto told = co_await metadata.propose(ClusterState::section_name, ClusterState::update_node_command(own),
                                                ports.executor.now() + own_proposal_limit);
    if (!told) co_await sleep_for(1s);
  }
}

/// Below the floor only Raft runs, which settles the tail of the metadata log and raises the level.
Task<Status> Member::wait_for_floor(const std::function<Status()>& may_wait) {
  Instant tell_at = ports.executor.now() + tell_of_wait;
  while (is_below_floor(cluster.level())) {
    CO_TRY_STATUS(check_metadata());
    CO_TRY_STATUS(check_membership());
    if (may_wait) CO_TRY_STATUS(may_wait());
    if (ports.executor.now() >= tell_at) {
      options.log.warning(
          "waits for the upgrade from feature level {}: a majority of the metadata's voters must run this release, and "
          "no node.toml may set most_feature_level below {}",
          cluster.level(), floor_feature_level);
      tell_at = tell_at + tell_of_wait_again;
    }
    (void)co_await with_timeout(member_poll, woken(news));
  }
  co_return Status();
}

/// The leader of the metadata log raises the level when all nodes are up and support the next one. The step to the
/// floor does not wait for nodes that are down: the handshake keeps them out until they are upgraded.
Task<void> Member::raise_level() {
  while (cluster.level() < options.supported_level) {
    const FeatureLevel next = level_after(cluster.level());
    const FeatureLevel of_silent_nodes = is_below_floor(cluster.level()) ? next : 0;
    const auto supports = [&](const NodeInfo* node) {
      return liveness.level_of(node->id).value_or(of_silent_nodes) >= next;
    };
    if (host.is_leader(metadata_shard) && std::ranges::all_of(cluster.all_nodes(), supports)) {
      const auto raised = co_await metadata.propose(ClusterState::section_name, ClusterState::raise_level_command(next),
                                                    ports.executor.now() + own_proposal_limit);
      if (raised) {
        options.log.info("the cluster is at feature level {} now", next);
        continue;
      }
    }
    co_await sleep_for(level_rises(*this) ? member_poll : raise_level_every);
  }
}

Task<Status> Member::wait_for_level(FeatureLevel level, std::optional<Instant> deadline) {
  Instant until = ports.executor.now() + level_patience;
  if (deadline) until = std::min(until, *deadline);
  while (cluster.level() < level && ports.executor.now() < until) co_await sleep_for(member_poll);
  // The level may have risen while this node was away. Its client must retry, and not take the feature for absent.
  if (cluster.level() < level && !metadata.knows_past())
    co_return fail(ErrorCode::unavailable, "this node does not have the cluster's current metadata yet");
  co_return cluster.check_active(level);
}

bool Member::all_up() const {
  return std::ranges::all_of(cluster.nodes(), [&](const auto& entry) { return liveness.up(entry.first); });
}

bool Member::is_silent(const std::string& datacenter) const {
  return std::ranges::none_of(cluster.nodes(), [&](const auto& entry) {
    return entry.second.place.datacenter == datacenter && liveness.answers(entry.first);
  });
}

bool Member::is_cut_from_other_side() const {
  const Stretch& stretch = cluster.stretch();
  const NodeInfo* own = cluster.node(options.self);
  if (!stretch.is_on() || own == nullptr || own->place.is_witness) return false;
  const std::string& other = stretch.other_side(own->place.datacenter);
  return !stretch.is_out(other) && is_silent(other);
}

bool Member::majority_is_up(const std::vector<NodeId>& replicas) const {
  const auto up = std::ranges::count_if(replicas, [&](NodeId node) { return liveness.up(node); });
  return 2 * static_cast<size_t>(up) > replicas.size();
}

NodeId Member::live_leader(const GroupInfo& group) const {
  // A quiet leader does not notice that it has lost its majority.
  if (!majority_is_up(group.replicas)) return {};
  // The replicas hear of an election before the metadata does.
  const group::KnownLeader known = host.known_leader(group.id);
  const NodeId leader = known.term.value > group.term ? known.node : group.leader;
  return leader && liveness.up(leader) ? leader : NodeId();
}

std::vector<NodeId> Member::nodes_up() const {
  std::vector<NodeId> up;
  for (const auto& [id, node] : cluster.nodes())
    if (liveness.up(id)) up.push_back(id);
  return up;
}

std::vector<NodeId> Member::others_up() const {
  std::vector<NodeId> up = nodes_up();
  std::erase(up, options.self);
  return up;
}

std::vector<NodeId> Member::down_for_placement() const {
  std::vector<NodeId> down;
  // A member that has just started takes all others for down.
  if (liveness.awaits_first_ping()) return down;
  for (const auto& [id, node] : cluster.nodes())
    if (!liveness.up(id)) down.push_back(id);
  return down;
}

std::optional<Error> Member::failure() const {
  if (wal_->failure()) return wal_->failure();
  if (host.failure()) return host.failure();
  if (Status supported = check_metadata(); !supported) return supported.error();
  return state_->failure();
}

Task<Status> Member::close() {
  tasks_.cancel();
  clock_watch_->stop();
  verdict_watch_->stop();
  metadata.stop();
  group_repair_->stop();
  co_return co_await wal_->close();
}

void Member::stop() {
  tasks_.cancel();
  clock_watch_->stop();
  verdict_watch_->stop();
  metadata.stop();
  if (group_repair_) group_repair_->stop();
  rpc.stop();
  host.stop_applying();
}

}  // namespace asterism
