#include "services/keys/script/engine.h"

#include "engine/base/assert.h"
#include "engine/base/hash.h"
#include "services/keys/script/conversions.h"
#include "services/keys/script/libraries.h"
#include "services/keys/script/lua_layout.h"
#include "services/keys/script/session.h"
#include "services/keys/script/shebang.h"

namespace asterism::keys::script {

namespace {

/// Instructions of Lua's virtual machine are charged in batches.
constexpr int instructions_per_batch = 100;
/// In every image the stack holds the error handler, and above it the script's function.
constexpr int handler_index = 1;

void* allocate_for_lua(void*, void* block, size_t old_size, size_t size) {
  if (size == 0) {
    if (block != nullptr) session().heap.release(block, old_size);
    return nullptr;
  }
  void* resized = session().heap.resize(block, old_size, size);
  if (resized == nullptr) stop_at_memory_limit();
  constexpr uint64_t allocation_instructions = 4;
  charge(allocation_instructions + size / bytes_per_instruction);
  return resized;
}

void charge_batch(lua_State*, lua_Debug*) { charge(instructions_per_batch); }

/// Lua would end the process after an error outside pcall.
int stop_at_panic(lua_State*) {
  session().outcome = fail(ErrorCode::internal, "Lua raised an error outside the script");
  stop_session();
}

/// Turns the value that the script raises into the text of the error reply, while the place of the error is known.
int describe_raised_error(lua_State* lua) {
  lua_settop(lua, 1);
  if (!lua_istable(lua, 1)) {
    push_description(lua, 1);
    lua_pushfstring(lua, "ERR %s", lua_tostring(lua, -1));
  } else if (push_field_of_type(lua, "err", LUA_TSTRING) || push_field_of_type(lua, "err", LUA_TNUMBER)) {
    lua_pushstring(lua, lua_tostring(lua, -1));
  } else {
    lua_pushliteral(lua, "ERR unknown error");
  }
  lua_Debug frame;
  const auto find_frame = [&](int level) { return lua_getstack(lua, level, &frame) && lua_getinfo(lua, "Sl", &frame); };
  bool has_place = find_frame(1);
  if (has_place && BytesView(frame.what) == "C") has_place = find_frame(2);
  if (!has_place) return 1;
  lua_pushliteral(lua, " script: ");
  push_bytes(lua, session().run->name);
  lua_pushfstring(lua, ", on %s:%d.", frame.source, frame.currentline);
  lua_concat(lua, 4);
  return 1;
}

void add_global_library(lua_State* lua, const char* name, void (*add_functions)(lua_State*)) {
  lua_newtable(lua);
  add_functions(lua);
  lua_setglobal(lua, name);
}

lua_State* create_state() {
  lua_State* lua = lua_newstate(allocate_for_lua, nullptr);
  lua_atpanic(lua, stop_at_panic);
  // With room for the strings of a small script, its runs need not grow the table of all strings.
  layout::luaS_resize(lua, 512);
  lua_gc(lua, LUA_GCSTOP, 0);
  open_standard(lua);
  add_global_library(lua, "redis", add_redis);
  add_global_library(lua, "cjson", add_cjson);
  add_global_library(lua, "cmsgpack", add_cmsgpack);
  add_global_library(lua, "bit", add_bit);
  add_global_library(lua, "struct", add_struct);
  for (const char* name : {"KEYS", "ARGV"}) {
    lua_pushboolean(lua, false);
    lua_setglobal(lua, name);
  }
  lua_pushcfunction(lua, describe_raised_error);
  ASSERT(lua_gettop(lua) == handler_index);
  lua_sethook(lua, charge_batch, LUA_MASKCOUNT, instructions_per_batch);
  return lua;
}

/// Collects the compiler's garbage, and lets a run allocate about 1 MiB before the collector starts again.
void prepare_collector(lua_State* lua) {
  constexpr int uncollected_kib = 1024;
  const int usual_pause = lua_gc(lua, LUA_GCSETPAUSE, 100 + 100 * uncollected_kib / lua_gc(lua, LUA_GCCOUNT, 0));
  lua_gc(lua, LUA_GCCOLLECT, 0);
  lua_gc(lua, LUA_GCSETPAUSE, usual_pause);
}

void set_global_array(lua_State* lua, const char* name, std::span<const BytesView> strings) {
  lua_createtable(lua, static_cast<int>(strings.size()), 0);
  int index = 0;
  for (const BytesView string : strings) {
    push_bytes(lua, string);
    lua_rawseti(lua, -2, ++index);
  }
  session().is_library_writable = true;
  lua_setglobal(lua, name);
  session().is_library_writable = false;
}

void call_script(lua_State* lua, resp::Reply& reply) {
  const Run& run = *session().run;
  // The last batch is not complete, and so would not be charged.
  charge(instructions_per_batch);
  seed_random(static_cast<uint32_t>(hash_combine(0, run.seed)));
  set_global_array(lua, "KEYS", run.keys);
  set_global_array(lua, "ARGV", run.arguments);
  const int status = lua_pcall(lua, 0, 1, handler_index);
  if (status == 0) return write_result(lua, reply);
  const BytesView message = to_bytes(lua, -1);
  if (status == LUA_ERRRUN) return reply.error(message);
  reply.error(fmt::format("ERR Error running script {}, {}", run.name, message.substr(0, 100)));
}

}  // namespace

Engine::Engine() {
  uint64_t instructions = compile_instructions_max;
  Session building{.heap = heap_, .instructions = instructions};
  const Status built = run_session(building, [this] { lua_ = create_state(); });
  ASSERT(built.has_value());
  heap_.seal_library();
  libraries_ = heap_.save();
}

Result<Compiled> Engine::compile(BytesView source) {
  BytesView code = source;
  TRY(const Flags flags, take_shebang(code));
  heap_.restore(libraries_, Heap::Purpose::build_image);
  uint64_t instructions = compile_instructions_max;
  Session compiling{.heap = heap_, .instructions = instructions};
  const Status compiled = run_session(compiling, [&] {
    if (compile_chunk(lua_, code, "@user_script")) return prepare_collector(lua_);
    compiling.outcome = fail(ErrorCode::invalid_argument, "{}", to_bytes(lua_, -1));
  });
  if (!compiled)
    return fail(ErrorCode::invalid_argument, "ERR Error compiling script (new function): {}", compiled.error().message);
  return Compiled{.source = Bytes(source), .flags = flags, .image = heap_.save()};
}

Status Engine::run(const Compiled& compiled, const Run& run, resp::Reply& reply) {
  heap_.restore(compiled.image, Heap::Purpose::run);
  Session running{.heap = heap_, .instructions = run.instructions, .run = &run, .source_bytes = compiled.source.size()};
  Status outcome = run_session(running, [this, &reply] { call_script(lua_, reply); });
  heap_.free_large_blocks();
  return outcome;
}

}  // namespace asterism::keys::script
