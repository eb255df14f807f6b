// Reads and writes of a stream as tasks, which with_timeout() takes.
#pragma once

#include "runtime/io.h"

namespace asterism {

inline Task<Result<Bytes>> read_some(Stream& stream, size_t most) { co_return co_await read(stream, most); }

/// `bytes`: one piece, or a vector of them.
template <class Pieces>
Task<Status> write_all(Stream& stream, Pieces bytes) {
  co_return co_await write(stream, std::move(bytes));
}

}  // namespace asterism
