#include "services/ledgers/evm/trie_state.h"

#include "engine/base/assert.h"
#include "services/ledgers/evm/rlp.h"

namespace asterism::ledgers {

/// No slot has this key: where it is set, an account stores nothing of what it has beneath.
constexpr Hash all_known{};

Bytes TrieState::StoredValue::encode() const {
  Bytes bytes;
  rlp::write_number(bytes, value);
  return bytes;
}

Bytes TrieState::StoredAccount::encode() const {
  Bytes items, list;
  rlp::write_number(items, account.nonce);
  rlp::write_number(items, account.balance);
  rlp::write_bytes(items, storage.root().view());
  rlp::write_bytes(items, account.code_hash.view());
  rlp::write_list(list, items);
  return list;
}

TrieState::StoredValue TrieState::StoredValue::decode(BytesView bytes, const HashStore*) {
  return {rlp::Reader(bytes).number()};
}

TrieState::StoredAccount TrieState::StoredAccount::decode(BytesView bytes, const HashStore* store) {
  rlp::Reader items = rlp::Reader(bytes).list();
  StoredAccount stored;
  stored.account.nonce = items.small_number();
  stored.account.balance = items.number();
  stored.storage = Trie<StoredValue>(store, items.fixed<Hash>());
  stored.account.has_storage = !stored.storage.empty();
  stored.account.code_hash = items.fixed<Hash>();
  ASSERT(!items.failed());
  return stored;
}

bool TrieState::has_storage_beneath(const Address& address) const {
  const auto account = beneath_ != nullptr ? beneath_->account(address) : std::nullopt;
  return account && account->has_storage;
}

std::optional<Account> TrieState::account(const Address& address) const {
  const StoredAccount* stored = accounts_.find(keccak256(address.view()).view());
  if (beneath_ == nullptr) return stored != nullptr ? std::optional(stored->account) : std::nullopt;
  if (stored == nullptr) return beneath_->account(address);
  Account account = stored->account;
  const bool gone = !account.has_storage || stored->storage.find(all_known.view()) != nullptr;
  if (account.is_empty() && gone) return std::nullopt;
  account.has_storage |= has_storage_beneath(address);
  return account;
}

uint256 TrieState::storage(const Address& address, const uint256& key) const {
  const StoredAccount* account = accounts_.find(keccak256(address.view()).view());
  if (account != nullptr) {
    const StoredValue* stored = account->storage.find(keccak256(to_hash(key).view()).view());
    if (stored != nullptr) return stored->value;
    if (beneath_ != nullptr && account->storage.find(all_known.view()) != nullptr) return {};
  }
  return has_storage_beneath(address) ? beneath_->storage(address, key) : uint256{};
}

std::shared_ptr<const Code> TrieState::code(const Hash& hash) const {
  std::shared_ptr<const Code>& code = (*codes_)[hash];
  if (!code) {
    ASSERT(store_ != nullptr);
    code = std::make_shared<const Code>(store_->load(hash));
  }
  return code;
}

void TrieState::apply(const StateChanges& changes) {
  for (const auto& [address, change] : changes) {
    const Hash key = keccak256(address.view());
    if (!change.account && beneath_ == nullptr) {
      accounts_.erase(key.view());
      continue;
    }
    if (change.code && change.code->size() > 0) {
      codes_->emplace(change.account->code_hash, change.code);
      new_codes_.push_back(change.account->code_hash);
    }
    const StoredAccount* before = accounts_.find(key.view());
    if (before == nullptr) new_names_.emplace_back(address.view());
    const bool anew = !change.account || change.storage_cleared;
    StoredAccount account{change.account.value_or(Account{}),
                          before != nullptr && !anew ? before->storage : Trie<StoredValue>{}};
    const bool hides = has_storage_beneath(address);
    if (hides && anew) account.storage.set(all_known.view(), {1});
    for (const auto& [slot, value] : change.storage) {
      const Hash slot_key = keccak256(to_hash(slot).view());
      if (value || hides) {
        if (account.storage.find(slot_key.view()) == nullptr) new_names_.emplace_back(to_hash(slot).view());
        account.storage.set(slot_key.view(), {value});
      } else {
        account.storage.erase(slot_key.view());
      }
    }
    account.account.has_storage = !account.storage.empty();
    accounts_.set(key.view(), std::move(account));
  }
}

Hash TrieState::storage_root(const Address& address) const {
  const StoredAccount* account = accounts_.find(keccak256(address.view()).view());
  return account != nullptr ? account->storage.root() : empty_trie_root;
}

std::vector<Bytes> TrieState::prove(const Address& address) const {
  return accounts_.proof(keccak256(address.view()).view());
}

std::vector<Bytes> TrieState::prove(const Address& address, const uint256& key) const {
  const StoredAccount* account = accounts_.find(keccak256(address.view()).view());
  return account != nullptr ? account->storage.proof(keccak256(to_hash(key).view()).view()) : std::vector<Bytes>{};
}

void TrieState::each(const std::function<bool(const Hash&, const Account&)>& account,
                     const std::function<bool(const Hash&, const uint256&)>& slot) const {
  accounts_.each([&](BytesView address, const StoredAccount& stored) {
    return account(from_bytes<Hash>(address), stored.account) &&
           stored.storage.each([&](BytesView key, const StoredValue& value) {
             return key == all_known.view() || slot(from_bytes<Hash>(key), value.value);
           });
  });
}

void TrieState::write(const Write& write, bool names) {
  for (const Hash& hash : new_codes_) write(hash, code(hash)->bytes());
  new_codes_.clear();
  for (const Bytes& name : new_names_) {
    if (names) write(keccak256(name), name);
  }
  new_names_.clear();
  accounts_.write(write);
}

}  // namespace asterism::ledgers
