#include "services/content/peers/peers.h"

#include "engine/base/retry.h"
#include "services/content/peers/block_server.h"
#include "services/content/peers/dht_client.h"
#include "services/content/peers/fetcher.h"

namespace asterism::content {

namespace {

/// Fetched blocks, and streams.
constexpr uint64_t memory_uses = 2;
constexpr Duration redial_pause_min = 1s, redial_pause_max = 60s;
/// A peer whose connection has broken is dialled once more if a block is missed within this time.
constexpr Duration lost_peer_lifetime = 30s;
constexpr size_t lost_peers_max = 8;

}  // namespace

struct Peers::Parts final : HostOwner {
  struct LostPeer {
    DialTarget target;
    Instant lost_at;
  };

  Parts(PeersPorts given, LocalContent& content, const Defects& defects, uint64_t share_bytes)
      : ports(std::move(given)),
        local(content),
        memory(share_bytes),
        host({.executor = ports.executor,
              .random = ports.random,
              .network = ports.network,
              .names = ports.names,
              .memory = memory,
              .counters = counters,
              .owner = *this,
              .log = ports.log}),
        server(ports.executor, local, counters),
        fetcher(ports, defects, counters, share_bytes, std::bind_front(&Parts::search, this)),
        dht_server(ports.executor, host, local, counters),
        dht(ports, host, dht_server, local, counters),
        keepers(ports.executor) {
    host.handle(bitswap_protocol, std::bind_front(&Parts::serve_bitswap, this));
    host.handle(old_bitswap_protocol, std::bind_front(&Parts::serve_bitswap, this));
    host.handle(dht_protocol, std::bind_front(&DhtServer::serve, &dht_server));
  }

  Task<Result<PrivateKey>> identity() override { return local.identity(); }

  bool is_sibling(const PeerId& id) override {
    const std::vector<PeerAddress> siblings = local.siblings();
    return std::ranges::find(siblings, id, &PeerAddress::id) != siblings.end();
  }

  void on_connected(RemotePeer& peer) override {
    lost.erase(peer.id);
    fetcher.add_peer(peer);
  }

  void on_disconnected(RemotePeer& peer) override {
    server.remove_peer(peer.id);
    fetcher.remove_peer(peer.id);
    forget_old_losses();
    const bool was_useful = peer.standing == Standing::chosen || peer.received.blocks > 0;
    if (was_useful && !peer.is_dismissed && lost.size() < lost_peers_max)
      lost[peer.id] = {.target = peer.redial_target(), .lost_at = ports.executor.now()};
  }

  void forget_old_losses() {
    std::erase_if(lost,
                  [&](const auto& each) { return ports.executor.now() - each.second.lost_at > lost_peer_lifetime; });
  }

  Task<Status> serve_bitswap(RemotePeer& peer, MuxStream& stream) {
    while (true) {
      CO_TRY(MuxStream::Payload payload, co_await read_bitswap_payload(stream));
      Result<BitswapMessage> message = BitswapMessage::decode(std::move(payload.bytes));
      counters.errors += !message;
      CO_TRY_STATUS(message);
      server.take_wants(peer, std::move(message->wants), message->replaces_wantlist);
      co_await fetcher.take_answers(peer, std::move(*message));
      // A stream may have thousands of messages waiting.
      co_await yield_now();
    }
  }

  Task<void> search(Cid cid) {
    TaskGroup dials(ports.executor);
    forget_old_losses();
    for (const auto& [id, peer] : lost) dials.spawn(dial_source(peer.target));
    // It fails only when the node stops, which the fetcher notices by itself.
    (void)co_await dht.find_providers(std::move(cid), [&](DialTarget provider) { dials.spawn(dial_source(provider)); });
    co_await dials.join();
  }

  Task<void> dial_source(DialTarget target) {
    if (!co_await host.dial(target)) lost.erase(*target.id);
  }

  Task<void> keep_connected(DialTarget target) {
    Backoff pauses(redial_pause_min, redial_pause_max);
    for (bool is_told = false;;) {
      const Result<std::shared_ptr<RemotePeer>> peer = co_await host.dial(target);
      if (peer) {
        co_await (*peer)->gone.wait();
        pauses.reset();
      } else if (!is_told) {
        ports.log.info("a peer of IPFS is dialled again later: {}", peer.error().message);
      }
      is_told = true;
      co_await sleep_for(pauses.next());
    }
  }

  const PeersPorts ports;
  LocalContent& local;
  PeersCounters counters;
  StreamMemory memory;
  PeerHost host;
  BlockServer server;
  Fetcher fetcher;
  DhtServer dht_server;
  DhtClient dht;
  std::map<PeerId, LostPeer> lost;
  TaskGroup keepers;
};

static DialTarget chosen_target(Multiaddr address) {
  std::optional<PeerId> id = std::exchange(address.peer, std::nullopt);
  return {.id = std::move(id), .addresses = {std::move(address)}, .standing = Standing::chosen};
}

Peers::Peers(PeersPorts ports, LocalContent& local, const Defects& defects, uint64_t memory_bytes)
    : parts_(std::make_unique<Parts>(std::move(ports), local, defects,
                                     std::max(memory_bytes, default_memory_bytes) / memory_uses)) {}

Peers::~Peers() { stop(); }

Status Peers::listen(const Address& address, const Address& announced) {
  return parts_->host.listen(address, announced);
}

const std::vector<Multiaddr>& Peers::addresses() const { return parts_->host.addresses(); }

void Peers::stop() {
  parts_->keepers.cancel();
  parts_->host.stop();
  parts_->fetcher.stop();
}

Task<Result<PeerId>> Peers::connect(Multiaddr address) {
  CO_TRY(const std::shared_ptr<RemotePeer> peer, co_await parts_->host.dial(chosen_target(std::move(address))));
  co_return peer->id;
}

bool Peers::disconnect(const PeerId& id) {
  parts_->lost.erase(id);
  const std::shared_ptr<RemotePeer> peer = parts_->host.find(id);
  if (peer == nullptr) return false;
  peer->is_dismissed = true;
  peer->close({ErrorCode::closed, "the user has disconnected the peer"});
  return true;
}

std::vector<ConnectedPeer> Peers::connected() const {
  std::vector<ConnectedPeer> peers;
  for (const auto& [id, peer] : parts_->host.peers()) {
    if (!peer->is_connected()) continue;
    peers.push_back({.id = id,
                     .remote = peer->remote,
                     .listens_at = peer->identify.listens_at,
                     .agent = peer->identify.agent,
                     .is_inbound = peer->is_inbound,
                     .sent = peer->sent,
                     .received = peer->received});
  }
  return peers;
}

void Peers::keep(std::vector<Multiaddr> addresses) {
  parts_->keepers.cancel();
  if (parts_->host.is_stopped()) return;
  for (Multiaddr& address : addresses) parts_->keepers.spawn(parts_->keep_connected(chosen_target(std::move(address))));
}

const PeersCounters& Peers::counters() const { return parts_->counters; }

Want Peers::want(Cid cid) { return parts_->fetcher.want(std::move(cid)); }

void Peers::blocks_added() { parts_->server.blocks_added(); }

Task<Result<size_t>> Peers::provide(Cid cid) { return parts_->dht.provide(std::move(cid)); }

Task<Result<std::vector<PeerAddress>>> Peers::find_providers(Cid cid) {
  std::vector<PeerAddress> providers;
  CO_TRY_STATUS(co_await parts_->dht.find_providers(std::move(cid), [&](DialTarget provider) {
    providers.push_back({.id = *provider.id, .addresses = std::move(provider.addresses)});
  }));
  co_return providers;
}

Task<Result<size_t>> Peers::put_record(PeerId name, Bytes record) {
  return parts_->dht.put_record(std::move(name), std::move(record));
}

Task<Result<Bytes>> Peers::get_record(PeerId name) { return parts_->dht.get_record(std::move(name)); }

}  // namespace asterism::content
