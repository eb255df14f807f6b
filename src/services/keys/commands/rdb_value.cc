#include "services/keys/commands/rdb_value.h"

#include "services/keys/commands/hashes.h"
#include "services/keys/commands/sorted_set.h"
#include "services/keys/commands/stream.h"
#include "services/keys/rdb/rdb_output.h"
#include "services/keys/resp/request.h"

namespace asterism::keys {

namespace rdb_value {

namespace {

Result<bool> write_string(Key& key, uint64_t& written, size_t bytes_wanted, Bytes& out) {
  if (written == 0) rdb::Output(out).length(key.length());
  TRY(const Bytes piece, key.read(written, bytes_wanted));
  out += piece;
  return (written += piece.size()) == key.length();
}

Result<bool> write_json(Key& key, uint64_t& written, size_t bytes_wanted, Bytes& bytes) {
  rdb::Output out(bytes);
  if (written == 0) {
    out.length(rdb::json_module | rdb::json_as_text);
    out.length(rdb::module_part::string);
  }
  TRY(const bool is_whole, write_string(key, written, bytes_wanted, bytes));
  if (is_whole) out.length(rdb::module_part::end);
  return is_whole;
}

/// A hash keeps the order of its fields, unless its values have records of their own, which may be large.
Result<std::optional<std::vector<Tree::Item>>> fields_if_small(Key& hash) {
  if (hash.members.pages_made() > member_count(hash) / 2) return std::nullopt;
  return ordered_fields(hash);
}

/// Includes Key::expired_fields, which a reader drops.
Result<bool> write_expiring_hash(Key& hash, uint64_t& written, size_t bytes_wanted, Bytes& bytes) {
  rdb::Output out(bytes);
  const uint64_t size = member_count(hash), earliest_ms = hash.first_field_expiry_ms();
  if (written == 0) {
    out.u64_le(earliest_ms);
    out.length(size);
  }
  TRY(const auto fields, written == 0 ? fields_if_small(hash) : std::nullopt);
  while (written < size) {
    TRY(const Tree::Item field, fields ? (*fields)[written] : hash.members.at(written));
    TRY(const uint64_t expiry_ms, hash.expiry_of(field.key));
    out.length(expiry_ms == 0 ? 0 : expiry_ms - earliest_ms + 1);
    out.string(member_in(field.key));
    out.string(value_of_field(field.value));
    ++written;
    if (!fields && bytes.size() >= bytes_wanted) break;
  }
  return written == size;
}

Result<bool> write_members(Key& key, uint64_t& written, size_t bytes_wanted, Bytes& bytes) {
  rdb::Output out(bytes);
  const uint64_t size = member_count(key);
  if (written == 0) out.length(size);
  const auto write = [&](BytesView at, BytesView value) {
    out.string(key.type == Type::list ? value : member_in(at));
    if (key.type == Type::hash) out.string(value_of_field(value));
    if (key.type == Type::zset) out.score(SortedSet::score_in(value));
    ++written;
    return bytes.size() < bytes_wanted;
  };
  TRY(const auto fields, key.type == Type::hash && written == 0 ? fields_if_small(key) : std::nullopt);
  if (!fields) TRY_STATUS(key.members.visit(written, size, write));
  for (size_t i = 0; fields && i < fields->size(); ++i) write((*fields)[i].key, (*fields)[i].value);
  return written == size;
}

/// Some entries of a stream in a listpack. The first gives the id and the fields that the others refer to.
class StreamNode {
 public:
  explicit StreamNode(uint64_t entries) : entries_(static_cast<int64_t>(entries)) {}

  void add(StreamId id, BytesView packed) {
    constexpr int64_t has_first_fields = 2, numbers_of_an_entry = 3;
    std::vector<BytesView> words;
    resp::unpack(packed, words);
    std::vector<Bytes> names;
    for (size_t i = 0; i < words.size(); i += 2) names.emplace_back(words[i]);
    if (first_names_.empty()) begin(id, names);
    const bool is_like_first = names == first_names_;
    elements_.add(is_like_first ? has_first_fields : 0);
    elements_.add(static_cast<int64_t>(id.ms - first_.ms));
    elements_.add(static_cast<int64_t>(id.sequence - first_.sequence));
    if (!is_like_first) elements_.add(std::ssize(names));
    for (size_t i = 0; i < words.size(); ++i)
      if (!is_like_first || i % 2 == 1) elements_.add(words[i]);
    elements_.add(numbers_of_an_entry + (is_like_first ? std::ssize(names) : 1 + std::ssize(words)));
  }

  void write(rdb::Output& out) const {
    out.string(first_.encode());
    out.string(elements_.finish());
  }

 private:
  void begin(StreamId id, const std::vector<Bytes>& names) {
    constexpr int64_t deleted_entries = 0, end_of_names = 0;
    first_ = id;
    first_names_ = names;
    for (const int64_t number : {entries_, deleted_entries, int64_t{std::ssize(names)}}) elements_.add(number);
    for (const Bytes& name : names) elements_.add(name);
    elements_.add(end_of_names);
  }

  const int64_t entries_;
  StreamId first_;
  std::vector<Bytes> first_names_;
  rdb::Listpack elements_;
};

void write_id(rdb::Output& out, StreamId id) {
  out.length(id.ms);
  out.length(id.sequence);
}

/// Writes the number of the records under the prefix, and calls `write` for each.
Status write_all_under(StoredStream& stream, BytesView prefix, rdb::Output& out,
                       const std::function<Status(BytesView rest, const Bytes& value)>& write) {
  TRY(const Ranks range, stream.under(prefix));
  out.length(range.size());
  for (uint64_t rank = range.from; rank < range.to; ++rank) {
    TRY(const Tree::Item item, stream.key.members.at(rank));
    TRY_STATUS(write(BytesView(item.key).substr(prefix.size()), item.value));
  }
  return {};
}

template <class Record>
Result<Record> parse_record(const Bytes& value) {
  if (Record record; record.ParseFromString(value)) return record;
  return fail(ErrorCode::corrupt, "a record of a stream is malformed");
}

Status write_group(StoredStream& stream, BytesView name, const proto::StreamGroup& group, rdb::Output& out) {
  out.string(name);
  write_id(out, StreamId::decode(group.last_id()));
  out.length(static_cast<uint64_t>(group.entries_read()));
  TRY_STATUS(write_all_under(stream, stream_key::pending(group), out, [&](BytesView id, const Bytes& value) -> Status {
    TRY(const auto delivery, parse_record<proto::StreamDelivery>(value));
    out.raw(id);
    out.u64_le(delivery.time_ms());
    out.length(delivery.count());
    return {};
  }));
  return write_all_under(stream, stream_key::consumers(group), out, [&](BytesView who, const Bytes& value) -> Status {
    TRY(const auto consumer, parse_record<proto::StreamConsumer>(value));
    out.string(who);
    out.u64_le(consumer.seen_ms());
    return write_all_under(stream, stream_key::pending_of(group, who), out, [&](BytesView id, const Bytes&) {
      out.raw(id);
      return Status();
    });
  });
}

Status write_behind_entries(StoredStream& stream, uint64_t entries, rdb::Output& out) {
  TRY(const StreamId first, stream.first_id());
  out.length(entries);
  for (const StreamId id : {stream.last_id(), first, StreamId::decode(stream.head.highest_deleted_id())})
    write_id(out, id);
  out.length(stream.head.entries_added());
  return write_all_under(stream, stream_key::groups, out, [&](BytesView name, const Bytes& value) -> Status {
    TRY(const auto group, parse_record<proto::StreamGroup>(value));
    return write_group(stream, name, group, out);
  });
}

Result<bool> write_stream(Key key, uint64_t& written, size_t bytes_wanted, Bytes& bytes) {
  rdb::Output out(bytes);
  TRY(StoredStream stream, StoredStream::of(std::move(key)));
  TRY(const Ranks all, stream.under(stream_key::entries));
  // The number of nodes comes first. Where most entries have records of their own, they may be large.
  const uint64_t node_entries = stream.key.members.pages_made() > all.size() / 2 ? 8 : 100;
  if (written == 0) out.length((all.size() + node_entries - 1) / node_entries);
  while (written < all.size()) {
    const Ranks range = Ranks{all.from + written, all.to}.first(node_entries);
    StreamNode node(range.size());
    TRY_STATUS(stream.key.members.visit(range.from, range.to, [&](BytesView at, BytesView fields) {
      node.add(StreamId::decode(at), fields);
      return true;
    }));
    node.write(out);
    written += range.size();
    if (bytes.size() >= bytes_wanted) return false;
  }
  TRY_STATUS(write_behind_entries(stream, all.size(), out));
  return true;
}

}  // namespace

}  // namespace rdb_value

uint8_t rdb_type_of(const Key& key) {
  using namespace rdb;
  if (key.expiring_fields > 0) return record::expiring_hash;
  constexpr uint8_t types[] = {0,
                               record::string,
                               record::list,
                               record::set,
                               record::zset_text_scores,
                               record::hash,
                               record::stream_2,
                               record::module};
  return types[static_cast<size_t>(key.type)];
}

uint16_t rdb_version_of(const Key& key) {
  if (key.expiring_fields > 0) return rdb::field_expiry_version;
  if (key.type == Type::stream) return rdb::full_version;
  return key.type == Type::json ? rdb::module_version : rdb::plain_version;
}

Result<bool> write_rdb_value(Key key, uint64_t& written, size_t bytes_wanted, Bytes& out) {
  if (key.type == Type::string) return rdb_value::write_string(key, written, bytes_wanted, out);
  if (key.type == Type::json) return rdb_value::write_json(key, written, bytes_wanted, out);
  if (key.expiring_fields > 0) return rdb_value::write_expiring_hash(key, written, bytes_wanted, out);
  if (key.type == Type::stream) return rdb_value::write_stream(std::move(key), written, bytes_wanted, out);
  return rdb_value::write_members(key, written, bytes_wanted, out);
}

}  // namespace asterism::keys
