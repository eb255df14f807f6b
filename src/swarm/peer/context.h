// What the torrents of one session share.
#pragma once

#include <deque>

#include "base/defects.h"
#include "base/log.h"
#include "ports/compute.h"
#include "ports/datagrams.h"
#include "ports/random.h"
#include "runtime/channel.h"

namespace asterism::swarm {

class Dht;
class UtpSocket;

/// All must outlive the session.
struct PeerPorts {
  Executor& executor;
  Random& random;
  Network& network;
  Datagrams& datagrams;
  Compute& compute;
  Network* tls = nullptr;  // for https; null: there is none
  Log log{};
  Defects defects{};
};

/// A piece that is being read for peers, or was.
struct LoadedPiece {
  const void* owner = nullptr;
  uint32_t piece = 0, size = 0;
  Event done{};
  Result<Bytes> bytes{};
};

struct PeerCounters {
  uint64_t uploaded = 0, downloaded = 0, wrong_pieces = 0, dropped_peers = 0;
};

struct PeerContext {
  /// Each for pieces that arrive, for pieces that are being read, and for the cache of those that were read.
  static constexpr uint64_t memory_bytes = 48 << 20;
  static constexpr size_t connections_max = 400, dials_max = 64;

  PeerPorts ports;
  Bytes peer_id{};
  Address listens_at{};
  Dht* dht = nullptr;
  UtpSocket* utp = nullptr;
  Semaphore arriving{memory_bytes}, reading{memory_bytes}, dialing{dials_max};
  std::deque<std::shared_ptr<LoadedPiece>> cache{};  // latest use last
  size_t connections = 0;
  PeerCounters counters{};

  Instant now() const { return ports.executor.now(); }
};

inline Bytes random_bytes(Random& random, size_t size) {
  Bytes bytes;
  while (bytes.size() < size) ByteWriter(bytes).u64_le(random.next());
  bytes.resize(size);
  return bytes;
}

/// For with_timeout().
inline Task<Status> woken(WaitQueue& queue) {
  co_await queue.wait();
  co_return Status();
}

/// For the simulator: a nanosecond for each byte.
inline Duration hashing_cost(size_t bytes) { return Duration(bytes); }

}  // namespace asterism::swarm
