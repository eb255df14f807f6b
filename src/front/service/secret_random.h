// Random numbers that nobody can guess, for keys and passwords.
#pragma once

#include "front/service/service.h"

namespace asterism {

/// OpenSSL's generator; in the simulator, whose runs must repeat, the node's own. The context must outlive it.
class SecretRandom final : public Random {
 public:
  explicit SecretRandom(const ServiceContext& context) : context_(context) {}

  uint64_t next() override;
  Bytes bytes(size_t size);

 private:
  const ServiceContext& context_;
};

}  // namespace asterism
