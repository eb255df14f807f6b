// One partition of a topic: a consensus group whose entries are the batches that producers sent.
#pragma once

#include <vector>

#include "engine/group/kept_log.h"
#include "engine/group/local_groups.h"
#include "engine/ports/compute.h"
#include "services/log/error.h"
#include "services/log/line.h"
#include "services/log/partitions/prefix.h"
#include "services/log/partitions/producers.h"
#include "services/log/partitions/recent_batches.h"
#include "services/log/records/record_scan.h"
#include "services/log/topic_settings.h"
#include "services/log/transactions/aborted_index.h"

namespace asterism::log {

/// Hears that something was written to a partition that it watches.
class Watcher {
 public:
  virtual ~Watcher() = default;
  virtual void written() = 0;
};

class Partition final : public group::StateMachine {
 public:
  /// The arguments must outlive it.
  Partition(ShardId group, group::LocalGroups& groups, Executor& executor, const Clock& clock, Compute& compute,
            RecentBatches& recent, LogFiles& files, SegmentedLog::Options options);
  ~Partition() override;

  ShardId group() const { return group_; }
  /// Also where the node's disk is full and no other replica can lead: then it serves reads alone.
  bool leads() const { return groups_.serves_reads(group_); }

  /// A batch on its way. Keep it until finish() is done.
  struct Appending {
    uint64_t offset = 0;  // of its first record
    bool repeated = false;
    int64_t append_time_ms = -1;  // with LogAppendTime, once finish() is done: the time that its records carry
    OneShot<group::Committed> outcome;
  };
  /// Takes the one batch that `records` are, which has its place in the log when this completes: those of two calls are
  /// in their order. It writes the offset into `records`, and keeps them. Errors: not_leader, corrupt_batch,
  /// invalid_record, invalid_timestamp, batch_too_large, timed_out, storage_failed (the disk is full), and those of
  /// idempotent producers; not_admitted, invalid_transaction_state, transaction_limited.
  Task<Answer<std::unique_ptr<Appending>>> append(Buffer records, TopicSettings settings, Instant deadline,
                                                  Admission admission = {});
  /// Whether append() needs the word of a transaction's coordinator for this batch.
  bool needs_admission(const kafka::RecordBatch& batch) const;
  bool knows_producer(int64_t producer) const { return known_of(producer).knows(producer); }
  /// The number of the producer's latest marker. 0 if none is known, or this replica is not the leader that is ready.
  int64_t latest_marker(int64_t producer) const {
    return leads_in(ready_in_) ? known_of(producer).latest_marker(producer) : 0;
  }
  /// Completes when the marker, or an earlier copy of it, is on the disks of a majority. Errors: not_leader, timed_out,
  /// storage_failed.
  Task<Answer<void>> end_transaction(kafka::Marker marker, Instant deadline);
  /// As append(), for a whole batch of a backup: it keeps its timestamps, and the topic's limits do not apply.
  Task<Answer<std::unique_ptr<Appending>>> append_saved(Buffer batch, kafka::RecordBatch header, Instant deadline);
  /// Completes when the batch is on the disks of a majority.
  Task<Answer<void>> finish(Appending& appending, Instant deadline);
  /// Completes when so many replicas have all that is committed now. Errors: not_leader, timed_out.
  Task<Answer<void>> await_replicas(uint32_t count, Instant deadline);

  /// Completes when all that earlier leaders acknowledged is applied here: only then its end is that of the log.
  /// Errors: not_leader, timed_out.
  Task<void> check_first_record(Instant deadline);
  Task<Answer<void>> become_ready(Instant deadline);
  /// Offsets of the first record, and behind the last that consumers may have.
  uint64_t start() const { return start_; }
  uint64_t end() const { return log_.applied_end(); }
  /// The last stable offset: no open transaction has a record before it.
  uint64_t stable_end() const;

  struct Fetched {
    Buffers batches;
    uint64_t bytes = 0;

    void add(const Buffer& batch) {
      batches.push_back(batch);
      bytes += batch.size();
    }
    void drop_last() {
      bytes -= batches.back().size();
      batches.pop_back();
    }
  };
  /// Whole batches from the one that holds `offset` on: none at the end, else one at least. Errors:
  /// offset_out_of_range, storage_failed.
  Task<Answer<void>> fetch(uint64_t offset, uint64_t max_bytes, Fetched& into);
  /// What a reader of committed records does at an open transaction.
  enum class AtOpen : uint8_t { stop, skip };
  /// As fetch(), but it may stop at stable_end(). Returns the transactions whose batches the reader must skip.
  Task<Answer<std::vector<kafka::AbortedTransaction>>> fetch_isolated(uint64_t offset, uint64_t max_bytes,
                                                                      AtOpen at_open, Fetched& into);
  /// The same, with batches without records in the place of those, and markers of no producer.
  Task<Answer<Fetched>> fetch_committed(uint64_t offset, uint64_t max_bytes, AtOpen at_open);
  void watch(Watcher& watcher) { watchers_.push_back(&watcher); }
  void unwatch(Watcher& watcher) { std::erase(watchers_, &watcher); }
  void wake_watchers() const;

  struct Found {
    int64_t offset = -1, timestamp = -1;
    int32_t leader_epoch = -1;
  };
  /// The first record whose timestamp is at or after this; offset -1 where there is none. Of a batch that cannot be
  /// read its beginning and its latest timestamp. Errors: storage_failed, timed_out.
  Task<Answer<Found>> find_time(int64_t timestamp_ms, Instant deadline);
  /// Likewise the first record with the latest timestamp.
  Task<Answer<Found>> find_latest_time(Instant deadline);
  /// At most `count` committed records from `offset` on, shortened for display. Errors: those of fetch(),
  /// corrupt_batch.
  Task<Answer<std::vector<kafka::RecordScan::Sample>>> sample(uint64_t offset, size_t count);
  /// The leader epoch of a record.
  int32_t epoch_of(uint64_t offset) const;
  /// The latest epoch not after this one, and the offset at which it ended. As in Kafka, an epoch before all known ones
  /// ended where the first of them begins, and one behind them is not found.
  Found end_of_epoch(int32_t epoch) const;

  /// Gives up the records before `offset`, on all replicas. Errors: offset_out_of_range, and those of append().
  Task<Answer<void>> cut(uint64_t offset, Instant deadline);

  /// Sets the size and age at which a new file begins.
  void limit_segments(const TopicSettings& settings);
  /// Once in a while: the leader has all replicas give up what the topic's settings do not keep. Yields how many
  /// offsets that were.
  Task<uint64_t> tidy(TopicSettings settings, Instant deadline);

  /// Reads before its end are served from its chunks.
  const CompactedPrefix& compacted() const { return compacted_; }
  /// That of compacted(), without a walk over its chunks.
  uint64_t generation() const { return generation_; }
  /// Of the files that it begins now.
  uint64_t segment_bytes(const TopicSettings& settings) const;
  /// The first offset that is not compacted.
  uint64_t dirty_start() const { return std::max(start_, compacted_.end()); }
  /// The term in which become_ready() has completed last.
  group::Term ready_term() const { return ready_in_; }
  bool leads_in(group::Term term) const { return leads() && groups_.term(group_) == term; }
  /// Appends compacted batches, which nobody reads until a prefix names their entry. Completes when that is applied.
  /// Errors: not_leader (in this term), no_space, too_large, timeout.
  Task<Result<group::LogIndex>> store_chunk(BytesView batches, group::Term term, Instant deadline);
  /// Makes all replicas serve these chunks, and give up the entries that they replace. Errors: as store_chunk().
  Task<Status> switch_prefix(const CompactedPrefix& prefix, group::Term term, Instant deadline);

  const Producers& producers() const { return producers_; }
  /// 0 until its files are open, which they are after a read, a write or open_files().
  uint64_t stored_bytes() const { return log_.stored_bytes(); }
  /// False where they cannot be read.
  Task<bool> open_files();
  /// Deletes what it stores.
  Task<Status> erase() { return log_.erase(); }

  // group::StateMachine
  Result<Bytes> apply(const group::Entry& entry) override;
  Bytes snapshot() const override;
  Status restore(BytesView snapshot) override;
  group::KeptLog* kept_log() override { return &log_; }
  Bytes start_snapshot() const override;
  bool followers_may_lag() const override { return true; }

 private:
  struct Recent {
    uint64_t first = 0, end = 0;  // offsets
    Buffer batch;
  };

  Task<Answer<int64_t>> check_records(const kafka::RecordBatch& header, BytesView batch, const TopicSettings& settings);
  Task<Result<Bytes>> recompress(Buffer batch, kafka::Compression codec, kafka::CompressionLevels levels);
  Task<Status> walk(kafka::RecordScan& scan);
  /// A checked batch.
  struct Incoming {
    Buffer records;
    kafka::RecordBatch header;
    int64_t latest_ms = header.max_timestamp;
    bool stamp = false;  // with the time of this node
    Admission admission{};
  };
  Task<Answer<std::unique_ptr<Appending>>> append_in_turn(Incoming incoming, Instant deadline);
  const Producers& known_of(int64_t producer) const { return under_way_.knows(producer) ? under_way_ : producers_; }
  LogError check_room(const kafka::RecordBatch& header) const;
  void note_under_way(const Incoming& incoming);
  Task<void> store_aborted(Instant deadline);
  Task<Answer<void>> finish_repeated(Appending& appending, Instant deadline);
  Task<Answer<Found>> search(uint64_t from, int64_t least_ms, int64_t enough_ms, Instant deadline);
  Task<Result<group::LogIndex>> propose_in(group::Term term, Bytes command, Instant deadline);
  Task<Result<uint64_t>> end_of_expired(SegmentedLog::Retention retention);
  Status apply_command(group::LogIndex index, BytesView command);
  Status apply_marker(BytesView batch, uint64_t offset);
  void set_prefix(CompactedPrefix prefix);
  void apply_prefix(CompactedPrefix prefix);
  Task<Status> fetch_stored(uint64_t offset, uint64_t max_bytes, Fetched& into);
  Task<Status> fetch_compacted(uint64_t offset, uint64_t max_bytes, Fetched& into);
  Task<Result<std::vector<kafka::AbortedTransaction>>> find_hidden(uint64_t from, uint64_t to, AtOpen at_open);
  void remember(const group::Entry& entry, uint64_t first, uint64_t end);

  const ShardId group_;
  group::LocalGroups& groups_;
  Executor& executor_;
  const Clock& clock_;
  Compute& compute_;
  RecentBatches& recent_of_all_;
  const Defects defects_;
  group::KeptLog log_;
  uint64_t start_ = 0;
  uint64_t latest_cut_ = 0;  // that this process has applied
  TopicSettings segment_settings_;
  CompactedPrefix compacted_;
  uint64_t generation_ = 0;
  Producers producers_;
  AbortedIndex aborted_;
  std::deque<Recent> recent_;
  std::vector<Watcher*> watchers_;
  Instant next_barrier_{0};  // of a follower that serves consumers

  // While it leads.
  group::Term ready_in_;      // everything of earlier terms is applied
  uint64_t next_offset_ = 0;  // of the next batch
  uint64_t first_offset_of_term_ = 0;
  Instant ready_since_;
  Producers under_way_;  // of producers with batches that are not applied
  Line line_;            // of the calls that append
};

}  // namespace asterism::log
