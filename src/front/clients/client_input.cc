#include "front/clients/client_input.h"

#include "engine/base/work.h"
#include "engine/runtime/timeout.h"

namespace asterism {

constexpr size_t read_bytes_max = 256 << 10, largest_frame_bytes = 130 << 20;

Task<Status> ClientInput::receive(Duration silence_max) {
  // A connection that waits keeps no more than the beginning of a frame.
  if (taken_ > 0) Bytes(BytesView(bytes_).substr(std::exchange(taken_, 0))).swap(bytes_);
  Result<Bytes> more;
  if (silence_max == 0s)
    more = co_await read(stream_, read_bytes_max);
  else
    more = co_await with_timeout(silence_max, read_some(stream_, read_bytes_max));
  if (!more) co_return fail(more.error());
  if (more->empty()) co_return fail(ErrorCode::closed, "the peer has closed the connection");
  // Doubling would copy up to 128 MiB at once. Reserved pages cost nothing until they are written.
  if (bytes_.size() >= much_memory_bytes) bytes_.reserve(largest_frame_bytes);
  append_received(bytes_, std::move(*more));
  co_return Status();
}

Task<Status> ClientInput::receive_at_least(size_t bytes) {
  while (rest().size() < bytes) CO_TRY_STATUS(co_await receive());
  co_return Status();
}

}  // namespace asterism
