// A consumer group of a stream, with its consumers and pending entries. Pure.
#pragma once

#include "services/keys/commands/stream.h"

namespace asterism::keys {

/// Errors of all calls: those of Tree.
struct StreamGroup {
  /// Errors also: invalid_argument (NOGROUP).
  static Result<StreamGroup> open(Call& call, BytesView stream_name, BytesView name);

  StreamId last_id() const { return StreamId::decode(record.last_id()); }
  /// With its stream.
  Status save();

  Bytes consumer_key(BytesView consumer) const { return stream_key::consumers(record).append(consumer); }
  /// Creates the consumer unless it exists.
  Status note_seen(BytesView consumer, uint64_t now_ms);
  Result<std::optional<proto::StreamDelivery>> delivery_of(StreamId id);
  /// Makes the entry pending for the delivery's consumer, and for no other.
  Status put_delivery(StreamId id, const proto::StreamDelivery& delivery);
  /// Whether the entry was pending.
  Result<bool> remove_delivery(StreamId id);
  /// The ids at the ends of the keys with these ranks.
  Result<std::vector<StreamId>> ids_at(Ranks range);

  StoredStream stream;
  Bytes name;
  std::vector<KeyChange>& changes;  // of its keyspace
  proto::StreamGroup record{};
  bool has_new_consumer = false;
};

}  // namespace asterism::keys
