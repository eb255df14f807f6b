// Coordinates the consumer groups of one consensus group: its leader answers their members, and stores what they must
// not lose.
#pragma once

#include <memory>

#include "engine/group/stored_map_migration.h"
#include "engine/runtime/one_shot.h"
#include "front/service/service.h"
#include "services/log/groups/live_group.h"
#include "services/log/groups/stored_groups.h"
#include "services/log/topics.h"

namespace asterism::log {

/// The memory of the groups with members, which all coordinators of a node share. A new leader takes over the members
/// that its predecessor admitted, so `used_bytes` may exceed the limit; so may one group that is alone.
struct GroupMemory {
  const size_t bytes_max;
  size_t used_bytes = 0;

  /// The rest is left for the assignments and new subscriptions of members that were admitted.
  size_t bytes_max_for_new_members() const { return bytes_max - bytes_max / 8; }
};

/// Clients may read this topic, and only the log writes to it (services/log/partitions/offsets_topic.h).
inline constexpr std::string_view offsets_topic = "__consumer_offsets";

/// Committed offsets that were written or deleted.
struct ChangedOffsets {
  static constexpr size_t count_max = 20'000;

  bool is_complete = false;  // otherwise any offset may have changed, and `places` is empty
  std::map<std::string, std::set<StoredGroups::Place>> places{};  // by group
  size_t count = 0;
};

/// Used by one core. Quiet where none of its groups has members. Offsets and generations are in the node's state store.
class Coordinator final : public group::MigratingMachine {
 public:
  /// How many there are. Each consumer group belongs to one, by the hash of its id.
  static constexpr uint32_t count = 8;
  /// Limits of what it stores, as StoredGroups::Sizes counts. Beyond them, members and offsets are refused.
  static constexpr size_t stored_bytes_max = 1 << 30;
  /// Of all ids and generations: one answer lists all groups.
  static constexpr size_t groups_bytes_max = 32 << 20;
  /// Of one group: one answer has all its offsets, and one entry deletes them.
  static constexpr size_t offsets_bytes_max = 32 << 20;
  static constexpr size_t id_bytes_max = 255;
  static constexpr size_t metadata_bytes_max = 4096;  // beside an offset
  /// A consumer group without members is forgotten so long after its last member left or its last offset came.
  static constexpr Duration kept_for = std::chrono::days(7);

  /// All must outlive it.
  Coordinator(ShardId group, ServiceContext& context, const Topics& topics, GroupMemory& memory);
  ~Coordinator() override { step_down(); }

  // Errors of all that follow: not_coordinator, coordinator_loading, invalid_group_id, and those of the group
  // (live_group.h).

  /// Completes when the next generation begins.
  Task<JoinAnswer> join(JoinRequest request, ConsumerGroup::Joining by);
  /// Completes when the leader of the generation has sent the assignments, and they are stored.
  Task<SyncAnswer> sync(SyncRequest request);
  Task<LogError> heartbeat(MemberClaim request);
  /// Completes when what it answers is stored.
  Task<MemberAnswer> heartbeat(MemberHeartbeat request, ConsumerGroup::Joining by);
  /// Returns the outcome for each member.
  Task<Answer<std::vector<LogError>>> leave(std::string id, std::vector<LeavingMember> leaving);

  // Also, for each offset: unknown_partition, offset_metadata_too_large, offset_rejected,
  // topic_subscribed.

  /// A producer whose open transaction shall hold offsets.
  struct InTransaction {
    int64_t producer = 0;
    /// Asks the transaction's coordinator whether the group is part of it. Gives the transaction's number.
    std::function<Task<Answer<int64_t>>()> admit;
  };
  /// Each offset of the answer has its error. In a transaction, also: the errors of `admit`, transaction_ending.
  /// Also unknown_group for a group of the other kind; for a share group: group_not_empty.
  Task<OffsetsAnswer> commit(CommitRequest request, const InTransaction* in = nullptr);
  /// Commits or drops what a transaction holds. May be repeated.
  Task<LogError> end_transaction(std::string id, TransactionStep step);
  /// With `stable`, also: unstable_offset.
  Task<OffsetsAnswer> offsets(OffsetsRequest asked, bool stable = false);
  /// Also: unknown_group; for a share group, group_not_empty.
  Task<OffsetsAnswer> forget(std::string id, std::vector<TopicOffsets> topics, bool is_share = false);
  /// Returns what is stored afterwards, which has the request's revision if the write has taken effect; revision 0 if
  /// nothing is. May be repeated. Also: offset_rejected, for a further partition of a full group.
  Task<Answer<GroupOffset>> exchange_share(ShareExchange request);
  /// As GroupOffset::bytes() counts: for callers that gather the offsets of many groups.
  static size_t bytes_of(const OffsetsAnswer& answer);

  /// Where the broker assigns, it leaves out the topics that are not visible.
  Task<GroupDescription> describe(std::string id, TopicVisibility is_visible = [](std::string_view) { return true; });
  /// Adds its groups. May leave some out once `found` has `enough`.
  Task<LogError> list(std::vector<ListedGroup>& found, size_t enough = SIZE_MAX);
  /// Also: unknown_group, group_not_empty.
  Task<LogError> erase(std::string id);

  /// Those since the last call. The answer is not complete at the first call of a leader, after too many changes, and
  /// after forget_changed_offsets().
  Task<Answer<ChangedOffsets>> take_changed_offsets();
  /// Also stops noting them.
  void forget_changed_offsets() { changed_offsets_ = {}; }
  const StoredGroups& stored() const { return stored_; }
  /// Whether the stored group is older than `kept_for`, so that it counts as deleted.
  bool expired(const StoredGroups::Group& group) const;

  bool leads() const;
  /// The consensus group has ended on this node: deletes what is stored.
  void end();

  // group::MigratingMachine
  Result<Bytes> apply(const group::Entry& entry) override;
  Status restore(BytesView) override { return {}; }
  group::StoredMap* stored_map() override { return &map_; }
  Status import_blob(BytesView blob) override { return stored_.import_blob(blob); }
  std::optional<Error> failure() const override;

 private:
  /// A group that has members, or whose latest step is not stored yet.
  struct Live {
    Live(Coordinator& owner, std::string group_id, Generation generation, std::vector<AssignedMember> assigned);
    const std::string id;
    LiveGroup group;
    size_t bytes = 0;  // that it is charged in GroupMemory
    Timer timer;
    Instant armed_for = Instant::never();
    GroupOutput held;  // answers that leave when all is stored
    bool storing = false;

    /// Beside LiveGroup::bytes(). The id is here and in the key of `live_`.
    size_t overhead_bytes() const { return sizeof *this - sizeof(ConsumerGroup) + 2 * id.size(); }
  };

  /// The topics as this node's metadata has them.
  class Catalog final : public TopicCatalog {
   public:
    Catalog(const Topics& topics, const MetadataService& metadata) : topics_(topics), metadata_(metadata) {}
    uint64_t version() const override { return metadata_.applied_index(); }
    std::optional<TopicShape> find(std::string_view name) const override;
    std::optional<std::string> name_of(Uuid id) const override;
    void for_each_name(const std::function<void(const std::string&)>& visit) const override;

   private:
    const Topics& topics_;
    const MetadataService& metadata_;
  };

  class Admission;
  template <class Reply>
  using Waiting = std::map<uint64_t, typename OneShot<Reply>::Sender>;  // by ticket

  Task<LogError> become_ready(std::string_view id);
  bool leads_in(group::Term term) const;
  Status load_members();
  void step_down();
  void watch_leadership();
  Result<Live*> live(const std::string& id);
  /// None also where it expired.
  Result<std::optional<StoredGroups::Group>> find_stored(std::string_view id) const;
  LogError admit(const Live& live, size_t group_bytes, bool for_new_member) const;
  void charge(Live& live, size_t bytes);
  void carry_out(Live& live);
  template <class Reply>
  Task<Reply> take_step(std::string id, Waiting<Reply>& waiting, std::function<void(LiveGroup&, uint64_t ticket)> step);
  void give(GroupOutput answers);
  Task<void> store(std::string id, uint64_t tenure);
  /// `check` is asked right before each attempt.
  Task<LogError> propose(GroupChange change, std::function<LogError()> check = {});
  LogError check_commit(const CommitRequest& request, bool in_transaction);
  LogError check_kind(const std::string& id, bool is_share) const;
  LogError check_share_reset(const std::string& id) const;
  void mark_share_reset(GroupChange& change) const;
  LogError check_share_write(const ShareExchange& request, bool& is_current) const;
  void gather(CommitRequest& request, LogError error, GroupChange& change);
  void note_offset(const std::string& id, StoredGroups::Place place);
  Status mark_unstable(std::string_view id, OffsetsAnswer& response, bool names_all) const;
  Result<size_t> room(bool for_groups) const;
  Result<size_t> room_for_offsets(std::string_view id) const;
  Status read_all_offsets(std::string_view id, OffsetsAnswer& response) const;
  Status read_named_offsets(std::string_view id, OffsetsAnswer& response) const;
  Task<void> tidy(group::Term term, bool with_offsets);
  Task<Status> tidy_groups(group::Term term, bool with_offsets);
  Task<Status> tidy_offsets(group::Term term, StoredGroups::Group group, size_t& reads);
  Task<Status> pace_tidying(group::Term term, size_t& reads);
  int64_t wall_ms() const { return context_.clock.wall_now().us / 1000; }
  Instant now() const { return context_.executor.now(); }

  const ShardId group_;
  ServiceContext& context_;
  const Topics& topics_;
  const Catalog catalog_{topics_, context_.member.metadata};
  GroupMemory& memory_;
  group::StoredMap map_;
  StoredGroups stored_{map_, std::bind_front(&Coordinator::note_offset, this)};
  std::optional<Error> failed_read_;  // within an entry

  // While it leads.
  group::Term ready_in_;  // everything of earlier terms is applied
  uint64_t tenure_ = 0;   // rises whenever `live_` is dropped
  std::map<std::string, std::unique_ptr<Live>, std::less<>> live_;
  ChangedOffsets changed_offsets_;
  uint64_t next_ticket_ = 0;
  Waiting<JoinAnswer> joins_;
  Waiting<SyncAnswer> syncs_;
  Waiting<MemberAnswer> heartbeats_;
  std::multimap<int64_t, Admission*> admissions_;  // by producer
  size_t proposed_bytes_ = 0;                      // of changes that are under way
  Timer leader_check_;                             // while groups have members
  Instant tidy_at_;                                // never while it tidies
  TaskGroup tasks_;
};

}  // namespace asterism::log
