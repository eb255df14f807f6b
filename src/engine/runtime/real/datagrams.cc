#include "engine/ports/datagrams.h"

#include <boost/asio/ip/udp.hpp>
#include <boost/asio/ip/v6_only.hpp>

#include "engine/runtime/real/impl.h"

namespace asterism {
namespace {

using boost::asio::ip::udp;
using boost::system::error_code;

class UdpSocket final : public DatagramSocket {
 public:
  UdpSocket(udp::socket socket, Address local) : socket_(std::move(socket)), local_(std::move(local)) {}
  ~UdpSocket() override { auto dropped = std::exchange(receipt_->done, nullptr); }

  Status send(const Address& to, BytesView bytes) override {
    if (bytes.size() > datagram_bytes_max)
      return fail(ErrorCode::too_large, "a datagram holds at most {} bytes", datagram_bytes_max);
    TRY(const udp::endpoint endpoint, endpoint_of<udp>(to));
    error_code error;
    socket_.send_to(boost::asio::buffer(bytes), endpoint, 0, error);
    if (!error || error == boost::asio::error::would_block || error == boost::asio::error::no_buffer_space) return {};
    return fail(error_from_errno(error.value(), "send to " + to.to_string()));
  }

  void receive(Callback<Datagram> done) override {
    ASSERT(!receipt_->done);
    receipt_->done = std::move(done);
    auto received = [receipt = receipt_](const error_code& error, size_t size) {
      auto callback = std::exchange(receipt->done, nullptr);
      if (!callback) return;
      if (error) return callback(fail(ErrorCode::io, "receive: {}", error.message()));
      callback(Datagram{address_of(receipt->from), Bytes(receipt->buffer, size)});
    };
    socket_.async_receive_from(boost::asio::buffer(receipt_->buffer), receipt_->from, std::move(received));
  }

  std::optional<Datagram> try_receive() override {
    ASSERT(!receipt_->done);
    error_code error;
    const size_t size = socket_.receive_from(boost::asio::buffer(receipt_->buffer), receipt_->from, 0, error);
    if (error) return std::nullopt;
    return Datagram{address_of(receipt_->from), Bytes(receipt_->buffer, size)};
  }

  Address local_address() const override { return local_; }

 private:
  /// Outlives the socket until the loop has ended a pending receive.
  struct Receipt {
    Callback<Datagram> done;
    udp::endpoint from;
    char buffer[64 << 10];
  };

  std::shared_ptr<Receipt> receipt_ = std::make_shared<Receipt>();
  udp::socket socket_;
  Address local_;
};

class RealDatagrams final : public Datagrams {
 public:
  explicit RealDatagrams(RealCore::Impl& core) : core_(core) {}

  Result<std::unique_ptr<DatagramSocket>> bind(const Address& address) override {
    TRY(udp::endpoint endpoint, endpoint_of<udp>(address));
    udp::socket socket(core_.io);
    error_code error;
    (void)socket.open(endpoint.protocol(), error);
    if (!error && endpoint.address().is_v6()) (void)socket.set_option(boost::asio::ip::v6_only(true), error);
    if (!error) (void)socket.non_blocking(true, error);
    if (!error) (void)socket.bind(endpoint, error);
    if (!error) endpoint = socket.local_endpoint(error);
    if (error) return fail(error_from_errno(error.value(), "bind UDP to " + address.to_string()));
    return std::make_unique<UdpSocket>(std::move(socket), address_of(endpoint));
  }

 private:
  RealCore::Impl& core_;
};

}  // namespace

std::unique_ptr<Datagrams> make_real_datagrams(RealCore::Impl& core) { return std::make_unique<RealDatagrams>(core); }

}  // namespace asterism
