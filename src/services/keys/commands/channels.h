// Who has subscribed to what, and the latest messages, which the subscribers' nodes fetch. Pure.
#pragma once

#include "services/keys/keys.pb.h"
#include "services/keys/store/keyspace.h"

namespace asterism::keys {

/// The numbers are stored.
enum class ChannelKind : uint8_t { plain = 0, pattern = 1, sharded = 2, invalidations = 3 };

namespace channels {

/// A node that is further behind has lost messages.
inline constexpr uint64_t kept_bytes_max = 64 << 20, kept_ms = 60'000;
/// Queries for messages wait for this.
inline constexpr BytesView subject = "messages";

/// As PUBLISH.
Status publish(Keyspace& keys, BytesView channel, BytesView payload);
/// For the subscribers of ChannelKind::invalidations: see Message.is_invalidation.
Status invalidate(Keyspace& keys, BytesView names, uint64_t quiet_writer = 0);
/// About what the kept messages take of Head::stored_bytes.
Result<uint64_t> stored_bytes(Keyspace& keys);

/// Returns the number of the last message before it. Errors: not_found, for a holder that was dropped.
Result<uint64_t> subscribe(Keyspace& keys, const proto::Subscribe& change);
Result<bool> has_holder(Keyspace& keys, uint64_t holder);
Status drop_holder(Keyspace& keys, uint64_t holder);
/// About a MiB of them. None: there is no later one. Errors: not_found (the holder was dropped, or has lost some).
Result<std::optional<proto::Messages>> messages_after(Keyspace& keys, const proto::MessagesAfter& wanted);

}  // namespace channels

}  // namespace asterism::keys
