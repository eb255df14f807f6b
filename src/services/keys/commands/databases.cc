// The commands for whole databases, and those that need no key but may run in a transaction or a script.
#include "engine/base/ascii.h"
#include "services/keys/commands/members.h"
#include "services/keys/commands/table.h"
#include "services/keys/store/layout.h"

namespace asterism::keys::whole {

namespace {

constexpr uint64_t orders = uint64_t{resp::slots} << layout::order_hash_bits;
/// Of a SCAN, whatever its COUNT.
constexpr uint64_t scanned_keys_max = 100'000;

Status ping(Call& call) {
  if (call.left() > 1) return wrong_arity("ping");
  call.left() == 0 ? call.reply.status("PONG") : call.reply.bulk(call.next());
  return {};
}

Status echo(Call& call) { return call.answer_bulk(call.next()); }

Status time(Call& call) {
  call.reply.array(2);
  call.reply.bulk(std::to_string(call.keys.now_ms / 1000));
  return call.answer_bulk(std::to_string(call.keys.now_ms % 1000 * 1000));
}

Status select(Call& call) {
  TRY(call.caller.database, call.database());
  return call.ok();
}

Status dbsize(Call& call) { return call.answer_count(call.keys.head.databases[call.caller.database].keys); }

/// Writes the keys from the cursor on that fit, and returns the next cursor. It has looked at `count` keys, or at all.
Result<uint64_t> write_keys(Call& call, const ScanOptions& options) {
  const size_t start = call.reply.buffer().size();
  uint64_t seen = 0, written = 0, last_order = 0, next = 0;
  Result<bool> fits = true;
  TRY_STATUS(call.keys.scan(call.caller.database, options.cursor, [&](const Keyspace::Listed& key) {
    // Keys of equal order come in one reply.
    if (seen++ >= options.count && key.order != last_order) {
      next = key.order;
      return false;
    }
    last_order = key.order;
    if (key.has_expired || (options.type && !is_word(*options.type, folded(name_of(key.type))))) return true;
    if (options.pattern) fits = call.matches(*options.pattern, key.name);
    if (fits.value_or(false)) {
      call.reply.bulk(key.name);
      ++written;
    }
    return fits.has_value();
  }));
  TRY_STATUS(fits);
  call.reply.insert_array(start, written);
  return next;
}

Status list_keys(Call& call) {
  TRY_STATUS(write_keys(call, {.count = UINT64_MAX, .pattern = call.next()}));
  return {};
}

Status scan(Call& call) {
  TRY(ScanOptions options, ScanOptions::take(call));
  options.count = std::min(options.count, scanned_keys_max);
  call.reply.array(2);
  const size_t start = call.reply.buffer().size();
  TRY(const uint64_t next, write_keys(call, options));
  call.reply.insert_bulk(start, std::to_string(next));
  return {};
}

/// One of the first few keys behind a random place, which evens out the gaps between keys.
Status randomkey(Call& call) {
  constexpr size_t candidates_wanted = 16;
  std::vector<Bytes> candidates;
  const auto collect = [&](const Keyspace::Listed& key) {
    if (!key.has_expired) candidates.emplace_back(key.name);
    return candidates.size() < candidates_wanted;
  };
  TRY_STATUS(call.keys.scan(call.caller.database, call.random(orders), collect));
  if (candidates.size() < candidates_wanted) TRY_STATUS(call.keys.scan(call.caller.database, 0, collect));
  if (candidates.empty()) return call.answer_bulk(std::nullopt);
  return call.answer_bulk(candidates[call.random(candidates.size())]);
}

template <bool is_for_all>
Status flush(Call& call) {
  if (!call.option("async")) call.option("sync");
  TRY_STATUS(call.end());
  const bool is_for_many = is_for_all && !call.caller.is_sharded();
  const uint32_t first = is_for_many ? 0 : call.caller.database, end = is_for_many ? databases : first + 1;
  for (uint32_t database = first; database < end; ++database) TRY_STATUS(call.keys.check_writable(database));
  for (uint32_t database = first; database < end; ++database) TRY_STATUS(call.keys.flush(database));
  return call.ok();
}

Status swapdb(Call& call) {
  if (!to_integer(call.arguments[1])) return refuse("ERR invalid first DB index");
  if (!to_integer(call.arguments[2])) return refuse("ERR invalid second DB index");
  TRY(const uint32_t first, call.database());
  TRY(const uint32_t second, call.database());
  for (const uint32_t database : {first, second}) {
    TRY_STATUS(call.keys.check_readable(database));
    TRY_STATUS(call.keys.check_writable(database));
  }
  TRY_STATUS(call.keys.swap(first, second));
  return call.ok();
}

/// COUNTKEYSINSLOT and GETKEYSINSLOT. The connection answers the other subcommands.
Status cluster(Call& call) {
  const bool counts = call.left() == 2 && call.option("countkeysinslot");
  if (!counts && (call.left() != 3 || !call.option("getkeysinslot"))) return unknown_subcommand(call.arguments);
  TRY(const uint64_t slot, call.at_least(0, "ERR Invalid slot"));
  TRY(const uint64_t wanted, counts ? UINT64_MAX : call.at_least(0, "ERR Invalid slot or number of keys"));
  if (slot >= resp::slots) return refuse("ERR Invalid slot");
  const uint64_t first = layout::first_order_of(static_cast<uint32_t>(slot));
  uint64_t found = 0;
  const size_t start = call.reply.buffer().size();
  TRY_STATUS(call.keys.scan(call.caller.database, first, [&](const Keyspace::Listed& key) {
    if (key.order >= first + layout::first_order_of(1) || found == wanted) return false;
    if (!counts && !key.has_expired) call.reply.bulk(key.name);
    found += !key.has_expired;
    return true;
  }));
  counts ? call.reply.count(found) : call.reply.insert_array(start, found);
  return {};
}

}  // namespace

constexpr Command table[] = {
    {"ping", -1, 0, no_key, ping},
    {"echo", 2, 0, no_key, echo},
    {"time", 1, 0, no_key, time},
    {"select", 2, 0, no_key, select},
    {"dbsize", 1, flag::reads, no_key, dbsize},
    {"keys", 2, flag::reads, no_key, list_keys},
    {"scan", -2, flag::reads, no_key, scan},
    {"randomkey", 1, flag::reads, no_key, randomkey},
    {"flushdb", -1, flag::writes | flag::audited, no_key, flush<false>},
    {"flushall", -1, flag::writes | flag::audited, no_key, flush<true>},
    {"swapdb", 3, flag::writes | flag::audited, no_key, swapdb},
    {"cluster", -2, flag::reads | flag::no_script, no_key, cluster},
};

}  // namespace asterism::keys::whole

asterism::keys::Commands asterism::keys::database_commands() { return whole::table; }
