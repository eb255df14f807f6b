#include "services/streams/dataflow/answer.h"

#include <algorithm>

#include "engine/base/assert.h"
#include "services/streams/dataflow/step.h"
#include "services/streams/types/work_meter.h"

namespace asterism::streams {

namespace {

/// What a node of a std::map with two strings takes beside their bytes.
constexpr size_t map_node_bytes = 112;

Row row_in_key(BytesView key, size_t order_bytes) {
  ByteReader in(key.substr(order_bytes));
  Result<Row> row = read_row(in);
  ASSERT(row.has_value());
  return std::move(*row);
}

SqlError error_of_row(const Row& row) { return {std::get<std::string>(row[0]), std::get<std::string>(row[1])}; }

}  // namespace

Status Answer::State::apply(std::span<const Change> changes) {
  for (const Change& change : changes) {
    if (!count_work(row_work)) return fail(ErrorCode::closed, "the computation was stopped");
    TRY(const std::optional<Bytes> old, map_.get(change.key));
    if (old) bytes_ -= map_node_bytes + change.key.size() + old->size();
    if (change.value) bytes_ += map_node_bytes + change.key.size() + change.value->size();
    TRY_STATUS(map_.apply(std::span(&change, 1)));
  }
  return {};
}

Answer::Answer(Plan plan, Options options)
    : plan_(std::move(plan)), options_(std::move(options)), inputs_(plan_.inputs.size()) {
  const size_t width = plan_.operators.back().types.size();
  ASSERT(options_.visible_columns <= width);
  for (const SortKey& key : options_.order) ASSERT(key.column < width);
  if (options_.inputs_only_append)
    for (Input& input : plan_.inputs) input.only_appends = true;
  take_over_limit();
  only_appends_ = only_appends(plan_);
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

SqlStatus Answer::finish() {
  for (StepInput& input : inputs_) input.has_ended = true;
  // A later step without changes would yield nothing.
  if (status_ && is_first_ && !is_complete()) status_ = step();
  is_finished_ = true;
  // Both may be large, and the thread that takes the rows should not have to free them.
  state_ = State();
  plan_ = Plan();
  if (status_) status_ = check_counts(sorted_);
  if (status_) status_ = check_counts(errors_);
  if (!status_ || errors_.empty()) return status_;
  const auto& [key, copies] = *errors_.begin();
  status_ = std::unexpected(error_of_row(row_in_key(key, copies.order_bytes)));
  return status_;
}

SqlStatus Answer::step() {
  const StepLimits limits{.bytes_max = options_.bytes_max - state_.bytes() - result_bytes_,
                          .work_max = options_.work_max};
  SqlResult<StepOutput> output = run_step(plan_, inputs_, std::exchange(is_first_, false), state_, limits);
  if (!output) {
    const bool lacks_memory = output.error() == too_many_bytes(limits.bytes_max);
    return std::unexpected(lacks_memory ? out_of_memory() : output.error());
  }
  for (const Change& error : output->errors) {
    // The error is never retracted.
    if (only_appends_) return std::unexpected(error_of_row(error.row));
    TRY_STATUS(sort_in(error, {}, errors_));
  }
  for (Change& change : output->rows) {
    if (is_streaming())
      queue(std::move(change));
    else
      TRY_STATUS(sort_in(change, options_.order, sorted_));
  }
  if (state_.bytes() + result_bytes_ > options_.bytes_max) return std::unexpected(out_of_memory());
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
  result_bytes_ += memory_of(change.row);
  queued_.push_back(std::move(change));
}

SqlStatus Answer::sort_in(const Change& change, std::span<const SortKey> order, SortedRows& rows) {
  Bytes key;
  for (const SortKey& sort_key : order) append_key(change.row[sort_key.column], key, sort_key.direction);
  const size_t order_bytes = key.size();
  append_row(change.row, key);
  const size_t bytes = map_node_bytes + key.size();
  TRY_STATUS(charge_work(bytes));
  const auto [found, is_new] = rows.try_emplace(std::move(key), Copies{.order_bytes = order_bytes});
  if (is_new) result_bytes_ += bytes;
  TRY(found->second.count, add_weights(found->second.count, change.weight));
  if (found->second.count != 0) return {};
  rows.erase(found);
  result_bytes_ -= bytes;
  return {};
}

SqlStatus Answer::check_counts(const SortedRows& rows) {
  for (const auto& [key, copies] : rows) TRY_STATUS(change_count(copies.count, 0));
  return {};
}

SqlError Answer::out_of_memory() const {
  SqlError error(sqlstate::out_of_memory, fmt::format("the query needs more than {} bytes", options_.bytes_max));
  error.hint = "Create a materialized view for it: the state of a view may be larger than memory.";
  return error;
}

void Answer::queue_next_sorted() {
  const auto next = sorted_.extract(sorted_.begin());
  result_bytes_ -= map_node_bytes + next.key().size();
  queue({.row = row_in_key(next.key(), next.mapped().order_bytes), .weight = next.mapped().count});
}

std::vector<Row> Answer::take(size_t rows_max) {
  std::vector<Row> rows;
  while (status_ && rows.size() < rows_max) {
    if (queued_.empty() && is_finished_ && !sorted_.empty()) queue_next_sorted();
    if (queued_.empty()) break;
    Change& next = queued_.front();
    --next.weight;
    if (next.weight > 0) {
      rows.push_back(next.row);
      continue;
    }
    result_bytes_ -= memory_of(next.row);
    rows.push_back(std::move(next.row));
    queued_.pop_front();
  }
  return rows;
}

}  // namespace asterism::streams
