// A node of a chain that untrusted peers mine: its chain on disk, its miner, its connections, and its JSON-RPC.
#pragma once

#include "engine/base/metrics.h"
#include "services/ledgers/ethereum/mining/peers.h"
#include "services/ledgers/ethereum/served_chain.h"
#include "services/ledgers/peer_node.h"

namespace asterism::ledgers::mining {

/// The chain and the peers exist once open() has completed.
class Node final : public ServedChain, public PeerNode {
 public:
  /// The miner tries as many nonces, then rests: work for a core, of which it takes less than a hundredth.
  static constexpr size_t attempts = 200;
  static constexpr Duration rest = std::chrono::milliseconds(100);

  /// `coinbase` gets the tips, unless a client chooses another account.
  explicit Node(Parts parts, Address coinbase = {});
  ~Node() override { stop(); }

  void report(MetricsPage& page) const;

  Blockchain& chain() { return *chain_; }
  const Peers& peers() const { return *peers_; }

  Task<Result<News>> news_since(News known) override;

 private:
  Task<Result<Bytes>> ask(std::string method, Bytes parameters) override;
  Task<Result<Bytes>> propose(CommandKind what) override;
  Bytes answer_here(RpcCall& call) override;

  Result<PeerConversation*> open_chain(DurableMap& map) override;
  Task<void> mine();
  Task<Result<Bytes>> mine_now(command::Mine wanted);
  void changed();
  News news() const;

  const Address coinbase_;
  std::unique_ptr<Blockchain> chain_;
  std::unique_ptr<Peers> peers_;
  WaitQueue changed_;
};

}  // namespace asterism::ledgers::mining
