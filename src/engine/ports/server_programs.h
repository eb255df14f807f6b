// Port: servers of other makers, which a node runs beside itself and reaches by Unix sockets.
#pragma once

#include <memory>
#include <string>

#include "engine/ports/network.h"
#include "engine/ports/programs.h"

namespace asterism {

/// Destroying it kills the server with its descendants, and drops a pending callback.
class ServerProgram {
 public:
  virtual ~ServerProgram() = default;
  /// All that its processes have written to standard output and error since the last call. Unlike a Program's output,
  /// no byte is in transit. Errors: closed, once all processes have ended.
  virtual Result<Bytes> take_log() = 0;
  /// Completes when take_log() has something, or earlier. One call may be in flight.
  virtual void wait_for_log(Callback<void> done) = 0;
  /// `path`: of the machine, and of any length. Errors: not_found, unavailable, overloaded, io.
  virtual Result<std::unique_ptr<Stream>> connect(const std::string& path) = 0;
  /// Of the process that listened at the first connect(). False before any other process can notice its end.
  virtual bool lives() = 0;
};

/// The Programs of a real machine implement it too.
class ServerPrograms {
 public:
  virtual bool is_installed(const std::string& path) = 0;
  /// Errors: those of Programs::start.
  virtual Result<std::unique_ptr<ServerProgram>> start_server(ProgramOptions options) = 0;
  /// Replaces the socket at this path of the machine. Whoever reaches its folder may connect. Errors: not_found, io.
  virtual Result<std::unique_ptr<Listener>> listen(const std::string& path) = 0;

 protected:
  ~ServerPrograms() = default;
};

}  // namespace asterism
