#include "engine/runtime/real/log_sink.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "engine/runtime/real/core.h"
#include "engine/runtime/real/system_file.h"

namespace asterism {

static constexpr size_t max_line_bytes = 4096, waiting_line_bytes_max = 4 << 20;
static constexpr auto line_write_patience = std::chrono::milliseconds(100);

std::string format_log_line(int64_t wall_us, LogLevel level, std::string_view component, std::string_view message) {
  const time_t seconds = wall_us / 1'000'000;
  tm parts;
  gmtime_r(&seconds, &parts);
  std::string line = fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:06}Z {} {} ", parts.tm_year + 1900,
                                 parts.tm_mon + 1, parts.tm_mday, parts.tm_hour, parts.tm_min, parts.tm_sec,
                                 wall_us % 1'000'000, to_string(level), component.empty() ? "-" : component);
  for (char c : message) {
    if (line.size() + 8 > max_line_bytes) {
      line += "...";
      break;
    }
    if (static_cast<unsigned char>(c) >= 0x20 && c != 0x7f)
      line += c;
    else if (c == '\n')
      line += "\\n";
    else
      line += fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
  }
  line += '\n';
  return line;
}

static void write_line(int descriptor, const std::string& line) {
  while (::write(descriptor, line.data(), line.size()) < 0 && errno == EINTR) {
  }
}

void DescriptorLogSink::write(LogLevel level, std::string_view component, std::string_view message) {
  write_line(descriptor_, format_log_line(RealClock().wall_now().us, level, component, message));
}

Result<std::unique_ptr<FileLogSink>> FileLogSink::open(const std::string& path, uint64_t max_bytes) {
  std::unique_ptr<FileLogSink> sink(new FileLogSink(path, max_bytes));
  if (!sink->reopen()) return std::unexpected(error_from_errno(errno, "open log " + path));
  return sink;
}

FileLogSink::~FileLogSink() {
  thread_.reset();
  if (descriptor_ >= 0) ::close(descriptor_);
}

bool FileLogSink::reopen() {
  if (descriptor_ >= 0) ::close(descriptor_);
  descriptor_ = ::open(path_.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0640);
  if (descriptor_ < 0) return false;
  struct stat status;
  size_ = ::fstat(descriptor_, &status) == 0 ? static_cast<uint64_t>(status.st_size) : 0;
  return true;
}

void FileLogSink::write(LogLevel level, std::string_view component, std::string_view message) {
  std::string line = format_log_line(RealClock().wall_now().us, level, component, message);
  std::unique_lock lock(mutex_);
  if (queued_bytes_ - written_bytes_ > waiting_line_bytes_max) {
    ++dropped_lines_;
    return;
  }
  queued_bytes_ += line.size();
  const uint64_t end = queued_bytes_;
  thread_->submit([this, line = std::move(line)] { write_queued(line); });
  if (is_behind_) return;
  const bool is_written = line_written_.wait_for(lock, line_write_patience, [&] { return written_bytes_ >= end; });
  if (!is_written) is_behind_ = true;
}

void FileLogSink::write_queued(const std::string& line) {
  append(line);
  std::unique_lock lock(mutex_);
  written_bytes_ += line.size();
  const bool has_caught_up = written_bytes_ == queued_bytes_;
  if (has_caught_up) is_behind_ = false;
  const uint64_t dropped = has_caught_up ? std::exchange(dropped_lines_, 0) : 0;
  lock.unlock();
  line_written_.notify_all();
  if (dropped == 0) return;
  const std::string notice = fmt::format("{} lines were dropped while the disk did not take them", dropped);
  append(format_log_line(RealClock().wall_now().us, LogLevel::warning, "log", notice));
}

void FileLogSink::append(const std::string& line) {
  if (size_ + line.size() > max_bytes_) {
    ::rename(path_.c_str(), (path_ + ".1").c_str());
    reopen();
  }
  if (descriptor_ < 0) return;
  size_ += line.size();
  write_line(descriptor_, line);
}

}  // namespace asterism
