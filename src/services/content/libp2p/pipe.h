// What sockets and streams have in common, and multistream-select on it.
#pragma once

#include "engine/base/buffer.h"
#include "engine/base/result.h"
#include "engine/runtime/task.h"

namespace asterism::content {

/// Bytes that were received and not consumed yet. It holds no memory while it is empty.
class Inbox {
 public:
  BytesView view() const { return BytesView(bytes_).substr(consumed_); }
  size_t size() const { return bytes_.size() - consumed_; }
  void append(BytesView more);
  void consume(size_t count);

 private:
  Bytes bytes_;
  size_t consumed_ = 0;
};

/// One task may receive and one may send. After a cancelled call it is only destroyed.
class Pipe {
 public:
  virtual ~Pipe() = default;
  /// Valid until the task suspends.
  virtual BytesView unread() const = 0;
  virtual void consume(size_t count) = 0;
  /// Waits until unread() has grown. Errors: closed, also at the end; corrupt, io.
  virtual Task<Status> receive() = 0;
  /// Errors: closed, io, timeout.
  virtual Task<Status> send(Buffers pieces) = 0;
};

// None of these has a limit in time. Their errors include those of the pipe.

/// A message behind its length. Errors: corrupt, too_large.
Task<Result<Bytes>> read_message(Pipe& pipe, size_t bytes_max);
Task<Status> write_message(Pipe& pipe, BytesView message);
/// Proposes the protocols in turn until the peer takes one. Errors: unsupported, corrupt.
Task<Status> propose_protocols(Pipe& pipe, std::vector<std::string> protocols);
/// Yields the first of the peer's proposals that is among `protocols`. Errors: unsupported, corrupt.
Task<Result<std::string>> accept_protocol(Pipe& pipe, std::vector<std::string> protocols);

}  // namespace asterism::content
