// Runs the Lua 5.1 scripts of EVAL. Every replica runs each script, so a run depends on nothing but its Run and the
// replies to its commands. Pure.
#pragma once

#include <functional>
#include <span>

#include "engine/base/result.h"
#include "services/keys/resp/reply.h"

namespace asterism::keys::script {

/// The script's name: its SHA-1 in lower-case hexadecimal.
std::string name_of(BytesView source);

/// What the line `#!lua flags=…` declares.
struct Flags {
  bool is_declared = false;  // the script has that line
  bool no_writes = false, allow_oom = false;
};

/// Compiles the script. Errors: invalid_argument with Redis's text, which begins with its code ("ERR …").
Result<Flags> check(BytesView source);

struct Run {
  BytesView name;
  /// Called only if the script is not compiled yet. Its error ends the run. The cache belongs to the thread, so the
  /// caller must decide by itself whether the script exists.
  std::function<Result<Bytes>()> source;
  std::span<const BytesView> keys, arguments;
  /// Runs a command of redis.call, and writes its reply, which may be an error reply. An Error ends the run, and no
  /// pcall catches it. It may count `instructions` down, and must call neither `check` nor `run`.
  std::function<Status(std::span<const BytesView> command, resp::Reply& reply)> call;
  /// The instructions that are left, which the run counts down. Scripts of one transaction share them.
  uint64_t& instructions;
  /// Seeds math.random. The same on all replicas, and another for each run.
  uint64_t seed = 0;
};

/// Writes the script's result, or the error reply that Redis gives where it raises. Errors, after which the caller
/// drops the reply and undoes the script's commands: those of `source` and `call`; too_large, at a limit of
/// instructions or memory.
Status run(const Run& run, resp::Reply& reply);

}  // namespace asterism::keys::script
