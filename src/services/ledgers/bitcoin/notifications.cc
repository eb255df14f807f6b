#include "services/ledgers/bitcoin/notifications.h"

namespace asterism::bitcoin {
namespace {

/// Notifications have ids as they are shown, with the last byte first.
Bytes shown(const Hash& id) { return {id.view().rbegin(), id.view().rend()}; }

}  // namespace

Notifications::Notifications(Blockchain& chain, Publish publish, std::function<void()> pool_changed)
    : chain_(chain), publish_(std::move(publish)), pool_changed_(std::move(pool_changed)) {
  chain_.on_steps([this](const Blockchain::Steps& steps) { on_steps(steps); });
  chain_.on_pool([this](const PoolEntry& entry, bool came) {
    pool_changes_.push_back({.transaction = entry.id,
                             .encoded = came ? encode_transaction(entry.transaction) : Bytes(),
                             .sequence = chain_.pool().next_sequence() - 1});
    pool_changed_();
  });
}

void Notifications::tell(std::string_view topic, BytesView body) {
  const auto index = static_cast<size_t>(std::ranges::find(topics, topic) - topics.begin());
  publish_(topic, body, numbers_.at(index)++);
}

void Notifications::tell_transaction(const Hash& id, BytesView encoded) {
  tell("hashtx", shown(id));
  tell("rawtx", encoded);
}

void Notifications::tell_block(const Block& block, const Hash& id, char change) {
  for (const Transaction& transaction : block.transactions)
    tell_transaction(txid(transaction), encode_transaction(transaction));
  tell("sequence", shown(id) + change);
}

void Notifications::tell_pool_changes() {
  std::map<Hash, size_t> left;
  std::vector<bool> is_news(pool_changes_.size(), true);
  for (size_t i = 0; i < pool_changes_.size(); ++i) {
    const PoolChange& change = pool_changes_[i];
    if (change.encoded.empty()) {
      left[change.transaction] = i;
    } else if (const auto before = left.extract(change.transaction)) {
      is_news[before.mapped()] = is_news[i] = false;
    }
  }
  for (size_t i = 0; i < pool_changes_.size(); ++i) {
    const auto& [transaction, encoded, sequence] = pool_changes_[i];
    const bool came = !encoded.empty();
    // Its block tells of one that left for a block.
    if (!is_news[i] || (!came && chain_.store().block_of(transaction))) continue;
    if (came) tell_transaction(transaction, encoded);
    Bytes body = shown(transaction) + (came ? 'A' : 'R');
    ByteWriter(body).u64_le(sequence);
    tell("sequence", body);
  }
  pool_changes_.clear();
}

/// Of a reorganisation subscribers hear only the blocks that make the chain better than it was, and the last one.
void Notifications::on_steps(const Blockchain::Steps& steps) {
  const BlockNode& before = steps.disconnect.empty() ? *steps.connect.front()->parent : *steps.disconnect.front();
  for (const BlockNode* node : steps.disconnect) {
    if (const auto block = chain_.store().block(node->id)) tell_block(**block, node->id, 'D');
  }
  tell_pool_changes();
  for (const BlockNode* node : steps.connect) {
    const auto block = chain_.store().block(node->id);
    if (!block) return;  // which the store remembers as its failure
    tell_block(**block, node->id, 'C');
    if (node->work <= before.work && node != steps.connect.back()) continue;
    tell("hashblock", shown(node->id));
    tell("rawblock", encode_block(**block));
  }
}

}  // namespace asterism::bitcoin
