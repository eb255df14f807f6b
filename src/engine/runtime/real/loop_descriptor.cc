#include "engine/runtime/real/loop_descriptor.h"

#include <boost/asio/write.hpp>

namespace asterism {

void LoopDescriptor::wait_readable(Callback<void> done) {
  ASSERT(!*readable_);
  *readable_ = std::move(done);
  stream_.async_wait(stream_.wait_read, [pending = std::weak_ptr(readable_)](const boost::system::error_code&) {
    if (const auto callback = pending.lock()) std::exchange(*callback, nullptr)({});
  });
}

void LoopDescriptor::read(Callback<Bytes> done) {
  wait_readable([this, callback = std::move(done)](Status) mutable {
    const ssize_t size = ::recv(number(), core_.scratch.get(), RealCore::Impl::scratch_bytes, 0);
    if (size < 0 && errno == EAGAIN) return read(std::move(callback));
    if (size <= 0) return callback(fail(ErrorCode::closed, "the connection between node and worker process ended"));
    callback(Bytes(core_.scratch.get(), static_cast<size_t>(size)));
  });
}

void LoopDescriptor::write(Bytes bytes, Callback<void> done) {
  ASSERT(!*written_);
  *written_ = std::move(done);
  const auto owned = std::make_shared<Bytes>(std::move(bytes));
  const std::weak_ptr pending = written_;
  // Asked between partial writes, when the stream may be gone. SIZE_MAX keeps a message in one system call.
  auto next_size = [pending](const boost::system::error_code& error, size_t) {
    return error || pending.expired() ? size_t{0} : SIZE_MAX;
  };
  auto ended = [owned, pending](const boost::system::error_code& error, size_t) {
    if (const auto callback = pending.lock())
      std::exchange(*callback, nullptr)(error ? fail(ErrorCode::closed, "write: {}", error.message()) : Status());
  };
  boost::asio::async_write(stream_, boost::asio::buffer(*owned), next_size, ended);
}

void LoopDescriptor::close() {
  ASSERT(!*written_);
  boost::system::error_code ignored;
  (void)stream_.close(ignored);
}

}  // namespace asterism
