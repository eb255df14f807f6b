// The key "waiters" in the database of channels has a tree:
//   l, the hash of a line, and a ticket   nothing
//   t and a ticket                        when it joined as a varint, the sized name of the line, and sized subjects
#include "services/keys/commands/waiters.h"

#include "engine/base/hash.h"
#include "services/keys/store/layout.h"

namespace asterism::keys::waiters {

namespace {

/// The place of a client whose node has died is removed after this time, unless it is overtaken before.
constexpr uint64_t kept_ms = 24 * 3600 * 1000;

Result<Key> open_all(Keyspace& keys) { return keys.open(channels_database, "waiters", Type::hash); }

Bytes place_key(BytesView subject, BytesView line, uint64_t ticket) {
  return layout::of('l', {xxh3(subject, xxh3(line)), ticket});
}

Status remove_places(Keyspace& keys, Key& all, uint64_t ticket) {
  const Bytes at = layout::of('t', {ticket});
  TRY(const std::optional<Bytes> record, all.members.get(at));
  if (!record) return {};
  ByteReader in(*record);
  in.varint();
  const BytesView line = in.sized();
  while (!in.at_end()) {
    const Bytes& subject = keys.subjects.emplace_back(in.sized());
    TRY_STATUS(all.members.remove(place_key(subject, line, ticket)));
  }
  TRY_STATUS(all.members.remove(at));
  return {};
}

Status remove_oldest_if_old(Keyspace& keys, Key& all) {
  TRY(const uint64_t first, all.members.rank_of("t"));
  if (first == all.members.size()) return {};
  TRY(const Tree::Item oldest, all.members.at(first));
  if (ByteReader(oldest.value).varint() + kept_ms >= keys.now_ms) return {};
  return remove_places(keys, all, layout::number_in(oldest.key, 0));
}

}  // namespace

Result<uint64_t> join(Keyspace& keys, uint32_t database, const Block& block) {
  TRY(Key all, open_all(keys));
  TRY_STATUS(remove_oldest_if_old(keys, all));
  const uint64_t ticket = ++keys.head.version;
  Bytes record;
  ByteWriter(record).varint(keys.now_ms);
  ByteWriter(record).sized(*block.line);
  for (const Bytes& name : block.keys) {
    const Bytes subject = Keyspace::subject_of(database, name);
    ByteWriter(record).sized(subject);
    TRY_STATUS(all.members.put(place_key(subject, *block.line, ticket), {}));
  }
  TRY_STATUS(all.members.put(layout::of('t', {ticket}), record));
  TRY_STATUS(all.save());
  return ticket;
}

Status leave(Keyspace& keys, uint64_t ticket) {
  TRY(Key all, open_all(keys));
  TRY_STATUS(remove_places(keys, all, ticket));
  return all.save();
}

Result<bool> has_turn(Call& call, BytesView name, BytesView line, uint64_t enough_for) {
  Caller& caller = call.caller;
  if (!caller.waits_in_line || !caller.may_block || !call.command.has(flag::blocks)) return true;
  TRY(Key all, open_all(call.keys));
  const Bytes subject = Keyspace::subject_of(caller.database, name);
  TRY(const uint64_t from, all.members.rank_of(place_key(subject, line, 0)));
  TRY(const uint64_t to,
      all.members.rank_of(place_key(subject, line, caller.ticket != 0 ? caller.ticket : UINT64_MAX)));
  if (to - from < enough_for) return true;
  TRY(const auto ahead, all.members.gather(from, caller.overtakes ? to : from + 1));
  if (!caller.overtakes) {
    if (caller.ahead == 0) caller.ahead = layout::number_in(ahead[0].key, 1);
    return false;
  }
  for (const Tree::Item& place : ahead) TRY_STATUS(remove_places(call.keys, all, layout::number_in(place.key, 1)));
  TRY_STATUS(all.save());
  return true;
}

}  // namespace asterism::keys::waiters
