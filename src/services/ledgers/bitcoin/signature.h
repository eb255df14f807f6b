// Signatures over secp256k1 as Bitcoin uses them: ECDSA until SegWit, Schnorr's since Taproot.
#pragma once

#include <optional>

#include "services/ledgers/bitcoin/hash.h"

namespace asterism::bitcoin {

/// What BIP 66 asks of an ECDSA signature without its hash type.
bool is_strict_der(BytesView signature);
/// s is in the lower half, so that no third party can turn the signature into its twin (BIP 146).
bool has_low_s(BytesView signature);

/// Takes every encoding that blocks contain, even where BIP 66 does not. Keys have 33 or 65 bytes.
bool verify_ecdsa(BytesView key, BytesView signature, const Hash& digest);

/// BIP 340. The key is an x coordinate, the signature has 64 bytes.
bool verify_schnorr(const Hash& key, BytesView signature, const Hash& digest);

/// Private keys are neither zero nor as large as the group's order; there is nothing for others. Signatures are
/// deterministic, those of ECDSA are in DER with a low s, and all are without hash type.
std::optional<Bytes> compressed_public_key(const Hash& private_key);
std::optional<Bytes> sign_ecdsa(const Hash& private_key, const Hash& digest);
std::optional<Bytes> sign_schnorr(const Hash& private_key, const Hash& digest);

/// Whether the 33 or 65 bytes are a point of the curve.
bool is_public_key(BytesView key);

/// A signed message (BIP 137): 65 bytes from which the signer's public key follows.
std::optional<Bytes> sign_message(const Hash& private_key, BytesView message);
std::optional<Bytes> signer_of_message(BytesView signature, BytesView message);

/// The tree of an output's scripts (BIP 341): a leaf is a script with its version, a branch joins two in either order.
Hash tapleaf_hash(uint8_t version, BytesView script);
Hash tapbranch_hash(const Hash& one, const Hash& other);

struct TaprootKey {
  Hash x;
  bool has_odd_y = false;
};
/// The key of an output that `internal_key` may spend, as well as scripts under `root` (BIP 341); no root: no scripts.
/// Nothing where the internal key is no point's x coordinate.
std::optional<TaprootKey> taproot_output_key(const Hash& internal_key, const std::optional<Hash>& root);
/// The private key of the output that this one may spend, without scripts; nothing where it is none.
std::optional<Hash> taproot_private_key(const Hash& private_key);

}  // namespace asterism::bitcoin
