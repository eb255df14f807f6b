#include "engine/base/digest.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <array>

#include "engine/base/assert.h"

namespace asterism {

/// Fetched once: with EVP_sha1() and its like, OpenSSL 3 searches its providers for each digest.
static const EVP_MD* evp_algorithm(Digest kind) {
  // In the order of the enum.
  static constexpr std::array names{"MD5",      "SHA1",     "SHA224",   "SHA256",   "SHA384",   "SHA512",
                                    "SHA3-224", "SHA3-256", "SHA3-384", "SHA3-512", "RIPEMD160"};
  static const auto algorithms = [] {
    std::array<const EVP_MD*, names.size()> fetched{};
    for (size_t i = 0; i < names.size(); ++i) fetched[i] = EVP_MD_fetch(nullptr, names[i], nullptr);
    return fetched;
  }();
  return algorithms[static_cast<size_t>(kind)];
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
  ASSERT(HMAC(evp_algorithm(kind), key.data(), static_cast<int>(key.size()), octets(message), message.size(), digest,
              &digest_bytes) != nullptr);
  return {reinterpret_cast<const char*>(digest), digest_bytes};
}

}  // namespace asterism
