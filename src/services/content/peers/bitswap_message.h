// The messages of bitswap 1.2.0, which are also valid in 1.1.0. Pure.
#pragma once

#include <vector>

#include "engine/base/buffer.h"
#include "services/content/ipld/cid.h"

namespace asterism::content {

inline constexpr std::string_view bitswap_protocol = "/ipfs/bitswap/1.2.0",
                                  old_bitswap_protocol = "/ipfs/bitswap/1.1.0";

struct WantlistEntry {
  enum class Kind : uint8_t { block, have, cancel };

  Cid cid{};
  Kind kind = Kind::block;
  int32_t priority = 0;  // the highest is served first
  bool sends_dont_have = false;

  bool operator==(const WantlistEntry&) const = default;
};

struct BlockPresence {
  Cid cid{};
  bool is_present = false;

  bool operator==(const BlockPresence&) const = default;
};

/// A message names no block's digest: the receiver computes it.
struct SentBlock {
  Cid prefix{};  // the digest has its length, and any content
  Buffer bytes{};
};

struct BitswapMessage {
  static constexpr size_t bytes_max = 4 << 20;
  /// Of each of the three lists. The decoder leaves out what is beyond it.
  static constexpr size_t entries_max = 8192;

  std::vector<WantlistEntry> wants{};
  bool replaces_wantlist = false;
  std::vector<SentBlock> blocks{};
  std::vector<BlockPresence> presences{};

  /// The blocks share `bytes`. Entries with a malformed CID are left out. Errors: corrupt, too_large (a block).
  static Result<BitswapMessage> decode(const Buffer& bytes);
  /// Behind its length. Large blocks are shared, not copied.
  Buffers encode() const;
};

}  // namespace asterism::content
