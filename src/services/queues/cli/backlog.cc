#include "services/queues/cli/backlog.h"

#include <algorithm>

#include "engine/runtime/timeout.h"

namespace asterism::queues::moving {

namespace {

/// The source may hold a whole batch in memory.
constexpr size_t batch_bytes_wanted = 16 << 20;
/// A broker that reads its backlog from disk may have no message at hand for a moment.
constexpr int short_batches_max = 3;
/// ActiveMQ Classic gives one page of its backlog at a time, which may be less than a batch.
constexpr size_t page_messages_least = 64;
constexpr Duration short_batch_pause = 300ms, close_after_error_limit = 10s;

struct MovedBatch {
  size_t asked = 0, read = 0, largest_bytes = 1;
  std::vector<size_t> stored{};
};

template <class T>
Result<T> at_side(std::string_view side, Result<T> result) {
  if (result) return result;
  const Error& error = result.error();
  if (error.code != ErrorCode::timeout) return fail(error.code, "at the {}: {}", side, error.message);
  return fail(error.code, "the {} does not answer; it may lack memory, disk or a majority", side);
}

Task<Status> send_batch(BacklogReader& source, BacklogWriter& target, size_t most, MovedBatch& batch) {
  CO_TRY(batch.asked, at_side("source", co_await source.begin_batch(most)));
  while (true) {
    CO_TRY(std::optional<MovedMessage> message, at_side("source", co_await source.next()));
    if (!message) co_return Status();
    ++batch.read;
    batch.largest_bytes = std::max(batch.largest_bytes, message->body.size());
    CO_TRY_STATUS(at_side("target", co_await target.send(std::move(*message))));
  }
}

/// What the target has stored is acknowledged after an error too, so that the next run does not double it.
Task<Status> move_batch(BacklogReader& source, BacklogWriter& target, size_t most, MovedBatch& batch) {
  const Status sent = co_await send_batch(source, target, most, batch);
  if (!sent && sent.error().code == ErrorCode::timeout) co_return sent;  // the stream is still in use
  const Status confirmed = at_side("target", co_await target.end_batch(batch.stored));
  const Status acknowledged = at_side("source", co_await source.acknowledge(batch.stored));
  CO_TRY_STATUS(sent);
  CO_TRY_STATUS(confirmed);
  co_return acknowledged;
}

Task<Status> move_batches(BacklogReader& source, BacklogWriter& target, uint64_t left, const BatchListener& goes_on) {
  // A message that the target refuses at every run then costs no other message a delivery.
  size_t size = 1;
  for (int short_batches = 0; left > 0 && short_batches < short_batches_max;) {
    if (short_batches > 0) co_await sleep_for(short_batch_pause);
    size = std::min<uint64_t>(size, left);
    MovedBatch batch;
    const Status moved = co_await move_batch(source, target, size, batch);
    const bool is_wanted = goes_on(batch.stored.size());
    if (!moved || !is_wanted) co_return moved;
    left -= std::min<uint64_t>(left, batch.read);
    short_batches = batch.read < std::min(batch.asked, page_messages_least) ? short_batches + 1 : 0;
    size = std::clamp<size_t>(std::min(2 * size, batch_bytes_wanted / batch.largest_bytes), 1, batch_messages_max);
  }
  co_return Status();
}

}  // namespace

Task<Status> move_backlog(BacklogReader& source, BacklogWriter& target, uint64_t most, BatchListener goes_on) {
  const Status moved = co_await move_batches(source, target, most, goes_on);
  if (!moved) {
    if (moved.error().code != ErrorCode::timeout) (void)co_await with_timeout(close_after_error_limit, source.close());
    co_return moved;
  }
  CO_TRY_STATUS(at_side("source", co_await source.close()));
  (void)co_await target.close();  // it has confirmed everything
  co_return Status();
}

}  // namespace asterism::queues::moving
