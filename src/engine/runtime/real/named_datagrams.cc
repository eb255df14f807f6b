#include "engine/runtime/real/named_datagrams.h"

#include <boost/asio/ip/udp.hpp>

#include "engine/runtime/real/impl.h"

namespace asterism {
namespace {

class NamedSocket final : public DatagramSocket {
 public:
  NamedSocket(RealCore& core, std::unique_ptr<DatagramSocket> socket)
      : socket_(std::move(socket)), resolver_(core.impl().io) {}

  Status send(const Address& to, BytesView bytes) override {
    using boost::asio::ip::udp;
    boost::system::error_code no_literal;
    (void)boost::asio::ip::make_address(to.host, no_literal);
    if (!no_literal) return socket_->send(to, bytes);
    const udp family = local_address().host.contains(':') ? udp::v6() : udp::v4();
    auto send_to_first = [weak = std::weak_ptr(socket_), port = to.port, owned = Bytes(bytes)](
                             const boost::system::error_code& error, const udp::resolver::results_type& found) {
      const auto socket = weak.lock();
      if (socket && !error) (void)socket->send({found.begin()->endpoint().address().to_string(), port}, owned);
    };
    resolver_.async_resolve(family, to.host, "", std::move(send_to_first));
    return {};
  }
  void receive(Callback<Datagram> done) override { socket_->receive(std::move(done)); }
  std::optional<Datagram> try_receive() override { return socket_->try_receive(); }
  Address local_address() const override { return socket_->local_address(); }

 private:
  const std::shared_ptr<DatagramSocket> socket_;
  boost::asio::ip::udp::resolver resolver_;
};

class NamedDatagrams final : public Datagrams {
 public:
  NamedDatagrams(RealCore& core, Datagrams& datagrams) : core_(core), datagrams_(datagrams) {}

  Result<std::unique_ptr<DatagramSocket>> bind(const Address& address) override {
    TRY(auto socket, datagrams_.bind(address));
    return std::make_unique<NamedSocket>(core_, std::move(socket));
  }

 private:
  RealCore& core_;
  Datagrams& datagrams_;
};

}  // namespace

std::unique_ptr<Datagrams> make_named_datagrams(RealCore& core, Datagrams& datagrams) {
  return std::make_unique<NamedDatagrams>(core, datagrams);
}

}  // namespace asterism
