#include "engine/runtime/real/background.h"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>

#include "engine/runtime/real/process.h"
#include "engine/runtime/real/terminal.h"

namespace asterism {

Result<Background> Background::fork() {
  // enter() replaces descriptors 0 to 2, so no other file may get the number of a closed one.
  for (int standard = 0; standard <= 2; ++standard)
    if (::fcntl(standard, F_GETFD) < 0) (void)::open("/dev/null", O_RDWR);
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return std::unexpected(error_from_errno(errno, "pipe"));
  const Descriptor reading(ends[0]);
  Descriptor writing(ends[1]);
  const pid_t child = ::fork();
  if (child < 0) return std::unexpected(error_from_errno(errno, "fork"));
  if (child == 0) return Background(std::move(writing));

  ::close(writing.release());
  const bool has_entered = !read_descriptor(reading.get(), 1).value_or("").empty();
  if (!has_entered) ::waitpid(child, nullptr, 0);
  ::_exit(has_entered ? 0 : 1);
}

Status Background::enter(const std::string& log_path) {
  const Descriptor log(::open(log_path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640));
  if (log.get() < 0) return std::unexpected(error_from_errno(errno, "open " + log_path));
  const Descriptor nothing(::open("/dev/null", O_RDONLY | O_CLOEXEC));
  if (nothing.get() < 0) return std::unexpected(error_from_errno(errno, "open /dev/null"));
  ::setsid();
  ::dup2(nothing.get(), 0);
  ::dup2(log.get(), 1);
  ::dup2(log.get(), 2);
  // A parent that was killed meanwhile is no reason to stop.
  (void)write_descriptor(parent_.get(), "\n");
  parent_ = Descriptor();
  return {};
}

}  // namespace asterism
