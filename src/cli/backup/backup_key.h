// The key of an encrypted backup folder (docs/internals/backups.md#encryption). Pure.
#pragma once

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism {

class BackupKey {
 public:
  static constexpr size_t key_bytes = 32, salt_bytes = 32, tag_bytes = 16;
  /// Sealed bytes are so much longer than plain ones.
  static constexpr size_t overhead_bytes = salt_bytes + tag_bytes;

  /// Takes 64 hexadecimal digits, and white space behind them. Errors: invalid_argument, which does not repeat the
  /// text.
  static Result<BackupKey> parse(std::string_view text);
  /// What parse() takes. It is secret.
  std::string text() const { return to_hex(key_); }

  /// 16 hexadecimal digits that tell keys apart. They are no secret.
  std::string id() const;
  /// 64 hexadecimal digits, which tell nothing of the hash without the key.
  std::string chunk_name(std::string_view hash) const;
  /// Encrypts the bytes, and binds them to the file's name. The salt must be random and new.
  Bytes seal(std::string_view file, BytesView plain, BytesView salt) const;
  /// Errors: corrupt, also for another key or another file's bytes.
  Result<Bytes> open(std::string_view file, BytesView sealed) const;

 private:
  explicit BackupKey(Bytes key) : key_(std::move(key)) {}
  Bytes derive(std::string_view purpose, BytesView input) const;

  Bytes key_;
};

}  // namespace asterism
