// A stream in its tree. Keys there begin with a letter: h the head; e and an id for an entry, with its packed fields; g
// and a name for a group. With a group's number: c and a name for a consumer; p and an id for a pending entry; o, a
// sized name and an id for the same entry under its consumer. Values: keys.proto. Pure.
#pragma once

#include "services/keys/commands/call.h"
#include "services/keys/keys.pb.h"

namespace asterism::keys {

struct StreamId {
  uint64_t ms = 0, sequence = 0;

  auto operator<=>(const StreamId&) const = default;
  static constexpr StreamId highest() { return {UINT64_MAX, UINT64_MAX}; }

  /// "5-1", or "5" with the given sequence. The error is an error reply.
  static Result<StreamId> parse(BytesView text, uint64_t missing_sequence = 0);
  /// Also "-", "+", and "(5-1" for the id next to that one within the range.
  static Result<StreamId> parse_start(BytesView text);
  static Result<StreamId> parse_end(BytesView text);
  static Result<std::vector<StreamId>> parse_all(Arguments texts);
  /// From the last 16 bytes. 0-0 if there are none.
  static StreamId decode(BytesView bytes);

  Bytes encode() const;
  std::string text() const;
  /// None behind the highest id.
  std::optional<StreamId> next() const;
};

/// Errors of all calls: those of Tree.
class StoredStream {
 public:
  /// Opens a key of this type, which may not exist.
  static Result<StoredStream> open(Call& call, BytesView name);
  static Result<StoredStream> of(Key key);

  bool exists() const { return key.exists(); }
  StreamId last_id() const { return StreamId::decode(head.last_id()); }
  Status save();

  /// The ranks in the tree of the keys that begin with the prefix.
  Result<Ranks> under(BytesView prefix);
  /// Of the keys that are the prefix and an id in [first, last].
  Result<Ranks> between(BytesView prefix, StreamId first, StreamId last = StreamId::highest());
  /// The same for the ids behind this one.
  Result<Ranks> behind(BytesView prefix, StreamId id);
  /// 0-0 if it has no entries.
  Result<StreamId> first_id();
  Result<uint64_t> length();

  /// Whether the record exists.
  Result<bool> read(BytesView at, google::protobuf::MessageLite& record);
  Status write(BytesView at, const google::protobuf::MessageLite& record);
  /// An array of the entries with these ranks.
  Status write_entries(resp::Reply& reply, Ranks range, Tree::Direction direction = Tree::Direction::forward);

  /// How many entries were added up to this id. -1: unknown.
  Result<int64_t> entries_up_to(StreamId id);
  /// Whether entries at or behind this id may have been deleted.
  Result<bool> has_gaps_from(StreamId id);

  Key key;
  proto::StreamHead head{};
};

namespace stream_key {

inline constexpr BytesView entries = "e", groups = "g";
inline Bytes entry(StreamId id) { return Bytes(entries) + id.encode(); }
inline Bytes group(BytesView name) { return Bytes(groups).append(name); }
Bytes consumers(const proto::StreamGroup& group);
Bytes pending(const proto::StreamGroup& group);
/// Without a consumer: of all.
Bytes pending_of(const proto::StreamGroup& group, std::optional<BytesView> consumer);

}  // namespace stream_key

/// No fields: the entry was deleted.
void write_stream_entry(resp::Reply& reply, StreamId id, std::optional<BytesView> packed_fields);

/// The arguments of XREAD and XREADGROUP.
struct StreamRead {
  uint64_t count = UINT64_MAX;
  std::optional<uint64_t> timeout_ms{};
  std::optional<BytesView> group{};
  BytesView consumer{};
  bool needs_no_acknowledgement = false;
  Arguments names{}, ids{};

  static Result<StreamRead> take(Call& call);
};

/// Collects the streams of such a reply.
class StreamReplies {
 public:
  explicit StreamReplies(resp::Reply& out) : out_(out) {}

  /// The caller writes the array of its entries.
  resp::Reply& add(BytesView name);
  bool empty() const { return count_ == 0; }
  void finish();

 private:
  resp::Reply& out_;
  size_t count_ = 0;
  const size_t start_ = out_.buffer().size();
};

}  // namespace asterism::keys
