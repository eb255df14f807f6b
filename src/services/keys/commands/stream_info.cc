// XPENDING and XINFO, which describe streams and their groups.
#include "services/keys/commands/replay.h"
#include "services/keys/commands/stream_group.h"
#include "services/keys/commands/table.h"

namespace asterism::keys::stream_info {

namespace {

struct Consumer {
  Bytes name;
  uint64_t seen_ms = 0;
  Ranks pending{};
};

Result<std::vector<Consumer>> consumers_of(StreamGroup& group) {
  const Bytes prefix = stream_key::consumers(group.record);
  TRY(const Ranks range, group.stream.under(prefix));
  TRY(const auto items, group.stream.key.members.gather(range.from, range.to));
  std::vector<Consumer> consumers;
  for (const Tree::Item& item : items) {
    proto::StreamConsumer record;
    TRY_STATUS(group.stream.read(item.key, record));
    Bytes name = item.key.substr(prefix.size());
    TRY(const Ranks pending, group.stream.under(stream_key::pending_of(group.record, name)));
    consumers.push_back({std::move(name), record.seen_ms(), pending});
  }
  return consumers;
}

uint64_t idle_ms(const Call& call, uint64_t since_ms) {
  return call.keys.now_ms - std::min(call.keys.now_ms, since_ms);
}

Status summarize_pending(Call& call, StreamGroup& group) {
  TRY(const Ranks pending, group.stream.under(stream_key::pending(group.record)));
  call.reply.array(4);
  call.reply.count(pending.size());
  for (const Ranks end : {pending.first(1), pending.last(1)}) {
    TRY(const auto ids, group.ids_at(end));
    ids.empty() ? call.reply.null() : call.reply.bulk(ids[0].text());
  }
  TRY(auto consumers, consumers_of(group));
  std::erase_if(consumers, [](const Consumer& each) { return each.pending.size() == 0; });
  consumers.empty() ? call.reply.null_array() : call.reply.array(consumers.size());
  for (const Consumer& each : consumers) {
    call.reply.array(2);
    call.reply.bulk(each.name);
    call.reply.bulk(std::to_string(each.pending.size()));
  }
  return {};
}

/// An id with its delivery.
Result<std::pair<StreamId, proto::StreamDelivery>> pending_at(StreamGroup& group, uint64_t rank) {
  TRY(const auto ids, group.ids_at({rank, rank + 1}));
  TRY(auto delivery, group.delivery_of(ids[0]));
  if (!delivery) return fail(ErrorCode::corrupt, "a consumer has an entry that is not pending");
  return std::pair(ids[0], std::move(*delivery));
}

Status xpending(Call& call) {
  const Arguments names = call.take(2);
  TRY(StreamGroup group, StreamGroup::open(call, names[0], names[1]));
  if (call.left() == 0) return summarize_pending(call, group);
  TRY(const int64_t idle_min_ms, call.option("idle") ? call.integer() : 0);
  if (call.left() != 3 && call.left() != 4) return syntax_error();
  TRY(const StreamId first, StreamId::parse_start(call.next()));
  TRY(const StreamId last, StreamId::parse_end(call.next()));
  TRY(const int64_t count, call.integer());
  const Bytes prefix =
      call.left() > 0 ? stream_key::pending_of(group.record, call.next()) : stream_key::pending(group.record);
  TRY(const Ranks range, group.stream.between(prefix, first, last));
  const size_t start = call.reply.buffer().size();
  uint64_t written = 0;
  for (uint64_t rank = range.from; rank < range.to && std::cmp_less(written, count); ++rank) {
    TRY(const auto pending, pending_at(group, rank));
    const auto& [id, delivery] = pending;
    if (std::cmp_less(idle_ms(call, delivery.time_ms()), idle_min_ms)) continue;
    call.reply.array(4);
    call.reply.bulk(id.text());
    call.reply.bulk(delivery.consumer());
    call.reply.count(idle_ms(call, delivery.time_ms()));
    call.reply.count(delivery.count());
    ++written;
  }
  call.reply.insert_array(start, written);
  return {};
}

/// The keys and values of XINFO's maps.
struct Fields {
  resp::Reply& reply;

  void text(BytesView name, BytesView value) const {
    reply.bulk(name);
    reply.bulk(value);
  }
  void number(BytesView name, uint64_t value) const {
    reply.bulk(name);
    reply.count(value);
  }
  /// Null if it is negative.
  void known(BytesView name, int64_t value) const {
    reply.bulk(name);
    value < 0 ? reply.null() : reply.integer(value);
  }
};

/// Three fields.
Status write_position(Call& call, StreamGroup& group) {
  TRY(const bool has_gaps, group.stream.has_gaps_from(group.last_id()));
  const bool is_counted = group.record.entries_read() >= 0 && !has_gaps && group.stream.head.entries_added() > 0;
  TRY(const int64_t read, is_counted ? group.record.entries_read() : group.stream.entries_up_to(group.last_id()));
  const Fields fields{call.reply};
  fields.text("last-delivered-id", group.last_id().text());
  fields.known("entries-read", group.record.entries_read());
  const int64_t lag = static_cast<int64_t>(group.stream.head.entries_added()) - read;
  call.reply.bulk("lag");
  // It is negative where ENTRIESREAD has named more entries than were added.
  const bool is_known = read >= 0 && (lag >= 0 || replay::shows_negative_lag(call.caller.level));
  is_known ? call.reply.integer(lag) : call.reply.null();
  return {};
}

/// Writes an array with an element for each group.
Status write_groups(Call& call, StoredStream& stream, const std::function<Status(StreamGroup&)>& write) {
  TRY(const Ranks range, stream.under(stream_key::groups));
  TRY(const auto items, stream.key.members.gather(range.from, range.to));
  call.reply.array(items.size());
  for (const Tree::Item& item : items) {
    TRY(StreamGroup group, StreamGroup::open(call, stream.key.name(), item.key.substr(stream_key::groups.size())));
    TRY_STATUS(write(group));
  }
  return {};
}

Status write_group(Call& call, StreamGroup& group) {
  TRY(const Ranks consumers, group.stream.under(stream_key::consumers(group.record)));
  TRY(const Ranks pending, group.stream.under(stream_key::pending(group.record)));
  call.reply.map(6);
  const Fields fields{call.reply};
  fields.text("name", group.name);
  fields.number("consumers", consumers.size());
  fields.number("pending", pending.size());
  return write_position(call, group);
}

Status write_consumers(Call& call, StreamGroup& group) {
  TRY(const auto consumers, consumers_of(group));
  call.reply.array(consumers.size());
  for (const Consumer& each : consumers) {
    call.reply.map(3);
    const Fields fields{call.reply};
    fields.text("name", each.name);
    fields.number("pending", each.pending.size());
    fields.number("idle", idle_ms(call, each.seen_ms));
  }
  return {};
}

/// Two fields.
Status write_pending(Call& call, StreamGroup& group, Ranks pending, uint64_t count, bool with_consumer) {
  Fields{call.reply}.number("pel-count", pending.size());
  call.reply.bulk("pending");
  const Ranks shown = pending.first(count);
  call.reply.array(shown.size());
  for (uint64_t rank = shown.from; rank < shown.to; ++rank) {
    TRY(const auto entry, pending_at(group, rank));
    const auto& [id, delivery] = entry;
    call.reply.array(with_consumer ? 4 : 3);
    call.reply.bulk(id.text());
    if (with_consumer) call.reply.bulk(delivery.consumer());
    call.reply.count(delivery.time_ms());
    call.reply.count(delivery.count());
  }
  return {};
}

Status write_full_group(Call& call, StreamGroup& group, uint64_t count) {
  const Fields fields{call.reply};
  call.reply.map(7);
  fields.text("name", group.name);
  TRY_STATUS(write_position(call, group));
  TRY(const Ranks pending, group.stream.under(stream_key::pending(group.record)));
  TRY_STATUS(write_pending(call, group, pending, count, true));
  TRY(const auto consumers, consumers_of(group));
  call.reply.bulk("consumers");
  call.reply.array(consumers.size());
  for (const Consumer& each : consumers) {
    call.reply.map(4);
    fields.text("name", each.name);
    fields.number("seen-time", each.seen_ms);
    TRY_STATUS(write_pending(call, group, each.pending, count, false));
  }
  return {};
}

Status write_stream(Call& call, StoredStream& stream) {
  const bool is_full = call.option("full");
  TRY(const int64_t given, is_full&& call.option("count") ? call.integer() : -1);
  if (call.left() > 0) return unknown_subcommand(call.arguments);
  const uint64_t count = given < 0 ? 10 : given == 0 ? UINT64_MAX : static_cast<uint64_t>(given);
  TRY(const Ranks entries, stream.under(stream_key::entries));
  TRY(const StreamId first, stream.first_id());
  const Fields fields{call.reply};
  call.reply.map(is_full ? 9 : 10);
  fields.number("length", entries.size());
  // Clients expect both, although the entries lie in no radix tree.
  fields.number("radix-tree-keys", entries.size());
  fields.number("radix-tree-nodes", stream.key.members.pages_made() + 1);
  fields.text("last-generated-id", stream.last_id().text());
  fields.text("max-deleted-entry-id", StreamId::decode(stream.head.highest_deleted_id()).text());
  fields.number("entries-added", stream.head.entries_added());
  fields.text("recorded-first-entry-id", first.text());
  if (is_full) {
    call.reply.bulk("entries");
    TRY_STATUS(stream.write_entries(call.reply, entries.first(count)));
    call.reply.bulk("groups");
    return write_groups(call, stream, [&](StreamGroup& group) { return write_full_group(call, group, count); });
  }
  TRY(const Ranks groups, stream.under(stream_key::groups));
  fields.number("groups", groups.size());
  for (const auto& [name, end] : {std::pair("first-entry", entries.first(1)), {"last-entry", entries.last(1)}}) {
    call.reply.bulk(name);
    TRY(const auto items, stream.key.members.gather(end.from, end.to));
    items.empty() ? call.reply.null() : write_stream_entry(call.reply, StreamId::decode(items[0].key), items[0].value);
  }
  return {};
}

Status xinfo(Call& call) {
  const BytesView subject = call.next();
  if (call.left() == 0) return unknown_subcommand(call.arguments);
  TRY(StoredStream stream, StoredStream::open(call, call.next()));
  if (!stream.exists()) return refuse("ERR no such key");
  if (is_word(subject, "stream")) return write_stream(call, stream);
  if (is_word(subject, "groups") && call.left() == 0)
    return write_groups(call, stream, [&](StreamGroup& group) { return write_group(call, group); });
  if (!is_word(subject, "consumers") || call.left() != 1) return unknown_subcommand(call.arguments);
  TRY(StreamGroup group, StreamGroup::open(call, stream.key.name(), call.next()));
  return write_consumers(call, group);
}

}  // namespace

constexpr Command table[] = {
    {"xpending", -3, flag::reads, one_key, xpending},
    {"xinfo", -2, flag::reads, {2, 2, 1}, xinfo},
};

}  // namespace asterism::keys::stream_info

asterism::keys::Commands asterism::keys::stream_info_commands() { return stream_info::table; }
