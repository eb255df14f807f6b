// Keeps libfaketime 0.9.10 from timerfd_settime, when it is preloaded first. That library adds the wall clock's offset
// to timers of the monotonic clock too: with an offset beyond the machine's uptime, an event loop's timers stop.
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <unistd.h>

extern "C" int timerfd_settime(int timer, int flags, const itimerspec* wanted, itimerspec* before) noexcept {
  return static_cast<int>(syscall(SYS_timerfd_settime, timer, flags, wanted, before));
}
