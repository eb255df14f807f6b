// One part of a backup on its way between a service and the command, in either direction.
#pragma once

#include <deque>
#include <functional>

#include "engine/base/buffer.h"
#include "engine/runtime/channel.h"
#include "engine/runtime/task_group.h"
#include "front/service/service_backup.h"

namespace asterism {

/// Runs the service's call beside the command's requests. Holds about three windows of chunks, and one record.
class BackupSession final : public BackupWriter, public BackupReader {
 public:
  static constexpr size_t window_bytes = 2 << 20;
  /// A request is answered by then, whether the service has come further or not.
  static constexpr Duration wait_limit = 2s;

  struct Chunk {
    Buffer bytes;
    Bytes sha256;
  };

  explicit BackupSession(Executor& executor, std::vector<BackupHint> earlier_hints = {})
      : executor_(executor), earlier_hints_(std::move(earlier_hints)), tasks_(executor) {}

  /// Once. `call` writes to this session or reads from it.
  void start(Task<Status> call) { tasks_.spawn(run(std::move(call))); }
  /// Before start(): the call gets a record only after this has succeeded.
  void guard_reads(std::function<Task<Status>()> guard) { guard_ = std::move(guard); }
  void cancel() { tasks_.cancel(); }
  /// Cancels a call that still runs, which then has this outcome.
  void abort(Error why);
  /// None while the call runs.
  const std::optional<Status>& outcome() const { return outcome_; }
  std::vector<std::string> take_lacking() { return std::exchange(lacking_, {}); }
  std::map<std::string, std::string> take_unreplicated() { return std::exchange(unreplicated_, {}); }
  std::vector<BackupHint> take_hints() { return std::exchange(hints_, {}); }
  std::vector<std::string> take_notes() { return std::exchange(notes_, {}); }

  /// The chunks of the latest offer().
  const std::vector<Chunk>& offered() const { return offered_; }
  /// Forgets those, and offers the next. False if the call has ended, and no chunk is left.
  Task<bool> offer();
  /// False if the service lags behind: the bytes must come again.
  Task<bool> feed(Bytes bytes);
  /// After the last bytes: waits for the outcome, for wait_limit at most.
  Task<void> finish();

  Task<Status> add(std::string_view item, BytesView value) override;
  void lacks(std::string what) override { lacking_.push_back(std::move(what)); }
  void has_no_replica(std::string id, std::string what) override { unreplicated_[std::move(id)] = std::move(what); }
  void add_hint(BackupHint hint) override { hints_.push_back(std::move(hint)); }
  const std::vector<BackupHint>& hints() const override { return earlier_hints_; }
  Task<Result<std::optional<BackupRecord>>> next_head() override;
  Task<Result<std::optional<Bytes>>> next_content() override;
  void note(std::string words) override { notes_.push_back(std::move(words)); }

 private:
  Task<void> run(Task<Status> call);
  Task<void> queue_chunk(Bytes bytes);
  Task<Status> peek();
  Task<void> wait_until(std::function<bool()> done);
  bool is_turn_over() const;
  Task<void> next_turn();

  Executor& executor_;
  const std::vector<BackupHint> earlier_hints_;
  std::vector<BackupHint> hints_;
  std::function<Task<Status>()> guard_;
  BackupChunker chunker_;
  BackupDecoder decoder_;
  std::vector<Chunk> queued_;  // for the command
  std::deque<Bytes> fed_;      // by the command
  size_t queued_bytes_ = 0;    // of either
  std::vector<Chunk> offered_;
  std::optional<BackupRecordView> peeked_;
  bool has_record_ = false;
  bool is_fed_ = false;  // the command has sent all bytes
  std::optional<Status> outcome_;
  std::vector<std::string> lacking_, notes_;
  std::map<std::string, std::string> unreplicated_;
  Instant turn_began_ = executor_.now();
  WaitQueue changed_;
  TaskGroup tasks_;
};

}  // namespace asterism
