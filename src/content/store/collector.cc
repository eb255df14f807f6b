#include "content/store/collector.h"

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

}  // namespace

Task<Result<std::vector<Multihash>>> collect_some(Store& store, WallTime touched_before) {
  proto::Command command;
  command.mutable_collect()->set_touched_before_us(touched_before.us);
  CO_TRY(const proto::Outcome outcome, co_await store.propose(std::move(command)));
  std::vector<Multihash> hashes;
  for (const Bytes& hash : outcome.collected()) {
    ByteReader in(hash);
    hashes.push_back(Multihash::read(in));
  }
  if (hashes.empty()) CO_TRY_STATUS(co_await remove_unused_packs(store));
  co_return hashes;
}

Task<void> collect_in_background(Store& store, Duration kept) {
  constexpr Duration look_every = 1min;
  while (true) {
    co_await sleep_for(look_every);
    const WallTime before{store.context().clock.wall_now().us - kept / 1us};
    if (!store.context().clock.is_trusted() || !store.has_garbage(before)) continue;
    while (true) {
      const auto removed = co_await collect_some(store, before);
      if (!removed) store.context().log.warning("unpinned blocks were not collected: {}", removed.error().message);
      if (!removed || removed->empty()) break;
    }
  }
}

}  // namespace asterism::content
