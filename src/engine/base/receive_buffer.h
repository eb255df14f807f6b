// What a connection has received and not decoded yet. receive() of engine/runtime/io.h fills it from a stream.
#pragma once

#include <optional>

#include "engine/base/buffer.h"

namespace asterism {

/// Small messages come many at a time and are copied out. A large body is received straight into the block that it is
/// taken in, once the peer has sent a quarter of that size in all: a length alone makes nobody allocate.
class ReceiveBuffer {
 public:
  /// Valid until more is received.
  BytesView view() const { return BytesView(bytes_).substr(taken_); }
  void skip(size_t size) { taken_ += size; }
  /// Skips `head` bytes and takes the `size` behind them. Nothing happens where they are not all there: ask for the
  /// same again when more was received. Until then view() may show the head alone.
  std::optional<Bytes> take(size_t head, size_t size);

  // For the code that reads the stream.

  struct Body {
    Bytes bytes;
    size_t filled = 0;
  };
  /// The large body that take() waits for, to be filled and given to feed_body(). Else feed() takes the next bytes.
  std::optional<Body> begin_body();
  void feed_body(Bytes body);
  void feed(Bytes bytes);
  /// Less than `most` behind a large body: what follows is likely large too, and would be copied.
  size_t read_bytes(size_t most) const;
  uint64_t received() const { return received_; }

 private:
  Bytes bytes_;
  size_t taken_ = 0;
  size_t awaited_head_ = 0, awaited_size_ = 0;
  std::optional<Bytes> body_;  // whole; its head is in bytes_
  size_t body_missing_ = 0;
  bool after_large_ = false;
  uint64_t received_ = 0;
};

}  // namespace asterism
