// How the connections of a PeerHost come about.
#include "engine/runtime/io.h"
#include "engine/runtime/timeout.h"
#include "front/clients/stream_tasks.h"
#include "services/content/libp2p/host.h"

namespace asterism::content {

namespace {

constexpr Duration connect_limit = 5s, connect_one_of_several_limit = 2s, upgrade_limit = 10s;
/// After an error, as when the process has no more descriptors.
constexpr Duration pause_of_accepting = 100ms;

std::unexpected<Error> host_has_stopped() { return fail(ErrorCode::closed, "this node stops"); }

}  // namespace

Status PeerHost::listen(const Address& address, Address announced) {
  if (is_stopped_) return host_has_stopped();
  TRY(std::unique_ptr<Listener> listener, ports_.network.listen(address));
  if (announced.port == 0) announced.port = listener->local_address().port;
  addresses_.push_back(Multiaddr::of(announced));
  tasks_.spawn(accept_all(*listener));
  listeners_.push_back(std::move(listener));
  return {};
}

Task<void> PeerHost::accept_all(Listener& listener) {
  while (true) {
    Result<std::unique_ptr<Stream>> stream = co_await accept(listener);
    if (!stream && stream.error().code == ErrorCode::closed) co_return;
    if (!stream)
      co_await sleep_for(pause_of_accepting);
    else if (inbound_handshakes_ >= handshakes_max)
      ++ports_.counters.connections_refused;
    else
      tasks_.spawn(accept_one(std::move(*stream), Counted(inbound_handshakes_)));
  }
}

Task<void> PeerHost::accept_one(std::unique_ptr<Stream> stream, [[maybe_unused]] Counted handshake) {
  const Address from = stream->remote_address();
  const auto peer = co_await with_timeout(upgrade_limit, upgrade(std::move(stream), nullptr));
  if (peer) {
    ++ports_.counters.connections_accepted;
    co_return;
  }
  ++(peer.error().code == ErrorCode::overloaded ? ports_.counters.connections_refused
                                                : ports_.counters.handshakes_failed);
  ports_.log.debug("a connection from {} has failed: {}", from.to_string(), peer.error().message);
}

std::shared_ptr<RemotePeer> PeerHost::find_target(const DialTarget& target) const {
  if (target.id) return find(*target.id);
  for (const auto& [id, peer] : peers_)
    for (const Multiaddr& address : target.addresses)
      if (peer->is_connected() && peer->dialled_at == address) return peer;
  return nullptr;
}

Task<Result<std::shared_ptr<RemotePeer>>> PeerHost::dial(DialTarget target) {
  if (is_stopped_) co_return host_has_stopped();
  std::shared_ptr<RemotePeer> peer = find_target(target);
  if (peer == nullptr) {
    CO_TRY(peer, co_await share_dial(target));
  }
  peer->standing = std::max(peer->standing, target.standing);
  co_await peer->identified.wait();
  if (!peer->is_connected()) co_return fail(ErrorCode::closed, "{} has closed the connection at once", peer->id.text());
  co_return peer;
}

Task<Result<std::shared_ptr<RemotePeer>>> PeerHost::share_dial(const DialTarget& target) {
  if (target.id) CO_TRY_STATUS(check_foreign(*target.id));
  std::string key = target.id ? target.id->text() : "";
  for (const Multiaddr& address : target.addresses) key += address.text();
  if (!dials_.contains(key)) {
    if (dials_.size() >= handshakes_max)
      co_return fail(ErrorCode::overloaded, "{} peers are being dialled: try again later", handshakes_max);
    tasks_.spawn(run_dial(key, target));
  }
  Dialled dialled;
  dials_[key].push_back(dialled.sender());
  co_return co_await dialled.receive();
}

Task<void> PeerHost::run_dial(std::string key, DialTarget target) {
  Result<std::shared_ptr<RemotePeer>> peer = fail(ErrorCode::unavailable, "no address of the peer may be dialled");
  for (const Multiaddr& address : target.addresses) {
    peer = co_await dial_address(target, address);
    if (peer) break;
    peer.error().message = fmt::format("cannot connect to {}: {}", address.text(), peer.error().message);
  }
  auto ended = dials_.extract(key);
  for (Dialled::Sender& caller : ended.mapped()) caller.send(peer);
}

Task<Result<std::shared_ptr<RemotePeer>>> PeerHost::dial_address(const DialTarget& target, const Multiaddr& address) {
  Network* network = address.is_name() ? ports_.names : &ports_.network;
  if (network == nullptr) co_return fail(ErrorCode::unsupported, "host names are not resolved here: use an IP address");
  const Duration limit = target.addresses.size() == 1 ? connect_limit : connect_one_of_several_limit;
  CO_TRY(std::unique_ptr<Stream> stream, co_await with_timeout(limit, connect_stream(*network, address.address())));
  auto peer = co_await with_timeout(upgrade_limit, upgrade(std::move(stream), &target));
  ++(peer ? ports_.counters.connections_dialled : ports_.counters.handshakes_failed);
  if (peer) (*peer)->dialled_at = address;
  co_return peer;
}

Task<Status> PeerHost::load_identity() {
  const Semaphore::Permit turn = co_await loading_identity_.acquire();
  if (identity_) co_return Status();
  CO_TRY(identity_, co_await ports_.owner.identity());
  id_ = PeerId::of(identity_->public_key());
  co_return Status();
}

Status PeerHost::check_foreign(const PeerId& id) {
  if (id == id_ || ports_.owner.is_sibling(id))
    return fail(ErrorCode::invalid_argument, "{} is a node of this cluster", id.text());
  return {};
}

Task<Result<std::shared_ptr<RemotePeer>>> PeerHost::upgrade(std::unique_ptr<Stream> stream, const DialTarget* dialled) {
  CO_TRY_STATUS(co_await load_identity());
  auto socket = std::make_unique<SecureSocket>(std::move(stream), dialled != nullptr, ports_.counters);
  const DialTarget origin = dialled != nullptr ? *dialled : DialTarget();
  CO_TRY(const PeerId id, co_await socket->upgrade(*identity_, ports_.random, origin.id));
  CO_TRY_STATUS(check_foreign(id));
  if (!make_room(origin.standing))
    co_return fail(ErrorCode::overloaded, "this node has {} connections, which is the most", connections_max);
  std::shared_ptr<RemotePeer> peer = add_connection(id, std::move(socket));
  peer->standing = std::max(peer->standing, origin.standing);
  co_return peer;
}

}  // namespace asterism::content
