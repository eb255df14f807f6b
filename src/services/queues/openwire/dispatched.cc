#include "services/queues/openwire/dispatched.h"

#include "engine/base/assert.h"

namespace asterism::queues::openwire {

Dispatched::Entry* Dispatched::find(int64_t sequence) {
  const auto found = entries_.find(sequence);
  return found != entries_.end() ? &found->second : nullptr;
}

void Dispatched::add(int64_t sequence, Entry entry) {
  ASSERT(sequence > seen_through_ && !has(entry.key));
  sequences_[entry.key] = sequence;
  entries_[sequence] = std::move(entry);
  ++prefetched_;
}

Dispatched::Entry Dispatched::take(int64_t sequence) {
  auto node = entries_.extract(sequence);
  ASSERT(!node.empty());
  sequences_.erase(node.mapped().key);
  if (sequence > seen_through_) --prefetched_;
  return std::move(node.mapped());
}

auto Dispatched::place_of(const std::optional<MessageKey>& key) const -> std::map<int64_t, Entry>::const_iterator {
  const auto found = key ? sequences_.find(*key) : sequences_.end();
  return found != sequences_.end() ? entries_.find(found->second) : entries_.end();
}

Dispatched::Match Dispatched::match(const MessageAck& ack) const {
  const bool is_single = ack.kind == MessageAck::Kind::individual || (!ack.first && ack.count <= 1);
  const size_t count = is_single ? 1 : static_cast<size_t>(std::max(ack.count, 1));
  const auto last = place_of(ack.last);
  const auto first = is_single ? last : place_of(ack.first);
  Match match;
  auto each = is_single || ack.first ? first : entries_.begin();
  for (; each != entries_.end() && match.sequences.size() < count; ++each) {
    match.sequences.push_back(each->first);
    if (each != last) continue;
    match.is_complete = match.sequences.size() == count;
    return match;
  }
  Match ends;
  if (first != entries_.end() && first != last) ends.sequences.push_back(first->first);
  if (last != entries_.end()) ends.sequences.push_back(last->first);
  return ends;
}

void Dispatched::note_seen(const MessageKey& key) {
  const auto found = sequences_.find(key);
  if (found == sequences_.end() || found->second <= seen_through_) return;
  prefetched_ -=
      static_cast<size_t>(std::distance(entries_.upper_bound(seen_through_), entries_.upper_bound(found->second)));
  seen_through_ = found->second;
}

}  // namespace asterism::queues::openwire
