// The requests of `mc admin` that setup scripts for MinIO make: users with chosen secrets, and named policies.
#pragma once

#include "services/files/s3/call.h"

namespace asterism::s3 {

/// Used by one core.
class Administration {
 public:
  /// Whether the request is one of `mc admin`, given that there is no bucket "minio".
  static bool is_asked(const Request& request);
  /// The call's requester must be set.
  Task<Response> serve(Call& call);

 private:
  Semaphore turn_{1};  // one request at a time, since decrypting a body takes much memory
};

}  // namespace asterism::s3
