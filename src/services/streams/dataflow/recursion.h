// Computes the rows of a WITH RECURSIVE query. One thread at a time may use a run.
#pragma once

#include "services/streams/dataflow/change_store.h"

namespace asterism::streams {

inline constexpr uint64_t recursion_rows_max = 10'000'000;

/// A round is one step of the plan, so joins keep their other sides from round to round. After an error the run can
/// only be destroyed. Errors: those of run_step() and of the rows; program_limit_exceeded.
class RecursionRun {
 public:
  explicit RecursionRun(std::shared_ptr<const Recursion> recursion);

  /// Takes a page of an input other than the recursion's own.
  SqlStatus add(size_t input, std::span<const Change> page, bool is_last);
  /// Returns the next rows, round by round, and none at the end. Call it after add() has had each input's last page.
  SqlResult<Changes> take();
  uint64_t memory_bytes() const;

 private:
  SqlStatus step();
  SqlResult<Changes> take_found();

  const std::shared_ptr<const Recursion> recursion_;
  Plan plan_;
  std::vector<StepInput> inputs_;
  std::optional<size_t> own_input_;  // the recursive input; none if the optimizer has found that no row of it matters
  bool is_first_ = true;
  SpillingMap state_{{}, Fold::newest};
  SpillingMap seen_{{}, Fold::newest};  // for a distinct recursion: the rows so far, by append_key() of each column
  /// The rows of the round that is being taken, those of the next round, and the errors that no step has retracted.
  std::unique_ptr<SortedChanges> round_, found_, errors_;
  ChangeStore::Position position_{.has_ended = true};  // in round_
  uint64_t rows_ = 0;
};

}  // namespace asterism::streams
