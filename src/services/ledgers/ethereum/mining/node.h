// A node of a chain that untrusted peers mine: its chain on disk, its miner, its connections, and its JSON-RPC.
#pragma once

#include "engine/base/metrics.h"
#include "services/ledgers/ethereum/mining/peers.h"
#include "services/ledgers/ethereum/served_chain.h"
#include "services/ledgers/peer_node.h"

namespace asterism::ledgers::mining {

/// The parts of a node. All of it outlives the node.
struct NodeParts {
  Executor& executor;
  const Clock& clock;
  Random& random;
  Disk& disk;
  Network& network;
  Log log;
  /// Where the cluster's other nodes listen for peers, as far as they run.
  std::function<std::vector<asterism::Address>()> neighbours;
  Address coinbase{};  // gets the tips, unless a client chooses another
  Defects defects{};
  std::string folder = "ledgers/ethereum";
  uint64_t memory_bytes = 4 << 20;  // see DurableMap
  bool background_compaction = true;
};

/// It sleeps until first use. Used by one core.
class Node final : public ServedChain {
 public:
  /// The miner tries as many nonces, then rests: work for a core, of which it takes less than a hundredth.
  static constexpr size_t attempts = 200;
  static constexpr Duration rest = std::chrono::milliseconds(100);

  explicit Node(NodeParts parts);
  Node(const Node&) = delete;
  ~Node() override { stop(); }

  /// For peers. Errors: those of Network::listen.
  Status listen(const asterism::Address& address) { return connections().listen(address); }
  void stop();
  void report(MetricsPage& page) const;

  Task<Result<bool>> was_used() { return node_.was_used(); }
  /// Wakes the node. Before it has completed, chain() and peers() may not be used. Errors: corrupt, io, no_space; it
  /// may be tried again.
  Task<Status> open() { return node_.open(); }
  bool is_open() const { return node_.is_open(); }
  Blockchain& chain() { return *chain_; }
  const Peers& peers() const { return *peers_; }
  /// Completes when all that was done before survives a loss of power.
  Task<Status> durable() { return node_.map().durable(); }
  /// To be awaited before each block that is added.
  Task<Status> room() { return node_.map().room(); }
  PeerConnections& connections() { return node_.connections(); }

  Task<Result<News>> news_since(News known) override;

 private:
  Task<Result<Bytes>> ask(std::string method, Bytes parameters) override;
  Task<Result<Bytes>> propose(CommandKind what) override;
  Bytes answer_here(RpcCall& call) override;

  Result<PeerConversation*> open_chain(DurableMap& map);
  Task<void> mine();
  Task<Result<Bytes>> mine_now(command::Mine wanted);
  void changed();
  News news() const;

  NodeParts parts_;
  PeerNode node_;
  std::unique_ptr<Blockchain> chain_;
  std::unique_ptr<Peers> peers_;
  WaitQueue changed_;
  TaskGroup tasks_;
};

}  // namespace asterism::ledgers::mining
