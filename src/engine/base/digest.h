// Cryptographic hashes. MD5 and SHA-1 are no defence against forgery: they are here because other systems prescribe
// them.
#pragma once

#include "engine/base/bytes.h"

namespace asterism {

enum class Digest : uint8_t {
  md5,
  sha1,
  sha224,
  sha256,
  sha384,
  sha512,
  sha3_224,
  sha3_256,
  sha3_384,
  sha3_512,
  ripemd160
};

Bytes digest_of(Digest kind, BytesView bytes);
/// RFC 2104.
Bytes hmac_of(Digest kind, BytesView key, BytesView message);

inline Bytes md5(BytesView bytes) { return digest_of(Digest::md5, bytes); }
inline Bytes sha1(BytesView bytes) { return digest_of(Digest::sha1, bytes); }
inline Bytes sha256(BytesView bytes) { return digest_of(Digest::sha256, bytes); }
inline Bytes hmac_sha256(BytesView key, BytesView message) { return hmac_of(Digest::sha256, key, message); }

}  // namespace asterism
