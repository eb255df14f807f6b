// The rows of a plain SELECT: its plan, run once over pages of its inputs. One thread at a time may use it.
#pragma once

#include <deque>
#include <list>

#include "services/streams/dataflow/change_store.h"
#include "services/streams/dataflow/dataflow.h"

namespace asterism::streams {

/// After an error, every call returns that error and take() yields nothing.
class Answer {
 public:
  struct Options {
    std::vector<SortKey> order{};
    size_t visible_columns = 0;  // the first ones of the plan's rows
    /// Of the state, the rows that were not taken yet, and those of the running step. Beyond it they go to files in
    /// `scratch`, which must outlive the answer. Without that: out_of_memory.
    uint64_t bytes_max = 256 << 20;
    ScratchFolder* scratch = nullptr;
    /// No page retracts a row, whatever Input::only_appends says. It saves much state.
    bool inputs_only_append = false;
    /// For each page. Beyond it: program_limit_exceeded.
    uint64_t work_max = StepLimits().work_max;
    /// With `scratch`: see StepLimits.
    size_t tagged_changes_min = 128;
    Observer observer{};
  };

  Answer(Plan plan, Options options);

  /// Takes a page of Plan::inputs[input]. Inputs may take turns, but a join keeps nothing of a side that comes after
  /// the other's last page, so small inputs are best given first.
  SqlStatus add(size_t input, std::span<const Change> page, bool is_last);
  /// For the map at that place, before it gets its first row.
  void add_conditions(uint32_t map, std::span<const Expression> conditions);
  /// Ends all inputs. Errors: also that of an error row which was not retracted.
  SqlStatus finish();

  /// Removes and returns the next rows. Before finish() there are some only if is_streaming(). After it, none means
  /// that all were taken, or that status() has an error.
  std::vector<Row> take(size_t rows_max);
  const SqlStatus& status() const { return status_; }
  /// Whether take() may have to wait for the disk.
  bool reads_files() const { return !unread_.empty() || (is_finished_ && sorted_.has_files()); }

  /// Whether rows can be taken as pages come: the plan only appends, and there is no order. Rows then keep their
  /// input's order, except that joins yield them key by key.
  bool is_streaming() const { return only_appends_ && options_.order.empty(); }
  /// Whether a LIMIT without ORDER BY at the plan's root is satisfied. The caller may stop reading and call finish().
  bool is_complete() const { return rows_wanted_ == 0; }

 private:
  /// What a step has yielded for a streaming answer.
  struct Unread {
    Changes rows;
    std::shared_ptr<ChangeStore> spilled;
  };

  Spill part_of_memory(uint64_t sixteenths) const;
  uint64_t memory_bytes() const;
  void take_over_limit();
  SqlStatus step();
  StepLimits step_limits() const;
  SqlStatus take_errors(const StepOutput& output);
  SqlStatus take_rows(StepOutput output);
  void queue(Change change);
  SqlStatus queue_more();
  SqlStatus queue_from(ChangeStore& store);
  SqlError out_of_memory() const;

  Plan plan_;
  Options options_;
  bool only_appends_ = false;
  std::vector<StepInput> inputs_;
  SpillingMap state_;
  bool is_first_ = true, is_finished_ = false;
  SqlStatus status_;

  // What remains of the root's OFFSET and LIMIT, if they are applied here.
  uint64_t rows_to_skip_ = 0;
  std::optional<uint64_t> rows_wanted_;

  std::deque<Change> queued_;  // their visible columns
  uint64_t queued_bytes_ = 0;
  std::list<Unread> unread_;  // from the first step that has spilled on
  SortedChanges sorted_, errors_;
  ChangeStore::Position position_;  // in the first of unread_, or in sorted_
};

}  // namespace asterism::streams
