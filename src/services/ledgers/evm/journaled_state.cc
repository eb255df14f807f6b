#include "services/ledgers/evm/journaled_state.h"

#include "engine/base/assert.h"
#include "services/ledgers/evm/precompile.h"

namespace asterism::ledgers {
namespace {

const std::shared_ptr<const Code>& no_code() {
  static const auto code = std::make_shared<const Code>(BytesView{});
  return code;
}

/// EIP-161 came too late for this one: on the main network a touch of the precompiled contract outlived the failure of
/// the call that made it, and every implementation repeats that.
constexpr Address ripemd160_address{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 3}};

}  // namespace

AccountEntry& JournaledState::entry(const Address& address) {
  const auto [found, added] = entries_.try_emplace(address);
  AccountEntry& entry = found->second;
  if (added) {
    entry.address = address;
    entry.before = world_.account(address);
    entry.exists = entry.before.has_value();
    if (entry.exists) entry.account = *entry.before;
    entry.warm = find_precompile(address, revision_) != nullptr;
  }
  return entry;
}

const std::shared_ptr<const Code>& JournaledState::code(AccountEntry& entry) {
  if (!entry.code)
    entry.code = entry.account.code_hash == empty_keccak ? no_code() : world_.code(entry.account.code_hash);
  return entry.code;
}

Slot& JournaledState::slot(AccountEntry& entry, const uint256& key) {
  const auto [found, added] = entry.slots.try_emplace(key);
  if (added && entry.before && entry.before->has_storage) {
    found->second.original = found->second.value = world_.storage(entry.address, key);
  }
  return found->second;
}

uint256 JournaledState::transient(const AccountEntry& entry, const uint256& key) const {
  const auto found = entry.transient.find(key);
  return found == entry.transient.end() ? uint256{} : found->second;
}

void JournaledState::touch(AccountEntry& entry) {
  if (entry.exists && entry.touched) return;
  save(entry);
  entry.exists = entry.touched = true;
}

void JournaledState::add_balance(AccountEntry& entry, const uint256& amount) {
  touch(entry);
  if (!amount) return;
  save(entry);
  entry.account.balance += amount;
}

void JournaledState::subtract_balance(AccountEntry& entry, const uint256& amount) {
  ASSERT(entry.account.balance >= amount);
  if (!amount) return;
  save(entry);
  entry.account.balance -= amount;
}

void JournaledState::set_nonce(AccountEntry& entry, uint64_t nonce) {
  save(entry);
  entry.exists = true;
  entry.account.nonce = nonce;
}

void JournaledState::set_code(AccountEntry& entry, std::shared_ptr<const Code> code) {
  save(entry);
  entry.account.code_hash = keccak256(code->bytes());
  entry.code = std::move(code);
}

void JournaledState::destroy(AccountEntry& entry) {
  if (entry.destroyed) return;
  save(entry);
  entry.destroyed = true;
}

void JournaledState::set_storage(Slot& slot, const uint256& value) {
  saved_slots_.push_back({&slot, slot.value, slot.warm});
  slot.value = value;
}

void JournaledState::set_transient(AccountEntry& entry, const uint256& key, const uint256& value) {
  uint256& now = entry.transient[key];
  saved_transients_.push_back({&entry, key, now});
  now = value;
}

bool JournaledState::warm_up(AccountEntry& entry) {
  if (entry.warm) return true;
  save(entry);
  entry.warm = true;
  return false;
}

bool JournaledState::warm_up(Slot& slot) {
  if (slot.warm) return true;
  saved_slots_.push_back({&slot, slot.value, false});
  slot.warm = true;
  return false;
}

void JournaledState::revert(const Checkpoint& checkpoint) {
  while (saved_accounts_.size() > checkpoint.accounts) {
    auto& [entry, fields] = saved_accounts_.back();
    const bool stays_touched = entry->address == ripemd160_address && entry->touched;
    static_cast<AccountFields&>(*entry) = std::move(fields);
    if (stays_touched) entry->touched = true;
    saved_accounts_.pop_back();
  }
  while (saved_slots_.size() > checkpoint.slots) {
    const SavedSlot& saved = saved_slots_.back();
    saved.slot->value = saved.value;
    saved.slot->warm = saved.warm;
    saved_slots_.pop_back();
  }
  while (saved_transients_.size() > checkpoint.transients) {
    const SavedTransient& saved = saved_transients_.back();
    saved.entry->transient[saved.key] = saved.value;
    saved_transients_.pop_back();
  }
  logs_.resize(checkpoint.logs);
  refund_ = checkpoint.refund;
}

StateChanges JournaledState::changes() const {
  const bool delete_empty = revision_ >= Revision::spurious_dragon;  // EIP-161
  StateChanges changes;
  for (const auto& [address, entry] : entries_) {
    const bool gone = entry.destroyed || (delete_empty && entry.touched && entry.account.is_empty());
    if (!entry.exists || gone) {
      if (entry.before) changes.emplace(address, AccountChange{});
      continue;
    }
    AccountChange change{.account = entry.account, .storage_cleared = entry.created};
    for (const auto& [key, slot] : entry.slots) {
      if (slot.value != slot.original) change.storage.emplace_back(key, slot.value);
    }
    if (entry.before == entry.account && change.storage.empty()) continue;
    if (!entry.before || entry.before->code_hash != entry.account.code_hash) change.code = entry.code;
    changes.emplace(address, std::move(change));
  }
  return changes;
}

}  // namespace asterism::ledgers
