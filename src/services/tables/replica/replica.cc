#include "services/tables/replica/replica.h"

#include <algorithm>

#include "engine/base/memory_allowance.h"
#include "services/tables/defects.h"
#include "services/tables/replica/purge.h"

namespace asterism::tables {

enum class ReplicaRecord : uint8_t {
  mutation = 1,
  own = 2,
  flushed = 3,  // payload u64: records up to this position may leave the log, the store has them
  drop = 4,     // payload: two keys; what lies in [from, to) goes
  purge = 5,    // payload: see purge()
  shared = 6,   // payload: pairs of keys; see note_shared()
};

constexpr size_t apply_batch_bytes = 256 << 10;  // of the smallest rows, that takes 10 ms
constexpr size_t wal_segments_kept = 3;
constexpr size_t prefetched_records = 16;

MergeFunction merge_function() {
  return
      [](BytesView key, const std::optional<BytesView>& existing, std::span<const BytesView> operands, Bytes& merged) {
        std::vector<BytesView> versions;
        versions.reserve(operands.size() + 1);
        if (existing) versions.push_back(*existing);
        versions.insert(versions.end(), operands.begin(), operands.end());
        return merge_versions(key, versions, merged).has_value();
      };
}

Replica::Replica(ReplicaOptions options, Executor& executor, KeyValueStore& store, Log log)
    : options_(options),
      executor_(executor),
      store_(store),
      log_(std::move(log)),
      flushed_at_open_(store.flushed_position()),
      cache_(options.row_cache_bytes, cache_uses_),
      slices_(options.slice_cache_bytes, cache_uses_),
      tasks_(executor) {
  if (Status loaded = indexes_.load(); !loaded) stop(loaded.error());
}

Replica::~Replica() = default;

Status Replica::replay(const Record& record) {
  if (record.kind == static_cast<uint8_t>(ReplicaRecord::flushed)) {
    ByteReader in(record.payload);
    required_ = std::max(required_, Position{in.u64_le()});
    return in.failed() ? Status(fail(ErrorCode::corrupt, "a record of a flush is malformed")) : Status();
  }
  if (record.position <= flushed_at_open_) return {};
  Pending& pending = pending_.emplace_back();
  pending.position = record.position;
  pending.kind = record.kind;
  pending.payload = Bytes(record.payload);
  pending_bytes_ += record.payload.size();
  // The store may refuse for want of memory; start() then flushes. Holding all back would hold the log in memory.
  if (pending_bytes_ >= apply_batch_bytes && !full_) apply_stored();
  return failure_ ? Status(fail(*failure_)) : Status();
}

Task<Status> Replica::start(SharedLog& wal) {
  if (options_.defects.has(defect::forget_replay) && !pending_.empty()) pending_.pop_back();
  while (true) {
    apply_stored();
    if (failure_) co_return fail(*failure_);
    if (!std::exchange(full_, false)) break;
    CO_TRY_STATUS(co_await store_.flush());
  }
  wal_ = &wal;
  wal_->on_new_segment([this] {
    if (wants_flush()) work_.wake_all();
  });
  tasks_.spawn(keep_short());
  co_return Status{};
}

Task<Status> Replica::write(Bytes mutation, Durability durability) {
  ++counters_.writes;
  return append(static_cast<uint8_t>(ReplicaRecord::mutation), std::move(mutation), durability);
}

Task<Status> Replica::write_many(std::vector<Bytes> mutations, Durability durability) {
  if (mutations.empty()) co_return failure_ ? Status(fail(*failure_)) : Status();
  if (failure_) co_return fail(*failure_);
  uint64_t bytes = 0;
  for (const Bytes& mutation : mutations) bytes += mutation.size();
  if (!has_room(bytes)) co_return fail(ErrorCode::overloaded, "too many writes wait for the disk");
  counters_.writes += mutations.size();
  Status appended;
  for (Bytes& mutation : mutations) {
    const auto position =
        wal_->append(replica_owner, static_cast<uint8_t>(ReplicaRecord::mutation), mutation, durability);
    if (!position) {
      Error error = position.error();
      const bool none = &mutation == &mutations.front();
      if (error.code == ErrorCode::overloaded && !none) error.code = ErrorCode::unavailable;
      appended = fail(std::move(error));
      break;
    }
    pending_bytes_ += mutation.size();
    pending_.push_back({*position, static_cast<uint8_t>(ReplicaRecord::mutation), std::move(mutation), {}});
  }
  OneShot<void> done;
  if (appended) pending_.back().done = done.sender();
  expect_stored();
  if (!appended) co_return appended;
  co_return co_await done.receive();
}

// Payload of an own record: for each change u8 1 (put) or 0 (remove), key, and value where put.

Task<Status> Replica::write_own(std::vector<Change> changes) {
  Bytes payload;
  ByteWriter out(payload);
  for (const Change& change : std::exchange(changes, {})) {
    out.u8(change.value ? 1 : 0);
    out.sized(change.key);
    if (change.value) out.sized(*change.value);
  }
  co_return co_await append(static_cast<uint8_t>(ReplicaRecord::own), std::move(payload));
}

Task<Status> Replica::sync() {
  if (failure_) co_return fail(*failure_);
  if (pending_.empty() && wal_->durable_end() == wal_->stored_end()) co_return Status();
  co_return co_await write_own({});
}

Task<Status> Replica::drop_range(Bytes from, Bytes to) {
  Bytes payload;
  ByteWriter out(payload);
  out.sized(from);
  out.sized(to);
  co_return co_await append(static_cast<uint8_t>(ReplicaRecord::drop), std::move(payload));
}

// Payload of a record of a purge: until_s u64, then for each key its bytes and the timestamp u64 of what hides rows
// there.

Task<Status> Replica::purge(int64_t until_s, const std::vector<Purged>& keys) {
  Bytes payload;
  ByteWriter out(payload);
  out.u64_le(static_cast<uint64_t>(until_s));
  for (const Purged& purged : keys) {
    out.sized(purged.key);
    out.u64_le(static_cast<uint64_t>(purged.hidden_by.timestamp_us));
  }
  co_return co_await append(static_cast<uint8_t>(ReplicaRecord::purge), std::move(payload));
}

Task<Status> Replica::note_shared(const std::vector<std::pair<Bytes, Bytes>>& ranges) {
  Bytes payload;
  ByteWriter out(payload);
  for (const auto& [from, to] : ranges) {
    out.sized(from);
    out.sized(to);
  }
  co_return co_await append(static_cast<uint8_t>(ReplicaRecord::shared), std::move(payload));
}

Task<Status> Replica::append(uint8_t kind, Bytes payload, Durability durability) {
  if (failure_) co_return fail(*failure_);
  if (!has_room(payload.size())) co_return fail(ErrorCode::overloaded, "too many writes wait for the disk");
  CO_TRY(const Position position, wal_->append(replica_owner, kind, payload, durability));
  pending_bytes_ += payload.size();
  OneShot<void> done;
  pending_.push_back({position, kind, std::move(payload), done.sender()});
  if (options_.defects.has(defect::acknowledge_before_durable)) {
    apply_stored();
  } else {
    expect_stored();
  }
  co_return co_await done.receive();
}

Replica::RoomTicket::RoomTicket(Replica& replica)
    : replica_(replica), place_(replica.room_tickets_.insert(replica.room_tickets_.end(), this)) {}

Replica::RoomTicket::~RoomTicket() {
  replica_.room_tickets_.erase(place_);
  replica_.room_changed_.wake_all();
}

Task<void> Replica::RoomTicket::wait(uint64_t bytes) const {
  while (replica_.room_tickets_.front() != this || !replica_.has_room(bytes)) {
    co_await replica_.room_changed_.wait();
    co_await long_turn();  // the write before this one has had the loop
  }
}

void Replica::expect_stored() {
  if (waiting_ || full_ || pending_.empty() || failure_) return;
  waiting_ = true;
  wal_->when_stored(pending_.back().position, [this](Status stored) {
    waiting_ = false;
    if (!stored) return stop(stored.error());
    apply_stored();
  });
}

/// Applies what the log has stored, in its order, many records with one write of the store. It gives way after a full
/// batch.
void Replica::apply_stored() {
  const bool all = wal_ == nullptr || options_.defects.has(defect::acknowledge_before_durable);
  while (!pending_.empty() && !failure_) {
    size_t taken = 0;
    Position last;
    for (; taken < pending_.size() && batch_.bytes() < apply_batch_bytes; ++taken) {
      const Pending& next = pending_[taken];
      if (!all && next.position >= wal_->stored_end()) break;
      if (taken % prefetched_records == 0) prefetch_tops(taken);
      // Such a record reads what the records before it have left in the store.
      const bool reads =
          next.kind == static_cast<uint8_t>(ReplicaRecord::purge) || next.payload.size() >= blob_row_bytes;
      if (reads && taken > 0) break;
      if (Status added = add_to(batch_, next.kind, next.payload); !added) return stop(added.error());
      last = next.position;
    }
    if (taken == 0) break;
    const bool gives_way = !all && batch_.bytes() >= apply_batch_bytes && taken < pending_.size();
    Status applied = store_.apply(batch_, last);
    if (!applied && applied.error().code == ErrorCode::overloaded) {
      batch_.clear();
      clear_caches();  // they are ahead of the store now
      full_ = true;
      work_.wake_all();
      return;
    }
    if (!applied) return stop(applied.error());
    ++counters_.applied_batches;
    for (; taken > 0; --taken) {
      pending_bytes_ -= pending_.front().payload.size();
      if (on_stored_ && pending_.front().kind == static_cast<uint8_t>(ReplicaRecord::mutation))
        on_stored_(pending_.front().payload);
      if (pending_.front().done) pending_.front().done.send({});
      pending_.pop_front();
    }
    room_changed_.wake_all();
    if (!gives_way) continue;
    if (!std::exchange(waiting_, true)) tasks_.spawn(apply_later());
    break;
  }
  trim_caches();
  if (wal_ == nullptr) return;
  if (wants_flush()) work_.wake_all();
  expect_stored();
}

Task<void> Replica::apply_later() {
  co_await yield_now();
  waiting_ = false;
  apply_stored();
}

/// Rows that are written are seldom those of a moment ago: what the cache has of the next ones comes from memory
/// together, instead of one after the other.
void Replica::prefetch_tops(size_t from) const {
  const auto end = static_cast<ptrdiff_t>(std::min(from + prefetched_records, pending_.size()));
  const std::ranges::subrange next(pending_.begin() + static_cast<ptrdiff_t>(from), pending_.begin() + end);
  const auto each = [&](auto use) {
    for (const Pending& record : next)
      if (record.kind == static_cast<uint8_t>(ReplicaRecord::mutation) && record.payload.size() >= 12)
        use(hash_of_top(MutationView::table_of(record.payload), MutationView::token_of(record.payload)));
  };
  each([&](uint32_t hash) { cache_.prefetch_place(hash); });
  each([&](uint32_t hash) { cache_.prefetch_entry(hash); });
}

void Replica::prefetch(const ReadCommand& command) {
  const uint32_t hash = hash_of_top(command.table, command.token);
  cache_.prefetch_place(hash);
  cache_.prefetch_entry(std::exchange(coming_[next_coming_++ % coming_.size()], hash));
}

static bool is_only_change_of_its_key(const MutationView& mutation, const MutationView::Change& change) {
  const auto has_its_key = [&](const MutationView::Change& each) {
    return each.place == change.place && each.clustering == change.clustering;
  };
  return std::ranges::count_if(mutation.changes, has_its_key) == 1;
}

Status Replica::add_to(KeyValueStore::Batch& batch, uint8_t kind, BytesView payload) {
  if (kind == static_cast<uint8_t>(ReplicaRecord::mutation)) {
    TRY_STATUS(changes_.take(payload));
    key_.clear();
    append_partition_prefix(changes_.table, changes_.token, changes_.partition_key, key_);
    const size_t prefix_size = key_.size();
    for (const auto& change : changes_.changes) {
      key_.resize(prefix_size);
      key_.push_back(static_cast<char>(change.place));
      key_.append(change.clustering);
      if (change.value.size() >= blob_row_bytes && is_only_change_of_its_key(changes_, change)) [[unlikely]]
        add_large_change(batch, key_, prefix_size, change);
      else
        TRY_STATUS(add_change(batch, key_, prefix_size, change));
    }
    if (indexes_.all().empty()) return {};
    if (wal_ == nullptr && options_.defects.has(defect::replay_without_indexes)) return {};
    return indexes_.add_entries(batch, changes_);
  }
  if (kind == static_cast<uint8_t>(ReplicaRecord::drop)) {
    ByteReader in(payload);
    const BytesView from = in.sized(), to = in.sized();
    if (in.failed()) return fail(ErrorCode::corrupt, "a record of the tables is malformed");
    batch.remove_range(from, to);
    clear_caches();
    return {};
  }
  if (kind == static_cast<uint8_t>(ReplicaRecord::own)) return add_own(batch, payload);
  if (kind == static_cast<uint8_t>(ReplicaRecord::purge)) return add_purge(batch, payload);
  if (kind == static_cast<uint8_t>(ReplicaRecord::shared)) return add_shared(batch, payload);
  return fail(ErrorCode::corrupt, "a record of the tables is of unknown kind {}", kind);
}

Status Replica::add_own(KeyValueStore::Batch& batch, BytesView payload) {
  ByteReader in(payload);
  while (!in.at_end()) {
    const bool put = in.u8() != 0;
    const BytesView key = in.sized();
    if (put) {
      batch.put(key, in.sized());
    } else {
      batch.remove(key);
    }
  }
  if (in.failed()) return fail(ErrorCode::corrupt, "a record of the tables is malformed");
  return {};
}

Status Replica::add_purge(KeyValueStore::Batch& batch, BytesView payload) {
  ASSERT(batch.empty());
  ByteReader in(payload);
  const auto until_s = static_cast<int64_t>(in.u64_le());
  while (!in.at_end()) {
    const BytesView key = in.sized();
    const DeletionTime hidden_by{static_cast<int64_t>(in.u64_le()), 0};
    if (in.failed()) return fail(ErrorCode::corrupt, "a record of a purge is malformed");
    TRY(const auto stored, store_.get(key));
    if (!stored) continue;
    TRY(const KeyParts parts, split_key(key));
    TRY(const auto left, purge_version(parts.place, *stored, hidden_by, until_s));
    if (!left) continue;
    if (left->empty())
      batch.remove(key);
    else
      batch.put(key, *left);
    cache_.erase(parts.place != Place::row || parts.clustering.empty() ? top_key(parts.prefix) : row_key(key));
    slices_.erase(key);
  }
  return {};
}

Status Replica::add_shared(KeyValueStore::Batch& batch, BytesView payload) {
  ByteReader in(payload);
  const bool replays = wal_ == nullptr;
  while (!in.at_end()) {
    const BytesView from = in.sized(), to = in.sized();
    if (in.failed()) return fail(ErrorCode::corrupt, "a record of what is shared is malformed");
    if (!replays || !options_.lost_rows) continue;
    batch.remove_range(from, to);
    clear_caches();
  }
  return {};
}

/// A value that outgrows what was written would multiply the bytes of a wide row that is written in pieces.
static bool is_worth_rewriting(BytesView merged, BytesView written) { return merged.size() <= 2 * written.size(); }

/// Where a cache knows what is stored, it gets the merged value, and so does the store: then the store need not merge
/// again. Otherwise the store collects versions.
Status Replica::add_change(KeyValueStore::Batch& batch, BytesView key, size_t prefix_size,
                           const MutationView::Change& change) {
  const bool in_top = change.place != Place::row || change.clustering.empty();
  const RowCache::Key cached_under = in_top ? top_key(key.substr(0, prefix_size)) : row_key(key);
  const auto cached = cache_.find(cached_under);
  const auto known_row = cached || in_top ? cached : slices_.find(key, prefix_size + 1);
  if (!known_row) {
    batch.merge(key, change.value);
    return {};
  }
  std::optional<PartitionTop> top;
  if (in_top) {
    TRY(top, PartitionTop::decode(*cached));
  }
  BytesView* part = !in_top                             ? nullptr
                    : change.place == Place::head       ? &top->head
                    : change.place == Place::static_row ? &top->static_row
                                                        : &top->only_row;
  const BytesView known = part != nullptr ? *part : *known_row;
  BytesView merged = change.value;
  Bytes both;
  if (!known.empty() && (change.place == Place::head || !row_supersedes(known, change.value))) {
    TRY_STATUS(merge_versions(key, {known, change.value}, both));
    merged = both;
  }
  if (part == nullptr) {
    if (cached) cache_.put(cached_under, merged);
    slices_.update(key, prefix_size + 1, merged);
  } else {
    *part = merged;
    top->encode(loaded_);
    cache_.put(cached_under, loaded_);
  }
  if (is_worth_rewriting(merged, change.value))
    batch.put(key, merged);
  else
    batch.merge(key, change.value);
  return {};
}

/// The store gets the whole row where it can, since it keeps no operand in a blob file. The batch must hold no other
/// change of the key.
void Replica::add_large_change(KeyValueStore::Batch& batch, BytesView key, size_t prefix_size,
                               const MutationView::Change& change) {
  const bool in_top = change.place != Place::row || change.clustering.empty();
  cache_.erase(in_top ? top_key(key.substr(0, prefix_size)) : row_key(key));
  slices_.erase(key);
  const Result<std::optional<Bytes>> stored = store_.get(key);
  if (!stored) return batch.merge(key, change.value);  // the store has noted its damage
  if (!*stored || version_supersedes(key, **stored, change.value)) return batch.put(key, change.value);
  Bytes merged;
  if (merge_versions(key, {**stored, change.value}, merged) && is_worth_rewriting(merged, change.value))
    batch.put(key, merged);
  else
    batch.merge(key, change.value);
}

void Replica::clear_caches() {
  cache_.clear();
  slices_.clear();
}

/// The memtable borrows the memory that the caches do not use.
void Replica::trim_caches() {
  if (loaded_.capacity() > Mutation::large_bytes) Bytes().swap(loaded_);
  const uint64_t caches_bytes = allowed_bytes(options_.caches_bytes);
  while (cache_.bytes() + slices_.bytes() > caches_bytes)
    cache_.oldest_use() < slices_.oldest_use() ? cache_.forget_oldest() : slices_.forget_oldest();
  store_.lend(caches_bytes - cache_.bytes() - slices_.bytes());
  if (store_.should_flush()) work_.wake_all();
}

bool Replica::wants_flush() const {
  if (full_ || store_.should_flush()) return true;
  return wal_->segments() > wal_segments_kept && wal_->holds_oldest(replica_owner);
}

/// Flushes the store when it has collected enough, or when its records alone keep old segments of the log.
Task<void> Replica::keep_short() {
  while (!failure_) {
    if (wants_flush()) {
      if (Status shortened = co_await shorten(); !shortened) {
        stop(shortened.error());
        break;
      }
      if (std::exchange(full_, false)) apply_stored();
    }
    if (store_.should_compact())
      if (Status compacted = co_await store_.compact(); !compacted) stop(compacted.error());
    if (!full_ && !store_.should_flush()) co_await work_.wait();
  }
}

Task<Status> Replica::shorten() {
  const bool nothing_new = pending_.empty() && store_.applied_position() == store_.flushed_position();
  // Work on indexes fills the store without records in the log.
  if (!nothing_new || store_.should_flush()) {
    CO_TRY_STATUS(co_await store_.flush());
    ++counters_.flushes;
  }
  // Said before the records go: a store that is found older than this has lost something.
  const Position flushed = store_.flushed_position();
  const bool all_flushed = pending_.empty() && store_.applied_position() == flushed;
  Bytes payload;
  ByteWriter(payload).u64_le(flushed.value);
  auto noted = wal_->append(replica_owner, static_cast<uint8_t>(ReplicaRecord::flushed), payload);
  if (!noted) {
    const ErrorCode refusal = noted.error().code;
    // The next flush says it; a log is closed when its node stops.
    if (refusal == ErrorCode::overloaded || refusal == ErrorCode::closed) co_return Status{};
    co_return fail(noted.error());
  }
  CO_TRY_STATUS(co_await wal_->durable(*noted));
  wal_->release(replica_owner, all_flushed ? *noted : Position{flushed.value + 1});
  co_return Status{};
}

void Replica::stop(Error error) {
  if (failure_) return;
  log_.error("this node's tables take no more writes: {}", error.to_string());
  failure_ = error;
  for (Pending& pending : std::exchange(pending_, {}))
    if (pending.done) pending.done.send(fail(error));
  pending_bytes_ = 0;
  room_changed_.wake_all();
  batch_.clear();
  clear_caches();
  work_.wake_all();
}

Task<Status> Replica::drop_tables(std::function<bool(uint32_t)> was_dropped) {
  CO_TRY_STATUS(co_await sync());
  auto it = store_.iterate();
  KeyValueStore::Batch drops;
  for (it.seek_first(); it.valid();) {
    if (it.key().size() < 4) co_return fail(ErrorCode::corrupt, "a stored key is malformed");
    const uint32_t table = load_big_endian<uint32_t>(it.key().data());
    if (table >= 0xffff0000u) break;
    if (table < Schema::first_table) {
      it.seek(table_prefix(table + 1));
      continue;
    }
    const Bytes from = table_prefix(table), to = table_prefix(table + 1);
    if (was_dropped(owning_table(table))) drops.remove_range(from, to);
    it.seek(to);
  }
  CO_TRY_STATUS(it.status());
  clear_caches();
  co_return drops.empty() ? Status() : store_.apply(drops);
}

}  // namespace asterism::tables
