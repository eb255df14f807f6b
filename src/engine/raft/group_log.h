// The stored log of one group as its host keeps it: in memory, and in the write-ahead log it shares with all groups.
#pragma once

#include <deque>

#include "engine/group/kept_log.h"
#include "engine/raft/config.h"
#include "engine/raft/output.h"
#include "engine/storage/record.h"

namespace asterism::raft {

using group::KeptLog;

/// Kinds of records in the write-ahead log whose owner is a group.
enum class GroupRecord : uint8_t {
  write = 1,       // hard state and entries: one Write, or a part of one
  base = 2,        // everything the group has: earlier records are not needed any more
  base_piece = 3,  // of a base that is cut into records: varint offset, varint bytes of the whole, bytes
};

/// Hard state, newest snapshot and the entries after it. The host bounds its size by taking snapshots. Where the group
/// keeps its log, those before it are there too.
///
/// A record may leave out the payloads of entries that are durable in the kept log, and refer to them there.
class GroupLog final : public LogView {
 public:
  GroupLog() = default;
  /// A group that was never here before.
  explicit GroupLog(Configuration first) : configurations_(LogIndex{0}, std::move(first)) {}

  LogIndex first_index() const override { return kept_ ? kept_->first_index() : snapshot_meta_.index + 1; }
  LogIndex last_index() const override { return snapshot_meta_.index + entries_.size(); }
  std::optional<Term> term(LogIndex index) const override;
  LogIndex term_start(LogIndex index) const override;
  std::vector<Entry> entries(LogIndex first, LogIndex last, uint64_t max_bytes) const override;
  std::optional<SnapshotMeta> snapshot() const override;

  /// Before the first base of a group that this node has lost: a crash behind that record must not make it a voter.
  void begin_recovering() { hard_state_.recovering = true; }
  /// Likewise, where the entries up to here are committed, applied and in the kept log.
  void begin_after(LogIndex index, Term term, Payload snapshot);

  /// Must outlive it.
  void keep(KeptLog& kept) { kept_ = &kept; }

  const HardState& hard_state() const { return hard_state_; }
  const SnapshotMeta& snapshot_meta() const { return snapshot_meta_; }
  const Payload& snapshot_data() const { return snapshot_data_; }
  const ConfigurationHistory& configurations() const { return configurations_; }
  /// Bytes of the entries that a snapshot would make superfluous.
  uint64_t entry_bytes() const { return entry_bytes_; }

  /// Records refer to the entries up to here, so the kept log must hold them. After a replay their payloads are
  /// missing.
  LogIndex referenced() const { return std::max(referenced_, snapshot_meta_.index); }
  /// Records that are encoded from now on refer to all entries so far, and may be written once these are synced.
  void refer_to_all() { referenced_ = last_index(); }
  /// Completes a replay with the entries behind the snapshot up to referenced(). Errors: corrupt where they are others.
  Status take_payloads(std::vector<Entry> stored);

  /// Takes over what a Write says; `data` belongs to its snapshot. Errors: corrupt.
  Status apply(const Write& write, Payload data);
  /// Puts a snapshot of the state machine in the place of the entries up to meta.index.
  void compact(SnapshotMeta meta, Payload data);

  static constexpr size_t record_bytes_wanted = 8 << 20;
  /// Payloads of records, which only together are what was asked for.
  struct Records {
    GroupRecord kind;
    std::vector<Bytes> payloads;
  };
  /// Cut between entries, so a record with a single entry may exceed `record_bytes`.
  static Records encode_write(const Write& write, size_t record_bytes = record_bytes_wanted, LogIndex referenced = {});
  Records encode_base(size_t record_bytes = record_bytes_wanted) const;
  /// Replays one record, in order. Those before the first base that is left say nothing. Errors: corrupt.
  Status replay(GroupRecord kind, BytesView payload);
  /// Whether a base was replayed. Without one the group's records are incomplete.
  bool whole() const { return whole_; }

 private:
  Status add(const std::vector<Entry>& entries);
  Status replay_piece(BytesView payload);

  KeptLog* kept_ = nullptr;
  HardState hard_state_;
  SnapshotMeta snapshot_meta_;
  Payload snapshot_data_;
  ConfigurationHistory configurations_;
  std::deque<Entry> entries_;
  uint64_t entry_bytes_ = 0;
  LogIndex referenced_;
  bool whole_ = false;
  Bytes pieces_;  // of a base that is being replayed
};

}  // namespace asterism::raft
