// What hashes, sets and sorted sets share. They keep each member under its hash, which is the cursor of their SCAN.
// Pure.
#pragma once

#include "services/keys/commands/call.h"

namespace asterism::keys {

/// Up to here the integers of a set come in ascending order, as from Redis.
inline constexpr size_t ordered_integers_max = 512;

/// The member's key in the tree: the byte m, four bytes of its hash, and the member.
Bytes member_key(BytesView member);
inline BytesView member_in(BytesView key) { return key.substr(1 + sizeof(uint32_t)); }
/// Their keys come first in the tree. A sorted set has a second entry for each. It includes Key::expired_fields.
inline uint64_t member_count(const Key& key) {
  return key.type == Type::zset ? key.members.size() / 2 : key.members.size() - 2 * key.expiring_fields;
}

/// Writes what belongs to a member, from its value in the tree.
using WriteValue = void (*)(resp::Reply& reply, BytesView stored);

/// The arguments of all kinds of SCAN, from the cursor on.
struct ScanOptions {
  uint64_t cursor = 0, count = 10;
  std::optional<BytesView> pattern{}, type{};

  static Result<ScanOptions> take(Call& call);
};

// Whole commands on the key that the next argument names.

/// HLEN, SCARD and ZCARD.
Status count_members(Call& call, Type type);
/// HSCAN, SSCAN and ZSCAN. A set has no `write_value`.
Status scan_members(Call& call, Type type, WriteValue write_value);
/// HRANDFIELD, SRANDMEMBER and ZRANDMEMBER. `with_values`: the option that asks for them.
Status random_members(Call& call, Type type, std::string_view with_values, WriteValue write_value);

}  // namespace asterism::keys
