// The extension protocol (BEP 10), with metadata (BEP 9) and peer exchange (BEP 11).
#include "engine/base/utf8.h"
#include "engine/ports/loopback.h"
#include "services/swarms/peer/peer.h"
#include "services/swarms/peer/torrent.h"
#include "services/swarms/wire/endpoint.h"

namespace asterism::swarms {

constexpr uint8_t own_metadata_id = 1, own_exchange_id = 2;
constexpr uint64_t metadata_request = 0, metadata_data = 1, metadata_reject = 2;
constexpr size_t exchanged_max = 50, advertised_requests = 500;
constexpr Duration exchange_every = 60s, exchange_heard_every = 5s;

void Peer::send_extended(uint8_t id, BytesView payload) {
  send({.id = MessageId::extended, .payload = static_cast<char>(id) + Bytes(payload)});
}

void Peer::send_extension_handshake() {
  if (!link_->theirs.extensions) return;
  Bencoder out;
  out.dictionary().text("m").dictionary();
  if (!torrent_.is_private()) out.number("ut_metadata", own_metadata_id).number("ut_pex", own_exchange_id);
  out.end();
  if (torrent_.metainfo() && !torrent_.is_private()) out.number("metadata_size", torrent_.metainfo()->info.size());
  if (const uint16_t port = context_.port_for(link_->remote.host)) out.number("p", port);
  send_extended(0, out.number("reqq", advertised_requests).text("v", "Asterism").end().take());
}

Status Peer::take_extended(BytesView payload) {
  if (payload.empty()) return fail(ErrorCode::corrupt, "the peer sent an empty extension message");
  const auto id = static_cast<uint8_t>(payload[0]);
  if (id > own_exchange_id) return {};
  TRY(const Bencoded head, bdecode(payload.substr(1)));
  if (id == own_metadata_id) return take_metadata(head, payload.substr(1 + head.raw.size()));
  if (id == 0) {
    take_extension_handshake(head);
  } else if (!torrent_.is_private() && context_.now() >= exchange_heard_at_) {
    exchange_heard_at_ = context_.now() + exchange_heard_every;
    std::vector<Address> added;
    expand_all(head["added"].text.substr(0, exchanged_max * endpoint_v4_bytes), endpoint_v4_bytes, added);
    expand_all(head["added6"].text.substr(0, exchanged_max * endpoint_v6_bytes), endpoint_v6_bytes, added);
    torrent_.add_peers(added, is_loopback(link_->remote.host));
  }
  return {};
}

void Peer::take_extension_handshake(const Bencoded& handshake) {
  metadata_id_ = static_cast<uint8_t>(handshake["m"]["ut_metadata"].up_to(255).value_or(metadata_id_));
  exchange_id_ = static_cast<uint8_t>(handshake["m"]["ut_pex"].up_to(255).value_or(exchange_id_));
  metadata_bytes_ = handshake["metadata_size"].up_to(Metainfo::bytes_max).value_or(metadata_bytes_);
  window_max_ = std::clamp<size_t>(handshake["reqq"].up_to(INT32_MAX).value_or(window_max_), 1, advertised_requests);
  if (handshake["v"]) client_ = to_utf8(handshake["v"].text.substr(0, 40));
  if (const auto port = handshake["p"].up_to(UINT16_MAX); port > 0U && !listens_at_)
    listens_at_ = Address{link_->remote.host, static_cast<uint16_t>(*port)};
  begin_metadata();
}

Status Peer::take_metadata(const Bencoded& head, BytesView data) {
  const auto type = head["msg_type"].up_to(255), number = head["piece"].up_to(Metainfo::bytes_max);
  if (!type || !number) return fail(ErrorCode::corrupt, "the peer sent a malformed metadata message");
  if (type == metadata_data && metadata_) return advance_metadata(metadata_->take_block(*number, data));
  if (type == metadata_reject) {
    metadata_.reset();
    metadata_memory_.release();
  }
  if (type != metadata_request || metadata_id_ == 0) return {};
  const BytesView info = torrent_.metainfo() && !torrent_.is_private() ? BytesView(torrent_.metainfo()->info) : "";
  const bool known = *number * block_bytes < info.size() && out_.size() < unsent_bytes_max / 2;
  Bencoder out;
  out.dictionary().number("msg_type", known ? metadata_data : metadata_reject).number("piece", *number);
  if (known) out.number("total_size", info.size());
  send_extended(metadata_id_, out.end().raw(known ? info.substr(*number * block_bytes, block_bytes) : "").take());
  return {};
}

void Peer::begin_metadata() {
  if (torrent_.metainfo() || metadata_ || !offers_metainfo()) return;
  // Peers that claim large metadata leave half of the memory to pieces.
  if (context_.arriving.available() < context_.arriving_max / 2 + metadata_bytes_) return;
  metadata_memory_ = context_.arriving.try_acquire(metadata_bytes_).value_or(Semaphore::Permit());
  metadata_asked_at_ = context_.now();
  metadata_ = std::make_unique<MetadataFetch>(torrent_.link(), metadata_bytes_);
  (void)advance_metadata({});
}

Status Peer::advance_metadata(Status taken) {
  if (!taken && taken.error().code == ErrorCode::invalid_argument) torrent_.report(taken.error());
  if (!taken) return taken;
  useful_at_ = context_.now();
  // Each answer earns a second, so that a trickle of them does not hold the memory.
  metadata_asked_at_ = std::min(useful_at_, metadata_asked_at_ + 1s);
  if (!torrent_.metainfo()) {
    if (const auto number = metadata_->next_block()) {
      send_extended(metadata_id_,
                    Bencoder().dictionary().number("msg_type", metadata_request).number("piece", *number).end().take());
      return {};
    }
    if (const auto request = metadata_->next_hash_request()) {
      send({.id = MessageId::hash_request, .payload = *request});
      return {};
    }
    TRY(Metainfo whole, metadata_->finish());
    torrent_.learn(std::move(whole));
  }
  metadata_.reset();
  metadata_memory_.release();
  return {};
}

void Peer::exchange_peers() {
  if (exchange_id_ == 0 || !torrent_.metainfo() || torrent_.is_private() || context_.now() < exchange_at_) return;
  std::set<Bytes> present;
  Bytes added[2], dropped[2];
  size_t count = 0;
  for (const Peer* other : torrent_.peers()) {
    if (other == this || !other->listens_at()) continue;
    const Bytes endpoint = compact(*other->listens_at());
    const bool told = told_peers_.contains(endpoint);
    if (endpoint.empty() || (!told && ++count > exchanged_max) || !present.insert(endpoint).second) continue;
    if (!told) added[endpoint.size() == endpoint_v6_bytes] += endpoint;
  }
  if (present == told_peers_) return;
  for (const Bytes& endpoint : told_peers_)
    if (!present.contains(endpoint)) dropped[endpoint.size() == endpoint_v6_bytes] += endpoint;
  told_peers_ = std::move(present);
  exchange_at_ = context_.now() + exchange_every;
  Bencoder out;
  out.dictionary().text("added", added[0]).text("added.f", Bytes(added[0].size() / endpoint_v4_bytes, '\0'));
  out.text("added6", added[1]).text("added6.f", Bytes(added[1].size() / endpoint_v6_bytes, '\0'));
  send_extended(exchange_id_, out.text("dropped", dropped[0]).text("dropped6", dropped[1]).end().take());
}

}  // namespace asterism::swarms
