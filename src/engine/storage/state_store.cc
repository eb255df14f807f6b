#include "engine/storage/state_store.h"

#include "engine/runtime/one_shot.h"

namespace asterism {

Task<Result<std::unique_ptr<StateStore>>> StateStore::open(Disk& disk, Executor& executor,
                                                           KeyValueStore::Options options) {
  options.refuses = false;
  options.partitioned_filters = true;
  // The messages of a backlog have rising keys, so they pass deeper levels without being merged.
  options.first_level_bytes = 64 << 20;
  CO_TRY(auto store, co_await KeyValueStore::open(disk, std::move(options)));
  co_return std::unique_ptr<StateStore>(new StateStore(executor, std::move(store)));
}

void StateStore::apply(KeyValueStore::Batch& batch) {
  if (failure_) return;
  if (Status applied = store_->apply(batch); !applied) failure_ = applied.error();
  if (store_->should_flush()) start_flushing();
}

void StateStore::sync(Callback<void> done) {
  waiting_.push_back(std::move(done));
  start_flushing();
}

Task<Status> StateStore::reclaim() {
  CO_TRY_STATUS(co_await async<void>([this](auto done) { sync(std::move(done)); }));
  co_return co_await store_->compact();
}

void StateStore::start_flushing() {
  if (std::exchange(flushing_, true)) return;
  tasks_.spawn(flush());
}

Task<void> StateStore::flush() {
  do {
    std::vector<Callback<void>> waiting = std::exchange(waiting_, {});
    Status flushed = failure_ ? Status(fail(*failure_)) : co_await store_->flush();
    if (flushed && store_->should_compact()) flushed = co_await store_->compact();
    if (!flushed && !failure_) failure_ = flushed.error();
    for (auto& done : waiting) done(flushed);
  } while (!waiting_.empty() || (store_->should_flush() && !failure_));
  flushing_ = false;
}

}  // namespace asterism
