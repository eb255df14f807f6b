// Output descriptors (BIP 380 to 386): each names a set of outputs, or with a range one set for each index.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "engine/base/result.h"
#include "services/ledgers/bitcoin/hash.h"
#include "services/ledgers/extended_key.h"

namespace asterism::bitcoin {

/// How a key was derived.
struct KeyOrigin {
  Bytes fingerprint{};  // of the master key
  std::vector<uint32_t> path{};

  /// Such as "/84h/1h/0h/0/7".
  std::string path_text() const;
};

struct DescribedKey {
  Bytes public_key{};  // compressed
  std::optional<Hash> private_key{};
  KeyOrigin origin{};
};

/// What a descriptor names at one index.
struct Expansion {
  std::vector<Bytes> scripts{};  // of the outputs
  std::vector<DescribedKey> keys{};
  Bytes redeem_script{}, witness_script{};  // empty: there is none
  std::string text{};                       // a descriptor of just this, with public keys and without its checksum
};

struct Descriptor {
  struct Key {
    ledgers::ExtendedKey key{};  // of a range the parent
    KeyOrigin origin{};
    std::optional<uint32_t> range_offset{};  // 0 or ledgers::hardened; none: no range
  };

  std::string text{}, public_text{};  // without checksums
  bool in_sh = false, in_wsh = false;
  std::string function{};  // within these
  Bytes script{};          // of addr and raw
  std::vector<Key> keys{};
  size_t signatures = 1;  // that spending needs

  bool is_ranged() const;
  bool is_solvable() const { return !keys.empty(); }
  size_t private_keys() const;
  /// Errors: invalid_argument where a hardened step lacks its private key.
  Result<Expansion> expand(uint32_t index = 0) const;
};

/// addr, raw, pk, pkh, wpkh, combo, multi, sortedmulti, tr without scripts, and sh and wsh around them. Keys are
/// compressed, private or extended. A checksum must be right, and is there where it is needed. Errors:
/// invalid_argument.
Result<Descriptor> parse_descriptor(std::string_view text, bool needs_checksum = false);
std::string descriptor_checksum(std::string_view text);
std::string with_checksum(const std::string& text);
/// By its address, or by its bytes where it has none; with a checksum.
std::string describe(BytesView script);

}  // namespace asterism::bitcoin
