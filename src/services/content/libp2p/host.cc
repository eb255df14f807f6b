#include "services/content/libp2p/host.h"

#include "engine/runtime/timeout.h"

namespace asterism::content {

namespace {

constexpr std::string_view ping_protocol = "/ipfs/ping/1.0.0", agent_name = "asterism";
constexpr size_t ping_bytes = 32;
constexpr Duration negotiation_limit = 10s, identify_limit = 5s, ping_idle_limit = 60s, replaceable_after = 10s;

Task<Status> answer_pings(RemotePeer&, MuxStream& stream) {
  while (true) {
    while (stream.unread().size() < ping_bytes) CO_TRY_STATUS(co_await with_timeout(ping_idle_limit, stream.receive()));
    Bytes echo(stream.unread().substr(0, ping_bytes));
    stream.consume(ping_bytes);
    CO_TRY_STATUS(co_await stream.send(pieces_of(std::move(echo))));
  }
}

}  // namespace

PeerHost::PeerHost(HostPorts ports) : ports_(std::move(ports)), tasks_(ports_.executor) {
  handle(identify_protocol, std::bind_front(&PeerHost::answer_identify, this));
  handle(identify_push_protocol, std::bind_front(&PeerHost::take_identify, this));
  handle(ping_protocol, answer_pings);
}

void PeerHost::handle(std::string_view protocol, Handler handler) {
  handlers_.emplace(std::string(protocol), std::move(handler));
}

void PeerHost::stop() {
  is_stopped_ = true;
  tasks_.cancel();
  listeners_.clear();
  dials_.clear();
  while (!peers_.empty()) {
    const std::shared_ptr<RemotePeer> peer = peers_.begin()->second;
    peer->is_dismissed = true;
    peer->close({ErrorCode::closed, "this node stops"});
    end_connection(*peer, *peer->connections.back());
  }
}

std::shared_ptr<RemotePeer> PeerHost::find(const PeerId& id) const {
  const auto found = peers_.find(id);
  return found != peers_.end() && found->second->is_connected() ? found->second : nullptr;
}

bool PeerHost::make_room(Standing standing) {
  size_t open = 0;
  RemotePeer* idlest = nullptr;
  for (const auto& [id, peer] : peers_) {
    for (const auto& connection : peer->connections) open += !connection->is_closed();
    if (peer->standing == Standing::chosen || !peer->is_connected()) continue;
    if (idlest == nullptr || peer->used_at() < idlest->used_at()) idlest = peer.get();
  }
  if (open < connections_max) return true;
  if (idlest == nullptr) return false;
  if (standing != Standing::chosen && ports_.executor.now() - idlest->used_at() < replaceable_after) return false;
  idlest->is_dismissed = true;
  idlest->close({ErrorCode::overloaded, "the connection was idle, and another peer needed its place"});
  return true;
}

std::shared_ptr<RemotePeer> PeerHost::add_connection(const PeerId& id, std::unique_ptr<SecureSocket> socket) {
  std::shared_ptr<RemotePeer>& peer = peers_[id];
  const bool is_new = peer == nullptr;
  if (is_new) peer = std::make_shared<RemotePeer>(ports_.executor, id);
  peer->remote = Multiaddr::of(socket->remote_address());
  peer->is_inbound = !socket->is_initiator();
  peer->is_dismissed = false;
  // A peer that has lost power and returned has left connections that look open.
  peer->check_alive();
  for (size_t older = 0; older + connections_of_a_peer_max <= peer->connections.size(); ++older)
    peer->connections[older]->close({ErrorCode::closed, "the peer has newer connections"});
  peer->connections.push_back(
      std::make_shared<Muxer>(ports_.executor, std::move(socket), ports_.memory, ports_.counters));
  tasks_.spawn(serve(peer, peer->connections.back()));
  if (is_new) ports_.owner.on_connected(*peer);
  return peer;
}

Task<void> PeerHost::serve(std::shared_ptr<RemotePeer> peer, std::shared_ptr<Muxer> connection) {
  TaskGroup handlers(ports_.executor);
  handlers.spawn(ask_identify(*peer));
  const Error reason = co_await connection->run(
      [&](std::unique_ptr<MuxStream> stream) { handlers.spawn(serve_stream(*peer, std::move(stream))); });
  ports_.log.debug("a connection to {} has ended: {}", peer->id.text(), reason.message);
  handlers.cancel();
  end_connection(*peer, *connection);
}

void PeerHost::end_connection(RemotePeer& peer, const Muxer& connection) {
  std::erase_if(peer.connections, [ended = &connection](const auto& each) { return each.get() == ended; });
  peer.identified.set();
  if (!peer.connections.empty()) return;
  peer.tasks.cancel();
  peer.gone.set();
  peers_.erase(peer.id);
  ports_.owner.on_disconnected(peer);
}

std::vector<std::string> PeerHost::protocols() const {
  std::vector<std::string> names;
  for (const auto& [name, handler] : handlers_) names.push_back(name);
  return names;
}

Task<void> PeerHost::serve_stream(RemotePeer& peer, std::unique_ptr<MuxStream> stream) {
  const Result<std::string> protocol = co_await with_timeout(negotiation_limit, accept_protocol(*stream, protocols()));
  if (!protocol) co_return;
  const Status served = co_await handlers_.at(*protocol)(peer, *stream);
  if (served)
    stream->finish();
  else if (served.error().code != ErrorCode::closed)
    ports_.log.debug("a stream of {} from {} has failed: {}", *protocol, peer.id.text(), served.error().message);
}

Task<void> PeerHost::ask_identify(RemotePeer& peer) {
  const auto stream = co_await with_timeout(identify_limit, peer.open({std::string(identify_protocol)}));
  if (stream && co_await take_identify(peer, **stream)) (*stream)->finish();
  peer.identified.set();
}

Task<Status> PeerHost::take_identify(RemotePeer& peer, MuxStream& stream) {
  CO_TRY(const Bytes message, co_await with_timeout(identify_limit, read_message(stream, Identify::bytes_max)));
  CO_TRY(Identify told, Identify::decode(message));
  peer.identify.update(std::move(told));
  co_return Status();
}

Task<Status> PeerHost::answer_identify(RemotePeer& peer, MuxStream& stream) {
  const Identify own{.agent = std::string(agent_name), .listens_at = addresses_, .protocols = protocols()};
  return write_message(stream, own.encode(identity_->public_key(), peer.remote));
}

}  // namespace asterism::content
