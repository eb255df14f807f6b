// FUNCTION and FCALL. The database of functions has a string for each library, under l and its name, and one for each
// function, under f and its name in lower case, which names its library. A call runs the library's code anew and then
// the function, so that a replica that has started later gets the same result.
#include "services/keys/commands/functions.h"

#include "engine/base/ascii.h"
#include "engine/base/digest.h"
#include "services/keys/commands/scripts.h"
#include "services/keys/commands/table.h"
#include "services/keys/rdb/rdb_input.h"
#include "services/keys/rdb/rdb_output.h"
#include "services/keys/resp/request.h"
#include "services/keys/resp/value.h"

namespace asterism::keys::functions {

namespace {

constexpr uint64_t code_bytes_max = 4 << 20;

/// Stands on the first line of a library's code. The last of ARGV names the function; without one the script answers
/// with what the code has registered.
constexpr BytesView prologue =
    "local wanted, registered, callbacks = table.remove(ARGV), {}, {} "
    "local function check(is_right, text) if not is_right then error({err = 'ERR ' .. text}) end end "
    "local function register(...) "
    "  check(registered, 'redis.register_function can only be called on FUNCTION LOAD command') "
    "  local count, given = select('#', ...), ... "
    "  check(count == 1 or count == 2, 'wrong number of arguments to redis.register_function') "
    "  if count == 2 then given = {function_name = given, callback = select(2, ...)} end "
    "  check(type(given) == 'table', 'calling redis.register_function with a single argument is only applicable to "
    "Lua table (representing named arguments).') "
    "  for key in pairs(given) do check(key == 'function_name' or key == 'callback' or key == 'description' or "
    "    key == 'flags', 'unknown argument given to redis.register_function') end "
    "  check(type(given.function_name) == 'string', 'function_name argument given to redis.register_function must be "
    "a string') "
    "  check(type(given.callback) == 'function', 'callback argument given to redis.register_function must be a "
    "function') "
    "  check(type(given.description or '') == 'string', 'description argument given to redis.register_function must "
    "be a string') "
    "  check(type(given.flags or {}) == 'table', 'flags argument to redis.register_function must be a table "
    "representing function flags') "
    "  callbacks[given.function_name] = given.callback "
    "  registered[#registered + 1] = {given.function_name, given.description or '', given.flags or {}} "
    "end "
    "local redis = setmetatable({register_function = register}, {__index = redis}) "
    "local function library() local wanted, registered, callbacks, check, register ";
constexpr BytesView epilogue =
    "\nend library() if wanted == '' then return registered end "
    "registered = nil return callbacks[wanted](KEYS, ARGV)";

constexpr BytesView known_flags[] = {"no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"};

bool is_name(BytesView name) {
  const auto is_allowed = [](char c) { return c == '_' || is_digit(c) || (to_lower(c) >= 'a' && to_lower(c) <= 'z'); };
  return !name.empty() && name.size() <= 1024 && std::ranges::all_of(name, is_allowed);
}

Bytes source_of(BytesView code) { return Bytes(prologue).append(code.substr(code.find('\n'))).append(epilogue); }

/// From the line "#!lua name=NAME".
Result<Bytes> name_in(BytesView code) {
  constexpr BytesView label = "name=";
  if (!code.starts_with("#!")) return refuse("ERR Missing library metadata");
  const auto words = code.contains('\n') ? resp::split_line(code.substr(0, code.find('\n'))) : std::nullopt;
  if (!words) return refuse("ERR Invalid library metadata");
  std::optional<Bytes> name;
  for (const Bytes& word : std::span(*words).subspan(1)) {
    if (!word.starts_with(label)) return refuse("ERR Invalid metadata value given: {}", word);
    if (name) return refuse("ERR Invalid metadata value, name argument was given multiple times");
    name = word.substr(label.size());
  }
  if (!name) return refuse("ERR Library name was not given");
  if (!is_name(*name))
    return refuse(
        "ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character "
        "long");
  if (!is_word(words->front(), "#!lua")) return refuse("ERR Engine '{}' not found", words->front().substr(2));
  return *name;
}

Status add_function(proto::Library& library, const resp::Value& registered) {
  if (registered.elements.size() != 3 || !is_name(registered.elements[0].text))
    return refuse(
        "ERR Function names can only contain letters, numbers, or underscores(_) and must be at least one character "
        "long");
  proto::Function& function = *library.add_functions();
  function.set_name(registered.elements[0].text);
  function.set_description(registered.elements[1].text);
  for (const resp::Value& flag : registered.elements[2].elements) {
    if (std::ranges::count(known_flags, flag.text) == 0) return refuse("ERR unknown flag given");
    function.add_flags(flag.text);
  }
  return {};
}

/// Runs the code, and changes nothing.
Result<proto::Library> compile(Call& call, BytesView code) {
  if (code.size() > code_bytes_max) return refuse("ERR a library has at most {} MiB", code_bytes_max >> 20);
  proto::Library library;
  TRY(*library.mutable_name(), name_in(code));
  library.set_code(Bytes(code));
  library.set_digest(to_hex(sha256(code)));
  Bytes bytes;
  resp::Reply reply(bytes, resp::Protocol::resp2);
  const BytesView no_function[] = {""};
  TRY_STATUS(call.budget().spend(1000 + code.size()));
  TRY_STATUS(run_lua(
      call, {.name = library.digest(), .source = [&] { return source_of(code); }, .arguments = no_function}, reply));
  BytesView rest = bytes;
  TRY(const std::optional<resp::Value> registered, resp::take_value(rest));
  if (registered && registered->type == resp::Value::Type::error) return refuse("{}", registered->text);
  if (!registered || registered->elements.empty()) return refuse("ERR No functions registered");
  std::set<std::string> names;
  for (const resp::Value& each : registered->elements) {
    TRY_STATUS(add_function(library, each));
    if (!names.insert(folded(each.elements[0].text)).second)
      return refuse("ERR Function already exists in the library");
  }
  return library;
}

Result<Key> open_library(Keyspace& keys, BytesView name) {
  return keys.open(functions_database, 'l' + Bytes(name.substr(0, 1025)));
}
Result<Key> open_function(Keyspace& keys, BytesView name) {
  return keys.open(functions_database, 'f' + folded(name.substr(0, 1025)));
}

Result<std::optional<proto::Library>> find_library(Keyspace& keys, BytesView name) {
  TRY(Key key, open_library(keys, name));
  if (!key.exists()) return std::nullopt;
  TRY(const Bytes stored, key.read());
  if (proto::Library library; library.ParseFromString(stored)) return library;
  return fail(ErrorCode::corrupt, "the library {} is malformed", name);
}

/// In the order of their names.
Result<std::vector<proto::Library>> all_libraries(Keyspace& keys) {
  std::set<Bytes> names;
  TRY_STATUS(keys.scan(functions_database, 0, [&](const Keyspace::Listed& key) {
    if (key.name.starts_with('l')) names.emplace(key.name.substr(1));
    return true;
  }));
  std::vector<proto::Library> libraries;
  for (const Bytes& name : names) {
    TRY(std::optional<proto::Library> library, find_library(keys, name));
    TRY_STATUS(keys.draft.budget.hold(library->code().size()));
    libraries.push_back(std::move(*library));
  }
  return libraries;
}

/// Whether it has existed.
Result<bool> remove_library(Keyspace& keys, BytesView name) {
  TRY(const std::optional<proto::Library> library, find_library(keys, name));
  if (!library) return false;
  for (const proto::Function& function : library->functions()) {
    TRY(Key key, open_function(keys, function.name()));
    TRY_STATUS(key.remove());
  }
  TRY(Key key, open_library(keys, name));
  TRY_STATUS(key.remove());
  return true;
}

/// An error reply comes before any change.
Status store_library(Keyspace& keys, const proto::Library& library, bool replaces) {
  TRY(const Key old, open_library(keys, library.name()));
  if (old.exists() && !replaces) return refuse("ERR Library '{}' already exists", library.name());
  for (const proto::Function& function : library.functions()) {
    TRY(Key key, open_function(keys, function.name()));
    TRY(const Bytes owner, key.read());
    if (key.exists() && owner != library.name()) return refuse("ERR Function {} already exists", function.name());
  }
  TRY_STATUS(remove_library(keys, library.name()));
  for (const proto::Function& function : library.functions()) {
    TRY(Key key, open_function(keys, function.name()));
    TRY_STATUS(key.assign(library.name()));
    TRY_STATUS(key.save());
  }
  TRY(Key key, open_library(keys, library.name()));
  TRY_STATUS(key.assign(library.SerializeAsString()));
  return key.save();
}

/// A function runs with the rights of whoever calls it, in any database.
Status check_may_change(const Keyspace& keys) {
  for (uint32_t database = 0; database < databases; ++database) TRY_STATUS(keys.check_writable(database));
  return {};
}

Status load(Call& call) {
  const bool replaces = call.left() > 1 && call.option("replace");
  if (call.left() > 1) return refuse("ERR Unknown option given: {}", call.next());
  TRY_STATUS(check_may_change(call.keys));
  TRY(const proto::Library library, compile(call, call.next()));
  TRY_STATUS(store_library(call.keys, library, replaces));
  return call.answer_bulk(library.name());
}

Status remove(Call& call) {
  TRY_STATUS(check_may_change(call.keys));
  TRY(const bool has_existed, remove_library(call.keys, call.next()));
  return has_existed ? call.ok() : refuse("ERR Library not found");
}

Status flush(Call& call) {
  if (!call.option("async")) call.option("sync");
  if (call.left() > 0) return refuse("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  // Clients with fewer rights flush at their start, where there is nothing.
  if (call.keys.head.databases[functions_database].keys > 0) TRY_STATUS(check_may_change(call.keys));
  TRY_STATUS(call.keys.flush(functions_database));
  return call.ok();
}

void describe(resp::Reply& reply, const proto::Library& library, bool with_code) {
  reply.map(with_code ? 4 : 3);
  for (const BytesView text : {BytesView("library_name"), BytesView(library.name())}) reply.bulk(text);
  for (const BytesView text : {"engine", "LUA", "functions"}) reply.bulk(text);
  reply.array(static_cast<uint64_t>(library.functions_size()));
  for (const proto::Function& function : library.functions()) {
    reply.map(3);
    reply.bulk("name");
    reply.bulk(function.name());
    reply.bulk("description");
    function.description().empty() ? reply.null() : reply.bulk(function.description());
    reply.bulk("flags");
    reply.set(static_cast<uint64_t>(function.flags_size()));
    for (const Bytes& each : function.flags()) reply.status(each);
  }
  if (!with_code) return;
  reply.bulk("library_code");
  reply.bulk(library.code());
}

Status list(Call& call) {
  bool with_code = false;
  std::optional<BytesView> pattern;
  while (call.left() > 0) {
    if (!with_code && call.flags({{"withcode", with_code}})) continue;
    if (pattern || !call.option("libraryname")) return refuse("ERR Unknown argument {}", call.next());
    if (call.left() == 0) return refuse("ERR library name argument was not given");
    pattern = call.next();
  }
  TRY(const auto libraries, all_libraries(call.keys));
  const size_t start = call.reply.buffer().size();
  uint64_t listed = 0;
  for (const proto::Library& library : libraries) {
    TRY(const bool fits, call.matches(folded(pattern.value_or("*")), folded(library.name())));
    if (fits) describe(call.reply, library, with_code);
    listed += fits;
  }
  call.reply.insert_array(start, listed);
  return {};
}

Status tell_statistics(Call& call) {
  TRY(const auto libraries, all_libraries(call.keys));
  resp::Reply& reply = call.reply;
  reply.map(2);
  reply.bulk("running_script");
  reply.null();
  reply.bulk("engines");
  reply.map(1);
  reply.bulk("LUA");
  reply.map(2);
  reply.bulk("libraries_count");
  reply.count(libraries.size());
  reply.bulk("functions_count");
  return call.answer_count(call.keys.head.databases[functions_database].keys - libraries.size());
}

Status dump(Call& call) {
  Bytes payload;
  TRY_STATUS(write_rdb_functions(call.keys, payload));
  rdb::seal_payload(payload, rdb::full_version);
  return call.answer_bulk(payload);
}

Result<std::vector<proto::Library>> compile_payload(Call& call, BytesView payload) {
  std::optional<BytesView> records = rdb::open_payload(payload);
  if (!records) return refuse("ERR DUMP payload version or checksum are wrong");
  Bytes all = Bytes(*records) + static_cast<char>(rdb::record::end);
  rdb::Input in([&] { return std::exchange(all, {}); }, code_bytes_max);
  std::vector<proto::Library> libraries;
  for (uint64_t type = 0; (type = in.little_endian(1).value_or(0)) != rdb::record::end;) {
    const Result<Bytes> code = in.string();
    if (type != rdb::record::function || !code) return refuse("ERR given type is not a function");
    TRY_STATUS(call.budget().hold(code->size()));
    TRY(libraries.emplace_back(), compile(call, *code));
  }
  return libraries;
}

Status restore(Call& call) {
  const BytesView payload = call.next();
  bool flushes = false, replaces = false, appends = false;
  call.flags({{"flush", flushes}, {"replace", replaces}, {"append", appends}});
  if (call.left() > 0)
    return refuse("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  TRY_STATUS(check_may_change(call.keys));
  TRY(const auto libraries, compile_payload(call, payload));
  if (flushes) TRY_STATUS(call.keys.flush(functions_database));
  for (const proto::Library& library : libraries) {
    const Status stored = store_library(call.keys, library, replaces);
    // Another code than that of an error reply undoes the libraries before it.
    if (!stored && stored.error().code == ErrorCode::invalid_argument)
      return fail(ErrorCode::already_exists, "{}", stored.error().message.substr(BytesView("ERR ").size()));
    TRY_STATUS(stored);
  }
  return call.ok();
}

Status manage(Call& call) {
  if (call.left() >= 2 && call.option("load")) return load(call);
  if (call.left() == 2 && call.option("delete")) return remove(call);
  if (call.left() <= 2 && call.option("flush")) return flush(call);
  if (call.left() >= 2 && call.left() <= 3 && call.option("restore")) return restore(call);
  if (call.option("list")) return list(call);
  if (call.left() == 1 && call.option("stats")) return tell_statistics(call);
  if (call.left() == 1 && call.option("dump")) return dump(call);
  if (call.left() == 1 && call.option("kill")) return refuse("NOTBUSY No scripts in execution right now.");
  return unknown_subcommand(call.arguments);
}

Status fcall(Call& call) {
  const BytesView name = call.next();
  TRY(Key key, open_function(call.keys, name));
  if (!key.exists()) return refuse("ERR Function not found");
  TRY(const Arguments keys, take_script_keys(call));
  TRY(const Bytes owner, key.read());
  TRY(const std::optional<proto::Library> library, find_library(call.keys, owner));
  if (!library) return fail(ErrorCode::corrupt, "the library {} is missing", owner);
  const auto is_wanted = [wanted = folded(name)](const proto::Function& each) { return is_word(each.name(), wanted); };
  const proto::Function& function = *std::find_if(library->functions().begin(), library->functions().end(), is_wanted);
  const auto has_flag = [&](BytesView flag) { return std::ranges::count(function.flags(), flag) > 0; };
  const bool writes = !has_flag("no-writes");
  if (writes && !call.command.has(flag::logged))
    return refuse("ERR Can not execute a script with write flag using *_ro command.");
  const Arguments given = call.rest();
  std::vector<BytesView> arguments(given.begin(), given.end());
  arguments.push_back(function.name());
  return run_lua(call,
                 {.name = library->digest(),
                  .source = [&] { return source_of(library->code()); },
                  .keys = keys,
                  .arguments = arguments,
                  .access = writes ? LuaCall::Access::write : LuaCall::Access::read,
                  .flags = {.is_declared = true, .no_writes = !writes, .allow_oom = has_flag("allow-oom")}},
                 call.reply);
}

constexpr uint32_t reading = flag::reads | flag::no_script | flag::added, writing = reading | flag::logged;

}  // namespace

constexpr Command table[] = {
    {"function", -2, writing | flag::audited, no_key, manage},
    {"fcall", -3, writing, {.counted_at = 2}, fcall},
    {"fcall_ro", -3, reading, {.counted_at = 2}, fcall},
};

}  // namespace asterism::keys::functions

namespace asterism::keys {

Commands function_commands() { return functions::table; }

Status write_rdb_functions(Keyspace& keys, Bytes& out) {
  TRY(const auto libraries, functions::all_libraries(keys));
  for (const proto::Library& library : libraries) {
    rdb::Output(out).u8(rdb::record::function);
    rdb::Output(out).string(library.code());
  }
  return {};
}

}  // namespace asterism::keys
