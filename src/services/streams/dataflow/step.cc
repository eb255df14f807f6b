#include "services/streams/dataflow/step.h"

#include <algorithm>

#include "engine/base/assert.h"
#include "engine/base/utf8.h"
#include "services/streams/dataflow/graph.h"
#include "services/streams/types/formats.h"
#include "services/streams/types/work_meter.h"

namespace asterism::streams {

namespace {

/// Of an error's message, and of its row's text.
constexpr size_t error_text_bytes_max = 1024;

std::unexpected<SqlError> weight_overflow() {
  return sql_error(sqlstate::program_limit_exceeded, "the number of rows is out of range for bigint");
}

/// As in the details of PostgreSQL's errors: "(1, null, text)".
std::string failing_row_text(const Row& row, std::span<const Type> types) {
  ASSERT(row.size() == types.size());
  std::string text = "(";
  for (size_t column = 0; column < row.size() && text.size() < error_text_bytes_max; ++column) {
    if (column > 0) text += ", ";
    if (is_null(row[column]))
      text += "null";
    else
      append_text(types[column], row[column], text);
  }
  text += ')';
  return std::string(cut_utf8(text, error_text_bytes_max));
}

}  // namespace

SqlResult<int64_t> add_weights(int64_t left, int64_t right) {
  int64_t sum = 0;
  if (__builtin_add_overflow(left, right, &sum) || sum == INT64_MIN) return weight_overflow();
  return sum;
}

SqlResult<int64_t> multiply_weights(int64_t left, int64_t right) {
  int64_t product = 0;
  if (__builtin_mul_overflow(left, right, &product) || product == INT64_MIN) return weight_overflow();
  return product;
}

SqlResult<int64_t> change_count(int64_t count, int64_t weight) {
  TRY(const int64_t sum, add_weights(count, weight));
  if (sum < 0) return sql_error(sqlstate::internal_error, "a row was retracted more often than it was added");
  return sum;
}

std::unexpected<SqlError> corrupt_state() {
  return sql_error(sqlstate::data_corrupted, "the stored state of a query is corrupt");
}

int64_t read_count(ByteReader& in) {
  const uint64_t count = in.varint();
  if (std::in_range<int64_t>(count)) return static_cast<int64_t>(count);
  in.fail();
  return 0;
}

SqlResult<int64_t> decode_count(BytesView value) {
  ByteReader in(value);
  const int64_t count = read_count(in);
  if (in.failed() || !in.at_end()) return corrupt_state();
  return count;
}

SqlResult<Row> decode_stored_row(BytesView bytes, std::span<const Type> types) {
  ByteReader in(bytes);
  TRY(Row row, read_row(in));
  if (!in.at_end() || !is_of_types(row, types)) return corrupt_state();
  return row;
}

SqlError too_many_bytes(uint64_t bytes_max) {
  return sql_error(sqlstate::program_limit_exceeded, "one step of the query holds more than {} bytes", bytes_max)
      .error();
}

SqlStatus StepBudget::work(uint64_t rows) {
  work_ += rows;
  if (work_ <= limits_.work_max) return charge_work(rows * row_work);
  return sql_error(sqlstate::program_limit_exceeded, "one step of the query reads or joins more than {} rows",
                   limits_.work_max);
}

SqlStatus StepBudget::hold(uint64_t bytes) {
  bytes_ += bytes;
  if (bytes_ > limits_.bytes_max) return std::unexpected(too_many_bytes(limits_.bytes_max));
  return charge_work(bytes);
}

OperatorState::OperatorState(OrderedMap& map, StepBudget& budget, Options options)
    : map_(map), budget_(budget), options_(options) {
  ByteWriter(prefix_).varint(options.place);
}

SqlResult<std::optional<Bytes>> OperatorState::get(BytesView key) const {
  TRY_STATUS(charge_work(row_work));
  if (options_.is_empty) return std::nullopt;
  const auto known = std::ranges::lower_bound(read_ahead_, key, {}, &OrderedMap::Change::key);
  if (known != read_ahead_.end() && known->key == key) return known->value;
  TRY(std::optional<Bytes> value, map_.get(key));
  return value;
}

SqlStatus OperatorState::read_ahead(std::vector<Bytes> keys) {
  constexpr size_t value_bytes_kept_max = 1 << 20;
  // A scan may pass as many entries as the seeks that it has saved would have cost. So keys that lie far apart soon get
  // a seek each.
  constexpr size_t entries_for_a_seek = 4, passable_max = 4 * entries_for_a_seek;
  size_t passable = entries_for_a_seek;
  size_t value_bytes = 0;
  std::ranges::sort(keys);
  const Bytes end = keys.back() + '\0';
  read_ahead_.clear();
  auto wanted = keys.begin();
  while (wanted != keys.end() && value_bytes < value_bytes_kept_max) {
    const auto sought = wanted;
    bool goes_on = true;
    TRY_STATUS(map_.scan(Bytes(*sought), end, [&](BytesView key, BytesView value) {
      for (; wanted != keys.end() && *wanted <= key; ++wanted) {
        if (wanted != sought) passable = std::min(passable + entries_for_a_seek, passable_max);
        const bool is_stored = *wanted == key;
        read_ahead_.push_back({.key = std::move(*wanted), .value = std::nullopt});
        if (!is_stored) continue;
        read_ahead_.back().value = value;
        value_bytes += value.size();
      }
      goes_on = passable > 0 && value_bytes < value_bytes_kept_max;
      if (goes_on) --passable;
      return goes_on;
    }));
    // The scan has reached the end.
    for (; goes_on && wanted != keys.end(); ++wanted)
      read_ahead_.push_back({.key = std::move(*wanted), .value = std::nullopt});
  }
  return {};
}

SqlStatus OperatorState::scan(BytesView prefix, const Visit& visit, BytesView from) const {
  if (options_.is_empty) return {};
  const auto visit_entry = [&](BytesView key, BytesView value) -> SqlResult<bool> {
    TRY_STATUS(budget_.work(1));
    return visit(key.substr(prefix.size()), value);
  };
  SqlResult<bool> goes_on = true;
  const Bytes end = after_prefix(prefix);
  const OrderedMap& map = map_with(prefix, end);
  TRY_STATUS(map.scan(Bytes(prefix).append(from), end, [&](BytesView key, BytesView value) {
    goes_on = visit_entry(key, value);
    return goes_on.value_or(false);
  }));
  TRY_STATUS(std::move(goes_on));
  return {};
}

SqlStatus OperatorState::keep_if_few(BytesView first, BytesView last, size_t entries_max) {
  constexpr size_t kept_bytes_max = 1 << 20;
  if (options_.is_empty) return {};
  std::vector<OrderedMap::Change> entries;
  size_t bytes = 0;
  const auto are_few = [&] { return entries.size() <= entries_max && bytes <= kept_bytes_max; };
  const Bytes end = after_prefix(last);
  TRY_STATUS(map_.scan(first, end, [&](BytesView key, BytesView value) {
    entries.push_back({.key = Bytes(key), .value = Bytes(value)});
    bytes += key.size() + value.size();
    return are_few();
  }));
  if (!are_few()) return {};
  kept_.push_back({.from = Bytes(first), .to = end, .entries = {}});
  TRY_STATUS(kept_.back().entries.apply(entries));
  return {};
}

const OrderedMap& OperatorState::map_with(BytesView from, BytesView to) const {
  for (const Kept& kept : kept_)
    if (kept.from <= from && to <= kept.to) return kept.entries;
  return map_;
}

SqlStatus OperatorState::put(Bytes key, std::optional<Bytes> value) {
  if (options_.has_ended) return {};
  const size_t bytes = sizeof(OrderedMap::Change) + key.size() + (value ? value->size() : 0);
  TRY_STATUS(budget_.hold(bytes));
  write_bytes_ += bytes;
  writes_.push_back({.key = std::move(key), .value = std::move(value)});
  return {};
}

SqlResult<int64_t> OperatorState::get_count(BytesView key) const {
  TRY(const std::optional<Bytes> value, get(key));
  if (!value) return 0;
  return decode_count(*value);
}

SqlStatus OperatorState::put_count(Bytes key, int64_t count) {
  ASSERT(count >= 0);
  std::optional<Bytes> value;
  if (count > 0) ByteWriter(value.emplace()).varint(count);
  return put(std::move(key), std::move(value));
}

SqlStatus OperatorState::flush() {
  for (OrderedMap::Change& change : writes_) TRY_STATUS(map_.write(change.key, std::move(change.value)));
  writes_.clear();
  // A query that spills has a state that does so too.
  if (budget_.limits().waves.folder != nullptr) budget_.release(std::exchange(write_bytes_, 0));
  return {};
}

SqlStatus YieldedChanges::add(Change change, StepBudget& budget) {
  if (spilled != nullptr) return spilled->add(change);
  const size_t change_bytes = memory_of(change.row) + sizeof change.weight;
  TRY_STATUS(budget.hold(change_bytes));
  bytes += change_bytes;
  held.push_back(std::move(change));
  const Spill& waves = budget.limits().waves;
  if (bytes <= waves.bytes_max || bytes - waves.bytes_max <= spare_bytes) return {};

  if (keeps_order) {
    TRY(std::unique_ptr<Run> run, Run::create(*waves.folder));
    spilled = std::make_shared<ChangesInFile>(std::move(run));
  } else {
    spilled = std::make_shared<SortedChanges>(waves, std::vector<SortKey>());
  }
  for (const Change& each : std::exchange(held, {})) TRY_STATUS(spilled->add(each));
  budget.release(std::exchange(bytes, 0));
  return {};
}

SqlStatus OperatorOutput::add(Row row, int64_t weight) {
  if (weight == 0) return {};
  return rows_.add({.row = std::move(row), .weight = weight}, budget_);
}

SqlStatus OperatorOutput::add_error(const SqlError& error, const Row& row, std::span<const Type> types,
                                    int64_t weight) {
  if (weight == 0) return {};
  Row described{error.state, std::string(cut_utf8(error.message, error_text_bytes_max)), failing_row_text(row, types)};
  return errors_.add({.row = std::move(described), .weight = weight}, budget_);
}

SqlResult<bool> all_hold(std::span<const Expression> conditions, const Row& row) {
  for (const Expression& condition : conditions) {
    TRY(const bool is_true, holds(condition, row));
    if (!is_true) return false;
  }
  return true;
}

}  // namespace asterism::streams
