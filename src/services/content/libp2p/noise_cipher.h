// The frames of Noise, and ChaCha20-Poly1305 for one direction of a connection. Pure.
#pragma once

#include <optional>

#include "engine/base/buffer.h"
#include "engine/base/result.h"

struct evp_cipher_ctx_st;

namespace asterism::content {

/// Each message takes the next nonce.
class NoiseCipher {
 public:
  static constexpr size_t key_bytes = 32, tag_bytes = 16, frame_plaintext_bytes_max = 65535 - tag_bytes;

  explicit NoiseCipher(BytesView key);

  /// One message without a length, for the handshake.
  Bytes seal(BytesView plaintext, BytesView associated);
  /// As many frames as the pieces need, each behind its length.
  Bytes seal_frames(std::span<const Buffer> pieces);
  /// Decrypts in place. Errors: corrupt.
  Result<BytesView> open(std::span<char> message, BytesView associated = {});

 private:
  void begin(bool encrypts, BytesView associated);
  char* apply(BytesView from, char* to);
  char* append_tag(char* to);

  std::unique_ptr<evp_cipher_ctx_st, void (*)(evp_cipher_ctx_st*)> context_;
  uint64_t nonce_ = 0;
};

/// Cuts received bytes into frames. It copies only a frame that lies across two reads.
class NoiseFrames {
 public:
  /// At first, and after next() has yielded none.
  void feed(Bytes bytes);
  /// Valid until the next call.
  std::optional<std::span<char>> next();

 private:
  void gather(size_t size);

  Bytes received_;
  size_t taken_ = 0;
  Bytes partial_;
  bool is_partial_taken_ = false;
};

}  // namespace asterism::content
