// Reads an RDB file, Redis's snapshot, as a stream, and tells the commands that rebuild each value. Pure.
#pragma once

#include <optional>

#include "services/keys/rdb/rdb_format.h"
#include "services/keys/rdb/rdb_input.h"
#include "services/keys/rdb/rdb_packed.h"

namespace asterism::rdb {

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

  /// Whether the arguments of the next step of the same value may be appended to this one's.
  bool takes_members_of(const Step& next) const {
    if (command != next.command) return false;
    return command == "RPUSH" || command == "SADD" || command == "ZADD" || command == "HSET";
  }
};

/// An error of any call ends the reading.
class Sink {
 public:
  virtual ~Sink() = default;
  virtual Status begin(const Key& key) = 0;
  /// One piece of a string (APPEND), one member of a collection (RPUSH, SADD, ZADD, HSET), a field that expires
  /// (HSETEX with PXAT and a time that may have passed), a document (JSON.SET), or a part of a stream.
  virtual Status add(Step step) = 0;
  virtual Status end() = 0;
  /// The key has a value that no command rebuilds. There is no begin() for it.
  virtual Status skip_key(const Key& key, const std::string& reason) = 0;
  /// As FUNCTION LOAD takes it.
  virtual Status add_library(BytesView code) = 0;
  /// The file has something else: "data of the module search".
  virtual Status skip_other(const std::string& what) = 0;
};

class DiscardingSink : public Sink {
 public:
  Status begin(const Key&) override { return {}; }
  Status add(Step) override { return {}; }
  Status end() override { return {}; }
  Status skip_key(const Key&, const std::string&) override { return {}; }
  Status add_library(BytesView) override { return {}; }
  Status skip_other(const std::string&) override { return {}; }
};

/// Stops behind the checksum, which it can check only after all keys were told. It holds one string of the file at a
/// time, and the pending entries of one consumer group. Errors: corrupt; unsupported; too_large; those of the source
/// and of the sink.
Status read(Source source, Sink& sink);
/// The same for a type and its value, as DUMP has them.
Status read_value(BytesView bytes, uint64_t string_bytes_max, const std::function<Status(Step)>& take);

}  // namespace asterism::rdb
