// GROUP BY with an ordered call. It keeps each group's rows, and computes all calls from them whenever they change.
#include "services/streams/dataflow/accumulator.h"
#include "services/streams/dataflow/graph.h"
#include "services/streams/dataflow/operators.h"
#include "services/streams/dataflow/ordered_results.h"
#include "services/streams/dataflow/partitions.h"
#include "services/streams/types/work_meter.h"

namespace asterism::streams {

namespace {

using CountedRows = std::vector<CountedRow>;

/// Sorts stably. With `is_distinct` it leaves one copy of the first of the rows that tie.
SqlResult<CountedRows> sorted_by(const CountedRows& rows, std::span<const SortKey> order, bool is_distinct) {
  std::vector<EncodedChange> keyed;
  for (const auto& [row, copies] : rows) {
    Bytes bytes;
    for (const SortKey& key : order) append_key((*row)[key.column], bytes, key.direction);
    ByteWriter(bytes).u32_be(keyed.size());
    TRY_STATUS(charge_work(row_work + bytes.size()));
    keyed.push_back({.bytes = std::move(bytes), .row = row, .weight = copies});
  }
  TRY_STATUS(sort_and_merge(keyed));
  CountedRows sorted;
  BytesView previous;
  for (const EncodedChange& each : keyed) {
    const BytesView keys = BytesView(each.bytes).substr(0, each.bytes.size() - sizeof(uint32_t));
    if (is_distinct && !sorted.empty() && keys == previous) continue;
    sorted.push_back({.row = each.row, .copies = is_distinct ? 1 : each.weight});
    previous = keys;
  }
  return sorted;
}

class OrderedGroup {
 public:
  OrderedGroup(const op::Aggregate& aggregate, const OperatorSource& source, OperatorStep step)
      : aggregate_(aggregate), source_(source), step_(step), rows_(source, aggregate.keys, {}, step) {}

  SqlStatus change(const KeyGroup& changes) {
    TRY(const bool is_changed, rows_.open(changes));
    if (!is_changed && !step_.is_first) return {};
    TRY_STATUS(rows_.read());
    CountedRows before, after;
    for (const PartitionRows::Entry& entry : rows_.entries()) {
      if (entry.before > 0) before.push_back({.row = entry.row, .copies = entry.before});
      if (entry.after > 0) after.push_back({.row = entry.row, .copies = entry.after});
      TRY_STATUS(rows_.store(entry));
    }
    // Without keys there is a row also for no input.
    const bool had_row = aggregate_.keys.empty() ? !step_.is_first : !before.empty();
    const bool has_row = aggregate_.keys.empty() || !after.empty();
    GroupOutcome old_outcome = had_row ? outcome_of(before) : GroupOutcome();
    GroupOutcome new_outcome = has_row ? outcome_of(after) : GroupOutcome();
    return replace_outcome(std::move(old_outcome), std::move(new_outcome), types_at(source_.types, aggregate_.keys),
                           step_.output);
  }

 private:
  /// Equal keys that print differently are shown as the first row has them.
  GroupOutcome outcome_of(const CountedRows& rows) const {
    GroupOutcome outcome{.weight = 1};
    for (const uint32_t key : aggregate_.keys) outcome.row.push_back((*rows[0].row)[key]);
    for (const op::Aggregate::Call& call : aggregate_.calls) {
      SqlResult<Value> result = result_of(call, rows);
      if (!result) {
        outcome.row.resize(aggregate_.keys.size());
        outcome.error = std::move(result).error();
        break;
      }
      outcome.row.push_back(std::move(*result));
    }
    return outcome;
  }

  SqlResult<Value> result_of(const op::Aggregate::Call& call, CountedRows rows) const {
    TRY_STATUS(charge_work(rows.size() * row_work));
    std::erase_if(rows, [&](const CountedRow& each) { return !takes_row(call, *each.row); });
    if (call.is_ordered()) {
      TRY(rows, sorted_by(rows, call.order, call.is_distinct));
      return ordered_result(call, rows);
    }
    if (call.is_distinct) {
      TRY(rows, sorted_by(rows, std::array{SortKey{.column = call.column}}, true));
    }
    const bool has_argument = call.kind != op::Aggregate::Call::Kind::count_rows;
    WeightedValues arguments;
    for (const auto& [row, copies] : rows)
      arguments.push_back({.value = has_argument ? &(*row)[call.column] : nullptr, .weight = copies});
    const auto accumulator = make_accumulator(call.kind, has_argument ? source_.types[call.column] : Type::unknown);
    TRY_STATUS(accumulator->add(arguments, {.state = step_.state, .prefix = {}, .only_appends = true}));
    return accumulator->result();
  }

  const op::Aggregate& aggregate_;
  const OperatorSource& source_;
  OperatorStep step_;
  PartitionRows rows_;
};

}  // namespace

SqlStatus step_ordered_aggregate(const op::Aggregate& aggregate, const OperatorSource& source, OperatorStep step) {
  return for_each_partition(source, aggregate.keys, step, [&](const KeyGroup& changes, OperatorStep its_step) {
    return OrderedGroup(aggregate, source, its_step).change(changes);
  });
}

}  // namespace asterism::streams
