// Scripts and private keys as people copy them, in the forms of regtest.
#pragma once

#include <optional>
#include <string>

#include "engine/base/result.h"
#include "services/ledgers/bitcoin/hash.h"
#include "services/ledgers/extended_key.h"

namespace asterism::bitcoin {

/// Base58 with a checksum (pay to a key's or a script's hash), Bech32 (SegWit, BIP 173) or Bech32m (later witness
/// versions, BIP 350). Nothing for scripts that have no address.
std::optional<std::string> address_of(BytesView script);
/// Errors: invalid_argument.
Result<Bytes> script_of(std::string_view address);

/// The wallet import format, of keys whose public key is compressed.
std::string format_private_key(const Hash& key);
Result<Hash> parse_private_key(std::string_view text);

/// A tpub or a tprv (BIP 32).
struct ParsedExtendedKey {
  ledgers::ExtendedKey key;
  std::string public_text;  // its tpub
};
std::optional<ParsedExtendedKey> parse_extended_key(std::string_view text);

}  // namespace asterism::bitcoin
