// One node: everything that runs on a core, put together from its configuration and its ports. The same class runs on
// the operating system and in the simulator.
#pragma once

#include <boost/json/object.hpp>

#include <map>
#include <memory>
#include <string>

#include "engine/base/defects.h"
#include "engine/base/log.h"
#include "engine/base/metrics.h"
#include "engine/cluster/faulty_network.h"
#include "engine/cluster/group_balance.h"
#include "engine/cluster/liveness.h"
#include "engine/cluster/member_setup.h"
#include "engine/cluster/metadata_service.h"
#include "engine/ports/clock.h"
#include "engine/ports/disk.h"
#include "engine/ports/random.h"
#include "front/access/access.h"
#include "front/access/audit.h"
#include "front/config/node_config.h"
#include "front/service/node_data.h"
#include "front/service/node_environment.h"
#include "front/service/service.h"
#include "front/shards/shard_service.h"
#include "node/clearance.h"
#include "node/losses.h"

namespace asterism {

class Backups;
class Rescue;
class Takeover;
struct TakeoverPlan;
class VerdictWatch;

/// A file on a node's disk which says that it has lost its rows. The node removes it when it has fetched them again.
inline constexpr const char* rebuilding_mark = "rebuilding";

/// Within this time a node that runs calls one that has just started.
inline constexpr Duration listen_for_cluster = 1500ms;

/// The outside world as one core of a node gets it. All of it must outlive the node.
struct NodePorts {
  Executor& executor;
  Random& random;
  Network& network;
  Disk& disk;
  Datagrams& datagrams;
  Compute& compute;
  Programs* programs = nullptr;
  /// What clients are served on, where that differs from `network`: TLS.
  Network* client_network = nullptr;
  /// The same without TLS, where `network` has it.
  Network* plain_network = nullptr;
  /// What services ask servers beyond the cluster on, whose addresses may be names: plainly, and with TLS.
  Network* outside = nullptr;
  Network* outside_tls = nullptr;
  const Clock& clock = executor.clock();

  Network& clients() const { return client_network ? *client_network : network; }
  Network& plain_clients() const { return plain_network ? *plain_network : network; }
};

/// How a node uses its machine; not part of what the cluster is.
struct NodeTuning : ShardTuning {
  /// The node's budget, of which each service gets the share that its descriptor names.
  uint64_t memory_bytes = 256 << 20;
  /// Of what services' groups know and is not flushed yet, and again of what was read of it.
  uint64_t state_bytes = 8 << 20;
  uint64_t wal_segment_bytes = 64 << 20;
  /// The limit for a record of the write-ahead log. Raft cuts its writes at an eighth of it.
  uint64_t wal_record_bytes = max_payload_bytes;
  /// See raft::HostOptions.
  uint64_t referenced_bytes_min = raft::HostOptions().referenced_bytes_min;
  uint64_t forwarded_bytes_min = raft::HostOptions().forwarded_bytes_min;
  /// Raft entries of one group beyond which a snapshot is taken.
  uint64_t snapshot_after_bytes = 4 << 20;
  Duration raft_tick = 30ms;
  /// Tokens of each node, where this one founds the cluster.
  uint32_t tokens_per_node = 16;
  /// Further sections of the metadata log by name, the same on every node. They outlive the node.
  std::map<std::string, MetadataSection*> sections;
  /// Further Raft groups, with the voters of the metadata log; the same on every node. The machines outlive the node.
  std::map<ShardId, group::StateMachine*> groups;
  /// By service, which gets its model in place of NodePorts::programs. They outlive the node.
  std::map<std::string_view, Programs*> simulated_programs;
  /// The process around the node; null where there is none to speak of.
  NodeEnvironment* environment = nullptr;
  /// How often the leader of the metadata log looks how even the nodes are, and for how long they are uneven before it
  /// begins to balance them.
  Duration balance_every = 10s;
  Duration balance_after = 60s;
  /// The same for nodes that do more than others, and how long it lets a step for load take effect before the next one.
  Duration balance_load_after = std::chrono::minutes(5);
  Duration balance_load_rest = std::chrono::minutes(10);
  /// When a side of a stretched cluster has been out for so long, the groups get a third replica on the other.
  Duration reinforce_after = 60s;
  /// See balance_groups().
  double busy_group_load = busy_load;
  /// How long a lone founder with an empty log listens for the nodes of a cluster that it may have lost.
  Duration listen_before_founding{0};
  /// Whether members may come back at other addresses (engine/cluster/peer_directory.h).
  bool follows_addresses = false;
  /// See raft::HostOptions.
  uint64_t entry_bytes_most = raft::HostOptions().entry_bytes_most;
  /// Versions of the program that support less can be pretended.
  FeatureLevel feature_level = newest_feature_level;

  /// Shares that many bytes out: at most 9/32 for memtables, an eighth for blocks, a bit less for rows, a sixteenth for
  /// slices, an eighth for writes that wait, a sixteenth for the state of services; another eighth is for requests of
  /// clients. What is left is for the other services, the program and what the allocator wastes.
  static NodeTuning within(uint64_t memory_bytes);
};

/// Only the services that have found something, or are in doubt.
using StrandedByService = std::map<std::string, NodeData::Stranded>;

enum class NodeState : uint8_t {
  starting,
  rebuilding,  // its disk was lost or damaged: serves what others have, and fetches its replicas of every service
  serving,
  draining,  // serves no new clients
  drained,   // serves no clients and leads nothing: may be stopped
  left,      // it is no member any more: serves no clients
  full,      // its disk is full: answers reads, refuses writes, votes no more, and fails once there is room again
  failed,    // its disk failed: the node must be destroyed and made anew
};
const char* to_string(NodeState state);

class Node {
 public:
  Node(NodeConfig config, NodePorts ports, NodeTuning tuning, Log log);
  Node(const Node&) = delete;
  ~Node();

  /// Opens the storage, joins the cluster and begins to serve. Completes when clients are served. Damage to the storage
  /// is set aside and what was there comes from the other replicas. Errors: already_exists (a port is in use), io,
  /// no_space, closed where the node fails meanwhile, and invalid_argument where its log is lost and no other node
  /// has one. After an error only destroy it.
  Task<Status> start();
  /// Before stop(), where there is time for it. If a majority of the members stays, it hands primaries and leaders over
  /// to them. Then see UserPrograms::prepare_stop().
  Task<void> prepare_stop(Instant deadline);
  /// Ends cleanly: what is written becomes durable and the next start is quick.
  Task<void> stop();
  /// Completes when the node has failed and may be made anew, with the reason; never for one that goes on. A node whose
  /// disk is full fails when there is room.
  Task<Error> failed();

  NodeState state() const;
  /// For GET /readyz: empty if the node serves clients, and has had all its data at some time since it started.
  /// Otherwise the reason, which names no data.
  Task<std::string> why_unready();
  /// Whether it is `rebuilding`, and still answers no reads as a replica of tables.
  bool lacks_rows() const;
  const NodeConfig& config() const;
  ClusterState& cluster();
  const AccessState& access() const;
  const Audit& audit() const;
  MetadataService& metadata();
  Liveness& liveness();
  Rpc& rpc();
  raft::Host& raft_host();
  ShardService& shard_service();
  Backups& backups();
  Rescue& rescue();
  /// See Takeover::plan.
  Task<Result<TakeoverPlan>> plan_takeover();
  Takeover& takeover();
  Authenticator& authenticator();
  HttpGuard& http_guard();
  Neighbours& neighbours();
  /// Of the services that are on at this node.
  std::vector<ServiceRoute> service_routes();
  /// Service::prepare_growth of each.
  Task<Status> prepare_growth(uint64_t room_bytes, Instant deadline);
  /// By service: what its replicas hold that differs, in words.
  Task<std::vector<std::pair<std::string, std::string>>> verify_services(Instant deadline);
  Health health() const;
  /// Lost data, lost majorities and missing replicas. Reads none of the data.
  Task<std::vector<Problem>> find_problems(Instant deadline);
  /// NodeData::stranded_without of each service, in a thorough search.
  Task<StrandedByService> find_stranded(std::set<NodeId> nodes, Instant deadline);
  /// What a quick search finds stranded on the members that are down.
  Task<std::vector<Problem>> find_unreadable(Instant deadline);
  struct Checkup {
    std::vector<Problem> problems;  // of find_problems()
    Clearance clearance;
    std::string outage;  // names the data that has no majority without the subject, even if all others are up
  };
  /// Asks every member. The clearance says which machines may be stopped, but whether one may be wiped only for that of
  /// `subject`, which may be none. A member that does not answer in time is an obstacle.
  Task<Checkup> check_up(NodeId subject, Instant deadline);
  NodeVerdict verdict() const;
  const VerdictWatch& verdict_watch() const;
  /// A sentence for each node that is sick, from what this one knows.
  std::vector<std::string> describe_sick_nodes() const;
  /// The same as warnings, with the other ends of all broken links.
  Task<std::vector<Problem>> find_sick_nodes();
  /// What the loss of any one machine, rack or datacenter would lose or stop, and what mends that.
  std::vector<Problem> find_loss_risks() const;
  /// The groups that are hot, in words. Their hottest keys are named only where no login is required.
  Task<std::vector<Problem>> find_hot_groups(Instant deadline);
  /// The answer to GET /busiest. Keys are named likewise.
  Task<boost::json::object> find_busiest(Instant deadline);
  /// Users' programs that keep failing, as warnings.
  Task<std::vector<Problem>> find_failing_programs(Instant deadline);
  /// Has the groups and shards that only an operator can help go on from their best survivors, and adds them to
  /// `named`, also before an error. Without `lose_data` it only names them. Errors: those of GroupRepair::recover.
  Task<Status> recover(bool lose_data, std::vector<Problem>& named, Instant deadline);
  /// Ends the reports of all that Losses has recorded, and see NodeData::accept_losses.
  Task<Status> accept_losses(Instant deadline);
  /// Gets ready to be stopped: finishes what clients asked, sends them elsewhere, hands leadership over and flushes the
  /// store. state() and status_json() tell how far it is. Unless `force`, it first waits for its clearance, and until
  /// all other nodes have been up for some seconds for everybody, or gives up. Errors: invalid_argument where it does
  /// not serve.
  Status begin_drain(bool force);
  /// Errors: invalid_argument if a decommission would leave data behind on the machine, or if the machine cannot tell.
  Task<Status> check_nothing_stays_on(NodeId machine, Instant deadline);
  /// Cuts the node off from all other nodes, or heals that; clients still reach it. Only where `asterism up` runs it.
  void isolate(bool isolated);
  /// The same, or a delay, for a time. Only for a real node on loopback.
  void set_fault(const LinkFault& fault, Duration lasting);
  /// See Member::is_cut_from_other_side.
  bool is_cut_from_other_side() const;
  /// For GET /status: the stretch and the homes.
  boost::json::object datacenters() const;
  /// What it did in the last moments and what it holds, for people.
  boost::json::object load() const;
  /// By service: the cluster's groups that have no leader, and its shards without a majority of replicas up.
  boost::json::object leaderless() const;
  /// By service: what it holds in the cluster. A service that does not answer in time is left out.
  Task<boost::json::object> holdings(Instant deadline);

  /// Has nodes come and leave in one change, which is over when cluster().change() is. Joiners get their tokens here,
  /// unless they replace a node. Errors: those of the commands of ClusterState; invalid_argument where a node that is
  /// replaced or leaves as dead is up, or has the only copy of some data and that may not be lost.
  Task<Status> change_members(MemberRequest request, Instant deadline);
  /// Lets the change under way go on without a node that is down. Errors: likewise.
  Task<Status> give_up(NodeId node, Instant deadline, bool lose_data);
  /// Turns the change of that node back. Other machines that join in the same change go on.
  Task<Status> cancel_change(NodeId node, Instant deadline);
  /// How even the nodes are by what they store and do, and what steps would make of them.
  Task<BalanceOutlook> balance(Instant deadline);
  /// Begins the first of these steps; it is over when cluster().change() is. Errors: not_found where there is none;
  /// those of the commands of ClusterState.
  Task<Status> rebalance(Instant deadline);
  /// Gives a member other tokens: what a step is.
  Task<Status> move_tokens(NodeId node, std::vector<int64_t> tokens, Instant deadline);
  /// Changes a setting of the cluster. Errors: those of ClusterSettings::set.
  Task<Status> set(std::string name, std::string value, Instant deadline);
  /// For GET /status.
  std::string status_json();
  /// For GET /metrics.
  void report(MetricsPage& page) const;
  /// More lines for it, from other nodes and the disk. Takes a second at most, and leaves out what is late.
  Task<std::string> cluster_metrics();

 private:
  struct Parts;
  Task<Status> start_all();
  std::unique_ptr<Parts> parts_;
};

}  // namespace asterism
