// What tests of execution share: a state with one rich account, and blocks that take its transactions.
#pragma once

#include <gtest/gtest.h>

#include "services/ledgers/evm/execute.h"
#include "services/ledgers/evm/trie_state.h"

namespace asterism::ledgers {

inline Bytes unhex(std::string_view text) {
  Bytes bytes;
  EXPECT_TRUE(from_hex(text, bytes)) << text;
  return bytes;
}
inline Bytes word(const uint256& value) { return Bytes(to_hash(value).view()); }

const Address alice = to_address(0xa11ce), bob = to_address(0xb0b), producer = to_address(0xc0ffee);
constexpr uint256 ether = 1'000'000'000'000'000'000;

class ChainTest : public testing::Test {
 protected:
  ChainTest() {
    world_.apply({{alice, {.account = Account{.balance = ether}}}});
    block_.gas_limit = 30'000'000;
    block_.coinbase = producer;
    block_.base_fee = 7;
  }

  Transaction transaction(std::optional<Address> to, Bytes data) {
    const bool has_base_fee = revision_ >= Revision::london;
    return {.type = has_base_fee ? TransactionType::dynamic_fee : TransactionType::legacy,
            .nonce = world_.account(alice)->nonce,
            .gas_limit = 1'000'000,
            .max_fee_per_gas = 10,
            .max_priority_fee_per_gas = has_base_fee ? 1 : 10,
            .to = to,
            .data = std::move(data)};
  }
  Execution run(const Transaction& transaction, const ExecutionOptions& options = {}) {
    Result<Execution> result = execute(transaction, alice, world_, block_, revision_, workspaces_, options);
    EXPECT_TRUE(result) << result.error().to_string();
    if (!result) return {};
    world_.apply(result->changes);
    return std::move(*result);
  }
  Execution call(const Address& to, Bytes data = {}) { return run(transaction(to, std::move(data))); }
  /// Puts code at an address, without running any. Clears the account's storage.
  void place(const Address& address, std::string_view code) {
    const auto placed = std::make_shared<const Code>(unhex(code));
    world_.apply(
        {{address,
          {.account = Account{.code_hash = keccak256(placed->bytes())}, .code = placed, .storage_cleared = true}}});
  }

  TrieState world_;
  BlockContext block_;
  Revision revision_ = Revision::cancun;
  Workspaces workspaces_;
};

}  // namespace asterism::ledgers
