// Entries of indexes in the store, and the rows that they list.
//
// Key: index_entries_table (u32), IndexId, term, listed key. Value: the term's length (u16). The listed key is the
// storage key of a row, or the prefix of a partition. So the entries of one term lie in the order of their rows.
#pragma once

#include "engine/storage/key_value_store.h"
#include "services/tables/replica/index_terms.h"

namespace asterism::tables {

class Replica;

/// Two of the store's own tables.
inline constexpr uint32_t index_states_table = 6, index_entries_table = 7;

/// What the keys of all entries of an index begin with.
Bytes entries_prefix(const IndexId& index);

struct IndexEntry {
  BytesView term, listed;

  /// Views point into `key`. Errors: corrupt.
  static Result<IndexEntry> decode(BytesView key, BytesView value);
};

/// Adds the entries for a value, or one version of it, under the storage key `key`. Returns their number.
/// Errors: corrupt.
Result<size_t> put_entries(KeyValueStore::Batch& batch, const TermMaker& maker, BytesView key, BytesView stored);

/// The work of reading a key with a value of that size. Slices of long work are measured in it.
constexpr size_t steps_for_bytes(size_t bytes) { return 1 + bytes / 256; }

/// Moves forward to the first key at or after `key`; cheaper than a seek if that is near.
void skip_to(KeyValueStore::Iterator& it, BytesView key);

/// What a listed key leads to at present.
struct ListedRow {
  Bytes stored;                // the row or the static row; empty for an index on the partition key
  std::vector<RowTerm> terms;  // without what deletions hide

  /// When the row ceases to have the term. INT64_MIN: it does not have it.
  int64_t expiry_of(BytesView term) const;
};

/// Reads listed rows. It remembers the top of the last partition, so it must not be kept while the store changes.
class ListedRows {
 public:
  /// Both must outlive it.
  ListedRows(const KeyValueStore& store, const TermMaker& maker) : store_(store), maker_(maker) {}
  /// Reads by one iterator from now on, which is cheaper for many keys in ascending order. All lie before `end`.
  void use_iterator(Bytes end) { rows_.emplace(store_.iterate({{}, std::move(end), false})); }
  /// Reads through the row cache of the store's replica from now on. The caller trims the cache afterwards.
  void use_cache(Replica& replica) { cached_ = &replica; }

  /// Errors: corrupt, io.
  Result<ListedRow> read(BytesView listed);
  // Of the last row's partition, unless the index is on the partition key; empty if there is none.
  const Bytes& static_row() const { return static_row_; }
  const Bytes& encoded_head() const { return encoded_head_; }
  size_t steps() const { return steps_; }

 private:
  Result<Bytes> get(const Bytes& key);
  Status load_top(BytesView prefix);
  Result<Bytes> row_at(const Bytes& key, const KeyParts& parts);

  const KeyValueStore& store_;
  const TermMaker& maker_;
  std::optional<KeyValueStore::Iterator> rows_;  // at the first key from last_key_ on
  Bytes last_key_;
  Replica* cached_ = nullptr;
  Bytes prefix_, encoded_head_, static_row_;
  Bytes only_row_;  // from the cache
  PartitionHead head_;
  size_t steps_ = 0;
};

}  // namespace asterism::tables
