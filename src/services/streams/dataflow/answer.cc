#include "services/streams/dataflow/answer.h"

#include <algorithm>

#include "engine/base/assert.h"
#include "services/streams/dataflow/step.h"
#include "services/streams/dataflow/timed.h"

namespace asterism::streams {

namespace {

/// Sixteenths of Options::bytes_max. Two operators hold a wave at a time.
constexpr uint64_t state_part = 8, sorted_part = 4, wave_part = 2, errors_part = 1;
/// StepLimits::spare_bytes, as a multiple of the memory of the page.
constexpr uint64_t spare_pages = 4;
/// Sorted and spilled rows are decoded so many at a time, by memory_of().
constexpr uint64_t decoded_bytes = 64 << 10;

SqlStatus add_all(const Changes& changes, ChangeStore* spilled, ChangeStore& to) {
  for (const Change& change : changes) TRY_STATUS(to.add(change));
  for (ChangeStore::Position position; spilled != nullptr && !position.has_ended;) {
    TRY(const Changes some, spilled->read(position, decoded_bytes));
    for (const Change& change : some) TRY_STATUS(to.add(change));
  }
  return {};
}

}  // namespace

Answer::Answer(Plan plan, Options options)
    : plan_(std::move(plan)),
      options_(std::move(options)),
      inputs_(plan_.inputs.size()),
      state_(part_of_memory(state_part), Fold::newest),
      sorted_(part_of_memory(sorted_part), options_.order),
      errors_(part_of_memory(errors_part), {}) {
  const size_t width = plan_.operators.back().types.size();
  ASSERT(options_.visible_columns <= width);
  for (const SortKey& key : options_.order) ASSERT(key.column < width);
  if (options_.inputs_only_append)
    for (Input& input : plan_.inputs) input.only_appends = true;
  take_over_limit();
  only_appends_ = only_appends(plan_);
}

Spill Answer::part_of_memory(uint64_t sixteenths) const {
  if (options_.scratch == nullptr) return {};
  return {.folder = options_.scratch, .bytes_max = options_.bytes_max * sixteenths / 16};
}

uint64_t Answer::memory_bytes() const {
  return state_.memory_bytes() + queued_bytes_ + sorted_.memory_bytes() + errors_.memory_bytes();
}

/// Any rows satisfy a LIMIT without ORDER BY, so the first ones are taken. Top would read all to find the least.
void Answer::take_over_limit() {
  const auto* root = std::get_if<op::Top>(&plan_.operators.back().does);
  if (root == nullptr || !root->partition.empty() || root->is_numbered) return;
  if (!root->order.empty() || !options_.order.empty()) return;
  const op::Top top = *root;
  plan_.operators.back().does = op::Union{.from = {top.from}};
  // The first rows might be retracted.
  if (!only_appends(plan_)) {
    plan_.operators.back().does = top;
    return;
  }
  rows_to_skip_ = top.offset;
  rows_wanted_ = top.limit;
}

SqlStatus Answer::add(size_t input, std::span<const Change> page, bool is_last) {
  if (!status_ || is_complete()) return status_;
  ASSERT(input < inputs_.size() && !inputs_[input].has_ended);
  inputs_[input] = {.changes = page, .has_ended = is_last};
  status_ = step();
  inputs_[input].changes = {};
  return status_;
}

void Answer::add_conditions(uint32_t map, std::span<const Expression> conditions) {
  std::ranges::copy(conditions, std::back_inserter(std::get<op::Map>(plan_.operators[map].does).conditions));
}

SqlStatus Answer::finish() {
  const bool have_all_ended = std::ranges::all_of(inputs_, &StepInput::has_ended);
  for (StepInput& input : inputs_) input.has_ended = true;
  // Any other step without changes would yield nothing.
  if (status_ && (is_first_ || !have_all_ended || has_timed(plan_)) && !is_complete()) status_ = step();
  is_finished_ = true;
  // Both may be large, and the thread that takes the rows should not have to free them.
  state_ = SpillingMap({}, Fold::newest);
  plan_ = Plan();
  if (status_) status_ = check_errors(errors_);
  return status_;
}

StepLimits Answer::step_limits() const {
  if (options_.scratch == nullptr)
    return {.bytes_max = options_.bytes_max - memory_bytes(), .work_max = options_.work_max, .yields_at_end = true};
  StepLimits limits{.work_max = options_.work_max,
                    .waves = part_of_memory(wave_part),
                    .tagged_changes_min = options_.tagged_changes_min,
                    .yields_at_end = true};
  // An aggregate, an UPDATE or a DELETE yields each row of the page twice. A DELETE must work on a full disk.
  for (const StepInput& input : inputs_)
    for (const Change& change : input.changes) limits.spare_bytes += spare_pages * memory_of(change.row);
  return limits;
}

SqlStatus Answer::step() {
  const StepLimits limits = step_limits();
  const bool may_spill = options_.scratch != nullptr;
  SqlResult<StepOutput> output =
      run_step(plan_, inputs_, std::exchange(is_first_, false), state_, limits, nullptr, options_.observer);
  if (!output) {
    const bool lacks_memory = !may_spill && output.error() == too_many_bytes(limits.bytes_max);
    return std::unexpected(lacks_memory ? out_of_memory() : output.error());
  }
  TRY_STATUS(take_errors(*output));
  TRY_STATUS(take_rows(std::move(*output)));
  if (!may_spill && memory_bytes() > options_.bytes_max) return std::unexpected(out_of_memory());
  return {};
}

SqlStatus Answer::take_errors(const StepOutput& output) {
  if (!only_appends_) return add_all(output.errors, output.spilled_errors.get(), errors_);
  // No error is ever retracted.
  if (output.spilled_errors != nullptr) return check_errors(*output.spilled_errors);
  if (output.errors.empty()) return {};
  return std::unexpected(error_of_row(output.errors[0].row));
}

SqlStatus Answer::take_rows(StepOutput output) {
  if (!is_streaming()) return add_all(output.rows, output.spilled_rows.get(), sorted_);
  if (output.spilled_rows != nullptr || !unread_.empty())
    unread_.push_back({.rows = std::move(output.rows), .spilled = std::move(output.spilled_rows)});
  else
    for (Change& change : output.rows) queue(std::move(change));
  return {};
}

void Answer::queue(Change change) {
  ASSERT(change.weight > 0);
  uint64_t copies = change.weight;
  const uint64_t skipped = std::min(copies, rows_to_skip_);
  rows_to_skip_ -= skipped;
  copies -= skipped;
  if (rows_wanted_) {
    copies = std::min(copies, *rows_wanted_);
    *rows_wanted_ -= copies;
  }
  if (copies == 0) return;
  change.weight = static_cast<int64_t>(copies);
  change.row.resize(options_.visible_columns);
  queued_bytes_ += memory_of(change.row);
  queued_.push_back(std::move(change));
}

SqlStatus Answer::queue_from(ChangeStore& store) {
  TRY(Changes changes, store.read(position_, decoded_bytes));
  for (Change& change : changes) {
    TRY_STATUS(change_count(change.weight, 0));
    queue(std::move(change));
  }
  return {};
}

/// Afterwards queued_ is empty only if no row can be taken now.
SqlStatus Answer::queue_more() {
  while (queued_.empty() && !unread_.empty()) {
    Unread& first = unread_.front();
    for (Change& change : first.rows) queue(std::move(change));
    if (first.spilled != nullptr) TRY_STATUS(queue_from(*first.spilled));
    if (first.spilled != nullptr && !position_.has_ended && !is_complete()) continue;
    unread_.pop_front();
    position_ = {};
  }
  while (queued_.empty() && is_finished_ && !is_streaming() && !position_.has_ended) TRY_STATUS(queue_from(sorted_));
  return {};
}

SqlError Answer::out_of_memory() const {
  SqlError error(sqlstate::out_of_memory, fmt::format("the query needs more than {} bytes", options_.bytes_max));
  error.hint = "Create a materialized view for it: the state of a view may be larger than memory.";
  return error;
}

std::vector<Row> Answer::take(size_t rows_max) {
  std::vector<Row> rows;
  while (status_ && rows.size() < rows_max) {
    if (queued_.empty()) status_ = queue_more();
    if (!status_ || queued_.empty()) break;
    Change& next = queued_.front();
    --next.weight;
    if (next.weight > 0) {
      rows.push_back(next.row);
      continue;
    }
    queued_bytes_ -= memory_of(next.row);
    rows.push_back(std::move(next.row));
    queued_.pop_front();
  }
  return rows;
}

}  // namespace asterism::streams
