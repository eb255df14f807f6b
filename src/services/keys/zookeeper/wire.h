// The messages of ZooKeeper's client protocol, as of 3.9. Views point into the bytes that were decoded.
#pragma once

#include "engine/base/result.h"
#include "services/keys/zookeeper/jute.h"

namespace asterism::keys::zookeeper {

enum class Op : int32_t {
  close_session = -11,
  error = -1,  // only in a multi: a failed result, and the end
  create = 1,
  remove = 2,
  exists = 3,
  get_data = 4,
  set_data = 5,
  get_acl = 6,
  set_acl = 7,
  get_children = 8,
  sync = 9,
  ping = 11,
  get_children2 = 12,
  check = 13,  // only in a multi
  multi = 14,
  create2 = 15,
  check_watches = 17,
  remove_watches = 18,
  create_container = 19,
  create_ttl = 21,
  multi_read = 22,
  auth = 100,
  set_watches = 101,
  get_ephemerals = 103,
  get_all_children_number = 104,
  set_watches2 = 105,
  add_watch = 106,
  who_am_i = 107,
};

/// What serves an operation: the group's log, its leader, or the client's own connection.
enum class OpClass : uint8_t { write, read, local, unknown };
OpClass class_of(Op op);

enum class Code : int32_t {
  ok = 0,
  system_error = -1,
  runtime_inconsistency = -2,
  connection_loss = -4,
  marshalling_error = -5,
  unimplemented = -6,
  bad_arguments = -8,
  no_node = -101,
  no_auth = -102,
  bad_version = -103,
  no_children_for_ephemerals = -108,
  node_exists = -110,
  not_empty = -111,
  session_expired = -112,
  invalid_acl = -114,
  auth_failed = -115,
  session_moved = -118,
  no_watcher = -121,
};

enum class EventType : int32_t { created = 1, deleted = 2, data_changed = 3, children_changed = 4 };

enum class CreateMode : int32_t {
  persistent = 0,
  ephemeral = 1,
  sequential = 2,
  ephemeral_sequential = 3,
  container = 4,
  ttl = 5,
  ttl_sequential = 6,
};

/// Of addWatch.
enum class WatchMode : int32_t { persistent = 0, recursive = 1 };
/// Of checkWatches and removeWatches.
enum class WatcherType : int32_t { children = 1, data = 2, any = 3, persistent = 4, recursive = 5 };

inline constexpr int32_t any_version = -1;
inline constexpr int32_t event_xid = -1;
inline constexpr size_t frame_length_bytes = 4;
inline constexpr size_t session_password_bytes = 16;

struct AclEntry {
  int32_t permissions = 0;  // bits: see acl.h
  BytesView scheme{}, id{};

  bool operator==(const AclEntry&) const = default;
  static constexpr bool is_jute_record = true;
  static void describe(auto& io, auto& it) { io.fields(it.permissions, it.scheme, it.id); }
};

struct Stat {
  int64_t czxid = 0, mzxid = 0, ctime = 0, mtime = 0;
  int32_t version = 0, cversion = 0, aversion = 0;
  int64_t ephemeral_owner = 0;
  int32_t data_length = 0, num_children = 0;
  int64_t pzxid = 0;

  static constexpr bool is_jute_record = true;
  static void describe(auto& io, auto& it) {
    io.fields(it.czxid, it.mzxid, it.ctime, it.mtime, it.version, it.cversion, it.aversion, it.ephemeral_owner,
              it.data_length, it.num_children, it.pzxid);
  }
};

/// Precedes each operation and each result of a multi. As constructed, it ends them.
struct MultiHeader {
  Op op = Op::error;
  bool done = true;
  Code code = Code::system_error;

  static constexpr bool is_jute_record = true;
  static void describe(auto& io, auto& it) { io.fields(it.op, it.done, it.code); }
};

struct ReplyHeader {
  int32_t xid = 0;
  int64_t zxid = 0;
  Code code = Code::ok;

  static constexpr bool is_jute_record = true;
  static void describe(auto& io, auto& it) { io.fields(it.xid, it.zxid, it.code); }
};

/// The body of a reply with event_xid.
struct WatchEvent {
  static constexpr int32_t connected = 3;

  EventType type{};
  int32_t state = connected;
  BytesView path{};

  static constexpr bool is_jute_record = true;
  static void describe(auto& io, auto& it) { io.fields(it.type, it.state, it.path); }
};

/// A connection's first request, and its answer, which has no `seen_zxid`.
struct Handshake {
  int64_t seen_zxid = 0;
  int32_t timeout_ms = 0;  // 0 in an answer: the session has expired
  int64_t session = 0;     // 0 in a request: a new one
  BytesView password{};
  /// Older clients omit this last byte, and expect none.
  bool has_read_only_flag = true;

  /// Errors of both: corrupt.
  static Result<Handshake> decode_request(BytesView frame);
  static Result<Handshake> decode_answer(BytesView frame);
  Bytes encode_request() const;
  Bytes encode_answer() const;
};

/// The watches that a client sets again after it has reconnected.
struct KeptWatches {
  int64_t seen_zxid = 0;
  std::vector<BytesView> data{}, exist{}, children{}, persistent{}, recursive{};
};

/// Each operation uses some of the fields.
struct Request {
  int32_t xid = 0;
  Op op{};
  BytesView path{};
  std::optional<BytesView> data{};  // also the credential of `auth`
  std::vector<AclEntry> acl{};
  CreateMode create_mode{};
  int64_t ttl_ms = 0;
  int32_t version = any_version;
  bool watch = false;
  WatchMode watch_mode{};
  WatcherType watcher_type{};
  BytesView scheme{};
  KeptWatches kept{};
  std::vector<Request> parts{};  // of a multi

  /// An unknown operation is decoded without its fields. Errors: corrupt.
  static Result<Request> decode(BytesView frame);
  Bytes encode() const;
};

/// The first frame of `bytes` without its length; none while it is incomplete. Errors: too_large.
Result<std::optional<BytesView>> first_frame(BytesView bytes, size_t bytes_max);
/// Appends a reply with its length. A reply with an error has no body.
void append_reply(Bytes& out, const ReplyHeader& header, BytesView body);
/// Appends the result of a multi's operation that has failed or was rolled back.
void append_failed_part(Bytes& out, Code code);

}  // namespace asterism::keys::zookeeper
