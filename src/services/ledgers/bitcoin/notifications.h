// What happens to chain and pool, in the notifications that Bitcoin Core sends by ZMQ.
#pragma once

#include <array>

#include "services/ledgers/bitcoin/blockchain.h"

namespace asterism::bitcoin {

/// Used by one core.
class Notifications {
 public:
  static constexpr std::array<std::string_view, 5> topics{"hashblock", "hashtx", "rawblock", "rawtx", "sequence"};

  /// `number` counts the notifications of a topic, from 0.
  using Publish = std::function<void(std::string_view topic, BytesView body, uint32_t number)>;

  /// Tells `publish` what happens from now on, and calls `pool_changed` when there is something to tell by
  /// tell_pool_changes(). It outlives the chain's last change.
  Notifications(Blockchain& chain, Publish publish, std::function<void()> pool_changed);
  Notifications(const Notifications&) = delete;

  /// To be called between the chain's steps: while it reorganises, transactions leave the pool and come back, which is
  /// no news.
  void tell_pool_changes();

 private:
  struct PoolChange {
    Hash transaction;
    Bytes encoded;  // empty: it left
    uint64_t sequence;
  };

  void on_steps(const Blockchain::Steps& steps);
  void tell(std::string_view topic, BytesView body);
  void tell_transaction(const Hash& id, BytesView encoded);
  /// Connected or disconnected, with its transactions.
  void tell_block(const Block& block, const Hash& id, char change);

  Blockchain& chain_;
  const Publish publish_;
  const std::function<void()> pool_changed_;
  std::vector<PoolChange> pool_changes_;
  std::array<uint32_t, topics.size()> numbers_{};
};

}  // namespace asterism::bitcoin
