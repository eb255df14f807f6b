#include "node/backup_session.h"

#include "engine/runtime/timeout.h"
#include "front/access/scram.h"

namespace asterism {

/// How long a session works before clients have the core.
constexpr Duration backup_turn = 1ms;

Task<void> BackupSession::run(Task<Status> call) {
  Status outcome = co_await std::move(call);
  chunker_.cut();
  if (std::optional<Bytes> last = chunker_.take(); last && outcome) co_await queue_chunk(std::move(*last));
  outcome_ = std::move(outcome);
  changed_.wake_all();
}

void BackupSession::abort(Error why) {
  cancel();
  if (!outcome_) outcome_ = fail(std::move(why));
  changed_.wake_all();
}

bool BackupSession::is_turn_over() const { return executor_.now() >= turn_began_ + backup_turn; }

Task<void> BackupSession::next_turn() {
  co_await long_turn();
  turn_began_ = executor_.now();
}

Task<void> BackupSession::wait_until(std::function<bool()> done) {
  const Instant deadline = executor_.now() + wait_limit;
  while (!done() && executor_.now() < deadline) (void)co_await with_deadline(deadline, woken(changed_));
}

// Saving.

Task<Status> BackupSession::add(std::string_view item, BytesView value) {
  if (item.size() + value.size() > backup_record_bytes_max)
    co_return fail(ErrorCode::too_large, "a value has more than {} MiB", backup_record_bytes_max >> 20);
  chunker_.add(item, value);
  // A part's first record may tell its moment, and must not make the records behind it look new.
  if (!std::exchange(has_record_, true)) chunker_.cut();
  while (std::optional<Bytes> chunk = chunker_.take()) co_await queue_chunk(std::move(*chunk));
  if (is_turn_over()) co_await next_turn();
  co_return Status();
}

Task<void> BackupSession::queue_chunk(Bytes bytes) {
  while (queued_bytes_ >= window_bytes) co_await changed_.wait();
  if (is_turn_over()) co_await next_turn();
  Bytes hash = sha256(bytes);
  queued_bytes_ += bytes.size();
  queued_.push_back({.bytes = std::move(bytes), .sha256 = std::move(hash)});
  changed_.wake_all();
}

Task<bool> BackupSession::offer() {
  offered_.clear();
  co_await wait_until([this] { return queued_bytes_ >= window_bytes || outcome_.has_value(); });
  offered_ = std::exchange(queued_, {});
  queued_bytes_ = 0;
  changed_.wake_all();
  const bool has_failed = outcome_ && !*outcome_;
  co_return !outcome_ || (!has_failed && !offered_.empty());
}

// Restoring.

Task<bool> BackupSession::feed(Bytes bytes) {
  co_await wait_until([this] { return queued_bytes_ < window_bytes || outcome_.has_value(); });
  // A call that has ended needs no more bytes.
  if (outcome_ || bytes.empty()) co_return true;
  if (queued_bytes_ >= window_bytes) co_return false;
  queued_bytes_ += bytes.size();
  fed_.push_back(std::move(bytes));
  changed_.wake_all();
  co_return true;
}

Task<void> BackupSession::finish() {
  is_fed_ = true;
  changed_.wake_all();
  co_await wait_until([this] { return outcome_.has_value(); });
}

/// Puts the next record into `peeked_`, which stays empty at the end.
Task<Status> BackupSession::peek() {
  if (is_turn_over()) co_await next_turn();
  while (!peeked_) {
    CO_TRY(peeked_, decoder_.next());
    if (peeked_) break;
    while (fed_.empty() && !is_fed_) co_await changed_.wait();
    if (fed_.empty()) {
      CO_TRY_STATUS(decoder_.finish());
      break;
    }
    queued_bytes_ -= fed_.front().size();
    decoder_.feed(std::move(fed_.front()));
    fed_.pop_front();
    changed_.wake_all();
  }
  co_return guard_ ? co_await guard_() : Status();
}

Task<Result<std::optional<BackupRecord>>> BackupSession::next_head() {
  while (true) {
    CO_TRY_STATUS(co_await peek());
    const std::optional<BackupRecordView> record = std::exchange(peeked_, std::nullopt);
    if (!record) co_return std::nullopt;
    if (record->is_head()) co_return record->copy();
  }
}

Task<Result<std::optional<Bytes>>> BackupSession::next_content() {
  CO_TRY_STATUS(co_await peek());
  if (!peeked_ || peeked_->is_head()) co_return std::nullopt;
  Bytes content = pooled_room(peeked_->value.size());
  content += std::exchange(peeked_, std::nullopt)->value;
  co_return content;
}

}  // namespace asterism
