// One Lua state with bounded memory, whose coroutines are interrupted. It reaches nothing but the functions it is
// given.
//
// A coroutine that exceeds a limit gets a verdict: each of its steps then raises an error, which no `pcall` holds. The
// library's `sys.attempt` lifts the verdict, so it ends only the call or the process that is within that.
#pragma once

#include <optional>

#include "services/applications/lua/values.h"
#include "services/applications/lua/work_clock.h"

namespace asterism::applications::lua {

/// Errors: invalid_argument with Lua's message.
Status check_syntax(const std::string& name, std::string_view source);

class Sandbox {
 public:
  struct Limits {
    size_t memory_bytes = 0;
    /// The processor time that a coroutine may use without waiting. A step of the interpreter counts as at least 10 ns.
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
    Heap::Share share = 0;
    Duration busy{};
    std::string verdict{};    // which limit it has exceeded; empty if none
    std::string traceback{};  // of its verdict, or of its latest error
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
  /// It serves a request, and waits while other requests have much memory.
  void mark_as_request(const Coroutine& coroutine) { heap_.mark_as_request(coroutine.share); }
  /// What the coroutine has allocated so far belongs to the application from now on.
  void settle(const Coroutine& coroutine) { heap_.settle(coroutine.share); }
  /// When to ask again, if the coroutine may not be resumed now.
  std::optional<Instant> postponement(const Coroutine& coroutine);
  /// Runs it for a fraction of a millisecond.
  Pause resume(Coroutine& coroutine);
  /// Call it after each turn. True if the memory is exceeded: then pass all coroutines to blame_for_memory(). If ending
  /// coroutines cannot help, the sandbox fails instead.
  bool check_memory();
  /// True if it is among those that have the most, and must end. Resume it then.
  bool blame_for_memory(Coroutine& coroutine);

  /// Why no code runs any more; empty while it does.
  const std::string& failure() const { return failure_; }
  void stop(std::string why);
  size_t memory_bytes() const { return heap_.bytes(); }

  /// As lua_rawset, for a table of all processes: if it grows, its memory does not count for the one that runs. Raises.
  static void set_in_shared_table(lua_State* state, int index);

 private:
  static Sandbox& of(lua_State* state);
  static void* allocate(void* self, void* block, size_t old_size, size_t size);
  static void on_count(lua_State* state, lua_Debug*);
  // Functions that Lua calls. They raise.
  static int open(lua_State* state);
  static int make_entry(lua_State* state);
  static int call_function(lua_State* state);
  static int make_coroutine(lua_State* state);
  static int resume_nested(lua_State* state);
  static int call_protected(lua_State* state);
  static int end_protected(lua_State* state, int status, lua_KContext outside);
  static int attempt(lua_State* state);
  static int note_error(lua_State* state);
  static int end_attempt(lua_State* state, int status, lua_KContext outside);

  bool is_ending() const { return !failure_.empty() || !current_->verdict.empty(); }
  void set_hook(lua_State* thread) const;
  bool spend(int64_t steps);
  void condemn(Coroutine& coroutine, std::string_view why);
  bool wants_collection() const { return blamed_.empty() && heap_.bytes() > limits_.memory_bytes / 4 * 5; }
  void collect();
  bool is_stuck(size_t size);
  void refuse(size_t type, std::string_view why);
  bool must_wait_for_memory(const Coroutine& coroutine);
  bool protect(lua_CFunction function);
  void dispatch(lua_State* state, size_t function);

  const Limits limits_;
  const Clock& clock_;
  WorkClock work_clock_{clock_};
  const uint64_t seed_;
  const std::vector<Function> functions_;
  Heap heap_;
  std::string failure_;
  lua_State* state_ = nullptr;
  lua_State* calling_ = nullptr;
  int main_ = LUA_NOREF;

  std::set<Heap::Share> blamed_;  // their verdicts for memory are not lifted yet
  /// Exists while requests have more than half of the memory.
  struct Shortage {
    Heap::Share awaited = 0;  // the request for which the others wait
    Instant since{};          // they wait for that one
    bool has_collected = false, is_given_up = false;
  };
  std::optional<Shortage> shortage_;
  std::optional<Instant> rests_until_;

  // Of the turn that runs.
  Coroutine between_turns_;
  Coroutine* current_ = &between_turns_;
  bool next_block_is_shared_ = false;
  lua_State* running_ = nullptr;  // its thread, or one of the user's that it has resumed
  Duration spent_{};
  Duration counted_{};  // the work clock at the latest hook
  /// Since then: the latest large block, and how often one was slowly followed by a stack of twice its size.
  struct Growth {
    size_t bytes = 0;
    Duration at{};  // of the work clock
    int slow_doublings = 0;
  } growth_;
  bool blocked_ = false;

  // What functions that raise would otherwise keep in locals.
  Result<Reply> reply_{std::unexpect};
  Bytes scratch_;
  RecentTerms recent_terms_;
  std::string refusal_;  // why the latest allocation has failed
  /// A copy for Lua, whose allocation for it may replace `refusal_`. A local one would leak at Lua's error.
  std::string pushed_refusal_;
};

}  // namespace asterism::applications::lua
