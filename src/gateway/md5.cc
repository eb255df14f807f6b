#include "gateway/md5.h"

#include <openssl/evp.h>

#include "base/assert.h"

namespace asterism {

Bytes md5(BytesView bytes) {
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned digest_bytes = 0;
  ASSERT(EVP_Digest(bytes.data(), bytes.size(), digest, &digest_bytes, EVP_md5(), nullptr) == 1);
  return {reinterpret_cast<const char*>(digest), digest_bytes};
}

}  // namespace asterism
