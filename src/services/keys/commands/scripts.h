// Runs Lua for EVAL and FCALL. Pure.
#pragma once

#include "services/keys/commands/call.h"

namespace asterism::keys {

struct LuaCall {
  enum class Access : uint8_t { none, read, write };

  /// Stands for the source in the cache of compiled scripts.
  BytesView name;
  std::function<Result<Bytes>()> source;
  Arguments keys{}, arguments{};
  /// What redis.call may do.
  Access access = Access::none;
};

/// `numkeys` and so many keys.
Result<Arguments> take_script_keys(Call& call);
/// Errors: those of script::run().
Status run_lua(Call& call, const LuaCall& lua, resp::Reply& reply);

}  // namespace asterism::keys
