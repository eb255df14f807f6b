#include "services/ledgers/ethereum/mining/pool.h"

#include "engine/base/assert.h"

namespace asterism::ledgers::mining {

Status Pool::check(const Entry& entry) const {
  const Entry* rival = find(entry.sender, entry.transaction.nonce);
  if (rival != nullptr) {
    // As nodes of the main network have it: a tenth more.
    const uint256& fee = rival->transaction.max_fee_per_gas;
    if (entry.transaction.max_fee_per_gas < fee + fee / 10)
      return fail(ErrorCode::invalid_argument, "replacement transaction underpriced");
  }
  const size_t bytes_left = bytes_max - bytes_ + (rival != nullptr ? rival->bytes : 0);
  if ((rival == nullptr && size() >= transactions_max) || entry.bytes > bytes_left)
    return fail(ErrorCode::invalid_argument, "txpool is full: {} transactions wait for blocks", size());
  return {};
}

const Pool::Entry& Pool::add(Entry entry) {
  const uint64_t nonce = entry.transaction.nonce;
  places_[entry.hash] = {entry.sender, nonce};
  bytes_ += entry.bytes;
  Entries& own = accounts_[entry.sender];
  const auto [place, is_new] = own.emplace(nonce, std::move(entry));
  ASSERT(is_new);
  return place->second;
}

void Pool::remove(const Hash& hash) {
  const auto found = places_.find(hash);
  if (found == places_.end()) return;
  const auto [sender, nonce] = found->second;
  places_.erase(found);
  const auto own = accounts_.find(sender);
  bytes_ -= own->second.at(nonce).bytes;
  own->second.erase(nonce);
  if (own->second.empty()) accounts_.erase(own);
}

const Pool::Entry* Pool::find(const Hash& hash) const {
  const auto found = places_.find(hash);
  return found == places_.end() ? nullptr : find(found->second.first, found->second.second);
}

const Pool::Entry* Pool::find(const Address& sender, uint64_t nonce) const {
  const auto own = accounts_.find(sender);
  if (own == accounts_.end()) return nullptr;
  const auto found = own->second.find(nonce);
  return found == own->second.end() ? nullptr : &found->second;
}

}  // namespace asterism::ledgers::mining
