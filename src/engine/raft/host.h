// Runs the Raft groups of one core: their clock, their disk, their messages.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <unordered_map>

#include "engine/base/defects.h"
#include "engine/base/log.h"
#include "engine/group/local_groups.h"
#include "engine/group/stored_map.h"
#include "engine/ports/random.h"
#include "engine/raft/group_log.h"
#include "engine/raft/raft.h"
#include "engine/runtime/one_shot.h"
#include "engine/runtime/task_group.h"
#include "engine/storage/write_ahead_log.h"

namespace asterism::raft {

using group::StateMachine, group::StoredMap;

struct HostOptions {
  NodeId self;
  Duration tick = 50ms;
  uint32_t election_ticks = 10;
  uint32_t heartbeat_ticks = 2;
  uint32_t quiesce_after_ticks = 40;
  /// See Config::pace. A group promises at this one when it starts, whatever set_pace() has said.
  uint32_t first_pace = 1;
  /// A snapshot is taken when the entries after the last one weigh more than this and more than the snapshot.
  uint64_t snapshot_after_bytes = 4 << 20;
  /// Of a stored map also when applying them has taken so long, which a start would take again.
  Duration snapshot_after_work = 1s;
  /// Those of all groups that keep their logs, about. Each may have its share of the groups that are awake, and half at
  /// most: every snapshot syncs the log, which holds up other writes.
  uint64_t entry_bytes_most = 32 << 20;
  /// Those of all groups with stored maps, about.
  uint64_t map_entry_bytes_most = 16 << 20;
  uint64_t snapshot_chunk_bytes = 256 << 10;
  /// Writes and bases are cut into records of this size.
  size_t record_bytes = GroupLog::record_bytes_wanted;
  /// A write of so many bytes goes to a kept log alone, and its record refers to it. That takes a sync of its own,
  /// which costs about as much as writing these bytes a second time.
  uint64_t referenced_bytes_min = 128 << 10;
  /// An append of so many bytes crosses a link once for all far neighbours: see forward_among().
  uint64_t forwarded_bytes_min = 4 << 10;
  /// Groups that start here have lost their disk: see Config::recovering.
  bool recovering = false;
  Defects defects;
};

/// Messages of all groups towards one node that became ready in one turn travel as one batch. One sync of the
/// write-ahead log serves every group that wrote. Quiet groups are not ticked. Used by one core.
class Host final : public group::LocalGroups {
 public:
  /// Hands a batch to the transport; it may be lost. Heartbeats and votes come in batches of their own, which should
  /// not wait behind the others.
  using Send = std::function<void(NodeId to, Buffers batch, bool are_heartbeats)>;

  Host(HostOptions options, Executor& executor, const Clock& clock, Random& random, Send send, Log log);
  ~Host();

  // Start-up, in this order: replay() for every record of the write-ahead log whose owner is a group, then start()
  // with the log, then add_group().

  /// Errors: corrupt.
  Status replay(const Record& record);
  void start(WriteAheadLog& wal);
  /// What this node knew of a group of which nothing was replayed: perhaps something, where the host is recovering;
  /// the same where no other node has the group, so that it goes on from its kept log; none, as the group is new; or
  /// something that it has lost; or, as the only replica, what its damaged kept log has behind the damage.
  enum class Past : uint8_t { unknown, only_replica, none, lost, behind_damage };
  /// Starts a group: from what was replayed, or else with `first` as its first configuration. The machine must outlive
  /// the host. Where its kept log must be read or set aside first, the group runs after that, or ends as damaged.
  /// Errors: corrupt (its snapshot cannot be restored).
  Status add_group(ShardId group, Configuration first, StateMachine& machine, Past past = Past::unknown);
  /// Ends a group here, or gives up what was replayed of one, and forgets all that is stored of it. Not from inside a
  /// call of its machine. Waiting callers get `closed`.
  void remove_group(ShardId group);
  /// Those of which something was replayed and that were not added yet.
  std::vector<ShardId> unclaimed_groups() const;
  bool was_replayed(ShardId group) const { return replayed_.contains(group); }
  /// Whether a record with everything that the group has, such as its first, is on its way to the disk.
  bool awaits_base(ShardId group) const;
  bool lost_its_log() const { return options_.recovering; }

  /// Ends what has given way in any machine, and applies nothing any more. The machines may be destroyed afterwards.
  void stop_applying();

  /// A batch from another node's host. Malformed ones are dropped.
  void receive(NodeId from, const Buffer& batch);
  /// The node does not answer or its connection broke; and that it answers again.
  void report_unreachable(NodeId node);
  void report_reachable(NodeId node);

  // For nodes that follow a group without being members (host_relay.cc). The group has no kept log and no stored map.

  struct LogEnd {
    LogIndex index{};
    Term term{};
  };
  /// The last entry that is applied here.
  LogEnd applied_end(ShardId group) const;
  /// What is applied here behind that index, for take_relayed() on another node: some entries, perhaps none, or the
  /// snapshot.
  Bytes relay(ShardId group, LogIndex after) const;
  /// Errors: corrupt, unavailable (the host has stopped).
  Status take_relayed(ShardId group, BytesView relayed);

  /// Stands for election now, if the group's rules allow it.
  void campaign(ShardId group);
  /// See Raft::allow_election_among.
  void allow_election_among(ShardId group, Survivors survivors);

  using Committed = group::Committed;
  Task<Result<Committed>> propose(ShardId group, Bytes payload) override;
  Status propose(ShardId group, Buffer payload, OneShot<Committed>::Sender outcome) override;
  bool must_wait(ShardId group, size_t bytes) const override;
  Task<Status> read_barrier(ShardId group) override;
  bool is_current(ShardId group) override;
  Task<Status> read(ShardId group, std::move_only_function<void()> reader) override;
  Task<void> between_entries(ShardId group) override;
  void add_work(ShardId group, Duration time) override;
  bool has_group(ShardId group) const override { return groups_.contains(group); }
  bool stopped() const override { return failure_.has_value(); }
  group::KnownLeader known_leader(ShardId group) const override;
  bool is_leader(ShardId group) const override;
  bool serves_reads(ShardId group) const override { return leader(group) == options_.self; }
  StoredMap* stored_map(ShardId group) const override;
  Term term(ShardId group) const override { return raft(group).term(); }
  bool is_intact(ShardId group) const override { return !raft(group).recovering() && !is_damaged(group); }
  std::vector<NodeId> voters_that_keep_up(ShardId group) const override;
  LogIndex stored_by(ShardId group, size_t voters) const override;
  void send_held_back(ShardId group) override;

  /// While so, groups that keep their logs leave leading to other nodes.
  void set_low_on_disk(bool low);
  /// While so, all groups do.
  void set_clock_is_off(bool is_off);
  /// Likewise, for a node that is sick.
  void set_steps_aside(bool steps_aside);
  /// From now on the node is reluctant to lead any group.
  void note_drained();
  /// Of all groups: see Config::pace.
  void set_pace(uint32_t pace);
  uint32_t pace() const { return pace_; }
  /// Whether a write waits for the sync of a kept log, and has not reached the write-ahead log yet.
  bool waits_for_kept_log() const;

  /// Hands over to other voters what this node leads, as far as any of them answers and has everything. Returns how
  /// many groups it still leads that others could.
  size_t hand_over();

  /// Starts to change the membership. Errors: those of Raft::propose_config_change.
  Status change_configuration(ShardId group, ConfigurationTarget target);

  /// For a stopped host. Naming this node, which then serves reads, does not change is_leader().
  void note_leader(ShardId group, group::KnownLeader leader);
  const Raft& raft(ShardId group) const;
  /// Of the committed entries behind this index; UINT64_MAX where some of them have left memory.
  uint64_t bytes_behind(ShardId group, LogIndex match) const;
  /// In memory, of all groups that keep their logs: see HostOptions::entry_bytes_most.
  uint64_t kept_entry_bytes() const;
  /// Null where the group does not run here, or has none.
  KeptLog* kept_log(ShardId group) const;
  /// Whether a read has found its kept log damaged. The group goes on here, but leaves leading to others.
  bool is_damaged(ShardId group) const { return damaged_.contains(group); }
  std::set<ShardId> damaged_groups() const { return damaged_; }
  /// The groups that have gone on without entries that were committed here, since the last call.
  std::set<ShardId> take_diverged() { return std::exchange(diverged_, {}); }
  /// Calls the listener when the group's stored map is exactly at that index, unless the listener is destroyed before.
  using AtIndex = std::function<void(StoredMap&)>;
  void at_index(ShardId group, LogIndex index, std::weak_ptr<AtIndex> listener);
  /// Whether any group still makes good a lost disk. An essential group that this node only follows need not.
  bool recovering() const;
  /// Of two nodes for which this is true, one gets the bulk of both, and forwards it (host_forwarding.cc).
  void forward_among(std::function<bool(NodeId, NodeId)> are_far_neighbours) {
    are_far_neighbours_ = std::move(are_far_neighbours);
  }
  /// Called after a group's leader, term or configuration changed.
  void on_change(std::function<void(ShardId)> listener) { on_change_ = std::move(listener); }
  /// Called after a group ended here because its files are damaged and cannot be written, or because it has
  /// diverged (Output::diverged). Not to be answered from inside the call.
  void on_damage(std::function<void(ShardId)> listener) { on_damage_ = std::move(listener); }

  /// The groups that this node leads, each with the part of a processor that it has taken lately.
  void visit_led(const std::function<void(ShardId, double load, const StateMachine&)>& visit) const;

  struct Counters {
    uint64_t groups = 0, quiet = 0, batches_sent = 0, messages_sent = 0, writes = 0, snapshots = 0;
    uint64_t elections = 0;  // begun here in a group that has had a term before; a handover is none
  };
  Counters counters() const;
  /// What broke the write-ahead log or a kept one: the host does nothing any more.
  const std::optional<Error>& failure() const { return failure_; }

 private:
  struct Group;
  using GroupPtr = std::shared_ptr<Group>;

  Group* find(ShardId group) const;
  void watch_kept_log(const GroupPtr& group, KeptLog& kept);
  void start_when_read(const GroupPtr& group, KeptLog& kept);
  void start_from_files(const GroupPtr& group, KeptLog& kept, bool skips_damage);
  void start_beside_files(const GroupPtr& group, KeptLog& kept);
  void start_anew(const GroupPtr& group);
  void start_group(const GroupPtr& group);
  void end_as_damaged(ShardId group, const Error& error);
  bool is_only_voter(ShardId group) const;
  void rest(Group& group);
  void update_reluctance(Group& group);
  void kept_log_failed(ShardId group, const Error& error);
  void end_group(ShardId group);
  void touch(Group& group);
  void step_all();
  void carry_out(Group& group);
  void write(Group& group, Write write);
  void write_base(Group& group);
  bool may_postpone_base(const Group& group, uint64_t repeated_bytes_max) const;
  void record_snapshot(Group& group);
  struct Append;
  bool is_worth_a_reference(const Write& write) const;
  void refer(Group& group, KeptLog& kept, Append& append);
  void append(Group& group, Append append);
  void append_now(Append append);
  void durable(Append& append, const Status& done);
  bool try_append(Append& append);
  void retry_appends();
  void apply(Group& group, std::vector<Entry> entries);
  Task<void> keep_applying(Group& group);
  bool begin_batch(Group& group);
  void apply_batch(Group& group);
  bool apply_entry(Group& group, const Entry& entry);
  void end_batch(Group& group);
  void begin_checkpoint(Group& group);
  void checkpoint_old_changes();
  static void interrupt(Group& group);
  void finish_reads(Group& group);
  void send_chunk(Group& group, const ChunkRequest& request);
  void send_copy(Group& group, StoredMap& map, const ChunkRequest& request);
  void receive_chunk(Group& group, ReceivedChunk chunk);
  void receive_copy(Group& group, StoredMap& map, ReceivedChunk chunk);
  static bool is_behind(const Group& group);
  void take_held_chunks();
  void maybe_snapshot(Group& group);
  void limit_map_entries();
  void take_snapshot(Group& group);
  void send_messages(Group& group, const std::vector<Message>& messages);
  void send_message(NodeId to, const Message& message);
  struct Parcel;
  bool is_bulk(const Message& message) const;
  void review_detours(Group& group);
  void pack(Group& group, const Message& message, std::vector<Parcel>& parcels);
  Status receive_next(NodeId from, ByteReader& in, const Buffer& batch);
  void take_message(Message message);
  size_t rewrite_oldest();
  void tidy();
  void flush_messages();
  void tick();
  void make_up_ticks();
  void arm_tick();
  void fail_waiters(Group& group, ErrorCode code, const char* why);
  void stop(const Error& error);

  HostOptions options_;
  Executor& executor_;
  const Clock& clock_;
  Random& random_;
  Send send_;
  Log log_;
  WriteAheadLog* wal_ = nullptr;
  std::map<ShardId, std::unique_ptr<GroupLog>> replayed_;
  std::unordered_map<ShardId, GroupPtr> groups_;
  std::map<ShardId, GroupPtr> starting_;  // wait for their kept logs
  std::set<ShardId> damaged_, diverged_;
  std::map<ShardId, group::KnownLeader> leaders_while_stopped_;
  std::set<NodeId> unreachable_;
  std::set<ShardId> awake_;                                   // are ticked
  std::map<ShardId, Instant> holding_since_;                  // their maps may hold changes
  std::vector<ShardId> touched_;                              // have output to carry out
  std::map<std::pair<NodeId, bool>, BufferWriter> outgoing_;  // batches of this turn; true: of heartbeats
  std::multimap<std::pair<ShardId, LogIndex>, std::weak_ptr<AtIndex>> at_index_;
  std::function<void(ShardId)> on_change_, on_damage_;
  std::function<bool(NodeId, NodeId)> are_far_neighbours_ = [](NodeId, NodeId) { return false; };
  std::deque<Append> backlog_;              // what the write-ahead log had no room for, in order
  std::map<ShardId, Message> held_chunks_;  // of copies, for which the store has no room yet
  Timer tick_timer_, tidy_timer_, retry_timer_, held_timer_;
  Instant next_tick_;
  struct Turn;
  std::unique_ptr<Turn> turn_;
  Counters counters_;
  uint32_t pace_ = options_.first_pace;
  uint64_t next_context_ = 1;
  uint64_t new_map_entry_bytes_ = 0;  // since limit_map_entries() has counted them
  bool low_on_disk_ = false, clock_is_off_ = false, steps_aside_ = false, is_drained_ = false, applies_ = true;
  std::optional<Error> failure_;
};

}  // namespace asterism::raft
