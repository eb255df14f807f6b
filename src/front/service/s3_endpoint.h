// S3 for a service whose port serves other parts of AWS, so that clients need one endpoint, and for one that
// keeps files in buckets.
#pragma once

#include "engine/base/hash.h"
#include "front/http/http_exchange.h"
#include "front/service/neighbours.h"

namespace asterism {

/// The bucket of a user's Iceberg tables. Objects get their bucket's owner, so each owner has a bucket. A commit
/// renames a file there, so the bucket must stay a directory.
inline std::string iceberg_bucket_of(std::string_view owner) {
  constexpr size_t shown_owner_bytes_max = 40;
  if (owner.empty()) return "iceberg";
  const bool fits_bucket = owner.size() <= shown_owner_bytes_max &&
                           owner.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789") == std::string_view::npos;
  return fits_bucket ? fmt::format("iceberg-{}", owner) : fmt::format("iceberg-x-{:016x}", xxh3(owner));
}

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
