#include "engine/cluster/faulty_network.h"

#include "engine/base/assert.h"

namespace asterism {

class FaultyNetwork::GuardedStream final : public Stream {
 public:
  GuardedStream(std::unique_ptr<Stream> within, FaultyNetwork& network)
      : within_(std::move(within)),
        network_(network),
        place_(network.streams_.insert(network.streams_.end(), this)),
        sending_(network.executor_),
        completing_(network.executor_) {}
  ~GuardedStream() override { network_.streams_.erase(place_); }

  void read(size_t max_bytes, Callback<Bytes> done) override { within_->read(max_bytes, std::move(done)); }
  void fill(Bytes bytes, size_t filled, Callback<Bytes> done) override {
    within_->fill(std::move(bytes), filled, std::move(done));
  }
  void write(Buffers pieces, Callback<void> done) override {
    if (!is_delaying()) return within_->write(std::move(pieces), std::move(done));
    const Instant now = network_.executor_.now();
    const size_t bytes = size_of(pieces);
    delayed_.push_back({.due = now + network_.fault_.delay, .bytes = bytes, .pieces = std::move(pieces)});
    delayed_bytes_ += bytes;
    if (delayed_.size() == 1) send_when_due();
    if (delayed_bytes_ > window_bytes)
      delayed_.back().done = std::move(done);
    else
      completing_.arm(now, [done = std::move(done)]() mutable { done({}); });
  }
  Result<size_t> try_write(BytesView bytes) override { return is_delaying() ? 0 : within_->try_write(bytes); }
  void close() override { within_->close(); }
  void limit_unacknowledged(Duration limit) override { within_->limit_unacknowledged(limit); }
  Address local_address() const override { return within_->local_address(); }
  Address remote_address() const override { return within_->remote_address(); }

  void name_peer(NodeId peer) { peer_ = peer; }
  bool is_cut() const { return network_.isolated() || (network_.fault_.cut && !is_spared()); }

 private:
  /// Beyond so many delayed bytes the writer waits, as for TCP's window.
  static constexpr size_t window_bytes = 4 << 20;

  struct DelayedWrite {
    Instant due;
    size_t bytes = 0;
    Buffers pieces;
    Callback<void> done{};  // if the writer still waits
  };

  /// Also after the fault, so that no write overtakes another.
  bool is_delaying() const { return (network_.fault_.delay > 0s && !is_spared()) || !delayed_.empty(); }
  bool is_spared() const {
    const std::set<NodeId>& spared = network_.fault_.spared;
    return !spared.empty() && (!peer_ || spared.contains(peer_));
  }

  void send_when_due() {
    sending_.arm(delayed_.front().due, [this] {
      within_->write(std::move(delayed_.front().pieces), [this](Status outcome) { sent(std::move(outcome)); });
    });
  }

  void sent(Status outcome) {
    Callback<void> done = std::move(delayed_.front().done);
    delayed_bytes_ -= delayed_.front().bytes;
    delayed_.pop_front();
    // The writer may have been told of success, so the reader must notice.
    if (!outcome) within_->close();
    if (!delayed_.empty()) send_when_due();
    if (done) done(std::move(outcome));
  }

  std::unique_ptr<Stream> within_;
  FaultyNetwork& network_;
  NodeId peer_;
  std::list<GuardedStream*>::iterator place_;
  std::list<DelayedWrite> delayed_;  // the first until it is sent
  size_t delayed_bytes_ = 0;
  Timer sending_, completing_;
};

void FaultyNetwork::isolate(bool isolated) {
  isolated_ = isolated;
  close_cut_streams();
}

void FaultyNetwork::set_fault(LinkFault fault, Duration lasting) {
  ASSERT(fault.delay <= LinkFault::delay_max && lasting <= LinkFault::lasting_max);
  fault_ = fault;
  fault_end_ = executor_.now() + lasting;
  healing_.arm(fault_end_, [this] { fault_ = {}; });
  close_cut_streams();
}

void FaultyNetwork::close_cut_streams() {
  for (GuardedStream* stream : streams_)
    if (stream->is_cut()) stream->close();
}

bool FaultyNetwork::name_peer(Stream& stream, NodeId peer) {
  auto& guarded = dynamic_cast<GuardedStream&>(stream);
  guarded.name_peer(peer);
  return !guarded.is_cut();
}

Result<std::unique_ptr<Stream>> FaultyNetwork::guard(Result<std::unique_ptr<Stream>> stream) {
  if (!stream) return stream;
  if (isolated()) return fail(ErrorCode::unavailable, "this node is cut off");
  return std::make_unique<GuardedStream>(std::move(*stream), *this);
}

Result<std::unique_ptr<Listener>> FaultyNetwork::listen(const Address& address) {
  TRY(auto listener, within_.listen(address));
  // A peer that is accepted while this is cut off finds the connection closed; the next one may find it healed.
  return wrap_listener(std::move(listener), [this](auto stream) { return guard(std::move(stream)).value_or(nullptr); });
}

void FaultyNetwork::connect(const Address& address, Callback<std::unique_ptr<Stream>> done) {
  within_.connect(address,
                  [this, alive = alive_, done = std::move(done)](Result<std::unique_ptr<Stream>> stream) mutable {
                    if (*alive) done(guard(std::move(stream)));
                  });
}

}  // namespace asterism
