#include "cli/backup/bucket_lock.h"

#include <charconv>

#include "cli/backup/backup_store.h"
#include "engine/runtime/real/secret.h"
#include "front/command/output.h"

namespace asterism {
namespace {

constexpr uint64_t lock_bytes_max = 1 << 10;
constexpr size_t lock_owner_bytes = 16;
constexpr Duration lock_watched_every = 1s, lock_release_limit = 5s;

/// The empty file of a local folder that was copied into the bucket is free.
Duration lease_in(BytesView line) {
  uint32_t seconds = 0;
  std::from_chars(line.data(), line.data() + line.size(), seconds);
  return std::min<Duration>(std::chrono::seconds(seconds), BucketLock::lease);
}

}  // namespace

BucketLock::~BucketLock() {
  if (etag_.empty()) return;
  (void)client_.put_if(backup_lock_file, fmt::format("0 {} free\n", owner_), etag_, client_.now() + lock_release_limit);
}

/// Returns the lock's ETag, which is empty if there is no lock yet.
Result<std::string> BucketLock::wait_until_free() {
  const Result<S3Client::Object> first = client_.get(backup_lock_file, lock_bytes_max);
  if (!first && first.error().code == ErrorCode::not_found) return std::string();
  if (!first) return fail(first.error());
  const Duration its_lease = lease_in(first->bytes);
  if (its_lease > 0s)
    print_error(fmt::format("{} is locked: waiting up to {} s to see whether that backup still runs", client_.url(),
                            its_lease / 1s));
  const Instant expires = client_.now() + its_lease;
  while (client_.now() < expires) {
    client_.pause(lock_watched_every);
    TRY(const S3Client::Object later, client_.get(backup_lock_file, lock_bytes_max));
    if (lease_in(later.bytes) == 0s) return later.etag;
    if (later.etag != first->etag) return fail(ErrorCode::already_exists, "the lock was renewed");
  }
  return first->etag;
}

/// A write whose outcome is unknown is repeated with the same bytes, by which the client recognises it.
Status BucketLock::write(const std::string& etag) {
  const Instant sent_at = client_.now();
  const std::string line = fmt::format("{} {} {}\n", lease / 1s, owner_, renewals_);
  TRY(etag_, client_.put_if(backup_lock_file, line, etag));
  ++renewals_;
  renewed_at_ = sent_at;
  return {};
}

/// A server that ignores a condition would let two writers in.
Status BucketLock::check_conditions() {
  for (const char* wrong_etag : {"", "\"00000000000000000000000000000000\""}) {
    const auto written = client_.put_if(backup_lock_file, fmt::format("0 {} probe\n", owner_), wrong_etag);
    if (written || etag_.empty())
      return fail(ErrorCode::unsupported,
                  "the server of {} ignores If-Match or If-None-Match, so two backups could destroy each other: "
                  "upgrade it, or back up into a folder",
                  client_.url());
    if (written.error().code != ErrorCode::already_exists) return fail(written.error());
  }
  return {};
}

Status BucketLock::acquire() {
  owner_ = to_hex(secret_bytes(lock_owner_bytes));
  const Result<std::string> etag = wait_until_free();
  const Status taken = etag ? write(*etag) : Status(fail(etag.error()));
  if (!taken && taken.error().code == ErrorCode::already_exists)
    return fail(ErrorCode::already_exists, "another backup into {} is running", client_.url());
  TRY_STATUS(taken);
  return check_conditions();
}

Status BucketLock::renew() {
  ASSERT(!owner_.empty());
  if (!etag_.empty()) {
    const Status renewed = write(etag_);
    if (renewed || renewed.error().code != ErrorCode::already_exists) return renewed;
    etag_.clear();
  }
  return fail(ErrorCode::closed, "another backup has taken the lock of {}, since this one was silent for {} s",
              client_.url(), lease / 1s);
}

Status BucketLock::renew_if_due() {
  if (owner_.empty()) return {};
  const bool is_fresh = !etag_.empty() && client_.now() < renewed_at_ + renewed_every;
  return is_fresh ? Status() : renew();
}

}  // namespace asterism
