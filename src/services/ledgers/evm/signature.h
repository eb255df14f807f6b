// ECDSA over secp256k1 as Ethereum uses it: the signer's address follows from the signature.
#pragma once

#include <optional>

#include "services/ledgers/types.h"

namespace asterism::ledgers {

struct Signature {
  uint256 r, s;
  bool odd_y = false;  // which of the two points with x = r was meant

  bool operator==(const Signature&) const = default;
};

inline constexpr uint256 secp256k1_order{0xffffffffffffffff, 0xfffffffffffffffe, 0xbaaedce6af48a03b,
                                         0xbfd25e8cd0364141};

/// Nothing where no key can have made the signature.
std::optional<Address> recover_signer(const Hash& digest, const Signature& signature);

/// Nothing where the private key is zero or not below the order. Signatures are deterministic (RFC 6979), s is in the
/// lower half.
std::optional<Address> address_of_key(const Hash& private_key);
std::optional<Signature> sign(const Hash& digest, const Hash& private_key);

}  // namespace asterism::ledgers
