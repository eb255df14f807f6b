// Reads the packets of Erlang's protocols from a stream.
#pragma once

#include "engine/ports/network.h"
#include "engine/runtime/task.h"

namespace asterism::applications {

class Wire {
 public:
  static constexpr size_t frame_header_bytes = 4, frame_bytes_max = 16 << 20;

  explicit Wire(std::unique_ptr<Stream> stream) : stream_(std::move(stream)) {}

  Stream& stream() { return *stream_; }
  /// The bytes that have arrived and were not taken; valid until the next fill().
  BytesView buffered() const { return BytesView(buffer_).substr(skipped_); }
  /// Waits until so many bytes are buffered. Errors: closed, io.
  Task<Status> fill(size_t bytes);
  /// The next packet that has two bytes of length. Errors: likewise; too_large beyond 1 KiB.
  Task<Result<Bytes>> packet();
  /// The next frame that follows the handshake, valid until the next fill(); an empty one is a tick. Nothing where it
  /// is not all buffered: wait with fill_frame(). Errors: too_large, after which skip_frame() can go on.
  Result<std::optional<BytesView>> take_frame();
  /// Waits for more bytes. Errors: closed, io.
  Task<Status> fill_frame() { return fill(buffered().size() + 1); }
  /// Passes over a frame that is too large, and returns its first bytes. Errors: closed, io.
  Task<Result<Bytes>> skip_frame();

 private:
  /// 0 where the length is not buffered.
  size_t frame_bytes() const;

  std::unique_ptr<Stream> stream_;
  Bytes buffer_;
  size_t skipped_ = 0;
};

}  // namespace asterism::applications
