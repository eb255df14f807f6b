#include "services/keys/commands/committer.h"

#include <algorithm>

#include "services/keys/commands/channels.h"
#include "services/keys/commands/events.h"
#include "services/keys/commands/eviction.h"

namespace asterism::keys {

constexpr size_t announced_at_once = 16, invalidated_bytes_wanted = 16 << 10;
/// A command that evicts also makes room for the next ones, up to this part of maxmemory: a sample costs a seek in each
/// level of the store.
constexpr uint64_t evicted_ahead_one_in = 256, evicted_at_once_min = 4, evicted_at_once_max = 64;

Status Committer::store(Keyspace& keys) {
  if (keys.head.version == head_.version) return {};
  if (keys.head.settings.bytes_max != 0) TRY_STATUS(keys.count_changed_bytes());
  TRY_STATUS(keys.draft.apply_to(map_));
  head_ = keys.head;
  has_replaced_database |= keys.has_replaced_database;
  counts.expired += keys.counts.expired;
  if (keys.counts.expired > 0) on_discard(Discard::expired, keys.counts.expired);
  for (const Bytes& subject : keys.subjects) notify_(subject);
  return {};
}

Status Committer::commit(Keyspace& keys) {
  TRY_STATUS(store(keys));
  return head_.settings.notes_changes() ? announce(keys) : Status();
}

/// With budgets of their own, so that the subscribers' patterns make no command fail, nor expiry.
Status Committer::announce(const Keyspace& committed) {
  has_invalidations |= head_.settings.is_tracked && (committed.has_replaced_database || !committed.changes.empty());
  if (committed.has_replaced_database && head_.settings.is_tracked) {
    Keyspace keys(map_, head_, committed.now_ms);
    TRY_STATUS(channels::invalidate(keys, {}));
    TRY_STATUS(store(keys));
  }
  for (size_t i = 0; head_.settings.is_tracked && i < committed.changes.size(); ++i) {
    const KeyChange& change = committed.changes[i];
    // A client also hears of the keys that its command has found expired, or has had evicted.
    const BytesView cause = change.events.empty() ? "" : change.events.front().name;
    const uint64_t writer = cause.ends_with("expired") || cause == "evicted" ? 0 : quiet_writer;
    if (writer != their_quiet_writer_) TRY_STATUS(invalidate_changed(committed.now_ms));
    their_quiet_writer_ = writer;
    ByteWriter(changed_names_).sized(change.name);
    if (changed_names_.size() >= invalidated_bytes_wanted) TRY_STATUS(invalidate_changed(committed.now_ms));
  }
  if (head_.settings.events == 0) return {};
  for (std::span rest = committed.changes; !rest.empty();) {
    const std::span some = rest.first(std::min(rest.size(), announced_at_once));
    rest = rest.subspan(some.size());
    Keyspace keys(map_, head_, committed.now_ms);
    const Status published = events::publish(keys, some);
    // The remaining events would be as costly, and are lost too.
    if (!published && published.error().code == ErrorCode::too_large) {
      on_discard(Discard::event, some.size() + rest.size());
      break;
    }
    TRY_STATUS(published);
    keys.draft.budget.report_work();
    TRY_STATUS(store(keys));
  }
  return {};
}

Status Committer::invalidate_changed(uint64_t now_ms) {
  if (changed_names_.empty()) return {};
  Keyspace keys(map_, head_, now_ms);
  TRY_STATUS(channels::invalidate(keys, std::exchange(changed_names_, {}), their_quiet_writer_));
  keys.draft.budget.report_work();
  return store(keys);
}

Status Committer::commit_within_limit(Keyspace& keys) {
  const uint64_t bytes_max = head_.settings.bytes_max;
  if (bytes_max == 0) return commit(keys);
  Keyspace before(map_, head_, keys.now_ms);
  TRY(const uint64_t used, head_.stored_bytes > bytes_max ? eviction::used_bytes(before) : 0);
  TRY_STATUS(commit(keys));
  // After maxmemory was lowered, the leader evicts what was too much before.
  return make_room(std::max(bytes_max, used), keys.now_ms);
}

Result<bool> Committer::exceeds(uint64_t bytes, uint64_t now_ms) const {
  if (head_.stored_bytes <= bytes) return false;
  Keyspace keys(map_, head_, now_ms);
  TRY(const uint64_t used, eviction::used_bytes(keys));
  return used > bytes;
}

Status Committer::make_room(uint64_t bytes, uint64_t now_ms) {
  while (true) {
    TRY(const bool is_full, exceeds(bytes, now_ms));
    if (!is_full) return {};
    const uint64_t version = head_.version;
    Keyspace keys(map_, head_, now_ms);
    if (head_.has_garbage() || keys.has_passed(head_.first_expiry_ms)) {
      TRY_STATUS(keys.tidy(true));
      TRY_STATUS(commit(keys));
    } else if (eviction::evictable_keys(head_) > 0) {
      eviction::Hand hand = head_.hand;
      const uint64_t ahead_bytes = head_.settings.bytes_max / evicted_ahead_one_in;
      const uint64_t count = std::min(eviction::keys_in_bytes(head_, ahead_bytes), evicted_at_once_max);
      TRY(const proto::Victims victims, eviction::choose(keys, std::max(count, evicted_at_once_min), hand, nullptr));
      TRY_STATUS(evict_down_to(bytes - ahead_bytes, victims, now_ms));
      // The head is stored only with a new version.
      if (head_.version != version) head_.hand = hand;
    }
    if (head_.version == version) return {};
  }
}

Status Committer::evict(const proto::Victims& victims, uint64_t now_ms) {
  // The settings may have changed since the victims were chosen.
  if (head_.settings.bytes_max == 0 || head_.settings.policy == EvictionPolicy::none) return {};
  return evict_down_to(eviction::low_bytes(head_.settings), victims, now_ms);
}

Status Committer::evict_down_to(uint64_t bytes, const proto::Victims& victims, uint64_t now_ms) {
  for (const proto::Watched& victim : victims.keys()) {
    TRY(const bool is_full, exceeds(bytes, now_ms));
    // The pages of a large key count until they are removed.
    if (!is_full || head_.has_garbage()) break;
    Keyspace keys(map_, head_, now_ms);
    TRY(Key key, keys.open(victim.database() % databases, victim.name()));
    const bool is_allowed = key.expiry_ms != 0 || !head_.settings.evicts_only_expiring();
    if (key.exists() && key.version() == victim.version() && is_allowed) {
      TRY_STATUS(keys.remove_for(key, {'e', "evicted"}));
      ++counts.evicted;
      on_discard(Discard::evicted, 1);
      if (uses != nullptr) uses->forget(victim.database(), victim.name());
    }
    keys.draft.budget.report_work();
    TRY_STATUS(commit(keys));
  }
  return {};
}

}  // namespace asterism::keys
