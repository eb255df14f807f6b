#include "engine/overlay/routing_table.h"

namespace asterism::overlay {

constexpr uint8_t failures_max = 3;

void RoutingTable::answered(const Contact& contact, Instant now) {
  if (contact.key == own_) return;
  const size_t index = own_.shared_bits(contact.key);
  if (index >= buckets_.size()) buckets_.resize(index + 1);
  std::vector<Entry>& bucket = buckets_[index];
  for (Entry& entry : bucket) {
    if (entry.contact.key != contact.key) continue;
    // Another locator cannot take over the key of a node that answers.
    if (entry.contact.at == contact.at || entry.failures > 0) entry = {contact, now};
    return;
  }
  if (bucket.size() == k_) {
    const auto worst = std::ranges::max_element(bucket, {}, &Entry::failures);
    if (worst->failures == 0) return;
    bucket.erase(worst);
    --size_;
  }
  for (std::vector<Entry>& each : buckets_)
    size_ -= std::erase_if(each, [&](const Entry& entry) { return entry.contact.at == contact.at; });
  bucket.push_back({contact, now});
  ++size_;
}

void RoutingTable::failed(const Contact& contact) {
  const size_t index = own_.shared_bits(contact.key);
  if (index >= buckets_.size()) return;
  for (Entry& entry : buckets_[index])
    if (entry.contact.key == contact.key && entry.contact.at == contact.at) ++entry.failures;
  size_ -= std::erase_if(buckets_[index], [](const Entry& entry) { return entry.failures >= failures_max; });
}

std::optional<Contact> RoutingTable::to_check(const Contact& sender, Instant now) const {
  if (sender.key == own_) return std::nullopt;
  const size_t index = own_.shared_bits(sender.key);
  if (index >= buckets_.size()) return sender;
  bool room = buckets_[index].size() < k_;
  std::optional<Contact> stale;
  for (const Entry& entry : buckets_[index]) {
    if (entry.contact.key == sender.key && entry.failures == 0) return std::nullopt;
    room |= entry.failures > 0;
    if (now - entry.answered_at >= stale_after) stale = entry.contact;
  }
  return room ? sender : stale;
}

std::vector<Contact> RoutingTable::nearest(const Key& target, size_t count, bool failing_too) const {
  std::vector<Contact> found;
  const auto take = [&](size_t index) {
    for (const Entry& entry : buckets_[index])
      if (failing_too || entry.failures == 0) found.push_back(entry.contact);
  };
  // The target's bucket is nearest, then all deeper ones together, then each shallower one.
  const size_t first = std::min(own_.shared_bits(target), buckets_.size());
  if (first < buckets_.size()) take(first);
  if (found.size() < count)
    for (size_t index = first + 1; index < buckets_.size(); ++index) take(index);
  for (size_t index = first; index > 0 && found.size() < count; --index) take(index - 1);
  std::ranges::sort(found, [&](const Contact& a, const Contact& b) { return (a.key ^ target) < (b.key ^ target); });
  if (found.size() > count) found.resize(count);
  return found;
}

std::optional<size_t> RoutingTable::stale_bucket(Instant now) const {
  std::optional<size_t> stalest;
  Instant oldest = now - stale_after;
  for (size_t index = 0; index < buckets_.size(); ++index) {
    if (buckets_[index].empty()) continue;
    const Instant newest = std::ranges::max(buckets_[index], {}, &Entry::answered_at).answered_at;
    if (newest > oldest) continue;
    oldest = newest;
    stalest = index;
  }
  return stalest;
}

size_t RoutingTable::memory_bytes() const {
  size_t bytes = buckets_.capacity() * sizeof(std::vector<Entry>);
  for (const std::vector<Entry>& bucket : buckets_) bytes += bucket.capacity() * sizeof(Entry);
  return bytes;
}

}  // namespace asterism::overlay
