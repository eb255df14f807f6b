// Where the files of a backup folder lie: in a folder of this machine, or in a bucket. Every call blocks.
#pragma once

#include <memory>

#include "engine/base/buffer.h"
#include "engine/base/result.h"
#include "engine/base/time.h"

namespace asterism {

inline constexpr const char *backup_manifests_folder = "backups", *backup_chunks_folder = "chunks";
inline constexpr const char* backup_lock_file = "lock";

/// Names are relative to the store's root, such as "backups/1.json". Errors of all calls: io and no_space of a local
/// folder; unavailable, unauthorized and invalid_argument of a bucket; closed once another writer has taken the lock.
class BackupStore {
 public:
  enum class Contents : uint8_t { nothing, backups, other_files };
  /// The holder of the lock calls keep_lock() so often.
  static constexpr Duration keep_lock_every = 2s;

  virtual ~BackupStore() = default;
  virtual Result<Contents> contents() = 0;
  /// The files in the folder and in those directly below it, in any order.
  virtual Result<std::vector<std::string>> list(const std::string& folder) = 0;
  /// Errors: not_found, too_large.
  virtual Result<Bytes> read(const std::string& name, uint64_t bytes_max) = 0;
  /// Announces a read.
  virtual void prefetch(const std::string& name) = 0;

  /// Creates the store if need be, and keeps other writers out until this object is destroyed. All that follows needs
  /// the lock. Errors: already_exists if another writer has it.
  virtual Status lock() = 0;
  virtual Status keep_lock() = 0;
  /// Replaces the file. It is durable after sync().
  virtual Status write(const std::string& name, Buffer bytes) = 0;
  /// Adds a file that does not exist, atomically and durably.
  virtual Status create(const std::string& name, BytesView bytes) = 0;
  /// Is durable after sync().
  virtual Status remove(const std::string& name) = 0;
  virtual Status sync() = 0;
};

/// Its lock() also closes the folder to other accounts.
std::unique_ptr<BackupStore> make_local_store(std::string path);

struct S3Access;
/// `url` is s3://BUCKET or s3://BUCKET/PREFIX. Sends no request yet. Errors: invalid_argument.
Result<std::unique_ptr<BackupStore>> make_bucket_store(const std::string& url, const S3Access& access);

}  // namespace asterism
