#include "services/streams/dataflow/dataflow.h"

#include <algorithm>
#include <boost/unordered/unordered_flat_map.hpp>

#include "engine/base/assert.h"
#include "services/streams/dataflow/graph.h"
#include "services/streams/dataflow/operators.h"

namespace asterism::streams {

namespace {

/// Takes one step's changes through the operators, in their order.
class PlanStep {
 public:
  PlanStep(const Plan& plan, std::span<const StepInput> inputs, bool is_first, OrderedMap& state,
           const StepLimits& limits)
      : plan_(plan),
        inputs_(inputs),
        is_first_(is_first),
        state_(state),
        budget_(limits),
        traits_(traits_of(plan)),
        yields_(plan.operators.size()) {}

  SqlResult<StepOutput> run() {
    for (uint32_t place = 0; place < yields_.size(); ++place) {
      yields_[place].readers_left = traits_[place].readers;
      if (traits_[place].readers == 0) continue;
      if (const auto* scan = std::get_if<op::Scan>(&plan_.operators[place].does))
        TRY_STATUS(pass_input(place, scan->input));
      else
        TRY_STATUS(run_operator(place));
    }
    Changes rows = std::move(yields_.back().owned);
    if (std::holds_alternative<op::Scan>(plan_.operators.back().does)) {
      OperatorOutput copy(budget_, errors_);
      for (const Change& change : yields_.back().changes) TRY_STATUS(copy.add(change.row, change.weight));
      rows = copy.take_rows();
    }
    return StepOutput{.rows = std::move(rows), .errors = std::move(errors_)};
  }

 private:
  /// What an operator has yielded in this step.
  struct Yield {
    std::span<const Change> changes;  // `owned`, or an input's
    Changes owned;
    uint64_t bytes = 0;  // what `owned` holds of the budget
    uint32_t readers_left = 0;
    bool has_ended = false;
  };

  SqlStatus pass_input(uint32_t place, uint32_t input) {
    const int64_t weight_min = traits_[place].only_appends ? 0 : -INT64_MAX;
    for (const Change& change : inputs_[input].changes) {
      ASSERT(change.row.size() == plan_.operators[place].types.size());
      if (change.weight < weight_min)
        return sql_error(sqlstate::internal_error, "input {} does not allow the weight {}", input, change.weight);
    }
    yields_[place].changes = inputs_[input].changes;
    yields_[place].has_ended = inputs_[input].has_ended;
    return {};
  }

  SqlStatus run_operator(uint32_t place) {
    const std::vector<uint32_t> sources = sources_of(plan_.operators[place]);
    Yield& yield = yields_[place];
    yield.has_ended = std::ranges::all_of(sources, [&](uint32_t source) { return yields_[source].has_ended; });
    size_t changes = 0;
    for (const uint32_t source : sources) changes += yields_[source].changes.size();
    TRY_STATUS(budget_.work(changes));

    if (changes > 0 || is_first_) {
      OperatorState state(state_, budget_, {.place = place, .is_empty = is_first_, .has_ended = yield.has_ended});
      OperatorOutput output(budget_, errors_);
      const OperatorStep step{.budget = budget_, .state = state, .output = output, .is_first = is_first_};
      TRY_STATUS(compute(plan_.operators[place], step));
      TRY_STATUS(state.flush());
      yield.owned = output.take_rows();
      yield.changes = yield.owned;
      yield.bytes = output.bytes();
    }
    for (const uint32_t source : sources) finish_reading(yields_[source]);
    return {};
  }

  SqlStatus compute(const Operator& computed, OperatorStep step) {
    if (const auto* map = std::get_if<op::Map>(&computed.does))
      return step_map(*map, source_at(map->from), movable_at(map->from), step);
    if (const auto* join = std::get_if<op::Join>(&computed.does))
      return step_join(*join, source_at(join->left), source_at(join->right), step);
    if (const auto* aggregate = std::get_if<op::Aggregate>(&computed.does))
      return step_aggregate(*aggregate, source_at(aggregate->from), step);
    if (const auto* top = std::get_if<op::Top>(&computed.does)) return step_top(*top, source_at(top->from), step);
    if (const auto* all = std::get_if<op::Union>(&computed.does)) return unite(*all, step.output);
    for (const Row& row : std::get<op::Values>(computed.does).rows) TRY_STATUS(step.output.add(row, 1));
    return {};
  }

  SqlStatus unite(const op::Union& all, OperatorOutput& output) {
    for (const uint32_t source : all.from) {
      const std::span<Change> movable = movable_at(source);
      if (movable.empty())
        for (const Change& change : yields_[source].changes) TRY_STATUS(output.add(change.row, change.weight));
      for (Change& change : movable) TRY_STATUS(output.add(std::move(change.row), change.weight));
    }
    return {};
  }

  OperatorSource source_at(uint32_t place) const {
    return {.changes = yields_[place].changes,
            .types = plan_.operators[place].types,
            .only_appends = traits_[place].only_appends,
            .has_ended = yields_[place].has_ended};
  }

  /// The operator's changes if they are its own and the caller is their last reader; otherwise empty.
  std::span<Change> movable_at(uint32_t place) {
    if (yields_[place].readers_left > 1) return {};
    return yields_[place].owned;
  }

  void finish_reading(Yield& yield) {
    ASSERT(yield.readers_left > 0);
    --yield.readers_left;
    if (yield.readers_left > 0) return;
    budget_.release(yield.bytes);
    yield.changes = {};
    yield.owned = Changes();
  }

  const Plan& plan_;
  std::span<const StepInput> inputs_;
  bool is_first_;
  OrderedMap& state_;
  StepBudget budget_;
  std::vector<Traits> traits_;
  std::vector<Yield> yields_;
  Changes errors_;
};

}  // namespace

void consolidate(Changes& changes) {
  boost::unordered_flat_map<Bytes, Change*> firsts;
  Bytes bytes;
  for (Change& change : changes) {
    bytes.clear();
    append_row(change.row, bytes);
    const auto [found, is_new] = firsts.try_emplace(bytes, &change);
    if (is_new) continue;
    const SqlResult<int64_t> sum = add_weights(found->second->weight, change.weight);
    if (!sum) continue;
    found->second->weight = *sum;
    change.weight = 0;
  }
  std::erase_if(changes, [](const Change& change) { return change.weight == 0; });
}

const Columns& error_columns() {
  static const Columns columns = {{.name = "sqlstate"}, {.name = "message"}, {.name = "failing_row"}};
  return columns;
}

SqlResult<StepOutput> run_step(const Plan& plan, std::span<const StepInput> inputs, bool is_first, OrderedMap& state,
                               const StepLimits& limits) {
  ASSERT(!plan.operators.empty() && inputs.size() == plan.inputs.size());
  return PlanStep(plan, inputs, is_first, state, limits).run();
}

}  // namespace asterism::streams
