#include "services/ledgers/ethereum/chain_reader.h"

#include <algorithm>

#include "services/ledgers/ethereum/development_accounts.h"

namespace asterism::ledgers {

bool LogCriteria::match(const LogEntry& log) const {
  if (!addresses.empty() && std::ranges::find(addresses, log.address) == addresses.end()) return false;
  if (topics.size() > log.topics.size()) return false;
  for (size_t i = 0; i < topics.size(); ++i) {
    if (!topics[i].empty() && std::ranges::find(topics[i], log.topics[i]) == topics[i].end()) return false;
  }
  return true;
}

bool LogCriteria::may_match(const Bloom& bloom) const {
  const auto may_have = [&](const auto& value) {
    const Hash hash = keccak256(value.view());
    for (size_t i = 0; i < 6; i += 2) {
      const size_t bit = (hash.bytes[i] << 8 | hash.bytes[i + 1]) % 2048;
      if ((bloom.bytes[255 - bit / 8] >> bit % 8 & 1) == 0) return false;
    }
    return true;
  };
  const auto any = [&](const auto& wanted) { return wanted.empty() || std::ranges::any_of(wanted, may_have); };
  return any(addresses) && std::ranges::all_of(topics, any);
}

std::optional<Bytes> ChainReader::get(BytesView key) const {
  if (failure_) return std::nullopt;
  Result<std::optional<Bytes>> found = map_.get(key);
  if (found) return std::move(*found);
  note(found.error());
  return std::nullopt;
}

void ChainReader::reload() {
  const auto stored = read<ChainSettings>(key::settings);
  empty_ = !stored;
  settings_ = stored.value_or(ChainSettings{});
}

std::optional<MinedBlock> ChainReader::block(uint64_t number) const {
  if (empty_ || number > head() || number < first()) return std::nullopt;
  auto found = read<MinedBlock>(key::of(key::block, number));
  if (!found && !failure_) note({ErrorCode::corrupt, fmt::format("block {} of the chain is missing", number)});
  return found;
}

Hash ChainReader::block_hash(uint64_t number) const {
  return number < first() ? forked_.block_hash(number) : block(number).value_or(MinedBlock{}).hash;
}

Hash ChainReader::instance() const {
  const auto stored = read<ChainInstance>(key::instance);
  return stored ? stored->id : block_hash(first());
}

std::optional<uint64_t> ChainReader::number_of(const Hash& hash) const {
  const auto place = read<TransactionPlace>(key::of(key::block_of_hash, hash));
  if (!place) return std::nullopt;
  const auto found = block(place->block);
  return found && found->hash == hash ? std::optional(place->block) : std::nullopt;
}

std::optional<TransactionPlace> ChainReader::find_transaction(const Hash& hash) const {
  const auto place = read<TransactionPlace>(key::of(key::place_of_transaction, hash));
  if (!place) return std::nullopt;
  const auto found = block(place->block);
  const bool there = found && place->index < found->block.transactions.size() &&
                     transaction_hash(found->block.transactions[place->index]) == hash;
  return there ? place : std::nullopt;
}

Hash ChainReader::state_root(uint64_t number) const {
  if (const auto changed = get(key::of(key::state_root, number)); changed && changed->size() == sizeof(Hash::bytes))
    return from_bytes<Hash>(*changed);
  const auto found = block(number);
  return found ? found->block.header.state_root : empty_trie_root;
}

std::vector<std::pair<uint64_t, WaitingTransaction>> ChainReader::waiting() const {
  std::vector<std::pair<uint64_t, WaitingTransaction>> all;
  if (settings_.waiting == 0) return all;
  scan(key::waiting, 0, UINT64_MAX, [&](uint64_t number, BytesView bytes) {
    Result<WaitingTransaction> record = decode_record<WaitingTransaction>(bytes);
    if (record) {
      all.emplace_back(number, std::move(*record));
    } else {
      note(record.error());
    }
    return record.has_value();
  });
  return all;
}

std::optional<WaitingTransaction> ChainReader::find_waiting(const Hash& hash) const {
  for (auto& [number, waits] : waiting()) {
    if (transaction_hash(waits.transaction) == hash) return std::move(waits);
  }
  return std::nullopt;
}

uint64_t ChainReader::next_nonce(const Address& account, uint64_t nonce) const {
  std::vector<uint64_t> taken;
  for (const auto& [number, waits] : waiting()) {
    if (waits.sender == account) taken.push_back(waits.transaction.nonce);
  }
  while (std::ranges::find(taken, nonce) != taken.end()) ++nonce;
  return nonce;
}

void ChainReader::scan(char kind, uint64_t from, uint64_t to,
                       const std::function<bool(uint64_t, BytesView)>& visit) const {
  if (failure_) return;
  const Status scanned = map_.scan(key::of(kind, from), key::of(kind, to),
                                   [&](BytesView key, BytesView value) { return visit(key::number_in(key), value); });
  if (!scanned) note(scanned.error());
}

std::optional<Bytes> ChainReader::name_of(const Hash& hash) const {
  if (auto name = get(key::of(key::node, hash))) return name;
  // Those that every chain begins with, which may have been before it stored names.
  for (const auto& [address, _] : development_state(TrieState{}))
    if (keccak256(address.view()) == hash) return Bytes(address.view());
  return std::nullopt;
}

Bytes ChainReader::load(const Hash& hash) const {
  if (auto found = get(key::of(key::node, hash))) {
    loaded_bytes_ += found->size();
    return std::move(*found);
  }
  if (!failure_) note({ErrorCode::corrupt, "a part of the chain's state is missing"});
  return encode_leaf(Bytes(2 * sizeof(Hash::bytes) + 1, '\0'), {});
}

}  // namespace asterism::ledgers
