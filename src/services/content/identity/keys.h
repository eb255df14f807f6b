// The keys of libp2p, which identify peers and sign IPNS records. Pure.
#pragma once

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::content {

enum class KeyType : uint8_t { rsa = 0, ed25519 = 1, secp256k1 = 2, ecdsa = 3 };

struct PublicKey {
  /// An RSA key of 8,192 bits fits.
  static constexpr size_t bytes_max = 2048;

  KeyType type = KeyType::ed25519;
  Bytes data{};

  /// From libp2p's protobuf, in the one form that encode() gives. Errors: invalid_argument.
  static Result<PublicKey> decode(BytesView bytes);
  Bytes encode() const;
  /// False also if `data` is no key of its type, or an RSA key of less than 2,048 or more than 8,192 bits.
  bool verify(BytesView message, BytesView signature) const;

  bool operator==(const PublicKey&) const = default;
};

/// Ed25519.
class PrivateKey {
 public:
  static constexpr size_t seed_bytes = 32;

  /// The seed is the secret, and has exactly `seed_bytes`.
  explicit PrivateKey(BytesView seed);

  const Bytes& seed() const { return seed_; }
  const PublicKey& public_key() const { return public_key_; }
  Bytes sign(BytesView message) const;

 private:
  Bytes seed_;
  PublicKey public_key_;
};

}  // namespace asterism::content
