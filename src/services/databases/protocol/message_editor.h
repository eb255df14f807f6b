// Tracks the messages in one direction of a session, whose bytes may arrive split anywhere, and replaces some. Pure.
#pragma once

#include <algorithm>
#include <utility>

#include "services/databases/protocol/messages.h"

namespace asterism::databases {

class MessageEditor {
 public:
  static constexpr size_t head_bytes = 1 + wire::length_bytes, shown_bytes_max = 64 << 10;

  /// Calls `edit` for each message, with up to shown_bytes_max of the body if `reads` is true for the type, and else
  /// with none. `edit` may return a replacement for the head and that part. Bytes are held back until `edit` has seen
  /// them. The result is valid until the next call, and as long as `bytes`.
  template <class Reads, class Edit>
  BytesView pass(BytesView bytes, Reads reads, Edit edit) {
    joined_ = held_.empty() ? Bytes() : std::move(std::exchange(held_, {}).append(bytes));
    if (!joined_.empty()) bytes = joined_;
    edited_.clear();
    size_t at = 0;
    size_t copied = 0;
    while (true) {
      const size_t skipped = std::min(body_left_, bytes.size() - at);
      body_left_ -= skipped;
      at += skipped;
      if (bytes.size() - at < head_bytes) break;
      const char type = bytes[at];
      const size_t size = std::max(size_t{1} + load_big_endian<uint32_t>(&bytes[at + 1]), head_bytes);
      const size_t shown = reads(type) ? std::min(size, head_bytes + shown_bytes_max) : head_bytes;
      if (bytes.size() - at < shown) break;
      const BytesView body = bytes.substr(at + head_bytes, shown - head_bytes);
      if (const std::optional<Bytes> replacement = edit(wire::Message{.type = type, .body = body, .size = size})) {
        edited_ += bytes.substr(copied, at - copied);
        edited_ += *replacement;
        copied = at + shown;
      }
      at += shown;
      body_left_ = size - shown;
    }
    if (at < bytes.size()) held_ = bytes.substr(at);
    if (copied == 0) return bytes.substr(0, at);
    edited_ += bytes.substr(copied, at - copied);
    return edited_;
  }

 private:
  Bytes held_, joined_, edited_;
  size_t body_left_ = 0;
};

}  // namespace asterism::databases
