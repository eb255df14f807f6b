#include "services/tables/replica/index_entries.h"

#include "services/tables/replica/replica.h"

namespace asterism::tables {

constexpr size_t entries_prefix_bytes = 14;
// Each entry repeats its row's key. Beyond either limit a version of a row gets the wildcard term alone.
constexpr size_t max_terms_of_version = 4096;
constexpr size_t max_key_bytes_per_row_byte = 16;

Bytes entries_prefix(const IndexId& index) {
  Bytes prefix;
  ByteWriter out(prefix);
  out.u32_be(index_entries_table);
  index.encode(out);
  ASSERT(prefix.size() == entries_prefix_bytes);
  return prefix;
}

Result<IndexEntry> IndexEntry::decode(BytesView key, BytesView value) {
  ByteReader in(key);
  in.raw(entries_prefix_bytes);
  const BytesView term = in.raw(ByteReader(value).u16_be());
  if (in.failed() || term.empty()) return fail(ErrorCode::corrupt, "an entry of an index is malformed");
  return IndexEntry{.term = term, .listed = in.rest()};
}

Result<size_t> put_entries(KeyValueStore::Batch& batch, const TermMaker& maker, BytesView key, BytesView stored) {
  TRY(const KeyParts parts, split_key(key));
  TRY(std::vector<RowTerm> terms, maker.terms_of(parts, stored));
  const bool too_large = terms.size() * key.size() > max_key_bytes_per_row_byte * (key.size() + stored.size());
  if (too_large || terms.size() > max_terms_of_version) terms = {{.term = Bytes(wildcard_term)}};
  Bytes entry = entries_prefix(maker.id());
  for (const RowTerm& each : terms) {
    entry.resize(entries_prefix_bytes);
    entry += each.term;
    entry += maker.lists_partitions() ? parts.prefix : key;
    Bytes length;
    ByteWriter(length).u16_be(static_cast<uint16_t>(each.term.size()));
    batch.put(entry, length);
  }
  return terms.size();
}

void skip_to(KeyValueStore::Iterator& it, BytesView key) {
  constexpr int steps_before_seek = 8;  // a seek costs about as much
  for (int step = 0; step < steps_before_seek && it.valid() && it.key() < key; ++step) it.next();
  if (it.valid() && it.key() < key) it.seek(key);
}

int64_t ListedRow::expiry_of(BytesView term) const {
  int64_t latest_s = INT64_MIN;
  for (const RowTerm& each : terms)
    if (term == wildcard_term || each.term == term) latest_s = std::max(latest_s, each.expires_s);
  return latest_s;
}

/// Empty if nothing is stored under the key.
Result<Bytes> ListedRows::get(const Bytes& key) {
  if (!rows_) {
    TRY(std::optional<Bytes> stored, store_.get(key));
    return std::move(stored).value_or(Bytes());
  }
  if (last_key_.empty() || key < last_key_) rows_->seek(key);
  last_key_ = key;
  skip_to(*rows_, key);
  TRY_STATUS(rows_->status());
  return rows_->valid() && rows_->key() == key ? Bytes(rows_->value()) : Bytes();
}

Status ListedRows::load_top(BytesView prefix) {
  if (prefix == prefix_) return {};
  if (cached_ != nullptr) {
    TRY(const PartitionTop top, cached_->top_of(prefix));
    encoded_head_ = top.head;
    static_row_ = top.static_row;
    only_row_ = top.only_row;
  } else {
    TRY(encoded_head_, get(Bytes(prefix) + static_cast<char>(Place::head)));
    TRY(static_row_, get(Bytes(prefix) + static_cast<char>(Place::static_row)));
  }
  head_ = {};
  if (!encoded_head_.empty()) {
    TRY(head_, decode_head(encoded_head_));
  }
  prefix_ = prefix;
  steps_ += steps_for_bytes(encoded_head_.size() + static_row_.size());
  return {};
}

/// The top of its partition must be loaded.
Result<Bytes> ListedRows::row_at(const Bytes& key, const KeyParts& parts) {
  if (parts.place == Place::static_row) return static_row_;
  if (cached_ == nullptr) return get(key);
  if (parts.clustering.empty()) return only_row_;
  TRY(const BytesView stored, cached_->row_at(key));
  return Bytes(stored);
}

Result<ListedRow> ListedRows::read(BytesView listed) {
  Bytes key(listed);
  if (maker_.lists_partitions()) key.push_back(static_cast<char>(Place::static_row));
  TRY(const KeyParts parts, split_key(key));
  steps_ += steps_for_bytes(key.size());
  ListedRow row;
  if (maker_.column_kind() == ColumnKind::partition_key) {
    // A live row could lie behind any number of deleted ones, so every stored row counts.
    auto rows = store_.iterate({.lower = key, .upper = after_prefix(listed), .fill_cache = false});
    rows.seek_first();
    TRY_STATUS(rows.status());
    if (!rows.valid()) return row;
    TRY(row.terms, maker_.terms_of(parts, {}));
    return row;
  }
  TRY_STATUS(load_top(parts.prefix));
  TRY(row.stored, row_at(key, parts));
  if (row.stored.empty()) return row;  // purged, or moved to another node
  steps_ += steps_for_bytes(row.stored.size());
  const DeletionTime hidden_by = parts.place == Place::row ? head_.deletion_of(parts.clustering) : head_.deletion;
  TRY(row.terms, maker_.terms_of(parts, row.stored, hidden_by));
  return row;
}

}  // namespace asterism::tables
