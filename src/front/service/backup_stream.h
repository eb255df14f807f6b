// The bytes of one part of a backup: records, cut into chunks. Pure.
//
// A record is its item and its value, each behind its length as a varint. The format is released with backups.
#pragma once

#include <deque>
#include <optional>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism {

/// A record with an item is a head: it begins a topic, a file, an application. Records without one are its content.
struct BackupRecord {
  std::string item{};
  Bytes value{};

  bool is_head() const { return !item.empty(); }
  bool operator==(const BackupRecord&) const = default;
};

/// The same in the bytes of a decoder, until that is called again.
struct BackupRecordView {
  std::string_view item{};
  BytesView value{};

  bool is_head() const { return !item.empty(); }
  BackupRecord copy() const { return {.item = std::string(item), .value = Bytes(value)}; }
};

/// Of item and value together.
inline constexpr size_t backup_record_bytes_max = 256 << 20;

void append_backup_record(Bytes& out, std::string_view item, BytesView value);

/// Reads records from bytes that are cut anywhere.
class BackupDecoder {
 public:
  void feed(Bytes bytes);
  /// None: more bytes are needed. Errors: corrupt.
  Result<std::optional<BackupRecordView>> next();
  /// After the last record. Errors: corrupt, if the bytes ended within a record.
  Status finish() const;

 private:
  Bytes bytes_;
  size_t decoded_ = 0;
};

/// Ends chunks behind records that it chooses by their hash. So a record that is added or removed changes few chunks,
/// and the next backup finds the others in its folder.
class BackupChunker {
 public:
  static constexpr size_t bytes_min = 64 << 10, bytes_usual = 512 << 10, bytes_max = 2 << 20;

  void add(std::string_view item, BytesView value);
  /// Ends the open chunk, unless it is empty.
  void cut();
  /// The oldest chunk that has ended.
  std::optional<Bytes> take();

 private:
  Bytes open_;
  std::deque<Bytes> ended_;
};

/// A key with its value, as the value of a record.
struct BackupPair {
  BytesView key{}, value{};

  Bytes encode() const;
  /// The views point into `bytes`. Errors: corrupt.
  static Result<BackupPair> decode(BytesView bytes);
};

}  // namespace asterism
