// What tests of mined chains need: a clock that they set, blocks with their work, and payments.
#pragma once

#include "engine/base/assert.h"
#include "services/ledgers/ethereum/development_accounts.h"
#include "services/ledgers/ethereum/mining/blockchain.h"
#include "services/ledgers/ethereum/mining/work.h"

namespace asterism::ledgers::mining {

struct TestClock final : Clock {
  int64_t time_s = 1'800'000'000;
  Instant now() const override { return {time_s * 1'000'000'000}; }
  WallTime wall_now() const override { return {time_s * 1'000'000}; }
};

inline constexpr uint256 ether = 1'000'000'000'000'000'000;

inline Block seal(Block block) {
  while (!search(block.header, 100'000)) {
  }
  return block;
}

/// A block of what waits.
inline Hash mine(Blockchain& chain) {
  Block block = seal(chain.assemble().value().block);
  const Hash hash = hash_of(block.header);
  ASSERT(chain.add(std::move(block)).value());
  return hash;
}

/// From one of the development accounts.
inline Transaction pay(size_t from, uint64_t nonce, const Address& to, const uint256& value,
                       const uint256& fee = 100'000'000'000) {
  Transaction payment{.type = TransactionType::dynamic_fee,
                      .chain_id = development_chain_id,
                      .nonce = nonce,
                      .gas_limit = 21'000,
                      .max_fee_per_gas = fee,
                      .max_priority_fee_per_gas = std::min<uint256>(fee, 1'000'000'000),
                      .to = to,
                      .value = value};
  payment.signature = sign(signing_hash(payment), development_accounts()[from].key).value();
  return payment;
}

inline uint256 balance(const Blockchain& chain, const Address& account) {
  return chain.reader().state(chain.reader().head()).account(account).value_or(Account{}).balance;
}

}  // namespace asterism::ledgers::mining
