#include "engine/runtime/real/dealt_connections.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "engine/runtime/real/unix_socket.h"

namespace asterism {
namespace {

/// For a few dozen descriptors. A process that hangs holds up no more clients than these.
constexpr int dealt_buffer_bytes = 16 << 10;
/// Nor those that come after it has been behind for so long.
constexpr Duration behind_max = 500ms;

std::string dealt_socket_path(const std::string& folder, uint16_t port) {
  return fmt::format("{}/port-{}.sock", folder, port);
}

class DealingNetwork final : public Network {
 public:
  DealingNetwork(RealCore::Impl& core, std::vector<std::string> folders) : core_(core) {
    for (std::string& folder : folders) {
      // One for each, since the sender's buffer counts what its receivers have not taken.
      Descriptor socket(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
      (void)::setsockopt(socket.get(), SOL_SOCKET, SO_SNDBUF, &dealt_buffer_bytes, sizeof dealt_buffer_bytes);
      takers_.push_back({.folder = std::move(folder), .socket = std::move(socket)});
    }
  }

  Result<std::unique_ptr<Listener>> listen(const Address& address) override {
    return make_real_listener(core_, address, [this, port = address.port, turn = size_t{0}](int accepted) mutable {
      const size_t whose = turn++ % (takers_.size() + 1);
      if (whose == 0) return false;
      Taker& taker = takers_[whose - 1];
      return keeps_up(taker) &&
             send_descriptors(taker.socket.get(), {&accepted, 1}, dealt_socket_path(taker.folder, port)) == 0;
    });
  }
  void connect(const Address& address, Callback<std::unique_ptr<Stream>> done) override {
    core_.network->connect(address, std::move(done));
  }

 private:
  struct Taker {
    std::string folder;
    Descriptor socket;
    Instant had_all_at{};
  };

  static bool keeps_up(Taker& taker) {
    const Instant now = RealClock().now();
    int waiting_bytes = 0;
    if (::ioctl(taker.socket.get(), SIOCOUTQ, &waiting_bytes) != 0 || waiting_bytes == 0) taker.had_all_at = now;
    return now - taker.had_all_at < behind_max;
  }

  RealCore::Impl& core_;
  std::vector<Taker> takers_;
};

class TakingListener final : public Listener {
 public:
  TakingListener(RealCore& core, Descriptor socket, std::string path, Address local)
      : core_(core), socket_(core, std::move(socket)), path_(std::move(path)), local_(std::move(local)) {}
  ~TakingListener() override { (void)::unlink(path_.c_str()); }

  void accept(Callback<std::unique_ptr<Stream>> done) override {
    receive_descriptors(socket_, [this, done = std::move(done)](Result<std::vector<Descriptor>> received) mutable {
      // The kernel has closed the connection for lack of descriptors.
      if (!received || received->empty()) return done(fail(error_from_errno(EMFILE, "accept")));
      done(make_accepted_stream(core_.impl(), std::move(received->front())));
    });
  }
  Address local_address() const override { return local_; }

 private:
  RealCore& core_;
  LoopDescriptor socket_;
  const std::string path_;
  const Address local_;
};

class TakingNetwork final : public Network {
 public:
  TakingNetwork(RealCore& core, std::string folder, std::function<bool(uint16_t)> is_own_port)
      : core_(core), folder_(std::move(folder)), is_own_port_(std::move(is_own_port)) {}

  Result<std::unique_ptr<Listener>> listen(const Address& address) override {
    if (is_own_port_(address.port)) return core_.network().listen(address);
    const std::string path = dealt_socket_path(folder_, address.port);
    Result<Descriptor> socket = bind_at_path(path, SOCK_DGRAM);
    if (!socket) return fail(socket.error().code, "listen on {}", socket.error().message);
    return std::make_unique<TakingListener>(core_, std::move(*socket), path, address);
  }
  void connect(const Address& address, Callback<std::unique_ptr<Stream>> done) override {
    core_.network().connect(address, std::move(done));
  }

 private:
  RealCore& core_;
  const std::string folder_;
  const std::function<bool(uint16_t)> is_own_port_;
};

}  // namespace

std::unique_ptr<Network> make_dealing_network(RealCore& core, std::vector<std::string> folders) {
  return std::make_unique<DealingNetwork>(core.impl(), std::move(folders));
}

std::unique_ptr<Network> make_taking_network(RealCore& core, std::string folder,
                                             std::function<bool(uint16_t)> is_own_port) {
  return std::make_unique<TakingNetwork>(core, std::move(folder), std::move(is_own_port));
}

}  // namespace asterism
