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
/// The same for removals that are held.
constexpr uint64_t held_removals_remembered = 32;
/// Of one scan, so that it does not push out the ranges that other scans need.
constexpr size_t gaps_remembered_max = EmptyRanges::ranges_max / 2;
/// A checkpoint that takes more slices is written in parts. It waits for its turn only after entries of many slices.
constexpr uint64_t slices_written_at_once = 2, slices_worth_waiting = 8;
/// With more changes, a search among them would miss the processor's caches. The lower limit holds while few of them
/// are replaced.
constexpr size_t held_changes_max = 8192, unreplaced_changes_max = 1024;
/// What a change takes in memory beside its key and value.
constexpr int64_t held_overhead_bytes = 128;
constexpr int64_t much_held_bytes = 1 << 20;
/// A group may write so much during a flush that lags.
constexpr uint64_t light_writer_bytes_max = 128 << 10;

std::unexpected<Error> half_applied() { return fail(ErrorCode::unavailable, "the group is applying a long command"); }

int64_t size_of_value(const std::optional<Bytes>& value) { return value ? std::ssize(*value) : 0; }

Bytes encode_index(LogIndex index) {
  Bytes bytes;
  ByteWriter(bytes).u64_be(index.value);
  return bytes;
}

}  // namespace

StoredMap::StoredMap(StateStore& store, ShardId group) : store_(store), group_(group) {
  ASSERT(group.value < UINT32_MAX >> 1);  // the store has reserved keys at its end
}

Bytes StoredMap::name(uint32_t generation) { return big_endian_of<uint32_t>(generation); }

Bytes StoredMap::key(uint32_t generation, char kind, BytesView key) const {
  return stored_key(group_, generation, kind, key);
}

KeyValueStore::Range StoredMap::range_of(ShardId group) {
  return {.first = stored_key(group, 0, 0), .last = stored_key(group, UINT32_MAX, end_kind)};
}

/// Keys often come twice, or in order.
StoredMap::HeldChanges::iterator StoredMap::lower_bound(BytesView key) const {
  if (latest_ != held_.end()) {
    const int order = key.compare(latest_->first);
    if (order == 0) return latest_;
    if (order > 0 && (++latest_ == held_.end() || key <= latest_->first)) return latest_;
  }
  return latest_ = held_.lower_bound(key);
}

Result<std::optional<Bytes>> StoredMap::get(BytesView wanted) const {
  if (is_half_applied_) return half_applied();
  spend_work(get_work);
  const auto held = lower_bound(wanted);
  const bool is_held = held != held_.end() && held->first == wanted;
  Result<std::optional<Bytes>> value =
      is_held ? held->second.value : store_.map().get(key(generation_, entry_kind, wanted));
  if (value && *value) spend_work(work_of_copy((*value)->size()));
  return value;
}

/// Lets an iterator that has paused go on, behind the empty range that it has entered. Says whether it had.
bool StoredMap::pass_tombstones(KeyValueStore::Iterator& stored) const {
  bool has_paused = false;
  while (!stored.valid()) {
    const std::optional<Bytes> paused_at = stored.paused_at();
    if (!paused_at) break;
    has_paused = true;
    spend_work(seek_work + tombstones_at_once * visit_work);
    stored.seek(key(generation_, entry_kind, empty_.skip(BytesView(*paused_at).substr(prefix_bytes + 1))));
  }
  return has_paused;
}

Status StoredMap::scan(BytesView from, BytesView to, const Visit& visit) const {
  if (is_half_applied_) return half_applied();
  spend_work(seek_work);
  const BytesView first = empty_.skip(from);
  if (first >= to) return {};
  struct Leave {
    ~Leave() { --scans; }
    uint32_t& scans;
  } const leave{++scans_};
  bool has_passed_many = first != from;
  auto held = held_.lower_bound(first);
  const auto held_end = held_.lower_bound(to);
  auto stored = store_.map().iterate({.lower = key(generation_, entry_kind, first),
                                      .upper = key(generation_, entry_kind, to),
                                      .skips_max = tombstones_at_once});
  stored.seek_first();
  // The gap is the range between the last key that was visited and the next.
  Bytes gap_from(from);
  size_t gaps_left = gaps_remembered_max;
  uint64_t held_removals = 0;  // in the gap
  const auto end_gap = [&](BytesView key) {
    if (std::exchange(has_passed_many, false) && gaps_left > 0) {
      --gaps_left;
      empty_.add(gap_from, key);
    }
    held_removals = 0;
    if (gaps_left > 0) gap_from.assign(key).push_back('\0');
  };
  while (true) {
    spend_work(visit_work);
    has_passed_many |= !stored.valid() && pass_tombstones(stored);
    const bool more = stored.valid();
    if (!more) TRY_STATUS(stored.status());
    const BytesView next = more ? stored.key().substr(prefix_bytes + 1) : BytesView();
    if (held != held_end && (!more || held->first <= next)) {
      if (more && held->first == next) stored.next();
      const auto& [key, change] = *held++;
      if (!change.value) {
        has_passed_many |= ++held_removals == held_removals_remembered;
        continue;
      }
      end_gap(key);
      if (!visit(key, *change.value)) return {};
    } else if (more) {
      end_gap(next);
      if (!visit(next, stored.value())) return {};
      stored.next();
    } else {
      end_gap(to);
      return {};
    }
  }
}

Status StoredMap::apply(std::span<const Change> changes) {
  for (const Change& change : changes) hold(change.key, change.value, false);
  return {};
}

Status StoredMap::write(BytesView key, std::optional<Bytes> value) {
  hold(key, std::move(value), false);
  return {};
}

Status StoredMap::add(BytesView key, Bytes value) {
  hold(key, std::move(value), true);
  return {};
}

void StoredMap::hold(BytesView key, std::optional<Bytes> value, bool is_new) {
  const auto bytes = static_cast<uint64_t>(std::ssize(key) + size_of_value(value));
  auto held = lower_bound(key);
  if (held == held_.end() || held->first != key) {
    latest_ = held = held_.emplace_hint(held, key, Held{.is_new = is_new});
    count_held(std::ssize(key) + held_overhead_bytes);
  } else {
    ++replaced_;
  }
  if (value && !held->second.value) empty_.note_key(key);
  if (!value && held->second.is_new) {
    release(held);
  } else {
    count_held(size_of_value(value) - size_of_value(held->second.value));
    // An assignment could keep the memory of a larger value.
    held->second.value.reset();
    held->second.value = std::move(value);
  }
  const uint64_t work = change_work + work_of_copy(bytes);
  changed_bytes_ += bytes;
  changed_work_ += work;
  spend_work(work);
}

void StoredMap::count_held(int64_t bytes) {
  held_bytes_ += bytes;
  store_.count_held(bytes);
}

void StoredMap::release(HeldChanges::iterator change) {
  count_held(-(std::ssize(change->first) + held_overhead_bytes + size_of_value(change->second.value)));
  latest_ = held_.erase(change);
}

void StoredMap::forget_held() {
  held_.clear();
  latest_ = held_.end();
  count_held(-held_bytes_);
  changed_bytes_ = changed_work_ = replaced_ = 0;
  empty_.clear();
}

void StoredMap::drop_changes() {
  forget_held();
  applied_ = written_;
}

bool StoredMap::holds_much() const { return held_bytes_ > much_held_bytes && !store_.refuses_changes(); }

std::map<Bytes, std::optional<Bytes>, std::less<>> StoredMap::copy_held() const {
  std::map<Bytes, std::optional<Bytes>, std::less<>> changes;
  for (const auto& [changed, change] : held_) changes.emplace_hint(changes.end(), changed, change.value);
  return changes;
}

bool StoredMap::must_wait(size_t entry_bytes) const {
  return store_.behind() && unflushed_bytes() + entry_bytes > light_writer_bytes_max;
}

bool StoredMap::awaits_compaction(size_t entry_bytes) const {
  if (!store_.compaction_lags()) return false;
  return static_cast<uint64_t>(held_bytes_) + unflushed_bytes() + entry_bytes > light_writer_bytes_max;
}

/// Everything of these generations and those between them.
void StoredMap::remove(uint32_t from, uint32_t to) {
  KeyValueStore::Batch batch;
  batch.remove_range(key(from, 0), key(to, '\xff'));
  store_.apply(batch);
}

void StoredMap::erase() {
  forget_held();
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
  forget_held();
  generation_ = generation;
  applied_ = written_ = applied;
  return true;
}

/// Returns the work that this is.
uint64_t StoredMap::add_change(KeyValueStore::Batch& batch, const HeldChanges::value_type& change) {
  const std::optional<Bytes>& value = change.second.value;
  const Bytes stored = key(generation_, entry_kind, change.first);
  if (value) {
    batch.put(stored, *value);
  } else {
    batch.remove(stored);
    store_.note_removal(stored);
  }
  return change_work + work_of_copy(change.first.size() + size_of_value(value));
}

/// The batch has the held changes before `end`. False if the store has refused it.
bool StoredMap::write_held(KeyValueStore::Batch& batch, HeldChanges::iterator end) {
  unflushed_bytes_ = unflushed_bytes() + batch.bytes();
  unflushed_since_ = store_.flushes();
  store_.apply(batch);
  if (store_.refuses_changes()) return false;
  while (held_.begin() != end) release(held_.begin());
  return true;
}

/// The batch has all held changes.
void StoredMap::write_position(KeyValueStore::Batch& batch) {
  batch.put(key(generation_, position_kind), encode_index(applied_));
  if (write_held(batch, held_.end())) written_ = applied_;
  replaced_ = 0;
}

/// If the changes are many and the store allows it.
bool StoredMap::begin_parts() {
  if (thread_work.suspendable == nullptr) return false;
  const uint64_t slice_work = thread_work.suspendable->slice_work();
  const uint64_t all_work = held_.size() * change_work + work_of_copy(held_bytes_);
  const bool waits = changed_work_ > slices_worth_waiting * slice_work;
  return all_work > slices_written_at_once * slice_work && store_.begin_parts(waits);
}

void StoredMap::checkpoint() {
  ASSERT(!is_half_applied_ && scans_ == 0);
  if (held_.empty() || store_.refuses_changes()) return;
  KeyValueStore::Batch batch;
  for (const auto& change : held_) add_change(batch, change);
  write_position(batch);
}

void StoredMap::checkpoint_in_parts() {
  ASSERT(scans_ == 0);
  if (store_.refuses_changes() || !begin_parts()) return checkpoint();
  const uint64_t slice_work = thread_work.suspendable->slice_work();
  is_partly_written_ = true;
  for (bool is_written = true; is_written && !held_.empty();) {
    KeyValueStore::Batch batch;
    uint64_t work = 0;
    auto end = held_.begin();
    while (end != held_.end() && work <= slice_work / 2) work += add_change(batch, *end++);
    // The memtable copies a large value once more.
    if (work > slice_work) spend_work(work);
    is_written = write_held(batch, end);
    spend_work(work);
  }
  if (held_.empty()) {
    KeyValueStore::Batch last;
    write_position(last);
  }
  // A failed store is never flushed again.
  is_partly_written_ = store_.refuses_changes();
  store_.end_parts();
}

bool StoredMap::holds_too_much() const {
  const size_t changes_max = replaced_ >= held_.size() / 4 ? held_changes_max : unreplaced_changes_max;
  const bool can_give_way = thread_work.suspendable != nullptr;
  return held_.size() > changes_max || store_.holds_too_much() || (holds_much() && !can_give_way);
}

void StoredMap::commit(LogIndex index) {
  applied_ = std::max(applied_, index);
  if (holds_too_much()) checkpoint_in_parts();
  changed_bytes_ = changed_work_ = 0;
}

void StoredMap::sync(Callback<void> done) {
  checkpoint();
  if (held_.empty() && written_ != applied_) {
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
