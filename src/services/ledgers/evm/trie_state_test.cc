#include "services/ledgers/evm/trie_state.h"

#include <gtest/gtest.h>

#include <random>

namespace asterism::ledgers {
namespace trie_state_test {

const Address first = to_address(1), second = to_address(2);

StateChanges some_changes() {
  const auto code = std::make_shared<const Code>("\x5f");
  StateChanges changes;
  changes[first] = {.account = Account{.nonce = 1, .balance = 5}};
  changes[second] = {.account = Account{.code_hash = keccak256("\x5f")}, .code = code, .storage = {{1, 2}, {3, 4}}};
  return changes;
}

TEST(TrieState, AnAccountWithoutStorageSaysSo) {
  TrieState state;
  state.apply(some_changes());
  EXPECT_FALSE(state.account(first)->has_storage);
  EXPECT_TRUE(state.account(second)->has_storage);
  state.apply({{second, {.account = state.account(second), .storage = {{1, 0}, {3, 0}}}}});
  EXPECT_FALSE(state.account(second)->has_storage);
  EXPECT_EQ(state.storage(second, 1), 0);
  state.apply({{first, {}}, {second, {}}});
  EXPECT_EQ(state.root(), empty_trie_root);
}

TEST(TrieState, AccountsMadeAnewForgetTheirStorage) {
  TrieState state;
  state.apply(some_changes());
  state.apply({{second, {.account = Account{.nonce = 1}, .storage_cleared = true, .storage = {{5, 6}}}}});
  EXPECT_EQ(state.storage(second, 1), 0);
  EXPECT_EQ(state.storage(second, 5), 6);
}

TEST(TrieState, AccountsAndTheirStorageAreProved) {
  TrieState state;
  state.apply(some_changes());
  EXPECT_EQ(keccak256(state.prove(first).at(0)), state.root());
  EXPECT_EQ(keccak256(state.prove(second, 1).at(0)), state.storage_root(second));
  EXPECT_EQ(state.storage_root(first), empty_trie_root);
  EXPECT_TRUE(state.prove(first, 1).empty());
}

TEST(TrieState, WhatIsWrittenCanBeOpenedByItsRoot) {
  class Store final : public HashStore {
   public:
    Bytes load(const Hash& hash) const override { return entries.at(hash); }
    std::map<Hash, Bytes> entries;
  } store;
  const auto write = [&](const Hash& hash, BytesView bytes) { store.entries[hash] = bytes; };
  TrieState memory;
  memory.apply(some_changes());
  memory.write(write);
  TrieState opened(store, memory.root());
  EXPECT_EQ(opened.account(first), memory.account(first));
  EXPECT_EQ(opened.storage(second, 3), 4);
  EXPECT_EQ(opened.code(keccak256("\x5f"))->bytes(), "\x5f");
  std::map<Bytes, std::map<Bytes, uint256>> all;
  std::map<Bytes, uint256>* slots = nullptr;
  opened.each(
      [&](const Hash& address, const Account& account) {
        EXPECT_EQ(account, opened.account(from_bytes<Address>(store.load(address))));
        slots = &all[store.load(address)];
        return true;
      },
      [&](const Hash& key, const uint256& value) {
        (*slots)[store.load(key)] = value;
        return true;
      });
  EXPECT_EQ(all.size(), 2);
  EXPECT_TRUE(all.at(Bytes(first.view())).empty());
  EXPECT_EQ(all.at(Bytes(second.view())).at(Bytes(to_hash(3).view())), 4);
  const StateChanges change = {{second, {.account = opened.account(second), .storage = {{3, 9}}}}};
  opened.apply(change);
  memory.apply(change);
  EXPECT_EQ(opened.root(), memory.root());
  opened.write(write);
  EXPECT_EQ(TrieState(store, opened.root()).storage(second, 3), 9);
  EXPECT_EQ(TrieState(store, opened.root()).storage(second, 1), 2);
}

TEST(TrieState, OverAnotherOneItIsWhatThatWouldHaveBecome) {
  class Store final : public HashStore {
   public:
    Bytes load(const Hash& hash) const override { return entries.at(hash); }
    std::map<Hash, Bytes> entries;
  } store;
  const auto write = [&](const Hash& hash, BytesView bytes) { store.entries[hash] = bytes; };
  std::mt19937_64 random(7);
  const auto pick = [&](uint64_t end) { return random() % end; };
  const auto change = [&](const TrieState& state) {
    const Address address = to_address(1 + pick(6));
    AccountChange changed{.account = state.account(address).value_or(Account{.nonce = 1})};
    const auto code = std::make_shared<const Code>(Bytes(1, static_cast<char>(pick(3))));
    if (pick(5) == 0) return StateChanges{{address, {}}};
    if (pick(4) == 0) changed.code = code, changed.account->code_hash = keccak256(code->bytes());
    changed.storage_cleared = pick(6) == 0;
    changed.account->balance = pick(100);
    for (uint64_t i = pick(4); i > 0; --i) changed.storage.emplace_back(pick(4), pick(3));
    return StateChanges{{address, changed}};
  };
  for (size_t round = 0; round < 50; ++round) {
    TrieState plain;
    for (size_t i = 0; i < 8; ++i) plain.apply(change(plain));
    plain.write(write);
    const TrieState beneath = plain;
    TrieState over(store, empty_trie_root, beneath);
    for (size_t i = 0; i < 30; ++i) {
      const StateChanges next = change(plain);
      plain.apply(next);
      over.apply(next);
      if (i % 10 == 9) {
        over.write(write);
        over = TrieState(store, over.root(), beneath);
      }
      for (uint64_t each = 1; each < 7; ++each) {
        const Address address = to_address(each);
        const auto account = plain.account(address);
        ASSERT_EQ(over.account(address).has_value(), account.has_value());
        if (account) {
          ASSERT_EQ(over.account(address)->balance, account->balance);
          ASSERT_EQ(over.account(address)->code_hash, account->code_hash);
          ASSERT_GE(over.account(address)->has_storage, account->has_storage) << "it may be that all is zero";
        }
        for (uint64_t slot = 0; slot < 4; ++slot) ASSERT_EQ(over.storage(address, slot), plain.storage(address, slot));
      }
    }
  }
}

}  // namespace trie_state_test
}  // namespace asterism::ledgers
