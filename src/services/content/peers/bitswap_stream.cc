#include "services/content/peers/bitswap_stream.h"

namespace asterism::content {

/// Helia resets a stream after 10 s without a message, and would lose one that is then in flight.
constexpr Duration outlet_idle_limit = 5s;

Task<Result<MuxStream::Payload>> read_bitswap_payload(MuxStream& stream) {
  while (true) {
    const BytesView unread = stream.unread();
    ByteReader in(unread);
    const uint64_t size = in.varint();
    if (in.failed() && unread.size() < varint_bytes_max) {
      CO_TRY_STATUS(co_await stream.receive());
      continue;
    }
    if (in.failed()) co_return fail(ErrorCode::corrupt, "the length of a message is malformed");
    if (size > BitswapMessage::bytes_max)
      co_return fail(ErrorCode::too_large, "a message has {} bytes, and {} is the most", size,
                     BitswapMessage::bytes_max);
    stream.consume(unread.size() - in.remaining());
    co_return co_await stream.read_payload(size);
  }
}

Task<Status> BitswapOutlet::open() {
  const Executor& executor = peer_.tasks.executor();
  if (stream_ && !stream_->is_broken() && executor.now() - used_at_ < outlet_idle_limit) co_return Status();
  if (stream_) std::exchange(stream_, nullptr)->finish();
  CO_TRY(stream_, co_await peer_.open({std::string(bitswap_protocol), std::string(old_bitswap_protocol)}));
  used_at_ = executor.now();
  co_return Status();
}

Task<Result<Semaphore::Permit>> BitswapOutlet::reserve(uint64_t bytes) {
  CO_TRY_STATUS(co_await open());
  co_return co_await stream_->reserve_to_send(bytes);
}

Task<Status> BitswapOutlet::send(Buffers message) {
  CO_TRY_STATUS(co_await open());
  if (!co_await stream_->send(message)) {
    CO_TRY_STATUS(co_await open());
    CO_TRY_STATUS(co_await stream_->send(std::move(message)));
  }
  used_at_ = peer_.tasks.executor().now();
  co_return Status();
}

}  // namespace asterism::content
