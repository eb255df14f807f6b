#include "services/content/libp2p/muxer.h"

#include "engine/runtime/task_group.h"

namespace asterism::content {

/// A write is encrypted in one turn of the event loop.
constexpr size_t socket_write_bytes = 256 << 10;
constexpr size_t queued_short_bytes_max = 32 << 10, queued_bytes_max = 128 << 10;
constexpr Duration ping_limit = 10s;

Muxer::Muxer(Executor& executor, std::unique_ptr<SecureSocket> socket, StreamMemory& memory, HostCounters& counters)
    : executor_(executor),
      socket_(std::move(socket)),
      memory_(memory),
      counters_(counters),
      used_at_(executor.now()),
      ping_timer_(executor),
      next_id_(socket_->is_initiator() ? 1 : 2) {
  memory_.muxers.push_back(this);
}

Muxer::~Muxer() { std::erase(memory_.muxers, this); }

Task<Error> Muxer::run(Accept accept) {
  TaskGroup writer(executor_);
  writer.spawn(write_all());
  const Status ended = co_await read_all(accept);
  close(ended.error());
  co_return *closed_;
}

std::unique_ptr<MuxStream> Muxer::open() {
  if (next_id_ >= UINT32_MAX - 2) close({ErrorCode::closed, "the connection has used all stream ids"});
  const uint32_t id = std::exchange(next_id_, next_id_ + 2);
  queue({.type = YamuxHeader::Type::window_update, .flags = YamuxHeader::syn, .stream = id});
  return std::make_unique<MuxStream>(shared_from_this(), id);
}

void Muxer::check_alive() {
  if (closed_ || ping_timer_.armed()) return;
  queue({.type = YamuxHeader::Type::ping, .flags = YamuxHeader::syn});
  ping_timer_.arm(executor_.now() + ping_limit, [this] {
    if (!is_paused()) close({ErrorCode::timeout, "the peer does not answer a ping"});
  });
}

void Muxer::close(Error reason) {
  if (closed_) return;
  closed_ = std::move(reason);
  socket_->close();
  const Error broken(ErrorCode::closed, closed_->message);
  for (const auto& [id, stream] : streams_) stream->break_with(broken);
  may_read_.wake_all();
}

void Muxer::close_as_slow() {
  if (!closed_) ++counters_.slow_connections;
  close({ErrorCode::timeout, "the peer is too slow"});
}

Task<Status> Muxer::read_all(const Accept& accept) {
  CO_TRY_STATUS(take_plaintext(socket_->unread(), accept));
  socket_->consume(socket_->unread().size());
  while (!closed_) {
    CO_TRY(const std::optional<BytesView> plaintext, socket_->next_plaintext());
    if (plaintext) {
      CO_TRY_STATUS(take_plaintext(*plaintext, accept));
      continue;
    }
    // The streams take what they were given first, and may then have to wait for memory.
    co_await yield_now();
    shed_unread();
    while (is_paused() && !closed_) co_await may_read_.wait();
    if (closed_) break;
    CO_TRY_STATUS(co_await socket_->read_frames());
    if (ping_timer_.armed()) ping_timer_.cancel();
  }
  co_return fail(*closed_);
}

Status Muxer::take_plaintext(BytesView bytes, const Accept& accept) {
  while (true) {
    TRY(const std::optional<YamuxPart> part, decoder_.next(bytes));
    if (!part) return {};
    const YamuxHeader& header = part->header;
    if (header.type == YamuxHeader::Type::go_away) return fail(ErrorCode::closed, "the peer closed the connection");
    if (header.type != YamuxHeader::Type::ping)
      TRY_STATUS(take_stream_part(*part, accept));
    else if (header.has(YamuxHeader::syn))
      queue({.type = YamuxHeader::Type::ping, .flags = YamuxHeader::ack, .length = header.length});
  }
}

Status Muxer::take_stream_part(const YamuxPart& part, const Accept& accept) {
  const YamuxHeader& header = part.header;
  if (part.is_first && header.has(YamuxHeader::syn)) TRY_STATUS(admit(header.stream, accept));
  const auto found = streams_.find(header.stream);
  // The stream was refused, or has ended here while this frame was in flight.
  if (found == streams_.end()) return {};
  MuxStream& stream = *found->second;
  if (header.type == YamuxHeader::Type::window_update) stream.take_window(header.length);
  if (!part.data.empty()) {
    used_at_ = executor_.now();
    TRY_STATUS(stream.take_data(part.data));
  }
  if (part.is_last && header.has(YamuxHeader::fin)) stream.take_finish();
  if (part.is_last && header.has(YamuxHeader::rst)) stream.break_with({ErrorCode::closed, "the peer reset the stream"});
  return {};
}

Status Muxer::admit(uint32_t id, const Accept& accept) {
  if (id == 0 || !is_inbound(id) || streams_.contains(id))
    return fail(ErrorCode::corrupt, "the peer has opened a stream with the wrong id {}", id);
  const bool has_room =
      inbound_streams_ < inbound_streams_granted ||
      (inbound_streams_ < inbound_streams_max && memory_.inbound_streams < inbound_streams_of_all_max);
  const uint16_t answer = has_room ? YamuxHeader::ack : YamuxHeader::rst;
  queue({.type = YamuxHeader::Type::window_update, .flags = answer, .stream = id});
  if (has_room) accept(std::make_unique<MuxStream>(shared_from_this(), id));
  return {};
}

void Muxer::shed_unread() {
  while (memory_.unread_bytes > memory_.unread_bytes_max) {
    const Muxer* fullest = std::ranges::max(memory_.muxers, {}, &Muxer::unread_bytes_);
    const auto unread_of = [](const auto& entry) { return entry.second->inbox_.size(); };
    std::ranges::max_element(fullest->streams_, {}, unread_of)->second->reset();
  }
}

Task<void> Muxer::write_all() {
  while (!closed_) {
    if (queued_.empty() && scheduled_.empty()) {
      co_await may_write_.wait();
      continue;
    }
    BufferWriter write;
    write.tail().swap(queued_);
    while (!scheduled_.empty() && write.size() < socket_write_bytes) {
      const auto found = streams_.find(scheduled_.front());
      scheduled_.pop_front();
      if (found == streams_.end()) continue;
      MuxStream& stream = *found->second;
      stream.is_scheduled_ = false;
      if (stream.has_frame()) stream.add_frame(write);
      schedule(stream);
    }
    if (write.size() == 0) continue;
    if (Status sent = co_await socket_->send(write.take()); !sent) close(std::move(sent).error());
    ++writes_done_;
    written_.wake_all();
  }
}

void Muxer::add_stream(MuxStream& stream) {
  streams_[stream.id_] = &stream;
  inbound_streams_ += is_inbound(stream.id_);
  memory_.inbound_streams += is_inbound(stream.id_);
  if (closed_) stream.break_with({ErrorCode::closed, closed_->message});
}

void Muxer::remove_stream(MuxStream& stream) {
  streams_.erase(stream.id_);
  inbound_streams_ -= is_inbound(stream.id_);
  memory_.inbound_streams -= is_inbound(stream.id_);
}

void Muxer::queue(const YamuxHeader& header, BytesView data) {
  if (queued_.size() > queued_bytes_max) close_as_slow();
  if (closed_) return;
  header.append_to(queued_);
  queued_ += data;
  may_write_.wake_all();
}

bool Muxer::takes_short_message() const { return queued_.size() < queued_short_bytes_max; }

void Muxer::schedule(MuxStream& stream) {
  if (!stream.has_frame() || std::exchange(stream.is_scheduled_, true)) return;
  scheduled_.push_back(stream.id_);
  may_write_.wake_all();
}

}  // namespace asterism::content
