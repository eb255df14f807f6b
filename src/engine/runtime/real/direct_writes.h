// Writes that go past the page cache, begun and ended by the loop's thread: no other one has to wake up for them.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/runtime/real/readiness.h"
#include "engine/runtime/real/system_file.h"

namespace asterism {

/// Linux AIO (io_submit(2)) on descriptors that were opened with O_DIRECT. Destroying it waits for pending writes
/// and drops their callbacks.
class DirectWrites final : Readiness::Watcher {
 public:
  /// Addresses, places and sizes of such writes are multiples of this, which suits every disk.
  static constexpr size_t block_bytes = 4096;
  static constexpr size_t most = 64;  // under way
  /// How many bytes were written, or minus errno.
  using Done = std::move_only_function<void(int64_t written)>;

  explicit DirectWrites(Readiness& readiness);
  DirectWrites(const DirectWrites&) = delete;
  ~DirectWrites();

  /// The bytes, which must stay until then, survive a loss of power when it is done. -EAGAIN: the thread would have had
  /// to wait for something. False, and nothing was begun, where the system has no such writes or no room for one more.
  bool start(int descriptor, BytesView bytes, uint64_t offset, Done done);

 private:
  struct Write;
  bool open();
  void on_ready(uint32_t events) override;

  Readiness& readiness_;
  Descriptor completed_;  // an eventfd that is never read: each increment is an event
  unsigned long context_ = 0;
  bool unavailable_ = false;
  std::vector<std::unique_ptr<Write>> started_;
};

}  // namespace asterism
