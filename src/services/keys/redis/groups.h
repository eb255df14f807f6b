// The groups of Redis's keys as any node reaches them.
#pragma once

#include "front/feeds/watchers.h"
#include "front/groups/group_set.h"
#include "front/service/service.h"
#include "services/keys/redis/discards.h"
#include "services/keys/redis/machine.h"
#include "services/keys/redis/scan_step.h"

namespace asterism::keys {

/// Of the standalone server's Watchers. A subject begins the names that are wanted, in whichever database.
inline constexpr RpcMethod key_watch_method = 804;

inline constexpr ServiceSetting redis_groups_setting{
    .name = "redis_groups",
    .type = ServiceSetting::Type::number,
    .standard = "16",
    .least = root_groups,
    .most = slot_groups_max,
    .option = "--redis-groups",
    .help =
        "The least number of groups for the slots of Redis Cluster; more than 16 nodes get more by themselves (16)"};

Result<OutcomePtr> decode_outcome(BytesView bytes);

/// Errors of the calls that wait: those of GroupSet; unavailable, during a restore. Used by one core.
class KeyGroups {
 public:
  /// For a command without a majority. It is longer than an election.
  static constexpr Duration request_limit = 10s;

  /// The context must outlive it.
  explicit KeyGroups(const ServiceContext& context);

  Instant deadline() const { return context_.executor.now() + request_limit; }

  using Target = GroupSet::Target;
  /// The groups of slots have the numbers from first_slot_group to this one, as far as this node knows. It only rises.
  uint32_t slot_groups() const { return set_.count(); }
  uint32_t group_of_slot(uint32_t slot) const { return set_.owner_of(place_of_slot(slot)); }
  SlotRange slots_of(uint32_t group) const { return SlotRange::of(group, set_.depth_of(group)); }
  /// For a SCAN over these groups.
  std::vector<ScanStep::Share> shares(std::span<const uint32_t> groups) const;

  /// Through the log. It is queued by this call, before the task is awaited. After `timeout` it may have taken effect.
  Task<Result<Bytes>> propose(uint32_t group, const proto::Entry& entry);
  Task<Result<Bytes>> propose(Target target, const Calls& calls);
  /// The same, where a failure does no harm.
  void propose_in_background(uint32_t group, const proto::Entry& entry);
  /// The same, which waits for room, with the outcome decoded.
  Task<Result<OutcomePtr>> write(Target target, const Calls& calls);
  /// A linearizable read. Reads that the leader cannot run at once wait, and share the next question.
  /// Errors also: wrong_epoch (a group has split meanwhile).
  Task<Result<OutcomePtr>> read(uint32_t group, const Calls& calls);
  struct Readiness {
    bool is_ready = false;
    uint64_t ahead = 0;  // see Block.ahead
  };
  /// Until the command that has blocked would go on, or another client than Calls::seen_ahead is ahead of it. None at
  /// the deadline.
  Task<Result<std::optional<Readiness>>> wait_until_ready(Target target, const Calls& calls,
                                                          std::vector<Bytes> subjects, Instant until);
  /// Gives up a place in the group's lines, before this node's later commands.
  void leave_lines(uint32_t group, uint64_t ticket);
  /// Creates the group unless it exists.
  Task<Result<Head>> head(uint32_t group, Instant until);
  struct Statistics {
    Head head{};
    uint64_t used_bytes = 0;
    KeyCounts counts{};
  };
  /// Within a second or two. It creates no group.
  Task<Result<Statistics>> statistics(uint32_t group);
  void reset_counts();

  /// Null before the group's first use.
  const GroupInfo* info(uint32_t group) const;
  /// As the metadata says. 0 before the group's first use.
  NodeId primary(uint32_t group) const;
  /// Null if this node has none, while it is being restored, or if only one of it and the node knows of a split. Not to
  /// be used after a co_await.
  const Machine* replica(uint32_t group) const;
  /// A stale read of it. Null where there is none.
  Task<OutcomePtr> read_replica(uint32_t group, const Calls& calls, Stage::Mode mode, Stage::Room room);
  /// False for a node that has stepped aside: a majority with room takes its clients' writes.
  bool lacks_disk() const {
    return room_.is_lacking() && !context_.member.liveness.verdict_of(context_.self).steps_aside();
  }

  Discards& discards() { return discards_; }
  const Discards& discards() const { return discards_; }
  GroupSet& set() { return set_; }
  void stop() {
    is_stopped_ = true;
    tasks_.cancel();
    room_.stop();
  }

 private:
  struct Read {
    const Calls* calls;
    uint32_t known_groups;
    OneShot<OutcomePtr>::Sender outcome;  // while it waits, `calls` is alive
  };
  struct Reads {
    std::deque<Read> waiting;
    bool is_asking = false;
    /// One at a time, or a write would wait behind the long reads of all clients.
    Semaphore turn_here{1};
  };

  Task<Result<OutcomePtr>> read_by_question(uint32_t group, const Calls& calls, uint32_t known_groups, Instant until);
  Task<void> ask_all(uint32_t group);
  Task<Status> ask(uint32_t group, std::vector<Read>& reads, Bytes question);
  void begin_evicting(uint32_t group);
  void note_discard(uint32_t group, Discard what, uint64_t count);
  void note_write(BytesView key);
  Task<void> evict(uint32_t group);

  const ServiceContext& context_;
  DiskRoom room_{context_.member};
  Discards discards_{context_};
  RecordCache cache_;
  Watchers watchers_{context_.member, key_watch_method};
  GroupSet set_;
  std::map<uint32_t, Reads> reads_;
  std::array<bool, 1 + slot_groups_max> is_evicting_{};
  bool is_stopped_ = false;
  TaskGroup tasks_;
};

}  // namespace asterism::keys
