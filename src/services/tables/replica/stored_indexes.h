// The indexes of one replica. Every term of a stored row that the build has passed has an entry; more entries may
// exist.
#pragma once

#include "engine/runtime/channel.h"
#include "services/tables/replica/index_entries.h"
#include "services/tables/replica/mutation.h"

namespace asterism::tables {

/// Stored in index_states_table, in one batch with the entries that it describes.
struct IndexState {
  TermMaker maker;
  Bytes unbuilt_from;  // the first storage key that the build has not seen; empty: the index is built
  /// The latest expiry among the removed entries. A query as of an earlier time would miss rows.
  int64_t expired_s = INT64_MIN;

  bool built() const { return unbuilt_from.empty(); }
  /// From 0 to 1, by the build's place on the ring.
  double progress() const;
};

/// Changes go to the store directly, not through the log: a crash takes the store back to an earlier moment, at which
/// states, entries and rows agreed too. They fail with the store's errors, or with overloaded until it has flushed, and
/// then nothing was done. Used by one core.
class StoredIndexes {
 public:
  struct Kept {
    IndexState state;
    uint64_t changes = 0;  // since the start: about as many entries may have become stale
  };

  /// `flusher` is woken when the store should flush. Both must outlive it.
  StoredIndexes(KeyValueStore& store, WaitQueue& flusher) : store_(store), flusher_(flusher) {}

  /// Call before any mutation is applied. Errors: corrupt, io.
  Status load();
  const KeyValueStore& store() const { return store_; }
  const std::map<IndexId, Kept>& all() const { return indexes_; }
  /// Null if the index is not kept, or kept for other types. Valid until the next change.
  const IndexState* find(const TermMaker& maker) const;

  /// Adds the entries of a mutation to the batch that stores its rows. Errors: corrupt.
  Status add_entries(KeyValueStore::Batch& batch, const MutationView& mutation);

  /// Begins to keep an index that is not kept. Existing rows get their entries by build_slice().
  Status add(const TermMaker& maker);
  Status remove(IndexId id);
  Status build_slice(IndexId id);

  /// Collects the entries that rows no longer have. Must be used up before the store changes.
  class Stale {
   public:
    /// `now_s`: by this node's clock.
    Stale(IndexId id, int64_t now_s) : id_(id), now_s_(now_s) {}
    /// Returns whether the entry stays.
    bool check(const IndexEntry& entry, const ListedRow& row);

   private:
    friend class StoredIndexes;
    IndexId id_;
    int64_t now_s_;
    int64_t expired_s_ = INT64_MIN;
    std::vector<Bytes> keys_;
  };
  Status remove_stale(const Stale& stale);
  uint64_t removed_entries() const { return removed_entries_; }

 private:
  Status apply(KeyValueStore::Batch& batch);
  Status apply_with_state(KeyValueStore::Batch& batch, IndexState state);

  KeyValueStore& store_;
  WaitQueue& flusher_;
  std::map<IndexId, Kept> indexes_;
  uint64_t removed_entries_ = 0;
};

}  // namespace asterism::tables
