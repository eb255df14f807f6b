// Runs Lua for EVAL and FCALL. Pure.
#pragma once

#include "services/keys/commands/call.h"
#include "services/keys/script/script.h"

namespace asterism::keys {

struct LuaCall {
  enum class Access : uint8_t { none, read, write };

  /// Stands for the source in the cache of compiled scripts.
  BytesView name;
  std::function<Result<Bytes>()> source;
  Arguments keys{}, arguments{};
  /// What redis.call may do.
  Access access = Access::none;
  script::Flags flags{};
};

/// `numkeys` and so many keys.
Result<Arguments> take_script_keys(Call& call);
/// Errors: those of script::run(); invalid_argument (OOM), if its flags do not let it begin above maxmemory.
Status run_lua(Call& call, const LuaCall& lua, resp::Reply& reply);

}  // namespace asterism::keys
