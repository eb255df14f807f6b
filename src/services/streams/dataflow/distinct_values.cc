#include "services/streams/dataflow/distinct_values.h"

#include "services/streams/dataflow/graph.h"
#include "services/streams/types/work_meter.h"

namespace asterism::streams {

DistinctValues::DistinctValues(op::Aggregate::Call::Kind kind, Type type, const Least::Place& place)
    : kind_(kind), type_(type), place_(place) {}

SqlResult<WeightedValues> DistinctValues::changes_for(const WeightedValues& arguments) {
  std::map<Bytes, WeightedValues> by_entry;
  for (const WeightedValue& argument : arguments) {
    Bytes entry(place_.prefix);
    append_key(*argument.value, entry);
    TRY_STATUS(charge_work(row_work + entry.size()));
    by_entry[std::move(entry)].push_back(argument);
  }
  const bool keeps_spellings = has_spellings(type_) && kind_ != op::Aggregate::Call::Kind::count;
  for (const auto& [entry, equal] : by_entry)
    TRY_STATUS(keeps_spellings ? change_spellings(entry, equal) : change_copies(entry, equal));
  return std::move(changes_);
}

SqlStatus DistinctValues::change_copies(const Bytes& entry, const WeightedValues& equal) {
  int64_t added = 0;
  for (const WeightedValue& argument : equal) {
    TRY(added, add_weights(added, argument.weight));
  }
  if (added == 0) return {};
  TRY(const int64_t before, place_.state.get_count(entry));
  TRY(int64_t after, change_count(before, added));
  // Copies that are never retracted need no count, which saves the write.
  if (place_.only_appends) after = 1;
  if (after == before) return {};
  if (before == 0 || after == 0) changes_.push_back({.value = equal.front().value, .weight = after > 0 ? 1 : -1});
  return place_.state.put_count(entry, after);
}

SqlStatus DistinctValues::change_spellings(const Bytes& entry, const WeightedValues& equal) {
  TRY(const std::optional<Bytes> stored, place_.state.get(entry));
  Least before;
  if (stored) {
    ByteReader in(*stored);
    before.read(in);
    if (in.failed() || !in.at_end()) return corrupt_state();
  }
  std::vector<EncodedChange> spellings;
  for (const WeightedValue& argument : equal) {
    spellings.push_back({.bytes = {}, .weight = argument.weight});
    append_row({*argument.value}, spellings.back().bytes);
  }
  Least after = before;
  const Least::Place others{.state = place_.state, .prefix = entry, .only_appends = place_.only_appends};
  TRY_STATUS(after.apply(std::move(spellings), others));
  if (before.is_empty() != after.is_empty() || before.bytes() != after.bytes()) {
    TRY_STATUS(yield_spelling(before, -1));
    TRY_STATUS(yield_spelling(after, 1));
  }
  std::optional<Bytes> value;
  if (!after.is_empty()) {
    ByteWriter out(value.emplace());
    after.write(out);
  }
  if (value == stored) return {};
  return place_.state.put(entry, std::move(value));
}

SqlStatus DistinctValues::yield_spelling(const Least& spellings, int64_t weight) {
  if (spellings.is_empty()) return {};
  TRY(Row row, decode_stored_row(spellings.bytes(), std::span(&type_, 1)));
  if (is_null(row.front()) && kind_ != op::Aggregate::Call::Kind::single) return corrupt_state();
  decoded_.push_back(std::move(row));
  changes_.push_back({.value = decoded_.back().data(), .weight = weight});
  return {};
}

}  // namespace asterism::streams
