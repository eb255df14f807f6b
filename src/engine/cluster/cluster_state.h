// What the metadata log says of the cluster itself: nodes, ring, shards.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/defects.h"
#include "engine/cluster/group_map.h"
#include "engine/cluster/metadata_log.h"
#include "engine/cluster/replay.h"
#include "engine/cluster/ring.h"
#include "engine/cluster/settings.h"
#include "engine/ports/network.h"

namespace asterism {

namespace meta {
class ClusterCommand;
}

struct NodeInfo {
  NodeId id;
  std::string name;
  std::string host;
  uint16_t rpc_port = 0;
  std::map<std::string, uint16_t> endpoints;  // protocol → port
  NodePlace place;
  Bytes host_id;  // 16 bytes
  std::vector<int64_t> tokens;
  std::map<std::string, Address> advertised{};  // by protocol, where that is not its host and port; may be names

  Address rpc_address() const { return {host, rpc_port}; }
  uint16_t port(const std::string& protocol) const {
    auto it = endpoints.find(protocol);
    return it == endpoints.end() ? 0 : it->second;
  }
  /// Where clients are told to reach it. Its port is 0 where it does not serve the protocol.
  Address client_address(const std::string& protocol) const {
    auto it = advertised.find(protocol);
    return it == advertised.end() || port(protocol) == 0 ? Address{host, port(protocol)} : it->second;
  }
};

/// The unit of placement.
///
/// A shard moves in two phases, each begun and ended by a command of the metadata log that raises the epoch
/// (docs/internals/members-and-balance.md). Copying: writes must reach their level among `replicas` and among
/// `target`, reads ask `replicas`. Settling: reads must reach theirs among both too. Then `target` takes over.
struct Shard {
  ShardId id;
  std::string scope;  // what it is a part of, in the terms of its service: a keyspace
  TokenRange range;
  std::vector<NodeId> replicas;
  Epoch epoch;
  std::vector<NodeId> target{};     // the replicas that it shall have; empty where it does not move
  std::vector<NodeId> caught_up{};  // of the movers, in this phase
  bool settling = false;
  std::vector<NodeId> former{};     // replicas that it moved away from: they may still store its rows
  std::vector<NodeId> stand_ins{};  // all of the target that lives, after a give-up or where replicas are dropped

  bool has_replica(NodeId node) const;
  bool moving() const { return !target.empty(); }
  /// Takes writes: a replica, or one that it shall have.
  bool holds(NodeId node) const;
  /// Answers reads.
  bool answers(NodeId node) const;
  /// All nodes that hold it, each once, replicas first.
  std::vector<NodeId> holders() const;
  /// Nodes that must compare data with the replicas before the phase ends: the new replicas, or one that stays,
  /// or the stand-ins.
  std::vector<NodeId> movers() const;
};

/// The nodes that shall come and leave together.
struct MemberRequest {
  struct Joiner {
    NodeInfo node;
    NodeId replaces{};  // a dead member, whose tokens it takes; 0: it has its own
  };
  std::vector<Joiner> comes{};
  std::vector<NodeId> leaves{};  // besides those that are replaced
  /// Those that leave do not answer: their shards come from the replicas that stay. Always so where nodes come.
  bool dead = false;
  /// For Node::change_members: it goes on even if only the dead nodes had some data.
  bool lose_data = false;
};

/// The one change of members, or of their tokens, that may be under way at a time. More nodes can enter a change in
/// which nodes only come.
struct MemberChange {
  std::map<NodeId, NodeInfo> comes;  // not in nodes() yet
  std::set<NodeId> leaves;           // still in nodes()
  bool cancelled = false;            // shards move back
  bool ready = false;                // all nodes that are asked have said that they may come or go
  uint64_t shards = 0;               // that had to move when it began
  uint64_t began = 0;                // index in the metadata log
  bool dead = false;                 // those that only leave do not answer, and are not asked for anything
  NodeId moves;                      // a member that gets other tokens, while no node joins or leaves; 0: none
  std::vector<int64_t> tokens{};     // which it shall have
  std::set<NodeId> given_up{};       // nodes that an operator has declared dead
  bool loses_data = false;           // it goes on even if only dead nodes had some data
  bool late_votes = false;           // the nodes that come copy groups, and get their votes in them as members
  std::set<NodeId> said_ready{};     // while not all have
  std::set<NodeId> withdrawn{};      // of `comes`: their joins are cancelled, while those of the others go on

  bool replaces() const { return !comes.empty() && !leaves.empty(); }
  /// Whether no replica has to be compared with the nodes that leave.
  bool leavers_are_dead() const { return dead || replaces(); }
  bool is_dead(NodeId node) const { return (leavers_are_dead() && leaves.contains(node)) || given_up.contains(node); }
  /// Whether the node is on its way to become a member; and to be none.
  bool joins(NodeId node) const { return !cancelled && comes.contains(node) && !withdrawn.contains(node); }
  bool departs(NodeId node) const { return !cancelled && leaves.contains(node); }
  /// Whether the change waits for the node to say that it may come or go.
  bool asks(NodeId node) const;
  /// Whether the node is one of those that it is named by: they come, or else leave, or else get other tokens.
  bool concerns(NodeId node) const;
  /// The first of them.
  NodeId subject() const { return !comes.empty() ? comes.begin()->first : !leaves.empty() ? *leaves.begin() : moves; }
};

/// A cluster of more nodes is large: its nodes ping only neighbours, and most get the metadata from other nodes.
inline constexpr size_t small_cluster_nodes = 12;

/// Section "cluster" of the metadata log. Deterministic; read freely by everybody on the core.
class ClusterState final : public MetadataSection {
 public:
  static constexpr const char* section_name = "cluster";

  ClusterState() = default;
  ClusterState(ClusterState&&) = default;
  ClusterState& operator=(ClusterState&&) = default;

  Result<Bytes> apply(uint64_t index, BytesView command) override;
  Bytes snapshot() const override;
  Status restore(BytesView snapshot) override;

  /// The members, as clients see them: one that comes is not among them yet, one that leaves still is.
  const std::map<NodeId, NodeInfo>& nodes() const { return nodes_; }
  /// The members and the nodes that come, which lead groups before they are members.
  std::vector<const NodeInfo*> nodes_and_joiners() const;
  /// The witness of a stretched cluster, or null. It is in neither list above, so no service knows of it.
  const NodeInfo* witness() const { return witness_ ? &*witness_ : nullptr; }
  /// The members, the nodes that come, and the witness.
  std::vector<const NodeInfo*> all_nodes() const;
  const Stretch& stretch() const { return groups_.stretch(); }
  /// Whether the node stands on a side that is out.
  bool is_out(NodeId id) const;
  /// One of all_nodes().
  const NodeInfo* node(NodeId id) const;
  /// The members and joiners on that node's machine, ascending; none where it is unknown.
  std::vector<NodeId> nodes_of_machine(NodeId id) const;
  /// Differs after nodes have come, gone or changed, and after the level has risen; not for a joiner's ports for
  /// clients. Only of meaning in this process.
  uint64_t members_version() const { return members_version_; }
  /// See small_cluster_nodes. Joiners count.
  bool is_large() const;
  /// For people; "node 7" where it is unknown.
  std::string name_of(NodeId id) const;
  /// That of the node's machine, which commands take.
  std::string machine_name(NodeId id) const;
  const std::optional<MemberChange>& change() const { return change_; }
  const ClusterSettings& settings() const { return settings_; }
  /// The feature level that is active.
  FeatureLevel level() const { return level_; }
  /// What this node supports; before anything is applied.
  void set_supported_level(FeatureLevel level) { supported_level_ = level; }
  /// Errors: unsupported where the active level is beyond that: then nothing that follows may be applied here.
  Status check_level() const;
  /// Errors: unsupported where that level is not active yet.
  Status check_active(FeatureLevel level) const;
  /// Shards that still have to move.
  size_t moving() const;
  /// Without the groups. Shards also move without a change of members, after replace_shards().
  size_t moving_shards() const;
  /// Whether members change or shards move.
  bool is_changing() const { return change_ || moving_shards() > 0; }
  using NodeTest = std::function<bool(NodeId)>;
  /// Whether the replicas that are `asked` have every write that a quorum of the shard acknowledged. In each datacenter
  /// that takes a majority or, if a replica there is `dead`, half of them.
  bool has_all_writes(const Shard& shard, const NodeTest& asked, const NodeTest& dead) const;
  /// The same for the dead nodes of a change. If it loses data, all replicas that are not dead are enough too.
  bool may_move(const Shard& shard, const MemberChange& change, const NodeTest& asked) const;
  /// Whether a shard's rows, or a part of them, have been with the node.
  bool has_had_rows(NodeId node) const;
  /// The nodes that would get shards back if the change were cancelled.
  std::set<NodeId> needed_to_cancel() const;
  /// Whether that node was a member, or was to be one, and is not any more.
  bool removed(NodeId id) const { return removed_.contains(id); }
  const std::set<NodeId>& removed_nodes() const { return removed_; }
  /// An id that no node had yet.
  NodeId next_node() const;
  const Ring& ring() const { return ring_; }
  /// The ring as it will be when the change is over.
  Ring target_ring() const;
  const std::map<ShardId, Shard>& shards() const { return shards_; }
  /// The shards that a node holds or has left, ascending. Quick when it is asked again for the same node. The list is
  /// valid until the next command, or the next call.
  const std::vector<ShardId>& shards_near(NodeId node) const;
  const Shard* shard(ShardId id) const;
  /// Whether the shard has been at that epoch here, or is beyond it, or gone.
  bool has_reached(ShardId id, Epoch epoch) const;
  /// The shard of `scope` that holds `token`; null where the scope has no shards.
  const Shard* find(const std::string& scope, int64_t token) const;
  /// The shards of a scope, ascending by range.to.
  std::vector<const Shard*> shards_of(const std::string& scope) const;

  /// The consensus groups of services.
  const GroupMap& groups() const { return groups_; }
  /// Whether an operator may choose these replicas for a group: members that stay, each once. Errors: invalid_argument.
  Status check_assignment(const std::vector<NodeId>& replicas) const;
  /// Errors: already_exists while a node joins or leaves.
  Status check_may_reassign() const;
  /// Errors: already_exists during a change that no further node can enter.
  Status check_may_join() const;

  /// The replicas that a scope's own strategy wants for a token on a ring. Set once, before anything is applied, by the
  /// section that makes shards.
  using Placement = std::function<std::vector<NodeId>(const std::string& scope, int64_t token, const Ring& ring)>;
  void set_placement(Placement placement) { placement_ = std::move(placement); }
  void plant(Defects defects) { defects_ = defects; }

  // For other sections while they apply a command.

  /// One leaderless shard per range of the ring.
  void create_shards(const std::string& scope);
  void drop_shards(const std::string& scope);
  /// Moves every shard of a scope to the replicas that its strategy wants now. A move does not wait for the `abandoned`
  /// nodes, unless the shard has no other replica. Not while members change.
  void replace_shards(const std::string& scope, const std::vector<NodeId>& abandoned = {});

  /// Groups with the numbers from `first` on, each with so many replicas where there are members for them. `index` is
  /// that of the command that is applied, and `down` is its Member::down_for_placement(). Returns their ids.
  std::vector<ShardId> create_groups(const std::string& scope, uint32_t first, uint32_t count, uint32_t copies,
                                     uint64_t index, const std::vector<NodeId>& down = {});
  /// Likewise, one for each list of replicas that check_assignment() has accepted.
  std::vector<ShardId> create_assigned_groups(const std::string& scope, uint32_t first,
                                              const std::vector<std::vector<NodeId>>& replicas, uint64_t index);
  /// See GroupMap::reassign. Only after check_assignment() and check_may_reassign().
  void reassign_group(ShardId id, std::vector<NodeId> replicas);
  /// See GroupMap::raise_copies. Only after check_may_reassign().
  void raise_group_copies(const std::set<std::string>& scopes, uint32_t copies);
  /// See GroupMap::keep_copies.
  void keep_group_copies(const std::set<std::string>& scopes) { groups_.keep_copies(scopes); }
  void drop_groups(const std::string& scope);
  /// Begins a change in which these nodes leave as dead ones, whatever data goes with them and however few replicas
  /// are left. It takes the place of the change under way, of which only the joins of living nodes go on. `index` is
  /// that of the command that is applied. Errors: invalid_argument where no member would stay, or a machine would lose
  /// only its first node.
  Status expel(uint64_t index, const std::set<NodeId>& gone);

  // Encoded commands for MetadataLog::propose. Outcomes: already_exists (another change is under way, or the node is
  // known), not_found, invalid_argument.
  static Bytes bootstrap_command(const std::vector<NodeInfo>& founders, uint32_t tokens_per_node,
                                 bool stretched = false);
  static Bytes update_node_command(const NodeInfo& node);
  /// A joiner brings tokens that no node has, or takes those of the node that it replaces. A machine's first node
  /// leaves only with its others.
  static Bytes change_members_command(const MemberRequest& request);
  /// A member gets these tokens instead of those that it has `now`. Refused where it has others meanwhile.
  static Bytes move_tokens_command(NodeId node, const std::vector<int64_t>& now, const std::vector<int64_t>& tokens);
  /// A mover has compared itself with what it has to in the shards' present phase.
  static Bytes caught_up_command(NodeId node, const std::vector<std::pair<ShardId, Epoch>>& shards);
  static Bytes ready_command(NodeId node);
  /// Of a change in which several machines only join, that of this node alone is withdrawn.
  static Bytes cancel_command(NodeId node);
  /// The change under way no longer waits for the data of this node. With `lose_data` only the death of the node
  /// that comes cancels it.
  static Bytes give_up_command(NodeId node, bool lose_data);
  /// A node leads these groups, each since a term.
  static Bytes led_command(NodeId node, const std::vector<std::pair<ShardId, uint64_t>>& groups);
  /// The voters of these groups are their targets, as they were at an epoch.
  static Bytes moved_command(const std::vector<std::pair<ShardId, Epoch>>& groups);
  /// Refused during a change of members.
  static Bytes place_groups_command(const std::vector<GroupPlacement>& placements);
  /// The targets of these groups have caught up. Only during a change with MemberChange::late_votes.
  static Bytes copied_command(const std::vector<std::pair<ShardId, Epoch>>& groups);
  /// Only where every member supports that level.
  static Bytes raise_level_command(FeatureLevel level);
  /// Errors: those of ClusterSettings::set.
  static Bytes set_command(const std::string& name, const std::string& value);
  /// Errors: already_exists where the phase has changed since; invalid_argument saying why the step is not possible.
  static Bytes stretch_command(const StretchStep& step);
  /// `key`: see GroupMap::home_key. Errors: invalid_argument; already_exists during a change of members.
  static Bytes home_command(const std::string& key, const Home& home);

 private:
  // cluster_state_datacenters.cc
  Status take_stretch_step(uint64_t index, const StretchStep& step);
  Result<std::vector<std::string>> find_sides() const;
  Status begin_stretch(uint64_t index, Stretch::Phase phase);
  Status end_stretch();
  Status take_side_out(uint64_t index, const StretchStep& step);
  Status set_home(const std::string& key, Home home);
  bool concerns_witness(const MemberRequest& request) const;
  Status change_witness(uint64_t index, MemberRequest request);
  void drop_witness();
  Status check_sides(const MemberChange& change) const;
  NodePlaces places_with_joiners() const;

  Result<Bytes> bootstrap(uint64_t index, const meta::ClusterCommand& command);
  Result<Bytes> update_node(NodeInfo update);
  Status change_members(uint64_t index, MemberRequest request);
  Status plan_joiner(MemberRequest::Joiner joiner, MemberChange& change, std::set<int64_t>& tokens) const;
  Status check_machines(const MemberChange& change) const;
  Status check_enough_stay(const MemberChange& change) const;
  Ring ring_after(const MemberChange& change) const;
  bool withdraw(NodeId node);
  void note_ready(NodeId node);
  void update_ready();
  Status move_tokens(uint64_t index, NodeId node, std::vector<int64_t> now, std::vector<int64_t> tokens);
  Status cancel_change(NodeId node);
  void turn_back();
  Status give_up(NodeId node, bool lose_data);
  Status note_groups(const meta::ClusterCommand& command);
  Status place_groups(const meta::ClusterCommand& command);
  void note_caught_up(ShardId id, Epoch epoch, NodeId node);
  Status check_no_change() const;
  void begin_moves(uint64_t index, const std::vector<NodeId>& newcomers = {},
                   GroupMap::Moves moves = GroupMap::Moves::replanned);
  void raise_epoch(Shard& shard) const;
  void split_at(int64_t token);
  void aim(Shard& shard, std::vector<NodeId> replicas);
  void move_to_replication(Shard& shard, std::vector<NodeId> replicas, const std::vector<NodeId>& abandoned);
  GroupMap::Members future_members() const;
  void pass_over_dead();
  void switch_over(Shard& shard);
  void finish_if_done();
  void merge_shards();
  void spread_groups();
  MemberRules rules() const;
  void add_node(NodeInfo node);
  void add_shard(const std::string& scope, TokenRange range, std::vector<NodeId> replicas);
  void insert_shard(Shard shard);

  std::map<NodeId, NodeInfo> nodes_;
  std::optional<NodeInfo> witness_;
  Ring ring_;
  std::map<ShardId, Shard> shards_;
  std::map<std::string, std::map<int64_t, Shard*>> by_scope_;  // by range.to, those of shards_
  uint64_t next_shard_ = 1;                                    // also names groups
  GroupMap groups_;
  std::optional<MemberChange> change_;
  std::set<NodeId> removed_;
  ClusterSettings settings_;
  FeatureLevel level_ = cluster_replay::initial_level, supported_level_ = newest_feature_level;
  uint64_t members_version_ = 0;
  /// What is costly to find among the shards. Cleared when they are placed anew.
  struct Derived {
    std::optional<size_t> moving;
    NodeId node;
    std::vector<ShardId> near;  // of that node
  };
  mutable Derived derived_;
  Placement placement_;
  Defects defects_;
};

}  // namespace asterism
