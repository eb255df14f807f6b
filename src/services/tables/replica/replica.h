// What one node stores of the tables: applies mutations durably and reads them back.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <list>

#include "engine/base/defects.h"
#include "engine/base/log.h"
#include "engine/runtime/channel.h"
#include "engine/runtime/one_shot.h"
#include "engine/runtime/task_group.h"
#include "engine/storage/key_value_store.h"
#include "engine/storage/shared_log.h"
#include "services/tables/replica/read_result.h"
#include "services/tables/replica/row_cache.h"
#include "services/tables/replica/slice_cache.h"
#include "services/tables/replica/stored_indexes.h"
#include "services/tables/schema/schema.h"

namespace asterism::tables {

/// The owner of the replica's records in the write-ahead log: all tables share one store, so they share one owner.
inline constexpr ShardId replica_owner{UINT64_MAX};

/// Tables with a number below Schema's first are the store's own.
inline constexpr uint32_t hints_table = 1, batches_table = 2, facts_table = 3;

/// How a store of tables merges versions of what lies under one key.
MergeFunction merge_function();
/// Each row of this size or more has a blob file of its own (docs/internals/store.md).
inline constexpr size_t blob_row_bytes = 2 << 20;

struct ReplicaOptions {
  uint64_t max_pending_bytes = 64 << 20;  // appended and not applied yet, or one write; else overloaded
  uint64_t max_result_bytes = 1 << 20;    // of one answer of read()
  uint64_t max_served_bytes = 512 << 10;  // of one to a client (ReplicaRead)
  uint32_t max_served_steps = 4096;
  Duration slice_time = std::chrono::milliseconds(1);  // for which a long read holds the core
  uint64_t row_cache_bytes = 8 << 20;
  uint64_t slice_cache_bytes = 8 << 20;
  uint64_t caches_bytes = 16 << 20;  // of both together: the least recently used entry is evicted first
  /// The store was lost with what the log has let go: what the log still holds is a part of what there was.
  bool lost_rows = false;
  Defects defects;
};

/// What is stored of a partition outside of its clustered rows; parts are empty where there is none. `only_row` is the
/// row of a table without clustering columns. Kept in the row cache as one entry, under the partition's prefix.
struct PartitionTop {
  BytesView head, static_row, only_row;

  /// In place of what `out` holds, where none of the parts may lie.
  void encode(Bytes& out) const;
  static Result<PartitionTop> decode(BytesView bytes);
};

/// Used by one core. Reads see exactly what is stored as its write asked for: durable, or relaxed.
class Replica {
 public:
  /// Reads the states of indexes from the store: check failure() before the replay.
  Replica(ReplicaOptions options, Executor& executor, KeyValueStore& store, Log log);
  ~Replica();

  // Start-up: replay() for every record of the log whose owner is replica_owner, then start().
  Status replay(const Record& record);
  /// After the replay: the store must hold every record up to here, because the log may have let them go. A store that
  /// was flushed less far has lost something.
  Position required_position() const { return required_; }
  /// Applies what was replayed and begins to keep the log short. Errors: those of the store.
  ///
  /// From then on the log always holds a record of the replica at or before the store's flushed position, so a log that
  /// begins after that position has lost something.
  Task<Status> start(SharedLog& wal);

  /// Completes when the mutation is durable, or stored as the log does with relaxed ones, and readable. It must have
  /// been checked (MutationView::decode). Errors: overloaded (nothing was done), too_large, or what broke the log.
  Task<Status> write(Bytes mutation, Durability durability = Durability::synced);
  /// The same for several, in their order: completes when all of them are. Errors: likewise; some may have been done,
  /// but not with overloaded.
  Task<Status> write_many(std::vector<Bytes> mutations, Durability durability = Durability::synced);
  /// The same for keys of the store's own tables: puts, or removes where the value is absent.
  struct Change {
    Bytes key;
    std::optional<Bytes> value;
  };
  Task<Status> write_own(std::vector<Change> changes);
  /// Completes when everything that was taken before the call is durable and readable.
  Task<Status> sync();
  /// Removes all rows of a table between two keys, durably and in the order of writes.
  Task<Status> drop_range(Bytes from, Bytes to);
  /// Forgets what purge_version() takes out of what lies under these keys when their turn comes, in the order of
  /// writes. Completes when that is durable.
  struct Purged {
    Bytes key;
    DeletionTime hidden_by;
  };
  Task<Status> purge(int64_t until_s, const std::vector<Purged>& keys);
  /// Makes durable that the other replicas have all that was taken between these keys, or know that it is gone: where
  /// the store is lost it must not come back from the log, which may have let go what had deleted it.
  Task<Status> note_shared(const std::vector<std::pair<Bytes, Bytes>>& ranges);

  /// An encoded ReadResult at once, for work in the background; ReplicaRead gives up the core between its slices.
  /// Errors: corrupt (stored bytes are damaged), io.
  Result<Bytes> read(const ReadCommand& command);
  /// Said before a read of a single partition: see TableService::prefetch().
  void prefetch(const ReadCommand& command);
  /// Both from the cache or, by it, from the store; the views hold until the next read or write.
  Result<PartitionTop> top_of(BytesView prefix);
  Result<BytesView> row_at(BytesView key);
  /// Evicts entries over the limit. Call after insertions, once no view into the caches is in use.
  void trim_caches();
  Result<std::optional<Bytes>> get(BytesView key) const { return store_.get(key); }
  KeyValueStore::Iterator iterate(KeyValueStore::Bounds bounds) const { return store_.iterate(std::move(bounds)); }

  /// Whether any key lies in [from, to).
  Result<bool> stores_between(const Bytes& from, const Bytes& to) const;
  uint64_t file_bytes_between(BytesView from, BytesView to) const { return store_.file_bytes_between(from, to); }

  /// Removes all rows of the tables whose numbers were dropped, those of writes under way included. A crash may bring
  /// them back: call this once when a replica starts.
  Task<Status> drop_tables(std::function<bool(uint32_t number)> was_dropped);
  /// The listener gets each mutation once reads see it. It must not call the replica.
  void on_stored(std::function<void(BytesView mutation)> listener) { on_stored_ = std::move(listener); }

  struct Counters {
    uint64_t writes = 0, applied_batches = 0, reads = 0, flushes = 0;
  };
  const Counters& counters() const { return counters_; }
  StoredIndexes& indexes() { return indexes_; }
  const StoredIndexes& indexes() const { return indexes_; }
  const RowCache& cache() const { return cache_; }
  const SliceCache& slices() const { return slices_; }
  uint64_t pending_bytes() const { return pending_bytes_; }
  /// Otherwise a write of so many bytes is refused as overloaded.
  bool has_room(uint64_t bytes) const {
    return pending_bytes_ == 0 || pending_bytes_ + bytes <= options_.max_pending_bytes;
  }
  /// A place in the queue of the writes that wait for room. Keep it until the write begins.
  class RoomTicket {
   public:
    explicit RoomTicket(Replica& replica);
    RoomTicket(const RoomTicket&) = delete;
    ~RoomTicket();
    /// Waits until the earlier tickets are gone and has_room().
    Task<void> wait(uint64_t bytes) const;

   private:
    Replica& replica_;
    std::list<const RoomTicket*>::iterator place_;
  };
  /// Why the replica stopped, if it did: nothing is written any more.
  const std::optional<Error>& failure() const { return failure_; }

 private:
  struct Pending {
    Position position;
    uint8_t kind = 0;
    Bytes payload;
    OneShot<void>::Sender done;
  };
  friend class ReplicaRead;

  Task<Status> append(uint8_t kind, Bytes payload, Durability durability = Durability::synced);
  void expect_stored();
  void apply_stored();
  Task<void> apply_later();
  void prefetch_tops(size_t from) const;
  Status add_to(KeyValueStore::Batch& batch, uint8_t kind, BytesView payload);
  Status add_change(KeyValueStore::Batch& batch, BytesView key, size_t prefix_size, const MutationView::Change& change);
  void add_large_change(KeyValueStore::Batch& batch, BytesView key, size_t prefix_size,
                        const MutationView::Change& change);
  Status add_own(KeyValueStore::Batch& batch, BytesView payload);
  Status add_purge(KeyValueStore::Batch& batch, BytesView payload);
  Status add_shared(KeyValueStore::Batch& batch, BytesView payload);
  // What the cache knows a partition's top by, and a row. The first is told by the token alone, before there is a key.

  static uint32_t hash_of_top(uint32_t table, int64_t token) {
    return static_cast<uint32_t>(token) ^ (table * 0x9e37'79b1u);
  }
  static RowCache::Key top_key(BytesView prefix);
  static RowCache::Key row_key(BytesView key);
  void clear_caches();
  bool wants_flush() const;
  Task<void> keep_short();
  Task<Status> shorten();
  void stop(Error error);

  ReplicaOptions options_;
  Executor& executor_;
  KeyValueStore& store_;
  Log log_;
  const Position flushed_at_open_;
  SharedLog* wal_ = nullptr;
  uint64_t cache_uses_ = 0;
  RowCache cache_;
  SliceCache slices_;
  std::array<uint32_t, 4> coming_{};  // hashes of what will be read, whose entries are not fetched yet
  size_t next_coming_ = 0;
  Bytes loaded_;  // what was put into the cache last
  std::deque<Pending> pending_;
  uint64_t pending_bytes_ = 0;
  Position required_;
  bool waiting_ = false;  // a callback of the log, or apply_later(), is due
  bool full_ = false;     // the store takes no more before a flush
  KeyValueStore::Batch batch_;
  MutationView changes_;  // what is being applied, and the key at hand: kept for their memory
  Bytes key_;
  std::function<void(BytesView)> on_stored_;
  Counters counters_;
  std::optional<Error> failure_;
  std::list<const RoomTicket*> room_tickets_;
  WaitQueue room_changed_;
  WaitQueue work_;
  StoredIndexes indexes_{store_, work_};
  TaskGroup tasks_;
};

}  // namespace asterism::tables
