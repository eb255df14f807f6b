// GROUP BY. A group's output row is a function of its entry, so the row to retract is computed from the old entry.
#include <algorithm>

#include "services/streams/dataflow/distinct_values.h"
#include "services/streams/dataflow/graph.h"
#include "services/streams/dataflow/operators.h"
#include "services/streams/types/work_meter.h"

namespace asterism::streams {

namespace {

using AggregateCall = op::Aggregate::Call;

/// Whether DISTINCT can change the call's result.
bool needs_distinct_values(const AggregateCall& call) {
  using Kind = AggregateCall::Kind;
  const bool is_extreme = call.kind == Kind::min || call.kind == Kind::max;
  const bool is_truth = call.kind == Kind::bool_and || call.kind == Kind::bool_or;
  return call.is_distinct && !is_extreme && !is_truth;
}

/// `width` is that of the source's rows. Wider ones are partial groups.
WeightedValues arguments_of(const AggregateCall& call, const KeyGroup& group, size_t width) {
  WeightedValues arguments;
  arguments.reserve(group.changes.size());
  for (const Change* change : group.changes) {
    if (change->row.size() > width) continue;
    if (call.filter && change->row[*call.filter] != Value(true)) continue;
    const Value* value = call.kind == AggregateCall::Kind::count_rows ? nullptr : &change->row[call.column];
    if (value != nullptr && is_null(*value) && call.kind != AggregateCall::Kind::single) continue;
    arguments.push_back({.value = value, .weight = change->weight});
  }
  return arguments;
}

bool are_same_outcomes(const GroupOutcome& left, const GroupOutcome& right) {
  if (left.weight != right.weight || left.error != right.error) return false;
  // Only equal values can print alike, and they are quicker to compare than to encode.
  const auto are_equal = [](const Value& one, const Value& other) { return compare(one, other) == 0; };
  if (!std::ranges::equal(left.row, right.row, are_equal)) return false;
  Bytes left_bytes;
  Bytes right_bytes;
  append_row(left.row, left_bytes);
  append_row(right.row, right_bytes);
  return left_bytes == right_bytes;
}

class AggregateStep {
 public:
  AggregateStep(const op::Aggregate& aggregate, const OperatorSource& source, OperatorStep step)
      : aggregate_(aggregate), source_(source), step_(step), key_types_(types_at(source.types, aggregate.keys)) {
    for (const uint32_t column : aggregate.keys)
      if (has_spellings(source.types[column])) spelled_columns_.push_back(column);
    spelled_types_ = types_at(source.types, spelled_columns_);
    for (const AggregateCall& call : aggregate.calls)
      accumulators_.push_back(make_accumulator(call.kind, type_of(call)));
  }

  SqlStatus run() {
    TRY(std::vector<KeyGroup> groups, group_by_key(source_.changes, aggregate_.keys));
    if (groups.empty() && aggregate_.keys.empty() && step_.is_first) groups.emplace_back();
    TRY_STATUS(read_ahead(groups));
    for (const KeyGroup& group : groups) TRY_STATUS(change_group(group));
    return {};
  }

  /// See partial_groups().
  SqlResult<Changes> fold() {
    TRY(const std::vector<KeyGroup> groups, group_by_key(source_.changes, aggregate_.keys));
    Changes folded;
    for (const KeyGroup& group : groups) {
      TRY_STATUS(load(std::nullopt));
      TRY_STATUS(take_changes(group, group.key));
      TRY(Row keys, keys_of(group));
      Row row(source_.types.size() + 1);
      for (size_t place = 0; place < keys.size(); ++place) row[aggregate_.keys[place]] = std::move(keys[place]);
      ByteWriter out(row.back().emplace<std::string>());
      for (const auto& accumulator : accumulators_) accumulator->write(out);
      folded.push_back({.row = std::move(row)});
    }
    return folded;
  }

 private:
  /// A group's further entries have its key and then one of these numbers.
  static constexpr size_t spellings_part = 0;
  static size_t accumulator_part(size_t call) { return 1 + 2 * call; }
  static size_t distinct_part(size_t call) { return 2 + 2 * call; }

  static Bytes prefix_of(const Bytes& entry, size_t part) {
    Bytes prefix = entry;
    ByteWriter(prefix).varint(part);
    return prefix;
  }

  Type type_of(const AggregateCall& call) const {
    return call.kind == AggregateCall::Kind::count_rows ? Type::unknown : source_.types[call.column];
  }

  SqlStatus read_ahead(const std::vector<KeyGroup>& groups) {
    if (!source_.only_appends || !step_.state.reads_ahead(groups.size())) return {};
    std::vector<Bytes> entries;
    for (const KeyGroup& group : groups) entries.push_back(step_.state.prefix() + group.key);
    return step_.state.read_ahead(std::move(entries));
  }

  SqlStatus change_group(const KeyGroup& group) {
    Bytes entry = step_.state.prefix() + group.key;
    TRY(const std::optional<Bytes> stored, step_.state.get(entry));
    TRY_STATUS(load(stored));
    GroupOutcome before;
    if (!step_.is_first) {
      TRY(before, outcome_of(group));
    }
    TRY_STATUS(take_changes(group, entry));
    std::optional<Bytes> value = encode();
    if (value != stored) TRY_STATUS(step_.state.put(std::move(entry), std::move(value)));

    TRY(GroupOutcome after, outcome_of(group));
    return replace_outcome(std::move(before), std::move(after), key_types_, step_.output);
  }

  SqlStatus take_changes(const KeyGroup& group, const Bytes& entry) {
    TRY_STATUS(count_rows(group, entry));
    for (size_t call = 0; call < accumulators_.size(); ++call) TRY_STATUS(accumulate(call, group, entry));
    for (const Change* change : group.changes)
      if (change->row.size() > source_.types.size()) TRY_STATUS(merge(std::get<std::string>(change->row.back())));
    return {};
  }

  SqlStatus merge(BytesView partial_group) {
    if (partial_.empty())
      for (const AggregateCall& call : aggregate_.calls) partial_.push_back(make_accumulator(call.kind, type_of(call)));
    ByteReader in(partial_group);
    for (size_t call = 0; call < accumulators_.size(); ++call) {
      partial_[call]->read(in);
      if (in.failed()) return corrupt_state();
      // Without retractions, no accumulator has entries of its own.
      TRY_STATUS(accumulators_[call]->merge(*partial_[call], place_at({})));
    }
    return {};
  }

  SqlStatus load(const std::optional<Bytes>& stored) {
    ByteReader in(stored ? BytesView(*stored) : BytesView());
    rows_ = read_count(in);
    if (!spelled_columns_.empty()) spellings_.read(in);
    for (const auto& accumulator : accumulators_) accumulator->read(in);
    if (stored && (in.failed() || !in.at_end())) return corrupt_state();
    return {};
  }

  std::optional<Bytes> encode() const {
    if (rows_ == 0) return std::nullopt;
    Bytes value;
    ByteWriter out(value);
    out.varint(rows_);
    if (!spelled_columns_.empty()) spellings_.write(out);
    for (const auto& accumulator : accumulators_) accumulator->write(out);
    return value;
  }

  /// Also counts how they spell the keys.
  SqlStatus count_rows(const KeyGroup& group, const Bytes& entry) {
    int64_t added = 0;
    for (const Change* change : group.changes) {
      TRY(added, add_weights(added, change->weight));
    }
    TRY(rows_, change_count(rows_, added));
    // The group never becomes empty, and an entry that stays the same is not written.
    if (source_.only_appends) rows_ = std::min<int64_t>(rows_, 1);
    if (spelled_columns_.empty()) return {};

    std::vector<EncodedChange> changes;
    Row spelled(spelled_columns_.size());
    for (const Change* change : group.changes) {
      for (size_t place = 0; place < spelled.size(); ++place) spelled[place] = change->row[spelled_columns_[place]];
      changes.push_back({.bytes = {}, .weight = change->weight});
      append_row(spelled, changes.back().bytes);
    }
    return spellings_.apply(std::move(changes), place_at(prefix_of(entry, spellings_part)));
  }

  SqlStatus accumulate(size_t index, const KeyGroup& group, const Bytes& entry) {
    TRY_STATUS(charge_work(group.changes.size() * row_work));
    const AggregateCall& call = aggregate_.calls[index];
    const WeightedValues arguments = arguments_of(call, group, source_.types.size());
    if (arguments.empty()) return {};
    const Bytes prefix = prefix_of(entry, accumulator_part(index));
    if (!needs_distinct_values(call)) return accumulators_[index]->add(arguments, place_at(prefix));

    const Bytes distinct_prefix = prefix_of(entry, distinct_part(index));
    DistinctValues distinct(call.kind, type_of(call), place_at(distinct_prefix));
    TRY(const WeightedValues changes, distinct.changes_for(arguments));
    // A lesser spelling retracts the former one, also where the source only appends.
    return accumulators_[index]->add(changes, {.state = step_.state, .prefix = prefix, .only_appends = false});
  }

  Least::Place place_at(BytesView prefix) const {
    return {.state = step_.state, .prefix = prefix, .only_appends = source_.only_appends};
  }

  /// The group's keys, in the least spelling among its rows.
  SqlResult<Row> keys_of(const KeyGroup& group) const {
    Row spelled;
    if (!spelled_columns_.empty()) {
      TRY(spelled, decode_stored_row(spellings_.bytes(), spelled_types_));
    }
    Row keys;
    keys.reserve(aggregate_.keys.size() + accumulators_.size());
    size_t next_spelled = 0;
    for (const uint32_t column : aggregate_.keys) {
      if (has_spellings(source_.types[column]))
        keys.push_back(std::move(spelled[next_spelled++]));
      else
        keys.push_back(group.changes.front()->row[column]);
    }
    return keys;
  }

  SqlResult<GroupOutcome> outcome_of(const KeyGroup& group) const {
    if (rows_ == 0 && !aggregate_.keys.empty()) return GroupOutcome();
    GroupOutcome outcome{.weight = 1};
    TRY(outcome.row, keys_of(group));
    for (const auto& accumulator : accumulators_) {
      SqlResult<Value> result = accumulator->result();
      if (result) {
        outcome.row.push_back(std::move(*result));
        continue;
      }
      if (result.error().state == sqlstate::data_corrupted) return corrupt_state();
      outcome.row.resize(aggregate_.keys.size());
      outcome.error = std::move(result).error();
      break;
    }
    return outcome;
  }

  const op::Aggregate& aggregate_;
  const OperatorSource& source_;
  OperatorStep step_;
  std::vector<Type> key_types_;
  std::vector<uint32_t> spelled_columns_;  // the keys whose types have spellings
  std::vector<Type> spelled_types_;

  // The entry of the group that is being changed.
  int64_t rows_ = 0;
  Least spellings_;
  std::vector<std::unique_ptr<Accumulator>> accumulators_;

  std::vector<std::unique_ptr<Accumulator>> partial_;  // for reading partial groups
};

}  // namespace

SqlStatus replace_outcome(GroupOutcome before, GroupOutcome after, std::span<const Type> key_types,
                          OperatorOutput& output) {
  if (are_same_outcomes(before, after)) return {};
  before.weight = -before.weight;
  for (GroupOutcome* each : {&before, &after})
    TRY_STATUS(each->error ? output.add_error(*each->error, each->row, key_types, each->weight)
                           : output.add(std::move(each->row), each->weight));
  return {};
}

SqlStatus step_aggregate(const op::Aggregate& aggregate, const OperatorSource& source, OperatorStep step) {
  return AggregateStep(aggregate, source, step).run();
}

SqlResult<Changes> partial_groups(const Plan& plan, uint32_t place, std::span<const Change> changes,
                                  const StepLimits& limits) {
  const auto& aggregate = std::get<op::Aggregate>(plan.operators[place].does);
  const OperatorSource source{.changes = changes, .types = plan.operators[aggregate.from].types, .only_appends = true};
  InMemoryMap none;
  StepBudget budget(limits);
  OperatorState state(none, budget, {.is_empty = true, .has_ended = true});
  YieldedChanges unused;
  OperatorOutput output(budget, unused, unused);
  return AggregateStep(aggregate, source, {.budget = budget, .state = state, .output = output}).fold();
}

}  // namespace asterism::streams
