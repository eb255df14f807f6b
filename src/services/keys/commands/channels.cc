// PUBLISH and PUBSUB. They have three keys in the database of channels, each with a tree:
//   holders        a holder: nothing
//   subscriptions  the kind in a byte, the sized name, and a holder: its subscribers there, as a varint
//   messages       a number: Message. The key's count is their bytes. The number 0 has the last number, as a varint.
#include "services/keys/commands/channels.h"

#include <set>

#include "services/keys/commands/grants.h"
#include "services/keys/commands/table.h"

namespace asterism::keys::channels {

namespace {

constexpr size_t answer_bytes_wanted = 1 << 20;

Result<Key> open(Keyspace& keys, BytesView name) { return keys.open(channels_database, name, Type::hash); }

/// Of all subscriptions of a kind, or of those to one name.
Bytes prefix_of(ChannelKind kind, std::optional<BytesView> name = {}) {
  Bytes prefix(1, static_cast<char>(kind));
  if (name) ByteWriter(prefix).sized(*name);
  return prefix;
}

struct Subscription {
  BytesView name;
  uint64_t holder = 0, subscribers = 0;
};

Status visit_subscriptions(Key& all, BytesView prefix, const std::function<Status(const Subscription&)>& visit) {
  TRY(const uint64_t from, all.members.rank_of(prefix));
  Status visited;
  TRY_STATUS(all.members.visit(from, all.members.size(), [&](BytesView key, BytesView value) {
    if (!key.starts_with(prefix)) return false;
    ByteReader in(key.substr(1));
    visited = visit({.name = in.sized(), .holder = in.u64_be(), .subscribers = ByteReader(value).varint()});
    return visited.has_value();
  }));
  return visited;
}

Result<uint64_t> last_number(Key& messages) {
  TRY(const std::optional<Bytes> last, messages.members.get(big_endian_of<uint64_t>(0)));
  return last ? ByteReader(*last).varint() : 0;
}

/// Up to a few more than one, so that the messages of a burst go while later ones come.
Status remove_old(Key& messages, uint64_t now_ms) {
  for (int removed = 0; messages.members.size() > 1; ++removed) {
    TRY(const Tree::Item oldest, messages.members.at(1));
    const bool is_old = removed < 4 && ByteReader(oldest.value).varint() + kept_ms < now_ms;
    if (!is_old && messages.count <= kept_bytes_max) break;
    messages.count -= oldest.value.size();
    TRY_STATUS(messages.members.erase(1, 2));
  }
  return {};
}

/// A stored message is its time and the number of its holders as varints, the holders, and Message.
Status add_message(Keyspace& keys, const std::set<uint64_t>& holders, proto::Message message) {
  TRY(Key messages, open(keys, "messages"));
  TRY(const uint64_t last, last_number(messages));
  message.set_number(last + 1);
  Bytes stored = varint_of(keys.now_ms) + varint_of(holders.size());
  for (const uint64_t holder : holders) ByteWriter(stored).u64_be(holder);
  message.AppendToString(&stored);
  TRY_STATUS(messages.members.put(big_endian_of<uint64_t>(0), varint_of(last + 1)));
  TRY_STATUS(messages.members.put(big_endian_of<uint64_t>(last + 1), stored));
  messages.count += stored.size();
  TRY_STATUS(remove_old(messages, keys.now_ms));
  keys.subjects.emplace_back(subject);
  return messages.save();
}

/// Returns the number of its subscribers.
Result<uint64_t> send(Keyspace& keys, ChannelKind kind, BytesView channel, BytesView payload,
                      uint64_t quiet_writer = 0) {
  TRY(Key all, open(keys, "subscriptions"));
  std::set<uint64_t> holders;
  uint64_t receivers = 0;
  const auto add = [&](const Subscription& each) {
    holders.insert(each.holder);
    receivers += each.subscribers;
    return Status();
  };
  TRY_STATUS(visit_subscriptions(all, prefix_of(kind, channel), add));
  if (kind == ChannelKind::plain)
    TRY_STATUS(visit_subscriptions(all, prefix_of(ChannelKind::pattern), [&](const Subscription& each) -> Status {
      TRY(const bool fits, matches_within(keys.draft.budget, each.name, channel));
      return fits ? add(each) : Status();
    }));
  if (receivers == 0) return 0;
  proto::Message message;
  message.set_is_sharded(kind == ChannelKind::sharded);
  message.set_is_invalidation(kind == ChannelKind::invalidations);
  message.set_quiet_writer(quiet_writer);
  message.set_channel(Bytes(channel));
  message.set_payload(Bytes(payload));
  TRY_STATUS(add_message(keys, holders, std::move(message)));
  return receivers;
}

template <ChannelKind kind>
Status publish_for(Call& call) {
  const BytesView channel = call.next(), payload = call.next();
  if (!grants_publishing(call.caller.grants, channel)) TRY_STATUS(call.keys.check_writable(channels_database));
  if (channel.size() > key_bytes_max) return refuse("ERR a channel's name has at most {} bytes", key_bytes_max);
  if (payload.size() > request_bytes_max && call.budget().is_large)
    return refuse("ERR a message has at most {} bytes", request_bytes_max);
  if (call.caller.is_sharded()) {
    TRY_STATUS(call.forward());
    return call.answer(0);
  }
  TRY(const uint64_t receivers, send(call.keys, kind, channel, payload));
  return call.answer_count(receivers);
}

/// Subscriptions to invalidations come last in the tree.
Status note_tracking(Keyspace& keys, Key& all) {
  TRY(const uint64_t first, all.members.rank_of(prefix_of(ChannelKind::invalidations)));
  keys.head.settings.is_tracked = first < all.members.size();
  return {};
}

Result<std::set<Bytes>> names_of(Call& call, Key& all, ChannelKind kind) {
  const BytesView pattern = call.left() > 0 ? call.next() : "*";
  std::set<Bytes> names;
  TRY_STATUS(visit_subscriptions(all, prefix_of(kind), [&](const Subscription& each) -> Status {
    TRY(const bool fits, call.matches(pattern, each.name));
    return fits && names.emplace(each.name).second ? call.budget().hold(each.name.size()) : Status();
  }));
  return names;
}

Status list_channels(Call& call, Key& all, ChannelKind kind) {
  TRY(const std::set<Bytes> names, names_of(call, all, kind));
  call.reply.array(names.size());
  for (const Bytes& name : names) call.reply.bulk(name);
  return {};
}

Status count_subscribers(Call& call, Key& all, ChannelKind kind) {
  call.reply.array(2 * call.left());
  for (const BytesView name : call.rest()) {
    uint64_t subscribers = 0;
    TRY_STATUS(visit_subscriptions(all, prefix_of(kind, name), [&](const Subscription& each) {
      subscribers += each.subscribers;
      return Status();
    }));
    call.reply.bulk(name);
    call.reply.count(subscribers);
  }
  return {};
}

Status pubsub(Call& call) {
  TRY_STATUS(call.keys.check_readable(channels_database));
  TRY(Key all, open(call.keys, "subscriptions"));
  if (call.left() <= 2 && call.option("channels")) return list_channels(call, all, ChannelKind::plain);
  if (call.left() <= 2 && call.option("shardchannels")) return list_channels(call, all, ChannelKind::sharded);
  if (call.option("numsub")) return count_subscribers(call, all, ChannelKind::plain);
  if (call.option("shardnumsub")) return count_subscribers(call, all, ChannelKind::sharded);
  if (call.left() != 1 || !call.option("numpat")) return unknown_subcommand(call.arguments);
  TRY(const std::set<Bytes> patterns, names_of(call, all, ChannelKind::pattern));
  return call.answer_count(patterns.size());
}

std::unexpected<Error> dropped() { return fail(ErrorCode::not_found, "the node's subscriptions have expired"); }

}  // namespace

Status publish(Keyspace& keys, BytesView channel, BytesView payload) {
  TRY_STATUS(send(keys, ChannelKind::plain, channel, payload));
  return {};
}

Status invalidate(Keyspace& keys, BytesView names, uint64_t quiet_writer) {
  TRY_STATUS(send(keys, ChannelKind::invalidations, "", names, quiet_writer));
  return {};
}

Result<uint64_t> stored_bytes(Keyspace& keys) {
  constexpr uint64_t entry_overhead_bytes = 24;
  TRY(const Key messages, open(keys, "messages"));
  return messages.count + messages.members.size() * entry_overhead_bytes;
}

Result<bool> has_holder(Keyspace& keys, uint64_t holder) {
  TRY(Key holders, open(keys, "holders"));
  TRY(const std::optional<Bytes> entry, holders.members.get(big_endian_of<uint64_t>(holder)));
  return entry.has_value();
}

Result<uint64_t> subscribe(Keyspace& keys, const proto::Subscribe& change) {
  TRY(Key holders, open(keys, "holders"));
  TRY(const bool was_missing, holders.members.put(big_endian_of<uint64_t>(change.holder()), {}));
  if (was_missing && !change.is_new()) return dropped();
  if (was_missing) TRY_STATUS(holders.save());
  TRY(Key all, open(keys, "subscriptions"));
  for (const proto::Subscription& each : change.changes()) {
    const Bytes at =
        prefix_of(static_cast<ChannelKind>(each.kind()), each.name()) + big_endian_of<uint64_t>(change.holder());
    TRY_STATUS(each.subscribers() == 0 ? all.members.remove(at) : all.members.put(at, varint_of(each.subscribers())));
  }
  if (!change.changes().empty()) TRY_STATUS(note_tracking(keys, all));
  if (!change.changes().empty()) TRY_STATUS(all.save());
  TRY(Key messages, open(keys, "messages"));
  return last_number(messages);
}

Status drop_holder(Keyspace& keys, uint64_t holder) {
  const Bytes name = big_endian_of<uint64_t>(holder);
  TRY(Key holders, open(keys, "holders"));
  TRY_STATUS(holders.members.remove(name));
  TRY_STATUS(holders.save());
  TRY(Key all, open(keys, "subscriptions"));
  if (!holders.exists()) {
    TRY(Key messages, open(keys, "messages"));
    TRY_STATUS(messages.remove());
    keys.head.settings.is_tracked = false;
    return all.remove();
  }
  std::vector<Bytes> own;
  TRY_STATUS(all.members.visit(0, all.members.size(), [&](BytesView key, BytesView) {
    if (key.ends_with(name)) own.emplace_back(key);
    return true;
  }));
  for (const Bytes& key : own) TRY_STATUS(all.members.remove(key));
  TRY_STATUS(note_tracking(keys, all));
  return all.save();
}

Result<std::optional<proto::Messages>> messages_after(Keyspace& keys, const proto::MessagesAfter& wanted) {
  TRY(const bool is_known, has_holder(keys, wanted.holder()));
  if (!is_known) return dropped();
  TRY(Key messages, open(keys, "messages"));
  TRY(const uint64_t last, last_number(messages));
  if (last <= wanted.number()) return std::nullopt;
  const uint64_t size = messages.members.size(), later = last - wanted.number();
  if (later >= size) return fail(ErrorCode::not_found, "the node has not fetched its messages in time");
  proto::Messages answer;
  answer.set_through(wanted.number());
  size_t bytes = 0;
  TRY_STATUS(messages.members.visit(size - later, size, [&](BytesView, BytesView stored) {
    ByteReader in(stored);
    in.varint();
    bool is_wanted = false;
    for (uint64_t holders = in.varint(); holders > 0; --holders) is_wanted |= in.u64_be() == wanted.holder();
    if (is_wanted) answer.add_messages()->ParseFromArray(in.rest().data(), static_cast<int>(in.remaining()));
    answer.set_through(answer.through() + 1);
    return (bytes += stored.size()) < answer_bytes_wanted;
  }));
  if (answer.through() == last) answer.set_version(keys.head.version);
  return answer;
}

constexpr Command table[] = {
    {"publish", 3, flag::logged, no_key, publish_for<ChannelKind::plain>},
    {"spublish", 3, flag::logged, one_key, publish_for<ChannelKind::sharded>},
    {"pubsub", -2, flag::reads, no_key, pubsub},
};

}  // namespace asterism::keys::channels

asterism::keys::Commands asterism::keys::channel_commands() { return channels::table; }
