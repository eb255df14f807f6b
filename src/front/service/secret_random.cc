#include "front/service/secret_random.h"

#include <openssl/rand.h>

namespace asterism {

uint64_t SecretRandom::next() {
  const bool is_simulated = context_.disk_path.empty();
  if (is_simulated) return context_.random.next();
  uint64_t number = 0;
  const int done = RAND_bytes(reinterpret_cast<unsigned char*>(&number), sizeof number);
  ASSERT(done == 1);  // OpenSSL fails only if the kernel has no source of randomness
  return number;
}

Bytes SecretRandom::bytes(size_t size) {
  Bytes all;
  while (all.size() < size) ByteWriter(all).u64_be(next());
  all.resize(size);
  return all;
}

}  // namespace asterism
