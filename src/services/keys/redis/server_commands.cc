// COMMAND, WAIT, and the way of FUNCTION.
#include "engine/base/ascii.h"
#include "engine/base/retry.h"
#include "services/keys/commands/table.h"
#include "services/keys/redis/local_commands.h"

namespace asterism::keys::local::about_server {

namespace {

Task<Status> function(Request& request) {
  if (request.client.is_cluster) co_return co_await run_in_all_slots(request, *find_command("function"));
  CO_TRY(const Bytes reply, co_await request.client.run_one(standalone_group, request.arguments, true));
  request.reply.buffer() += reply;
  co_return Status();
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
  if (written.empty()) written[client.is_cluster ? first_slot_group : standalone_group] = 0;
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
    {{"function", -2}, function},
    {{"command", -1, on_sentinel}, at_once<command>},
    {{"wait", 3, flag::blocks | no_transaction}, wait},
};

}  // namespace asterism::keys::local::about_server

asterism::keys::local::LocalCommands asterism::keys::local::server_commands() { return about_server::table; }
