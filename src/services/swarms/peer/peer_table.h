// The peers that have announced themselves, to a tracker or to a node of the DHT. Pure.
#pragma once

#include <map>
#include <unordered_map>

#include "engine/ports/random.h"
#include "services/swarms/wire/tracker_wire.h"

namespace asterism::swarms {

class PeerTable {
 public:
  struct Entry {
    Bytes endpoint;  // compact
    Instant expires;
    bool seed = false;
  };

  explicit PeerTable(size_t peers_max) : peers_max_(peers_max) {}

  /// False if the peer is new and the table is full. `completed` counts a download.
  bool put(BytesView swarm, Entry entry, bool completed, Instant now);
  bool is_seed(BytesView swarm, const Bytes& endpoint) const;
  void remove(BytesView swarm, const Bytes& endpoint);
  /// The counts, and up to `wanted` peers from a random place on, without the asker. Seeds are told of seeds too, since
  /// aria2 claims to lack nothing while it has only a magnet link.
  Announced answer(BytesView swarm, BytesView asker, size_t wanted, Random& random, Instant now);
  void visit(const std::function<void(BytesView swarm, const Entry& entry)>& each) const;
  size_t size() const { return size_; }

 private:
  struct Swarm {
    std::vector<Entry> peers;
    std::unordered_map<Bytes, size_t> places;
    uint32_t seeds = 0, completed = 0;
    Instant swept_at;
  };

  void erase(Swarm& swarm, size_t place);
  void sweep(Swarm& swarm, Instant now);

  const size_t peers_max_;
  std::map<Bytes, Swarm, std::less<>> swarms_;
  size_t size_ = 0;
  Bytes next_swept_;
};

}  // namespace asterism::swarms
