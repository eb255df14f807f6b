// A request to one object.
#pragma once

#include "engine/base/result.h"
#include "engine/base/time.h"
#include "services/applications/erlang/term.h"

namespace asterism::applications::objects {

inline constexpr size_t key_bytes_max = 1 << 10;
/// A call waits so long for a node that runs its object, and the object has so long for it.
inline constexpr Duration start_limit = 10s, run_limit = 30s;

/// Its outcome is the function's result. Errors: invalid_argument (the function raised an error); not_found (the
/// application does not run), unavailable and overloaded: nothing was done; closed and timeout: it may have taken
/// effect.
struct Call {
  std::string application{};
  Bytes key{};
  /// As lua/objects.lua takes it: {call, Function, Arguments}, {http, Request}, {info, Message} or {timer, Name}.
  Term request{};
  /// Afterwards it is not begun, since its caller may have given up.
  Instant expiry = Instant::never();

  bool is_timer() const { return request[0].is_atom("timer"); }
};

/// The error of a node that has not begun a call, which is then sent again.
inline std::unexpected<Error> not_started(std::string_view why) { return fail(ErrorCode::not_leader, "{}", why); }

}  // namespace asterism::applications::objects
