// Datagrams between simulated machines, over the links of sim_network.h.
//
// Each datagram has a delay of its own, which reorders them. A link's `loss` and a partition drop them, `duplication`
// doubles them, a clog delays them; they use none of its bandwidth. A frozen machine buffers them. A crash loses the
// buffered ones, while those in flight may reach the restarted process.
#pragma once

#include <map>

#include "engine/ports/datagrams.h"

namespace asterism::sim {

class Machine;

/// The Datagrams port of one machine. Sockets must be destroyed with the process that bound them.
class SimDatagrams final : public Datagrams {
 public:
  /// A socket's receive buffer, and the bytes that each datagram takes there beyond its own: about as in Linux.
  static constexpr size_t buffer_bytes = 208 << 10, overhead_bytes = 768;

  explicit SimDatagrams(Machine& machine) : machine_(machine) {}
  Result<std::unique_ptr<DatagramSocket>> bind(const Address& address) override;

 private:
  class Socket;

  void transmit(uint16_t from_port, const Address& to, BytesView bytes);
  Socket* socket_at(uint16_t port) const;

  Machine& machine_;
  std::map<uint16_t, Socket*> sockets_;
};

}  // namespace asterism::sim
