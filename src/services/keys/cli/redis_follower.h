// Applies the replication stream of a Redis to a keyspace of this cluster, each write once (commands/follow.h).
#pragma once

#include "services/keys/cli/follow_display.h"
#include "services/keys/cli/followed_writes.h"
#include "services/keys/cli/keys_options.h"
#include "services/keys/cli/redis_replica.h"
#include "services/keys/resp/request.h"

namespace asterism {

/// The calls block, and run the core. The arguments must outlive it.
class RedisFollower {
 public:
  /// The replica has fetched its snapshot.
  RedisFollower(const KeysOptions& options, RealCore& core, KeysClient& client, RedisReplica& replica);

  /// Calls `load_snapshot`, and then applies the stream until the switch. No key of the keyspace expires meanwhile.
  /// `compare` returns the number of keys that the keyspace lacks at the end.
  Status run(const std::function<Status()>& load_snapshot, const std::function<Result<uint64_t>()>& compare);

 private:
  keys::proto::Follow message() const;
  Task<void> keep_lease(KeysClient client);
  Status follow_and_compare(FollowDisplay& display, const std::function<Result<uint64_t>()>& compare);
  Task<Result<FollowDisplay::Ending>> follow(FollowDisplay& display);
  Task<Status> catch_up(FollowDisplay& display);
  Task<Status> apply_some(FollowDisplay& display);
  Status parse_some();

  const KeysOptions& options_;
  RealCore& core_;
  KeysClient& client_;
  RedisReplica& replica_;
  const uint64_t id_;
  keys::resp::RequestReader reader_;
  FollowedWrites writes_;
  Bytes unparsed_;  // the beginning of a request
  uint64_t parsed_offset_;
  /// The end of the last command that is outside a transaction. Between calls of apply_some() it is applied.
  uint64_t complete_offset_;
};

}  // namespace asterism
