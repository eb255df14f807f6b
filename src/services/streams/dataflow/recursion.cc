#include "services/streams/dataflow/recursion.h"

namespace asterism::streams {

static std::unique_ptr<SortedChanges> changes_in_memory() {
  return std::make_unique<SortedChanges>(Spill(), std::vector<SortKey>());
}

RecursionRun::RecursionRun(std::shared_ptr<const Recursion> recursion)
    : recursion_(std::move(recursion)),
      plan_(recursion_->plan),
      inputs_(plan_.inputs.size()),
      round_(changes_in_memory()),
      found_(changes_in_memory()),
      errors_(changes_in_memory()) {
  for (size_t place = 0; Input & input : plan_.inputs) {
    input.only_appends = true;
    if (input.is_of_own_recursion()) own_input_ = place;
    ++place;
  }
}

uint64_t RecursionRun::memory_bytes() const {
  return state_.memory_bytes() + seen_.memory_bytes() + round_->memory_bytes() + found_->memory_bytes() +
         errors_->memory_bytes();
}

SqlStatus RecursionRun::add(size_t input, std::span<const Change> page, bool is_last) {
  inputs_[input] = {.changes = page, .has_ended = is_last};
  TRY_STATUS(step());
  inputs_[input].changes = {};
  return {};
}

SqlStatus RecursionRun::step() {
  TRY(const StepOutput output, run_step(plan_, inputs_, std::exchange(is_first_, false), state_));
  for (const Change& change : output.rows) TRY_STATUS(found_->add(change));
  for (const Change& change : output.errors) TRY_STATUS(errors_->add(change));
  return {};
}

SqlResult<Changes> RecursionRun::take() {
  constexpr uint64_t taken_bytes_wanted = 64 << 10, grown_bytes_max = 1 << 20;
  if (is_first_) TRY_STATUS(step());
  Changes taken;
  const uint64_t memory_max = memory_bytes() + grown_bytes_max;
  for (uint64_t bytes = 0; taken.empty() || (bytes < taken_bytes_wanted && memory_bytes() < memory_max);) {
    // The rows before an error may be all that a LIMIT wants.
    if (const SqlStatus checked = check_errors(*errors_); !checked) {
      if (taken.empty()) return std::unexpected(checked.error());
      break;
    }
    if (position_.has_ended) {
      if (found_->memory_bytes() == 0) break;
      round_ = std::exchange(found_, changes_in_memory());
      position_ = {};
    }
    TRY(Changes rows, take_found());
    if (own_input_ && !rows.empty()) TRY_STATUS(add(*own_input_, rows, false));
    for (Change& change : rows) {
      bytes += memory_of(change.row);
      taken.push_back(std::move(change));
    }
  }
  return taken;
}

/// Some rows of the round, without those that are dropped.
SqlResult<Changes> RecursionRun::take_found() {
  constexpr uint64_t step_bytes = 64 << 10;
  TRY(Changes rows, round_->read(position_, step_bytes));
  for (Change& change : rows) {
    // A subquery is computed once for outer values that are equal, in their least spelling.
    if (change.weight < 0)
      return sql_error(sqlstate::feature_not_supported,
                       "a subquery in a recursion gets equal values that print differently");
    if (recursion_->is_distinct) {
      Bytes key;
      for (const Value& value : change.row) append_key(value, key);
      TRY(const std::optional<Bytes> known, seen_.get(key));
      change.weight = known ? 0 : 1;
      if (!known) TRY_STATUS(seen_.put(std::move(key), "1"));
    }
    rows_ += static_cast<uint64_t>(change.weight);
    if (rows_ > recursion_rows_max)
      return sql_error(sqlstate::program_limit_exceeded, "a recursion yields at most {} rows", recursion_rows_max);
  }
  std::erase_if(rows, [](const Change& change) { return change.weight == 0; });
  return rows;
}

}  // namespace asterism::streams
