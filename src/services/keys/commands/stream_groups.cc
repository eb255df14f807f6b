// The commands that change the consumer groups of streams.
#include "services/keys/commands/stream_group.h"
#include "services/keys/commands/table.h"
#include "services/keys/commands/waiters.h"
#include "services/keys/resp/number.h"

namespace asterism::keys::groups {

namespace {

proto::StreamDelivery delivery_to(BytesView consumer, uint64_t time_ms, uint64_t count) {
  proto::StreamDelivery delivery;
  delivery.set_consumer(Bytes(consumer));
  delivery.set_time_ms(time_ms);
  delivery.set_count(count);
  return delivery;
}

/// The rest of CREATE and SETID.
struct Position {
  BytesView id;
  int64_t entries_read = -1;
  bool creates_stream = false;

  static Result<Position> take(Call& call, bool is_create) {
    Position position{.id = call.next()};
    while (call.left() > 0) {
      if (is_create && call.flags({{"mkstream", position.creates_stream}})) continue;
      if (!call.option("entriesread")) return unknown_subcommand(call.arguments);
      TRY(position.entries_read, call.integer());
      if (position.entries_read < -1) return refuse("ERR value for ENTRIESREAD must be positive or -1");
    }
    return position;
  }

  Status give_to(StreamGroup& group) const {
    TRY(const StreamId last, id == "$" ? group.stream.last_id() : StreamId::parse_start(id));
    group.record.set_last_id(last.encode());
    group.record.set_entries_read(entries_read);
    return group.save();
  }
};

Result<StoredStream> open_existing(Call& call, BytesView name, bool may_create = false) {
  TRY(StoredStream stream, StoredStream::open(call, name));
  if (stream.exists() || may_create) return stream;
  return refuse(
      "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM "
      "option to create an empty stream automatically.");
}

Status create(Call& call) {
  const BytesView stream_name = call.next(), name = call.next();
  TRY(const Position position, Position::take(call, true));
  TRY(StoredStream stream, open_existing(call, stream_name, position.creates_stream));
  StreamGroup group{std::move(stream), Bytes(name), call.keys.changes};
  TRY(const bool exists, group.stream.read(stream_key::group(name), group.record));
  if (exists) return refuse("BUSYGROUP Consumer Group name already exists");
  group.record.set_number(group.stream.head.groups_made());
  group.stream.head.set_groups_made(group.record.number() + 1);
  TRY_STATUS(position.give_to(group));
  return call.ok();
}

Status destroy(Call& call) {
  TRY(StoredStream stream, open_existing(call, call.next()));
  const Bytes at = stream_key::group(call.next());
  proto::StreamGroup group;
  TRY(const bool exists, stream.read(at, group));
  if (!exists) return call.answer(0);
  for (const Bytes& prefix :
       {stream_key::consumers(group), stream_key::pending(group), stream_key::pending_of(group, {})}) {
    TRY(const Ranks range, stream.under(prefix));
    TRY_STATUS(stream.key.members.erase(range.from, range.to));
  }
  TRY_STATUS(stream.key.members.remove(at));
  TRY_STATUS(stream.save());
  return call.answer(1);
}

Result<StreamGroup> take_group(Call& call) {
  const BytesView stream_name = call.next();
  TRY_STATUS(open_existing(call, stream_name));
  return StreamGroup::open(call, stream_name, call.next());
}

Status set_id(Call& call) {
  TRY(StreamGroup group, take_group(call));
  TRY(const Position position, Position::take(call, false));
  TRY_STATUS(position.give_to(group));
  return call.ok();
}

Status create_consumer(Call& call) {
  TRY(StreamGroup group, take_group(call));
  const BytesView consumer = call.next();
  TRY(const auto existing, group.stream.key.members.get(group.consumer_key(consumer)));
  if (existing) return call.answer(0);
  TRY_STATUS(group.note_seen(consumer, call.keys.now_ms));
  TRY_STATUS(group.save());
  return call.answer(1);
}

Status delete_consumer(Call& call) {
  TRY(StreamGroup group, take_group(call));
  const BytesView consumer = call.next();
  TRY(const Ranks pending, group.stream.under(stream_key::pending_of(group.record, consumer)));
  TRY(const std::vector<StreamId> ids, group.ids_at(pending));
  for (const StreamId id : ids) TRY_STATUS(group.remove_delivery(id));
  TRY(const bool existed, group.stream.key.members.remove(group.consumer_key(consumer)));
  if (existed) TRY_STATUS(group.save());
  return call.answer_count(ids.size());
}

Status xgroup(Call& call) {
  if (call.left() >= 4 && call.option("create")) return create(call);
  if (call.left() >= 4 && call.option("setid")) return set_id(call);
  if (call.left() == 3 && call.option("destroy")) return destroy(call);
  if (call.left() == 4 && call.option("createconsumer")) return create_consumer(call);
  if (call.left() == 4 && call.option("delconsumer")) return delete_consumer(call);
  return unknown_subcommand(call.arguments);
}

Status count_read(StreamGroup& group, StreamId id) {
  TRY(const bool has_gaps, group.stream.has_gaps_from(id));
  const int64_t before = group.record.entries_read();
  TRY(const int64_t read, before >= 0 && before < INT64_MAX && !has_gaps ? before + 1 : group.stream.entries_up_to(id));
  group.record.set_entries_read(read);
  group.record.set_last_id(id.encode());
  return {};
}

Bytes line_of(const StreamRead& read) { return Bytes("group ").append(*read.group); }

Status deliver_new(Call& call, const StreamRead& read, StreamGroup& group, StreamReplies& replies) {
  TRY(const Ranks waiting, group.stream.behind(stream_key::entries, group.last_id()));
  if (waiting.size() == 0) return {};
  if (read.timeout_ms) {
    const uint64_t enough_for = (waiting.size() - 1) / read.count + 1;
    TRY(const bool has_turn, waiters::has_turn(call, group.stream.key.name(), line_of(read), enough_for));
    if (!has_turn) return {};
  }
  const Ranks range = waiting.first(read.count);
  TRY(const auto entries, group.stream.key.members.gather(range.from, range.to));
  replies.add(group.stream.key.name()).array(entries.size());
  for (const Tree::Item& entry : entries) {
    const StreamId id = StreamId::decode(entry.key);
    write_stream_entry(call.reply, id, entry.value);
    TRY_STATUS(count_read(group, id));
    if (!read.needs_no_acknowledgement)
      TRY_STATUS(group.put_delivery(id, delivery_to(read.consumer, call.keys.now_ms, 1)));
  }
  return {};
}

Status deliver_again(Call& call, const StreamRead& read, StreamGroup& group, StreamId after, StreamReplies& replies) {
  TRY(const Ranks pending, group.stream.behind(stream_key::pending_of(group.record, read.consumer), after));
  TRY(const std::vector<StreamId> ids, group.ids_at(pending.first(read.count)));
  replies.add(group.stream.key.name()).array(ids.size());
  for (const StreamId id : ids) {
    TRY(const std::optional<Bytes> fields, group.stream.key.members.get(stream_key::entry(id)));
    write_stream_entry(call.reply, id, fields);
    TRY(const auto before, group.delivery_of(id));
    if (fields && before)
      TRY_STATUS(group.put_delivery(id, delivery_to(read.consumer, call.keys.now_ms, before->count() + 1)));
  }
  return {};
}

/// Every error of XREADGROUP comes before its first delivery.
Status check_read(Call& call, const StreamRead& read) {
  for (size_t i = 0; i < read.names.size(); ++i) {
    if (call.caller.is_retry) {
      TRY(const Key key, call.open(read.names[i]));
      if (key.type != Type::stream) return refuse("UNBLOCKED the stream key no longer exists");
    }
    TRY_STATUS(StreamGroup::open(call, read.names[i], *read.group));
    if (read.ids[i] == "$")
      return refuse(
          "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by "
          "specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result "
          "set.");
    if (read.ids[i] != ">") TRY_STATUS(StreamId::parse(read.ids[i]));
  }
  return {};
}

Status xreadgroup(Call& call) {
  TRY(const StreamRead read, StreamRead::take(call));
  TRY_STATUS(check_read(call, read));
  StreamReplies replies(call.reply);
  for (size_t i = 0; i < read.names.size(); ++i) {
    TRY(StreamGroup group, StreamGroup::open(call, read.names[i], *read.group));
    if (read.ids[i] == ">") {
      TRY_STATUS(deliver_new(call, read, group, replies));
    } else {
      TRY(const StreamId after, StreamId::parse(read.ids[i]));
      TRY_STATUS(deliver_again(call, read, group, after, replies));
    }
    TRY_STATUS(group.note_seen(read.consumer, call.keys.now_ms));
    TRY_STATUS(group.save());
  }
  if (replies.empty() && read.timeout_ms) {
    Block block = block_on(read.names, *read.timeout_ms);
    block.line = line_of(read);
    call.block(std::move(block));
  }
  replies.finish();
  return {};
}

Status xack(Call& call) {
  const Arguments names = call.take(2);
  Result<StreamGroup> group = StreamGroup::open(call, names[0], names[1]);
  if (!group) return group.error().message.starts_with("NOGROUP") ? call.answer(0) : fail(group.error());
  TRY(const std::vector<StreamId> ids, StreamId::parse_all(call.rest()));
  uint64_t acknowledged = 0;
  for (const StreamId id : ids) {
    TRY(const bool was_pending, group->remove_delivery(id));
    acknowledged += was_pending;
  }
  if (acknowledged > 0) TRY_STATUS(group->save());
  return call.answer_count(acknowledged);
}

/// XCLAIM or XAUTOCLAIM.
struct Claim {
  enum class Verdict : uint8_t { claimed, left, deleted };

  StreamGroup group;
  BytesView consumer;
  uint64_t idle_min_ms = 0, time_ms = 0;
  std::optional<uint64_t> count{};
  bool forces = false, answers_ids = false;

  static Result<Claim> take(Call& call) {
    const Arguments names = call.take(3);
    TRY(StreamGroup group, StreamGroup::open(call, names[0], names[1]));
    const std::optional<int64_t> idle_ms = resp::parse_integer(call.next());
    if (!idle_ms)
      return refuse("ERR Invalid min-idle-time argument for {}",
                    call.command.name == "xclaim" ? "XCLAIM" : "XAUTOCLAIM");
    return Claim{std::move(group), names[2], static_cast<uint64_t>(std::max<int64_t>(*idle_ms, 0)), call.keys.now_ms};
  }

  /// Writes the entry if it is claimed.
  Result<Verdict> try_on(Call& call, StreamId id) {
    TRY(const std::optional<Bytes> fields, group.stream.key.members.get(stream_key::entry(id)));
    if (!fields) {
      TRY_STATUS(group.remove_delivery(id));
      return Verdict::deleted;
    }
    TRY(const auto before, group.delivery_of(id));
    if (before ? idle_min_ms > 0 && before->time_ms() + idle_min_ms > call.keys.now_ms : !forces) return Verdict::left;
    const uint64_t deliveries = count.value_or((before ? before->count() : 1) + !answers_ids);
    TRY_STATUS(group.put_delivery(id, delivery_to(consumer, time_ms, deliveries)));
    TRY_STATUS(group.note_seen(consumer, call.keys.now_ms));
    answers_ids ? call.reply.bulk(id.text()) : write_stream_entry(call.reply, id, fields);
    return Verdict::claimed;
  }
};

Status take_claim_options(Call& call, Claim& claim) {
  const uint64_t now_ms = call.keys.now_ms;
  while (call.left() > 0) {
    if (call.flags({{"force", claim.forces}, {"justid", claim.answers_ids}})) continue;
    const BytesView option = call.next();
    if (call.left() > 0 && is_word(option, "lastid")) {
      TRY(const StreamId last, StreamId::parse(call.next()));
      claim.group.record.set_last_id(std::max(last, claim.group.last_id()).encode());
      continue;
    }
    if (call.left() == 0 || !(is_word(option, "idle") || is_word(option, "time") || is_word(option, "retrycount")))
      return refuse("ERR Unrecognized XCLAIM option '{}'", option);
    const std::optional<int64_t> given = resp::parse_integer(call.next());
    if (!given) return refuse("ERR Invalid {} option argument for XCLAIM", option);
    const auto number = static_cast<uint64_t>(*given);
    if (is_word(option, "retrycount"))
      claim.count = *given < 0 ? std::nullopt : std::optional(number);
    else
      claim.time_ms = number > now_ms ? now_ms : is_word(option, "idle") ? now_ms - number : number;
  }
  return {};
}

Status xclaim(Call& call) {
  TRY(Claim claim, Claim::take(call));
  const Arguments rest = call.arguments.last(call.left());
  const auto first_option = std::ranges::find_if(rest, [](BytesView word) { return !StreamId::parse(word); });
  TRY(const auto ids, StreamId::parse_all(call.take(static_cast<size_t>(first_option - rest.begin()))));
  TRY_STATUS(take_claim_options(call, claim));
  const size_t start = call.reply.buffer().size();
  uint64_t claimed = 0;
  for (const StreamId id : ids) {
    TRY(const Claim::Verdict verdict, claim.try_on(call, id));
    claimed += verdict == Claim::Verdict::claimed;
  }
  call.reply.insert_array(start, claimed);
  return claim.group.save();
}

Status xautoclaim(Call& call) {
  constexpr uint64_t attempts_per_entry = 10;
  TRY(Claim claim, Claim::take(call));
  TRY(const StreamId first, StreamId::parse_start(call.next()));
  uint64_t count = 100;
  while (call.left() > 0) {
    if (call.flags({{"justid", claim.answers_ids}})) continue;
    if (!call.option("count")) return syntax_error();
    TRY(count, call.at_least(1, "ERR COUNT must be > 0"));
    if (count > INT64_MAX / 16) return refuse("ERR COUNT must be > 0");
  }
  TRY(const Ranks pending, claim.group.stream.between(stream_key::pending(claim.group.record), first));
  TRY(const auto ids, claim.group.ids_at(pending.first(count * attempts_per_entry + 1)));
  call.reply.array(3);
  const size_t start = call.reply.buffer().size();
  uint64_t claimed = 0, tried = 0;
  std::vector<StreamId> deleted;
  for (; tried < std::min(ids.size(), count * attempts_per_entry) && claimed + deleted.size() < count; ++tried) {
    TRY(const Claim::Verdict verdict, claim.try_on(call, ids[tried]));
    claimed += verdict == Claim::Verdict::claimed;
    if (verdict == Claim::Verdict::deleted) deleted.push_back(ids[tried]);
  }
  call.reply.insert_array(start, claimed);
  call.reply.insert_bulk(start, (tried < ids.size() ? ids[tried] : StreamId()).text());
  call.reply.array(deleted.size());
  for (const StreamId id : deleted) call.reply.bulk(id.text());
  return claimed + deleted.size() > 0 ? claim.group.save() : Status();
}

}  // namespace

constexpr Command table[] = {
    {"xgroup", -2, flag::writes, {2, 2, 1}, xgroup},
    {"xreadgroup", -7, flag::writes | flag::blocks, {.behind = "streams"}, xreadgroup},
    {"xack", -4, flag::writes, one_key, xack},
    {"xclaim", -6, flag::writes, one_key, xclaim},
    {"xautoclaim", -6, flag::writes, one_key, xautoclaim},
};

}  // namespace asterism::keys::groups

asterism::keys::Commands asterism::keys::stream_group_commands() { return groups::table; }
