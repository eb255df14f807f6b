// The store of the service whose data lies in shards. Its records share the node's write-ahead log, so the node opens
// it first, and sets both aside when one is damaged.
#pragma once

#include "engine/storage/shared_log.h"
#include "front/shards/shard_service.h"

namespace asterism {

/// The references outlive the store.
struct ShardStoreContext {
  Disk& disk;
  Executor& executor;
  const ShardTuning& tuning;
  /// An earlier store was set aside, so the log may begin behind what this one has.
  bool replaces_lost = false;
  Log log;
};

/// Used by one core, in this order: replay(), start(), make_service().
class ShardStore {
 public:
  virtual ~ShardStore() = default;

  /// Of its records in the write-ahead log.
  virtual ShardId owner() const = 0;
  virtual Status replay(const Record& record) = 0;
  /// After the replay: whether it lacks records that the log has let go.
  virtual bool is_behind_log() const = 0;
  virtual Task<Status> start(SharedLog& log) = 0;
  /// The store outlives the service.
  virtual std::unique_ptr<ShardService> make_service(ServiceContext context, ShardContext more) = 0;

  /// All records up to here are in its files.
  virtual Position flushed_position() const = 0;
  virtual Task<Status> flush() = 0;
  virtual std::optional<Error> failure() const = 0;
  virtual uint64_t file_bytes() const = 0;
  virtual uint64_t memory_bytes() const = 0;
};

}  // namespace asterism
