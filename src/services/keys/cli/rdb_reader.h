// Reads an RDB file, Redis's snapshot, as a stream, and tells the commands that rebuild each value. Pure.
#pragma once

#include <optional>

#include "services/keys/cli/rdb_input.h"
#include "services/keys/cli/rdb_packed.h"

namespace asterism::rdb {

/// That of Redis 7.4. Valkey 8 writes 11.
inline constexpr int64_t version_max = 12;

struct Key {
  uint64_t database = 0;
  Bytes name{};
  std::optional<int64_t> expires_ms{};  // since 1970
};

/// A command without its key: {"HSET", {field, value}}, {"XGROUP", {group, id}, "CREATE"}.
struct Step {
  std::string_view command;
  Elements arguments{};
  std::string_view subcommand{};  // stands before the key
};

/// An error of any call ends the reading.
class Sink {
 public:
  virtual ~Sink() = default;
  virtual Status begin(const Key& key) = 0;
  /// One piece of a string (APPEND), one member of a collection (RPUSH, SADD, ZADD, HSET), or a part of a stream.
  virtual Status add(Step step) = 0;
  virtual Status end() = 0;
  /// The key has a value that no command rebuilds. There is no begin() for it.
  virtual Status skip_key(const Key& key, const std::string& reason) = 0;
  /// The file has something that is no key: "the function library mylib".
  virtual Status skip_other(const std::string& what) = 0;
};

/// Stops behind the checksum, which it can check only after all keys were told. It holds one string of the file at a
/// time, and the pending entries of one consumer group. Errors: corrupt; unsupported; too_large; those of the source
/// and of the sink.
Status read(Source source, Sink& sink);

}  // namespace asterism::rdb
