#include "services/swarms/peer/peer.h"

#include "engine/ports/loopback.h"
#include "engine/runtime/timeout.h"
#include "services/swarms/peer/torrent.h"
#include "services/swarms/wire/endpoint.h"

namespace asterism::swarms {

constexpr size_t upload_batch_bytes = 256 << 10, window_min = 4;
constexpr Duration keep_alive_every = 60s;

Peer::Peer(Torrent& torrent, std::unique_ptr<Link> link, std::optional<Address> dialed)
    : torrent_(torrent),
      context_(torrent.context()),
      link_(std::move(link)),
      name_(is_loopback(link_->remote.host) ? link_->theirs.peer_id : link_->remote.host),
      is_dialed_(dialed.has_value()),
      listens_at_(std::move(dialed)),
      sent_at_(context_.now()),
      useful_at_(context_.now()),
      tasks_(context_.ports.executor) {
  ++context_.connections;
}

Peer::~Peer() {
  --context_.connections;
  abandon_pieces();
  for (uint32_t piece = 0; pieces_begun_ && torrent_.download() != nullptr && piece < has_.size(); ++piece)
    if (has_[piece]) torrent_.download()->picker().remove_holder(piece);
}

Task<Error> Peer::run() {
  const std::vector<bool>& have = torrent_.have();
  const size_t count = std::ranges::count(have, true);
  if (link_->theirs.fast && (count == 0 || count == have.size()))
    send({.id = count == 0 ? MessageId::have_none : MessageId::have_all});
  else if (count > 0)
    send({.id = MessageId::bitfield, .payload = encode_bitfield(have)});
  send_extension_handshake();
  if (!have.empty()) begin_pieces(false);
  tasks_.spawn(write_all());
  tasks_.spawn(upload_all());
  const Status read = co_await read_all();
  co_return ended_.value_or(read.error());
}

void Peer::close(Error why) {
  if (!ended_) ended_ = std::move(why);
  link_->close();
}

void Peer::send(const PeerMessage& message) {
  if (out_.size() > unsent_bytes_max) return close({ErrorCode::overloaded, "the peer does not read"});
  append_message(out_, message);
  has_output_.wake_one();
}

Task<Status> Peer::read_all() {
  while (true) {
    BytesView rest = link_->in;
    while (true) {
      if (ended_) co_return fail(*ended_);
      CO_TRY(const auto message, take_message(rest));
      if (!message) break;
      CO_TRY_STATUS(take(*message));
    }
    link_->in.erase(0, link_->in.size() - rest.size());
    request_more();
    co_await yield_now();
    CO_TRY_STATUS(co_await link_->receive());
  }
}

Task<void> Peer::write_all() {
  while (true) {
    while (out_.empty()) co_await has_output_.wait();
    sent_at_ = context_.now();
    can_upload_.wake_one();
    const Status sent = co_await with_timeout(write_limit, link_->send(std::exchange(out_, {})));
    if (!sent) co_return close(sent.error());
  }
}

Task<void> Peer::upload_all() {
  while (true) {
    while (queued_.empty() || out_.size() >= upload_batch_bytes) co_await can_upload_.wait();
    const uint32_t piece = queued_.front().piece;
    const auto next = std::ranges::find_if(queued_, [&](const Block& each) { return each.piece != piece; });
    if (next != queued_.end()) torrent_.content().read_ahead(next->piece);
    auto loaded = co_await torrent_.content().read(piece);
    if (!loaded->bytes) {
      torrent_.report(loaded->bytes.error());
      co_return close({ErrorCode::unavailable, "a piece cannot be read"});
    }
    const size_t batch = torrent_.limits_uploads() ? 1 : upload_batch_bytes;
    uint64_t bytes = 0;
    if (out_.empty()) out_ = pooled_room(batch + 2 * block_bytes);
    for (; !queued_.empty() && queued_.front().piece == piece && bytes < batch; queued_.pop_front()) {
      const Block block = queued_.front();
      send({MessageId::piece, block, BytesView(*loaded->bytes).substr(block.offset, block.bytes)});
      bytes += block.bytes;
    }
    loaded.reset();
    uploaded.bytes += bytes;
    useful_at_ = context_.now();
    if (const Instant until = torrent_.count_upload(bytes); until > useful_at_) co_await sleep_until(until);
  }
}

Status Peer::count_idle_message() {
  if (idle_messages_.take(context_.now(), idle_messages_per_second, idle_messages_at_once)) return {};
  return fail(ErrorCode::too_large, "the peer floods the connection");
}

Status Peer::take(const PeerMessage& message) {
  using enum MessageId;
  if (message.id == piece) return take_block(message);
  if (message.id == request) return take_request(message.block);
  if (message.id == have) return take_have(message.block.piece);
  TRY_STATUS(count_idle_message());
  if (message.id == choke || message.id == unchoke) {
    chokes_us_ = message.id == choke;
    if (chokes_us_) abandon_pieces();
  } else if (message.id == interested || message.id == not_interested) {
    interested_ = message.id == interested;
    if (interested_) torrent_.fill_slots();
  } else if (message.id == bitfield || message.id == have_all) {
    return take_bitfield(message);
  } else if (message.id == cancel) {
    if (std::erase(queued_, message.block) > 0) this->reject(message.block);
  } else if (message.id == MessageId::reject) {
    if (std::ranges::find(requested_, message.block, &Request::block) == requested_.end()) return {};
    has_rejected_ = true;
    give_up(message.block.piece, false);
  } else if (message.id == extended) {
    return take_extended(message.payload);
  } else if (message.id == hash_request) {
    const std::optional<Bytes> answer = torrent_.answer_hashes(message.payload);
    send({.id = answer ? hashes : hash_reject, .payload = answer ? BytesView(*answer) : message.payload});
  } else if (message.id == hashes && metadata_) {
    return advance_metadata(metadata_->take_hashes(message.payload));
  }
  return {};
}

Status Peer::take_bitfield(const PeerMessage& message) {
  // aria2 sends a bitfield again in the place of many `have`.
  if (message.id == MessageId::have_all) has_all_ = true;
  const std::vector<bool> bits = decode_bitfield(message.payload);
  if (pieces_begun_ && message.id == MessageId::bitfield && message.payload.size() != (has_.size() + 7) / 8)
    return fail(ErrorCode::corrupt, "the peer's bitfield has the wrong size");
  if (!pieces_begun_) {
    has_ = bits;
    return {};
  }
  for (uint32_t piece = 0; piece < has_.size() && held_ < has_.size(); ++piece) {
    if (piece % 1024 == 0) TRY_STATUS(count_idle_message());
    if (!has_[piece] && (has_all_ || bits[piece])) count_piece(piece);
  }
  update_interest();
  return {};
}

Status Peer::take_have(uint32_t piece) {
  if (piece >= (pieces_begun_ ? has_.size() : Metainfo::pieces_max))
    return fail(ErrorCode::corrupt, "the peer has a piece that does not exist");
  if (piece >= has_.size()) has_.resize(piece + 1);
  if (has_[piece]) return count_idle_message();
  has_[piece] = true;
  if (!pieces_begun_) return {};
  count_piece(piece);
  update_interest();
  return {};
}

void Peer::count_piece(uint32_t piece) {
  has_[piece] = true;
  ++held_;
  if (Download* download = torrent_.download()) {
    download->picker().add_holder(piece);
    needed_ += download->needs(piece);
  }
}

void Peer::begin_pieces(bool greeted) {
  const std::vector<bool>& have = torrent_.have();
  pieces_begun_ = true;
  has_.resize(have.size());
  for (uint32_t piece = 0; piece < have.size(); ++piece) {
    if (has_all_ || has_[piece]) count_piece(piece);
    if (greeted && have[piece]) send({.id = MessageId::have, .block = {piece}});
  }
  if (greeted) send_extension_handshake();
  update_interest();
  request_more();
}

void Peer::update_interest() {
  if (interests_us_ != (needed_ > 0)) send({.id = needed_ > 0 ? MessageId::interested : MessageId::not_interested});
  interests_us_ = needed_ > 0;
}

void Peer::piece_stored(uint32_t piece) {
  if (!pieces_begun_) return;
  give_up(piece, true);
  needed_ -= has_[piece];
  if (torrent_.have()[piece]) send({.id = MessageId::have, .block = {piece}});
  update_interest();
  request_more();
}

void Peer::reject(Block block) {
  if (link_->theirs.fast) send({.id = MessageId::reject, .block = block});
}

void Peer::set_choked(bool choked) {
  if (!choked) served_at_ = context_.now();
  if (std::exchange(choked_, choked) == choked) return;
  send({.id = choked ? MessageId::choke : MessageId::unchoke});
  for (const Block& block : std::exchange(queued_, {})) reject(block);
}

Applicant Peer::apply() {
  return {downloaded.bytes - std::exchange(downloaded_before_round_, downloaded.bytes), served_at_.ns};
}

Status Peer::take_request(Block block) {
  const std::vector<bool>& have = torrent_.have();
  if (block.piece >= have.size() || !have[block.piece] || block.bytes == 0 || block.bytes > 2 * block_bytes ||
      uint64_t{block.offset} + block.bytes > torrent_.metainfo()->served_size_of(block.piece))
    return fail(ErrorCode::corrupt, "the peer asks for a block that was not offered");
  if (queued_.size() == queued_requests_max) return fail(ErrorCode::too_large, "the peer has too many requests");
  if (choked_) {
    reject(block);
    return count_idle_message();
  }
  queued_.push_back(block);
  can_upload_.wake_one();
  return {};
}

void Peer::request_more() {
  Download* download = torrent_.download();
  // The peer has nothing that is missing here.
  if (download == nullptr || !interests_us_) return;
  // The peer would not answer. After a rejection it is asked again in the next second.
  if (chokes_us_ || has_rejected_ || ended_) return;
  while (requested_.size() < window_) {
    if (partials_.empty() || partials_.back()->next == partials_.back()->received.size()) {
      std::unique_ptr<Partial> more = download->take(has_, partials_.empty());
      if (!more) return;
      partials_.push_back(std::move(more));
    }
    Partial& partial = *partials_.back();
    if (!partial.received[partial.next]) {
      const uint32_t offset = partial.next * block_bytes;
      const Block block{partial.piece, offset, partial.sizes[partial.next]};
      if (!download->may_request(block.bytes)) return;
      requested_.push_back({block, context_.now()});
      send({.id = MessageId::request, .block = block});
    }
    ++partial.next;
  }
}

Status Peer::take_block(const PeerMessage& message) {
  const Block block = message.block;
  const auto request = std::ranges::find(requested_, block, &Request::block);
  if (request == requested_.end()) {
    unrequested_bytes_ += block.bytes;
    if (unrequested_bytes_ > unrequested_bytes_max + downloaded.bytes)
      return fail(ErrorCode::too_large, "the peer sends blocks that were not requested");
    return count_idle_message();
  }
  requested_.erase(request);
  window_ = std::min(window_ + 1, window_max_);
  downloaded.bytes += block.bytes;
  torrent_.count_download(block.bytes);
  useful_at_ = context_.now();
  const auto place = std::ranges::find(partials_, block.piece, &Partial::piece);
  Partial& partial = **place;
  message.payload.copy(partial.data.data() + block.offset, block.bytes);
  partial.received[block.offset / block_bytes] = true;
  partial.sources.insert(name_);
  if (--partial.missing > 0) return {};
  torrent_.download()->deliver(std::move(*place));
  partials_.erase(place);
  return {};
}

void Peer::give_up(uint32_t piece, bool cancel) {
  const auto place = std::ranges::find(partials_, piece, &Partial::piece);
  if (place == partials_.end()) return;
  for (const Request& request : requested_)
    if (cancel && request.block.piece == piece) send({.id = MessageId::cancel, .block = request.block});
  std::erase_if(requested_, [&](const Request& request) { return request.block.piece == piece; });
  torrent_.download()->give_back(std::move(*place));
  partials_.erase(place);
}

void Peer::abandon_pieces() {
  requested_.clear();
  for (std::unique_ptr<Partial>& partial : std::exchange(partials_, {}))
    torrent_.download()->give_back(std::move(partial));
}

void Peer::each_second() {
  const Instant now = context_.now();
  uploaded.end_second();
  downloaded.end_second();
  has_rejected_ = false;
  // About two seconds of requests are under way.
  if (!requested_.empty())
    window_ = std::min(window_max_, std::max<size_t>(window_min, 2 * downloaded.per_second / block_bytes));
  if ((!requested_.empty() && now - requested_.front().at > answer_limit) ||
      (metadata_ && now - metadata_asked_at_ > answer_limit))
    return close({ErrorCode::timeout, "the peer does not answer requests"});
  if (now - useful_at_ > useless_limit) return close({ErrorCode::timeout, "no data has passed for long"});
  if (is_seed() && torrent_.is_complete()) return close({ErrorCode::closed, "both sides have all that they want"});
  if (now - sent_at_ > keep_alive_every) send({});
  begin_metadata();
  exchange_peers();
}

}  // namespace asterism::swarms
