#include "node/metered_ports.h"

namespace asterism {
namespace {

class MeteredStream final : public Stream, public ClientEntrance {
 public:
  MeteredStream(std::unique_ptr<Stream> within, Traffic& traffic) : within_(std::move(within)), traffic_(traffic) {}

  void read(size_t max_bytes, Callback<Bytes> done) override { within_->read(max_bytes, counted(0, std::move(done))); }
  void fill(Bytes bytes, size_t filled, Callback<Bytes> done) override {
    within_->fill(std::move(bytes), filled, counted(filled, std::move(done)));
  }
  void write(Buffers pieces, Callback<void> done) override {
    traffic_.sent_bytes += size_of(pieces);
    within_->write(std::move(pieces), std::move(done));
  }
  Result<size_t> try_write(BytesView bytes) override {
    TRY(const size_t sent, within_->try_write(bytes));
    traffic_.sent_bytes += sent;
    return sent;
  }
  void close() override { within_->close(); }
  void limit_unacknowledged(Duration limit) override { within_->limit_unacknowledged(limit); }
  void keep_alive(KeepAlive timing) override { within_->keep_alive(timing); }
  Address local_address() const override { return within_->local_address(); }
  Address remote_address() const override { return within_->remote_address(); }

 private:
  /// The first `filled` bytes of the result were received before.
  Callback<Bytes> counted(size_t filled, Callback<Bytes> done) {
    return [&traffic = traffic_, filled, done = std::move(done)](Result<Bytes> bytes) mutable {
      if (bytes) traffic.received_bytes += bytes->size() - filled;
      done(std::move(bytes));
    };
  }

  const std::unique_ptr<Stream> within_;
  Traffic& traffic_;
};

Result<std::unique_ptr<Stream>> metered(Result<std::unique_ptr<Stream>> stream, Traffic& traffic) {
  if (!stream) return stream;
  return std::make_unique<MeteredStream>(std::move(*stream), traffic);
}

class ClosableListener final : public Listener, public ClientEntrance {
 public:
  explicit ClosableListener(std::unique_ptr<Listener> within)
      : within_(std::move(within)), address_(within_->local_address()) {}

  void accept(Callback<std::unique_ptr<Stream>> done) override {
    if (within_) within_->accept(std::move(done));
  }
  Address local_address() const override { return address_; }
  void close() override { within_.reset(); }

 private:
  std::unique_ptr<Listener> within_;
  const Address address_;
};

class MeteredSocket final : public DatagramSocket {
 public:
  MeteredSocket(std::unique_ptr<DatagramSocket> within, Traffic& traffic)
      : within_(std::move(within)), traffic_(traffic) {}

  Status send(const Address& to, BytesView bytes) override {
    TRY_STATUS(within_->send(to, bytes));
    traffic_.sent_bytes += bytes.size();
    return {};
  }
  void receive(Callback<Datagram> done) override {
    within_->receive([&traffic = traffic_, done = std::move(done)](Result<Datagram> datagram) mutable {
      if (datagram) traffic.received_bytes += datagram->bytes.size();
      done(std::move(datagram));
    });
  }
  std::optional<Datagram> try_receive() override {
    std::optional<Datagram> datagram = within_->try_receive();
    if (datagram) traffic_.received_bytes += datagram->bytes.size();
    return datagram;
  }
  Address local_address() const override { return within_->local_address(); }

 private:
  const std::unique_ptr<DatagramSocket> within_;
  Traffic& traffic_;
};

}  // namespace

Result<std::unique_ptr<Listener>> MeteredNetwork::listen(const Address& address) {
  if (is_closed_to_clients_) return fail(ErrorCode::unavailable, "the node is drained");
  TRY(auto within, within_.listen(address));
  auto listener = std::make_unique<ClosableListener>(std::move(within));
  entrances_.push_back(*listener);
  return wrap_listener(std::move(listener), [this](std::unique_ptr<Stream> accepted) {
    auto stream = std::make_unique<MeteredStream>(std::move(accepted), traffic_);
    entrances_.push_back(*stream);
    return stream;
  });
}

void MeteredNetwork::close_to_clients() {
  is_closed_to_clients_ = true;
  while (!entrances_.empty()) {
    ClientEntrance& entrance = entrances_.front();
    entrances_.pop_front();
    entrance.close();
  }
}

void MeteredNetwork::connect(const Address& address, Callback<std::unique_ptr<Stream>> done) {
  within_.connect(address, [&traffic = traffic_, alive = std::weak_ptr(alive_),
                            done = std::move(done)](Result<std::unique_ptr<Stream>> stream) mutable {
    if (!alive.expired()) done(metered(std::move(stream), traffic));
  });
}

Result<std::unique_ptr<DatagramSocket>> MeteredDatagrams::bind(const Address& address) {
  TRY(auto socket, within_.bind(address));
  return std::make_unique<MeteredSocket>(std::move(socket), traffic_);
}

}  // namespace asterism
