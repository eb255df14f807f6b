// Connecting, reading and writing as tasks, which with_timeout() takes.
#pragma once

#include "engine/runtime/io.h"

namespace asterism {

inline Task<Result<std::unique_ptr<Stream>>> connect_stream(Network& network, Address address) {
  co_return co_await connect(network, address);
}

inline Task<Result<Bytes>> read_some(Stream& stream, size_t most) { co_return co_await read(stream, most); }

/// Copies only where earlier bytes are left.
inline void append_received(Bytes& in, Bytes more) {
  if (in.empty())
    in = std::move(more);
  else
    in += more;
}

/// `bytes`: one piece, or a vector of them.
template <class Pieces>
Task<Status> write_all(Stream& stream, Pieces bytes) {
  co_return co_await write(stream, std::move(bytes));
}

}  // namespace asterism
