#include "engine/runtime/io.h"

namespace asterism {

Task<Status> receive(Stream& stream, ReceiveBuffer& into, size_t max_bytes) {
  if (auto body = into.begin_body()) {
    const auto fill = [&](auto done) { stream.fill(std::move(body->bytes), body->filled, std::move(done)); };
    CO_TRY(Bytes whole, co_await async<Bytes>(fill));
    into.feed_body(std::move(whole));
    co_return Status();
  }
  CO_TRY(Bytes bytes, co_await read(stream, into.read_bytes(max_bytes)));
  if (bytes.empty()) co_return fail(ErrorCode::closed, "the peer closed the connection");
  into.feed(std::move(bytes));
  co_return Status();
}

}  // namespace asterism
