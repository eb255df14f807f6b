// What the torrents of one session share.
#pragma once

#include <deque>

#include "engine/base/defects.h"
#include "engine/base/log.h"
#include "engine/base/memory_allowance.h"
#include "engine/ports/compute.h"
#include "engine/ports/datagrams.h"
#include "engine/ports/loopback.h"
#include "engine/ports/random.h"
#include "engine/runtime/channel.h"
#include "services/swarms/wire/metainfo.h"

namespace asterism::swarms {

class Dht;
class UtpSocket;

inline bool is_this_machine(std::string_view host) { return is_loopback(host) || host == "localhost"; }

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
  uint64_t memory_bytes = 72 << 20;  // for pieces
  bool knows_names = false;          // `network` and `datagrams` look up host names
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
  static constexpr size_t connections_max = 400, dials_max = 64;

  PeerPorts ports;
  /// Of pieces that arrive, and of those that are being read. A larger piece takes all of it.
  const uint64_t arriving_max = std::max<uint64_t>(ports.memory_bytes / 3 * 2, 16 << 20);
  const uint64_t reading_max = ports.memory_bytes / 3;
  Bytes peer_id{};
  Address listens_at{};
  bool is_forwarded = false;  // other machines reach it even if it listens on loopback
  Dht* dht = nullptr;
  UtpSocket* utp = nullptr;
  Semaphore arriving{arriving_max}, reading{reading_max}, dialing{dials_max};
  std::deque<std::shared_ptr<LoadedPiece>> cache{};  // latest use last
  size_t connections = 0;
  PeerCounters counters{};

  /// The cache has the memory that arriving pieces leave.
  uint64_t cache_bytes_max() const {
    return allowed_bytes(ports.memory_bytes - std::min(ports.memory_bytes, arriving_max - arriving.available()));
  }
  Task<Semaphore::Permit> room_to_read(uint64_t bytes) { return reading.acquire(std::min(bytes, reading_max)); }
  /// The port that a tracker or a peer at `host` is told; 0 if nobody there could connect to it.
  uint16_t port_for(std::string_view host) const {
    return is_forwarded || !is_loopback(listens_at.host) || is_this_machine(host) ? listens_at.port : 0;
  }
  Instant now() const { return ports.executor.now(); }
};

/// For the simulator: a nanosecond for each byte.
inline Duration hashing_cost(size_t bytes) { return Duration(bytes); }

}  // namespace asterism::swarms
