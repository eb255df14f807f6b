// One compaction of a partition, on its leader.
#pragma once

#include "engine/runtime/channel.h"
#include "services/log/compaction/key_table.h"
#include "services/log/partitions/partition.h"
#include "services/log/records/batch_packer.h"

namespace asterism::log {

/// Copies the records that stay into new chunks, in steps that follow the order of the files: those that a step has
/// replaced are freed before the next one. Every error leaves the partition as the last step has, but for chunks that
/// the next compaction removes.
class CompactionPass {
 public:
  struct Options {
    TopicSettings settings;
    int64_t now_ms = 0;
    /// The offsets that producers are expected to write during the pass. They count as dirty already.
    uint64_t expected_offsets = 0;
    uint64_t key_table_bytes = 0;
    uint64_t seed = 0;
    Defects defects{};
  };

  /// The partition must be ready to lead. It and the executor must outlive the pass.
  CompactionPass(Partition& partition, Executor& executor, Options options);

  /// The next prefix, to which Partition::switch_prefix() must switch before the next call. None after the last, or if
  /// the settings ask for no compaction now.
  /// Errors: no_space; not_leader, also if the prefix has changed meanwhile; others of reading and writing.
  Task<Result<std::optional<CompactedPrefix>>> step();
  group::Term term() const { return term_; }

 private:
  /// False ends the walk before that record.
  using Visit = std::function<bool(const kafka::RecordBatch&, const kafka::RecordView&)>;

  Task<Status> plan();
  Task<Result<uint64_t>> find_due_end();
  Task<Result<uint64_t>> note_keys(uint64_t limit);
  Task<Status> plan_steps(uint64_t surviving_bytes);
  Task<Status> wait_for_room();
  Task<Result<group::LogIndex>> index_of(uint64_t offset);
  std::vector<CompactedPrefix::Chunk> old_chunks() const;
  std::vector<bool> choose_chunks(group::LogIndex before, bool copies_dirty) const;
  Task<Status> copy_chosen(std::vector<bool> chosen, uint64_t end);
  Task<Status> copy(uint64_t from, uint64_t end);
  void note_progress();
  bool stays(const kafka::RecordView& record);
  Task<Result<uint64_t>> walk(uint64_t from, uint64_t to, Visit visit);
  Task<Result<uint64_t>> walk_batch(BytesView batch, uint64_t from, uint64_t to, const Visit& visit);
  Task<Status> store_chunk();
  Task<void> append_chunk(Bytes batches, size_t position, Semaphore::Permit);
  Status check_unchanged() const;

  Partition& partition_;
  group::KeptLog& log_;
  Executor& executor_;
  const Options options_;
  const group::Term term_;
  const uint64_t old_generation_;
  uint64_t generation_;
  const uint64_t dirty_start_, keys_start_, expired_tombstones_end_;
  uint64_t keys_end_ = 0;
  const uint64_t chunk_bytes_;
  std::optional<KeyTable> keys_;
  std::optional<kafka::BatchPacker> packer_;
  bool is_due_ = false;
  std::vector<uint64_t> step_ends_;  // of the dirty records of the steps to come, the next one last
  uint64_t step_chunk_bytes_ = 0;    // of the old chunks of a step
  uint64_t step_room_bytes_ = 0;
  std::vector<CompactedPrefix::Tombstones> kept_tombstones_;
  CompactedPrefix made_;
  uint64_t read_bytes_ = 0;
  Bytes last_marker_;  // that the walk has passed
  uint64_t last_marker_end_ = 0;
  bool has_stopped_ = false;  // the walk
  bool has_new_tombstones_ = false;
  Instant turn_began_;
  Status stored_;  // the chunks so far
  Semaphore chunks_in_flight_{4};
  TaskGroup storing_;  // replicates chunks while the next ones are packed
};

}  // namespace asterism::log
