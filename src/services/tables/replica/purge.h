// What replicas may forget of rows and partitions, once that is safe: tombstones, and cells that have expired. When it
// is safe, Purger finds out (docs/internals/replication.md).
#pragma once

#include <map>
#include <optional>

#include "engine/base/id.h"
#include "services/tables/replica/mutation.h"

namespace asterism::tables {

/// Nothing was deleted or expired that early.
inline constexpr int64_t purge_nothing = INT64_MIN;

/// Takes out what was deleted or expired at or before `until_s`, and before that what `hidden_by` hides: a deletion of
/// the partition that goes as well.
void purge_row(Row& row, const DeletionTime& hidden_by, int64_t until_s);
/// Takes the deletions made at or before `until_s` out of the head and returns them.
PartitionHead purge_head(PartitionHead& head, int64_t until_s);
/// The same for stored bytes: what is left of them, empty where that is nothing; none where they stay as they are.
/// Errors: corrupt.
Result<std::optional<Bytes>> purge_version(Place place, BytesView value, const DeletionTime& hidden_by,
                                           int64_t until_s);

/// Walks over partitions, each from its head on in the order of its keys, and says what would be left of them.
class PurgeWalk {
 public:
  explicit PurgeWalk(int64_t until_s) : until_s_(until_s) {}
  /// As purge_version(), which gives the same with hidden_by().
  Result<std::optional<Bytes>> next(const KeyParts& parts, BytesView value);
  const DeletionTime& hidden_by() const { return hidden_by_; }
  /// The earliest deletion or expiry of all that it came by; INT64_MAX where there was none.
  int64_t first_s() const { return first_s_; }

 private:
  int64_t until_s_;
  int64_t first_s_ = INT64_MAX;
  Bytes partition_;      // that `going_` belongs to
  PartitionHead going_;  // what goes of its head
  DeletionTime hidden_by_;
};

/// A mutation that another replica sends, without what is forgotten here; none where nothing is left. It must hold the
/// partition's head before rows that the head hides. Errors: corrupt.
Result<std::optional<Bytes>> purge_mutation(Bytes mutation, int64_t until_s);

/// A mutation of a backup, with deletions as if they were made now: replicas that forgot them must all hear of them
/// before one forgets them again. Errors: corrupt.
Result<Bytes> renew_deletions(BytesView mutation, int64_t now_s);

/// Up to when this replica forgets, by shard and table, as long as the shard keeps its epoch.
class PurgePoints {
 public:
  void set(ShardId shard, Epoch epoch, uint32_t table, int64_t until_s) { points_[{shard, table}] = {epoch, until_s}; }
  /// purge_nothing where none is set.
  int64_t until_s(ShardId shard, Epoch epoch, uint32_t table) const;
  bool empty() const { return points_.empty(); }
  void erase_if(const std::function<bool(ShardId, uint32_t table)>& gone);

 private:
  struct Point {
    Epoch epoch;
    int64_t until_s = purge_nothing;
  };
  std::map<std::pair<ShardId, uint32_t>, Point> points_;
};

}  // namespace asterism::tables
