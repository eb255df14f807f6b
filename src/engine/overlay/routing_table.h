// The nodes that one node knows: up to k for each length of the prefix that they share with it. Pure.
#pragma once

#include <optional>
#include <vector>

#include "engine/base/time.h"
#include "engine/overlay/contact.h"

namespace asterism::overlay {

/// Holds only nodes that have answered, one for each locator. A node that answers is never evicted.
class RoutingTable {
 public:
  /// A contact or a bucket is checked after so long without an answer.
  static constexpr Duration stale_after = 15min;

  explicit RoutingTable(Key own, size_t k = bucket_size) : own_(own), k_(k) {}

  void answered(const Contact& contact, Instant now);
  /// After one failure a contact is not handed out and may be replaced; after three it is forgotten.
  void failed(const Contact& contact);
  /// The contact to ping after a query of `sender`: the sender if there is room for it, or a stale one in its bucket.
  std::optional<Contact> to_check(const Contact& sender, Instant now) const;
  /// Nearest first. `failing_too` includes contacts whose last query failed.
  std::vector<Contact> nearest(const Key& target, size_t count, bool failing_too = false) const;

  size_t depth() const { return buckets_.size(); }
  size_t size_of(size_t bucket) const { return buckets_[bucket].size(); }
  /// The bucket that has had no answer for longest, if that is stale.
  std::optional<size_t> stale_bucket(Instant now) const;
  size_t size() const { return size_; }
  size_t memory_bytes() const;

 private:
  struct Entry {
    Contact contact;
    Instant answered_at;
    uint8_t failures = 0;
  };

  Key own_;
  size_t k_;
  std::vector<std::vector<Entry>> buckets_;
  size_t size_ = 0;
};

}  // namespace asterism::overlay
