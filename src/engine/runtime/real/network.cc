#include <boost/asio/ip/tcp.hpp>

#include "engine/runtime/real/impl.h"

namespace asterism {
namespace {

using boost::asio::ip::tcp;
using boost::system::error_code;

std::unexpected<Error> socket_failure(const error_code& error, const std::string& what) {
  if (error == boost::asio::error::operation_aborted) return fail(ErrorCode::closed, "{}: closed", what);
  return std::unexpected(error_from_errno(error.value(), what));
}

/// Takes the descriptor away from Boost.Asio.
Result<std::unique_ptr<Stream>> stream_of(RealCore::Impl& core, tcp::socket socket) {
  error_code ignored;
  (void)socket.set_option(tcp::no_delay(true), ignored);
  Address local = address_of(socket.local_endpoint(ignored));
  Address remote = address_of(socket.remote_endpoint(ignored));
  TRY(auto stream, make_real_stream(core, Descriptor(socket.release(ignored)), std::move(local), std::move(remote)));
  // Otherwise a peer whose machine has vanished would keep its session, and all that this holds, for ever.
  stream->keep_alive({});
  return stream;
}

struct ListenerState : std::enable_shared_from_this<ListenerState> {
  explicit ListenerState(RealCore::Impl& of) : core(of), acceptor(of.io) {}

  void start() {
    acceptor.async_accept([self = shared_from_this()](const error_code& error, tcp::socket socket) {
      if (!self->done) return;
      // The peer gave up before it was accepted: no concern of the caller's.
      if (error == boost::asio::error::connection_aborted) return self->start();
      if (!error && self->deal && self->deal(socket.native_handle())) return self->start();
      auto callback = std::exchange(self->done, nullptr);
      if (error) return callback(socket_failure(error, "accept"));
      callback(stream_of(self->core, std::move(socket)));
    });
  }

  RealCore::Impl& core;
  tcp::acceptor acceptor;
  std::function<bool(int)> deal;
  Callback<std::unique_ptr<Stream>> done;
};

class RealListener final : public Listener {
 public:
  RealListener(std::shared_ptr<ListenerState> state, Address local)
      : state_(std::move(state)), local_(std::move(local)) {}
  ~RealListener() override {
    auto done = std::exchange(state_->done, nullptr);
    error_code ignored;
    (void)state_->acceptor.close(ignored);
  }
  void accept(Callback<std::unique_ptr<Stream>> done) override {
    ASSERT(!state_->done);
    state_->done = std::move(done);
    state_->start();
  }
  Address local_address() const override { return local_; }

 private:
  std::shared_ptr<ListenerState> state_;
  Address local_;
};

class RealNetwork final : public Network {
 public:
  explicit RealNetwork(RealCore::Impl& core) : core_(core) {}

  Result<std::unique_ptr<Listener>> listen(const Address& address) override {
    return make_real_listener(core_, address, {});
  }

  void connect(const Address& address, Callback<std::unique_ptr<Stream>> done) override {
    const std::string what = fmt::format("connect to {}", address.to_string());
    auto endpoint = endpoint_of<tcp>(address);
    auto callback = std::make_shared<Callback<std::unique_ptr<Stream>>>(std::move(done));
    if (!endpoint) {
      boost::asio::post(core_.io, [callback, error = endpoint.error(), alive = alive_] {
        if (*alive) (*callback)(std::unexpected(error));
      });
      return;
    }
    auto socket = std::make_shared<tcp::socket>(core_.io);
    socket->async_connect(*endpoint, [this, socket, callback, what, alive = alive_](const error_code& error) {
      if (!*alive) return;
      if (error) return (*callback)(socket_failure(error, what));
      error_code ignored;
      // A port of the ephemeral range without a listener can be connected to itself.
      if (socket->local_endpoint(ignored) == socket->remote_endpoint(ignored))
        return (*callback)(fail(ErrorCode::unavailable, "{}: no process listens on that port", what));
      (*callback)(stream_of(core_, std::move(*socket)));
    });
  }

  ~RealNetwork() override { *alive_ = false; }

 private:
  RealCore::Impl& core_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace

Result<std::unique_ptr<Listener>> make_real_listener(RealCore::Impl& core, const Address& address,
                                                     std::function<bool(int socket)> deal) {
  TRY(tcp::endpoint endpoint, endpoint_of<tcp>(address));
  auto state = std::make_shared<ListenerState>(core);
  state->deal = std::move(deal);
  tcp::acceptor& acceptor = state->acceptor;
  const std::string what = fmt::format("listen on {}", address.to_string());
  error_code error;
  (void)acceptor.open(endpoint.protocol(), error);
  if (!error) (void)acceptor.set_option(tcp::acceptor::reuse_address(true), error);
  if (!error) (void)acceptor.bind(endpoint, error);
  if (!error) (void)acceptor.listen(boost::asio::socket_base::max_listen_connections, error);
  tcp::endpoint local;
  if (!error) local = acceptor.local_endpoint(error);
  if (error) return socket_failure(error, what);
  return std::make_unique<RealListener>(std::move(state), address_of(local));
}

Result<std::unique_ptr<Stream>> make_accepted_stream(RealCore::Impl& core, Descriptor socket) {
  tcp::socket adopted(core.io);
  error_code error;
  // The protocol matters only to calls that open or bind.
  (void)adopted.assign(tcp::v4(), socket.get(), error);
  if (error) return fail(ErrorCode::overloaded, "accept: {}", error.message());
  socket.release();
  return stream_of(core, std::move(adopted));
}

std::unique_ptr<Network> make_real_network(RealCore::Impl& core) { return std::make_unique<RealNetwork>(core); }

}  // namespace asterism
