// The state machine of one group of a GroupSet: a service derives its own from it.
#pragma once

#include "engine/base/log.h"
#include "engine/cluster/feature_level.h"
#include "engine/group/state_machine.h"
#include "engine/group/stored_map.h"
#include "engine/runtime/channel.h"
#include "engine/storage/prefixed_map.h"
#include "front/groups/group_set_limits.h"
#include "front/groups/recent_changes.h"
#include "front/groups/stored_outbox.h"
#include "front/groups/stored_sessions.h"
#include "front/groups/stored_split.h"
#include "front/groups/stored_timers.h"

namespace asterism {

namespace group_set {
struct BatchView;
struct EntryView;
class Errands;
class Server;
class SplitRoom;
}  // namespace group_set

/// Commands reach take() from clients, from timers and from other groups. Only a client gets the outcome; errors of the
/// other two kinds are logged. Limits: group_set_limits.h.
class GroupMachine : public group::StateMachine {
 public:
  /// The references must outlive the machine.
  struct Context {
    StateStore& store;
    const Defects& defects;
    Log log;
    ShardId id;
    uint32_t number = 0;  // within the set
    uint32_t groups = 0;  // of the set
    bool has_node_groups = false;
    uint32_t further = 0;
    group_set::Splits splits{};
  };
  /// A timer whose command fails with `overloaded` runs again after this time.
  static constexpr Duration timer_retry = 1s;

  explicit GroupMachine(const Context& context);

  uint32_t number() const { return context_.number; }
  /// How often its share was halved, as far as this replica has applied its log: see group_set::Splits.
  uint32_t depth() const { return split_.depth(); }
  /// Whether a split waits for its cut, so that the service should put off new work that would hold up the cut. That
  /// lasts a second at a time, and the pauses between those double.
  bool is_settling(WallTime time) const;
  uint32_t group_of(BytesView key) const { return group_set::group_of(key, context_.groups); }

  Result<Bytes> apply(const group::Entry& entry) final;
  Bytes snapshot() const final { return {}; }
  Status restore(BytesView) final;
  group::StoredMap* stored_map() final { return &stored_; }

 protected:
  /// Does what the command says, the same on every replica. Nothing is rolled back, so it must not fail after
  /// a change: call hand_over() and set_timer() before the map is written. The outcomes of each session's latest batch
  /// are stored: to avoid writing a large value twice, return its key.
  virtual Result<Bytes> take(BytesView command) = 0;
  /// Called on the leader. None: there is no answer yet, and a query that waits asks again after notify().
  virtual Result<std::optional<Bytes>> answer(BytesView question) const = 0;
  /// The map is another one: whatever is kept of it in memory must be read anew. Errors: corrupt, io.
  virtual Status load() { return {}; }
  /// Called behind the commands of each entry, to write once what several of them have changed. Errors: corrupt, io.
  virtual Status end_entry() { return {}; }

  // For a set that grows.

  /// Why the state cannot be divided now, as a literal for operators; or empty. The split waits meanwhile.
  virtual std::string_view split_obstacle() const { return {}; }
  /// The group has split, and owns half of its places. Both halves have all records and timers, and each must put the
  /// other's out of sight; clients wait meanwhile. It may do what take() does. Errors: corrupt, io.
  virtual Status keep_own_half(bool /*is_child*/) { return {}; }
  /// None for a place of this group. Otherwise the child to which it has given the place, or which has passed it on.
  /// A command that was handed over is the only one that can concern such a place: hand it on.
  std::optional<uint32_t> child_with(uint32_t place) const;

  // For take() alone. Errors of all: corrupt, io.

  /// The leader's wall clock when it proposed the entry. It can step back, as at a change of leader.
  WallTime now() const;
  /// The feature level at which the entry was proposed; 17 for all earlier ones. A command whose effect, outcome or
  /// cost changes in a release keeps the old one below that release's level, so that replicas of both agree.
  FeatureLevel level() const;
  /// The batch's further commands come in a later entry, so that this one's outcome does not wait for them. All
  /// replicas must call it for the same commands.
  void end_batch();
  /// Wakes the queries that wait for this subject.
  void notify(BytesView subject);
  /// take() gets the command once, when now() has reached the time. Replaces a timer of that name. Errors: too_large.
  Status set_timer(BytesView name, WallTime time, BytesView command);
  Status cancel_timer(BytesView name);
  /// take() of the target gets the command once, after all that this group has handed to it before. Errors:
  /// invalid_argument (no such group), too_large; overloaded (the outbox for the target is full), but never within a
  /// command that was itself handed over, since two groups could then wait for each other.
  Status hand_over(uint32_t target, BytesView command);

  /// The service's state, with any keys. Only take() may change it.
  OrderedMap& map() { return service_map_; }
  const OrderedMap& map() const { return service_map_; }

 private:
  friend class group_set::Errands;
  friend class group_set::Server;
  friend class group_set::SplitRoom;

  /// The entry that is being applied.
  struct Applying {
    uint64_t index = 0;
    WallTime time;
    FeatureLevel level = 0;
    bool is_delivery = false;
    bool ends_batch = false;
  };

  Result<Bytes> apply_parsed(const group_set::EntryView& entry);
  Result<Bytes> apply_batch(const group_set::BatchView& batch);
  Bytes take_all(const group_set::BatchView& batch);
  Result<Bytes> apply_delivery(const group_set::Delivery& delivery);
  Status run_due_timers();
  Result<Bytes> apply_split(uint32_t wanted);
  Result<bool> try_cut();
  bool awaits_other_groups() const;
  Status assume_depth(uint32_t known);
  Status begin_own_half(bool is_child);
  void log_dropped(std::string_view command, const Error& error);

  const Context context_;
  group::StoredMap stored_;
  group_set::StoredOutbox outbox_{stored_, context_.defects};
  group_set::StoredSplit split_{stored_, outbox_, context_.defects, context_.splits, context_.number};
  PrefixedMap service_map_;
  group_set::StoredSessions sessions_{stored_, context_.defects};
  group_set::StoredTimers timers_{split_};
  group_set::RecentChanges changes_;
  std::optional<Applying> applying_;
  std::string_view cut_obstacle_;  // at the latest attempt that this process has applied
  uint64_t dropped_errors_ = 0;
  WaitQueue changed_, earlier_timer_, new_target_;
};

}  // namespace asterism
