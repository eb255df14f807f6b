// Output descriptors (BIP 380 to 386) of one key, without ranges: each names a set of outputs.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "ledger/bitcoin/hash.h"

namespace asterism::bitcoin {

struct Descriptor {
  std::string text;            // without its checksum
  std::vector<Bytes> scripts;  // of the outputs
  std::optional<Hash> private_key{};
};

/// addr, raw, pk, pkh, wpkh, sh(wpkh), tr and combo, with a compressed public key or a private key. A checksum must be
/// right, and is there where it is needed. Errors: invalid_argument.
Result<Descriptor> parse_descriptor(std::string_view text, bool needs_checksum = false);
std::string descriptor_checksum(std::string_view text);
std::string with_checksum(const std::string& text);
/// By its address, or by its bytes where it has none; with a checksum.
std::string describe(BytesView script);

}  // namespace asterism::bitcoin
