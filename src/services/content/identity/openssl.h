// Owners of OpenSSL's objects, and its type for bytes.
#pragma once

#include <openssl/evp.h>

#include <memory>

#include "engine/base/bytes.h"

namespace asterism::content {

struct OpenSslFree {
  void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
  void operator()(EVP_PKEY_CTX* context) const { EVP_PKEY_CTX_free(context); }
  void operator()(EVP_MD_CTX* context) const { EVP_MD_CTX_free(context); }
};
template <class T>
using OpenSsl = std::unique_ptr<T, OpenSslFree>;

inline unsigned char* writable_octets(char* bytes) { return reinterpret_cast<unsigned char*>(bytes); }

}  // namespace asterism::content
