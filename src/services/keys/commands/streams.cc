// The commands of streams that know no groups.
#include "services/keys/commands/stream.h"
#include "services/keys/commands/table.h"
#include "services/keys/resp/request.h"

namespace asterism::keys::streams {

namespace {

/// With ~ entries go in multiples of this, as Redis removes whole nodes, and up to 100 times as many.
constexpr uint64_t trimmed_together = 100;

struct Trim {
  std::optional<uint64_t> length_max{};
  std::optional<StreamId> id_min{};
  bool is_approximate = false;
  std::optional<uint64_t> limit{};

  bool is_given() const { return length_max || id_min; }

  /// Takes one of its options, if that is next.
  Result<bool> take(Call& call) {
    if (call.left() < 2) return false;
    if (call.option("limit")) {
      TRY(limit, call.at_least(0, "ERR The LIMIT argument must be >= 0."));
      return true;
    }
    const bool by_length = call.option("maxlen");
    if (!by_length && !call.option("minid")) return false;
    if (is_given()) return refuse("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
    is_approximate = call.option("~");
    if (!is_approximate) call.option("=");
    TRY(const BytesView argument, call.value());
    if (!by_length) {
      TRY(id_min, StreamId::parse(argument));
      return true;
    }
    TRY(const int64_t length, to_integer(argument));
    if (length < 0) return refuse("ERR The MAXLEN argument must be >= 0.");
    length_max = length;
    return true;
  }

  Status check() const {
    if (limit && !is_given())
      return refuse("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
    if (limit && !is_approximate) return refuse("ERR syntax error, LIMIT cannot be used without the special ~ option");
    return {};
  }

  /// Returns the number of entries that it has removed.
  Result<uint64_t> apply(StoredStream& stream) const {
    if (!is_given()) return 0;
    TRY(const Ranks all, stream.under(stream_key::entries));
    TRY(const uint64_t first_kept,
        id_min ? stream.key.members.rank_of(stream_key::entry(*id_min)) : all.to - std::min(all.size(), *length_max));
    uint64_t count = first_kept - all.from;
    if (is_approximate && limit != 0) count = std::min(count, limit.value_or(100 * trimmed_together));
    if (is_approximate && count < all.size()) count -= count % trimmed_together;
    TRY_STATUS(stream.key.members.erase(all.from, all.from + count));
    return count;
  }
};

/// For "*", "5-*", "5-1" or "5".
Result<StreamId> new_id(BytesView wanted, StreamId last, uint64_t now_ms) {
  const bool chooses_sequence = wanted.ends_with("-*");
  TRY(StreamId id,
      wanted == "*" ? StreamId{now_ms} : StreamId::parse(wanted.substr(0, wanted.size() - 2 * chooses_sequence)));
  if (id == StreamId() && !chooses_sequence) return refuse("ERR The ID specified in XADD must be greater than 0-0");
  const std::optional<StreamId> lowest = last.next();
  if (!lowest) return refuse("ERR The stream has exhausted the last possible ID, unable to add more items");
  if (wanted == "*" || (chooses_sequence && id.ms == lowest->ms)) id = std::max(id, *lowest);
  if (id < *lowest) return refuse("ERR The ID specified in XADD is equal or smaller than the target stream top item");
  return id;
}

Status xadd(Call& call) {
  const BytesView name = call.next();
  Trim trim;
  bool must_exist = false;
  for (bool is_option = true; is_option;) {
    TRY(is_option, trim.take(call));
    is_option = is_option || call.flags({{"nomkstream", must_exist}});
  }
  TRY_STATUS(trim.check());
  if (call.left() < 3 || call.left() % 2 == 0) return wrong_arity("xadd");
  TRY(StoredStream stream, StoredStream::open(call, name));
  TRY(const StreamId id, new_id(call.next(), stream.last_id(), call.keys.now_ms));
  if (must_exist && !stream.exists()) return call.answer_bulk(std::nullopt);
  TRY_STATUS(stream.key.members.put(stream_key::entry(id), resp::pack(call.rest())));
  stream.head.set_last_id(id.encode());
  stream.head.set_entries_added(stream.head.entries_added() + 1);
  TRY(const uint64_t trimmed, trim.apply(stream));
  TRY_STATUS(stream.save());
  if (trimmed > 0 && !call.keys.changes.empty()) call.keys.changes.back().events = {{'t', "xadd"}, {'t', "xtrim"}};
  return call.answer_bulk(id.text());
}

Status xtrim(Call& call) {
  const BytesView name = call.next();
  Trim trim;
  while (call.left() > 0) {
    TRY(const bool is_option, trim.take(call));
    if (!is_option) return syntax_error();
  }
  TRY_STATUS(trim.check());
  TRY(StoredStream stream, StoredStream::open(call, name));
  TRY(const uint64_t removed, trim.apply(stream));
  if (removed > 0) TRY_STATUS(stream.save());
  return call.answer_count(removed);
}

Status xdel(Call& call) {
  TRY(StoredStream stream, StoredStream::open(call, call.next()));
  TRY(const std::vector<StreamId> ids, StreamId::parse_all(call.rest()));
  uint64_t removed = 0;
  for (const StreamId id : ids) {
    TRY(const bool was_there, stream.key.members.remove(stream_key::entry(id)));
    if (was_there && id > StreamId::decode(stream.head.highest_deleted_id()))
      stream.head.set_highest_deleted_id(id.encode());
    removed += was_there;
  }
  if (removed > 0) TRY_STATUS(stream.save());
  return call.answer_count(removed);
}

Status xlen(Call& call) {
  TRY(StoredStream stream, StoredStream::open(call, call.next()));
  TRY(const uint64_t length, stream.length());
  return call.answer_count(length);
}

template <bool is_reverse>
Status xrange(Call& call) {
  const BytesView name = call.next();
  const Arguments bounds = call.take(2);
  TRY(const StreamId first, StreamId::parse_start(bounds[is_reverse]));
  TRY(const StreamId last, StreamId::parse_end(bounds[!is_reverse]));
  TRY(const int64_t count, call.option("count") ? call.integer() : INT64_MAX);
  TRY_STATUS(call.end());
  TRY(StoredStream stream, StoredStream::open(call, name));
  if (count <= 0 && stream.exists()) {
    call.reply.null_array();
    return {};
  }
  TRY(const Ranks range, stream.between(stream_key::entries, first, last));
  const auto wanted = static_cast<uint64_t>(count);
  return is_reverse ? stream.write_entries(call.reply, range.last(wanted), Tree::Direction::backward)
                    : stream.write_entries(call.reply, range.first(wanted));
}

Status xread(Call& call) {
  TRY(const StreamRead read, StreamRead::take(call));
  StreamReplies replies(call.reply);
  // "$" must mean the same id when the command runs again.
  Bytes retry = resp::pack(call.arguments.first(call.arguments.size() - read.ids.size()));
  for (size_t i = 0; i < read.names.size(); ++i) {
    Result<StoredStream> stream = StoredStream::open(call, read.names[i]);
    const bool is_replaced = !stream && stream.error().code == ErrorCode::invalid_argument && call.caller.is_retry;
    if (is_replaced) continue;  // by a key of another type
    if (!stream) return fail(stream.error());
    if (read.ids[i] == ">")
      return refuse(
          "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.");
    TRY(const StreamId after, read.ids[i] == "$" ? stream->last_id() : StreamId::parse(read.ids[i]));
    ByteWriter(retry).sized(after.text());
    TRY(const Ranks range, stream->behind(stream_key::entries, after));
    if (range.size() > 0) TRY_STATUS(stream->write_entries(replies.add(read.names[i]), range.first(read.count)));
  }
  if (replies.empty() && read.timeout_ms) {
    Block block = block_on(read.names, *read.timeout_ms);
    block.line.reset();
    block.retry = std::move(retry);
    call.block(std::move(block));
  }
  replies.finish();
  return {};
}

Status xsetid(Call& call) {
  const BytesView name = call.next();
  TRY(const StreamId id, StreamId::parse(call.next()));
  std::optional<uint64_t> added;
  StreamId deleted;
  while (call.left() > 0) {
    if (call.option("entriesadded")) {
      TRY(added, call.at_least(0, "ERR entries_added must be positive"));
    } else if (call.left() >= 2 && call.option("maxdeletedid")) {
      TRY(deleted, StreamId::parse(call.next()));
    } else {
      return syntax_error();
    }
  }
  if (id < deleted) return refuse("ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
  TRY(StoredStream stream, StoredStream::open(call, name));
  if (!stream.exists()) return refuse("ERR no such key");
  if (id < StreamId::decode(stream.head.highest_deleted_id()))
    return refuse("ERR The ID specified in XSETID is smaller than current max_deleted_entry_id");
  TRY(const Ranks later, stream.behind(stream_key::entries, id));
  if (later.size() > 0) return refuse("ERR The ID specified in XSETID is smaller than the target stream top item");
  TRY(const uint64_t length, stream.length());
  if (added && *added < length)
    return refuse("ERR The entries_added specified in XSETID is smaller than the target stream length");
  stream.head.set_last_id(id.encode());
  if (added) stream.head.set_entries_added(*added);
  if (deleted != StreamId()) stream.head.set_highest_deleted_id(deleted.encode());
  TRY_STATUS(stream.save());
  return call.ok();
}

}  // namespace

constexpr Command table[] = {
    {"xadd", -5, flag::adds, one_key, xadd},
    {"xtrim", -4, flag::writes, one_key, xtrim},
    {"xdel", -3, flag::writes, one_key, xdel},
    {"xlen", 2, flag::reads, one_key, xlen},
    {"xrange", -4, flag::reads, one_key, xrange<false>},
    {"xrevrange", -4, flag::reads, one_key, xrange<true>},
    {"xread", -4, flag::reads | flag::blocks, {.behind = "streams"}, xread},
    {"xsetid", -3, flag::writes, one_key, xsetid},
};

}  // namespace asterism::keys::streams

asterism::keys::Commands asterism::keys::stream_commands() { return streams::table; }
