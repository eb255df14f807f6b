// A node of Bitcoin's network in regtest: its chain on disk, and its connections to others.
#pragma once

#include "engine/base/metrics.h"
#include "services/ledgers/bitcoin/peers.h"
#include "services/ledgers/peer_node.h"

namespace asterism::bitcoin {

/// The parts of a node. All of it outlives the node.
struct NodeParts {
  Executor& executor;
  const Clock& clock;
  Random& random;
  Disk& disk;
  Network& network;
  Log log;
  /// Where the cluster's other nodes listen for peers, as far as they run.
  std::function<std::vector<Address>()> neighbours;
  Defects defects{};
  std::string folder = "ledgers/bitcoin";
  uint64_t memory_bytes = 4 << 20;  // see DurableMap
  bool background_compaction = true;
};

/// It sleeps until first use. Used by one core.
class BitcoinNode {
 public:
  explicit BitcoinNode(NodeParts parts);
  BitcoinNode(const BitcoinNode&) = delete;
  ~BitcoinNode() { stop(); }

  /// For peers. Errors: those of Network::listen.
  Status listen(const Address& address) { return connections().listen(address); }
  void stop() { node_.stop(); }
  void report(MetricsPage& page) const;

  Task<Result<bool>> was_used() { return node_.was_used(); }
  /// Wakes the node. Before it has completed, nothing below may be used. Errors: corrupt, io, no_space; it may be tried
  /// again.
  Task<Status> open() { return node_.open(); }
  bool is_open() const { return node_.is_open(); }
  Blockchain& chain() { return *chain_; }
  const Peers& peers() const { return *peers_; }
  void ping_peers() { peers_->ping_all(); }
  OrderedMap& map() { return node_.map(); }
  std::unique_ptr<FrozenMap> freeze() { return node_.map().freeze(); }
  Instant now() const { return parts_.clock.now(); }
  Duration uptime() const { return now() - started_; }
  /// Completes when all that was done before survives a loss of power.
  Task<Status> durable() { return node_.map().durable(); }
  /// To be awaited before each block that one makes.
  Task<Status> room() { return node_.map().room(); }

  ledgers::PeerConnections& connections() { return node_.connections(); }
  /// Errors: not_found.
  Status disconnect(const Address& address);
  Status disconnect(Peers::Id id);

 private:
  Result<ledgers::PeerConversation*> open_chain(DurableMap& map);

  NodeParts parts_;
  const Instant started_ = parts_.clock.now();
  ledgers::PeerNode node_;
  std::unique_ptr<Blockchain> chain_;
  std::unique_ptr<Peers> peers_;
};

}  // namespace asterism::bitcoin
