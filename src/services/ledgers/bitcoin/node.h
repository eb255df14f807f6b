// A node of Bitcoin's network in regtest: its chain on disk, and its connections to others.
#pragma once

#include "engine/base/metrics.h"
#include "services/ledgers/bitcoin/peers.h"
#include "services/ledgers/bitcoin/wallet.h"
#include "services/ledgers/peer_node.h"

namespace asterism::bitcoin {

/// The chain, the wallets and the peers exist once open() has completed.
class BitcoinNode final : public ledgers::PeerNode {
 public:
  explicit BitcoinNode(Parts parts) : PeerNode(std::move(parts), "ledgers/bitcoin") {}
  ~BitcoinNode() { stop(); }

  void report(MetricsPage& page) const;

  Blockchain& chain() { return *chain_; }
  Wallets& wallets() { return *wallets_; }
  const Peers& peers() const { return *peers_; }
  void ping_peers() { peers_->ping_all(); }
  Instant now() const { return parts_.clock.now(); }
  Duration uptime() const { return now() - started_; }

  /// Errors: not_found.
  Status disconnect(const Address& address);
  Status disconnect(Peers::Id id);

 private:
  Result<ledgers::PeerConversation*> open_chain(DurableMap& map) override;

  const Instant started_ = parts_.clock.now();
  std::unique_ptr<Blockchain> chain_;
  std::unique_ptr<Wallets> wallets_;
  std::unique_ptr<Peers> peers_;
};

}  // namespace asterism::bitcoin
