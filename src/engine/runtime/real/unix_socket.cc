#include "engine/runtime/real/unix_socket.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/un.h>

namespace asterism {
namespace {

/// An address holds only 107 bytes, so it names the folder by a descriptor.
struct SocketPath {
  explicit SocketPath(const std::string& path)
      : folder(::open(path.substr(0, path.rfind('/') + 1).c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC)) {
    const std::string name = fmt::format("/proc/self/fd/{}/{}", folder.get(), path.substr(path.rfind('/') + 1));
    name.copy(address.sun_path, sizeof address.sun_path - 1);
  }

  Descriptor folder;
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
};

/// `attach` is bind or connect.
Result<Descriptor> socket_at_path(const std::string& path, int type, int (*attach)(int, const sockaddr*, socklen_t)) {
  const SocketPath place(path);
  if (place.folder.get() < 0) return fail(error_from_errno(errno, path));
  Descriptor socket(::socket(AF_UNIX, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  const auto* address = reinterpret_cast<const sockaddr*>(&place.address);
  if (socket.get() < 0 || attach(socket.get(), address, sizeof place.address) != 0)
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

/// A message of one byte, with room for descriptors (unix(7), SCM_RIGHTS).
struct DescriptorMessage {
  explicit DescriptorMessage(size_t count) {
    ASSERT(count <= sent_descriptors_max);
    header.msg_iov = &part;
    header.msg_iovlen = 1;
    header.msg_control = control;
    header.msg_controllen = CMSG_SPACE(count * sizeof(int));
  }
  DescriptorMessage(const DescriptorMessage&) = delete;

  char byte = 0;
  iovec part{.iov_base = &byte, .iov_len = 1};
  alignas(cmsghdr) char control[CMSG_SPACE(sent_descriptors_max * sizeof(int))] = {};
  msghdr header{};
};

}  // namespace

Result<Descriptor> bind_at_path(const std::string& path, int type) {
  (void)::unlink(path.c_str());
  return socket_at_path(path, type, ::bind);
}

Result<Descriptor> connect_at_path(const std::string& path) { return socket_at_path(path, SOCK_STREAM, ::connect); }

Result<std::unique_ptr<Listener>> listen_at_path(RealCore& core, const std::string& path, uint32_t mode) {
  TRY(Descriptor socket, bind_at_path(path, SOCK_STREAM));
  // The socket refuses connections until it listens, and so until it has its mode.
  if (::chmod(path.c_str(), mode) != 0 || ::listen(socket.get(), SOMAXCONN) != 0)
    return fail(error_from_errno(errno, path));
  return std::make_unique<PathListener>(core, std::move(socket));
}

int send_descriptors(int socket, std::span<const int> descriptors, const std::string& path) {
  DescriptorMessage message(descriptors.size());
  std::optional<SocketPath> place;
  if (!path.empty()) {
    message.header.msg_name = &place.emplace(path).address;
    message.header.msg_namelen = sizeof(sockaddr_un);
  }
  cmsghdr* const rights = CMSG_FIRSTHDR(&message.header);
  rights->cmsg_level = SOL_SOCKET;
  rights->cmsg_type = SCM_RIGHTS;
  rights->cmsg_len = CMSG_LEN(descriptors.size_bytes());
  std::memcpy(CMSG_DATA(rights), descriptors.data(), descriptors.size_bytes());
  return ::sendmsg(socket, &message.header, MSG_DONTWAIT | MSG_NOSIGNAL) == 1 ? 0 : errno;
}

void receive_descriptors(LoopDescriptor& socket, Callback<std::vector<Descriptor>> done) {
  socket.wait_readable([&socket, done = std::move(done)](const Status&) mutable {
    DescriptorMessage message(sent_descriptors_max);
    const ssize_t size = ::recvmsg(socket.number(), &message.header, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
    if (size < 0 && errno == EAGAIN) return receive_descriptors(socket, std::move(done));
    if (size <= 0) return done(fail(ErrorCode::closed, "the sender of descriptors has ended"));
    std::vector<int> numbers;
    if (const cmsghdr* rights = CMSG_FIRSTHDR(&message.header); rights != nullptr && rights->cmsg_type == SCM_RIGHTS) {
      numbers.resize((rights->cmsg_len - CMSG_LEN(0)) / sizeof(int));
      std::memcpy(numbers.data(), CMSG_DATA(rights), numbers.size() * sizeof(int));
    }
    done(std::vector<Descriptor>(numbers.begin(), numbers.end()));
  });
}

}  // namespace asterism
