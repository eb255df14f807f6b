// The commands for keys of any type.
#include "services/keys/commands/replay.h"
#include "services/keys/commands/table.h"

namespace asterism::keys::any_type {

namespace {

template <bool removes>
Status count_existing(Call& call) {
  uint64_t count = 0;
  for (const BytesView name : call.rest()) {
    TRY(Key key, call.open(name));
    count += key.exists();
    if (removes) TRY_STATUS(key.remove());
  }
  return call.answer_count(count);
}

Status type(Call& call) {
  TRY(const Key key, call.open(call.next()));
  call.reply.status(name_of(key.type));
  return {};
}

template <bool replaces>
Status rename(Call& call) {
  TRY(Key source, call.open(call.next()));
  if (!source.exists()) return refuse("ERR no such key");
  TRY(Key target, call.open(call.next()));
  if (!replaces && target.exists()) return call.answer(0);
  if (source.name() != target.name()) {
    TRY_STATUS(target.move_from(source));
    TRY_STATUS(target.save());
  }
  return replaces ? call.ok() : call.answer(1);
}

Result<Key> open_target(Call& call, uint32_t database, BytesView name, BytesView source_name) {
  if (database == call.caller.database && name == source_name)
    return refuse("ERR source and destination objects are the same");
  TRY_STATUS(call.caller.grants.empty() ? call.keys.check_writable(database) : call.check_key(database, name));
  return call.keys.open(database, name);
}

Status move(Call& call) {
  TRY(Key source, call.open(call.next()));
  TRY(const uint32_t database, call.database());
  TRY(Key target, open_target(call, database, source.name(), source.name()));
  if (!source.exists() || target.exists()) return call.answer(0);
  TRY_STATUS(target.move_from(source));
  TRY_STATUS(target.save());
  return call.answer(1);
}

Status copy(Call& call) {
  TRY(Key source, call.open(call.next()));
  const BytesView name = call.next();
  uint32_t database = call.caller.database;
  bool replaces = false;
  while (call.left() > 0) {
    if (call.flags({{"replace", replaces}})) continue;
    if (!call.option("db")) return syntax_error();
    TRY(database, call.database());
  }
  TRY(Key target, open_target(call, database, name, source.name()));
  if (!source.exists() || (target.exists() && !replaces)) return call.answer(0);
  TRY_STATUS(target.copy_from(source));
  TRY_STATUS(target.save());
  return call.answer(1);
}

Status set_expiry(Call& call, int64_t unit_ms, bool is_relative) {
  const BytesView name = call.next(), number = call.next();
  bool if_none = false, if_any = false, if_later = false, if_earlier = false;
  while (call.left() > 0)
    if (!call.flags({{"nx", if_none}, {"xx", if_any}, {"gt", if_later}, {"lt", if_earlier}}))
      return refuse("ERR Unsupported option {}", call.next());
  if (if_none && (if_any || if_later || if_earlier))
    return refuse("ERR NX and XX, GT or LT options at the same time are not compatible");
  if (if_later && if_earlier) return refuse("ERR GT and LT options at the same time are not compatible");
  TRY(int64_t time, to_integer(number));
  const auto now = static_cast<int64_t>(call.keys.now_ms);
  if (__builtin_mul_overflow(time, unit_ms, &time) || __builtin_add_overflow(time, is_relative ? now : 0, &time))
    return refuse("ERR invalid expire time in '{}' command", call.command.name);

  TRY(Key key, call.open(name));
  const bool has_expiry = key.expiry_ms != 0;
  const auto before = static_cast<int64_t>(key.expiry_ms);
  if (!key.exists() || (has_expiry ? if_none : if_any)) return call.answer(0);
  // A key without an expiry counts as the latest.
  if (if_later && (!has_expiry || time <= before)) return call.answer(0);
  if (if_earlier && has_expiry && time >= before) return call.answer(0);
  key.expiry_ms = static_cast<uint64_t>(time);
  TRY_STATUS(std::cmp_less_equal(time, call.keys.expiry_clock_ms()) ? key.remove() : key.save());
  return call.answer(1);
}

template <int64_t unit_ms, bool is_relative>
Status expire(Call& call) {
  return set_expiry(call, unit_ms, is_relative);
}

template <uint64_t unit_ms, bool is_relative>
Status ttl(Call& call) {
  TRY(const Key key, call.open(call.next()));
  if (key.expiry_ms == 0) return call.answer(key.exists() ? -1 : -2);
  const uint64_t base_ms = is_relative ? std::min(call.keys.now_ms, key.expiry_ms) : 0;
  return call.answer_count((key.expiry_ms - base_ms + unit_ms / 2) / unit_ms);
}

Status persist(Call& call) {
  TRY(Key key, call.open(call.next()));
  if (std::exchange(key.expiry_ms, 0) == 0) return call.answer(0);
  TRY_STATUS(key.save());
  return call.answer(1);
}

/// OBJECT IDLETIME and OBJECT FREQ.
Status tell_use(Call& call, bool is_frequency) {
  TRY(const Key key, call.open(call.next()));
  if (!key.exists()) return call.answer_bulk(std::nullopt);
  const Settings& settings = call.keys.head.settings;
  if (is_frequency ? !settings.evicts_by_frequency() : !settings.evicts_by_recency())
    return refuse("ERR An {} maxmemory policy is not selected, {} not tracked.", is_frequency ? "LFU" : "LRU",
                  is_frequency ? "access frequency" : "idle time");
  if (!call.caller.is_unlogged || call.keys.uses == nullptr)
    return refuse("ERR the uses of a key are not known in a script or transaction that writes");
  const KeyUses::Use use = call.keys.uses->find(call.caller.database, key.name(), call.keys.now_ms);
  if (is_frequency) return call.answer_count(use.frequency);
  return use.time_ms == 0 ? call.answer(-1)
                          : call.answer_count((call.keys.now_ms - std::min(call.keys.now_ms, use.time_ms)) / 1000);
}

/// For the tools that show them: one reference, and the encoding that Redis has for a large value of this type.
Status object(Call& call) {
  if (call.left() == 2 && replay::tells_uses(call.caller.level)) {
    if (call.option("idletime")) return tell_use(call, false);
    if (call.option("freq")) return tell_use(call, true);
  }
  const bool counts = call.left() == 2 && call.option("refcount");
  if (!counts && (call.left() != 2 || !call.option("encoding"))) return unknown_subcommand(call.arguments);
  TRY(const Key key, call.open(call.next()));
  if (counts && key.exists()) return call.answer(1);
  constexpr BytesView encodings[] = {"", "raw", "quicklist", "hashtable", "skiplist", "hashtable", "stream", "raw"};
  return call.answer_bulk(key.exists() ? std::optional(encodings[static_cast<size_t>(key.type)]) : std::nullopt);
}

/// The bytes of the key and its value, estimated from some of its members.
Status memory(Call& call) {
  if (call.left() < 2 || !call.option("usage")) return unknown_subcommand(call.arguments);
  TRY(Key key, call.open(call.next()));
  if (call.option("samples")) TRY_STATUS(call.count());
  TRY_STATUS(call.end());
  if (!key.exists()) return call.answer_bulk(std::nullopt);
  if (key.has_text()) return call.answer_count(key.name().size() + key.length());
  const uint64_t size = key.members.size(), samples = std::min<uint64_t>(size, 16);
  uint64_t sampled_bytes = 0;
  for (uint64_t i = 0; i < samples; ++i) {
    TRY(const Tree::Item item, key.members.at(i * size / samples));
    sampled_bytes += item.key.size() + item.value.size();
  }
  return call.answer_count(key.name().size() + sampled_bytes * size / samples);
}

}  // namespace

constexpr Command table[] = {
    {"del", -2, flag::writes, all_keys, count_existing<true>},
    {"unlink", -2, flag::writes, all_keys, count_existing<true>},
    {"exists", -2, flag::reads | flag::peeks, all_keys, count_existing<false>},
    {"touch", -2, flag::reads, all_keys, count_existing<false>},
    {"type", 2, flag::reads | flag::peeks, one_key, type},
    {"rename", 3, flag::writes, two_keys, rename<true>},
    {"renamenx", 3, flag::writes, two_keys, rename<false>},
    {"move", 3, flag::writes, one_key, move},
    {"copy", -3, flag::adds, two_keys, copy},
    {"expire", -3, flag::writes, one_key, expire<1000, true>},
    {"pexpire", -3, flag::writes, one_key, expire<1, true>},
    {"expireat", -3, flag::writes, one_key, expire<1000, false>},
    {"pexpireat", -3, flag::writes, one_key, expire<1, false>},
    {"ttl", 2, flag::reads | flag::peeks, one_key, ttl<1000, true>},
    {"pttl", 2, flag::reads | flag::peeks, one_key, ttl<1, true>},
    {"expiretime", 2, flag::reads | flag::peeks, one_key, ttl<1000, false>},
    {"pexpiretime", 2, flag::reads | flag::peeks, one_key, ttl<1, false>},
    {"persist", 2, flag::writes, one_key, persist},
    {"object", -2, flag::reads | flag::peeks, {2, 2, 1}, object},
    {"memory", -2, flag::reads | flag::peeks, {2, 2, 1}, memory},
};

}  // namespace asterism::keys::any_type

asterism::keys::Commands asterism::keys::key_commands() { return any_type::table; }
