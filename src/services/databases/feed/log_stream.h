// Receives the decoded transactions of a database, and keeps a bounded amount of them.
#pragma once

#include "engine/runtime/channel.h"
#include "engine/runtime/task_group.h"
#include "front/feeds/change_log.h"
#include "services/databases/server/link.h"

namespace asterism::databases {

struct ReceivedTransaction {
  struct Line {
    std::string text;
    uint64_t number = 0;
    bool is_cut = false;
  };
  uint32_t id = 0;
  LoggedTransaction head{};  // without changes
  std::vector<Line> lines{};
  bool moves_rows = false;      // a split's transaction; its further lines are left out
  bool changes_shards = false;  // the transaction may have added a shard
};

class LogStream {
 public:
  /// The stream stops receiving while it buffers this many bytes. Only a larger transaction is taken in parts.
  static constexpr size_t kept_bytes_max = 4 << 20;
  /// A longer line is cut.
  static constexpr size_t line_bytes_max = 16 << 20;

  /// The link must be streaming from `position` on. The executor must outlive the stream.
  LogStream(Executor& executor, std::unique_ptr<Link> link, uint64_t position, std::function<void()> on_news);

  /// Resumes a large transaction whose first `lines_taken` lines another stream has returned. The transaction gets its
  /// commit's position and time from `head`.
  void resume(uint32_t id, const LoggedTransaction& head, uint64_t lines_taken);

  const Status& status() const { return status_; }
  bool has_news() const { return !status_ || position_ > taken_position_ || has_part(); }
  /// Returns the log position after all transactions that have ended.
  uint64_t position() const { return position_; }
  /// Returns the transactions that have ended, or else the next part of an open transaction that fills the buffer.
  std::vector<ReceivedTransaction> take();
  /// Skips the rest of the transaction that take() has returned in part, and returns its head. No call may follow.
  Task<Result<LoggedTransaction>> skip_to_commit();

 private:
  struct Resumed {
    uint32_t id = 0;
    LoggedTransaction head;
    uint64_t lines_taken = 0;
  };

  bool has_part() const { return ended_.empty() && bytes_ >= kept_bytes_max; }
  Task<void> run();
  Task<Status> receive();
  void take_line(std::string_view text, uint64_t position, bool is_cut);

  Executor& executor_;
  const std::unique_ptr<Link> link_;
  const std::function<void()> on_news_;
  Status status_;
  uint64_t position_, taken_position_;
  std::vector<ReceivedTransaction> ended_;
  std::optional<ReceivedTransaction> open_;
  uint64_t lines_ = 0;                 // lines of open_ since its beginning
  size_t bytes_ = 0, open_bytes_ = 0;  // bytes_ includes open_bytes_
  std::optional<Resumed> resumed_;
  WaitQueue changed_;
  TaskGroup tasks_;
};

}  // namespace asterism::databases
