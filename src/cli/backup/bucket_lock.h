// The one writer of a bucket's backups (docs/internals/backups.md#one-writer).
//
// The object `lock` has a line "SECONDS OWNER RENEWALS", and changes only by conditional writes. Whoever has seen it
// unchanged for so many seconds may take it. A free lock has 0 seconds.
#pragma once

#include "cli/backup/s3_client.h"

namespace asterism {

class BucketLock {
 public:
  static constexpr Duration lease = 30s, renewed_every = 4s;

  /// The client must outlive it.
  explicit BucketLock(S3Client& client) : client_(client) {}
  BucketLock(const BucketLock&) = delete;
  /// Frees the lock. If that fails, the next writer waits for the lease.
  ~BucketLock();

  /// Waits for the lease of a writer that was killed, and says so. Errors: those of the client; already_exists if
  /// another writer lives; unsupported if the server ignores conditions.
  Status acquire();
  /// Success proves that no other writer has had the lock since acquire(). Errors: those of the client; closed if
  /// another writer has taken it.
  Status renew();
  /// Does nothing before acquire().
  Status renew_if_due();
  /// No other writer can take the lock before this.
  Instant held_until() const { return renewed_at_ + lease; }

 private:
  Result<std::string> wait_until_free();
  Status write(const std::string& etag);
  Status check_conditions();

  S3Client& client_;
  std::string owner_;  // random; empty before acquire()
  std::string etag_;   // of the latest write that succeeded; empty while the lock is not held
  uint64_t renewals_ = 0;
  Instant renewed_at_{0};  // before that write was sent
};

}  // namespace asterism
