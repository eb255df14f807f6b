#include "services/ledgers/ethereum/forked_state.h"

#include <algorithm>

#include "services/ledgers/ethereum/chain_reader.h"

namespace asterism::ledgers {
namespace {

template <class T>
void note(std::vector<T>& items, const T& item) {
  if (items.size() < Unknown::items_max && std::ranges::find(items, item) == items.end()) items.push_back(item);
}

}  // namespace

/// Also notes the fork in unknown_, so that missing data is fetched at that block.
const ForkPoint& ForkedState::fork() const {
  unknown_.fork = reader_.settings().fork;
  return *reader_.settings().fork;
}

std::optional<Account> ForkedState::account(const Address& address) const {
  const auto found = reader_.read<ForkedAccount>(key::of_forked(fork().hash, address));
  if (!found) {
    note(unknown_.accounts, address);
    return std::nullopt;
  }
  // Others have no storage. Whether these have some is not worth a question.
  const bool may_store = found->nonce != 0 || found->code_hash != empty_keccak;
  const Account account{found->nonce, found->balance, found->code_hash, may_store};
  return account.is_empty() ? std::nullopt : std::optional(account);
}

uint256 ForkedState::storage(const Address& address, const uint256& key) const {
  const auto found = reader_.read<ForkedValue>(key::of_forked(fork().hash, address, key));
  if (!found) note(unknown_.slots, {address, key});
  return found.value_or(ForkedValue{}).value;
}

std::shared_ptr<const Code> ForkedState::code(const Hash& hash) const {
  return std::make_shared<const Code>(reader_.load(hash));
}

Hash ForkedState::block_hash(uint64_t number) const {
  const auto found = reader_.read<ForkedValue>(key::of_forked(fork().hash, number));
  if (!found) note(unknown_.blocks, number);
  return to_hash(found.value_or(ForkedValue{}).value);
}

}  // namespace asterism::ledgers
