#include "services/keys/cli/redis_follower.h"

#include "front/command/output.h"
#include "front/command/run_task.h"
#include "services/keys/commands/follow.h"

namespace asterism {

constexpr size_t followed_batch_bytes = 256 << 10;
constexpr Duration lease_renewal_every = std::chrono::milliseconds(keys::follow::lease_ms) / 10, stream_poll = 10ms;

RedisFollower::RedisFollower(const KeysOptions& options, RealCore& core, KeysClient& client, RedisReplica& replica)
    : options_(options),
      core_(core),
      client_(client),
      replica_(replica),
      id_(keys::follow::follower_of(keys::follow::source_named(replica.replication_id()),
                                    static_cast<uint32_t>(core.random().next()))),
      reader_(keys::large_bytes_max),
      writes_({.is_cluster = client.is_cluster, .only_database = options.database}),
      parsed_offset_(replica.snapshot_offset()),
      complete_offset_(parsed_offset_) {}

keys::proto::Follow RedisFollower::message() const {
  keys::proto::Follow empty;
  empty.set_follower(id_);
  return empty;
}

Status RedisFollower::run(const std::function<Status()>& load_snapshot,
                          const std::function<Result<uint64_t>()>& compare) {
  TRY(KeysClient renewer, KeysClient::open(core_, options_.data));
  renewer.is_cluster = client_.is_cluster;
  keys::proto::Follow first = message(), last = message();
  first.set_begins(true);
  last.set_ends(true);
  TRY_STATUS(*run_task(core_, client_.follow(first)));
  TaskGroup lease(core_.executor());
  lease.spawn(keep_lease(std::move(renewer)));

  Status done = load_snapshot();
  std::optional<FollowDisplay> display;
  if (done) {
    display.emplace(core_, options_.json);
    done = follow_and_compare(*display, compare);
  }
  lease.cancel();
  // Without this message, expiry resumes when the lease ends.
  (void)run_task(core_, client_.follow(last), display ? display->is_aborted() : nullptr);
  if (done) return {};
  return fail(done.error().code, "{}\nThe target lacks the later writes. To begin anew, run the import with --flush",
              done.error().message);
}

/// If a renewal is refused, so is the next write.
Task<void> RedisFollower::keep_lease(KeysClient client) {
  while (true) {
    co_await sleep_for(lease_renewal_every);
    (void)co_await client.follow(message());
  }
}

Status RedisFollower::follow_and_compare(FollowDisplay& display, const std::function<Result<uint64_t>()>& compare) {
  TRY(FollowDisplay::Ending ending,
      run_task(core_, follow(display), display.is_aborted()).value_or(FollowDisplay::aborted()));
  // While clients write to the source, the two sides differ anyway.
  if (ending.late_writes == 0) {
    TRY(ending.missing_keys, compare());
  }
  display.conclude(ending);
  return {};
}

Task<Result<FollowDisplay::Ending>> RedisFollower::follow(FollowDisplay& display) {
  while (!display.is_switch_wanted()) CO_TRY_STATUS(co_await apply_some(display));
  CO_TRY_STATUS(co_await catch_up(display));
  const FollowedWrites::Counts before = writes_.counts();
  co_await sleep_for(FollowDisplay::quiet_time);
  CO_TRY_STATUS(co_await catch_up(display));
  // The cluster confirms that no other import has taken over, and that the lease has lasted.
  CO_TRY_STATUS(co_await client_.follow(message()));
  co_return FollowDisplay::Ending{.late_writes = writes_.counts().writes - before.writes,
                                  .late_deletions = writes_.counts().deletions - before.deletions};
}

Task<Status> RedisFollower::catch_up(FollowDisplay& display) {
  const Result<uint64_t> offset = co_await replica_.source_offset();
  const uint64_t goal = offset.value_or(replica_.received_offset());
  // Without the source, the rest of what has arrived may be half a command.
  while (offset ? complete_offset_ < goal : parsed_offset_ + unparsed_.size() < goal)
    CO_TRY_STATUS(co_await apply_some(display));
  if (offset) co_return Status();
  co_return fail(offset.error().code,
                 "all writes that have arrived are applied, but whether the source had more is unknown: {}",
                 offset.error().message);
}

Task<Status> RedisFollower::apply_some(FollowDisplay& display) {
  const uint64_t parsed_before = parsed_offset_;
  CO_TRY_STATUS(parse_some());
  if (writes_.has_ready()) {
    keys::proto::Follow batch = message();
    writes_.move_to(batch);
    CO_TRY_STATUS(co_await client_.follow(batch));
  } else {
    co_await sleep_for(parsed_offset_ == parsed_before ? stream_poll : 0ms);
  }
  replica_.note_applied(complete_offset_);
  const uint64_t behind = replica_.received_offset() - complete_offset_;
  const uint64_t applied = writes_.counts().writes + writes_.counts().deletions;
  display.show(replica_.lag(), {{"lag_bytes", behind}, {"applied", applied}, {"linked", replica_.is_linked()}},
               fmt::format("{} to apply, {} applied{}", byte_words(behind), plural(with_commas(applied), "write"),
                           replica_.is_linked() ? "" : "; the link to Redis is lost"));
  co_return Status();
}

Status RedisFollower::parse_some() {
  TRY(const Bytes more, replica_.take(followed_batch_bytes));
  unparsed_ += more;
  BytesView rest = unparsed_;
  while (true) {
    const size_t size_before = rest.size();
    TRY(const std::optional<Bytes> request, reader_.take(rest));
    parsed_offset_ += size_before - rest.size();
    if (!request) break;
    TRY_STATUS(writes_.add(*request));
    if (!writes_.is_in_transaction()) complete_offset_ = parsed_offset_;
  }
  unparsed_.erase(0, unparsed_.size() - rest.size());
  return {};
}

}  // namespace asterism
