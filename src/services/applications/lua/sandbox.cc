#include "services/applications/lua/sandbox.h"

#include <algorithm>

#include "services/applications/lua/chunks.h"
#include "services/applications/lua/places.h"
#include "services/applications/lua/primitives.h"

namespace asterism::applications::lua {

namespace {

constexpr int steps_between_hooks = 64;
constexpr Duration step_time = 10ns, turn_time = 200us;
/// Of a gap between two hooks. A longer one is one call in C, or a virtual machine that was paused.
constexpr Duration counted_gap_max = 50ms;
/// Of a turn that cannot be interrupted, because a function in C has called Lua.
constexpr Duration turn_time_max = 200ms;
/// After a longer turn the sandbox rests for as long, so that the node's other work gets half of the core.
constexpr Duration unrested_turn_max = 20ms;
constexpr Duration memory_poll = 5ms, memory_wait_max = 5s;
/// Requests that have waited for so long may be waiting for garbage.
constexpr Duration collection_delay = 100ms;
constexpr size_t string_overhead_bytes = 64;
constexpr size_t large_block_bytes = 64 << 10;
/// See Sandbox::is_stuck. The spare bytes are the five slots that Lua adds to each stack.
constexpr Duration slow_doubling_time = 10ms;
constexpr size_t stack_spare_bytes = 5 * 16;
/// As Lua's limit of nested calls from C, which it counts anew after each yield. An error takes time in proportion to
/// the stack at each of them.
constexpr size_t protected_calls_max = 200;
/// A coroutine that has half of the memory and so many frames has overflowed its stack.
constexpr int deep_recursion_frames = 10'000;
/// lua_resume makes these strings outside its protection, where a refused allocation aborts the process. Lua has one
/// copy of a short string, so it allocates nothing for those that are kept alive.
constexpr const char* resume_errors[] = {"cannot resume dead coroutine", "cannot resume non-suspended coroutine",
                                         "C stack overflow", "error in error handling"};

int raise_verdict(lua_State* state) {
  lua_pushboolean(state, 0);
  return lua_error(state);
}

int relocate_message(lua_State* state) {
  relocate_error(state, state);
  return 1;
}

/// The protected calls that the thread is within.
size_t& protected_calls_of(lua_State* thread) { return *static_cast<size_t*>(lua_getextraspace(thread)); }

/// Calls the first argument with the others. `ending` gets the number of protected calls outside of this one.
int call_with_handler(lua_State* state, lua_CFunction handler, lua_KFunction ending) {
  luaL_checkany(state, 1);
  lua_pushcfunction(state, handler);
  lua_insert(state, 1);
  const auto outside = static_cast<lua_KContext>(protected_calls_of(state));
  if (protected_calls_of(state) == protected_calls_max) {
    lua_settop(state, 1);
    lua_pushliteral(state, "C stack overflow");
    return ending(state, LUA_ERRRUN, outside);
  }
  ++protected_calls_of(state);
  return ending(state, lua_pcallk(state, lua_gettop(state) - 2, LUA_MULTRET, 1, outside, ending), outside);
}

void push_text(lua_State* state, const std::string& text) { lua_pushlstring(state, text.data(), text.size()); }

}  // namespace

Status check_syntax(const std::string& name, std::string_view source) {
  const std::unique_ptr<lua_State, decltype(&lua_close)> state(luaL_newstate(), lua_close);
  if (!state) return fail(ErrorCode::overloaded, "there is no memory to check {}", name);
  if (luaL_loadbufferx(state.get(), source.data(), source.size(), ("@" + name).c_str(), "t") == LUA_OK) return {};
  return fail(ErrorCode::invalid_argument, "{}", lua_tostring(state.get(), -1));
}

Sandbox::Sandbox(Limits limits, const Clock& clock, uint64_t seed, std::vector<Function> functions)
    : limits_(limits),
      clock_(clock),
      seed_(seed),
      functions_(std::move(functions)),
      heap_(2 * limits.memory_bytes),  // half of the room is for garbage
      counted_(work_clock_.now()) {
  state_ = lua_newstate(allocate, this);
  if (state_ == nullptr) {
    stop(refusal_);
    return;
  }
  // Coroutines begin with a copy.
  protected_calls_of(state_) = 0;
  protect(open);
}

Sandbox::~Sandbox() {
  if (state_ != nullptr) lua_close(state_);
}

Sandbox& Sandbox::of(lua_State* state) {
  void* self = nullptr;
  lua_getallocf(state, &self);
  return *static_cast<Sandbox*>(self);
}

void Sandbox::stop(std::string why) {
  if (failure_.empty()) failure_ = std::move(why);
}

void Sandbox::condemn(Coroutine& coroutine, std::string_view why) {
  if (!coroutine.verdict.empty() || coroutine.state == nullptr) return;
  coroutine.verdict = place_in(coroutine.state) + std::string(why);
  coroutine.traceback = traceback_of(coroutine.state);
}

/// Lua follows a cycle of __call without a hook, ever more slowly, until its stack is full. Only the growth of the
/// stack is seen. One slow doubling may be a paused virtual machine.
bool Sandbox::is_stuck(size_t size) {
  if (running_ == nullptr) return false;
  const Duration now = work_clock_.now();
  const bool is_doubled = size == 2 * growth_.bytes - stack_spare_bytes;
  if (is_doubled && now - growth_.at > slow_doubling_time) ++growth_.slow_doublings;
  growth_.bytes = size;
  growth_.at = now;
  return growth_.slow_doublings > 1;
}

/// Lua collects all garbage and asks once more, before it raises an error without a message of ours.
void Sandbox::refuse(size_t type, std::string_view why) {
  // A block without a type may be the stack, which cannot be read while it moves.
  const bool has_place = running_ != nullptr && type != LUA_TNIL;
  refusal_ = (has_place ? place_in(running_) : "") + std::string(why);
  if (current_->verdict.empty()) current_->traceback = has_place ? traceback_of(running_) : "";
  if (has_place) lua_sethook(running_, on_count, LUA_MASKCOUNT, 1);
}

void* Sandbox::allocate(void* self, void* block, size_t old_size, size_t size) {
  Sandbox& sandbox = *static_cast<Sandbox*>(self);
  const size_t type = block == nullptr ? old_size : LUA_TNIL;
  const Heap::Share share = std::exchange(sandbox.next_block_is_shared_, false) ? 0 : sandbox.current_->share;
  if (type == LUA_TSTRING && size > string_bytes_max + string_overhead_bytes) {
    sandbox.refuse(type, "a string has at most 2 MiB");
    return nullptr;
  }
  if (type == LUA_TNIL && size >= large_block_bytes && sandbox.is_stuck(size)) {
    sandbox.refuse(type, "one step has computed for too long, as in a cycle of __call");
    return nullptr;
  }
  void* allocated = sandbox.heap_.reallocate(block, old_size, size, share);
  if (allocated == nullptr && size != 0)
    sandbox.refuse(type,
                   fmt::format("not enough memory: the application has {} MiB", sandbox.limits_.memory_bytes >> 20));
  if (type == LUA_TSTRING && size >= large_block_bytes && sandbox.running_ != nullptr)
    lua_sethook(sandbox.running_, on_count, LUA_MASKCOUNT, 1);
  return allocated;
}

void Sandbox::set_in_shared_table(lua_State* state, int index) {
  of(state).next_block_is_shared_ = true;
  lua_rawset(state, index);
  of(state).next_block_is_shared_ = false;
}

/// One step can compare two strings, so the clock is read more often while there are long ones.
void Sandbox::set_hook(lua_State* thread) const {
  const int steps = is_ending() ? 1 : steps_between_hooks >> heap_.long_string_class();
  if (lua_gethookcount(thread) != steps) lua_sethook(thread, on_count, LUA_MASKCOUNT, steps);
}

/// False once the coroutine must end.
bool Sandbox::spend(int64_t steps) {
  const Duration now = work_clock_.now();
  spent_ += std::max(steps * step_time, std::min(now - std::exchange(counted_, now), counted_gap_max));
  growth_ = {};
  if (spent_ > turn_time_max)
    condemn(*current_, "the process has computed for more than 200 ms where it cannot be interrupted");
  return !is_ending();
}

void Sandbox::on_count(lua_State* state, lua_Debug*) {
  Sandbox& sandbox = of(state);
  const bool goes_on = sandbox.spend(lua_gethookcount(state));
  sandbox.set_hook(state);
  // A deep stack is unwound in several turns.
  if (!goes_on && sandbox.spent_ > unrested_turn_max && lua_isyieldable(state) != 0) return void(lua_yield(state, 0));
  if (!goes_on) raise_verdict(state);
  const bool is_full = sandbox.wants_collection();
  lua_Debug frame;
  if (is_full && sandbox.heap_.bytes_of(sandbox.current_->share) > sandbox.limits_.memory_bytes / 2 &&
      lua_getstack(state, deep_recursion_frames, &frame) != 0) {
    lua_pushliteral(state, "stack overflow");
    raise_at_user(state);
  }
  if ((is_full || sandbox.spent_ >= turn_time) && lua_isyieldable(state) != 0) lua_yield(state, 0);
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
  lua_register(state, "pcall", call_protected);
  constexpr luaL_Reg controls[] = {
      {"coroutine", make_coroutine}, {"resume", resume_nested}, {"attempt", attempt}, {nullptr, nullptr}};
  lua_newtable(state);
  luaL_setfuncs(state, controls, 0);
  open_primitives(state);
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
  Coroutine coroutine{
      .state = lua_tothread(calling_, -1), .handle = static_cast<int>(handle), .share = heap_.open_share()};
  lua_pop(calling_, 1);
  return coroutine;
}

void Sandbox::release(Coroutine& coroutine) {
  blamed_.erase(coroutine.share);
  if (shortage_ && shortage_->awaited == coroutine.share) shortage_->awaited = 0;
  heap_.close_share(coroutine.share);
  luaL_unref(state_, LUA_REGISTRYINDEX, std::exchange(coroutine, {}).handle);
}

void Sandbox::collect() {
  const Instant began = clock_.now();
  lua_gc(state_, LUA_GCCOLLECT);
  const Instant ended = clock_.now();
  if (ended - began > unrested_turn_max) rests_until_ = ended + std::min(ended - began, turn_time_max);
}

/// While requests have half of the memory, only the one that has the most runs. It may itself wait for the others, so
/// they wait for it only for a time.
bool Sandbox::must_wait_for_memory(const Coroutine& coroutine) {
  if (heap_.request_bytes() <= limits_.memory_bytes / 2) {
    shortage_.reset();
    return false;
  }
  if (!heap_.is_request(coroutine.share) || !coroutine.verdict.empty()) return false;
  if (shortage_ && shortage_->is_given_up) return false;
  const Heap::Share largest = heap_.largest_request();
  if (largest == coroutine.share) return false;
  if (!shortage_ || shortage_->awaited != largest) shortage_ = Shortage{.awaited = largest, .since = clock_.now()};
  const Duration waited = clock_.now() - shortage_->since;
  shortage_->is_given_up = waited > memory_wait_max;
  if (waited > collection_delay && !std::exchange(shortage_->has_collected, true)) collect();
  return true;
}

std::optional<Instant> Sandbox::postponement(const Coroutine& coroutine) {
  if (rests_until_ && clock_.now() < *rests_until_) return rests_until_;
  rests_until_.reset();
  if (must_wait_for_memory(coroutine)) return clock_.now() + memory_poll;
  return std::nullopt;
}

Sandbox::Pause Sandbox::resume(Coroutine& coroutine) {
  if (!failure_.empty()) return Pause::failed;
  current_ = &coroutine;
  running_ = coroutine.state;
  spent_ = {};
  counted_ = work_clock_.now();
  growth_ = {};
  blocked_ = false;
  set_hook(coroutine.state);
  int results = 0;
  const int arguments = lua_status(coroutine.state) == LUA_OK ? lua_gettop(coroutine.state) - 1 : 0;
  const int status = lua_resume(coroutine.state, nullptr, arguments, &results);
  if (status == LUA_YIELD) lua_pop(coroutine.state, results);
  current_ = &between_turns_;
  running_ = nullptr;
  if (spent_ > unrested_turn_max) rests_until_ = clock_.now() + spent_;
  coroutine.busy = blocked_ ? Duration() : coroutine.busy + spent_;
  if (coroutine.busy > limits_.busy)
    condemn(coroutine, fmt::format("the process has computed for more than {} ms without waiting", limits_.busy / 1ms));
  if (!failure_.empty()) return Pause::failed;
  if (status != LUA_YIELD) return Pause::ended;
  return blocked_ ? Pause::blocked : Pause::interrupted;
}

bool Sandbox::check_memory() {
  if (!failure_.empty() || !wants_collection()) return false;
  collect();
  if (heap_.bytes() <= limits_.memory_bytes) return false;
  if (heap_.common_bytes() > limits_.memory_bytes) {
    stop(fmt::format("its variables and processes need more than its {} MiB", limits_.memory_bytes >> 20));
    return false;
  }
  blamed_ = heap_.largest_shares(heap_.bytes() - limits_.memory_bytes);
  return true;
}

bool Sandbox::blame_for_memory(Coroutine& coroutine) {
  if (!blamed_.contains(coroutine.share)) return false;
  condemn(coroutine, fmt::format("the application needs more than its {} MiB, and this process has the most",
                                 limits_.memory_bytes >> 20));
  return true;
}

/// As coroutine.resume.
int Sandbox::resume_nested(lua_State* state) {
  Sandbox& sandbox = of(state);
  lua_State* thread = lua_tothread(state, 1);
  luaL_argexpected(state, thread != nullptr, 1, "thread");
  const int arguments = lua_gettop(state) - 1;
  if (lua_checkstack(thread, arguments) == 0) luaL_error(state, "too many arguments to resume");
  lua_xmove(state, thread, arguments);
  sandbox.set_hook(thread);
  sandbox.running_ = thread;
  int results = 0;
  const int status = lua_resume(thread, state, arguments, &results);
  sandbox.running_ = state;
  sandbox.set_hook(state);
  const bool succeeded = status == LUA_OK || status == LUA_YIELD;
  if (!succeeded) results = 1;
  if (lua_checkstack(state, results + LUA_MINSTACK) == 0) {
    lua_pop(thread, results);
    luaL_error(state, "too many results to resume");
  }
  lua_xmove(thread, state, results);
  if (!succeeded) relocate_error(state, thread);
  return end_protected(state, status, static_cast<lua_KContext>(protected_calls_of(state)));
}

/// As pcall.
int Sandbox::call_protected(lua_State* state) { return call_with_handler(state, relocate_message, end_protected); }

/// Returns whether the call has succeeded, and then the results or the error, which lie above one other value.
int Sandbox::end_protected(lua_State* state, int status, lua_KContext outside) {
  protected_calls_of(state) = outside;
  luaL_checkstack(state, 2, "too many results");
  if (status == LUA_ERRMEM) {
    lua_settop(state, 1);
    Sandbox& sandbox = of(state);
    sandbox.pushed_refusal_ = sandbox.refusal_;
    push_text(state, sandbox.pushed_refusal_);
  }
  lua_pushboolean(state, status == LUA_OK || status == LUA_YIELD);
  lua_replace(state, 1);
  return lua_gettop(state);
}

/// Returns true, or false with the error and its traceback.
int Sandbox::attempt(lua_State* state) { return call_with_handler(state, note_error, end_attempt); }

int Sandbox::note_error(lua_State* state) {
  if (Coroutine& current = *of(state).current_; current.verdict.empty()) current.traceback = traceback_of(state);
  return relocate_message(state);
}

int Sandbox::end_attempt(lua_State* state, int status, lua_KContext outside) {
  Sandbox& sandbox = of(state);
  Coroutine& current = *sandbox.current_;
  // Code that cannot be interrupted would go on without a limit.
  if (sandbox.is_ending() && (!sandbox.failure_.empty() || lua_isyieldable(state) == 0)) return raise_verdict(state);
  current.busy = {};
  if (!current.verdict.empty()) {
    sandbox.refusal_ = std::exchange(current.verdict, {});
    sandbox.spent_ = std::min(sandbox.spent_, turn_time_max / 4);
    sandbox.heap_.settle(current.share);
    sandbox.blamed_.erase(current.share);
    status = LUA_ERRMEM;  // whose message is `refusal_`
  }
  end_protected(state, status, outside);
  if (lua_toboolean(state, 1) != 0) {
    lua_settop(state, 1);
    return 1;
  }
  push_text(state, current.traceback);
  return 3;
}

void Sandbox::dispatch(lua_State* state, size_t function) {
  calling_ = state;
  const auto arguments = take_terms(state, 1, recent_terms_, [this] { return spend(tables_between_checks); });
  if (is_ending()) return;
  if (arguments)
    reply_ = functions_[function].call(*arguments);
  else
    reply_ = fail(arguments.error());
}

int Sandbox::call_function(lua_State* state) {
  Sandbox& sandbox = of(state);
  sandbox.dispatch(state, lua_tointeger(state, lua_upvalueindex(1)));
  if (sandbox.is_ending()) {
    sandbox.set_hook(state);
    return raise_verdict(state);
  }
  if (!sandbox.reply_) {
    push_text(state, sandbox.reply_.error().message);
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

}  // namespace asterism::applications::lua
