// Stretches of partitions that were read of late: all rows that the store holds between two keys, merged. A slice
// within them is copied, without the store's iterators and merging.
#pragma once

#include <array>
#include <list>
#include <map>
#include <optional>
#include <vector>

#include "engine/base/bytes.h"

namespace asterism::tables {

/// Rows in the order of their clustering keys, each encoded as in a ReadResult.
class RowRun {
 public:
  struct Row {
    BytesView clustering, value;
  };
  size_t size() const { return places_.size(); }
  size_t bytes() const { return rows_.size(); }
  /// Views hold until the run changes.
  Row row(size_t i) const;
  /// Rows [begin, end) as they are encoded.
  BytesView encoded(size_t begin, size_t end) const;
  /// The first row whose clustering key is not less; size() where there is none. Only after index().
  size_t lower_bound(BytesView clustering) const;
  /// Every row is live as long as nothing outside of it deletes it.
  bool all_live() const { return all_live_; }

  /// Behind the last row.
  void add(BytesView clustering, BytesView value);
  void append(const RowRun& next, size_t begin, size_t end);
  /// Turns the order of the rows round.
  void reverse();
  /// Makes what a search needs. Then no rows are added any more but by set().
  void index();
  /// The row's new value; it is never empty. A row that was not there is inserted.
  void set(BytesView clustering, BytesView value);

 private:
  friend class SliceCache;
  struct Place {
    uint32_t begin;
    uint32_t head;  // what follows `shared_` in the clustering key, so that a search need not touch the rows
  };
  size_t begin_of(size_t i) const { return i < size() ? places_[i].begin : rows_.size(); }
  uint32_t head_of(BytesView clustering) const;

  Bytes rows_;
  std::vector<Place> places_;
  Bytes shared_;  // what all clustering keys begin with, once there is an index
  bool all_live_ = true;
};

/// Keys are those of the store, of rows. Its owner keeps it equal to the store. Forgets the stretches that were used
/// longest ago when it passes its bound. Used by one core.
class SliceCache {
 public:
  /// A run that was read is kept in stretches of about so many bytes, and not at all where it is larger than the
  /// second.
  static constexpr size_t stretch_bytes = 16 << 10, run_bytes_max = 128 << 10;

  struct Stretch {
    Bytes from, to;  // [from, to), of one partition
    RowRun run;
    uint64_t used = 0;
  };

  /// `max_bytes` counts rows, keys and what it takes to keep them. With 0 it keeps nothing. `uses`: as RowCache().
  SliceCache(uint64_t max_bytes, uint64_t& uses) : max_bytes_(max_bytes), uses_(uses) {}
  SliceCache(const SliceCache&) = delete;

  bool enabled() const { return max_bytes_ > 0; }
  /// The stretch in which the key lies, or null. Holds until the cache changes. Counts as a use.
  const Stretch* at(BytesView key);
  /// The one in which all keys directly before this one lie.
  const Stretch* before(BytesView key);
  /// The nearest key from which on, or up to which, something is known; `otherwise` where that is nearer.
  BytesView next_known(BytesView key, BytesView otherwise) const;
  BytesView previous_known(BytesView key, BytesView otherwise) const;

  /// What the store holds of a partition's rows in [from, to), where nothing was known so far. `prefix_bytes` is the
  /// length of the keys without the clustering key.
  void put(BytesView from, BytesView to, size_t prefix_bytes, const RowRun& run);
  /// None: not known. Empty: there is no such row.
  std::optional<BytesView> find(BytesView key, size_t prefix_bytes) const;
  /// The row's new value, where its stretch is known.
  void update(BytesView key, size_t prefix_bytes, BytesView value);
  /// What is known around the key.
  void erase(BytesView key);
  void clear();
  uint64_t oldest_use() const { return by_use_.empty() ? UINT64_MAX : by_use_.back().used; }
  void forget_oldest() { take(std::prev(by_use_.end())); }

  uint64_t bytes() const { return bytes_; }
  uint64_t hits() const { return hits_; }
  uint64_t misses() const { return misses_; }

 private:
  using Stretches = std::list<Stretch>;
  /// A key whose first bytes are at hand as numbers: most comparisons need not look where the rest lies.
  struct IndexKey {
    explicit IndexKey(BytesView of);
    auto operator<=>(const IndexKey&) const = default;

    std::array<uint64_t, 2> head{};
    BytesView key;
  };
  using Index = std::map<IndexKey, Stretches::iterator>;

  static uint64_t cost_of(const Stretch& stretch);
  Index::const_iterator holder_of(BytesView key) const;
  Index::const_iterator holder_before(BytesView key) const;
  const Stretch* use(Index::const_iterator found);
  void put_piece(BytesView from, BytesView to, const RowRun& run, size_t begin, size_t end);
  Stretch take(Stretches::iterator stretch);

  uint64_t max_bytes_;
  uint64_t& uses_;
  uint64_t bytes_ = 0, hits_ = 0, misses_ = 0;
  Stretches by_use_;  // the newest first
  Index by_key_;      // by `from`
  Index::const_iterator last_ = by_key_.end();
};

}  // namespace asterism::tables
