// A TCP connection, once network.cc has made it.
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <climits>

#include "engine/runtime/real/impl.h"

namespace asterism {
namespace {

/// Outlives its stream until the completions that were posted have run.
class StreamState final : public std::enable_shared_from_this<StreamState>, public Readiness::Watcher {
 public:
  StreamState(RealCore::Impl& core, Descriptor socket) : core_(core), socket_(std::move(socket)) {}

  int descriptor() const { return socket_.get(); }

  void read(size_t max_bytes, Callback<Bytes> done) {
    ASSERT(!read_done_ && max_bytes > 0);
    max_bytes_ = max_bytes;
    start_read(std::move(done));
  }

  void fill(Bytes bytes, size_t filled, Callback<Bytes> done) {
    ASSERT(!read_done_ && filled < bytes.size());
    filling_ = std::move(bytes);
    filled_ = filled;
    start_read(std::move(done));
  }

  void write(Buffers pieces, Callback<void> done) {
    ASSERT(!write_done_);
    write_done_ = std::move(done);
    pieces_ = std::move(pieces);
    sent_pieces_ = sent_bytes_ = 0;
    continue_write();
  }

  Result<size_t> try_write(BytesView bytes) {
    ASSERT(!write_done_);
    if (is_closed()) return fail(ErrorCode::closed, "write: closed");
    if (bytes.empty()) return 0;
    return count_sent(::send(descriptor(), bytes.data(), bytes.size(), send_flags));
  }

  void close() {
    if (is_closed()) return;
    core_.readiness.remove(descriptor());
    (void)::shutdown(descriptor(), SHUT_RDWR);
    socket_ = Descriptor();
    if (read_waits_ && try_read()) post(&StreamState::finish_read);
    if (write_waits_) continue_write();
  }

  void abandon() {
    // Destroyed last, because a callback's destructor may run code of its owner.
    const auto read = std::exchange(read_done_, nullptr);
    const auto write = std::exchange(write_done_, nullptr);
    read_waits_ = write_waits_ = false;
    close();
  }

 private:
  static constexpr int send_flags = MSG_DONTWAIT | MSG_NOSIGNAL;

  bool is_closed() const { return descriptor() < 0; }

  void post(void (StreamState::*step)()) { boost::asio::post(core_.io, std::bind_front(step, shared_from_this())); }

  void on_ready(uint32_t events) override {
    // A read stops before the end of the stream, an error and urgent data, and no further event tells of these.
    if ((events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR | EPOLLPRI)) != 0) short_read_drains_ = false;
    if (events != EPOLLOUT) may_have_input_ = true;
    if (write_waits_ && (events & (EPOLLOUT | EPOLLHUP | EPOLLERR)) != 0) continue_write();
    // Last, because the callback may destroy this.
    if (read_waits_ && try_read()) finish_read();
  }

  void start_read(Callback<Bytes> done) {
    read_done_ = std::move(done);
    read_waits_ = true;
    if (try_read()) post(&StreamState::finish_read);
  }

  /// Says whether the read has its outcome.
  bool try_read() {
    if (is_closed()) end_read(fail(ErrorCode::closed, "read: closed"));
    while (read_waits_ && may_have_input_) receive();
    return !read_waits_;
  }

  /// Into the core's buffer unless it fills a block, so that idle streams own none.
  void receive() {
    const bool fills = !filling_.empty();
    char* const into = fills ? filling_.data() + filled_ : core_.scratch.get();
    const size_t room = fills ? filling_.size() - filled_ : std::min(max_bytes_, RealCore::Impl::scratch_bytes);
    const ssize_t received = ::recv(descriptor(), into, room, MSG_DONTWAIT);
    if (received < 0) {
      const int error = errno;
      may_have_input_ = error != EAGAIN;
      if (error != EAGAIN && error != EINTR) end_read(fail(error_from_errno(error, "read")));
      return;
    }
    const auto bytes = static_cast<size_t>(received);
    if (bytes > 0 && bytes < room && short_read_drains_) may_have_input_ = false;
    if (!fills) return end_read(Bytes(into, bytes));
    if (bytes == 0) return end_read(fail(ErrorCode::closed, "the peer closed the connection"));
    filled_ += bytes;
    if (bytes == room) end_read(std::move(filling_));
  }

  void end_read(Result<Bytes> outcome) {
    read_outcome_ = std::move(outcome);
    read_waits_ = false;
    filling_.clear();
  }

  void finish_read() {
    if (auto done = std::exchange(read_done_, nullptr)) done(std::exchange(read_outcome_, Bytes()));
  }

  /// Of a call that has just returned. 0: the socket is full.
  static Result<size_t> count_sent(ssize_t returned) {
    if (returned >= 0) return static_cast<size_t>(returned);
    const int error = errno;
    if (error == EAGAIN) return 0;
    return fail(error_from_errno(error, "write"));
  }

  /// Passes the pieces that are sent whole, which includes empty ones.
  void advance(size_t bytes) {
    sent_bytes_ += bytes;
    while (sent_pieces_ < pieces_.size() && sent_bytes_ >= pieces_[sent_pieces_].size())
      sent_bytes_ -= pieces_[sent_pieces_++].size();
  }

  Result<size_t> send_pieces() {
    if (is_closed()) return fail(ErrorCode::closed, "write: closed");
    advance(0);
    std::array<iovec, 256> parts;
    msghdr message{};
    message.msg_iov = parts.data();
    message.msg_iovlen = std::min(parts.size(), pieces_.size() - sent_pieces_);
    for (size_t i = 0; i < message.msg_iovlen; ++i) {
      const BytesView rest = pieces_[sent_pieces_ + i].view().substr(i == 0 ? sent_bytes_ : 0);
      parts[i] = {.iov_base = const_cast<char*>(rest.data()), .iov_len = rest.size()};
    }
    return count_sent(::sendmsg(descriptor(), &message, send_flags));
  }

  /// One system call in each of the loop's handlers.
  void continue_write() {
    write_waits_ = false;
    const Result<size_t> sent = send_pieces();
    advance(sent.value_or(0));
    if (!sent || sent_pieces_ == pieces_.size()) {
      write_outcome_ = sent ? Status() : fail(sent.error());
      post(&StreamState::finish_write);
    } else if (*sent > 0) {
      post(&StreamState::continue_write);
    } else {
      write_waits_ = true;
    }
  }

  void finish_write() {
    pieces_.clear();
    if (auto done = std::exchange(write_done_, nullptr)) done(std::exchange(write_outcome_, {}));
  }

  RealCore::Impl& core_;
  Descriptor socket_;
  bool may_have_input_ = false;                    // otherwise an event comes with the next input
  bool short_read_drains_ = true;                  // a read that leaves room has emptied the socket
  bool read_waits_ = false, write_waits_ = false;  // for an event

  Callback<Bytes> read_done_;
  Result<Bytes> read_outcome_;
  size_t max_bytes_ = 0;
  Bytes filling_;  // empty unless a fill() is in flight
  size_t filled_ = 0;

  Callback<void> write_done_;
  Status write_outcome_;
  Buffers pieces_;
  size_t sent_pieces_ = 0;
  size_t sent_bytes_ = 0;  // of the piece behind those
};

class RealStream final : public Stream {
 public:
  RealStream(std::shared_ptr<StreamState> state, Address local, Address remote)
      : state_(std::move(state)), local_(std::move(local)), remote_(std::move(remote)) {}
  ~RealStream() override { state_->abandon(); }

  void read(size_t max_bytes, Callback<Bytes> done) override { state_->read(max_bytes, std::move(done)); }
  void fill(Bytes bytes, size_t filled, Callback<Bytes> done) override {
    state_->fill(std::move(bytes), filled, std::move(done));
  }
  void limit_unacknowledged(Duration limit) override { set_option(IPPROTO_TCP, TCP_USER_TIMEOUT, limit / 1ms); }
  void keep_alive(KeepAlive timing) override {
    set_option(IPPROTO_TCP, TCP_KEEPIDLE, timing.idle / 1s);
    set_option(IPPROTO_TCP, TCP_KEEPINTVL, timing.interval / 1s);
    set_option(IPPROTO_TCP, TCP_KEEPCNT, timing.probes);
    set_option(SOL_SOCKET, SO_KEEPALIVE, 1);
  }
  void write(Buffers pieces, Callback<void> done) override { state_->write(std::move(pieces), std::move(done)); }
  Result<size_t> try_write(BytesView bytes) override { return state_->try_write(bytes); }
  void close() override { state_->close(); }
  Address local_address() const override { return local_; }
  Address remote_address() const override { return remote_; }

 private:
  /// A value that the kernel refuses leaves the option as it is.
  void set_option(int level, int name, int64_t value) {
    const auto number = static_cast<int>(std::min<int64_t>(value, INT_MAX));
    (void)::setsockopt(state_->descriptor(), level, name, &number, sizeof number);
  }

  const std::shared_ptr<StreamState> state_;
  const Address local_, remote_;
};

}  // namespace

Result<std::unique_ptr<Stream>> make_real_stream(RealCore::Impl& core, Descriptor socket, Address local,
                                                 Address remote) {
  auto state = std::make_shared<StreamState>(core, std::move(socket));
  TRY_STATUS(core.readiness.add(state->descriptor(), EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLPRI, *state));
  return std::make_unique<RealStream>(std::move(state), std::move(local), std::move(remote));
}

}  // namespace asterism
