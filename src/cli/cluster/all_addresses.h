// For a node behind forwarded ports: whatever address it asks for, it listens on all IPv4 addresses of the machine.
#pragma once

#include "engine/ports/datagrams.h"
#include "engine/ports/network.h"

namespace asterism {

inline constexpr const char* all_addresses = "0.0.0.0";

class AllAddressesNetwork final : public Network {
 public:
  explicit AllAddressesNetwork(Network& network) : network_(network) {}
  Result<std::unique_ptr<Listener>> listen(const Address& address) override {
    return network_.listen({all_addresses, address.port});
  }
  void connect(const Address& address, Callback<std::unique_ptr<Stream>> done) override {
    network_.connect(address, std::move(done));
  }

 private:
  Network& network_;
};

class AllAddressesDatagrams final : public Datagrams {
 public:
  explicit AllAddressesDatagrams(Datagrams& datagrams) : datagrams_(datagrams) {}
  Result<std::unique_ptr<DatagramSocket>> bind(const Address& address) override {
    const bool is_v6 = address.host.contains(':');
    return datagrams_.bind(is_v6 ? address : Address{all_addresses, address.port});
  }

 private:
  Datagrams& datagrams_;
};

}  // namespace asterism
