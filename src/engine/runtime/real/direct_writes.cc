#include "engine/runtime/real/direct_writes.h"

#include <linux/aio_abi.h>
#include <linux/fs.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>

namespace asterism {

struct DirectWrites::Write {
  iocb request{};
  Done done;
};

DirectWrites::DirectWrites(boost::asio::io_context& io) : io_(io) {}

DirectWrites::~DirectWrites() {
  if (context_ != 0) syscall(SYS_io_destroy, context_);
}

bool DirectWrites::open() {
  if (context_ != 0 || unavailable_) return !unavailable_;
  const int event = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
  unavailable_ = event < 0 || syscall(SYS_io_setup, most, &context_) != 0;
  if (unavailable_) {
    if (event >= 0) ::close(event);
    return false;
  }
  completed_.emplace(io_, event);
  wait();
  return true;
}

bool DirectWrites::start(int descriptor, BytesView bytes, uint64_t offset, Done done) {
  if (started_.size() == most || !open()) return false;
  auto write = std::make_unique<Write>();
  iocb& request = write->request;
  request.aio_data = reinterpret_cast<uint64_t>(write.get());
  request.aio_lio_opcode = IOCB_CMD_PWRITE;
  request.aio_rw_flags = RWF_DSYNC | RWF_NOWAIT;
  request.aio_fildes = static_cast<uint32_t>(descriptor);
  request.aio_buf = reinterpret_cast<uint64_t>(bytes.data());
  request.aio_nbytes = bytes.size();
  request.aio_offset = static_cast<int64_t>(offset);
  request.aio_flags = IOCB_FLAG_RESFD;
  request.aio_resfd = static_cast<uint32_t>(completed_->native_handle());
  write->done = std::move(done);
  iocb* requests[] = {&request};
  if (syscall(SYS_io_submit, context_, 1, requests) != 1) return false;
  started_.push_back(std::move(write));
  return true;
}

void DirectWrites::wait() {
  completed_->async_wait(boost::asio::posix::stream_descriptor::wait_read,
                         [this](const boost::system::error_code& error) {
                           if (error) return;
                           uint64_t count = 0;
                           (void)!::read(completed_->native_handle(), &count, sizeof count);
                           wait();
                           collect();
                         });
}

void DirectWrites::collect() {
  std::array<io_event, most> events;
  timespec now{};
  const long count = syscall(SYS_io_getevents, context_, 0, events.size(), events.data(), &now);
  for (long i = 0; i < count; ++i) {
    const auto address_of = [](const auto& each) { return reinterpret_cast<uintptr_t>(each.get()); };
    const auto found = std::ranges::find(started_, events[static_cast<size_t>(i)].data, address_of);
    const auto write = std::move(*found);
    started_.erase(found);
    write->done(events[static_cast<size_t>(i)].res);
  }
}

}  // namespace asterism
