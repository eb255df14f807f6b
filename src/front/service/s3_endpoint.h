// S3 for a service whose port serves other parts of AWS, so that clients need one endpoint, and for one that
// keeps files in buckets.
#pragma once

#include "front/http/http_exchange.h"
#include "front/service/neighbours.h"

namespace asterism {

/// The provider of Neighbours::files has this interface too.
class S3Endpoint {
 public:
  /// Null where the files are off or not built.
  static S3Endpoint* among(const Neighbours& neighbours) { return dynamic_cast<S3Endpoint*>(neighbours.files); }

  /// An HttpStreamHandler, which checks the request's signature itself.
  virtual Task<Status> serve_s3(HttpExchange& exchange) = 0;
  /// Makes /buckets, in which any user may then make a directory as a bucket.
  virtual Task<Status> make_buckets_directory() = 0;

 protected:
  ~S3Endpoint() = default;
};

}  // namespace asterism
