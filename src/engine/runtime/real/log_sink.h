// Where the log lines of a real process go.
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <string>

#include "engine/base/log.h"
#include "engine/base/result.h"
#include "engine/runtime/real/thread_pool.h"

namespace asterism {

/// One line: "2026-01-31T12:00:00.123456Z info component message". Control bytes inside a message are escaped, so a
/// peer cannot forge lines; a line is cut at 4,096 bytes. Written at once by one system call. From any thread.
std::string format_log_line(int64_t wall_us, LogLevel level, std::string_view component, std::string_view message);

/// Writes to a descriptor that it does not own, such as standard error (2). Lines that cannot be written are dropped.
class DescriptorLogSink final : public LogSink {
 public:
  explicit DescriptorLogSink(int descriptor) : descriptor_(descriptor) {}
  void write(LogLevel level, std::string_view component, std::string_view message) override;

 private:
  int descriptor_;
};

/// Appends to a file. At `max_bytes` the file is renamed to "<path>.1", whose predecessor is lost: two files at most.
///
/// A disk that hangs must not hold the event loop. So a thread writes, and write() waits for it for 100 ms at most;
/// then no call waits until the thread has caught up. Beyond 4 MiB of waiting lines, further ones are dropped and
/// counted.
class FileLogSink final : public LogSink {
 public:
  static Result<std::unique_ptr<FileLogSink>> open(const std::string& path, uint64_t max_bytes = 16 << 20);
  ~FileLogSink() override;
  void write(LogLevel level, std::string_view component, std::string_view message) override;

 private:
  FileLogSink(std::string path, uint64_t max_bytes) : path_(std::move(path)), max_bytes_(max_bytes) {}
  bool reopen();
  void append(const std::string& line);
  void write_queued(const std::string& line);

  // For the thread.
  std::string path_;
  uint64_t max_bytes_;
  int descriptor_ = -1;
  uint64_t size_ = 0;

  std::mutex mutex_;  // guards what follows
  std::condition_variable line_written_;
  uint64_t queued_bytes_ = 0, written_bytes_ = 0;  // since the start
  uint64_t dropped_lines_ = 0;
  bool is_behind_ = false;
  std::unique_ptr<ThreadPool> thread_ = std::make_unique<ThreadPool>(1);
};

}  // namespace asterism
