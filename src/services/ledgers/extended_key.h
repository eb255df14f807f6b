// Keys that follow from one another (BIP 32) and from a mnemonic (BIP 39).
#pragma once

#include <secp256k1.h>

#include <optional>

#include "engine/base/result.h"
#include "services/ledgers/types.h"

namespace asterism::ledgers {

/// The one context of libsecp256k1.
inline const secp256k1_context* curve() {
  static const secp256k1_context* const context = secp256k1_context_create(SECP256K1_CONTEXT_NONE);
  return context;
}

/// Children with this bit in their number follow from the private key only.
inline constexpr uint32_t hardened = 0x8000'0000;

struct ExtendedKey {
  Hash chain_code{};
  Bytes public_key{};  // compressed
  std::optional<Hash> private_key{};

  /// Nothing where that is no private key.
  static std::optional<ExtendedKey> of_private(const Hash& private_key, const Hash& chain_code);
  /// The master key, without a passphrase. The words are not looked up, so their checksum is not checked. Errors:
  /// invalid_argument.
  static Result<ExtendedKey> of_mnemonic(std::string_view words);

  /// Nothing for a hardened child of a public key, or where the public key is no point.
  std::optional<ExtendedKey> child(uint32_t number) const;
};

}  // namespace asterism::ledgers
