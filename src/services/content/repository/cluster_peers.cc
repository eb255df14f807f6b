#include "services/content/repository/cluster_peers.h"

#include "engine/runtime/timeout.h"
#include "services/content/identity/ipns_record.h"
#include "services/content/repository/block_reader.h"
#include "services/content/repository/names.h"

namespace asterism::content {

namespace {

// Each answers with proto::Peers.
constexpr RpcMethod list_peers = 1100;
constexpr RpcMethod connect_peer = 1101;     // a multiaddr
constexpr RpcMethod disconnect_peer = 1102;  // a peer id; the answer is from before that

constexpr Duration call_limit = 3s, dial_limit = 2s, redial_after = 30s;

/// Only a port of the host that the peer has connected from is taken: it cannot send nodes elsewhere.
std::optional<Multiaddr> listening_address(const ConnectedPeer& peer) {
  if (!peer.is_inbound) return peer.remote;
  if (peer.listens_at.empty()) return std::nullopt;
  const auto same_host = std::ranges::find(peer.listens_at, peer.remote.host, &Multiaddr::host);
  Multiaddr address = peer.remote;
  address.port = same_host != peer.listens_at.end() ? same_host->port : peer.listens_at.front().port;
  return address;
}

}  // namespace

ClusterPeers::ClusterPeers(Store& store)
    : store_(store),
      context_(store.context()),
      random_(context_),
      peers_({.executor = context_.executor,
              .random = random_,
              .network = context_.plain_clients,
              .compute = context_.compute,
              .names = context_.outside,
              .log = context_.log},
             *this, context_.defects, context_.memory_bytes) {
  store.on_blocks = [this] { peers_.blocks_added(); };
  Rpc& rpc = context_.member.rpc;
  rpc.handle(list_peers, [this](const RpcRequest&) { return finished(Result<Bytes>(describe_connected())); });
  rpc.handle(connect_peer, [this](RpcRequest request) -> Task<Result<Bytes>> {
    CO_TRY(Multiaddr address, Multiaddr::decode(request.payload));
    CO_TRY_STATUS(co_await peers_.connect(std::move(address)));
    co_return Bytes();
  });
  rpc.handle(disconnect_peer, [this](RpcRequest request) -> Task<Result<Bytes>> {
    CO_TRY(const PeerId id, PeerId::decode(request.payload));
    Bytes before = describe_connected();
    peers_.disconnect(id);
    co_return before;
  });
}

Status ClusterPeers::listen(const Address& address) {
  const auto self = context_.member.cluster.nodes().find(context_.self);
  const bool is_known = self != context_.member.cluster.nodes().end() && self->second.port("ipfs") != 0;
  return peers_.listen(address, is_known ? self->second.client_address("ipfs") : address);
}

void ClusterPeers::report(MetricsPage& page) const {
  const PeersCounters& counters = peers_.counters();
  page.gauge("asterism_ipfs_peers", "Peers of IPFS that this node is connected to.",
             static_cast<double>(peers_.connected().size()));
  page.counter("asterism_ipfs_handshakes_failed_total", "Connections of peers that ended in their handshake.",
               counters.handshakes_failed);
  page.counter("asterism_ipfs_sent_bytes_total", "Bytes of blocks that were sent to peers.", counters.sent.bytes);
  page.counter("asterism_ipfs_fetched_bytes_total", "Bytes of blocks that came from peers.", counters.received.bytes);
  page.counter("asterism_ipfs_unwanted_blocks_total", "Blocks from peers that were wrong, or not wanted any more.",
               counters.unwanted_blocks);
}

// What peers are offered.

Task<Result<PrivateKey>> ClusterPeers::identity() {
  if (secret_.empty()) {
    CO_TRY(const proto::Key key, co_await key_made_once(store_, ""));
    secret_ = key.seed();
  }
  co_return key_of_node(context_.self);
}

PrivateKey ClusterPeers::key_of_node(NodeId node) const {
  Bytes input = secret_;
  ByteWriter(input).u32_be(node.value);
  return PrivateKey(sha256(input));
}

std::vector<PeerAddress> ClusterPeers::siblings() {
  std::vector<PeerAddress> siblings;
  for (const auto& [id, node] : context_.member.cluster.nodes()) {
    if (secret_.empty() || id == context_.self || node.port("ipfs") == 0 || !context_.member.liveness.up(id)) continue;
    if (!ids_.contains(id)) ids_[id] = PeerId::of(key_of_node(id).public_key());
    siblings.push_back({.id = ids_[id], .addresses = {Multiaddr::of(node.client_address("ipfs"))}});
  }
  return siblings;
}

Task<Result<std::vector<std::optional<uint32_t>>>> ClusterPeers::sizes(std::vector<Cid> cids) {
  std::vector<Bytes> hashes;
  for (const Cid& cid : cids) hashes.push_back(cid.hash.bytes());
  const Instant began = context_.executor.now();
  const Result<std::vector<proto::Located>> located = co_await store_.locate(std::move(hashes), false);
  // Each batch of a peer's wants comes here once, and counts as one request.
  context_.traffic.count(context_.executor.now() - began, !located);
  CO_TRY_STATUS(located);
  std::vector<std::optional<uint32_t>> found;
  for (const proto::Located& block : *located)
    found.push_back(block.is_stored() ? std::optional(block.bytes()) : std::nullopt);
  co_return found;
}

std::unique_ptr<BlockSource> ClusterPeers::open() { return std::make_unique<BlockReader>(store_); }

Task<Result<std::optional<Bytes>>> ClusterPeers::record(PeerId name) {
  CO_TRY(proto::Name stored, co_await stored_name(store_, std::move(name)));
  if (stored.record().empty()) co_return std::nullopt;
  co_return stored.record();
}

Result<uint64_t> ClusterPeers::check_record(const PeerId& name, BytesView record) {
  TRY(const IpnsRecord valid, verify_record(name, record, context_.clock.wall_now()));
  return valid.sequence;
}

// All nodes.

Bytes ClusterPeers::describe_connected() const {
  proto::Peers list;
  for (const ConnectedPeer& peer : peers_.connected()) {
    proto::Peers::Peer& out = *list.add_peers();
    out.set_id(peer.id.bytes());
    out.set_address(peer.remote.bytes());
    if (const std::optional<Multiaddr> address = listening_address(peer)) out.set_listens_at(address->bytes());
    out.set_agent(peer.agent);
    out.set_is_inbound(peer.is_inbound);
    out.set_sent_bytes(peer.sent.bytes);
    out.set_received_bytes(peer.received.bytes);
  }
  return list.SerializeAsString();
}

Task<ClusterPeers::Answers> ClusterPeers::call_nodes(RpcMethod method, Bytes payload) {
  const std::vector<NodeId> asked = context_.member.nodes_up();
  const auto replies = co_await context_.member.rpc.call_all(asked, method, std::move(payload), call_limit);
  Answers answers;
  for (size_t i = 0; i < asked.size(); ++i)
    if (proto::Peers list; replies[i] && parse_into(*replies[i], list)) answers[asked[i]] = std::move(list);
  co_return answers;
}

Task<Result<PeerId>> ClusterPeers::connect(Multiaddr address) {
  CO_TRY(address.peer, co_await peers_.connect(address));
  co_await call_nodes(connect_peer, address.bytes());
  co_return *address.peer;
}

Task<bool> ClusterPeers::disconnect(PeerId id) {
  bool was_connected = false;
  for (const auto& [node, before] : co_await call_nodes(disconnect_peer, id.bytes()))
    for (const proto::Peers::Peer& peer : before.peers()) was_connected |= peer.id() == id.bytes();
  co_return was_connected;
}

Task<std::vector<ClusterPeer>> ClusterPeers::all() {
  std::map<PeerId, ClusterPeer> by_id;
  for (const auto& [node, list] : co_await call_nodes(list_peers, "")) {
    const auto info = context_.member.cluster.nodes().find(node);
    for (const proto::Peers::Peer& told : list.peers()) {
      const Result<PeerId> id = PeerId::decode(told.id());
      Result<Multiaddr> address = Multiaddr::decode(told.address());
      if (!id || !address || info == context_.member.cluster.nodes().end()) continue;
      address->peer.reset();
      const ClusterPeer first{.id = *id, .address = *address, .agent = told.agent(), .is_inbound = told.is_inbound()};
      ClusterPeer& peer = by_id.try_emplace(*id, first).first->second;
      peer.sent_bytes += told.sent_bytes();
      peer.received_bytes += told.received_bytes();
      peer.nodes.push_back(info->second.name);
    }
  }
  std::vector<ClusterPeer> peers;
  for (auto& [id, peer] : by_id) peers.push_back(std::move(peer));
  co_return peers;
}

Task<void> ClusterPeers::gather() {
  const Answers answers = co_await call_nodes(list_peers, "");
  std::erase_if(failed_dials_, [&](const auto& each) { return context_.executor.now() - each.second > redial_after; });
  std::set<PeerId> known;
  for (const ConnectedPeer& peer : peers_.connected()) known.insert(peer.id);
  TaskGroup dials(context_.executor);
  for (const auto& [node, list] : answers) {
    for (const proto::Peers::Peer& told : list.peers()) {
      const Result<PeerId> id = PeerId::decode(told.id());
      Result<Multiaddr> address = Multiaddr::decode(told.listens_at());
      if (!id || !address || failed_dials_.contains(*id) || !known.insert(*id).second) continue;
      address->peer = *id;
      dials.spawn(dial(std::move(*address)));
    }
  }
  co_await dials.join();
}

Task<void> ClusterPeers::dial(Multiaddr address) {
  if (!co_await with_timeout(dial_limit, peers_.connect(address)))
    failed_dials_[*address.peer] = context_.executor.now();
}

}  // namespace asterism::content
