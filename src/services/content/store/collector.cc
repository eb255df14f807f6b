#include "services/content/store/collector.h"

#include "services/content/store/packs.h"
namespace asterism::content {

namespace {

Task<Status> remove_unused_packs(Store& store) {
  while (true) {
    proto::Question question;
    question.set_unused_packs(true);
    CO_TRY(const proto::Answer answer, co_await store.ask(std::move(question)));
    if (answer.packs().empty()) co_return Status();
    proto::Command command;
    for (const uint64_t pack : answer.packs()) {
      const Status removed = co_await store.files().remove("", Store::pack_path(pack));
      // Its writer may have died before it made the file, or another collector was faster.
      if (!removed && removed.error().code != ErrorCode::not_found) co_return removed;
      command.mutable_forget_packs()->add_ids(pack);
    }
    CO_TRY_STATUS(co_await store.propose(std::move(command)));
  }
}

std::vector<Multihash> collected_in(const proto::Outcome& outcome) {
  std::vector<Multihash> hashes;
  for (const Bytes& hash : outcome.collected()) {
    ByteReader in(hash);
    hashes.push_back(Multihash::read(in));
  }
  return hashes;
}

/// Blocks stay that were added or unpinned at that time or later, or since a request began that still adds.
Task<Status> collect_older(Store& store, WallTime touched_before, TellCollected tell) {
  proto::Command command;
  command.mutable_collect()->set_touched_before_us(touched_before.us);
  while (true) {
    CO_TRY(const proto::Outcome outcome, co_await store.propose(command));
    if (outcome.collected().empty()) co_return Status();
    if (tell) CO_TRY_STATUS(co_await tell(collected_in(outcome)));
  }
}

Task<Status> collect_unclaimed(Store& store, TellCollected tell) {
  proto::Command command;
  command.set_collect_unclaimed_from("");
  while (true) {
    CO_TRY(const proto::Outcome outcome, co_await store.propose(command));
    if (!outcome.collected().empty()) CO_TRY_STATUS(co_await tell(collected_in(outcome)));
    if (!outcome.has_unclaimed_from()) co_return Status();
    command.set_collect_unclaimed_from(outcome.unclaimed_from());
  }
}

Task<Status> expire(Store& store, WallTime before, Duration kept) {
  uint64_t count = 0;
  Multihash first;
  const Status done = co_await collect_older(store, before, [&](std::vector<Multihash> removed) -> Task<Status> {
    if (count == 0) first = removed.front();
    count += removed.size();
    co_return Status();
  });
  if (count > 0)
    store.context().log.info(
        "unpinned blocks have expired after {} minutes (ipfs_unpinned_minutes): {} in all, first {}", kept / 1min,
        count, Cid{.hash = first});
  CO_TRY_STATUS(done);
  co_return co_await remove_unused_packs(store);
}

/// Finding sparse packs reads the whole index, so it waits until they have wasted a share of what is stored.
class WasteWatch {
 public:
  Task<Status> look(Store& store) {
    constexpr int64_t tolerated_bytes = 2 << 20, tolerated_share = 20;
    CO_TRY(const int64_t waste, co_await measure(store));
    settled_waste_ = std::min(settled_waste_, waste);
    if (waste - settled_waste_ < std::max(tolerated_bytes, static_cast<int64_t>(totals_.bytes()) / tolerated_share))
      co_return Status();
    CO_TRY_STATUS(co_await rewrite_sparse_packs(store));
    CO_TRY_STATUS(co_await remove_unused_packs(store));
    // The pack of a request that still adds looks like waste, and may turn out to be.
    CO_TRY(const Pairs sessions, co_await store.list(KeyKind::session, "", 1));
    CO_TRY(const int64_t left, co_await measure(store));
    settled_waste_ = sessions.empty() ? left : settled_waste_ + (left - settled_waste_) / 2;
    co_return Status();
  }

 private:
  /// The bytes of all packs less those of all blocks.
  Task<Result<int64_t>> measure(Store& store) {
    proto::Totals totals;
    CO_TRY_STATUS(co_await store.read(key_of(KeyKind::totals), totals));
    if (totals.tick() == totals_.tick()) co_return waste_;
    CO_TRY(const auto sizes, co_await store.pack_sizes());
    totals_ = totals;
    waste_ = -static_cast<int64_t>(totals.bytes());
    for (const auto& [pack, bytes] : sizes) waste_ += static_cast<int64_t>(bytes);
    co_return waste_;
  }

  proto::Totals totals_;  // at the last measurement
  int64_t waste_ = 0;
  int64_t settled_waste_ = 0;  // that no rewriting removes
};

}  // namespace

Task<Status> collect_all(Store& store, TellCollected tell) {
  // This also moves the start of later searches behind the removed keys.
  CO_TRY_STATUS(co_await collect_older(store, {INT64_MAX}, tell));
  CO_TRY_STATUS(co_await collect_unclaimed(store, tell));
  // This comes first too, since it needs no space.
  CO_TRY_STATUS(co_await remove_unused_packs(store));
  CO_TRY_STATUS(co_await rewrite_sparse_packs(store));
  co_return co_await remove_unused_packs(store);
}

Task<void> collect_in_background(Store& store, std::optional<Duration> kept,
                                 std::function<Task<Status>()> touch_wanted) {
  constexpr Duration look_every = 1min;
  for (WasteWatch waste;;) {
    co_await sleep_for(look_every);
    co_await store.context().member.local_groups.between_entries(store.group().id());
    if (!store.group().is_leader()) continue;
    // Even if no block is that old, a collection ends abandoned sessions and removes unused packs.
    const WallTime before{kept ? store.context().clock.wall_now().us - *kept / 1us : 0};
    Status done;
    if (store.context().clock.is_trusted() && store.has_garbage(before)) {
      done = co_await touch_wanted();
      if (done) done = co_await expire(store, before, kept.value_or(0s));
    }
    if (done) done = co_await waste.look(store);
    if (!done) store.context().log.warning("unpinned blocks were not collected: {}", done.error().message);
  }
}

}  // namespace asterism::content
