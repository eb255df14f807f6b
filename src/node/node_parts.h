// What a Node is made of. Internal to this folder.
#pragma once

#include <map>
#include <memory>
#include <optional>

#include <boost/json.hpp>

#include "engine/cluster/faulty_network.h"
#include "engine/cluster/peer_directory.h"
#include "engine/cluster/rescue.h"
#include "engine/cluster/stretch_keeper.h"
#include "engine/cluster/takeover.h"
#include "engine/storage/marks.h"
#include "front/service/neighbours.h"
#include "front/service/node_data.h"
#include "front/service/service.h"
#include "front/shards/shard_store.h"
#include "node/backups.h"
#include "node/folder_size.h"
#include "node/http_face.h"
#include "node/large_turns.h"
#include "node/metered_ports.h"
#include "node/node.h"
#include "node/traffic_window.h"

namespace asterism {

inline constexpr Duration node_poll = 10ms;

/// Files that say what this node lost. Made before damage is set aside, removed when it is made good.
inline constexpr const char* damaged_mark = "damaged";        // files of the store, found by reading
inline constexpr const char* recovering_mark = "recovering";  // votes and entries of Raft groups
inline constexpr const char* refilling_mark = "refilling";    // all else; it follows rebuilding_mark

/// There is one for each feature level that this node has seen active, so that an older version need not join to be
/// refused.
inline std::string level_mark(FeatureLevel level) { return fmt::format("feature_level_{}", level); }

/// The first service is the one of shards.
inline const ServiceDescriptor& shard_descriptor() { return all_services().front(); }

/// The event loop's account of one of all_services().
inline LoopAccount account_of(const ServiceDescriptor& service) {
  return static_cast<LoopAccount>(&service - all_services().data() + 1);
}

enum class DrainPhase : uint8_t { none, waiting, draining, drained };

/// In the order in which they are made; destroyed from the end, tasks first.
struct Node::Parts {
  NodeConfig config;
  NodePorts ports;
  NodeTuning tuning;
  Log log;
  Instant started;
  bool serving = false, full = false;
  bool lacks_rows = false, refilling = false;  // as rebuilding_mark and refilling_mark say
  std::vector<std::string> unserved;           // for each port that could not be opened, whose it is and why
  bool was_complete = false;                   // see Node::why_unready()
  bool log_lost = false;
  bool had_distant_peers = false;
  bool must_reopen = false;    // the start has found that the log is lost
  bool hole_accepted = false;  // the store was set aside because it lacks what the log let go
  std::optional<Error> failure;
  Event failed;
  DrainPhase drain_phase = DrainPhase::none;
  std::optional<std::string> drain_error;  // why the latest attempt was given up
  std::string drain_waits_for;
  bool drain_is_forced = false;     // a later command can force a drain that waits
  bool is_asking_to_drain = false;  // of two nodes that ask at once, neither gets its clearance
  Instant steady_since;             // when a node went up or down for this one, the latest time

  LatencyHistogram loop_lag;
  std::map<std::pair<LoopAccount, std::string>, uint64_t> holds;  // of the loop, by account and operation
  std::map<std::string_view, MeteredPorts> meters;                // by service
  std::unique_ptr<FaultyNetwork> faulty_network;                  // in a local cluster, between rpc and the network
  std::unique_ptr<PeerDirectory> directory;  // see NodeTuning::follows_addresses; between rpc and all of those
  std::unique_ptr<ShardStore> store;
  std::unique_ptr<Member> member;
  AccessState access;
  std::unique_ptr<Losses> losses;
  std::unique_ptr<Rescue> rescue;
  std::unique_ptr<Takeover> takeover;
  std::unique_ptr<Authenticator> authenticator;
  std::unique_ptr<HttpGuard> http_guard;
  LargeRequests large_requests{ports.executor, tuning.memory_bytes / 32};
  std::optional<LargeTurns> large_turns;
  Neighbours neighbours;
  std::map<std::string_view, TrafficWindow> traffic_windows;  // by service
  std::map<std::string, std::unique_ptr<Service>, std::less<>> services;
  ShardService* shard_service = nullptr;  // one of them
  std::unique_ptr<Backups> backups;
  std::unique_ptr<HttpFace> http;
  bool balance_cancelled = false;  // a step was, since the balancer looked
  std::string cluster_metrics;
  Instant cluster_metrics_until;
  FolderSize data_size{ports.executor, ports.disk};
  TaskGroup tasks;

  Parts(NodeConfig of, NodePorts with, NodeTuning how, Log to)
      : config(std::move(of)),
        ports(with),
        tuning(how),
        log(std::move(to)),
        started(with.executor.now()),
        tasks(with.executor) {}
  ~Parts();

  Task<Status> open_storage();
  bool is_open() const { return member && member->is_open(); }
  void close_storage();
  MemberSetup member_setup() const;
  Task<Status> open_once(bool& retry);
  Task<Status> set_aside(std::string folder, const Error& why);
  Task<Status> set_aside_marked(const Error& why);
  Task<void> forget_recovery();
  void make_parts();
  void make_services();
  ServiceContext context_for(const ServiceDescriptor& service);
  void make_backups();
  Status listen_for_shards();
  void listen_for_services(NodeInfo& own);
  Task<bool> may_leave();
  boost::json::object load_object();
  std::vector<const ServiceDescriptor*> services_on() const;
  Traffic traffic_of(const ServiceDescriptor& service) const;
  using TrafficVisitor = std::function<void(std::string_view service, TrafficWindow&, const Traffic&)>;
  /// Each service that is on, and then all of them together.
  void visit_traffic(const TrafficVisitor& visit);
  Task<void> sample_traffic();
  void add_traffic(boost::json::object& to);
  boost::json::object history_object();
  std::map<std::string, uint64_t> count_leaderless() const;
  void report_services(MetricsPage& page) const;
  void report_sickness(MetricsPage& page) const;
  ChargedTo charge(const ServiceDescriptor& service) const { return {ports.executor.meter(), account_of(service)}; }
  void note_hold(const LoopMeter::Timed& hold);
  boost::json::array slow_requests() const;
  bool is_lone_founder() const { return !config.joined && config.seeds.size() == 1; }
  Task<void> record_divergences();
  Task<Status> mark_log_end();
  Task<void> keep_marking_log_end();
  Error lost_log_error() const;
  Task<Status> wait_for_caller();
  Task<Status> give_log_up(Error why);
  Task<Status> check_empty_log();
  Task<Status> mark_log_lost(bool has_leftovers);
  Task<Status> skip_needless_rebuild();
  Task<Status> join();
  Task<void> found_superuser();
  Task<void> require_grants();
  Task<Result<std::map<std::string, Grants>>> grants_for_stored_uses(Instant deadline);
  Task<void> rebuild();
  Task<void> refill();
  bool is_rebuilding() const { return lacks_rows || refilling; }
  void handle_clearance();
  Obstacle lack_of(NodeId node, std::string service, std::string_view words, bool lasts = false) const;
  Obstacle only_copy_on(NodeId node, std::string service, std::string_view things, bool lasts) const;
  Obstacle unknown_only_copies(NodeId node) const;
  std::vector<Obstacle> find_lagging_replicas() const;
  void visit_replica_sets(const Health& names,
                          const std::function<void(const std::string&, const std::vector<NodeId>&)>& visit) const;
  std::vector<Obstacle> find_sole_replicas(NodeId machine) const;
  std::string describe_outage(NodeId machine) const;
  Task<std::vector<Obstacle>> find_own_lacks(Instant deadline);
  Task<std::vector<Obstacle>> find_own_only_copies(NodeData::Effort effort, Instant deadline);
  Task<Result<std::vector<Obstacle>>> find_own_immovable_copies();
  Task<std::vector<Obstacle>> find_own_obstacles(NodeData::Effort effort, Instant deadline);
  Task<std::vector<Obstacle>> ask_obstacles(NodeId node, bool is_subject, Instant deadline);
  Task<Clearance> survey_obstacles(NodeId subject, Instant deadline);
  std::string_view advice_for_more_replicas(const std::string& service) const;
  /// Such as the group of a node's local queues: its service says what a loss of the node would cost.
  bool belongs_to_node(const GroupInfo& group, const Health& names) const;
  Task<void> record_losses();
  /// Keyspaces whose rebuilding waits for an operator, and the nodes that must give their rows up.
  struct StuckRows {
    std::vector<Problem> problems;
    std::set<NodeId> nodes;
  };
  Task<StuckRows> find_stuck_rows();
  Health health() const;
  Task<void> watch_majorities();
  Task<bool> services_have_all_copies();
  std::vector<Problem> find_stretch_warnings() const;
  std::vector<std::string> names_of_machines(const std::set<NodeId>& nodes) const;
  Task<StrandedByService> find_stranded(std::set<NodeId> nodes, NodeData::Effort effort, Instant deadline);
  Task<Status> check_nothing_is_lost(std::set<NodeId> nodes, Instant deadline);
  Task<Result<bool>> check_dead(std::set<NodeId> nodes, const char* action, bool lose_data, Instant deadline);
  Task<Status> change_members(Bytes command, NodeId lost, Instant deadline);
  Task<void> choose_tokens(MemberRequest& request);
  Status check_cancel() const;
  Task<void> send_clients_away();
  FeatureLevel supported_level() const { return std::min(config.most_feature_level, tuning.feature_level); }
  Task<Status> check_level_marks();
  Task<Status> refuse_lacking_services();
  Task<void> mark_levels();
  Task<void> tend_balance();
  Task<void> tend_group_balance();
  bool may_balance() const;
  Task<BalanceOutlook> look_at_balance(size_t most_steps, Instant deadline);
  Task<Status> move_tokens(NodeId node, std::vector<int64_t> tokens, Instant deadline);
  Task<Status> turn_rebalance_back(Instant deadline);
  Task<bool> is_down(NodeId node);
  Task<void> serve_clients();
  void handle_departures();
  Duration steady_for() const;
  struct Unsteady {
    std::string name;  // "": there is none
    bool down = false;
  };
  Task<Unsteady> find_unsteady();
  Task<std::vector<Obstacle>> ask_to_drain(Node& node);
  Task<Status> wait_for_clearance(Node& node);
  Task<void> tell_departure(uint8_t what);
  Task<void> tell_serving();
  Task<void> hand_programs_over(Duration patience);
  Task<void> hand_leaders_over(Duration patience);
  Task<void> drain(Node& node);
  Task<bool> majority_stays();
  Task<Status> hand_over_before_stop();
  NodeState state() const;
  std::optional<Error> find_failure() const;
  Task<void> watch_for_failure();
  Task<void> wait_for_room();
};

}  // namespace asterism
