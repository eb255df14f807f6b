// The scripts that clients of the sharded port have sent to this node with EVAL. EVAL stores a script in one shard
// only, but clients such as ioredis then send EVALSHA for the keys of any shard. Pure.
#pragma once

#include <map>
#include <optional>

#include "engine/base/bytes.h"

namespace asterism::keys {

class SeenScripts {
 public:
  /// A script above `script_bytes_max` is not kept. When the total exceeds `bytes_max`, all scripts are forgotten.
  static constexpr size_t script_bytes_max = 256 << 10, bytes_max = 4 << 20;

  /// Notes an EVAL or a SCRIPT FLUSH. For an EVALSHA of a known script, returns the equivalent EVAL. Both are packed.
  std::optional<Bytes> see(BytesView request);

 private:
  void keep(BytesView source);

  std::map<std::string, Bytes> sources_;  // the scripts, by their SHA-1 names
  size_t bytes_ = 0;
};

}  // namespace asterism::keys
