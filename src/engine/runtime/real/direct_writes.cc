#include "engine/runtime/real/direct_writes.h"

#include <linux/aio_abi.h>
#include <linux/fs.h>
#include <sys/epoll.h>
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

DirectWrites::DirectWrites(Readiness& readiness) : readiness_(readiness) {}

DirectWrites::~DirectWrites() {
  if (context_ != 0) syscall(SYS_io_destroy, context_);
  if (completed_.get() >= 0) readiness_.remove(completed_.get());
}

bool DirectWrites::open() {
  if (context_ != 0 || unavailable_) return !unavailable_;
  Descriptor event(eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC));
  const bool has_context = event.get() >= 0 && syscall(SYS_io_setup, most, &context_) == 0;
  unavailable_ = !has_context || !readiness_.add(event.get(), EPOLLIN, *this);
  if (!unavailable_) completed_ = std::move(event);
  return !unavailable_;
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
  request.aio_resfd = static_cast<uint32_t>(completed_.get());
  write->done = std::move(done);
  iocb* requests[] = {&request};
  if (syscall(SYS_io_submit, context_, 1, requests) != 1) return false;
  started_.push_back(std::move(write));
  return true;
}

void DirectWrites::on_ready(uint32_t) {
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
