#include "services/tables/replica/stored_indexes.h"

namespace asterism::tables {

namespace {

constexpr size_t build_slice_steps = 1024;
/// Entries outlive their cells by this much, so that a coordinator whose clock is behind can still use the index.
constexpr int64_t expired_entries_stay_s = 60;

Bytes index_state_key(const IndexId& id) {
  Bytes key = table_prefix(index_states_table);
  ByteWriter out(key);
  id.encode(out);
  return key;
}

Bytes encode_index_state(const IndexState& state) {
  Bytes bytes;
  ByteWriter out(bytes);
  state.maker.encode(out);
  out.sized(state.unbuilt_from);
  out.u64_le(static_cast<uint64_t>(state.expired_s));
  return bytes;
}

Result<IndexState> decode_index_state(BytesView bytes) {
  ByteReader in(bytes);
  TRY(TermMaker maker, TermMaker::decode(in));
  IndexState state{.maker = std::move(maker), .unbuilt_from = Bytes(in.sized())};
  state.expired_s = static_cast<int64_t>(in.u64_le());
  if (in.failed()) return fail(ErrorCode::corrupt, "the state of an index is malformed");
  return state;
}

}  // namespace

double IndexState::progress() const {
  if (built()) return 1;
  ByteReader in(unbuilt_from);
  in.u32_be();
  return static_cast<double>(in.u64_be()) / 0x1p64;
}

Status StoredIndexes::load() {
  auto it = store_.iterate({table_prefix(index_states_table), table_prefix(index_states_table + 1), false});
  for (it.seek_first(); it.valid(); it.next()) {
    TRY(const IndexState state, decode_index_state(it.value()));
    indexes_.emplace(state.maker.id(), Kept{.state = state});
  }
  return it.status();
}

const IndexState* StoredIndexes::find(const TermMaker& maker) const {
  const auto found = indexes_.find(maker.id());
  return found != indexes_.end() && found->second.state.maker == maker ? &found->second.state : nullptr;
}

Status StoredIndexes::add_entries(KeyValueStore::Batch& batch, const MutationView& mutation) {
  auto it = indexes_.lower_bound({.table = mutation.table});
  for (; it != indexes_.end() && it->first.table == mutation.table; ++it) {
    Kept& index = it->second;
    Bytes key = partition_prefix(mutation.table, mutation.token, mutation.partition_key);
    const size_t prefix_size = key.size();
    for (const MutationView::Change& change : mutation.changes) {
      key.resize(prefix_size);
      key.push_back(static_cast<char>(change.place));
      key.append(change.clustering);
      TRY(const size_t entries, put_entries(batch, index.state.maker, key, change.value));
      index.changes += std::max<size_t>(entries, 1);
    }
  }
  return {};
}

Status StoredIndexes::apply(KeyValueStore::Batch& batch) {
  // The memory that is left until the flush belongs to clients' writes.
  const Status applied =
      store_.should_flush() ? Status(fail(ErrorCode::overloaded, "the store has to flush")) : store_.apply(batch);
  if (store_.should_flush()) flusher_.wake_all();
  return applied;
}

Status StoredIndexes::apply_with_state(KeyValueStore::Batch& batch, IndexState state) {
  const IndexId id = state.maker.id();
  batch.put(index_state_key(id), encode_index_state(state));
  TRY_STATUS(apply(batch));
  if (const auto kept = indexes_.find(id); kept != indexes_.end())
    kept->second.state = std::move(state);
  else
    indexes_.emplace(id, Kept{.state = std::move(state)});
  return {};
}

Status StoredIndexes::add(const TermMaker& maker) {
  ASSERT(!indexes_.contains(maker.id()));
  KeyValueStore::Batch batch;
  return apply_with_state(batch, {.maker = maker, .unbuilt_from = token_key(maker.id().table, INT64_MIN)});
}

Status StoredIndexes::remove(IndexId id) {
  KeyValueStore::Batch batch;
  const Bytes prefix = entries_prefix(id);
  batch.remove_range(prefix, after_prefix(prefix));
  batch.remove(index_state_key(id));
  TRY_STATUS(apply(batch));
  indexes_.erase(id);
  return {};
}

Status StoredIndexes::build_slice(IndexId id) {
  IndexState state = indexes_.at(id).state;
  ASSERT(!state.built());
  KeyValueStore::Batch batch;
  auto rows = store_.iterate({state.unbuilt_from, table_prefix(id.table + 1), false});
  size_t steps = 0;
  for (rows.seek_first(); rows.valid() && steps < build_slice_steps; rows.next()) {
    TRY(const size_t entries, put_entries(batch, state.maker, rows.key(), rows.value()));
    steps += entries + steps_for_bytes(rows.key().size() + rows.value().size());
  }
  TRY_STATUS(rows.status());
  state.unbuilt_from = rows.valid() ? rows.key() : BytesView();
  return apply_with_state(batch, std::move(state));
}

bool StoredIndexes::Stale::check(const IndexEntry& entry, const ListedRow& row) {
  const int64_t expires_s = row.expiry_of(entry.term);
  if (expires_s > now_s_ - expired_entries_stay_s) return true;
  expired_s_ = std::max(expired_s_, expires_s);
  Bytes& key = keys_.emplace_back(entries_prefix(id_));
  key += entry.term;
  key += entry.listed;
  return false;
}

Status StoredIndexes::remove_stale(const Stale& stale) {
  if (stale.keys_.empty()) return {};
  KeyValueStore::Batch batch;
  for (const Bytes& key : stale.keys_) batch.remove(key);
  IndexState state = indexes_.at(stale.id_).state;
  state.expired_s = std::max(state.expired_s, stale.expired_s_);
  TRY_STATUS(apply_with_state(batch, std::move(state)));
  removed_entries_ += stale.keys_.size();
  return {};
}

}  // namespace asterism::tables
