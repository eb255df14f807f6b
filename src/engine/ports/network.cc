#include "engine/ports/network.h"

namespace asterism {

std::string Address::to_string() const {
  return host.find(':') == std::string::npos ? fmt::format("{}:{}", host, port) : fmt::format("[{}]:{}", host, port);
}

void Stream::fill(Bytes bytes, size_t filled, Callback<Bytes> done) {
  const size_t missing = bytes.size() - filled;
  read(missing, [this, bytes = std::move(bytes), filled, done = std::move(done)](Result<Bytes> more) mutable {
    if (!more) return done(std::move(more));
    if (more->empty()) return done(fail(ErrorCode::closed, "the peer closed the connection"));
    filled += more->copy(bytes.data() + filled, more->size());
    if (filled == bytes.size()) return done(std::move(bytes));
    fill(std::move(bytes), filled, std::move(done));
  });
}

}  // namespace asterism
