#include "services/keys/rdb/rdb_stream.h"

#include <map>
#include <span>

#include "services/keys/resp/number.h"

namespace asterism::rdb {

namespace {

constexpr size_t entry_id_bytes = 16, time_bytes = 8;
constexpr uint64_t entry_is_deleted = 1, entry_has_master_fields = 2;

struct EntryId {
  uint64_t ms = 0, sequence = 0;

  auto operator<=>(const EntryId&) const = default;
  Bytes text() const { return fmt::format("{}-{}", ms, sequence); }
};

Result<EntryId> entry_id_of(BytesView bytes) {
  if (bytes.size() != entry_id_bytes) return damaged("a stream's id has a wrong size");
  ByteReader in(bytes);
  return EntryId{.ms = in.u64_be(), .sequence = in.u64_be()};
}

Result<EntryId> read_raw_id(Input& in) {
  TRY(const Bytes bytes, in.raw(entry_id_bytes));
  return entry_id_of(bytes);
}

Result<EntryId> read_id_of_lengths(Input& in) {
  TRY(const uint64_t ms, in.length());
  TRY(const uint64_t sequence, in.length());
  return EntryId{.ms = ms, .sequence = sequence};
}

/// The elements of a stream's listpack that are not read yet.
class NodeElements {
 public:
  explicit NodeElements(std::span<const Bytes> elements) : rest_(elements) {}

  bool at_end() const { return rest_.empty(); }
  Result<std::span<const Bytes>> take(uint64_t count) {
    if (count > rest_.size()) return damaged("a stream's entry is incomplete");
    return std::exchange(rest_, rest_.subspan(count)).first(count);
  }
  /// A negative number wraps around, as the differences between ids need it.
  Result<uint64_t> number() {
    TRY(const std::span<const Bytes> one, take(1));
    const std::optional<int64_t> parsed = keys::resp::parse_integer(one[0]);
    if (!parsed) return damaged("a stream's entry has text in place of a number");
    return static_cast<uint64_t>(*parsed);
  }

 private:
  std::span<const Bytes> rest_;
};

/// What was read of a stream so far.
struct StreamExtent {
  std::optional<EntryId> first{};
  EntryId last{};
  uint64_t length = 0;

  /// Redis 6 did not count the entries that a group has read. As in Redis 7, it is known only at either end, else -1.
  int64_t entries_up_to(EntryId id) const {
    if (!first || id < *first) return 0;
    if (id == last) return static_cast<int64_t>(length);
    return id == *first ? 1 : -1;
  }
};

Status read_stream_entry(NodeElements& node, EntryId master, std::span<const Bytes> master_fields, StreamExtent& extent,
                         Sink& sink) {
  TRY(const uint64_t flags, node.number());
  TRY(const uint64_t ms, node.number());
  TRY(const uint64_t sequence, node.number());
  const EntryId id{.ms = master.ms + ms, .sequence = master.sequence + sequence};
  Elements arguments{id.text()};
  if ((flags & entry_has_master_fields) != 0) {
    TRY(const std::span<const Bytes> values, node.take(master_fields.size()));
    for (size_t i = 0; i < values.size(); ++i) arguments.insert(arguments.end(), {master_fields[i], values[i]});
  } else {
    TRY(const uint64_t fields, node.number());
    TRY(const std::span<const Bytes> pairs, node.take(2 * fields));
    arguments.insert(arguments.end(), pairs.begin(), pairs.end());
  }
  TRY_STATUS(node.take(1));  // the entry's number of elements, for reading backwards
  if ((flags & entry_is_deleted) != 0) return {};
  if (!extent.first) extent.first = id;
  return sink.add({"XADD", std::move(arguments)});
}

Status read_stream_node(Input& in, StreamExtent& extent, Sink& sink) {
  TRY(const Bytes master_bytes, in.string());
  TRY(const EntryId master, entry_id_of(master_bytes));
  TRY(const Bytes packed, in.string());
  TRY(const Elements elements, unpack_listpack(packed));
  NodeElements node(elements);
  TRY_STATUS(node.take(2));  // the numbers of live and of deleted entries
  TRY(const uint64_t field_count, node.number());
  TRY(const std::span<const Bytes> master_fields, node.take(field_count));
  TRY_STATUS(node.take(1));  // a zero ends the master entry
  while (!node.at_end()) TRY_STATUS(read_stream_entry(node, master, master_fields, extent, sink));
  return {};
}

Status read_stream_counters(Input& in, int format, StreamExtent& extent, Sink& sink) {
  TRY(extent.length, in.length());
  if (extent.length == 0) {
    // XSETID needs the key, and only MKSTREAM creates a stream without an entry.
    TRY_STATUS(sink.add({"XGROUP", {"empty", "0", "MKSTREAM"}, "CREATE"}));
    TRY_STATUS(sink.add({"XGROUP", {"empty"}, "DESTROY"}));
  }
  TRY(extent.last, read_id_of_lengths(in));
  if (format == 1) return sink.add({"XSETID", {extent.last.text()}});
  TRY_STATUS(read_id_of_lengths(in));  // of the first entry
  TRY(const EntryId deleted, read_id_of_lengths(in));
  TRY(const uint64_t added, in.length());
  return sink.add(
      {"XSETID", {extent.last.text(), "ENTRIESADDED", std::to_string(added), "MAXDELETEDID", deleted.text()}});
}

struct Delivery {
  uint64_t time_ms = 0, count = 0;
};
using Deliveries = std::map<EntryId, Delivery>;

Result<Deliveries> read_deliveries(Input& in) {
  TRY(const uint64_t count, in.length());
  if (count > pending_entries_max)
    return fail(ErrorCode::too_large, "a consumer group has more than {} pending entries", pending_entries_max);
  Deliveries deliveries;
  for (uint64_t i = 0; i < count; ++i) {
    TRY(const EntryId id, read_raw_id(in));
    TRY(deliveries[id].time_ms, in.little_endian(time_bytes));
    TRY(deliveries[id].count, in.length());
  }
  return deliveries;
}

Status read_pending_of(Input& in, const Bytes& group, const Bytes& name, const Deliveries& deliveries, Sink& sink) {
  TRY(const uint64_t count, in.length());
  for (uint64_t i = 0; i < count; ++i) {
    TRY(const EntryId id, read_raw_id(in));
    const auto delivery = deliveries.find(id);
    if (delivery == deliveries.end()) return damaged("a consumer has a pending entry that its group lacks");
    TRY_STATUS(sink.add({"XCLAIM",
                         {group, name, "0", id.text(), "TIME", std::to_string(delivery->second.time_ms), "RETRYCOUNT",
                          std::to_string(delivery->second.count), "FORCE", "JUSTID"}}));
  }
  return {};
}

Status read_consumer(Input& in, int format, const Bytes& group, const Deliveries& deliveries, Sink& sink) {
  TRY(const Bytes name, in.string());
  TRY_STATUS(in.raw(format >= 3 ? 2 * time_bytes : time_bytes));  // when it was seen and active, which no command sets
  TRY_STATUS(sink.add({"XGROUP", {group, name}, "CREATECONSUMER"}));
  return read_pending_of(in, group, name, deliveries, sink);
}

Status read_consumer_group(Input& in, int format, const StreamExtent& extent, Sink& sink) {
  TRY(const Bytes name, in.string());
  TRY(const EntryId last, read_id_of_lengths(in));
  int64_t entries_read = extent.entries_up_to(last);
  if (format >= 2) {
    TRY(const uint64_t stored, in.length());
    entries_read = static_cast<int64_t>(stored);
  }
  TRY_STATUS(sink.add({"XGROUP", {name, last.text(), "ENTRIESREAD", std::to_string(entries_read)}, "CREATE"}));
  TRY(const Deliveries deliveries, read_deliveries(in));
  TRY(const uint64_t consumers, in.length());
  for (uint64_t i = 0; i < consumers; ++i) TRY_STATUS(read_consumer(in, format, name, deliveries, sink));
  // The entries that XNACK has released have no consumer. One without a name gets them, so that others can claim them.
  return format >= 5 ? read_pending_of(in, name, "", deliveries, sink) : Status();
}

/// The ids by which XADD with IDMP finds a repeated entry.
Status skip_producers(Input& in) {
  TRY_STATUS(in.skip_lengths(2));  // for how long and how many are kept
  TRY(const uint64_t producers, in.length());
  for (uint64_t producer = 0; producer < producers; ++producer) {
    TRY_STATUS(in.string());
    TRY(const uint64_t ids, in.length());
    for (uint64_t i = 0; i < ids; ++i) {
      TRY_STATUS(in.string());
      TRY_STATUS(read_id_of_lengths(in));
    }
  }
  return in.skip_lengths(2);  // how many were added and repeated
}

}  // namespace

Status read_stream(Input& in, int format, Sink& sink) {
  StreamExtent extent;
  TRY(const uint64_t nodes, in.length());
  for (uint64_t i = 0; i < nodes; ++i) TRY_STATUS(read_stream_node(in, extent, sink));
  TRY_STATUS(read_stream_counters(in, format, extent, sink));
  TRY(const uint64_t groups, in.length());
  for (uint64_t i = 0; i < groups; ++i) TRY_STATUS(read_consumer_group(in, format, extent, sink));
  return format >= 4 ? skip_producers(in) : Status();
}

}  // namespace asterism::rdb
