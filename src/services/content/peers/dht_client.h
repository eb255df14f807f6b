// What this node asks of the DHT, and stores in it.
#pragma once

#include "services/content/peers/dht_lookup.h"
#include "services/content/peers/dht_server.h"

namespace asterism::content {

/// See Peers for the calls.
class DhtClient {
 public:
  /// More wait for their turn.
  static constexpr size_t lookups_max = 8;

  /// All must outlive it.
  DhtClient(const PeersPorts& ports, PeerHost& host, DhtServer& server, LocalContent& local, PeersCounters& counters)
      : ports_(ports), host_(host), server_(server), local_(local), counters_(counters) {}

  Task<Result<size_t>> provide(Cid cid);
  /// Calls `found` once for each provider outside the cluster, as soon as it is known, for 20 at most.
  Task<Status> find_providers(Cid cid, std::function<void(DialTarget)> found);
  Task<Result<size_t>> put_record(PeerId name, Bytes record);
  Task<Result<Bytes>> get_record(PeerId name);

 private:
  Task<Result<std::vector<std::shared_ptr<RemotePeer>>>> look_up(DhtMessage request, DhtLookup::OnAnswer on_answer);
  Task<Result<size_t>> tell_nearest(DhtMessage request);

  const PeersPorts& ports_;
  PeerHost& host_;
  DhtServer& server_;
  LocalContent& local_;
  PeersCounters& counters_;
  Semaphore turns_{lookups_max};
};

}  // namespace asterism::content
