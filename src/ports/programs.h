// Port: users' programs, each in a process of its own.
//
// This is no sandbox. Namespaces, cgroups and a separate user are absent: a program runs as the node's user, can read
// the node's files and signal it, and may start any number of processes. The limits guard against mistakes only.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/time.h"
#include "ports/callback.h"

namespace asterism {

/// Program objects of one node at a time, ended ones included.
inline constexpr size_t programs_max = 128;
/// Arguments, environment and directory together.
inline constexpr size_t program_options_bytes_max = 128 << 10;

/// Zero means no limit.
struct ProgramLimits {
  /// Private writable memory of each process. Allocations beyond it fail, and the program ends in its own way: this
  /// limit never shows in ProgramEnd.
  uint64_t memory_bytes = 0;
  /// Of each process, rounded up to seconds. Shows in ProgramEnd only where it ended the program itself, not a child.
  Duration processor_time{0};
  /// From the start, including waits for the node to read or write.
  Duration run_time{0};
  /// Standard output and error together. The bytes up to the limit are delivered.
  uint64_t output_bytes = 0;
};

struct ProgramOptions {
  std::vector<std::string> arguments{};    // the first is the program: a path, or a name in the PATH of `environment`
  std::vector<std::string> environment{};  // "NAME=value"; the node's variables are not inherited
  std::string directory = "/";             // a path of the machine, not of the Disk
  ProgramLimits limits{};
};

enum class ProgramLimit : uint8_t { none, processor_time, run_time, output };
enum class ProgramOutput : uint8_t { standard, error };

/// Has either a code or a signal. A program that exceeded its output limit may still have exited with 0.
struct ProgramEnd {
  std::optional<int> code{}, signal{};
  ProgramLimit exceeded = ProgramLimit::none;
  bool succeeded() const { return code == 0 && exceeded == ProgramLimit::none; }
};

/// A program with its descendants, which are killed when it ends. All calls come from the core that owns it. One write
/// and one read of each output may be under way. Destroying it kills the program and drops pending callbacks.
class Program {
 public:
  virtual ~Program() = default;
  /// Completes when the pipe of standard input has taken every byte. Errors: closed.
  virtual void write(Bytes bytes, Callback<void> done) = 0;
  /// Ends standard input. Not allowed while a write is under way.
  virtual void close_input() = 0;
  /// Completes with up to 64 KiB, or with no bytes at the end of the output. Unread output blocks the program, so read
  /// both outputs concurrently. Output stays readable after the program's end.
  /// Errors: closed where the worker process ended before the output was complete.
  virtual void read(ProgramOutput output, Callback<Bytes> done) = 0;
  /// Completes when the program and its descendants are gone. Call once.
  /// Errors: not_found, overloaded or io where it could not be started; closed where the worker process ended.
  virtual void wait(Callback<ProgramEnd> done) = 0;
  /// Sends SIGKILL, unless the program has ended.
  virtual void kill() = 0;
};

/// Destroying it, or the end of the node in any way, kills all programs.
class Programs {
 public:
  virtual ~Programs() = default;
  /// Does not wait for the program: a missing file or directory is an error of wait().
  /// Errors: invalid_argument, too_large, overloaded; closed or io where the worker process failed.
  virtual Result<std::unique_ptr<Program>> start(const ProgramOptions& options) = 0;
};

}  // namespace asterism
