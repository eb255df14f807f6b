#include "services/content/ipld/hash_queue.h"

namespace asterism::content {

namespace {

constexpr Duration hashing_time_per_byte = 1ns;

Status work_on_each(const HashQueue::Work& work, std::vector<Block>& blocks) {
  for (Block& block : blocks) TRY_STATUS(work(block));
  return {};
}

}  // namespace

HashQueue::HashQueue(Compute& compute, Work work) : compute_(compute), work_(std::move(work)) {}

void HashQueue::add(Block block) {
  open_cost_ += block_cost + block.bytes.size();
  open_.push_back(std::move(block));
}

Task<Result<std::vector<Block>>> HashQueue::submit() {
  std::vector<Block> oldest;
  if (in_flight_.size() == in_flight_max) {
    CO_TRY(oldest, co_await take_oldest());
  }
  start_open_batch();
  co_return oldest;
}

Task<Result<std::vector<Block>>> HashQueue::drain() {
  // Another thread would take longer to wake up than a small input takes to hash.
  if (in_flight_.empty() && open_cost_ <= in_place_cost_max) {
    CO_TRY_STATUS(work_on_each(work_, open_));
    open_cost_ = 0;
    co_return std::exchange(open_, {});
  }
  if (!open_.empty() && in_flight_.size() == in_flight_max) co_return co_await submit();
  if (!open_.empty()) start_open_batch();
  co_return co_await take_oldest();
}

void HashQueue::start_open_batch() {
  ASSERT(!open_.empty() && in_flight_.size() < in_flight_max);
  Flight& flight = in_flight_.emplace_back();
  flight.batch = std::make_shared<Batch>();
  flight.batch->blocks = std::exchange(open_, {});
  const Duration time = hashing_time_per_byte * static_cast<int64_t>(std::exchange(open_cost_, 0));
  auto job = [batch = flight.batch, work = work_] { batch->status = work_on_each(work, batch->blocks); };
  compute_.run(time, std::move(job), flight.ended.callback());
}

Task<Result<std::vector<Block>>> HashQueue::take_oldest() {
  CO_TRY_STATUS(co_await in_flight_.front().ended.receive());
  const std::shared_ptr<Batch> batch = std::move(in_flight_.front().batch);
  in_flight_.pop_front();
  CO_TRY_STATUS(batch->status);
  co_return std::move(batch->blocks);
}

}  // namespace asterism::content
