#include "services/keys/commands/members.h"

#include <charconv>
#include <set>

#include "engine/base/hash.h"
#include "services/keys/commands/replay.h"
#include "services/keys/resp/number.h"

namespace asterism::keys {

namespace {

/// SCAN gives so many short members in one reply whatever its COUNT, as Redis does for its small encodings.
constexpr uint64_t scanned_at_once = 128;
constexpr size_t short_member_bytes_max = 64;

Bytes hash_key(uint32_t hash) {
  Bytes key = "m";
  ByteWriter(key).u32_be(hash);
  return key;
}

/// Ends early where the members are large, and then sets the cursor.
Result<std::vector<Tree::Item>> gather_page(Call& call, Key& key, Ranks range, uint64_t& cursor) {
  constexpr size_t page_bytes_wanted = 4 << 20;
  const auto hash_in = [](BytesView at) { return load_big_endian<uint32_t>(at.data() + 1); };
  std::vector<Tree::Item> items;
  size_t bytes = 0;
  Status held;
  TRY_STATUS(key.members.visit(range.from, range.to, [&](BytesView at, BytesView value) {
    bytes += at.size() + value.size();
    const bool is_full = bytes > page_bytes_wanted && replay::bounds_page_bytes(call.caller.level);
    if (is_full && !items.empty() && hash_in(at) != hash_in(items.back().key)) {
      cursor = hash_in(at);
      return false;
    }
    items.push_back({Bytes(at), Bytes(value)});
    return (held = call.budget().hold(at.size() + value.size())).has_value();
  }));
  TRY_STATUS(held);
  return items;
}

/// Redis sends such a set in one reply, and in ascending order.
Result<bool> is_set_of_integers(Call& call, Key& key) {
  const uint64_t size = key.members.size();
  if (key.type != Type::set || size > ordered_integers_max || !replay::orders_integer_sets(call.caller.level))
    return false;
  bool are_integers = true;
  TRY_STATUS(key.members.visit(
      0, size, [&](BytesView at, BytesView) { return are_integers = resp::parse_integer(member_in(at)).has_value(); }));
  return are_integers;
}

Result<bool> is_scanned_at_once(Call& call, Key& key) {
  const uint64_t size = member_count(key);
  if (size > scanned_at_once) return false;
  if (!replay::pages_long_members(call.caller.level)) return true;
  bool are_short = true;
  TRY_STATUS(key.members.visit(0, size, [&](BytesView at, BytesView stored) {
    ByteReader value(stored);
    if (key.type == Type::hash) value.varint();  // the field's place in the order of insertion
    return are_short = std::max(member_in(at).size(), value.rest().size()) <= short_member_bytes_max;
  }));
  return are_short;
}

void order_integers(std::vector<Tree::Item>& items) {
  const auto number = [](const Tree::Item& item) { return resp::parse_integer(member_in(item.key)); };
  std::ranges::sort(items, {}, number);
}

/// Different ranks below `size`, by Floyd's algorithm.
Result<std::set<uint64_t>> choose_ranks(Call& call, uint64_t count, uint64_t size) {
  std::set<uint64_t> ranks;
  for (uint64_t bound = size - count + 1; bound <= size; ++bound) {
    TRY_STATUS(call.budget().hold(0));
    if (!ranks.insert(call.random(bound)).second) ranks.insert(bound - 1);
  }
  return ranks;
}

}  // namespace

Bytes member_key(BytesView member) { return hash_key(static_cast<uint32_t>(xxh3(member))).append(member); }

Result<ScanOptions> ScanOptions::take(Call& call) {
  ScanOptions options;
  const BytesView cursor = call.next();
  const auto [end, error] = std::from_chars(cursor.begin(), cursor.end(), options.cursor);
  if (error != std::errc() || end != cursor.end()) return refuse("ERR invalid cursor");
  while (call.left() > 0) {
    if (call.option("count")) {
      TRY(const int64_t count, call.integer());
      if (count < 1) return syntax_error();
      options.count = static_cast<uint64_t>(count);
    } else if (call.option("match")) {
      TRY(options.pattern, call.value());
    } else if (call.command.name == "scan" && call.option("type")) {
      TRY(options.type, call.value());
    } else {
      return syntax_error();
    }
  }
  return options;
}

Status count_members(Call& call, Type type) {
  TRY(const Key key, call.key(type));
  return call.answer_count(member_count(key) - key.expired_fields);
}

Status scan_members(Call& call, Type type, WriteValue write_value) {
  TRY(Key key, call.key(type));
  TRY(const ScanOptions options, ScanOptions::take(call));
  const uint64_t size = member_count(key);
  TRY(const uint64_t from,
      options.cursor > UINT32_MAX ? size : key.members.rank_of(hash_key(static_cast<uint32_t>(options.cursor))));
  uint64_t to = size, cursor = 0;
  TRY(const bool has_integers, is_set_of_integers(call, key));
  const bool may_be_paged = !has_integers && options.count < size - from;
  TRY(const bool is_whole, may_be_paged ? is_scanned_at_once(call, key) : true);
  if (!is_whole) {
    // Members with equal hashes come in one reply.
    TRY(const Tree::Item last, key.members.at(from + options.count - 1));
    const uint32_t next_hash = load_big_endian<uint32_t>(last.key.data() + 1) + 1;
    TRY(to, next_hash == 0 ? size : key.members.rank_of(hash_key(next_hash)));
    cursor = to == size ? 0 : next_hash;
  }
  TRY(auto items, gather_page(call, key, {from, to}, cursor));
  if (has_integers) order_integers(items);
  std::vector<const Tree::Item*> chosen;
  for (const Tree::Item& item : items) {
    TRY(const uint64_t expiry_ms, key.expired_fields > 0 ? key.expiry_of(item.key) : 0);
    if (key.hides(expiry_ms)) continue;
    TRY(const bool fits, options.pattern ? call.matches(*options.pattern, member_in(item.key)) : true);
    if (fits) chosen.push_back(&item);
  }
  call.reply.array(2);
  call.reply.bulk(std::to_string(cursor));
  call.reply.array(chosen.size() * (write_value != nullptr ? 2 : 1));
  // Scores are strings here in RESP3 too.
  resp::Reply plain(call.reply.buffer(), resp::Protocol::resp2);
  for (const Tree::Item* item : chosen) {
    plain.bulk(member_in(item->key));
    if (write_value != nullptr) write_value(plain, item->value);
  }
  return {};
}

Status random_members(Call& call, Type type, std::string_view with_values, WriteValue write_value) {
  const BytesView name = call.next();
  const bool has_count = call.left() > 0;
  TRY(const int64_t count, has_count ? call.integer() : 1);
  const bool has_values = write_value != nullptr && call.option(with_values);
  TRY_STATUS(call.end());
  if (count < -INT64_MAX / (has_values ? 2 : 1)) return refuse("ERR value is out of range");
  TRY(Key key, call.open(name, type));
  TRY_STATUS(call.keys.remove_expired_fields(key));
  const uint64_t size = member_count(key);
  const auto write = [&](uint64_t rank) -> Status {
    TRY(const Tree::Item item, key.members.at(rank));
    if (has_values && call.reply.is_resp3()) call.reply.array(2);
    call.reply.bulk(member_in(item.key));
    if (has_values) write_value(call.reply, item.value);
    return {};
  };
  if (!has_count) return size == 0 ? call.answer_bulk(std::nullopt) : write(call.random(size));

  const bool may_repeat = count < 0 && size > 0;
  const auto wanted = may_repeat ? static_cast<uint64_t>(-count) : std::min(static_cast<uint64_t>(count), size);
  call.reply.array(wanted * (has_values && !call.reply.is_resp3() ? 2 : 1));
  if (may_repeat) {
    for (uint64_t i = 0; i < wanted; ++i) TRY_STATUS(write(call.random(size)));
    return {};
  }
  TRY(const std::set<uint64_t> ranks, choose_ranks(call, wanted, size));
  for (const uint64_t rank : ranks) TRY_STATUS(write(rank));
  return {};
}

}  // namespace asterism::keys
