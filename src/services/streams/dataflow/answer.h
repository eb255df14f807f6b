// The rows of a plain SELECT: its plan, run once over pages of its inputs. Pure; one thread at a time may use it.
#pragma once

#include <deque>

#include "services/streams/dataflow/dataflow.h"

namespace asterism::streams {

/// After an error, every call returns that error and take() yields nothing.
class Answer {
 public:
  struct Options {
    std::vector<SortKey> order{};
    size_t visible_columns = 0;  // the first ones of the plan's rows
    /// Of the state, the rows that were not taken yet, and those of the running step. Beyond it: out_of_memory.
    uint64_t bytes_max = 256 << 20;
    /// No page retracts a row, whatever Input::only_appends says. It saves much state.
    bool inputs_only_append = false;
    /// For each page. Beyond it: program_limit_exceeded.
    uint64_t work_max = StepLimits().work_max;
  };

  Answer(Plan plan, Options options);

  /// Takes a page of Plan::inputs[input]. Inputs may take turns, but a join keeps nothing of a side that comes after
  /// the other's last page, so small inputs are best given first.
  SqlStatus add(size_t input, std::span<const Change> page, bool is_last);
  /// Ends all inputs. Errors: also that of an error row which was not retracted.
  SqlStatus finish();

  /// Removes and returns the next rows. Before finish() there are some only if is_streaming(). After it, none means
  /// that all were taken.
  std::vector<Row> take(size_t rows_max);

  /// Whether rows can be taken as pages come: the plan only appends, and there is no order. Rows then keep their
  /// input's order, except that joins yield them key by key.
  bool is_streaming() const { return only_appends_ && options_.order.empty(); }
  /// Whether a LIMIT without ORDER BY at the plan's root is satisfied. The caller may stop reading and call finish().
  bool is_complete() const { return rows_wanted_ == 0; }

 private:
  /// Keeps count of its memory.
  class State final : public OrderedMap {
   public:
    Result<std::optional<Bytes>> get(BytesView key) const override { return map_.get(key); }
    Status scan(BytesView from, BytesView to, const Visit& visit) const override { return map_.scan(from, to, visit); }
    Status apply(std::span<const Change> changes) override;
    uint64_t bytes() const { return bytes_; }

   private:
    InMemoryMap map_;
    uint64_t bytes_ = 0;
  };

  struct Copies {
    int64_t count = 0;
    size_t order_bytes = 0;  // where the row begins in its key
  };
  /// By the order's keys, followed by append_row().
  using SortedRows = std::map<Bytes, Copies>;

  void take_over_limit();
  SqlStatus step();
  void queue(Change change);
  SqlStatus sort_in(const Change& change, std::span<const SortKey> order, SortedRows& rows);
  static SqlStatus check_counts(const SortedRows& rows);
  SqlError out_of_memory() const;
  void queue_next_sorted();

  Plan plan_;
  Options options_;
  bool only_appends_ = false;
  std::vector<StepInput> inputs_;
  State state_;
  bool is_first_ = true, is_finished_ = false;
  SqlStatus status_;

  // What remains of the root's OFFSET and LIMIT, if they are applied here.
  uint64_t rows_to_skip_ = 0;
  std::optional<uint64_t> rows_wanted_;

  std::deque<Change> queued_;  // their visible columns
  SortedRows sorted_, errors_;
  uint64_t result_bytes_ = 0;  // of those three
};

}  // namespace asterism::streams
