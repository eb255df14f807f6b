// Port: users' programs, each in a process of its own.
//
// A program runs as the node's user, can read the node's files and signal it, unless it is `isolated` and the machine
// allows that: see Programs::isolation().
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/time.h"
#include "engine/ports/callback.h"

namespace asterism {

/// Program objects of one node at a time, ended ones included.
inline constexpr size_t programs_max = 128;
/// Arguments, environment and directory together.
inline constexpr size_t program_options_bytes_max = 128 << 10;

/// Zero means no limit.
struct ProgramLimits {
  /// Of all processes together where a cgroup enforces it. Otherwise the private writable memory of each process:
  /// allocations beyond it fail, the program ends in its own way, and the limit does not show in ProgramEnd.
  uint64_t memory_bytes = 0;
  /// Of each process, rounded up to seconds. Shows in ProgramEnd only where it ended the program itself, not a child.
  Duration processor_time{0};
  /// From the start, including waits for the node to read or write.
  Duration run_time{0};
  /// Standard output and error together. The bytes up to the limit are delivered.
  uint64_t output_bytes = 0;
  /// Processes and threads at a time, and the cores that they may keep busy. Only cgroups enforce these two.
  uint32_t processes = 0, cores = 0;
};

/// What this machine enforces for isolated programs.
struct Isolation {
  /// The user nobody, a process namespace, and a mount namespace with a private /tmp.
  bool separation = false;
  bool memory = false, processes = false, cores = false;  // by cgroups
  bool complete() const { return separation && memory && processes && cores; }
};

struct ProgramOptions {
  std::vector<std::string> arguments{};    // the first is the program: a path, or a name in the PATH of `environment`
  std::vector<std::string> environment{};  // "NAME=value"; the node's variables are not inherited
  std::string directory = "/";             // a path of the machine, not of the Disk
  ProgramLimits limits{};
  /// The program gets as much isolation as the machine allows. If `directory` is "/", it gets a new one, which is
  /// removed at its end.
  bool isolated = false;
  /// Of an isolated program. Files and folders for its directory, where they are executable: each a path of the machine
  /// and then its name there. Large files and folders are read-only.
  std::vector<std::string> files{};
  /// A folder of the machine that an isolated program sees empty.
  std::string hidden{};
  /// An isolated program gets a network namespace without any interface.
  bool offline = false;
};

enum class ProgramLimit : uint8_t { none, processor_time, run_time, output, memory, processes };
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
  /// The first call tries it out, which takes some milliseconds.
  virtual Isolation isolation() = 0;
};

}  // namespace asterism
