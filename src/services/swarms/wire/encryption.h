// The cryptography of Message Stream Encryption. It hides the protocol from filters, and authenticates nobody. Pure.
#pragma once

#include <array>
#include <span>

#include "engine/base/bytes.h"

namespace asterism::swarms {

inline constexpr size_t public_key_bytes = 96;

/// Diffie-Hellman: `base` to the power of `secret`. The base "\2" gives the public key.
Bytes raise_key(BytesView base, BytesView secret);

/// RC4 without its first 1,024 bytes.
class Rc4 {
 public:
  /// The key is not empty.
  explicit Rc4(BytesView key);
  void apply(std::span<char> bytes);
  Bytes applied(Bytes bytes) {
    apply(bytes);
    return bytes;
  }

 private:
  std::array<uint8_t, 256> state_{};
  uint8_t i_ = 0, j_ = 0;
};

}  // namespace asterism::swarms
