#include "application/lua/sandbox.h"

#include <algorithm>
#include <cstdlib>

#include "application/lua/chunks.h"

namespace asterism::application::lua {

namespace {

constexpr int steps_between_hooks = 64;
constexpr Duration step_time = 10ns, turn_time = 200us;
/// A longer gap between two hooks is a frozen process rather than work.
constexpr Duration counted_gap_max = 50ms;
/// Of a turn that cannot be interrupted, because a function in C has called Lua.
constexpr Duration turn_time_max = 200ms;
constexpr size_t block_overhead_bytes = 16, string_overhead_bytes = 64;
/// lua_resume makes these strings outside its protection, where a refused allocation aborts the process. Lua has one
/// copy of a short string, so it allocates nothing for those that are kept alive.
constexpr const char* resume_errors[] = {"cannot resume dead coroutine", "cannot resume non-suspended coroutine",
                                         "C stack overflow", "error in error handling"};

/// Raises the message at the top of the stack, with the place in the user's code.
int raise_at_user(lua_State* state) {
  constexpr int levels_max = 20;
  lua_Debug frame;
  for (int level = 1; level < levels_max && lua_getstack(state, level, &frame) != 0; ++level) {
    lua_getinfo(state, "S", &frame);
    if (frame.source[0] != '@') continue;
    luaL_where(state, level);
    lua_insert(state, -2);
    lua_concat(state, 2);
    break;
  }
  return lua_error(state);
}

int raise_text(lua_State* state) {
  luaL_checkstring(state, 1);
  lua_settop(state, 1);
  return raise_at_user(state);
}

int push_serial(lua_State* state) {
  lua_pushinteger(state, static_cast<lua_Integer>(KeyOrder::of(state, 1).number));
  return 1;
}

int replace_metatable(lua_State* state) {
  luaL_checktype(state, 1, LUA_TTABLE);
  lua_settop(state, 2);
  lua_setmetatable(state, 1);
  return 1;
}

}  // namespace

Status check_syntax(const std::string& name, std::string_view source) {
  const std::unique_ptr<lua_State, decltype(&lua_close)> state(luaL_newstate(), lua_close);
  if (!state) return fail(ErrorCode::overloaded, "there is no memory to check {}", name);
  if (luaL_loadbufferx(state.get(), source.data(), source.size(), ("@" + name).c_str(), "t") == LUA_OK) return {};
  return fail(ErrorCode::invalid_argument, "{}", lua_tostring(state.get(), -1));
}

Sandbox::Sandbox(Limits limits, const Clock& clock, uint64_t seed, std::vector<Function> functions)
    : limits_(limits), clock_(clock), seed_(seed), functions_(std::move(functions)), counted_(clock.now()) {
  state_ = lua_newstate(allocate, this);
  if (state_ == nullptr) {
    stop_for_memory();
    return;
  }
  // Coroutines inherit the pointer and the hook.
  *static_cast<Sandbox**>(lua_getextraspace(state_)) = this;
  protect(open);
  lua_sethook(state_, on_count, LUA_MASKCOUNT, steps_between_hooks);
}

Sandbox::~Sandbox() {
  if (state_ != nullptr) lua_close(state_);
}

Sandbox& Sandbox::of(lua_State* state) { return **static_cast<Sandbox**>(lua_getextraspace(state)); }

void Sandbox::stop(std::string why) {
  if (failure_.empty()) failure_ = std::move(why);
}

void Sandbox::stop_for_memory() { stop(fmt::format("it needs more than its {} MiB", limits_.memory_bytes >> 20)); }

void* Sandbox::allocate(void* self, void* block, size_t old_size, size_t size) {
  Sandbox& sandbox = *static_cast<Sandbox*>(self);
  const size_t type = block == nullptr ? old_size : 0;
  const size_t before = block == nullptr ? 0 : old_size + block_overhead_bytes;
  Serial* head = block == nullptr ? nullptr : static_cast<Serial*>(block) - 1;
  if (size == 0) {
    sandbox.memory_bytes_ -= before;
    std::free(head);
    return nullptr;
  }
  if (type == LUA_TSTRING && size > string_bytes_max + string_overhead_bytes) {
    sandbox.stop("it makes a string of more than 2 MiB");
    return nullptr;
  }
  // Half of the room is for garbage.
  const size_t room = 2 * sandbox.limits_.memory_bytes, after = size + block_overhead_bytes;
  const bool fits = size <= room && (after <= before || sandbox.memory_bytes_ - before + after <= room);
  head = fits ? static_cast<Serial*>(std::realloc(head, sizeof(Serial) + size)) : nullptr;
  if (head == nullptr) {
    sandbox.stop_for_memory();
    return nullptr;
  }
  sandbox.memory_bytes_ += after - before;
  if (type == LUA_TTABLE || type == LUA_TFUNCTION || type == LUA_TTHREAD) *head = ++sandbox.serial_;
  return head + 1;
}

/// False once the sandbox has failed.
bool Sandbox::spend(int64_t steps) {
  const Instant now = clock_.now();
  spent_ += std::max(steps * step_time, std::min(now - std::exchange(counted_, now), counted_gap_max));
  if (spent_ > turn_time_max) stop("it computes for more than 200 ms where it cannot be interrupted");
  return failure_.empty();
}

void Sandbox::on_count(lua_State* state, lua_Debug*) {
  Sandbox& sandbox = of(state);
  const bool goes_on = sandbox.spend(steps_between_hooks);
  if (goes_on && sandbox.spent_ < turn_time && !sandbox.wants_collection()) return;
  if (lua_isyieldable(state) != 0) {
    lua_yield(state, 0);
  } else if (!goes_on) {
    // From now on each step raises, so no pcall can go on.
    lua_sethook(state, on_count, LUA_MASKCOUNT, 1);
    lua_pushboolean(state, 0);
    lua_error(state);
  }
}

bool Sandbox::protect(lua_CFunction function) {
  lua_pushcfunction(state_, function);
  if (lua_pcall(state_, 0, 1, 0) == LUA_OK) return true;
  stop(lua_type(state_, -1) == LUA_TSTRING ? lua_tostring(state_, -1) : "Lua failed");
  return false;
}

int Sandbox::open(lua_State* state) {
  Sandbox& sandbox = of(state);
  constexpr luaL_Reg libraries[] = {{LUA_GNAME, luaopen_base},       {LUA_COLIBNAME, luaopen_coroutine},
                                    {LUA_TABLIBNAME, luaopen_table}, {LUA_STRLIBNAME, luaopen_string},
                                    {LUA_MATHLIBNAME, luaopen_math}, {LUA_UTF8LIBNAME, luaopen_utf8}};
  for (const luaL_Reg& library : libraries) {
    luaL_requiref(state, library.name, library.func, 1);
    lua_pop(state, 1);
  }
  for (const char* text : resume_errors) {
    lua_pushstring(state, text);
    luaL_ref(state, LUA_REGISTRYINDEX);
  }
  constexpr luaL_Reg primitives[] = {{"coroutine", make_coroutine},
                                     {"keys", sorted_keys},
                                     {"next", next_key},
                                     {"raise", raise_text},
                                     {"serial", push_serial},
                                     {"set_metatable", replace_metatable},
                                     {nullptr, nullptr}};
  lua_newtable(state);
  luaL_setfuncs(state, primitives, 0);
  for (size_t i = 0; i < sandbox.functions_.size(); ++i) {
    lua_pushinteger(state, static_cast<lua_Integer>(i));
    lua_pushcclosure(state, call_function, 1);
    lua_setfield(state, 1, sandbox.functions_[i].name);
  }
  lua_pushinteger(state, static_cast<lua_Integer>(sandbox.seed_));
  push_metatables(state);
  for (const char* field : {"term_metatable", "map_metatable", "tuple_metatable", "seed"})
    lua_setfield(state, 1, field);
  for (const Chunk& chunk : library_chunks()) {
    if (luaL_loadbufferx(state, chunk.source.data(), chunk.source.size(), chunk.name, "t") != LUA_OK) lua_error(state);
    lua_pushvalue(state, 1);
    lua_call(state, 1, 0);
  }
  lua_getfield(state, 1, "main");
  sandbox.main_ = luaL_ref(state, LUA_REGISTRYINDEX);
  return 0;
}

/// Returns the handle of a coroutine that will call its first argument with the others.
int Sandbox::make_coroutine(lua_State* state) {
  const int count = lua_gettop(state);
  lua_State* made = lua_newthread(state);
  lua_sethook(made, on_count, LUA_MASKCOUNT, steps_between_hooks);
  lua_insert(state, 1);
  if (lua_checkstack(made, count) == 0) luaL_error(state, "too many arguments");
  lua_xmove(state, made, count);
  lua_pushinteger(state, luaL_ref(state, LUA_REGISTRYINDEX));
  return 1;
}

int Sandbox::make_entry(lua_State* state) {
  lua_rawgeti(state, LUA_REGISTRYINDEX, of(state).main_);
  return make_coroutine(state);
}

std::optional<Sandbox::Coroutine> Sandbox::start() {
  if (!failure_.empty()) return std::nullopt;
  lua_settop(state_, 0);
  if (!protect(make_entry)) return std::nullopt;
  calling_ = state_;
  return adopt(lua_tointeger(state_, -1));
}

Sandbox::Coroutine Sandbox::adopt(int64_t handle) {
  lua_rawgeti(calling_, LUA_REGISTRYINDEX, handle);
  const Coroutine coroutine{lua_tothread(calling_, -1), static_cast<int>(handle)};
  lua_pop(calling_, 1);
  return coroutine;
}

void Sandbox::release(Coroutine& coroutine) {
  luaL_unref(state_, LUA_REGISTRYINDEX, std::exchange(coroutine, {}).handle);
}

Sandbox::Pause Sandbox::resume(Coroutine& coroutine) {
  if (!failure_.empty()) return Pause::failed;
  spent_ = {};
  counted_ = clock_.now();
  blocked_ = false;
  int results = 0;
  const int arguments = lua_status(coroutine.state) == LUA_OK ? lua_gettop(coroutine.state) - 1 : 0;
  const int status = lua_resume(coroutine.state, nullptr, arguments, &results);
  if (status == LUA_YIELD) lua_pop(coroutine.state, results);
  coroutine.busy = blocked_ ? Duration() : coroutine.busy + spent_;
  if (coroutine.busy > limits_.busy)
    stop(fmt::format("a process has computed for more than {} ms without waiting", limits_.busy / 1ms));
  if (failure_.empty() && wants_collection()) {
    lua_gc(state_, LUA_GCCOLLECT);
    if (memory_bytes_ > limits_.memory_bytes) stop_for_memory();
  }
  if (!failure_.empty()) return Pause::failed;
  if (status != LUA_YIELD) return Pause::ended;
  return blocked_ ? Pause::blocked : Pause::interrupted;
}

void Sandbox::dispatch(lua_State* state, size_t function) {
  calling_ = state;
  const auto arguments = take_terms(state, 1, [this] { return spend(1); });
  if (!failure_.empty())
    reply_ = Reply{Reply::Kind::retry};
  else if (!arguments)
    reply_ = fail(arguments.error());
  else
    reply_ = functions_[function].call(*arguments);
}

int Sandbox::call_function(lua_State* state) {
  Sandbox& sandbox = of(state);
  sandbox.dispatch(state, lua_tointeger(state, lua_upvalueindex(1)));
  if (!sandbox.reply_) {
    lua_pushlstring(state, sandbox.reply_.error().message.data(), sandbox.reply_.error().message.size());
    return raise_at_user(state);
  }
  if (sandbox.reply_->kind != Reply::Kind::done) {
    if (lua_isyieldable(state) == 0) return luaL_error(state, "a process cannot wait in this callback");
    sandbox.blocked_ = sandbox.reply_->kind == Reply::Kind::blocked;
    return lua_yieldk(state, 0, 0, [](lua_State* resumed, int, lua_KContext) { return call_function(resumed); });
  }
  for (const Term& value : sandbox.reply_->values)
    value.is_atom("nil") ? lua_pushnil(state) : push_term(state, value, sandbox.scratch_);
  return static_cast<int>(sandbox.reply_->values.size());
}

/// In C, so that the count of Lua's steps does not depend on the seed of its hashes.
int Sandbox::sorted_keys(lua_State* state) {
  Sandbox& sandbox = of(state);
  luaL_checktype(state, 1, LUA_TTABLE);
  lua_settop(state, 1);
  lua_newtable(state);
  sandbox.keys_.clear();
  for (lua_pushnil(state); lua_next(state, 1) != 0;) {
    lua_copy(state, -2, -1);
    sandbox.keys_.push_back(KeyOrder::of(state, -1));
    sandbox.keys_.back().place = std::ssize(sandbox.keys_);
    lua_rawseti(state, 2, sandbox.keys_.back().place);
  }
  std::sort(sandbox.keys_.begin(), sandbox.keys_.end());
  const int count = static_cast<int>(sandbox.keys_.size());
  lua_createtable(state, count, 0);
  for (int i = 0; i < count; ++i) {
    lua_rawgeti(state, 2, sandbox.keys_[i].place);
    lua_rawseti(state, 3, i + 1);
  }
  sandbox.keys_ = std::vector<KeyOrder>();
  sandbox.spend(count);
  return 1;
}

int Sandbox::next_key(lua_State* state) {
  luaL_checktype(state, 1, LUA_TTABLE);
  lua_settop(state, 2);
  lua_settop(state, 4);  // 3 and 4: the least key so far, and its value
  const KeyOrder after = KeyOrder::of(state, 2);
  KeyOrder least{INT32_MAX};
  int64_t count = 0;
  for (lua_pushnil(state); lua_next(state, 1) != 0; lua_pop(state, 1), ++count) {
    const KeyOrder key = KeyOrder::of(state, -2);
    if (!(after < key && key < least)) continue;
    least = key;
    lua_copy(state, -2, 3);
    lua_copy(state, -1, 4);
  }
  return of(state).spend(count) ? 2 : luaL_error(state, "the application is stopped");
}

}  // namespace asterism::application::lua
