#include "services/swarms/peer/utp_socket.h"

#include "engine/runtime/datagrams.h"
#include "services/swarms/wire/endpoint.h"
#include "services/swarms/wire/utp.h"

namespace asterism::swarms {

class UtpSocket::UtpStream final : public Stream, Ready {
 public:
  UtpStream(UtpSocket& owner, Key key, UtpConnection connection)
      : owner_(owner), key_(std::move(key)), connection_(std::move(connection)), timer_(owner.executor_) {
    owner_.streams_[key_] = this;
    flush();
  }
  ~UtpStream() override {
    close();
    owner_.streams_.erase(key_);
  }

  void read(size_t max_bytes, Callback<Bytes> done) override {
    read_bytes_ = max_bytes;
    reading_ = std::move(done);
    flush();
  }
  void write(Buffers pieces, Callback<void> done) override {
    for (const Buffer& piece : pieces) unwritten_ += piece.view();
    writing_ = std::move(done);
    flush();
  }
  Result<size_t> try_write(BytesView bytes) override {
    if (connection_.state() != UtpConnection::State::open) return gone();
    const size_t taken = connection_.write(bytes, owner_.executor_.now());
    flush();
    return taken;
  }
  void close() override {
    connection_.close(owner_.executor_.now());
    flush();
  }
  Address local_address() const override { return owner_.socket_->local_address(); }
  Address remote_address() const override { return key_.first; }

  void take(const UtpPacket& packet) {
    connection_.take(packet, owner_.executor_.now());
    flush();
  }
  UtpConnection::State state() const { return connection_.state(); }
  WaitQueue changed;

 private:
  static std::unexpected<Error> gone() { return fail(ErrorCode::closed, "the uTP connection has ended"); }

  void send_output() {
    for (const Bytes& packet : connection_.output()) (void)owner_.socket_->send(key_.first, packet);
    if (connection_.next_tick() == Instant::never()) return timer_.cancel();
    timer_.arm(connection_.next_tick(), [this] {
      connection_.tick(owner_.executor_.now());
      flush();
    });
  }
  void flush() {
    send_output();
    if (!queued()) owner_.executor_.post(*this);
  }
  /// Completes operations outside the calls that started them.
  void run() override {
    const Instant now = owner_.executor_.now();
    const bool is_open = state() == UtpConnection::State::open;
    changed.wake_all();
    if (writing_ && is_open) written_ += connection_.write(BytesView(unwritten_).substr(written_), now);
    const bool wrote = writing_ && (!is_open || written_ == unwritten_.size());
    const bool has_read = reading_ && (!is_open || connection_.is_readable());
    Result<Bytes> bytes = has_read ? connection_.read(read_bytes_, now) : Bytes();
    if (bytes->empty() && state() == UtpConnection::State::failed) bytes = gone();
    send_output();
    if (wrote) {
      unwritten_.clear();
      written_ = 0;
      std::exchange(writing_, nullptr)(is_open ? Status() : gone());
    }
    if (has_read) std::exchange(reading_, nullptr)(std::move(bytes));
  }

  UtpSocket& owner_;
  const Key key_;
  UtpConnection connection_;
  Timer timer_;
  Callback<Bytes> reading_;
  Callback<void> writing_;
  Bytes unwritten_;
  size_t read_bytes_ = 0, written_ = 0;
};

UtpSocket::UtpSocket(const PeerPorts& ports, std::unique_ptr<DatagramSocket> socket, Accept accept)
    : executor_(ports.executor),
      random_(ports.random),
      socket_(std::move(socket)),
      accept_(std::move(accept)),
      tasks_(ports.executor) {
  tasks_.spawn(serve_datagrams(*socket_, [this](const Datagram& datagram) { take_datagram(datagram); }));
}

Task<Result<std::unique_ptr<Stream>>> UtpSocket::connect(Address address) {
  const auto literal = expand(compact(address));
  if (!literal) co_return fail(ErrorCode::unavailable, "uTP needs an IP address");
  const Key key{*literal, static_cast<uint16_t>(random_.next())};
  if (streams_.size() >= streams_max || streams_.contains(key))
    co_return fail(ErrorCode::overloaded, "there are too many uTP connections");
  auto stream = std::make_unique<UtpStream>(*this, key, UtpConnection(key.second, executor_.now()));
  while (stream->state() == UtpConnection::State::connecting) co_await stream->changed.wait();
  if (stream->state() != UtpConnection::State::open) co_return fail(ErrorCode::unavailable, "no peer answers uTP");
  co_return std::unique_ptr<Stream>(std::move(stream));
}

void UtpSocket::take_datagram(const Datagram& datagram) {
  const auto packet = UtpPacket::decode(datagram.bytes);
  if (!packet) return;
  const bool is_syn = packet->type == UtpPacket::Type::syn;
  const Key key{datagram.from, static_cast<uint16_t>(packet->connection + is_syn)};
  if (const auto known = streams_.find(key); known != streams_.end()) {
    known->second->take(*packet);
  } else if (is_syn && streams_.size() < streams_max) {
    const auto sequence = static_cast<uint16_t>(random_.next());
    accept_(std::make_unique<UtpStream>(*this, key, UtpConnection(*packet, sequence, executor_.now())));
  }
}

}  // namespace asterism::swarms
