// Writes that go past the page cache, begun and ended by the loop's thread: no other one has to wake up for them.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "engine/base/bytes.h"

namespace asterism {

/// Linux AIO (io_submit(2)) on descriptors that were opened with O_DIRECT. Destroying it waits for pending writes
/// and drops their callbacks.
class DirectWrites {
 public:
  /// Addresses, places and sizes of such writes are multiples of this, which suits every disk.
  static constexpr size_t block_bytes = 4096;
  static constexpr size_t most = 64;  // under way
  /// How many bytes were written, or minus errno.
  using Done = std::move_only_function<void(int64_t written)>;

  explicit DirectWrites(boost::asio::io_context& io);
  DirectWrites(const DirectWrites&) = delete;
  ~DirectWrites();

  /// The bytes, which must stay until then, survive a loss of power when it is done. -EAGAIN: the thread would have had
  /// to wait for something. False, and nothing was begun, where the system has no such writes or no room for one more.
  bool start(int descriptor, BytesView bytes, uint64_t offset, Done done);

 private:
  struct Write;
  bool open();
  void wait();
  void collect();

  boost::asio::io_context& io_;
  std::optional<boost::asio::posix::stream_descriptor> completed_;  // an eventfd
  unsigned long context_ = 0;
  bool unavailable_ = false;
  std::vector<std::unique_ptr<Write>> started_;
};

}  // namespace asterism
