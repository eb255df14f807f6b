// One Lua state with bounded memory, whose coroutines are interrupted. It reaches nothing but the functions it is
// given.
#pragma once

#include <optional>

#include "application/lua/values.h"
#include "ports/clock.h"

namespace asterism::application::lua {

/// Errors: invalid_argument with Lua's message.
Status check_syntax(const std::string& name, std::string_view source);

class Sandbox {
 public:
  struct Limits {
    size_t memory_bytes = 0;
    /// How long a coroutine may compute without waiting. A step of the interpreter counts as at least 10 ns.
    Duration busy{};
  };
  struct Reply {
    enum class Kind : uint8_t {
      done,
      blocked,  // the coroutine pauses, and makes the same call again when it is resumed
      retry,    // the same, but it does not wait for anything
    };
    Kind kind = Kind::done;
    /// The atom nil becomes Lua's nil.
    std::vector<Term> values{};
  };
  /// Lua calls it as sys.NAME. An error is raised there with its message.
  struct Function {
    const char* name;
    std::function<Result<Reply>(const Term& arguments)> call;
  };
  struct Coroutine {
    lua_State* state = nullptr;
    int handle = LUA_NOREF;
    Duration busy{};
  };
  enum class Pause : uint8_t { interrupted, blocked, ended, failed };

  /// `seed`: of math.random. The clock must outlive it. See failure().
  Sandbox(Limits limits, const Clock& clock, uint64_t seed, std::vector<Function> functions);
  Sandbox(const Sandbox&) = delete;
  ~Sandbox();

  /// A coroutine that will run the library's `sys.main`; none after a failure. Not while a coroutine runs.
  std::optional<Coroutine> start();
  /// The coroutine of a handle that the library has made with sys.coroutine. Only within a Function.
  Coroutine adopt(int64_t handle);
  void release(Coroutine& coroutine);
  /// Runs it for a fraction of a millisecond.
  Pause resume(Coroutine& coroutine);

  /// Which limit was exceeded; empty if none. No code runs afterwards.
  const std::string& failure() const { return failure_; }
  void stop(std::string why);
  size_t memory_bytes() const { return memory_bytes_; }

 private:
  static Sandbox& of(lua_State* state);
  static void* allocate(void* self, void* block, size_t old_size, size_t size);
  static void on_count(lua_State* state, lua_Debug*);
  // Functions that Lua calls. They raise.
  static int open(lua_State* state);
  static int make_entry(lua_State* state);
  static int call_function(lua_State* state);
  static int make_coroutine(lua_State* state);
  static int sorted_keys(lua_State* state);
  static int next_key(lua_State* state);

  bool spend(int64_t steps);
  bool wants_collection() const { return memory_bytes_ > limits_.memory_bytes + limits_.memory_bytes / 4; }
  void stop_for_memory();
  bool protect(lua_CFunction function);
  void dispatch(lua_State* state, size_t function);

  const Limits limits_;
  const Clock& clock_;
  const uint64_t seed_;
  const std::vector<Function> functions_;
  std::string failure_;
  size_t memory_bytes_ = 0;
  Serial serial_ = 0;
  lua_State* state_ = nullptr;
  lua_State* calling_ = nullptr;
  int main_ = LUA_NOREF;

  // Of the turn that runs.
  Duration spent_{};
  Instant counted_;
  bool blocked_ = false;

  // What functions that raise would otherwise keep in locals.
  Result<Reply> reply_{std::unexpect};
  Bytes scratch_;
  std::vector<KeyOrder> keys_;
};

}  // namespace asterism::application::lua
