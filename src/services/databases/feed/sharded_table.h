// A followed table on all shards of its database. Most databases have one shard
// (docs/internals/database-logs.md#shards).
#pragma once

#include "services/databases/feed/logged_table.h"

namespace asterism::databases {

class ShardedTable final : public LoggedTable {
 public:
  /// Yields the user's sessions with the shard on that instance.
  using SessionsOf = std::function<std::shared_ptr<SessionPool>(const std::string& instance)>;
  /// `first_shard`: that shard's instance; empty for a database without shards. Errors: as PostgresLoggedTable::open().
  static Task<Result<std::unique_ptr<LoggedTable>>> open(SessionsOf sessions_of, std::string first_shard, FeedName name,
                                                         std::vector<std::string> columns, Use use);

  FeedSource& rows() override { return all_rows_ ? *all_rows_ : shards_[0]->rows(); }
  const std::string& version() const override { return version_; }
  std::string placement() const override { return shards_.size() > 1 ? kind_ : ""; }
  bool is_spelled_alike() const override { return shards_[0]->is_spelled_alike(); }
  std::vector<uint64_t> partitions() const override { return shards_[0]->partitions(); }

  /// Null if the database has no such shard.
  PostgresLoggedTable* on_shard(size_t shard) { return shard < shards_.size() ? shards_[shard].get() : nullptr; }

 private:
  std::vector<std::unique_ptr<PostgresLoggedTable>> shards_;
  std::unique_ptr<FeedSource> all_rows_;  // of a distributed table
  std::string kind_, version_;
};

/// Returns a source that reads `shards` in turn. Each key is in at most one of them. They must outlive the result.
std::unique_ptr<FeedSource> unite_sources(std::vector<FeedSource*> shards);

}  // namespace asterism::databases
