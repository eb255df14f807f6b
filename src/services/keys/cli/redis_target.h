// A running Redis as the target of an export, or as one side of a comparison.
#pragma once

#include "services/keys/cli/redis_connection.h"

namespace asterism {

/// A lost connection is the error invalid_argument, so that nothing is tried again: the server may have restarted and
/// lost keys. The core must outlive it.
class RedisTarget final : public KeysTarget {
 public:
  RedisTarget(RealCore& core, ServerUrl url) : connection_(core, std::move(url)) {}

  /// Errors: those of RedisConnection; unsupported, for a node of a Redis Cluster.
  Task<Status> open();
  Task<Result<boost::json::array>> run(std::vector<KeysCommand> commands) override;
  Task<Result<boost::json::array>> add_large(KeysCommand command) override { return run_all({std::move(command)}); }
  Task<Result<uint64_t>> count_keys() override;
  Task<Result<std::map<uint64_t, uint64_t>>> count_by_database() override;
  Task<Status> delete_all() override;
  RedisConnection& connection() { return connection_; }

 private:
  Task<Result<boost::json::array>> exchange(std::vector<KeysCommand> commands);

  RedisConnection connection_;
  uint64_t selected_ = 0;
};

}  // namespace asterism
