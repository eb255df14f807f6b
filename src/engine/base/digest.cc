#include "engine/base/digest.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "engine/base/assert.h"

namespace asterism {

static const EVP_MD* evp_algorithm(Digest kind) {
  // In the order of the enum.
  constexpr const EVP_MD* (*algorithms[])() = {EVP_md5,      EVP_sha1,     EVP_sha224,   EVP_sha256,
                                               EVP_sha384,   EVP_sha512,   EVP_sha3_224, EVP_sha3_256,
                                               EVP_sha3_384, EVP_sha3_512, EVP_ripemd160};
  return algorithms[static_cast<size_t>(kind)]();
}

Bytes digest_of(Digest kind, BytesView bytes) {
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned digest_bytes = 0;
  ASSERT(EVP_Digest(bytes.data(), bytes.size(), digest, &digest_bytes, evp_algorithm(kind), nullptr) == 1);
  return {reinterpret_cast<const char*>(digest), digest_bytes};
}

Bytes hmac_of(Digest kind, BytesView key, BytesView message) {
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned digest_bytes = 0;
  const auto* octets = reinterpret_cast<const unsigned char*>(message.data());
  ASSERT(HMAC(evp_algorithm(kind), key.data(), static_cast<int>(key.size()), octets, message.size(), digest,
              &digest_bytes) != nullptr);
  return {reinterpret_cast<const char*>(digest), digest_bytes};
}

}  // namespace asterism
