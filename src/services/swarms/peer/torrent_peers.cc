// The connections of a torrent: whom it dials, and whom it admits.
#include "engine/ports/loopback.h"
#include "engine/runtime/io.h"
#include "engine/runtime/timeout.h"
#include "services/swarms/peer/torrent.h"
#include "services/swarms/peer/tracker_client.h"
#include "services/swarms/peer/utp_socket.h"
#include "services/swarms/wire/endpoint.h"

namespace asterism::swarms {

constexpr uint8_t dial_failures_max = 6;
/// A peer that has been of no use for so long makes room for a new one.
constexpr Duration evictable_after = 30s, redial_after = 1s, seed_redial_after = 30min;

void Torrent::add_peers(const std::vector<Address>& addresses, bool local) {
  for (const Address& address : addresses) {
    if (address == context_.listens_at || (!local && is_loopback(address.host))) continue;
    if (known_.size() >= known_peers_max) {
      std::erase_if(known_, [](const auto& each) { return each.second.failures > 0 && !each.second.busy; });
      if (known_.size() >= known_peers_max) break;
    }
    known_.try_emplace(address);
  }
  dial_some();
  if (dials_ > 0) has_work_.wake_all();
}

/// The peers of one private tracker must not meet those of another (BEP 27). Those that the user has named come back.
void Torrent::forget_peers() {
  for (Peer* peer : peers_) peer->close({ErrorCode::closed, "the private torrent has changed its tracker"});
  known_.clear();
  ++known_generation_;
  add_peers(link().peers, true);
}

void Torrent::dial_some() {
  if (failure_ || known_.empty()) return;
  // From a random place on, so that all peers of a swarm do not choose the same ones.
  auto each = std::next(known_.begin(), static_cast<ptrdiff_t>(context_.ports.random.below(known_.size())));
  for (size_t left = known_.size(); left > 0; --left, ++each) {
    if (dials_ >= dials_max || peers_.size() + dials_ >= peers_max / 2 ||
        context_.connections >= PeerContext::connections_max / 2)
      return;
    if (each == known_.end()) each = known_.begin();
    auto& [address, known] = *each;
    const auto is_it = [&](const Peer* peer) { return peer->listens_at() == address; };
    if (known.busy || known.dial_at > context_.now() || is_banned(address.host) || std::ranges::any_of(peers_, is_it))
      continue;
    known.busy = true;
    ++dials_;
    tasks_.spawn(dial(address, known_generation_));
  }
}

Task<Result<std::unique_ptr<Link>>> Torrent::open_link(Address address, bool utp, bool encrypted) {
  Result<std::unique_ptr<Stream>> stream;
  if (utp)
    stream = co_await context_.utp->connect(address);
  else
    stream = co_await connect(context_.ports.network, address);
  if (!stream) co_return fail(ErrorCode::unavailable, "{}", stream.error().message);
  auto opened = std::make_unique<Link>(std::move(*stream), utp);
  CO_TRY_STATUS(co_await opened->open(link().swarms(), context_.peer_id, encrypted, context_.ports.random));
  co_return opened;
}

Task<void> Torrent::dial(Address address, uint64_t generation) {
  auto turn = co_await context_.dialing.acquire();
  // Plain TCP costs least. A peer that hangs up may insist on encryption; one that is not reached, on uTP.
  Result<std::unique_ptr<Link>> opened;
  for (const bool utp : {false, true}) {
    for (const bool encrypted : {false, true}) {
      opened = co_await with_timeout(handshake_limit, open_link(address, utp, encrypted));
      if (opened || opened.error().code == ErrorCode::unavailable || opened.error().code == ErrorCode::timeout) break;
    }
    // The error of TCP says more than the silence of uTP.
    if (!opened && !utp) dial_problem_ = fmt::format("peer {}: {}", address.to_string(), problem_words(opened.error()));
    if (opened || context_.utp == nullptr) break;
  }
  turn.release();
  --dials_;
  // The peer may be forgotten while it is dialed, or during the conversation.
  if (generation != known_generation_) co_return;
  const uint64_t before = downloaded_.bytes;
  const Error ended = opened ? co_await converse(std::move(*opened), address) : opened.error();
  if (generation != known_generation_) co_return;
  if (opened) dial_problem_ = fmt::format("peer {}: {}", address.to_string(), problem_words(ended));
  Known& known = known_[address];
  known.busy = false;
  known.failures = opened && downloaded_.bytes > before ? 1 : std::min<uint8_t>(known.failures + 1, dial_failures_max);
  const bool pointless = complete_ || ended.code == ErrorCode::invalid_argument ||
                         (opened && (ended.code == ErrorCode::corrupt || ended.code == ErrorCode::too_large));
  const Duration wait = pointless ? seed_redial_after : redial_after * (1 << (known.failures - 1));
  known.dial_at = context_.now() + wait + Duration(context_.ports.random.below(wait.count() / 2));
}

void Torrent::adopt(std::unique_ptr<Link> accepted) {
  tasks_.spawn([](Torrent& self, std::unique_ptr<Link> owned) -> Task<void> {
    co_await self.converse(std::move(owned), std::nullopt);
  }(*this, std::move(accepted)));
}

Status Torrent::admit(const Peer& peer) {
  const Bytes& id = peer.link().theirs.peer_id;
  if (failure_ || id == context_.peer_id || is_banned(peer.name()))
    return fail(ErrorCode::invalid_argument, "the peer is banned, or is this one");
  for (Peer* other : peers_) {
    if (other->link().theirs.peer_id != id || other->name() != peer.name()) continue;
    // Where both sides have dialed, both keep the connection of the one with the lower id.
    if (other->is_dialed() != peer.is_dialed() && other->is_dialed() == (context_.peer_id < id))
      return fail(ErrorCode::already_exists, "the peer is connected already");
    other->close({ErrorCode::already_exists, "the peer has connected again"});
  }
  if (peers_.size() < peers_max && context_.connections <= PeerContext::connections_max) return {};
  const auto idlest = std::ranges::min_element(peers_, {}, &Peer::useful_at);
  if (idlest == peers_.end() || context_.now() - (*idlest)->useful_at() < evictable_after)
    return fail(ErrorCode::overloaded, "the torrent has too many peers");
  (*idlest)->close({ErrorCode::overloaded, "the peer was of no use for longest"});
  peers_.erase(idlest);
  return {};
}

Task<Error> Torrent::converse(std::unique_ptr<Link> opened, std::optional<Address> dialed) {
  Peer peer(*this, std::move(opened), std::move(dialed));
  if (const Status admitted = admit(peer); !admitted) co_return admitted.error();
  peers_.push_back(&peer);
  has_work_.wake_all();
  const Error ended = co_await peer.run();
  std::erase(peers_, &peer);
  const bool hostile = ended.code == ErrorCode::corrupt || ended.code == ErrorCode::too_large;
  if (hostile) blame({peer.name()}, 1);
  context_.counters.dropped_peers += hostile || ended.code == ErrorCode::timeout;
  context_.ports.log.debug("peer {}: {}", peer.link().remote.to_string(), ended.message);
  co_return ended;
}

}  // namespace asterism::swarms
