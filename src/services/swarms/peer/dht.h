// A node of the Mainline DHT: the Kademlia core on a UDP socket, and the peers that were announced to it.
#pragma once

#include "engine/base/token_bucket.h"
#include "engine/overlay/kademlia.h"
#include "engine/runtime/one_shot.h"
#include "engine/runtime/task_group.h"
#include "services/swarms/peer/context.h"
#include "services/swarms/peer/peer_table.h"
#include "services/swarms/peer/tokens.h"
#include "services/swarms/wire/krpc.h"

namespace asterism::swarms {

/// It sends nothing before its first search or query, and then asks only its seeds and the nodes that they name.
class Dht {
 public:
  static constexpr size_t stored_peers_max = 50'000, searches_max = 16, found_peers_max = 400;
  static constexpr double answers_per_second = 2000;
  static constexpr Duration peers_kept = 30min;

  struct Options {
    std::function<std::vector<Address>()> seeds;
    /// The peers of a swarm that it knows without an announce, as compact addresses; may be unset.
    std::function<std::vector<Bytes>(BytesView swarm)> own_peers{};
    bool read_only = false;  // it answers no queries (BEP 43)
  };

  Dht(const PeerPorts& ports, std::unique_ptr<DatagramSocket> socket, Options options);

  /// Asks the nodes nearest to the swarm for its peers, and announces `port` to them unless it is 0.
  Task<std::vector<Address>> search(Bytes swarm, uint16_t port);
  size_t contacts() const { return core_.table().size(); }
  bool is_reachable() const { return !options_.read_only; }

 private:
  struct Search {
    Bytes swarm;
    std::map<Bytes, Bytes> tokens{};  // by endpoint
    std::vector<Address> peers{};
    OneShot<std::vector<overlay::Contact>>::Sender done{};
  };

  void take_datagram(const Datagram& datagram);
  void join();
  void take_response(Krpc response, const Address& from, const overlay::Contact& sender);
  Krpc answer(const Krpc& query, const Address& from);
  std::vector<Bytes> stored_peers(BytesView swarm);
  void send(BytesView endpoint, Krpc message);
  void flush();

  const PeerPorts ports_;
  const std::unique_ptr<DatagramSocket> socket_;
  const Options options_;
  const bool v6_;
  overlay::Kademlia core_;
  PeerTable peers_{stored_peers_max};
  const AddressTokens tokens_;
  TokenBucket answers_;
  std::optional<std::vector<Address>> seeds_;
  Instant seeds_read_at_;
  std::map<overlay::Kademlia::LookupId, std::shared_ptr<Search>> searches_;
  Semaphore searching_{searches_max};
  Timer timer_;
  TaskGroup tasks_;
};

}  // namespace asterism::swarms
