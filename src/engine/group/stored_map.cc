#include "engine/group/stored_map.h"

#include "engine/base/assert.h"
#include "engine/base/work.h"
#include "engine/group/stored_map_key.h"

namespace asterism::group {

namespace {

constexpr size_t prefix_bytes = 8;  // of a key in the store: group and generation

// Units of work.
constexpr uint64_t get_work = 10, seek_work = 30, visit_work = 2, change_work = 5;
/// A scan gives way after so many tombstones, and remembers their range.
constexpr uint64_t tombstones_at_once = 256;
/// Changes that take more slices are committed in parts.
constexpr uint64_t slices_committed_at_once = 8;
/// A group may write so much during a flush that lags.
constexpr uint64_t light_writer_bytes_max = 128 << 10;

std::unexpected<Error> half_applied() { return fail(ErrorCode::unavailable, "the group is applying a long command"); }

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

KeyValueStore::Range StoredMap::range_of(ShardId group) {
  return {.first = stored_key(group, 0, 0), .last = stored_key(group, UINT32_MAX, end_kind)};
}

Result<std::optional<Bytes>> StoredMap::get(BytesView wanted) const {
  if (is_half_applied_) return half_applied();
  spend_work(get_work);
  if (const auto changed = changes_.find(wanted); changed != changes_.end()) return changed->second;
  Result<std::optional<Bytes>> value = store_.map().get(key(generation_, entry_kind, wanted));
  if (value && *value) spend_work(work_of_copy((*value)->size()));
  return value;
}

/// Lets an iterator that has paused go on. Says whether it had.
bool StoredMap::pass_tombstones(KeyValueStore::Iterator& stored) const {
  bool has_paused = false;
  while (!stored.valid()) {
    const std::optional<Bytes> paused_at = stored.paused_at();
    if (!paused_at) break;
    has_paused = true;
    spend_work(seek_work + tombstones_at_once * visit_work);
    stored.seek(*paused_at);
  }
  return has_paused;
}

/// An iterator at the first key in the store.
KeyValueStore::Iterator StoredMap::seek(BytesView from, BytesView to) const {
  spend_work(seek_work);
  const BytesView first = std::min(empty_.skip(from), to);
  const bool has_skipped = first != from;
  auto stored = store_.map().iterate({.lower = key(generation_, entry_kind, first),
                                      .upper = key(generation_, entry_kind, to),
                                      .skips_max = tombstones_at_once});
  stored.seek_first();
  const bool has_passed_many = pass_tombstones(stored);
  if ((has_skipped || has_passed_many) && stored.status())
    empty_.add(from, stored.valid() ? stored.key().substr(prefix_bytes + 1) : to);
  return stored;
}

Status StoredMap::scan(BytesView from, BytesView to, const Visit& visit) const {
  if (is_half_applied_) return half_applied();
  if (from >= to) return {};
  auto stored = seek(from, to);
  auto changed = changes_.lower_bound(from);
  const auto changed_end = changes_.lower_bound(to);
  while (true) {
    spend_work(visit_work);
    const bool more = stored.valid() || (pass_tombstones(stored) && stored.valid());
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
    count_change(change.key, change.value);
  }
  return {};
}

Status StoredMap::write(Bytes key, std::optional<Bytes> value) {
  if (changes_.empty()) changed_bytes_ = 0;
  const auto changed = changes_.insert_or_assign(changes_.end(), std::move(key), std::move(value));
  count_change(changed->first, changed->second);
  return {};
}

void StoredMap::count_change(BytesView changed, const std::optional<Bytes>& value) {
  const size_t bytes = changed.size() + (value ? value->size() : 0);
  changed_bytes_ += bytes;
  spend_work(change_work + work_of_copy(bytes));
}

bool StoredMap::must_wait(size_t entry_bytes) const {
  return store_.behind() && unflushed_bytes() + entry_bytes > light_writer_bytes_max;
}

void StoredMap::write_batch(KeyValueStore::Batch& batch) {
  unflushed_bytes_ = unflushed_bytes() + batch.bytes();
  unflushed_since_ = store_.flushes();
  store_.apply(batch);
}

/// Everything of these generations and those between them.
void StoredMap::remove(uint32_t from, uint32_t to) {
  KeyValueStore::Batch batch;
  batch.remove_range(key(from, 0), key(to, '\xff'));
  store_.apply(batch);
}

void StoredMap::erase() {
  changes_.clear();
  empty_.clear();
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
  empty_.clear();
  generation_ = generation;
  applied_ = written_ = applied;
  return true;
}

void StoredMap::add_change(KeyValueStore::Batch& batch, BytesView changed, const std::optional<Bytes>& value) {
  const Bytes stored = key(generation_, entry_kind, changed);
  if (value) {
    batch.put(stored, *value);
    empty_.note_key(changed);
  } else {
    batch.remove(stored);
    store_.note_removal(stored);
  }
}

void StoredMap::write_position(KeyValueStore::Batch& batch) {
  batch.put(key(generation_, position_kind), encode_index(applied_));
  write_batch(batch);
  written_ = applied_;
}

/// Writes all changes if they are many and the store allows it. The caller then writes the position and ends the parts.
bool StoredMap::write_parts() {
  if (thread_work.suspendable == nullptr) return false;
  const uint64_t slice_work = thread_work.suspendable->slice_work();
  const uint64_t all_work = changes_.size() * change_work + work_of_copy(changed_bytes_);
  if (all_work <= slices_committed_at_once * slice_work || !store_.begin_parts()) return false;
  is_partly_written_ = true;
  while (!changes_.empty()) {
    KeyValueStore::Batch batch;
    uint64_t work = 0;
    for (; !changes_.empty() && work <= slice_work / 2; changes_.erase(changes_.begin())) {
      const auto& [changed, value] = *changes_.begin();
      add_change(batch, changed, value);
      work += change_work + work_of_copy(changed.size() + (value ? value->size() : 0));
    }
    // The memtable copies a large value once more.
    if (work > slice_work) spend_work(work);
    write_batch(batch);
    spend_work(work);
  }
  is_partly_written_ = false;
  return true;
}

void StoredMap::commit(LogIndex index) {
  const bool has_changes = !changes_.empty();
  const bool has_parts = has_changes && write_parts();
  applied_ = std::max(applied_, index);
  if (!has_changes) return;
  KeyValueStore::Batch batch;
  for (const auto& [changed, value] : changes_) add_change(batch, changed, value);
  write_position(batch);
  changes_.clear();
  if (has_parts) store_.end_parts();
}

void StoredMap::sync(Callback<void> done) {
  ASSERT(!is_half_applied_);
  if (written_ != applied_) {
    KeyValueStore::Batch batch;
    write_position(batch);
  }
  store_.sync(std::move(done));
}

// A copy is the map's keys without group and generation, each with its value, both with their lengths in front.

std::unique_ptr<StoredMap::Copy> StoredMap::copy() const {
  ASSERT(!is_partly_written_);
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
