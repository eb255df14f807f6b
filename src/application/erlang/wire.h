// Reads the packets of Erlang's protocols from a stream.
#pragma once

#include "ports/network.h"
#include "runtime/task.h"

namespace asterism::application {

class Wire {
 public:
  explicit Wire(std::unique_ptr<Stream> stream) : stream_(std::move(stream)) {}

  Stream& stream() { return *stream_; }
  /// The bytes that have arrived and were not skipped; valid until the next fill().
  BytesView buffered() const { return BytesView(buffer_).substr(skipped_); }
  void skip(size_t bytes) { skipped_ += bytes; }
  /// Waits until so many bytes are buffered. Errors: closed, io.
  Task<Status> fill(size_t bytes);
  /// The next packet that has two bytes of length. Errors: likewise; too_large beyond 1 KiB.
  Task<Result<Bytes>> packet();

 private:
  std::unique_ptr<Stream> stream_;
  Bytes buffer_;
  size_t skipped_ = 0;
};

}  // namespace asterism::application
