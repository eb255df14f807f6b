#include "services/keys/commands/stream_group.h"

namespace asterism::keys {

Result<StreamGroup> StreamGroup::open(Call& call, BytesView stream_name, BytesView name) {
  TRY(StoredStream stream, StoredStream::open(call, stream_name));
  StreamGroup group{std::move(stream), Bytes(name), call.keys.changes};
  TRY(const bool exists, group.stream.read(stream_key::group(name), group.record));
  if (exists) return group;
  if (call.command.name == "xgroup" || call.command.name == "xinfo")
    return refuse("NOGROUP No such consumer group '{}' for key name '{}'", name, stream_name);
  return refuse("NOGROUP No such key '{}' or consumer group '{}'{}", stream_name, name,
                call.command.name == "xreadgroup" ? " in XREADGROUP with GROUP option" : "");
}

Status StreamGroup::save() {
  TRY_STATUS(stream.write(stream_key::group(name), record));
  TRY_STATUS(stream.save());
  if (has_new_consumer && !changes.empty()) changes.back().events = {{'t', "xgroup-createconsumer"}};
  return {};
}

Status StreamGroup::note_seen(BytesView consumer, uint64_t now_ms) {
  proto::StreamConsumer seen;
  seen.set_seen_ms(now_ms);
  TRY(const bool is_new, stream.key.members.put(consumer_key(consumer), seen.SerializeAsString()));
  has_new_consumer |= is_new;
  return {};
}

Result<std::optional<proto::StreamDelivery>> StreamGroup::delivery_of(StreamId id) {
  proto::StreamDelivery delivery;
  TRY(const bool is_pending, stream.read(stream_key::pending(record) + id.encode(), delivery));
  return is_pending ? std::optional(std::move(delivery)) : std::nullopt;
}

Status StreamGroup::put_delivery(StreamId id, const proto::StreamDelivery& delivery) {
  TRY_STATUS(remove_delivery(id));
  TRY_STATUS(stream.key.members.put(stream_key::pending_of(record, delivery.consumer()) + id.encode(), {}));
  return stream.write(stream_key::pending(record) + id.encode(), delivery);
}

Result<bool> StreamGroup::remove_delivery(StreamId id) {
  TRY(const auto delivery, delivery_of(id));
  if (!delivery) return false;
  TRY_STATUS(stream.key.members.remove(stream_key::pending_of(record, delivery->consumer()) + id.encode()));
  return stream.key.members.remove(stream_key::pending(record) + id.encode());
}

Result<std::vector<StreamId>> StreamGroup::ids_at(Ranks range) {
  TRY(const auto items, stream.key.members.gather(range.from, range.to));
  std::vector<StreamId> ids;
  ids.reserve(items.size());
  for (const Tree::Item& item : items) ids.push_back(StreamId::decode(item.key));
  return ids;
}

}  // namespace asterism::keys
