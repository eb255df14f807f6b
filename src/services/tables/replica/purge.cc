#include "services/tables/replica/purge.h"

#include <algorithm>

namespace asterism::tables {

void purge_row(Row& row, const DeletionTime& hidden_by, int64_t until_s) {
  row.hide(hidden_by);
  const auto goes = [until_s](const Cell& cell) { return cell.kind != Cell::Kind::live && cell.local_s <= until_s; };
  if (row.has_marker && goes(row.marker)) row.has_marker = false;
  if (row.deletion.local_s <= until_s) row.deletion = {};
  std::erase_if(row.collections, [until_s](const auto& entry) { return entry.deletion.local_s <= until_s; });
  std::erase_if(row.cells, goes);
  // A later marker brings all cells again.
  if (row.needs_marker && !row.has_marker) row.cells.clear();
}

PartitionHead purge_head(PartitionHead& head, int64_t until_s) {
  PartitionHead going;
  if (head.deletion.local_s <= until_s) going.deletion = std::exchange(head.deletion, {});
  std::erase_if(head.ranges, [&](RangeDeletion& range) {
    if (range.deletion.local_s > until_s) return false;
    going.ranges.push_back(std::move(range));
    return true;
  });
  return going;
}

/// What is stored for a row or a head of which that much is left.
template <class Version, class Encode>
static Bytes encode_left(const Version& version, Encode encode) {
  Bytes left;
  if (!version.empty()) encode(version, left);
  return left;
}

Result<std::optional<Bytes>> purge_version(Place place, BytesView value, const DeletionTime& hidden_by,
                                           int64_t until_s) {
  Bytes left;
  if (place == Place::head) {
    TRY(PartitionHead head, decode_head(value));
    if (purge_head(head, until_s).empty()) return std::nullopt;
    left = encode_left(head, encode_head);
  } else {
    if (hidden_by.none() && first_deletion_s(value) > until_s) return std::nullopt;
    Row row;
    TRY_STATUS(decode_row(value, row));
    purge_row(row, hidden_by, until_s);
    left = encode_left(row, encode_row);
  }
  if (left == value) return std::nullopt;
  return left;
}

Result<std::optional<Bytes>> PurgeWalk::next(const KeyParts& parts, BytesView value) {
  hidden_by_ = {};
  if (parts.place == Place::head) {
    TRY(PartitionHead head, decode_head(value));
    first_s_ = std::min(first_s_, head.deletion.none() ? INT64_MAX : head.deletion.local_s);
    for (const RangeDeletion& range : head.ranges) first_s_ = std::min(first_s_, range.deletion.local_s);
    going_ = purge_head(head, until_s_);
    if (going_.empty()) return std::nullopt;
    partition_ = Bytes(parts.prefix);
    return encode_left(head, encode_head);
  }
  if (!going_.empty()) {
    if (parts.prefix != partition_)
      going_ = {};
    else
      hidden_by_ = going_.deletion_of(parts.place == Place::row ? std::optional(parts.clustering) : std::nullopt);
  }
  const int64_t first = first_deletion_s(value);
  first_s_ = std::min(first_s_, first);
  if (first > until_s_ && hidden_by_.none()) return std::nullopt;
  return purge_version(parts.place, value, hidden_by_, until_s_);
}

Result<std::optional<Bytes>> purge_mutation(Bytes mutation, int64_t until_s) {
  TRY(const MutationView view, MutationView::split(mutation));
  PurgeWalk walk(until_s);
  Mutation left(view.table, view.token, view.partition_key);
  bool changed = false;
  for (const auto& change : view.changes) {
    KeyParts parts;
    parts.place = change.place;
    parts.clustering = change.clustering;
    TRY(const std::optional<Bytes> value, walk.next(parts, change.value));
    changed |= value.has_value();
    if (!value)
      left.add(change.place, change.clustering, change.value);
    else if (!value->empty())
      left.add(change.place, change.clustering, *value);
  }
  if (!changed) return mutation;
  if (left.empty()) return std::nullopt;
  return std::move(left).take();
}

static void renew(DeletionTime& deletion, int64_t now_s) {
  if (!deletion.none()) deletion.local_s = std::max(deletion.local_s, now_s);
}

Result<Bytes> renew_deletions(BytesView mutation, int64_t now_s) {
  TRY(const MutationView view, MutationView::split(mutation));
  Mutation renewed(view.table, view.token, view.partition_key);
  for (const auto& change : view.changes) {
    if (change.place == Place::head) {
      TRY(PartitionHead head, decode_head(change.value));
      renew(head.deletion, now_s);
      std::vector<RangeDeletion> ranges = std::exchange(head.ranges, {});
      for (RangeDeletion& range : ranges) renew(range.deletion, now_s);
      head.add(std::move(ranges));
      renewed.add_head(head);
    } else if (first_deletion_s(change.value) >= now_s) {
      renewed.add(change.place, change.clustering, change.value);
    } else {
      Row row;
      TRY_STATUS(decode_row(change.value, row));
      renew(row.deletion, now_s);
      for (CollectionDeletion& collection : row.collections) renew(collection.deletion, now_s);
      for (Cell& cell : row.cells)
        if (cell.kind == Cell::Kind::tombstone) cell.local_s = std::max(cell.local_s, now_s);
      Bytes value;
      encode_row(row, value);
      renewed.add(change.place, change.clustering, value);
    }
  }
  return std::move(renewed).take();
}

int64_t PurgePoints::until_s(ShardId shard, Epoch epoch, uint32_t table) const {
  const auto found = points_.find({shard, table});
  return found != points_.end() && found->second.epoch == epoch ? found->second.until_s : purge_nothing;
}

void PurgePoints::erase_if(const std::function<bool(ShardId, uint32_t)>& gone) {
  std::erase_if(points_, [&](const auto& entry) { return gone(entry.first.first, entry.first.second); });
}

}  // namespace asterism::tables
