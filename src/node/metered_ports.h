// The ports that a service gets from its node. They add all bytes that pass them to the service's Traffic,
// and let the node send the service's clients away.
#pragma once

#include <boost/intrusive/list.hpp>

#include "engine/ports/datagrams.h"
#include "engine/ports/tls_upgrade.h"
#include "front/clients/traffic.h"

namespace asterism {

/// A listener or an accepted stream, through which clients reach a service.
class ClientEntrance
    : public boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
 public:
  virtual void close() = 0;

 protected:
  ~ClientEntrance() = default;
};

/// Both arguments must outlive it and its streams.
class MeteredNetwork final : public Network, public TlsUpgrade {
 public:
  MeteredNetwork(Network& within, Traffic& traffic) : within_(within), traffic_(traffic) {}

  Result<std::unique_ptr<Listener>> listen(const Address& address) override;
  void connect(const Address& address, Callback<std::unique_ptr<Stream>> done) override;
  /// The network that accepted the stream counts its bytes.
  Result<std::unique_ptr<Stream>> start_tls(std::unique_ptr<Stream> accepted) override {
    return asterism::start_tls(within_, std::move(accepted));
  }
  /// Closes all listeners and accepted streams, and refuses to listen again. A pending accept() never completes.
  void close_to_clients();

 private:
  Network& within_;
  Traffic& traffic_;
  boost::intrusive::list<ClientEntrance, boost::intrusive::constant_time_size<false>> entrances_;
  bool is_closed_to_clients_ = false;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();  // a pending connect() of `within_` may outlast this
};

/// Both arguments must outlive it and its sockets.
class MeteredDatagrams final : public Datagrams {
 public:
  MeteredDatagrams(Datagrams& within, Traffic& traffic) : within_(within), traffic_(traffic) {}

  Result<std::unique_ptr<DatagramSocket>> bind(const Address& address) override;

 private:
  Datagrams& within_;
  Traffic& traffic_;
};

/// Of one service.
struct MeteredPorts {
  MeteredPorts(Network& node_clients, Network& node_plain_clients, Datagrams& node_datagrams)
      : clients(node_clients, traffic),
        plain_clients(node_plain_clients, traffic),
        datagrams(node_datagrams, traffic) {}

  Traffic traffic;
  MeteredNetwork clients, plain_clients;
  MeteredDatagrams datagrams;
};

}  // namespace asterism
