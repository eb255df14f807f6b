// The folder of `asterism backup`, on this machine or in a bucket. Format 1:
//
//   backups/N.json       the manifest of backup N: a line of JSON, and a line "sha256 <hexadecimal digits>"
//   chunks/XX/HASH       bytes, named by their SHA-256, of which XX is the beginning
//   lock                 held by the command that writes
//
// Format 2 is that of an encrypted folder. The JSON of a manifest is {"format":2,"key":ID,"sealed":BASE64}, with the
// sealed text of format 1. Chunks are sealed, and named by BackupKey::chunk_name.
//
// A manifest is written when all its chunks are durable. Any other chunk may be damaged, so each is checked before use.
#pragma once

#include <map>
#include <set>

#include "cli/backup/backup_place.h"
#include "engine/base/time.h"
#include "engine/runtime/real/files.h"
#include "front/service/backup_stream.h"

namespace asterism {

struct BackupManifest {
  static constexpr int64_t format = 1;
  static constexpr uint64_t bytes_max = 1 << 30;

  /// Its chunks, joined, are records (front/service/backup_stream.h).
  struct Part {
    std::string service{}, name{};
    std::string home{};  // see BackupPlan::Part
    uint64_t bytes = 0;
    std::vector<std::string> chunks{};                  // hashes in hexadecimal digits
    std::map<std::string, std::string> unreplicated{};  // see BackupWriter::has_no_replica

    bool operator==(const Part&) const = default;
  };

  uint32_t number = 0;  // from 1 on
  std::string cluster{};
  std::vector<std::string> members{};  // their host ids, which tell clusters of one name apart
  int64_t given_up = 0;                // by rescues; it tells a rescued cluster from what it was before
  int64_t taken_us = 0;                // when it began
  std::vector<std::string> lacking{};  // empty: it is complete
  std::vector<Part> parts{};           // in the order of saving

  uint64_t bytes() const;
  /// Of all parts.
  std::map<std::string, std::string> unreplicated() const;
  std::string to_text() const;
  /// Errors: corrupt; unsupported for a later format.
  static Result<BackupManifest> parse(BytesView text);
  bool operator==(const BackupManifest&) const = default;
};

/// As manifests name a chunk.
std::string chunk_hash(BytesView bytes);

/// Errors of all calls: also those of its BackupStore.
class BackupFolder {
 public:
  /// A backup into a bucket reads one in so many of the chunks that it finds there, and the next one the next share.
  static constexpr uint32_t bucket_reread_share = 64;

  /// For a bucket it does not look.
  static bool is_at(const std::string& path);
  /// Changes nothing. Errors: not_found; unauthorized if the place's key, or its lack of one, fits no backup.
  static Result<BackupFolder> open_to_read(const BackupPlace& place);
  /// Creates it if need be, and locks it. Errors: invalid_argument if it holds other files; already_exists if another
  /// command writes to it; unauthorized as above.
  static Result<BackupFolder> open_to_write(const BackupPlace& place);

  const std::string& path() const { return path_; }
  /// Ascending.
  Result<std::vector<uint32_t>> numbers() const;
  /// Errors: not_found, corrupt, unsupported; unauthorized if the key does not fit.
  Result<BackupManifest> read_manifest(uint32_t number) const;
  /// Errors: corrupt, naming the file, also if it is missing.
  Result<Bytes> read_chunk(const std::string& hash) const;
  void prefetch_chunk(const std::string& hash) const { store_->prefetch(chunk_file(hash)); }

  // All that follows needs open_to_write().

  /// See BackupStore::keep_lock.
  Status keep_lock() { return store_->keep_lock(); }
  /// Comes before has_chunk().
  Status begin_backup(uint32_t number);
  /// Whether the chunk need not be copied. It is read and checked, in a bucket only if it is in this backup's share.
  bool has_chunk(const std::string& hash) const;
  Status write_chunk(const std::string& hash, Buffer bytes);
  /// Makes the chunks durable, and then the manifest.
  Status write_manifest(const BackupManifest& manifest);
  /// Deletes these backups, and all chunks that the others do not need. Errors: also those of read_manifest().
  Status remove(const std::vector<uint32_t>& deleted);

 private:
  BackupFolder(const BackupPlace& place, std::unique_ptr<BackupStore> store);
  Status check_key() const;
  std::string chunk_file(const std::string& hash) const;

  std::string path_;
  std::optional<BackupKey> key_;
  std::unique_ptr<BackupStore> store_;
  uint32_t begun_number_ = 0;
  std::set<std::string> listed_chunks_;  // the files that a bucket had when that backup began
};

/// The records of a part, each chunk checked. The folder and the part must outlive it.
class PartReader {
 public:
  PartReader(const BackupFolder& folder, const BackupManifest::Part& part) : folder_(folder), part_(part) {}

  /// None at the end. Valid until the next call. Errors: corrupt.
  Result<std::optional<BackupRecordView>> next();
  uint64_t bytes_read() const { return bytes_read_; }

 private:
  const BackupFolder& folder_;
  const BackupManifest::Part& part_;
  BackupDecoder decoder_;
  size_t chunks_read_ = 0, chunks_prefetched_ = 0;
  uint64_t bytes_read_ = 0;
};

}  // namespace asterism
