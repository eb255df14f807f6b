// The library `redis`.
#include <charconv>

#include "services/keys/script/conversions.h"
#include "services/keys/script/libraries.h"
#include "services/keys/script/session.h"

namespace asterism::keys::script {

namespace {

constexpr uint64_t command_instructions = 100;
constexpr int log_level_max = 3;
constexpr int all_replication_flags = 3;

[[noreturn]] void raise_error_table(lua_State* lua, BytesView text) {
  push_error_table(lua, text);
  lua_error(lua);
  std::unreachable();
}

/// With 17 digits, where Lua's own conversion keeps 14.
void replace_number_by_text(lua_State* lua, int index) {
  char text[32];
  const double number = lua_tonumber(lua, index);
  const char* end = std::to_chars(text, std::end(text), number, std::chars_format::general, 17).ptr;
  push_bytes(lua, BytesView(text, end));
  lua_replace(lua, index);
}

/// Sets the session's command to the arguments. Returns the error's text, which is empty if they are valid.
BytesView collect_command(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count == 0) return "ERR Please specify at least one argument for this redis lib call";
  session().command.clear();
  size_t bytes = 0;
  for (int index = 1; index <= count; ++index) {
    if (!lua_isstring(lua, index)) return "ERR Lua redis lib command arguments must be strings or integers";
    if (lua_type(lua, index) == LUA_TNUMBER) replace_number_by_text(lua, index);
    const BytesView argument = to_bytes(lua, index);
    session().command.push_back(argument);
    charge_bytes(argument.size());
    bytes += argument.size();
  }
  if (bytes > memory_bytes_max) stop_at_memory_limit();
  return {};
}

/// Runs the session's command and keeps its reply. It calls nothing that jumps, so its locals may have destructors.
Status execute_command(Session& running) {
  running.text.clear();
  resp::Reply reply(running.text, running.protocol);
  current_session = nullptr;
  const Status called = running.run->call(running.command, reply);
  current_session = &running;
  TRY_STATUS(called);
  if (running.text.size() > memory_bytes_max)
    return fail(ErrorCode::too_large, "a reply to the script exceeds its {} MiB of memory", memory_bytes_max >> 20);
  BytesView written = running.text;
  TRY(auto value, resp::take_value(written));
  if (!value) return fail(ErrorCode::internal, "a command of the script wrote no complete reply");
  running.command_reply = std::move(*value);
  return {};
}

/// Pushes the reply, and returns false if it is an error.
bool push_reply_of_command(lua_State* lua) {
  const BytesView refusal = collect_command(lua);
  if (!refusal.empty()) {
    push_error_table(lua, refusal);
    return false;
  }
  charge(command_instructions);
  Session& running = session();
  running.outcome = execute_command(running);
  if (!session().outcome) stop_session();
  lua_settop(lua, 0);
  push_reply(lua, session().command_reply);
  return session().command_reply.type != resp::Value::Type::error;
}

int redis_call(lua_State* lua) { return push_reply_of_command(lua) ? 1 : lua_error(lua); }

int redis_pcall(lua_State* lua) {
  push_reply_of_command(lua);
  return 1;
}

/// If there is not exactly one string, pushes the error, which the caller returns.
bool has_one_string(lua_State* lua) {
  if (lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING) return true;
  push_error_table(lua, "ERR wrong number or type of arguments");
  return false;
}

int redis_error_reply(lua_State* lua) {
  if (!has_one_string(lua)) return 1;
  const BytesView text = before_zero(to_bytes(lua, 1));
  push_error_table(lua, text.starts_with('-') ? text.substr(1) : text);
  return 1;
}

int redis_status_reply(lua_State* lua) {
  if (!has_one_string(lua)) return 1;
  lua_createtable(lua, 0, 1);
  lua_pushvalue(lua, 1);
  lua_setfield(lua, -2, "ok");
  return 1;
}

int redis_sha1hex(lua_State* lua) {
  if (lua_gettop(lua) != 1) raise_error_table(lua, "ERR wrong number of arguments");
  const BytesView bytes = to_bytes(lua, 1);
  charge(command_instructions + bytes.size() / 2);
  session().text = name_of(bytes);
  push_bytes(lua, session().text);
  return 1;
}

/// Drops the message.
int redis_log(lua_State* lua) {
  if (lua_gettop(lua) < 2) raise_error_table(lua, "ERR redis.log() requires two arguments or more.");
  if (!lua_isnumber(lua, 1)) raise_error_table(lua, "ERR First argument must be a number (log level).");
  const int64_t level = to_int64(lua_tonumber(lua, 1));
  if (level < 0 || level > log_level_max) raise_error_table(lua, "ERR Invalid debug level.");
  return 0;
}

int redis_setresp(lua_State* lua) {
  if (lua_gettop(lua) != 1) raise_error_table(lua, "ERR redis.setresp() requires one argument.");
  const int64_t version = to_int64(lua_tonumber(lua, 1));
  if (version != 2 && version != 3) raise_error_table(lua, "ERR RESP version must be 2 or 3.");
  session().protocol = static_cast<resp::Protocol>(version);
  return 0;
}

/// Has no effect: every replica runs every command.
int redis_set_repl(lua_State* lua) {
  if (lua_gettop(lua) != 1) raise_error_table(lua, "ERR redis.set_repl() requires two arguments.");
  const int64_t flags = to_int64(lua_tonumber(lua, 1));
  if (flags < 0 || flags > all_replication_flags)
    raise_error_table(lua, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
  return 0;
}

template <bool answer>
int return_boolean(lua_State* lua) {
  lua_pushboolean(lua, answer);
  return 1;
}

int return_nothing(lua_State*) { return 0; }

}  // namespace

void add_redis(lua_State* lua) {
  set_functions(lua, {{"call", redis_call},
                      {"pcall", redis_pcall},
                      {"error_reply", redis_error_reply},
                      {"status_reply", redis_status_reply},
                      {"sha1hex", redis_sha1hex},
                      {"log", redis_log},
                      {"setresp", redis_setresp},
                      {"set_repl", redis_set_repl},
                      {"replicate_commands", return_boolean<true>},
                      {"breakpoint", return_boolean<false>},
                      {"debug", return_nothing}});
  static constexpr std::pair<const char*, int> constants[] = {{"LOG_DEBUG", 0},
                                                              {"LOG_VERBOSE", 1},
                                                              {"LOG_NOTICE", 2},
                                                              {"LOG_WARNING", log_level_max},
                                                              {"REPL_NONE", 0},
                                                              {"REPL_AOF", 1},
                                                              {"REPL_SLAVE", 2},
                                                              {"REPL_REPLICA", 2},
                                                              {"REPL_ALL", all_replication_flags},
                                                              {"REDIS_VERSION_NUM", 0x07000f}};
  for (const auto& [name, number] : constants) {
    lua_pushinteger(lua, number);
    lua_setfield(lua, -2, name);
  }
  lua_pushliteral(lua, "7.0.15");
  lua_setfield(lua, -2, "REDIS_VERSION");
}

}  // namespace asterism::keys::script
