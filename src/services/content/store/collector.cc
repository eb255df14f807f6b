#include "services/content/store/collector.h"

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

}  // namespace

Task<Status> collect_all(Store& store, TellCollected tell) {
  // This also moves the start of later searches behind the removed keys.
  CO_TRY_STATUS(co_await collect_older(store, {INT64_MAX}, tell));
  if (store.context().member.cluster.level() >= claims_feature_level)
    CO_TRY_STATUS(co_await collect_unclaimed(store, tell));
  co_return co_await remove_unused_packs(store);
}

Task<void> collect_in_background(Store& store, Duration kept) {
  constexpr Duration look_every = 1min;
  while (true) {
    co_await sleep_for(look_every);
    co_await store.context().member.local_groups.between_entries(store.group().id());
    const WallTime before{store.context().clock.wall_now().us - kept / 1us};
    if (!store.context().clock.is_trusted() || !store.has_garbage(before)) continue;
    Status done = co_await collect_older(store, before, nullptr);
    if (done) done = co_await remove_unused_packs(store);
    if (!done) store.context().log.warning("unpinned blocks were not collected: {}", done.error().message);
  }
}

}  // namespace asterism::content
