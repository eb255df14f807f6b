#include "services/keys/commands/table.h"

#include "engine/base/ascii.h"
#include "services/keys/commands/command_index.h"
#include "services/keys/commands/events.h"
#include "services/keys/commands/eviction.h"
#include "services/keys/commands/grants.h"
#include "services/keys/commands/replay.h"

namespace asterism::keys {

namespace {

constexpr uint64_t command_work = 5;

Status check_rights(Call& call) {
  const Command& command = call.command;
  const uint32_t database = call.caller.database;
  if (!call.caller.grants.empty()) [[unlikely]] {
    const std::vector<BytesView> names = command.keys_in(call.arguments);
    for (const BytesView name : names) TRY_STATUS(call.check_key(database, name));
    // A script without keys is checked by the commands that it calls.
    const bool is_script = command.has(flag::no_script) && command.keys.counted_at > 0;
    if (!names.empty() || (is_script && grants_some_key(call.caller.grants))) return {};
  }
  // Most writes tell something of what was there.
  TRY_STATUS(call.keys.check_readable(database));
  return command.has(flag::writes) ? call.keys.check_writable(database) : Status();
}

Status admit(Call& call) {
  const Command& command = call.command;
  const Caller& caller = call.caller;
  Keyspace& keys = call.keys;
  TRY_STATUS(command.check_arity(call.arguments));
  if (command.has(flag::reads | flag::writes)) TRY_STATUS(check_rights(call));
  if (command.has(flag::grows) && caller.lacks_disk)
    return fail(ErrorCode::no_space,
                "command not allowed while the disk is nearly full; delete keys or add disk space");
  if (command.has(flag::grows) && keys.head.settings.bytes_max != 0)
    TRY_STATUS(eviction::check_room(keys, call.arguments, caller.may_exceed_maxmemory));
  if (!caller.is_sharded()) return {};
  constexpr std::string_view of_all_slots[] = {"keys", "scan", "dbsize", "randomkey", "flushall", "flushdb"};
  if (caller.is_proxied && caller.is_in_script && std::ranges::count(of_all_slots, command.name) > 0)
    return refuse("ERR '{}' concerns all slots, and a script runs in one shard", command.name);
  for (const BytesView key : command.keys_in(call.arguments))
    if (const uint32_t slot = resp::slot_of(key); slot < caller.first_slot || slot >= caller.end_slot)
      return refuse("ERR Script attempted to access a non local key in a cluster node");
  return {};
}

}  // namespace

const std::vector<const Command*>& all_commands() {
  static const std::vector<const Command*> all = [] {
    std::vector<const Command*> commands;
    for (const Commands part :
         {bit_commands(),         channel_commands(),      database_commands(),    dump_commands(),
          function_commands(),    geo_commands(),          hash_commands(),        hyperloglog_commands(),
          key_commands(),         lcs_commands(),          list_commands(),        script_commands(),
          set_commands(),         sort_commands(),         sorted_set_commands(),  sorted_set_range_commands(),
          stream_commands(),      stream_group_commands(), stream_info_commands(), string_commands(),
          hash_expiry_commands(), json_read_commands(),    json_write_commands()})
      for (const Command& command : part) commands.push_back(&command);
    return commands;
  }();
  return all;
}

const Command* find_command(BytesView name) {
  static const auto by_name = [] {
    CommandIndex<Command> commands;
    for (const Command* command : all_commands()) commands.add(command->name, *command);
    return commands;
  }();
  return by_name.find(name);
}

std::string act_of(const Command& command, Arguments arguments, uint32_t database) {
  const auto number = [&](size_t place) {
    return place < arguments.size() ? to_integer(arguments[place]).value_or(-1) : -1;
  };
  if (command.name == "script") return arguments.size() > 1 && is_word(arguments[1], "flush") ? "SCRIPT FLUSH" : "";
  if (command.name == "function") {
    for (const std::string_view act : {"FUNCTION LOAD", "FUNCTION DELETE", "FUNCTION FLUSH", "FUNCTION RESTORE"})
      if (arguments.size() > 1 && is_word(arguments[1], folded(act.substr(act.find(' ') + 1)))) return std::string(act);
    return "";
  }
  if (command.name == "swapdb") return fmt::format("SWAPDB {} {}", number(1), number(2));
  return command.name == "flushdb" ? fmt::format("FLUSHDB {}", database) : "FLUSHALL";
}

static void note_act(const Command& command, Arguments arguments, const Status& done, Caller& caller) {
  constexpr size_t acts_max = 64;
  Bytes act = act_of(command, arguments, caller.database);
  if (act.empty() || caller.acts.size() == acts_max || !replay::records_acts(caller.level)) return;
  if (caller.is_sharded()) act += fmt::format(" IN SLOTS {}-{}", caller.first_slot, caller.end_slot - 1);
  if (!done) act += '\n' + done.error().message;
  if (std::ranges::count(caller.acts, act) == 0) caller.acts.push_back(std::move(act));
}

Status execute(const Command& command, Arguments arguments, Caller& caller, Keyspace& keys, resp::Reply& reply) {
  Budget& budget = keys.draft.budget;
  const Bytes* const outer_reply = budget.watch_reply(&reply.buffer());
  const size_t reply_start = reply.buffer().size();
  Call call(command, arguments, caller, keys, reply);
  Status done = admit(call);
  keys.is_read = (command.flags & (flag::reads | flag::writes | flag::logged)) == flag::reads;
  keys.is_use = !command.has(flag::peeks);
  if (done) done = command.run(call);
  if (keys.changes.size() > keys.named_changes) events::name(command, arguments, keys);
  if (command.has(flag::audited)) note_act(command, arguments, done, caller);
  if (!done && done.error().code == ErrorCode::invalid_argument) {
    reply.buffer().resize(reply_start);
    reply.error(done.error().message);
    done = {};
  }
  if (done) done = budget.spend(command_work + arguments.size());
  budget.watch_reply(outer_reply);
  return done;
}

}  // namespace asterism::keys
