// The handshake Noise_XX_25519_ChaChaPoly_SHA256 with libp2p's payload, as a step machine. Pure.
#pragma once

#include "engine/ports/random.h"
#include "services/content/identity/peer_id.h"
#include "services/content/libp2p/noise_cipher.h"

namespace asterism::content {

inline constexpr std::string_view noise_protocol = "/noise";

/// The initiator writes, reads and writes; the responder reads, writes and reads. Nothing is called after an error.
class NoiseHandshake {
 public:
  struct Ciphers {
    NoiseCipher sending, receiving;
  };

  /// The keys are hashes of random numbers and of the identity's seed, so they stay secret although the numbers of
  /// the Random port may be guessed. `identity` must outlive it.
  NoiseHandshake(const PrivateKey& identity, bool is_initiator, Random& random);

  bool is_done() const { return messages_ == 3; }
  bool is_our_turn() const { return is_initiator_ == (messages_ % 2 == 0); }
  /// Errors of both: corrupt.
  Result<Bytes> write();
  Status read(BytesView message);
  /// Known, and proved, once the peer's payload was read.
  const std::optional<PeerId>& remote() const { return remote_; }
  /// Once it is done.
  Ciphers split() const;

 private:
  void mix_hash(BytesView bytes);
  Status mix_shared_secret(BytesView secret_key, BytesView public_key);
  Bytes encrypt(BytesView plaintext);
  Result<Bytes> decrypt(BytesView ciphertext);
  Bytes payload(BytesView static_public) const;
  Status check_payload(BytesView bytes, BytesView static_public);

  const PrivateKey& identity_;
  const bool is_initiator_;
  int messages_ = 0;
  Bytes ephemeral_secret_, static_secret_, remote_ephemeral_;
  Bytes hash_, chaining_key_;
  std::optional<NoiseCipher> cipher_;
  std::optional<PeerId> remote_;
};

}  // namespace asterism::content
