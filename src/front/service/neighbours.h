// What services use of one another: files, topics, tables and keys, as small interfaces. No service includes another.
//
// Each call acts for a user, and needs that user's permissions. With logins, `user` is a role; without them it is any
// name, which owns the files that it makes. An empty name may do everything.
// All calls can fail with unavailable or timeout; a change may then still take effect.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/id.h"
#include "engine/runtime/task.h"
#include "front/access/access.h"
#include "front/service/fence.h"

namespace asterism {

/// For providers: the role whose permissions a call needs; none where it may do everything. Errors: unauthorized.
inline Result<std::optional<Principal>> acting_role(const AccessState& access, bool logins, const std::string& user) {
  if (!logins || user.empty()) return std::nullopt;
  Principal role(access, user);
  if (!role.rights().login) return fail(ErrorCode::unauthorized, "role {} does not exist, or may not log in", user);
  return role;
}

/// The cluster's files, by absolute paths. Errors: those of services/files/files.h.
class FileAccess {
 public:
  static constexpr size_t read_bytes_max = 1 << 20, write_at_bytes_max = 64 << 20;
  /// For files that only services use, from feature level 15 on. Listings and the backup of files leave them out.
  static constexpr std::string_view services_path = "/.reserved/.services";

  struct Info {
    bool directory = false;
    uint64_t bytes = 0;
    uint64_t id = 0;          // never used again, and kept when renamed
    uint64_t version = 0;     // of a file's content: each change makes another
    bool is_private = false;  // its mode keeps others than its owner and group from reading it
    /// Whether it is the same file with the same content.
    bool operator==(const Info& other) const {
      return directory == other.directory && bytes == other.bytes && id == other.id && version == other.version;
    }
  };
  struct Page {
    std::vector<std::pair<std::string, Info>> entries;  // by name; regular files and directories only
    std::optional<std::string> next;                    // the `after` of the next page
  };
  struct Block {
    uint64_t offset = 0, bytes = 0;
    std::vector<NodeId> nodes;  // that hold it; may be empty
  };

  /// A file's content as it was when it was opened.
  class Reader {
   public:
    virtual ~Reader() = default;
    virtual Info info() const = 0;
    virtual std::vector<Block> blocks() const = 0;
    /// Up to `size` bytes, at most read_bytes_max; fewer only at the end.
    virtual Task<Result<Bytes>> read(uint64_t offset, size_t size) = 0;
  };
  /// Appends. Calls do not overlap.
  class Writer {
   public:
    virtual ~Writer() = default;
    virtual Task<Status> write(Bytes bytes) = 0;
    /// Completes when the file is durable.
    virtual Task<Status> close() = 0;
  };
  struct Creation {
    bool replace = false;  // otherwise an existing file is the error already_exists
    uint8_t copies = 0;    // 0: as many as usual
    Fence fence{};         // also of what is then written to the file
  };

  virtual Task<Result<Info>> find(std::string user, std::string path) = 0;
  virtual Task<Result<Page>> list(std::string user, std::string path, std::string after) = 0;
  virtual Task<Result<std::unique_ptr<Reader>>> open(std::string user, std::string path) = 0;
  /// Makes missing directories.
  virtual Task<Result<std::unique_ptr<Writer>>> create(std::string user, std::string path, Creation creation) = 0;
  /// Writes into a closed file, atomically and durably. A gap before `offset` reads as zeros.
  virtual Task<Result<Info>> write_at(std::string user, std::string path, uint64_t offset, Bytes bytes) = 0;
  /// Makes a file below services_path with the present content of `path`, without copying more than 256 KiB of it. The
  /// user must be able to read `path`, whose Info it returns.
  virtual Task<Result<Info>> clone(std::string user, std::string path, std::string to) = 0;
  /// With its parents. An existing directory is no error.
  virtual Task<Status> make_directory(std::string user, std::string path) = 0;
  /// Likewise, but only the user and superusers may enter the directories that this makes.
  virtual Task<Status> make_private_directory(std::string user, std::string path) = 0;
  /// Atomic, also for a directory. An existing `to` is the error already_exists, unless `replace`.
  virtual Task<Status> rename(std::string user, std::string from, std::string to, bool replace) = 0;
  /// Renames the user's file `from` over the file `to`, whose mode, owner and group it gets. The user must own `to` or
  /// be able to write it.
  virtual Task<Status> replace_file(std::string user, std::string from, std::string to) = 0;
  /// With everything below it.
  virtual Task<Status> remove(std::string user, std::string path, Fence fence) = 0;
  Task<Status> remove(std::string user, std::string path) { return remove(std::move(user), std::move(path), {}); }

 protected:
  ~FileAccess() = default;
};

/// The log's topics. Errors: not_found, invalid_argument, too_large, unauthorized.
class TopicAccess {
 public:
  struct Header {
    std::string name;
    std::optional<Bytes> value;
  };
  struct Record {
    std::optional<Bytes> key{}, value{};
    int64_t timestamp_ms = 0;  // in append(), 0 is the present
    uint64_t offset = 0;       // set by read()
    std::vector<Header> headers{};
  };
  struct Offsets {
    uint64_t start = 0, end = 0;
  };
  struct Records {
    std::vector<Record> records;
    uint64_t next = 0;  // the offset at which to go on
  };

  struct Description {
    Bytes id;  // a topic that is deleted and created again gets another one
    int32_t partitions = 0;
  };
  /// A batch of a producer that numbers its records in each partition from 0 on, wrapping behind INT32_MAX.
  struct Numbered {
    int32_t partition = 0;
    int64_t producer = 0;
    int32_t first_sequence = 0;
    std::vector<Record> records;  // at least one, with their times
  };

  /// As this node knows it; it asks others only about a topic that it does not know. `permission`: read or write.
  virtual Task<Result<Description>> describe(std::string user, std::string topic, Permission permission) = 0;
  /// By partition.
  virtual Task<Result<std::vector<Offsets>>> offsets(std::string user, std::string topic) = 0;
  /// About a MiB of records from `offset` on; none at the end. An offset outside the partition is invalid_argument.
  virtual Task<Result<Records>> read(std::string user, std::string topic, int32_t partition, uint64_t offset) = 0;
  /// The partition's offsets, as soon as its end is behind `offset`, or after `patience`.
  virtual Task<Result<Offsets>> wait(std::string user, std::string topic, int32_t partition, uint64_t offset,
                                     Duration patience) = 0;
  /// Creates a missing topic, as producers do. A record goes to the partition that Kafka's clients choose for its key.
  /// Completes when all are durable. After an error some may have been appended.
  virtual Task<Status> append(std::string user, std::string topic, std::vector<Record> records, Fence fence) = 0;
  Task<Status> append(std::string user, std::string topic, std::vector<Record> records) {
    return append(std::move(user), std::move(topic), std::move(records), {});
  }

  /// Where Kafka's clients put a record with this key.
  virtual int32_t partition_of(BytesView key, int32_t partitions) const = 0;
  virtual Task<Result<int64_t>> new_producer() = 0;
  /// Completes when the batch is durable. The producer's latest batch of a partition may be repeated, and is stored
  /// once.
  virtual Task<Status> append_once(std::string user, std::string topic, Numbered batch) = 0;

 protected:
  ~TopicAccess() = default;
};

/// Tables, by CQL at QUORUM. Values are texts as cqlsh shows them: literals, but strings and times without quotes.
/// Errors: invalid_argument with CQL's message, already_exists, unauthorized, overloaded.
class TableAccess {
 public:
  using Value = std::optional<std::string>;  // none: null

  /// A value of a program, which is converted to its marker's type without loss, or is an error.
  struct Datum {
    enum class Kind : uint8_t { null, string, boolean, integer, real, list, map };
    Kind kind = Kind::null;
    std::string text{};  // of a string, a boolean or an integer; of a list or a map, JSON for a text column
    double real = 0;
    std::vector<Datum> items{};  // of a list; of a map, keys and values in turn
  };
  struct Statement {
    std::string text;  // names its keyspace; SELECT, INSERT, UPDATE, DELETE, BATCH, or a change of the schema
    std::vector<Value> values{};  // of its markers
    std::optional<Bytes> page{};  // the `next` of the page before
    std::vector<Datum> data{};    // instead of `values`
  };
  struct Column {
    std::string name, type;  // the type as CQL spells it
  };
  struct Rows {
    std::vector<Column> columns;
    std::vector<std::vector<Value>> rows;
    std::optional<Bytes> next;  // none: this is the last page
  };

  virtual Task<Result<Rows>> execute(std::string user, Statement statement) = 0;

 protected:
  ~TableAccess() = default;
};

/// The databases of Redis's standalone server.
class KeyAccess {
 public:
  /// As in RESP2.
  struct Reply {
    enum class Kind : uint8_t { null, string, integer, list };
    Kind kind = Kind::null;
    Bytes text{};
    int64_t number = 0;
    std::vector<Reply> items{};
  };

  /// One command with its arguments. A blocking one answers at once. Errors: invalid_argument with the text of an error
  /// reply; too_large for a reply above 1 MiB.
  virtual Task<Result<Reply>> call(std::string user, uint32_t database, std::vector<Bytes> command) = 0;

 protected:
  ~KeyAccess() = default;
};

class Feeds;         // feeds/feeds.h
class SchemaAccess;  // schema_access.h

/// Each pointer is set by the service that provides it, when that is made. They are valid in the services that come
/// later in node/built_services.cc, from their construction to their destruction.
struct Neighbours {
  TableAccess* tables = nullptr;
  TopicAccess* topics = nullptr;
  FileAccess* files = nullptr;
  SchemaAccess* schemas = nullptr;
  KeyAccess* keys = nullptr;  // from the start of the services to their end
  // These are null where their service is not built.
  Feeds* table_feeds = nullptr;
  Feeds* topic_feeds = nullptr;
  Feeds* queue_feeds = nullptr;
  Feeds* key_feeds = nullptr;
  Feeds* database_feeds = nullptr;
};

}  // namespace asterism
