#include "engine/runtime/real/server_program.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

namespace asterism::worker_link {

namespace {

/// `attach` is bind or connect. An address holds only 107 bytes, so it names the folder by a descriptor.
Result<Descriptor> socket_at_path(const std::string& path, int (*attach)(int, const sockaddr*, socklen_t)) {
  const size_t slash = path.rfind('/');
  const Descriptor folder(::open(path.substr(0, slash).c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (folder.get() < 0) return fail(error_from_errno(errno, path));
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  const std::string short_path = fmt::format("/proc/self/fd/{}/{}", folder.get(), path.substr(slash + 1));
  short_path.copy(address.sun_path, sizeof address.sun_path - 1);
  Descriptor socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (socket.get() < 0 || attach(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
    return fail(error_from_errno(errno, path));
  return socket;
}

class PathListener final : public Listener {
 public:
  PathListener(RealCore& core, Descriptor socket) : core_(core), socket_(core, std::move(socket)) {}

  void accept(Callback<std::unique_ptr<Stream>> done) override {
    socket_.wait_readable([this, callback = std::move(done)](const Status&) mutable {
      Descriptor accepted(::accept4(socket_.number(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
      if (accepted.get() >= 0) return callback(make_real_stream(core_.impl(), std::move(accepted), {}, {}));
      if (errno == EAGAIN) return accept(std::move(callback));
      callback(fail(error_from_errno(errno, "accept")));
    });
  }
  Address local_address() const override { return {}; }

 private:
  RealCore& core_;
  LoopDescriptor socket_;
};

class RealServerProgram final : public ServerProgram {
 public:
  RealServerProgram(RealCore& core, std::unique_ptr<Program> program, Descriptor log)
      : core_(core), log_(core, std::move(log)), program_(std::move(program)) {}

  Result<Bytes> take_log() override {
    char* const buffer = core_.impl().scratch.get();
    const ssize_t size = ::recv(log_.number(), buffer, RealCore::Impl::scratch_bytes, MSG_DONTWAIT);
    if (size > 0) return Bytes(buffer, static_cast<size_t>(size));
    if (size < 0 && errno == EAGAIN) return Bytes();
    return fail(ErrorCode::closed, "the server has ended");
  }

  void wait_for_log(Callback<void> done) override { log_.wait_readable(std::move(done)); }

  Result<std::unique_ptr<Stream>> connect(const std::string& path) override {
    TRY(Descriptor socket, socket_at_path(path, ::connect));
    if (memory_figures_.get() < 0) {
      ucred peer{};
      socklen_t size = sizeof peer;
      ::getsockopt(socket.get(), SOL_SOCKET, SO_PEERCRED, &peer, &size);
      TRY(memory_figures_, open_file(fmt::format("/proc/{}/statm", peer.pid), OpenMode::read));
    }
    return make_real_stream(core_.impl(), std::move(socket), {}, {});
  }

  /// A process that ends gives up its memory first, then closes its files, and only then tells those who wait for it.
  bool lives() override {
    char first_digit = '0';
    return ::pread(memory_figures_.get(), &first_digit, 1, 0) == 1 && first_digit != '0';
  }

 private:
  RealCore& core_;
  LoopDescriptor log_;
  Descriptor memory_figures_;
  std::unique_ptr<Program> program_;
};

}  // namespace

Result<Ends> make_log_socket() {
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return fail(error_from_errno(errno, "socketpair"));
  constexpr int held_bytes = RealCore::Impl::scratch_bytes / 8;  // Linux doubles it, and lets a last write exceed it
  ::setsockopt(ends[1], SOL_SOCKET, SO_SNDBUF, &held_bytes, sizeof held_bytes);
  return Ends{Descriptor(ends[0]), Descriptor(ends[1])};
}

std::unique_ptr<ServerProgram> make_server_program(RealCore& core, std::unique_ptr<Program> program, Descriptor log) {
  return std::make_unique<RealServerProgram>(core, std::move(program), std::move(log));
}

Result<std::unique_ptr<Listener>> listen_at_path(RealCore& core, const std::string& path) {
  ::unlink(path.c_str());
  TRY(Descriptor socket, socket_at_path(path, ::bind));
  if (::chmod(path.c_str(), 0666) != 0 || ::listen(socket.get(), SOMAXCONN) != 0)
    return fail(error_from_errno(errno, path));
  return std::make_unique<PathListener>(core, std::move(socket));
}

}  // namespace asterism::worker_link
