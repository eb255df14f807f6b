// What a host counts. All numbers only grow.
#pragma once

#include <cstdint>

namespace asterism::content {

struct BlockCounts {
  uint64_t blocks = 0, bytes = 0;

  void add(uint64_t block_bytes) {
    ++blocks;
    bytes += block_bytes;
  }
};

struct HostCounters {
  uint64_t connections_accepted = 0, connections_dialled = 0, connections_refused = 0, handshakes_failed = 0;
  /// On the wire, by who began the connection.
  uint64_t accepted_received_bytes = 0, accepted_sent_bytes = 0, dialled_received_bytes = 0, dialled_sent_bytes = 0;
  /// Connections that were closed because they held memory for too long.
  uint64_t slow_connections = 0;
};

}  // namespace asterism::content
