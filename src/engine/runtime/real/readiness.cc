#include "engine/runtime/real/readiness.h"

#include <sys/epoll.h>

#include <array>

#include "engine/base/assert.h"
#include "engine/runtime/real/system_file.h"

namespace asterism {

Readiness::Readiness(boost::asio::io_context& io) : service(io) {
  const int descriptor = epoll_create1(EPOLL_CLOEXEC);
  ASSERT(descriptor >= 0);
  epoll_.emplace(io, descriptor);
}

Status Readiness::add(int descriptor, uint32_t events, Watcher& watcher) {
  epoll_event wanted{.events = events | EPOLLET, .data = {.u64 = static_cast<uint64_t>(descriptor)}};
  if (epoll_ctl(epoll_->native_handle(), EPOLL_CTL_ADD, descriptor, &wanted) != 0)
    return fail(ErrorCode::overloaded, "{}", error_from_errno(errno, "epoll_ctl").message);
  if (descriptor >= std::ssize(watchers_)) watchers_.resize(descriptor + 1);
  watchers_[descriptor] = &watcher;
  return {};
}

void Readiness::remove(int descriptor) {
  watchers_[descriptor] = nullptr;
  // Closing is not enough while a child process has a copy of the descriptor.
  if (epoll_) (void)epoll_ctl(epoll_->native_handle(), EPOLL_CTL_DEL, descriptor, nullptr);
}

void Readiness::arm() {
  if (std::exchange(is_armed_, true)) return;
  epoll_->async_wait(boost::asio::posix::stream_descriptor::wait_read, [this](const boost::system::error_code&) {
    is_armed_ = false;
    deliver();
  });
}

void Readiness::deliver() {
  constexpr int events_at_once = 256;
  std::array<epoll_event, events_at_once> events;
  const int count = epoll_wait(epoll_->native_handle(), events.data(), events_at_once, 0);
  for (int i = 0; i < count; ++i)
    if (Watcher* watcher = watchers_[events[i].data.u64]) watcher->on_ready(events[i].events);
}

}  // namespace asterism
