#include "services/applications/erlang/wire.h"

#include "engine/runtime/io.h"

namespace asterism::applications {

constexpr size_t wire_read_bytes = 64 << 10, packet_bytes_max = 1 << 10;

Task<Status> Wire::fill(size_t bytes) {
  buffer_.erase(0, std::exchange(skipped_, 0));
  if (buffer_.empty() && buffer_.capacity() > 4 * wire_read_bytes) buffer_.shrink_to_fit();
  while (buffer_.size() < bytes) {
    CO_TRY(const Bytes more, co_await read(*stream_, wire_read_bytes));
    if (more.empty()) co_return fail(ErrorCode::closed, "the peer closed the connection");
    buffer_ += more;
  }
  co_return Status();
}

Task<Result<Bytes>> Wire::packet() {
  CO_TRY_STATUS(co_await fill(2));
  const size_t size = load_big_endian<uint16_t>(buffered().data());
  if (size > packet_bytes_max) co_return fail(ErrorCode::too_large, "a packet has {} bytes", size);
  CO_TRY_STATUS(co_await fill(2 + size));
  Bytes packet(buffered().substr(2, size));
  skipped_ += 2 + size;
  co_return packet;
}

size_t Wire::frame_bytes() const {
  return buffered().size() < frame_header_bytes ? 0 : load_big_endian<uint32_t>(buffered().data());
}

Result<std::optional<BytesView>> Wire::take_frame() {
  const size_t size = frame_bytes();
  if (size > frame_bytes_max)
    return fail(ErrorCode::too_large, "a message has more than {} MiB", frame_bytes_max >> 20);
  if (buffered().size() < frame_header_bytes + size) return std::nullopt;
  const BytesView frame = buffered().substr(frame_header_bytes, size);
  skipped_ += frame_header_bytes + size;
  return frame;
}

Task<Result<Bytes>> Wire::skip_frame() {
  size_t left = frame_header_bytes + frame_bytes();
  CO_TRY_STATUS(co_await fill(wire_read_bytes));
  Bytes beginning(buffered().substr(frame_header_bytes, wire_read_bytes));
  while (left > 0) {
    CO_TRY_STATUS(co_await fill(1));
    skipped_ = std::min(left, buffer_.size());
    left -= skipped_;
  }
  co_return beginning;
}

}  // namespace asterism::applications
