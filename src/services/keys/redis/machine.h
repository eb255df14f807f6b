// The state machine of one group of Redis's keys. Its commands are proto::Entry, and its questions proto::Question.
#pragma once

#include "engine/ports/clock.h"
#include "front/groups/disk_room.h"
#include "front/groups/group_machine.h"
#include "services/keys/commands/calls.h"
#include "services/keys/commands/committer.h"
#include "services/keys/commands/eviction.h"
#include "services/keys/redis/hot_keys.h"
#include "services/keys/store/record_cache.h"

namespace asterism::keys {

/// An outcome passes many coroutines, each of which would move all its fields.
using OutcomePtr = std::unique_ptr<Outcome>;

/// The settings after the change.
Settings configured(Settings settings, const proto::Configure& change);

class Machine final : public GroupMachine {
 public:
  /// A holder of subscriptions is dropped when it has not renewed them for so long.
  static constexpr Duration holder_lease = 10s;

  /// What a node gives its machines. The references must outlive them.
  struct Shared {
    const Clock& clock;  // of reads
    DiskRoom& room;
    RecordCache& cache;
    /// For KeyUses: of the standalone server, and of all groups of slots together.
    size_t uses_bytes = 0;
    /// Called behind an entry that leaves the group above eviction::high_bytes().
    std::function<void(uint32_t group)> on_nearly_full;
    /// Called on every replica.
    std::function<void(Discard what, uint64_t count)> on_discard;
    /// For feeds: gets each key of the map that is written, and an empty one when any may have changed. May be unset.
    std::function<void(BytesView key)> on_write{};
  };

  Machine(const Context& context, const Shared& shared);
  ~Machine() override { store_.change_cache_limit(reported_limit_bytes_, 0); }

  group::Activity activity() const override { return hot_keys_.activity(shared_.clock.now()); }
  bool gives_way() const override { return true; }
  /// Feeds and Sentinel's clients read the standalone server's replicas.
  bool followers_may_lag() const override { return number() != standalone_group; }
  const Head& head() const { return head_; }
  void reset_counts() { committer_.counts = {}; }
  /// Errors: unavailable, while a backup is being restored.
  Status check_whole() const;
  /// On this replica as it is, within LocalGroups::read(). Not for Stage::Mode::write.
  OutcomePtr read(const Calls& calls, Stage::Mode mode, Stage::Room room = Stage::Room::on_request,
                  std::function<void()> on_costly = {}) const;

 private:
  Result<Bytes> take(BytesView command) override;
  Result<std::optional<Bytes>> answer(BytesView question) const override;
  Status load() override;
  Status end_entry() override;
  std::string_view split_obstacle() const override;
  Status keep_own_half(bool is_child) override;

  Stage write_stage(Stage::Room room);
  Result<Bytes> take_calls(BytesView bytes);
  Result<Bytes> take_pieces(uint64_t id, uint64_t count);
  Result<Bytes> take_follow(const proto::Follow& follow);
  Result<Bytes> run_logged(const Calls& calls);
  Status expire_pieces_later(uint64_t id, uint64_t count);
  Status drop_pieces(uint64_t id, uint64_t count);
  Result<Bytes> take_other(const proto::Entry& entry);
  Result<Bytes> take_subscribe(const proto::Subscribe& change);
  Result<Bytes> take_sink_calls(const proto::SinkCalls& sink);
  Result<Bytes> take_restore(const proto::Restore& restore);
  Result<Bytes> clear_some(BytesView from);
  Status keep_own_slots(Keyspace& keys);
  Status commit(Keyspace& keys);
  Status save_head();
  void report_limit();
  Status schedule_tidying();
  Result<Bytes> answer_reads(BytesView reads) const;
  Result<std::optional<Bytes>> answer_is_ready(BytesView calls) const;
  Result<Bytes> answer_statistics() const;
  uint64_t entry_ms() const { return static_cast<uint64_t>(now().us / 1000); }
  uint64_t clock_ms() const { return static_cast<uint64_t>(shared_.clock.wall_now().us / 1000); }

  const Shared shared_;
  const Defects& defects_;
  StateStore& store_;
  uint64_t reported_limit_bytes_ = 0;  // the maxmemory that store_ counts
  CachedMap records_;                  // in the place of map()
  Head head_;
  bool has_unsaved_head_ = false;
  uint64_t restoring_ = 0;  // the token of the restore that replaces the map
  mutable Committer committer_{records_, head_, [this](BytesView subject) { notify(subject); }};

  // No part of the replicated state.
  mutable HotKeys hot_keys_;
  mutable KeyUses uses_;
  mutable eviction::Hand hand_;
};

}  // namespace asterism::keys
