#include "engine/runtime/sim/sim_datagrams.h"

#include "engine/runtime/sim/machine.h"
#include "engine/runtime/sim/sim_network.h"

namespace asterism::sim {

class SimDatagrams::Socket final : public DatagramSocket {
 public:
  Socket(SimDatagrams& owner, Address local) : owner_(owner), local_(std::move(local)) {
    owner_.sockets_[local_.port] = this;
  }
  ~Socket() override { owner_.sockets_.erase(local_.port); }

  Status send(const Address& to, BytesView bytes) override {
    if (bytes.size() > datagram_bytes_max)
      return fail(ErrorCode::too_large, "a datagram holds at most {} bytes", datagram_bytes_max);
    // Destructors of a crashed process must not reach the network.
    if (owner_.machine_.running()) owner_.transmit(local_.port, to, bytes);
    return {};
  }
  void receive(Callback<Datagram> done) override {
    ASSERT(!done_);
    done_ = std::move(done);
    if (!buffered_.empty()) deliver_later();
  }
  std::optional<Datagram> try_receive() override {
    ASSERT(!done_);
    return buffered_.empty() ? std::nullopt : std::optional(take_first());
  }
  Address local_address() const override { return local_; }

  void arrive(Datagram datagram) {
    const size_t size = datagram.bytes.size() + overhead_bytes;
    if (buffered_bytes_ + size > buffer_bytes) return owner_.machine_.simulation().count(Fault::datagram_lost);
    owner_.machine_.trace(EventKind::network, local_.port, size);
    buffered_bytes_ += size;
    buffered_.push_back(std::move(datagram));
    if (done_ && buffered_.size() == 1) deliver_later();
  }

 private:
  void deliver_later() {
    owner_.machine_.complete([&owner = owner_, port = local_.port] {
      if (Socket* socket = owner.socket_at(port)) socket->deliver();
    });
  }
  void deliver() {
    if (done_ && !buffered_.empty()) std::exchange(done_, nullptr)(take_first());
  }
  Datagram take_first() {
    Datagram first = std::move(buffered_.front());
    buffered_.pop_front();
    buffered_bytes_ -= first.bytes.size() + overhead_bytes;
    return first;
  }

  SimDatagrams& owner_;
  Address local_;
  std::deque<Datagram> buffered_;
  size_t buffered_bytes_ = 0;
  Callback<Datagram> done_;
};

Result<std::unique_ptr<DatagramSocket>> SimDatagrams::bind(const Address& address) {
  constexpr uint16_t first_ephemeral_port = 32768;
  Address own = address;
  if (own.port == 0) {
    own.port = first_ephemeral_port;
    while (own.port < UINT16_MAX && sockets_.contains(own.port)) ++own.port;
  }
  if (sockets_.contains(own.port)) return fail(ErrorCode::already_exists, "UDP port {} is in use", own.port);
  return std::make_unique<Socket>(*this, std::move(own));
}

SimDatagrams::Socket* SimDatagrams::socket_at(uint16_t port) const {
  const auto found = sockets_.find(port);
  return found == sockets_.end() ? nullptr : found->second;
}

void SimDatagrams::transmit(uint16_t from_port, const Address& to, BytesView bytes) {
  Simulation& simulation = machine_.simulation();
  Machine* target = simulation.network().machine_at(machine_, to.host);
  if (target == nullptr) return;
  const Address from{target == &machine_ ? to.host : machine_.host(), from_port};
  for (const Instant at : simulation.network().datagram_arrivals(machine_.index(), target->index())) {
    auto arrive = [target, port = to.port, datagram = Datagram{from, Bytes(bytes)}]() mutable {
      if (Socket* socket = target->datagrams().socket_at(port)) socket->arrive(std::move(datagram));
    };
    simulation.schedule(at, EventKind::network, target->index(), std::move(arrive));
  }
}

}  // namespace asterism::sim
