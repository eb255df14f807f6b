// The log of one database or shard, as one reader follows it.
#pragma once

#include "front/feeds/change_log.h"
#include "services/databases/proxy/gateway.h"

namespace asterism::databases {

struct LoggedShard {
  std::string database;
  std::string instance{};  // empty for a database without shards
  size_t number = 0, count = 1;
};

/// Lists the instances of all shards. Run it on the first shard.
inline constexpr const char* list_shards_sql = "SELECT instance FROM pg_shards.map ORDER BY number -- list_shards";

/// Opens a shard's log. The tables passed to the log must be ShardedTables. The references must outlive the log.
Task<Result<std::unique_ptr<ChangeLog>>> open_database_log(const ServiceContext& context, Gateway& gateway,
                                                           LoggedShard shard);

}  // namespace asterism::databases
