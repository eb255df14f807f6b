// One member of a cluster: the engine that a node, each of its services and each test stand on.
#pragma once

#include "engine/cluster/group_client.h"
#include "engine/cluster/group_keeper.h"
#include "engine/cluster/group_verifier.h"
#include "engine/cluster/liveness.h"
#include "engine/group/local_groups.h"
#include "engine/storage/log_files.h"

namespace asterism {

class ClockWatch;
class Founding;
class GroupRepair;
class VerdictWatch;
class WriteAheadLog;
struct MemberSetup;

/// How long a member waits for a leader of the metadata log before it goes on with what it knows.
inline constexpr Duration metadata_patience = 3s;

/// All must outlive the member.
struct MemberPorts {
  Executor& executor;
  Random& random;
  Network& network;  // to the other members
  Disk& disk;
  const Clock& clock = executor.clock();
};

struct MemberOptions {
  NodeId self{};
  std::string cluster_name{};
  /// Used if this member founds the cluster.
  uint32_t tokens_per_node = 16;
  FeatureLevel supported_level = newest_feature_level;
  Defects defects{};
  Log log{};
  /// The services that this program was built without. The member fails where the metadata has data of one.
  std::vector<std::string_view> lacking_services{};
};

/// The nodes that a member knows before it has read the metadata. Their addresses outrank those in the metadata: they
/// may have been edited while all nodes were down.
struct Seeds {
  /// In order of their ids, the member itself included, with the endpoints that it serves. Without tokens and host ids.
  std::vector<NodeInfo> nodes;
  /// The cluster is, or was, founded by exactly these nodes. Otherwise the member was added to it later.
  bool founders = true;
  /// They found it as a stretched cluster.
  bool stretched = false;

  /// They all are members of the metadata log's Raft group at first.
  static constexpr size_t founders_max = 64;

  /// Of the metadata log. Empty for a member that was added: it learns it from the leader.
  raft::Configuration first_configuration() const;
};

/// Used by one core, in this order: open(); register metadata sections, RPC handlers and the machines of groups;
/// start(); join(); and stop() before anything that was registered is destroyed. After an error only stop() it.
class Member {
 public:
  static constexpr const char* wal_folder = "wal";
  /// With this mark (engine/storage/marks.h) open() sets the state store aside.
  static constexpr const char* damaged_state_mark = "damaged-state";
  /// A member with this mark has had distant peers, and must start with raft::pace_max.
  static constexpr const char* distant_peers_mark = "distant-peers";
  /// Owners of records in the write-ahead log that are no Raft groups, each with the function that replays them.
  using OtherOwners = std::map<ShardId, std::function<Status(const Record&)>>;

  Member(MemberPorts ports, MemberSetup setup);
  Member(const Member&) = delete;
  ~Member();

  /// Opens the state store, and replays the write-ahead log. A damaged state store is set aside: its groups are copied
  /// from their other replicas. Errors: corrupt (the write-ahead log), io, no_space.
  Task<Status> open(OtherOwners others = {});
  /// Listens to other members, takes part in the metadata log, and founds the cluster if there is none. Errors:
  /// already_exists (the port is in use), corrupt.
  Status start(Seeds seeds);
  /// The two halves of start(). Between them a member whose log is empty finds out whether it may take part as it is.
  Status listen(Seeds seeds);
  Status take_part();
  /// Whether open() found no record of the metadata log.
  bool has_empty_log() const;
  /// See Founding::is_new. Never for a member that was added: it cannot tell, and recovers like one that lost its disk.
  Task<bool> is_new_founder(Duration least);
  /// Waits until the metadata names this member, and the feature level has reached the floor; then runs its groups and
  /// announces its endpoints. An error of `may_wait` ends the wait. Errors: not_found (it has left), invalid_argument
  /// (it is no member, or in another rack), unsupported (the cluster's feature level).
  Task<Status> join(std::function<Status()> may_wait = {});
  /// Closes the write-ahead log, so that the next start is quick. Optional, before stop().
  Task<Status> close();
  /// Cancels the member's tasks and all RPC handlers.
  void stop();

  /// Waits some seconds at most, since a new cluster reaches its level in a moment. Errors: those of
  /// ClusterState::check_active; unavailable until this node has heard from a metadata leader.
  Task<Status> wait_for_level(FeatureLevel level, std::optional<Instant> deadline = {});
  /// Why the member cannot go on: its disk has failed, the cluster's feature level is too high, or the cluster uses a
  /// service that this program lacks.
  std::optional<Error> failure() const;
  bool all_up() const;
  /// Whether no node of that datacenter answers.
  bool is_silent(const std::string& datacenter) const;
  /// Whether this node's side of a stretched cluster hears nothing of the other one, and may not go on without it.
  /// With the witness it can still see a majority of the nodes.
  bool is_cut_from_other_side() const;
  bool majority_is_up(const std::vector<NodeId>& replicas) const;
  /// 0 if this member knows no leader that is up, or if the group lacks a majority.
  NodeId live_leader(const GroupInfo& group) const;
  /// The members that are up, in the order of their ids.
  std::vector<NodeId> nodes_up() const;
  /// The same without this one.
  std::vector<NodeId> others_up() const;
  /// For a command that creates groups (ClusterState::create_groups).
  std::vector<NodeId> down_for_placement() const;

  /// 1, and up to 4 as the round trip to another datacenter grows (raft::Config::pace). Whoever has one batch in flight
  /// at a time fills the link with batches that are so many times as large.
  uint32_t pace() const;

  /// Whether the disk lacks room beside its reserve for a second copy of the state store, or for 1 GiB.
  bool lacks_disk_room();
  /// The limit for a record of the write-ahead log.
  uint64_t record_bytes_max() const;

  bool is_open() const { return wal_ != nullptr; }
  /// These exist once it is open.
  WriteAheadLog& wal() const { return *wal_; }
  StateStore& state() const { return *state_; }
  GroupClient& group_client() const { return *group_client_; }
  GroupVerifier& group_verifier() const { return *group_verifier_; }
  GroupRepair& group_repair() const { return *group_repair_; }

  const VerdictWatch& verdict_watch() const { return *verdict_watch_; }

  // Destroyed from the end: each part may use those before it.
  const MemberPorts ports;
  const MemberOptions options;
  Event left;      // it has been removed from the cluster
  WaitQueue news;  // the metadata has changed, or it has left
  Rpc rpc;

 private:
  const std::unique_ptr<const MemberSetup> setup_;
  std::unique_ptr<StateStore> state_;
  const std::unique_ptr<raft::Host> host_;

 public:
  raft::Host& host;                  // for the engine and the node
  group::LocalGroups& local_groups;  // the same, for services
  MetadataService metadata;
  ClusterState cluster;
  Liveness liveness;
  LogFiles log_files;
  GroupKeeper keeper;

 private:
  Task<Status> open_state();
  const NodeInfo* seed(NodeId node) const;
  void tell_host_of(NodeId node);
  Task<void> admit_messages();
  Task<void> campaign_early();
  Task<void> found_cluster();
  Status check_membership() const;
  Status check_metadata() const;
  void look_for_foreign_groups();
  Task<void> announce_address();
  Task<void> raise_level();
  Task<Status> wait_for_floor(const std::function<Status()>& may_wait);
  void follow_metadata();
  void leave();
  Task<void> tend_members();
  void tend_voters();
  Task<void> outvote_removed();
  void forget_peers();
  std::map<std::string, std::vector<NodeId>> peers_elsewhere() const;
  void follow_distance_if_any();
  Task<void> follow_distance();
  bool gone_for_good(NodeId node);

  std::unique_ptr<WriteAheadLog> wal_;
  std::unique_ptr<GroupClient> group_client_;
  std::unique_ptr<GroupVerifier> group_verifier_;
  std::unique_ptr<GroupRepair> group_repair_;
  std::unique_ptr<ClockWatch> clock_watch_;
  std::unique_ptr<VerdictWatch> verdict_watch_;
  std::unique_ptr<Founding> founding_;
  Event takes_part_;  // its first record is durable
  Seeds seeds_;
  std::string foreign_scope_;  // of a group whose service this program lacks
  bool follows_distance_ = false;
  uint64_t followed_version_ = 0;         // of the members
  std::map<NodeId, Instant> removed_at_;  // when this member learned of it
  TaskGroup tasks_;
};

/// For NodeInfo::host_id.
Bytes random_host_id(Random& random);

}  // namespace asterism
