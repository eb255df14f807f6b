#include "engine/group/stored_map.h"

#include "engine/base/assert.h"
#include "engine/group/stored_map_key.h"

namespace asterism::group {

namespace {

constexpr size_t prefix_bytes = 8;  // of a key in the store: group and generation

Bytes encode_index(LogIndex index) {
  Bytes bytes;
  ByteWriter(bytes).u64_be(index.value);
  return bytes;
}

}  // namespace

StoredMap::StoredMap(StateStore& store, ShardId group) : store_(store), group_(group) {
  ASSERT(group.value < UINT32_MAX >> 1);  // the store has reserved keys at its end
}

Bytes StoredMap::name(uint32_t generation) {
  Bytes bytes;
  ByteWriter(bytes).u32_be(generation);
  return bytes;
}

Bytes StoredMap::key(uint32_t generation, char kind, BytesView key) const {
  return stored_key(group_, generation, kind, key);
}

Result<std::optional<Bytes>> StoredMap::get(BytesView wanted) const {
  if (const auto changed = changes_.find(wanted); changed != changes_.end()) return changed->second;
  return store_.map().get(key(generation_, entry_kind, wanted));
}

Status StoredMap::scan(BytesView from, BytesView to, const Visit& visit) const {
  if (from >= to) return {};
  auto stored = store_.map().iterate({key(generation_, entry_kind, from), key(generation_, entry_kind, to)});
  stored.seek_first();
  auto changed = changes_.lower_bound(from);
  const auto changed_end = changes_.lower_bound(to);
  while (true) {
    const bool more = stored.valid();
    if (!more) TRY_STATUS(stored.status());
    const BytesView next = more ? stored.key().substr(prefix_bytes + 1) : BytesView();
    if (changed != changed_end && (!more || changed->first <= next)) {
      if (more && changed->first == next) stored.next();
      if (changed->second && !visit(changed->first, *changed->second)) return {};
      ++changed;
    } else if (more) {
      if (!visit(next, stored.value())) return {};
      stored.next();
    } else {
      return {};
    }
  }
}

Status StoredMap::apply(std::span<const Change> changes) {
  if (changes_.empty()) changed_bytes_ = 0;
  // Changes in the order of their keys need no search.
  auto behind = changes_.end();
  for (const Change& change : changes) {
    behind = std::next(changes_.insert_or_assign(behind, change.key, change.value));
    changed_bytes_ += change.key.size() + (change.value ? change.value->size() : 0);
  }
  return {};
}

/// Everything of these generations and those between them.
void StoredMap::remove(uint32_t from, uint32_t to) {
  KeyValueStore::Batch batch;
  batch.remove_range(key(from, 0), key(to, '\xff'));
  store_.apply(batch);
}

void StoredMap::erase() {
  changes_.clear();
  remove(0, UINT32_MAX);
}

void StoredMap::begin() {
  erase();
  generation_ = 0;
  applied_ = written_ = {};
}

bool StoredMap::begin(BytesView name, LogIndex index) {
  const uint32_t generation = name.size() == sizeof(uint32_t) ? load_big_endian<uint32_t>(name.data()) : 0;
  const auto stored = store_.map().get(key(generation, position_kind));
  const bool there = stored && *stored && (*stored)->size() == sizeof(uint64_t);
  const LogIndex applied{there ? load_big_endian<uint64_t>((*stored)->data()) : 0};
  if (applied < index) return false;
  changes_.clear();
  generation_ = generation;
  applied_ = written_ = applied;
  return true;
}

void StoredMap::write(KeyValueStore::Batch& batch) const {
  for (const auto& [changed, value] : changes_) {
    if (value)
      batch.put(key(generation_, entry_kind, changed), *value);
    else
      batch.remove(key(generation_, entry_kind, changed));
  }
  batch.put(key(generation_, position_kind), encode_index(applied_));
}

void StoredMap::commit(LogIndex index) {
  applied_ = std::max(applied_, index);
  if (changes_.empty()) return;
  KeyValueStore::Batch batch;
  write(batch);
  store_.apply(batch);
  changes_.clear();
  written_ = applied_;
}

void StoredMap::sync(Callback<void> done) {
  if (written_ != applied_) {
    KeyValueStore::Batch batch;
    write(batch);
    store_.apply(batch);
    written_ = applied_;
  }
  store_.sync(std::move(done));
}

// A copy is the map's keys without group and generation, each with its value, both with their lengths in front.

std::unique_ptr<StoredMap::Copy> StoredMap::copy() const {
  auto at = store_.map().iterate({key(generation_, 0), key(generation_, end_kind), false});
  return std::unique_ptr<Copy>(new Copy(std::move(at), key(generation_, 0)));
}

Result<StoredMap::Copy::Piece> StoredMap::Copy::read(uint64_t offset, size_t bytes) {
  const auto first = first_keys_.find(offset);
  if (first == first_keys_.end()) return fail(ErrorCode::invalid_argument, "no piece begins at byte {}", offset);
  Bytes data;
  ByteWriter out(data);
  for (at_.seek(first->second); at_.valid() && data.size() < bytes; at_.next()) {
    out.sized(at_.key().substr(prefix_bytes));
    out.sized(at_.value());
  }
  if (at_.valid())
    first_keys_.try_emplace(offset + data.size(), at_.key());
  else
    TRY_STATUS(at_.status());
  return Piece{make_payload(std::move(data)), !at_.valid()};
}

bool StoredMap::receive(uint64_t offset, BytesView piece) {
  const uint32_t generation = generation_ + 1;
  if (offset == 0) remove(generation, generation);
  KeyValueStore::Batch batch;
  ByteReader in(piece);
  while (!in.at_end() && !in.failed()) {
    const BytesView received = in.sized();
    const BytesView value = in.sized();
    if (received.empty()) return false;
    batch.put(key(generation, received.front(), received.substr(1)), value);
  }
  if (in.failed()) return false;
  if (!batch.empty()) store_.apply(batch);
  return true;
}

void StoredMap::finish_receiving(Callback<Bytes> done) {
  store_.sync([received = name(generation_ + 1), done = std::move(done)](Status synced) mutable {
    if (synced)
      done(std::move(received));
    else
      done(fail(synced.error()));
  });
}

void StoredMap::forget_previous() {
  if (generation_ > 0) remove(0, generation_ - 1);
}

}  // namespace asterism::group
