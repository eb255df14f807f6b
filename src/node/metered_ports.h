// The ports that a service gets from its node. They add all bytes that pass them to the service's Traffic.
#pragma once

#include "engine/ports/datagrams.h"
#include "engine/ports/tls_upgrade.h"
#include "front/clients/traffic.h"

namespace asterism {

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

 private:
  Network& within_;
  Traffic& traffic_;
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
