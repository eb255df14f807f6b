// The state of a flow's inputs as readers of one database's log. Pure.
//
// A reader of rows begins *detached*. Once the log has reached a mark set after its table was opened, the reader takes
// changes, and all rows are compared with its mirror. It is exact once the log has reached a mark after the last page.
#pragma once

#include "services/streams/flow/step_logs.h"
#include "services/streams/leader/follower.h"

namespace asterism::streams {

/// Marks are numbered in the order in which they are set.
struct LogMarks {
  uint64_t wanted = 0, set = 0, reached = 0;
  /// Requests a mark, and returns its number. That mark is set after this call.
  uint64_t want() { return wanted = set + 1; }
};

struct LogReader : FollowedInput {
  /// The facts about the database's logs against which a reader's stored position is validated.
  struct History {
    struct Shard {
      std::string origin;
      uint64_t oldest = 0;
    };
    std::vector<Shard> shards;
    uint32_t shunned_nodes = 0;
  };
  enum class Scan : uint8_t { none, due, running };

  /// The reader resumes from the input's stored progress.
  LogReader(FollowedInput input, LogMarks& marks);

  bool reads_changes() const { return source->reads_changes(); }
  bool takes_changes() const { return of.fault.empty() && log.position() != 0; }
  /// Whether a step must store the reader's state, even if the log has no new changes.
  bool has_unstored_state() const;
  /// Returns the reader's state for a LogBatch, and remembers that state as stored.
  LogBatch::Reader store(std::optional<size_t> table);

  /// Drops the reader's position, and schedules a comparison of its mirror. The reader takes no changes until then.
  void detach(LogMarks& marks);
  /// Call this when the reader's table was opened, or has a fault.
  void note_table(const History& history, std::string_view version, LogMarks& marks);
  /// Call this with LoggedTable::partitions() when the table was opened.
  void note_partitions(const std::vector<uint64_t>& partitions, LogMarks& marks);
  /// Call this with LoggedTable::placement() when the table was opened.
  void note_placement(std::string placement);
  /// Records a possible gap, because the log has left out a change.
  void note_doubt(const ChangeLog::Doubt& doubt);
  /// Records that the reader gets rows that were read at another moment than its log position.
  void note_read(LogMarks& marks);
  /// Begins the next shard, which a split has added. The reader must have all previous commits of the earlier shards.
  void begin_shard(const History& history);
  /// Advances the reader to `positions`, between transactions. `marked_us`: when the latest reached mark was set.
  void note_position(const History& history, const LogPositions& positions, const LogMarks& marks, int64_t marked_us);
  /// Begins a pass to catch up, if one is wanted. The pass's beginning must be stored before the next mark is set.
  void begin_pass(LogMarks& marks);

  proto::LogProgress log;
  Scan scan = Scan::none;
  uint64_t passes_wanted = 0, passes_begun = 0, passes_ended = 0;
  uint64_t awaited_mark = 0;  // the mark at which the reader begins to take changes, or else becomes exact
  uint64_t pass_mark = 0;
  uint64_t partitions_mark = 0;  // no change after this mark has a former name of the table or a partition
  bool has_taken = false;        // the reader has been among the readers of an opened table

 private:
  void note_possible_gap(std::string_view reason);
  void begin_at_oldest(const History& history, size_t shard);

  std::optional<LogBatch::Reader> stored_;
};

}  // namespace asterism::streams
