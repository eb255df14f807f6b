// EVAL and SCRIPT. A script is a string in the database of scripts, under its name.
#include "services/keys/commands/scripts.h"

#include "engine/base/ascii.h"
#include "services/keys/commands/eviction.h"
#include "services/keys/commands/grants.h"
#include "services/keys/commands/replay.h"
#include "services/keys/commands/table.h"
#include "services/keys/script/shebang.h"

namespace asterism::keys::scripts {

namespace {

/// Of scripts that only EVAL has brought, so that a program that makes one for each call does not fill the disk.
constexpr uint64_t evaluated_lifetime_ms = 24 * 3600 * 1000;
constexpr BytesView out_of_memory = "OOM command not allowed when used memory > 'maxmemory'.";

/// Its first byte says whether the script declares that it does not write.
Result<Key> keep(Call& call, BytesView source, uint64_t expiry_ms) {
  TRY(Key key, call.keys.open(scripts_database, script::name_of(source)));
  TRY(const Bytes known, key.read(1));
  if (key.exists() && known != source) return refuse("ERR another script has the same SHA-1");
  if (key.exists() && (expiry_ms != 0 || key.expiry_ms == 0)) return key;
  TRY(const script::Flags flags, script::check(source));
  TRY_STATUS(key.assign(Bytes(1, flags.no_writes).append(source)));
  key.expiry_ms = expiry_ms;
  TRY_STATUS(key.save());
  return key;
}

/// As in Redis, a script is not stopped for maxmemory once it has written, and it can catch the error before that.
Status execute_for_script(const Command& command, Arguments arguments, Caller& caller, Keyspace& keys,
                          resp::Reply& reply) {
  if (!replay::admits_whole_scripts(caller.level)) return execute(command, arguments, caller, keys, reply);
  if (command.has(flag::grows) && !caller.may_exceed_maxmemory) {
    TRY(const bool is_full, eviction::is_full(keys));
    if (is_full) {
      reply.error(out_of_memory);
      return {};
    }
  }
  caller.may_exceed_maxmemory |= command.has(flag::writes);
  return execute(command, arguments, caller, keys, reply);
}

/// A script that declares flags and may write is refused as a whole, unless one of them is allow-oom.
Status admit_by_flags(Call& call, const LuaCall& lua) {
  const bool may_write = lua.access == LuaCall::Access::write;
  if (!replay::admits_whole_scripts(call.caller.level) || !lua.flags.is_declared || !may_write) return {};
  TRY(const bool is_refused, lua.flags.allow_oom ? false : eviction::is_full(call.keys));
  if (is_refused) return refuse("{}", out_of_memory);
  call.caller.may_exceed_maxmemory = true;
  return {};
}

Status run_for_script(Arguments arguments, Caller& caller, Keyspace& keys, LuaCall::Access access, resp::Reply& reply) {
  const Command* command = replay::find_command(arguments[0], caller.level);
  if (access == LuaCall::Access::none)
    reply.error("ERR Redis commands are not allowed while a library is loaded");
  else if (command == nullptr && is_word(arguments[0], "info") && replay::has_info_in_scripts(caller.level))
    reply.verbatim(fmt::format("# Server\r\nredis_version:{}\r\n\r\n# Replication\r\nrole:master\r\n", redis_version));
  else if (command == nullptr)
    reply.error("ERR Unknown Redis command called from script");
  else if (!command->check_arity(arguments))
    reply.error("ERR Wrong number of args calling Redis command from script");
  else if (command->has(flag::no_script))
    reply.error("ERR This Redis command is not allowed from script");
  else if (access == LuaCall::Access::read && command->has(flag::writes | flag::logged))
    reply.error("ERR Write commands are not allowed from read-only scripts.");
  else
    return execute_for_script(*command, arguments, caller, keys, reply);
  return {};
}

Status run(Call& call, Key& stored) {
  TRY(const Arguments keys, take_script_keys(call));
  // Also where the script is compiled already, since the read costs the same on all replicas only then.
  TRY(const Bytes value, stored.read());
  const bool may_write = call.command.has(flag::logged) && value[0] == 0;
  BytesView source = BytesView(value).substr(1);
  TRY(const script::Flags flags, script::take_shebang(source));
  return run_lua(call,
                 {.name = stored.name(),
                  .source = [&] { return value.substr(1); },
                  .keys = keys,
                  .arguments = call.rest(),
                  .access = may_write ? LuaCall::Access::write : LuaCall::Access::read,
                  .flags = flags},
                 call.reply);
}

Status eval(Call& call) {
  TRY(Key stored, keep(call, call.next(), call.keys.now_ms + evaluated_lifetime_ms));
  return run(call, stored);
}

Result<Key> find(Call& call, BytesView name) {
  constexpr size_t longer_than_a_name = 41;
  return call.keys.open(scripts_database, folded(name.substr(0, longer_than_a_name)));
}

Status evalsha(Call& call) {
  TRY(Key stored, find(call, call.next()));
  if (!stored.exists()) return refuse("NOSCRIPT No matching script. Please use EVAL.");
  return run(call, stored);
}

Status manage(Call& call) {
  if (call.left() == 2 && call.option("load")) {
    if (!grants_some_key(call.caller.grants)) TRY_STATUS(call.keys.check_readable(call.caller.database));
    TRY(const Key stored, keep(call, call.next(), 0));
    return call.answer_bulk(stored.name());
  }
  if (call.left() >= 2 && call.option("exists")) {
    call.reply.array(call.left());
    for (const BytesView name : call.rest()) {
      TRY(const Key stored, find(call, name));
      call.reply.integer(stored.exists());
    }
    return {};
  }
  if (call.option("flush")) {
    if (!call.option("async")) call.option("sync");
    if (call.left() > 0) return refuse("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    TRY_STATUS(call.keys.check_writable(call.caller.database));
    TRY_STATUS(call.keys.flush(scripts_database));
    return call.ok();
  }
  if (call.option("kill")) return refuse("NOTBUSY No scripts in execution right now.");
  return unknown_subcommand(call.arguments);
}

constexpr uint32_t reading = flag::reads | flag::no_script, writing = reading | flag::logged;

}  // namespace

constexpr Command table[] = {
    {"eval", -3, writing, {.counted_at = 2}, eval},
    {"evalsha", -3, writing, {.counted_at = 2}, evalsha},
    {"eval_ro", -3, reading, {.counted_at = 2}, eval},
    {"evalsha_ro", -3, reading, {.counted_at = 2}, evalsha},
    {"script", -2, flag::logged | flag::no_script | flag::audited, no_key, manage},
};

}  // namespace asterism::keys::scripts

namespace asterism::keys {

Commands script_commands() { return scripts::table; }

Result<Arguments> take_script_keys(Call& call) {
  TRY(const int64_t count, call.integer());
  if (count < 0) return refuse("ERR Number of keys can't be negative");
  if (std::cmp_greater(count, call.left())) return refuse("ERR Number of keys can't be greater than number of args");
  return call.take(static_cast<size_t>(count));
}

Status run_lua(Call& call, const LuaCall& lua, resp::Reply& reply) {
  TRY_STATUS(scripts::admit_by_flags(call, lua));
  Caller& caller = call.caller;
  const uint32_t database = caller.database;
  const bool may_block = std::exchange(caller.may_block, false);
  caller.is_in_script = true;
  const auto run_command = [&](Arguments command, resp::Reply& out) {
    return scripts::run_for_script(command, caller, call.keys, lua.access, out);
  };
  const script::Run script{.name = lua.name,
                           .source = lua.source,
                           .keys = lua.keys,
                           .arguments = lua.arguments,
                           .call = std::ref(run_command),
                           .instructions = call.budget().instructions,
                           .seed = call.random(UINT64_MAX)};
  const Status ran = script::run(script, reply);
  caller.database = database;
  caller.may_block = may_block;
  caller.is_in_script = false;
  caller.may_exceed_maxmemory = false;
  return ran;
}

}  // namespace asterism::keys
