#include "engine/base/receive_buffer.h"

#include <algorithm>

#include "engine/base/assert.h"

namespace asterism {

std::optional<Bytes> ReceiveBuffer::take(size_t head, size_t size) {
  if (body_) {
    ASSERT(head == awaited_head_ && size == body_->size());
  } else if (view().size() < head + size) {
    awaited_head_ = head;
    awaited_size_ = size;
    return std::nullopt;
  }
  awaited_size_ = 0;
  after_large_ = size >= large_payload_bytes;
  taken_ += head;
  if (body_) return std::exchange(body_, std::nullopt);
  const BytesView body = view().substr(0, size);
  taken_ += size;
  if (!after_large_) return Bytes(body);
  Bytes copy = pooled_bytes(size);
  body.copy(copy.data(), size);
  return copy;
}

std::optional<ReceiveBuffer::Body> ReceiveBuffer::begin_body() {
  if (awaited_size_ < large_payload_bytes || awaited_size_ / 4 > received_ || view().size() < awaited_head_)
    return std::nullopt;
  const BytesView begun = view().substr(awaited_head_);
  Body body{pooled_bytes(std::exchange(awaited_size_, 0)), begun.size()};
  begun.copy(body.bytes.data(), begun.size());
  body_missing_ = body.bytes.size() - body.filled;
  bytes_ = Bytes(view().substr(0, awaited_head_));
  bytes_.shrink_to_fit();
  taken_ = 0;
  return body;
}

void ReceiveBuffer::feed_body(Bytes body) {
  received_ += body_missing_;
  body_ = std::move(body);
}

void ReceiveBuffer::feed(Bytes bytes) {
  received_ += bytes.size();
  awaited_size_ = 0;
  if (taken_ == bytes_.size()) {
    bytes_ = std::move(bytes);
  } else {
    bytes_.erase(0, taken_);
    bytes_ += bytes;
  }
  taken_ = 0;
}

size_t ReceiveBuffer::read_bytes(size_t most) const {
  constexpr size_t head_bytes = 1024;
  return after_large_ && view().empty() ? std::min(most, head_bytes) : most;
}

}  // namespace asterism
