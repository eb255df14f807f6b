// The commands about the server: INFO, CONFIG, COMMAND and WAIT.
#include "engine/base/ascii.h"
#include "engine/base/retry.h"
#include "services/keys/commands/table.h"
#include "services/keys/redis/local_commands.h"
#include "services/keys/resp/glob.h"

namespace asterism::keys::local::about_server {

namespace {

constexpr Duration info_limit = 1s;

/// The groups whose keys a client counts as this server's.
std::vector<uint32_t> groups_of(const Client& client) {
  return client.is_cluster ? own_slot_groups(client.server) : std::vector{standalone_group};
}

/// Empty while a group does not answer.
Task<std::string> keyspace_lines(Client& client) {
  std::array<Head::Database, databases> sums{};
  for (const uint32_t group : groups_of(client)) {
    if (client.server.groups.info(group) == nullptr) continue;
    const Result<Head> head =
        co_await client.server.groups.head(group, client.server.context.executor.now() + info_limit);
    if (!head) co_return "";
    for (uint32_t number = 0; number < databases; ++number) {
      sums[number].keys += head->databases[number].keys;
      sums[number].expiring += head->databases[number].expiring;
    }
  }
  std::string lines;
  for (uint32_t number = 0; number < databases; ++number)
    if (sums[number].keys > 0)
      lines += fmt::format("db{}:keys={},expires={},avg_ttl=0\r\n", number, sums[number].keys, sums[number].expiring);
  co_return lines;
}

/// Every node takes writes, so each calls itself a master. The lines behind that are our own.
Task<std::string> replication_lines(Client& client) {
  Server& server = client.server;
  std::string lines = "role:master\r\nconnected_slaves:0\r\n";
  const GroupInfo* group = server.groups.info(standalone_group);
  if (client.is_cluster || group == nullptr) co_return lines;
  const NodeInfo* primary = server.context.member.cluster.node(server.groups.primary(standalone_group));
  lines += fmt::format("replicas:{}\r\nprimary_node:{}\r\n", group->replicas.size(),
                       primary != nullptr ? primary->name : "");
  if (server.groups.replica(standalone_group) == nullptr) co_return lines;
  (void)co_await server.replicas.measure(standalone_group);
  const std::optional<Duration> staleness = server.replicas.staleness(standalone_group);
  co_return lines + fmt::format("replica_staleness_ms:{}\r\n", staleness ? *staleness / 1ms : -1);
}

/// Dashboards read the size of the data from `used_memory`. Here the data is on disk.
std::string memory_lines(const Server& server) {
  const uint64_t bytes = server.context.member.state().map().file_bytes();
  return fmt::format("used_memory:{}\r\nused_memory_human:{:.2f}M\r\nmaxmemory:0\r\nmaxmemory_policy:noeviction\r\n",
                     bytes, static_cast<double>(bytes) / (1 << 20));
}

Task<std::string> section_lines(Client& client, std::string_view section) {
  const Server& server = client.server;
  const Traffic& traffic = server.context.traffic;
  const int64_t uptime_s = (server.context.executor.now() - server.started_at) / 1s;
  if (section == "Server")
    co_return fmt::format(
        "redis_version:{}\r\nserver_name:asterism\r\nredis_mode:{}\r\nos:Linux\r\narch_bits:64\r\ntcp_port:{}\r\n"
        "uptime_in_seconds:{}\r\nuptime_in_days:{}\r\n",
        redis_version, client.is_cluster ? "cluster" : "standalone", client.link.stream().local_address().port,
        uptime_s, uptime_s / 86400);
  if (section == "Clients")
    co_return fmt::format("connected_clients:{}\r\nmaxclients:{}\r\nblocked_clients:{}\r\n", server.clients.size(),
                          Server::connections_max, server.blocked);
  if (section == "Memory") co_return memory_lines(server);
  if (section == "Persistence")
    co_return "loading:0\r\naof_enabled:1\r\nrdb_bgsave_in_progress:0\r\naof_rewrite_in_progress:0\r\n";
  if (section == "Stats")
    co_return fmt::format(
        "total_connections_received:{}\r\ntotal_commands_processed:{}\r\ntotal_net_input_bytes:{}\r\n"
        "total_net_output_bytes:{}\r\nevicted_keys:0\r\npubsub_channels:{}\r\npubsub_patterns:{}\r\n",
        server.accepted, server.commands, traffic.received_bytes, traffic.sent_bytes,
        server.subscribers.names(ChannelKind::plain).size(), server.subscribers.names(ChannelKind::pattern).size());
  if (section == "Cluster") co_return fmt::format("cluster_enabled:{:d}\r\n", client.is_cluster);
  co_return co_await (section == "Keyspace" ? keyspace_lines(client) : replication_lines(client));
}

Task<Status> info(Request& request) {
  std::set<std::string> wanted;
  for (const BytesView section : request.rest()) wanted.insert(folded(section));
  const bool wants_all =
      wanted.empty() || wanted.contains("all") || wanted.contains("default") || wanted.contains("everything");
  std::string text;
  for (const std::string_view section :
       {"Server", "Clients", "Memory", "Persistence", "Stats", "Replication", "Cluster", "Keyspace"}) {
    if (!wants_all && !wanted.contains(folded(section))) continue;
    const std::string lines = co_await section_lines(request.client, section);
    text += fmt::format("{}# {}\r\n{}", text.empty() ? "" : "\r\n", section, lines);
  }
  request.reply.verbatim(text);
  co_return Status();
}

Status role(Request& request) {
  request.reply.array(3);
  request.reply.bulk("master");
  request.reply.integer(0);
  request.reply.array(0);
  return {};
}

struct Setting {
  std::string_view name, value;
  /// It tunes what Redis keeps in memory and changes no result, so any value is taken.
  bool is_tuning = false;
};

constexpr Setting settings[] = {
    {"appendfsync", "always"},
    {"appendonly", "yes"},
    {"cluster-require-full-coverage", "no"},
    {"databases", "16"},
    {"hash-max-listpack-entries", "128", true},
    {"hash-max-listpack-value", "64", true},
    {"hash-max-ziplist-entries", "128", true},
    {"hash-max-ziplist-value", "64", true},
    {"lazyfree-lazy-user-del", "yes", true},
    {"list-compress-depth", "0", true},
    {"list-max-listpack-size", "-2", true},
    {"list-max-ziplist-size", "-2", true},
    {"maxclients", "10000"},
    {"maxmemory", "0"},
    {"maxmemory-policy", "noeviction"},
    {"notify-keyspace-events", ""},
    {"proto-max-bulk-len", "14680064"},
    {"save", ""},
    {"set-max-intset-entries", "512", true},
    {"stream-node-max-bytes", "4096", true},
    {"stream-node-max-entries", "100", true},
    {"timeout", "0"},
    {"zset-max-listpack-entries", "128", true},
    {"zset-max-listpack-value", "64", true},
    {"zset-max-ziplist-entries", "128", true},
    {"zset-max-ziplist-value", "64", true},
};
static_assert(request_bytes_max == 14680064);
constexpr size_t setting_bytes_max = 64;

Status get_settings(Request& request) {
  std::map<std::string_view, std::string_view> found;
  for (const BytesView pattern : request.rest())
    for (const Setting& setting : settings) {
      if (pattern.size() > setting_bytes_max || !resp::matches(folded(pattern), setting.name)) continue;
      const auto changed = request.server.settings.find(setting.name);
      found[setting.name] = changed == request.server.settings.end() ? setting.value : changed->second;
    }
  request.reply.map(found.size());
  for (const auto& [name, value] : found) {
    request.reply.bulk(name);
    request.reply.bulk(value);
  }
  return {};
}

Status set_settings(Request& request) {
  while (request.left() > 0) {
    const std::string name = folded(request.next());
    const BytesView value = request.next();
    const Setting* setting = std::ranges::find(settings, name, &Setting::name);
    if (setting == std::end(settings))
      return refuse("ERR Unknown option or number of arguments for CONFIG SET - '{}'", name);
    if (setting->is_tuning ? value.size() > setting_bytes_max : value != setting->value)
      return refuse("ERR CONFIG SET failed (possibly related to argument '{}') - it is always '{}' here", name,
                    setting->value);
    request.server.settings[setting->name] = value;
  }
  return request.ok();
}

Status config(Request& request) {
  if (request.left() >= 2 && request.option("get")) return get_settings(request);
  if (request.left() >= 3 && request.left() % 2 == 1 && request.option("set"))
    return request.client.audit(fmt::format("CONFIG SET {:.100}", request.arguments[2]), set_settings(request));
  if (request.left() != 1 || !request.option("resetstat")) return unknown_subcommand(request.arguments);
  request.server.commands = 0;
  return request.ok();
}

/// There are no functions, so there are none to list or flush.
Status function(Request& request) {
  if (request.option("flush")) return request.ok();
  if (!request.option("list")) return refuse("ERR functions are not supported; use EVAL");
  request.reply.array(0);
  return {};
}

std::map<std::string_view, const Command*> known_commands() {
  std::map<std::string_view, const Command*> known;
  for (const auto& [name, each] : all()) known[name] = &each->command;
  for (const Command* each : all_commands()) known[each->name] = each;
  return known;
}

void describe(resp::Reply& reply, const Command& command) {
  std::vector<BytesView> flags;
  if (command.has(flag::writes)) flags.emplace_back("write");
  if (command.has(flag::reads) && !command.has(flag::logged)) flags.emplace_back("readonly");
  if (command.has(flag::grows)) flags.emplace_back("denyoom");
  if (command.has(flag::no_script) || command.run == nullptr) flags.emplace_back("noscript");
  if (command.has(flag::blocks)) flags.emplace_back("blocking");
  if (command.name.ends_with("subscribe") || command.name.ends_with("publish")) flags.emplace_back("pubsub");
  if (command.keys.counted_at > 0 || !command.keys.behind.empty()) flags.emplace_back("movablekeys");
  constexpr size_t empty_lists = 4;  // categories, tips, specifications of keys, subcommands
  reply.array(6 + empty_lists);
  reply.bulk(command.name);
  reply.integer(command.arity);
  reply.set(flags.size());
  for (const BytesView each : flags) reply.status(each);
  for (const int place : {command.keys.first, command.keys.last, command.keys.step}) reply.integer(place);
  for (size_t i = 0; i < empty_lists; ++i) reply.array(0);
}

Status keys_of_command(Request& request, const std::map<std::string_view, const Command*>& known) {
  const Arguments arguments = request.rest();
  const auto command = known.find(folded(arguments[0]));
  if (command == known.end()) return refuse("ERR Invalid command specified");
  if (!command->second->check_arity(arguments)) return refuse("ERR Invalid number of arguments specified for command");
  const std::vector<BytesView> keys = command->second->keys_in(arguments);
  if (keys.empty() && command->second->keys.counted_at == 0) return refuse("ERR The command has no key arguments");
  request.reply.array(keys.size());
  for (const BytesView key : keys) request.reply.bulk(key);
  return {};
}

Status command(Request& request) {
  constexpr size_t described_max = 1000;
  const auto known = known_commands();
  resp::Reply& reply = request.reply;
  if (request.left() > 1 && request.option("getkeys")) return keys_of_command(request, known);
  if (request.left() == 0 || (request.left() == 1 && request.option("info"))) {
    reply.array(known.size());
    for (const auto& [name, each] : known) describe(reply, *each);
  } else if (request.left() <= described_max && request.option("info")) {
    reply.array(request.left());
    for (const BytesView name : request.rest())
      known.contains(folded(name)) ? describe(reply, *known.at(folded(name))) : reply.null();
  } else if (request.left() == 1 && request.option("count")) {
    reply.count(known.size());
  } else if (request.left() == 1 && request.option("list")) {
    reply.array(known.size());
    for (const auto& [name, each] : known) reply.bulk(name);
  } else {
    return unknown_subcommand(request.arguments);
  }
  return {};
}

/// The fewest replicas beside the primary that have the client's last write in any group.
Task<uint64_t> count_replicas(Client& client) {
  std::map<uint32_t, uint64_t> written = client.written;
  if (written.empty()) written[client.is_cluster ? group_of_slot(0) : standalone_group] = 0;
  uint64_t fewest = UINT64_MAX;
  for (const auto& [group, version] : written) {
    const auto applied = co_await client.server.replicas.versions(group);
    auto copies =
        static_cast<uint64_t>(std::ranges::count_if(applied, [&](const auto& each) { return each.second >= version; }));
    // A majority had the write on disk when it was acknowledged, although not all may have applied it yet.
    if (const GroupInfo* info = client.server.groups.info(group); info != nullptr && version > 0)
      copies = std::max<uint64_t>(copies, info->replicas.size() / 2 + 1);
    fewest = std::min(fewest, std::max<uint64_t>(copies, 1) - 1);
  }
  co_return fewest;
}

Task<Status> wait(Request& request) {
  constexpr Duration first_pause = 2ms, pause_max = 200ms;
  CO_TRY(const int64_t wanted, request.integer());
  CO_TRY(const uint64_t timeout_ms, request.at_least(0, "ERR timeout is negative or not an integer"));
  Client& client = request.client;
  const auto has_time = [&] {
    return timeout_ms == 0 ||
           std::cmp_less((request.server.context.executor.now() - client.active_at) / 1ms, timeout_ms);
  };
  uint64_t replicas = co_await count_replicas(client);
  Backoff pauses(first_pause, pause_max);
  while (std::cmp_less(replicas, wanted) && has_time() && !client.link.has_ended()) {
    co_await sleep_for(pauses.next());
    replicas = co_await count_replicas(client);
  }
  request.reply.count(replicas);
  co_return Status();
}

}  // namespace

constexpr LocalCommand table[] = {
    {{"info", -1}, info},
    {{"role", 1}, at_once<role>},
    {{"config", -2}, at_once<config>},
    {{"function", -2}, at_once<function>},
    {{"command", -1}, at_once<command>},
    {{"wait", 3, flag::blocks | no_transaction}, wait},
};

}  // namespace asterism::keys::local::about_server

asterism::keys::local::LocalCommands asterism::keys::local::server_commands() { return about_server::table; }
