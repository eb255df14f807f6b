#include "engine/runtime/real/server_program.h"

#include <sys/socket.h>

#include "engine/runtime/real/unix_socket.h"

namespace asterism::worker_link {

namespace {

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
    TRY(Descriptor socket, connect_at_path(path));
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

}  // namespace asterism::worker_link
