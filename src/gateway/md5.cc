#include "gateway/md5.h"

#include <openssl/evp.h>

#include "base/assert.h"

namespace asterism {

Bytes md5(BytesView bytes) {
  // Looking the algorithm up takes longer than a short digest.
  static const EVP_MD* const algorithm = EVP_MD_fetch(nullptr, "MD5", nullptr);
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned digest_bytes = 0;
  ASSERT(EVP_Digest(bytes.data(), bytes.size(), digest, &digest_bytes, algorithm, nullptr) == 1);
  return {reinterpret_cast<const char*>(digest), digest_bytes};
}

}  // namespace asterism
