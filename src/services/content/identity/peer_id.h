// The id of a peer, which is also the form of an IPNS name: the multihash of a public key. Pure.
#pragma once

#include "services/content/identity/keys.h"
#include "services/content/ipld/cid.h"

namespace asterism::content {

struct PeerId {
  Multihash hash{};

  static PeerId of(const PublicKey& key);
  /// Errors of both: invalid_argument.
  static Result<PeerId> decode(BytesView bytes);
  /// Takes base 58 ("12D3Koo…", "Qm…"), and CIDs with the codec libp2p-key ("k51…", "bafz…").
  static Result<PeerId> parse(std::string_view text);

  Bytes bytes() const { return hash.bytes(); }
  /// In base 58.
  std::string text() const;
  /// `cid().text(Multibase::base36)` is the usual form of an IPNS name.
  Cid cid() const { return {.version = 1, .codec = codec::libp2p_key, .hash = hash}; }
  /// The key, if it is short enough to be inlined, as Ed25519 and secp256k1 keys are.
  std::optional<PublicKey> public_key() const;

  auto operator<=>(const PeerId&) const = default;
};

inline std::string format_as(const PeerId& id) { return id.text(); }

}  // namespace asterism::content
