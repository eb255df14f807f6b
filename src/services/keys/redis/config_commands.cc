// CONFIG. The settings of eviction and events are replicated with the keys; the others lie in each node's memory.
#include "engine/base/ascii.h"
#include "services/keys/redis/all_nodes.h"
#include "services/keys/redis/local_commands.h"
#include "services/keys/resp/glob.h"
#include "services/keys/resp/number.h"

namespace asterism::keys::local::configuration {

namespace {

struct Setting {
  enum class Kind : uint8_t {
    fixed,
    /// It tunes what Redis keeps in memory and changes no result, so any value is taken.
    tuning,
    slow_log,
    replicated
  };

  std::string_view name, value;
  Kind kind = Kind::fixed;
};
using enum Setting::Kind;

constexpr Setting settings[] = {
    {"appendfsync", "always"},
    {"appendonly", "yes"},
    {"cluster-require-full-coverage", "no"},
    {"databases", "16"},
    {"hash-max-listpack-entries", "128", tuning},
    {"hash-max-listpack-value", "64", tuning},
    {"hash-max-ziplist-entries", "128", tuning},
    {"hash-max-ziplist-value", "64", tuning},
    {"hll-sparse-max-bytes", "3000", tuning},
    {"lazyfree-lazy-eviction", "yes", tuning},
    {"lazyfree-lazy-expire", "yes", tuning},
    {"lazyfree-lazy-user-del", "yes", tuning},
    {"list-compress-depth", "0", tuning},
    {"list-max-listpack-size", "-2", tuning},
    {"list-max-ziplist-size", "-2", tuning},
    {"maxclients", "10000"},
    {"maxmemory", "0", replicated},
    {"maxmemory-policy", "noeviction", replicated},
    {"maxmemory-samples", "5", tuning},
    {"notify-keyspace-events", "", replicated},
    {"proto-max-bulk-len", "167772160"},
    {"save", ""},
    {"set-max-intset-entries", "512", tuning},
    {"slowlog-log-slower-than", "10000", slow_log},
    {"slowlog-max-len", "128", slow_log},
    {"stream-node-max-bytes", "4096", tuning},
    {"stream-node-max-entries", "100", tuning},
    {"timeout", "0"},
    {"tracking-table-max-keys", "1000000", tuning},
    {"zset-max-listpack-entries", "128", tuning},
    {"zset-max-listpack-value", "64", tuning},
    {"zset-max-ziplist-entries", "128", tuning},
    {"zset-max-ziplist-value", "64", tuning},
};
static_assert(large_bytes_max == 167772160);
constexpr size_t setting_bytes_max = 64;

std::unexpected<Error> set_failed(std::string_view name, std::string_view why) {
  return refuse("ERR CONFIG SET failed (possibly related to argument '{}') - {}", name, why);
}

/// On the cluster's port each shard has an equal part of maxmemory, which it divides when it splits.
uint32_t shards_of(const Client& client) { return client.is_cluster ? root_groups : 1; }
uint32_t first_group_of(const Client& client) { return client.is_cluster ? first_slot_group : standalone_group; }

Task<Result<Settings>> replicated_settings(Client& client) {
  const uint32_t group = first_group_of(client);
  const Result<KeyGroups::Statistics> statistics = co_await client.server.groups.statistics(group);
  const auto before_splits = [](const Head& head) {
    Settings whole = head.settings;
    if (head.end_slot != 0) whole.bytes_max *= resp::slots / root_groups / (head.end_slot - head.first_slot);
    return whole;
  };
  if (statistics) co_return before_splits(statistics->head);
  if (const Machine* own = client.server.groups.replica(group)) co_return before_splits(own->head());
  co_return refusal_of(statistics.error(), false);
}

std::string value_of(const Setting& setting, const Client& client, const Settings& stored) {
  if (setting.name == "maxmemory") return std::to_string(stored.bytes_max * shards_of(client));
  if (setting.name == "maxmemory-policy") return std::string(eviction_policy_names[static_cast<size_t>(stored.policy)]);
  if (setting.name == "notify-keyspace-events") return format_events(stored.events);
  const auto changed = client.server.settings.find(setting.name);
  return std::string(changed == client.server.settings.end() ? setting.value : changed->second);
}

Task<Status> get(Request& request) {
  std::set<const Setting*> found;
  for (const BytesView pattern : request.rest())
    for (const Setting& setting : settings)
      if (pattern.size() <= setting_bytes_max && resp::matches(folded(pattern), setting.name)) found.insert(&setting);
  Settings stored;
  if (std::ranges::count(found, replicated, &Setting::kind) > 0) {
    CO_TRY(stored, co_await replicated_settings(request.client));
  }
  request.reply.map(found.size());
  for (const Setting* setting : found) {
    request.reply.bulk(setting->name);
    request.reply.bulk(value_of(*setting, request.client, stored));
  }
  co_return Status();
}

/// "100", "1k" for 1,000, "1kb" for 1,024.
std::optional<uint64_t> parse_bytes(BytesView text) {
  static const std::map<std::string, uint64_t> units{
      {"", 1},          {"b", 1},        {"k", 1000},     {"kb", 1 << 10},
      {"m", 1'000'000}, {"mb", 1 << 20}, {"gb", 1 << 30}, {"g", 1'000'000'000}};
  const size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
  const std::optional<int64_t> number = resp::parse_integer(text.substr(0, digits));
  const auto unit = units.find(folded(text.substr(digits)));
  if (!number || unit == units.end() || static_cast<uint64_t>(*number) > INT64_MAX / unit->second) return std::nullopt;
  return static_cast<uint64_t>(*number) * unit->second;
}

Status add_replicated(const Client& client, std::string_view name, BytesView value, proto::Configure& change) {
  if (name == "maxmemory") {
    const std::optional<uint64_t> bytes = parse_bytes(value);
    if (!bytes) return set_failed(name, "argument must be a memory value");
    change.set_bytes_max((*bytes + shards_of(client) - 1) / shards_of(client));
  } else if (name == "maxmemory-policy") {
    const auto policy = std::ranges::find(eviction_policy_names, folded(value));
    if (policy == eviction_policy_names.end())
      return set_failed(
          name, fmt::format("argument(s) must be one of the following: {}", fmt::join(eviction_policy_names, ", ")));
    change.set_policy(static_cast<uint32_t>(policy - eviction_policy_names.begin()));
  } else {
    const std::optional<uint32_t> events = parse_events(value);
    if (!events) return set_failed(name, "Invalid event class character. Use 'Ag$lshzxeKEtdn'.");
    if (client.is_cluster && *events != 0) return set_failed(name, "the sharded keyspace has no keyspace events");
    change.set_events(*events);
  }
  return {};
}

Status check_own(const Client& client, const Setting& setting, BytesView value) {
  if (setting.kind != slow_log) {
    if (setting.kind == tuning ? value.size() <= setting_bytes_max : value == setting.value) return {};
    return set_failed(setting.name, fmt::format("it is always '{}' here", setting.value));
  }
  TRY_STATUS(client.check_superuser("CONFIG SET of the slow log"));
  const std::optional<int64_t> number = resp::parse_integer(value);
  if (!number) return set_failed(setting.name, "argument couldn't be parsed into an integer");
  if (setting.name == "slowlog-max-len" && static_cast<uint64_t>(*number) > ClientActivity::slow_entries_max)
    return set_failed(setting.name, fmt::format("argument must be between 0 and {}", ClientActivity::slow_entries_max));
  return {};
}

Task<Status> set_replicated(Client& client, const proto::Configure& change) {
  CO_TRY(const Settings stored, co_await replicated_settings(client));
  // Clients set what they rely on, which needs no rights where it is so already.
  if (!client.check_superuser("") && configured(stored, change) == stored) co_return Status();
  CO_TRY_STATUS(client.check_superuser("CONFIG SET of eviction and events"));
  proto::Entry entry;
  *entry.mutable_configure() = change;
  for (uint32_t shard = 0; shard < (client.is_cluster ? client.server.groups.slot_groups() : 1); ++shard)
    if (const auto done = co_await client.server.groups.propose(first_group_of(client) + shard, entry); !done)
      co_return refusal_of(done.error(), true);
  co_return Status();
}

Task<Status> set(Request& request) {
  proto::Configure change;
  std::vector<BytesView> own;  // names and values
  while (request.left() > 0) {
    const std::string name = folded(request.next());
    const BytesView value = request.next();
    const Setting* setting = std::ranges::find(settings, name, &Setting::name);
    if (setting == std::end(settings))
      co_return refuse("ERR Unknown option or number of arguments for CONFIG SET - '{}'", name);
    CO_TRY_STATUS(setting->kind == replicated ? add_replicated(request.client, name, value, change)
                                              : check_own(request.client, *setting, value));
    if (setting->kind != replicated) own.insert(own.end(), {setting->name, value});
  }
  if (change.ByteSizeLong() > 0) CO_TRY_STATUS(co_await set_replicated(request.client, change));
  if (!own.empty()) CO_TRY_STATUS(co_await all_nodes::ask(request.client, all_nodes::Subject::set, own));
  co_return request.ok();
}

Task<Status> config(Request& request) {
  if (request.left() >= 2 && request.option("get")) co_return co_await get(request);
  if (request.left() >= 3 && request.left() % 2 == 1 && request.option("set")) {
    const Status done = co_await set(request);
    // Without values, one of which may be a password that is refused.
    co_return request.client.audit(fmt::format("CONFIG SET {:.100}", request.arguments[2]), done);
  }
  if (request.left() != 1 || !request.option("resetstat")) co_return unknown_subcommand(request.arguments);
  CO_TRY_STATUS(co_await all_nodes::ask(request.client, all_nodes::Subject::reset_counters));
  co_return request.ok();
}

}  // namespace

constexpr LocalCommand table[] = {{{"config", -2}, config}};

}  // namespace asterism::keys::local::configuration

namespace asterism::keys {

local::LocalCommands local::config_commands() { return configuration::table; }

Result<Bytes> all_nodes::set_own_setting(Question& question) {
  Server& server = question.server;
  while (question.left() >= 2) {
    const BytesView name = question.next(), value = question.next();
    server.settings[std::string(name)] = value;
    const int64_t number = resp::parse_integer(value).value_or(0);
    if (name == "slowlog-log-slower-than") server.activity.slower_than_us = number;
    if (name == "slowlog-max-len") server.activity.slow_entries = static_cast<size_t>(number);
  }
  return Bytes();
}

}  // namespace asterism::keys
