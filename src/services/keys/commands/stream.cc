#include "services/keys/commands/stream.h"

#include "engine/base/parse_as.h"
#include "services/keys/resp/number.h"
#include "services/keys/resp/request.h"

namespace asterism::keys {

namespace {

constexpr BytesView stream_head_key = "h";
constexpr size_t id_bytes = 16;

Bytes with_group(char kind, const proto::StreamGroup& group) {
  Bytes key(1, kind);
  ByteWriter(key).varint(group.number());
  return key;
}

}  // namespace

Result<StreamId> StreamId::parse(BytesView text, uint64_t missing_sequence) {
  const size_t dash = text.find('-');
  const std::optional<uint64_t> ms = parse_as<uint64_t>(text.substr(0, dash));
  const std::optional<uint64_t> sequence =
      dash == BytesView::npos ? missing_sequence : parse_as<uint64_t>(text.substr(dash + 1));
  if (!ms || !sequence) return refuse("ERR Invalid stream ID specified as stream command argument");
  return StreamId{*ms, *sequence};
}

Result<StreamId> StreamId::parse_start(BytesView text) {
  if (text == "-" || text == "+") return text == "-" ? StreamId() : highest();
  if (!text.starts_with('(')) return parse(text);
  TRY(const StreamId excluded, parse(text.substr(1)));
  const std::optional<StreamId> start = excluded.next();
  if (!start) return refuse("ERR invalid start ID for the interval");
  return *start;
}

Result<StreamId> StreamId::parse_end(BytesView text) {
  if (text == "-" || text == "+") return parse_start(text);
  if (!text.starts_with('(')) return parse(text, UINT64_MAX);
  TRY(const StreamId excluded, parse(text.substr(1), UINT64_MAX));
  if (excluded == StreamId()) return refuse("ERR invalid end ID for the interval");
  return StreamId{excluded.ms - (excluded.sequence == 0), excluded.sequence - 1};
}

Result<std::vector<StreamId>> StreamId::parse_all(Arguments texts) {
  std::vector<StreamId> ids;
  for (const BytesView text : texts) {
    TRY(ids.emplace_back(), parse(text));
  }
  return ids;
}

StreamId StreamId::decode(BytesView bytes) {
  ByteReader in(bytes.substr(bytes.size() - std::min(bytes.size(), id_bytes)));
  return {.ms = in.u64_be(), .sequence = in.u64_be()};
}

Bytes StreamId::encode() const {
  Bytes bytes;
  ByteWriter(bytes).u64_be(ms);
  ByteWriter(bytes).u64_be(sequence);
  return bytes;
}

std::string StreamId::text() const { return fmt::format("{}-{}", ms, sequence); }

std::optional<StreamId> StreamId::next() const {
  if (*this == highest()) return std::nullopt;
  return StreamId{ms + (sequence == UINT64_MAX), sequence + 1};
}

Result<StoredStream> StoredStream::open(Call& call, BytesView name) {
  TRY(Key key, call.open(name, Type::stream));
  return of(std::move(key));
}

Result<StoredStream> StoredStream::of(Key key) {
  StoredStream stream{std::move(key)};
  TRY_STATUS(stream.read(stream_head_key, stream.head));
  return stream;
}

Status StoredStream::save() {
  TRY_STATUS(write(stream_head_key, head));
  return key.save();
}

Result<Ranks> StoredStream::under(BytesView prefix) {
  TRY(const uint64_t from, key.members.rank_of(prefix));
  TRY(const uint64_t to, key.members.rank_of(after_prefix(prefix)));
  return Ranks{from, to};
}

Result<Ranks> StoredStream::between(BytesView prefix, StreamId first, StreamId last) {
  TRY(const uint64_t from, key.members.rank_of(Bytes(prefix) + first.encode()));
  TRY(const uint64_t to, key.members.rank_of(Bytes(prefix) + last.encode() + '\0'));
  return Ranks{from, std::max(from, to)};
}

Result<Ranks> StoredStream::behind(BytesView prefix, StreamId id) {
  const std::optional<StreamId> first = id.next();
  return first ? between(prefix, *first) : Ranks();
}

Result<StreamId> StoredStream::first_id() {
  TRY(const Ranks all, under(stream_key::entries));
  if (all.size() == 0) return StreamId();
  TRY(const Tree::Item first, key.members.at(all.from));
  return StreamId::decode(first.key);
}

Result<uint64_t> StoredStream::length() {
  TRY(const Ranks all, under(stream_key::entries));
  return all.size();
}

Result<bool> StoredStream::read(BytesView at, google::protobuf::MessageLite& record) {
  TRY(const std::optional<Bytes> stored, key.members.get(at));
  if (stored && !record.ParseFromString(*stored)) return fail(ErrorCode::corrupt, "a record of a stream is malformed");
  return stored.has_value();
}

Status StoredStream::write(BytesView at, const google::protobuf::MessageLite& record) {
  TRY_STATUS(key.members.put(at, record.SerializeAsString()));
  return {};
}

Status StoredStream::write_entries(resp::Reply& reply, Ranks range, Tree::Direction direction) {
  reply.array(range.size());
  const auto write_one = [&](BytesView at, BytesView fields) {
    write_stream_entry(reply, StreamId::decode(at), fields);
    return true;
  };
  return key.members.visit(range.from, range.to, write_one, direction);
}

Result<int64_t> StoredStream::entries_up_to(StreamId id) {
  const auto added = static_cast<int64_t>(head.entries_added());
  TRY(const uint64_t size, length());
  if (added == 0 || id == last_id() || (size == 0 && id < last_id())) return added;
  TRY(const StreamId first, first_id());
  if (id > first || StreamId::decode(head.highest_deleted_id()) >= first) return -1;
  return added - static_cast<int64_t>(size) + (id == first);
}

Result<bool> StoredStream::has_gaps_from(StreamId id) {
  const StreamId deleted = StreamId::decode(head.highest_deleted_id());
  if (deleted == StreamId() || deleted < id) return false;
  TRY(const StreamId first, first_id());
  return first != StreamId() && first <= deleted;
}

Bytes stream_key::consumers(const proto::StreamGroup& group) { return with_group('c', group); }
Bytes stream_key::pending(const proto::StreamGroup& group) { return with_group('p', group); }

Bytes stream_key::pending_of(const proto::StreamGroup& group, std::optional<BytesView> consumer) {
  Bytes key = with_group('o', group);
  if (consumer) ByteWriter(key).sized(*consumer);
  return key;
}

void write_stream_entry(resp::Reply& reply, StreamId id, std::optional<BytesView> packed_fields) {
  reply.array(2);
  reply.bulk(id.text());
  if (!packed_fields) return reply.null_array();
  std::vector<BytesView> fields;
  resp::unpack(*packed_fields, fields);
  reply.array(fields.size());
  for (const BytesView field : fields) reply.bulk(field);
}

Result<StreamRead> StreamRead::take(Call& call) {
  const bool is_of_group = call.command.has(flag::writes);
  StreamRead read;
  while (call.left() < 2 || !call.option("streams")) {
    if (call.option("count")) {
      TRY(const int64_t count, call.integer());
      read.count = count > 0 ? static_cast<uint64_t>(count) : UINT64_MAX;
    } else if (call.option("block")) {
      TRY(const BytesView argument, call.value());
      const std::optional<int64_t> timeout_ms = resp::parse_integer(argument);
      if (!timeout_ms) return refuse("ERR timeout is not an integer or out of range");
      if (*timeout_ms < 0) return refuse("ERR timeout is negative");
      read.timeout_ms = *timeout_ms;
    } else if (call.left() >= 3 && call.option("group")) {
      read.group = call.next();
      read.consumer = call.next();
    } else if (!call.flags({{"noack", read.needs_no_acknowledgement}})) {
      return syntax_error();
    }
  }
  if (call.left() % 2 != 0)
    return refuse("ERR Unbalanced '{}' list of streams: for each stream key an ID or '{}' must be specified.",
                  call.command.name, is_of_group ? '>' : '$');
  if (is_of_group && !read.group) return refuse("ERR Missing GROUP option for XREADGROUP");
  if (!is_of_group && (read.group || read.needs_no_acknowledgement))
    return refuse("ERR The {} option is only supported by XREADGROUP. You called XREAD instead.",
                  read.group ? "GROUP" : "NOACK");
  if (read.timeout_ms && call.caller.is_in_script)
    return refuse("ERR {} command is not allowed with BLOCK option from scripts", call.arguments[0]);
  read.names = call.take(call.left() / 2);
  read.ids = call.rest();
  return read;
}

resp::Reply& StreamReplies::add(BytesView name) {
  ++count_;
  if (!out_.is_resp3()) out_.array(2);
  out_.bulk(name);
  return out_;
}

void StreamReplies::finish() {
  if (empty()) return out_.null_array();
  out_.buffer().insert(start_, fmt::format("{}{}\r\n", out_.is_resp3() ? '%' : '*', count_));
}

}  // namespace asterism::keys
