// The side of the DHT that answers peers' requests.
#pragma once

#include "services/content/libp2p/host.h"
#include "services/content/peers/dht_message.h"
#include "services/content/peers/dht_store.h"
#include "services/content/peers/peers.h"

namespace asterism::content {

/// Whether the peer is connected and has named the DHT among its protocols.
bool serves_dht(const RemotePeer& peer);

/// Of the IPNS records that it is offered, keeps the first valid one with the highest sequence number.
class BestRecord {
 public:
  BestRecord(LocalContent& local, PeerId name) : local_(local), name_(std::move(name)) {}

  void offer(const std::optional<Bytes>& record);
  const std::optional<Bytes>& record() const { return record_; }

 private:
  LocalContent& local_;
  const PeerId name_;
  std::optional<Bytes> record_;
  uint64_t sequence_ = 0;
};

/// The routing table is the connected peers and the other nodes of the cluster. All nodes of the cluster are providers
/// of each block that it has, announced or not.
class DhtServer {
 public:
  /// All must outlive it.
  DhtServer(Executor& executor, PeerHost& host, LocalContent& local, PeersCounters& counters)
      : executor_(executor), host_(host), local_(local), counters_(counters) {}

  /// Answers the requests of a stream until it ends. A request that fails resets the stream.
  Task<Status> serve(RemotePeer& peer, MuxStream& stream);
  /// Those that have announced the block here.
  std::vector<PeerAddress> stored_providers(BytesView multihash);
  /// What a peer has put here. It was valid then.
  std::optional<Bytes> stored_record(const PeerId& name);

 private:
  static constexpr size_t provider_bytes_max = 2 << 20, record_bytes_max = 1 << 20;

  Task<Status> serve_request(RemotePeer& peer, MuxStream& stream, Bytes bytes);
  std::vector<PeerAddress> closer_peers(const RemotePeer& asker, BytesView key);
  Task<Result<std::vector<PeerAddress>>> providers_for(const RemotePeer& asker, BytesView key);
  void add_provider(const RemotePeer& sender, const DhtMessage& request);
  Task<Result<std::optional<Bytes>>> best_record(PeerId name);
  Task<Status> put_record(const DhtMessage& request);

  Executor& executor_;
  PeerHost& host_;
  LocalContent& local_;
  PeersCounters& counters_;
  DhtStore providers_{provider_bytes_max}, records_{record_bytes_max};
};

}  // namespace asterism::content
