#include "services/keys/commands/follow.h"

#include "services/keys/commands/replay.h"
#include "services/keys/commands/table.h"
#include "services/keys/resp/request.h"

namespace asterism::keys::follow {

namespace {

/// Behind this, the remaining writes come in another entry, so that other clients get their turn.
constexpr uint64_t entry_work_wanted = work_max / 100;
constexpr size_t refused_words_shown = 3, refused_word_bytes_shown = 100;

class FollowRun {
 public:
  FollowRun(const Stage& stage, const proto::Follow& entry, Outcome& outcome)
      : stage_(stage),
        entry_(entry),
        outcome_(outcome),
        caller_{.seed = entry.seed(), .lacks_disk = entry.lacks_disk(), .level = stage.level} {
    const SlotRange slots = SlotRange::of(stage.group, stage.head);
    caller_.first_slot = slots.first;
    caller_.end_slot = slots.end;
  }

  Status run() {
    const bool only_ends = entry_.ends() && entry_.writes().empty();
    // The entry that ended it may have been sent before.
    if (only_ends && stage_.head.settings.follower != entry_.follower()) return {};
    if (!only_ends) TRY_STATUS(renew_lease());
    for (const proto::Follow::Write& write : entry_.writes()) {
      if (work_ >= entry_work_wanted) {
        if (stage_.on_costly) stage_.on_costly();
        return {};
      }
      if (write.number() > stage_.head.settings.followed_write) TRY_STATUS(apply(write));
      ++outcome_.answered;
    }
    return entry_.ends() ? store_follower(0, 0) : Status();
  }

 private:
  Status renew_lease() {
    const Settings& settings = stage_.head.settings;
    if (!entry_.begins() && settings.follower != entry_.follower())
      return refuse("another import has taken over the keyspace");
    if (!entry_.begins() && settings.expiry_held_until_ms <= stage_.now_ms)
      return refuse("the cluster has not heard of this import for {} s, so keys may have expired", lease_ms / 1000);
    // A later INCR or APPEND would find its key missing, and leave a wrong value.
    if (settings.bytes_max != 0 && settings.policy != EvictionPolicy::none && !entry_.ends())
      return refuse("the target evicts keys: set maxmemory-policy noeviction until the switch");
    return store_follower(entry_.follower(), stage_.now_ms + lease_ms);
  }

  Status store_follower(uint64_t follower, uint64_t until_ms) {
    Keyspace keys(stage_.map, stage_.head, stage_.now_ms);
    Settings& settings = keys.head.settings;
    if (settings.follower != follower) settings.followed_write = 0;
    settings.follower = follower;
    settings.expiry_held_until_ms = until_ms;
    ++keys.head.version;
    return stage_.commit(keys);
  }

  Status apply(const proto::Follow::Write& write) {
    Keyspace keys(stage_.map, stage_.head, stage_.now_ms, {~entry_.unreadable(), ~entry_.unwritable()});
    keys.draft.budget.is_large = stage_.room == Stage::Room::large;
    caller_.database = write.database();
    Status done;
    for (int i = 0; done && i < write.requests_size(); ++i) done = run_request(keys, write.requests(i));
    keys.draft.budget.report_work();
    work_ += keys.draft.budget.work();
    if (!done) {
      keys.draft.drop_changes();
      return done;
    }
    keys.head.settings.followed_write = write.number();
    ++keys.head.version;
    std::ranges::move(std::exchange(caller_.acts, {}), std::back_inserter(outcome_.acts));
    return stage_.commit(keys);
  }

  Status run_request(Keyspace& keys, BytesView request) {
    resp::unpack(request, arguments_);
    const Command* command = arguments_.empty() ? nullptr : replay::find_command(arguments_[0], stage_.level);
    if (command == nullptr) return refusal("unknown command");
    Bytes replies;
    resp::Reply reply(replies, resp::Protocol::resp2);
    const Status done = execute(*command, arguments_, caller_, keys, reply);
    if (!done) return refusal(done.error().message);
    if (replies.starts_with('-')) return refusal(BytesView(replies).substr(1, replies.find('\r') - 1));
    return {};
  }

  Status refusal(BytesView reason) const {
    Bytes words;
    for (size_t i = 0; i < std::min(arguments_.size(), refused_words_shown); ++i)
      words.append(arguments_[i].substr(0, refused_word_bytes_shown)).push_back(' ');
    if (arguments_.size() > refused_words_shown) words += "... ";
    return refuse("the command {}is refused: {}", words, reason);
  }

  const Stage& stage_;
  const proto::Follow& entry_;
  Outcome& outcome_;
  Caller caller_;
  std::vector<BytesView> arguments_;
  uint64_t work_ = 0;
};

}  // namespace

Outcome take(const Stage& stage, const proto::Follow& entry) {
  Outcome outcome;
  const Status done = FollowRun(stage, entry, outcome).run();
  if (done) return outcome;
  outcome.failed = 1;
  outcome.replies = done.error().message;
  return outcome;
}

}  // namespace asterism::keys::follow
