#include "services/content/libp2p/mux_stream.h"

#include "services/content/libp2p/muxer.h"

namespace asterism::content {

namespace {

constexpr size_t data_frame_bytes_max = (64 << 10) - YamuxHeader::size, short_message_bytes_max = 4 << 10;
/// What a payload costs at least, for the structures around it.
constexpr size_t payload_charge_bytes_min = 1 << 10;
/// The window of a stream that has carried so many bytes in several payloads.
constexpr uint64_t wide_window_bytes = 1 << 20;

/// Calls `give_up` if a transfer that holds memory is too slow.
class TransferWatch {
 public:
  static constexpr Duration check_every = 3s;
  static constexpr int idle_checks_max = 10;
  /// Between two checks, while others wait for the memory.
  static constexpr uint64_t contended_bytes_min = 256 << 10;

  TransferWatch(Executor& executor, const uint64_t& transferred, std::function<bool()> is_contended,
                std::function<void()> give_up)
      : executor_(executor),
        transferred_(transferred),
        is_contended_(std::move(is_contended)),
        give_up_(std::move(give_up)),
        timer_(executor) {
    arm();
  }

 private:
  void arm() {
    timer_.arm(executor_.now() + check_every, [this, before = transferred_] { check(transferred_ - before); });
  }
  void check(uint64_t progress) {
    idle_checks_ = progress == 0 ? idle_checks_ + 1 : 0;
    if (idle_checks_ == idle_checks_max || (progress < contended_bytes_min && is_contended_()))
      give_up_();
    else
      arm();
  }

  Executor& executor_;
  const uint64_t& transferred_;
  std::function<bool()> is_contended_;
  std::function<void()> give_up_;
  int idle_checks_ = 0;
  Timer timer_;
};

/// Counts a stream among those that decide whether the socket is read, and lets the reader decide anew.
class ReadingVote {
 public:
  ReadingVote(size_t& votes, WaitQueue& reader) : counted_(votes), reader_(reader) { reader_.wake_all(); }
  ~ReadingVote() { reader_.wake_all(); }

 private:
  Counted counted_;
  WaitQueue& reader_;
};

}  // namespace

MuxStream::MuxStream(std::shared_ptr<Muxer> muxer, uint32_t id) : muxer_(std::move(muxer)), id_(id) {
  muxer_->add_stream(*this);
}

MuxStream::~MuxStream() {
  if (outbox_.empty() && (has_finished_ || has_peer_finished_))
    finish();
  else
    reset();
  drop_unread(inbox_.size());
  muxer_->remove_stream(*this);
}

void MuxStream::drop_unread(size_t count) {
  inbox_.consume(count);
  muxer_->unread_bytes_ -= count;
  muxer_->memory_.unread_bytes -= count;
}

void MuxStream::consume(size_t count) {
  drop_unread(count);
  open_window();
}

void MuxStream::open_window() {
  if (error_ || has_peer_finished_) return;
  const bool is_wide = payloads_ > 1 && received_bytes_ >= wide_window_bytes;
  const uint64_t ahead = is_wide ? wide_window_bytes : initial_window_bytes;
  const uint64_t allowed = ahead + missing_;
  const uint64_t granted = receive_window_ + inbox_.size();
  // Updates are batched; what is granted always covers the payload and half of the window behind it.
  if (granted + ahead / 2 > allowed) return;
  const auto growth = static_cast<uint32_t>(allowed - granted);
  receive_window_ += growth;
  muxer_->queue({.type = YamuxHeader::Type::window_update, .stream = id_, .length = growth});
}

Task<Status> MuxStream::wait_for_data() {
  if (error_) co_return fail(*error_);
  if (has_peer_finished_) co_return fail(ErrorCode::closed, "the peer has finished the stream");
  co_await readable_.wait();
  co_return Status();
}

Task<Status> MuxStream::receive() {
  for (const size_t before = inbox_.size(); inbox_.size() <= before;) CO_TRY_STATUS(co_await wait_for_data());
  co_return Status();
}

Task<Result<MuxStream::Payload>> MuxStream::read_payload(size_t size) {
  Payload payload;
  {
    const ReadingVote to_pause(muxer_->waiting_to_receive_, muxer_->may_read_);
    payload.memory = co_await muxer_->memory_.arriving.acquire(std::max(size, payload_charge_bytes_min));
  }
  ++payloads_;
  payload.bytes = pooled_room(size);
  payload.bytes += unread().substr(0, size);
  drop_unread(payload.bytes.size());
  if (payload.bytes.size() < size) CO_TRY_STATUS(co_await fill(payload.bytes, size));
  open_window();
  co_return payload;
}

Task<Status> MuxStream::fill(Bytes& bytes, size_t size) {
  struct Target {
    ~Target() { stream.missing_ = 0; }
    MuxStream& stream;
  } const target{*this};
  filled_ = &bytes;
  missing_ = size - bytes.size();
  open_window();
  Muxer& muxer = *muxer_;
  const ReadingVote to_read(muxer.filling_, muxer.may_read_);
  const auto is_contended = [&] { return muxer.memory_.arriving.waiting() > muxer.waiting_to_receive_; };
  const TransferWatch watch(muxer.executor_, received_bytes_, is_contended, [&] { muxer.close_as_slow(); });
  while (missing_ > 0) CO_TRY_STATUS(co_await wait_for_data());
  co_return Status();
}

Status MuxStream::take_data(BytesView data) {
  if (error_ || has_peer_finished_) return {};
  if (data.size() > receive_window_) return fail(ErrorCode::corrupt, "the peer has sent more than a stream's window");
  receive_window_ -= data.size();
  received_bytes_ += data.size();
  if (missing_ > 0) {
    const BytesView part = data.substr(0, missing_);
    *filled_ += part;
    missing_ -= part.size();
    data.remove_prefix(part.size());
    if (missing_ > 0) return {};
  }
  inbox_.append(data);
  muxer_->unread_bytes_ += data.size();
  muxer_->memory_.unread_bytes += data.size();
  readable_.wake_all();
  return {};
}

void MuxStream::take_finish() {
  has_peer_finished_ = true;
  readable_.wake_all();
}

void MuxStream::break_with(const Error& error) {
  if (!error_) error_ = error;
  outbox_.clear();
  readable_.wake_all();
  muxer_->written_.wake_all();
}

void MuxStream::reset() {
  if (!error_) muxer_->queue({.type = YamuxHeader::Type::window_update, .flags = YamuxHeader::rst, .stream = id_});
  break_with({ErrorCode::closed, "the stream was reset for lack of memory"});
  drop_unread(inbox_.size());
}

Task<Semaphore::Permit> MuxStream::reserve_to_send(uint64_t bytes) {
  const Counted waits(muxer_->waiting_to_send_);
  co_return co_await muxer_->memory_.leaving.acquire(bytes);
}

Task<Status> MuxStream::send(Buffers pieces) {
  ASSERT(outbox_.empty() && !has_finished_);
  if (error_) co_return fail(*error_);
  Muxer& muxer = *muxer_;
  const size_t size = size_of(pieces);
  if (size <= short_message_bytes_max && size <= send_window_ && muxer.takes_short_message()) {
    send_window_ -= size;
    muxer.queue({.stream = id_, .length = static_cast<uint32_t>(size)}, joined(pieces));
    co_return Status();
  }
  for (Buffer& piece : pieces)
    if (!piece.empty()) outbox_.push_back(std::move(piece));
  muxer.schedule(*this);
  const auto is_contended = [&] { return muxer.memory_.leaving.waiting() > muxer.waiting_to_send_; };
  const TransferWatch watch(muxer.executor_, sent_bytes_, is_contended, [&] { muxer.close_as_slow(); });
  while (!error_ && (!outbox_.empty() || muxer.writes_done_ < last_write_)) co_await muxer.written_.wait();
  if (error_) co_return fail(*error_);
  co_return Status();
}

void MuxStream::take_window(uint32_t growth) {
  send_window_ += growth;
  muxer_->schedule(*this);
}

void MuxStream::add_frame(BufferWriter& write) {
  const size_t size_max = std::min<uint64_t>(send_window_, data_frame_bytes_max);
  size_t size = 0;
  for (auto piece = outbox_.begin(); piece != outbox_.end() && size < size_max; ++piece) size += piece->size();
  size = std::min(size, size_max);
  YamuxHeader{.stream = id_, .length = static_cast<uint32_t>(size)}.append_to(write.tail());
  send_window_ -= size;
  sent_bytes_ += size;
  last_write_ = muxer_->writes_done_ + 1;
  while (size > 0) {
    const Buffer part = outbox_.front().slice(0, size);
    write.add(part);
    size -= part.size();
    outbox_.front() = outbox_.front().slice(part.size());
    if (outbox_.front().empty()) outbox_.pop_front();
  }
}

void MuxStream::finish() {
  ASSERT(outbox_.empty());
  if (std::exchange(has_finished_, true) || error_) return;
  muxer_->queue({.type = YamuxHeader::Type::window_update, .flags = YamuxHeader::fin, .stream = id_});
}

}  // namespace asterism::content
