#include "services/ledgers/bitcoin/node.h"

#include "engine/runtime/io.h"

namespace asterism::bitcoin {

Result<ledgers::PeerConversation*> BitcoinNode::open_chain(DurableMap& map) {
  TRY(chain_, Blockchain::open(map, parts_.clock, parts_.defects));
  wallets_ = std::make_unique<Wallets>(map, *chain_);
  wallets_->watch(*chain_);
  peers_ = std::make_unique<Peers>(*chain_, parts_.clock, parts_.random.next(),
                                   [this](Peers::Id id) { connections().wake(id); });
  return peers_.get();
}

Status BitcoinNode::disconnect(const Address& address) {
  const auto& all = peers_->all();
  const auto found = std::ranges::find_if(all, [&](const auto& peer) { return peer.second.address == address; });
  return disconnect(found == all.end() ? Peers::Id{0} : found->first);
}

Status BitcoinNode::disconnect(Peers::Id id) {
  if (peers_->find(id) == nullptr) return fail(ErrorCode::not_found, "Node not found in connected nodes");
  peers_->drop(id, {ErrorCode::closed, "disconnected on request"});
  return {};
}

void BitcoinNode::report(MetricsPage& page) const {
  if (!is_open()) return;
  const auto gauge = [&](std::string_view name, std::string_view help, size_t value) {
    page.gauge(name, help, static_cast<double>(value));
  };
  gauge("asterism_bitcoin_height", "Blocks of Bitcoin's chain after the first.", chain_->tip().height);
  gauge("asterism_bitcoin_peers", "Connections to other nodes of Bitcoin's network.", peers_->all().size());
  gauge("asterism_bitcoin_pool_transactions", "Transactions that wait for a block.", chain_->pool().entries().size());
  gauge("asterism_bitcoin_pool_bytes", "Virtual bytes of these.", chain_->pool().bytes());
}

}  // namespace asterism::bitcoin
