// What one run or compilation has outside Lua's heap: its limits, its settings, and the buffers that functions called
// by Lua cannot keep in locals. Pure.
#pragma once

#include <csetjmp>
#include <vector>

#include "services/keys/resp/value.h"
#include "services/keys/script/heap.h"
#include "services/keys/script/script.h"

namespace asterism::keys::script {

/// Copying, comparing or allocating this many bytes costs one instruction.
inline constexpr size_t bytes_per_instruction = 32;
/// Of tables in JSON and MessagePack. It bounds the recursion of their codecs.
inline constexpr int codec_depth_max = 1000;

/// What a script can set with the functions of cjson.
struct JsonSettings {
  enum Choice { off, on, as_null };

  int converts_sparse_arrays = off;
  int sparse_ratio = 2;
  int sparse_safe_size = 10;
  int encode_depth_max = codec_depth_max;
  int decode_depth_max = codec_depth_max;
  int precision = 14;
  int keeps_buffer = on;  // has no effect
  int encodes_invalid_numbers = off;
  int decodes_invalid_numbers = on;
};

struct Session {
  Heap& heap;
  uint64_t& instructions;
  const Run* run = nullptr;  // null in a compilation

  bool is_library_writable = false;
  size_t source_bytes = 0;      // of the script and of all that it has loaded
  uint64_t compiled_jumps = 0;  // of `else` and `break`, in the chunk that is being compiled

  resp::Protocol protocol = resp::Protocol::resp2;  // of redis.call
  uint64_t random_state = 0;
  JsonSettings json{};

  Bytes text{};  // for a function that builds a string and meanwhile runs no code of the script
  std::vector<BytesView> command{};
  resp::Value command_reply{};

  uint64_t unreported_instructions = 0;
  Status outcome{};
  std::jmp_buf exit{};
};

/// Set within run_session, except while that may give way. The hooks have no argument that leads to it.
extern constinit thread_local Session* current_session;
inline Session& session() { return *current_session; }

/// Calls `work`, which may use Lua, and returns the error that stopped it. Lua's state is unusable after an error.
Status run_session(Session& started, const std::function<void()>& work);

/// Jumps out of run_session, past every pcall and coroutine. `outcome` must hold the error.
[[noreturn]] void stop_session();
[[noreturn]] void stop_at_instruction_limit();
[[noreturn]] void stop_at_memory_limit();

/// May give way, and stops a run whose fiber was stopped.
void report_instructions();

/// Stops the session if fewer instructions are left. May give way.
inline void charge(uint64_t instructions) {
  constexpr uint64_t reported_every = 4096;
  uint64_t& left = session().instructions;
  if (instructions > left) [[unlikely]]
    stop_at_instruction_limit();
  left -= instructions;
  session().unreported_instructions += instructions;
  if (session().unreported_instructions >= reported_every) [[unlikely]]
    report_instructions();
}
inline void charge_bytes(size_t bytes) { charge(1 + bytes / bytes_per_instruction); }

/// Appends to the session's `text`, within the limits.
void append_text(BytesView bytes);

}  // namespace asterism::keys::script
