// How full a group is beside its maxmemory, and which keys go first. Pure.
#pragma once

#include "services/keys/keys.pb.h"
#include "services/keys/store/keyspace.h"

namespace asterism::keys::eviction {

/// The leader evicts from the first size down to the second, so that writes seldom meet maxmemory itself.
inline uint64_t high_bytes(const Settings& settings) { return settings.bytes_max - settings.bytes_max / 32; }
inline uint64_t low_bytes(const Settings& settings) { return settings.bytes_max - settings.bytes_max / 16; }

/// Head::stored_bytes without the messages that subscribers may still fetch.
Result<uint64_t> used_bytes(Keyspace& keys);
/// The keys that the policy may evict.
uint64_t evictable_keys(const Head& head);
/// How many keys of the average size take so many bytes.
uint64_t keys_in_bytes(const Head& head, uint64_t bytes);
/// The group is above its maxmemory, and nothing can be evicted.
Result<bool> is_full(Keyspace& keys);
/// For a command that needs room. Errors: no_space, for a value that is too large, or if is_full() without
/// `may_exceed`.
Status check_room(Keyspace& keys, std::span<const BytesView> arguments, bool may_exceed);

using Hand = Head::Hand;
/// At most so many, the best first, from a sample of five times as many. Without `uses`, which not all replicas agree
/// on, the keys that were written longest ago are chosen.
Result<proto::Victims> choose(Keyspace& keys, size_t count, Hand& hand, const KeyUses* uses);
/// What the leader should evict now. Empty below high_bytes().
Result<proto::Victims> choose_ahead(Keyspace& keys, Hand& hand, const KeyUses& uses);

}  // namespace asterism::keys::eviction
