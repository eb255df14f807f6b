#include "services/streams/dataflow/dataflow.h"

#include <algorithm>
#include <boost/container/small_vector.hpp>
#include <boost/unordered/unordered_flat_map.hpp>

#include "engine/base/assert.h"
#include "services/streams/dataflow/graph.h"
#include "services/streams/dataflow/operators.h"
#include "services/streams/dataflow/timed.h"

namespace asterism::streams {

namespace {

/// Whether it retracts nothing in any wave, if its sources do not. The others may retract what an earlier wave yielded.
bool appends_in_waves(const Operator& computed) {
  if (const auto* join = std::get_if<op::Join>(&computed.does)) return join->kind == op::Join::Kind::inner;
  return !std::holds_alternative<op::Aggregate>(computed.does) && !std::holds_alternative<op::Top>(computed.does);
}

/// Whether it may read very many stored rows for each wave, however small that is.
bool needs_large_waves(const Operator& computed) {
  constexpr uint64_t few_rows = 10'000;
  const auto* top = std::get_if<op::Top>(&computed.does);
  return top != nullptr && (top->offset > few_rows || (top->limit ? *top->limit > few_rows : top->is_numbered));
}

/// Whether it pairs each left row with several constant rows, as hop() does.
bool multiplies_left_rows(const Plan& plan, const Operator& computed) {
  const auto* join = std::get_if<op::Join>(&computed.does);
  if (join == nullptr || !join->left_keys.empty()) return false;
  const auto* values = std::get_if<op::Values>(&plan.operators[join->right].does);
  return values != nullptr && values->rows.size() > 1;
}

/// Takes one step's changes through the operators, in their order.
class PlanStep {
 public:
  PlanStep(const Plan& plan, std::span<const StepInput> inputs, bool is_first, OrderedMap& state,
           const StepLimits& limits, StepTime* time)
      : plan_(plan),
        time_(time),
        inputs_(inputs),
        is_first_(is_first),
        state_(state),
        budget_(limits),
        traits_(traits_of(plan)),
        yields_(plan.operators.size()) {}

  SqlResult<StepOutput> run(const Observer& observer) {
    for (uint32_t place = 0; place < yields_.size(); ++place) {
      yields_[place].readers_left = traits_[place].readers;
      if (traits_[place].readers == 0) continue;
      if (const auto* scan = std::get_if<op::Scan>(&plan_.operators[place].does))
        TRY_STATUS(pass_input(place, scan->input));
      else
        TRY_STATUS(run_operator(place));
      TRY_STATUS(add_spread(place));
      if (!observer) continue;
      const Yield& yield = yields_[place];
      observer({.place = place,
                .changes = yield.changes,
                .has_spilled = yield.owned.spilled != nullptr,
                .has_ended = yield.has_ended});
    }
    Yield& last = yields_.back();
    TRY_STATUS(own_changes(static_cast<uint32_t>(yields_.size() - 1)));
    if (has_had_waves_) consolidate(errors_.held);
    return StepOutput{.rows = std::move(last.owned.held),
                      .errors = std::move(errors_.held),
                      .spilled_rows = std::move(last.owned.spilled),
                      .spilled_errors = std::move(errors_.spilled)};
  }

  SqlResult<SpreadOutput> run_part(const SpreadPart& part, std::span<const Change> rows) {
    for (const uint32_t place : part.places) {
      yields_[place].readers_left = traits_[place].readers;
      if (std::holds_alternative<op::Scan>(plan_.operators[place].does))
        yields_[place].changes = rows;
      else
        TRY_STATUS(run_operator(place));
    }
    SpreadOutput output{.exits = {}, .errors = std::move(errors_.held), .late = std::move(time_->late)};
    for (const SpreadPart::Exit& exit : part.exits) {
      TRY_STATUS(own_changes(exit.place));
      output.exits.push_back(std::move(yields_[exit.place].owned.held));
    }
    return output;
  }

 private:
  /// What an operator has yielded in this step.
  struct Yield {
    std::span<const Change> changes;  // what `owned` holds, or an input's
    YieldedChanges owned;
    uint32_t readers_left = 0;
    bool has_ended = false;
  };
  /// What an operator gets of one of its sources at a time.
  struct Feed {
    void give(std::span<Change> wave, bool has_ended) {
      source.changes = wave;
      source.has_ended = has_ended;
      movable = wave;
    }

    OperatorSource source;
    std::span<Change> movable{};  // the same changes, if their values may be moved away
  };
  /// By sources_of().
  using Feeds = boost::container::small_vector<Feed, 2>;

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

  /// Copies what a scan has only referred to.
  SqlStatus own_changes(uint32_t place) {
    Yield& yield = yields_[place];
    if (!std::holds_alternative<op::Scan>(plan_.operators[place].does) || !yield.owned.held.empty()) return {};
    yield.owned.keeps_order = traits_[place].only_appends;
    yield.owned.spare_bytes = budget_.limits().spare_bytes;
    OperatorOutput copy(budget_, yield.owned, errors_);
    for (const Change& change : yield.changes) TRY_STATUS(copy.add(change.row, change.weight));
    yield.changes = yield.owned.held;
    return {};
  }

  SqlStatus add_spread(uint32_t place) {
    Yield& yield = yields_[place];
    for (const StepInput& input : inputs_) {
      for (const SpreadChanges& spread : input.spread) {
        if (spread.place != place) continue;
        TRY_STATUS(own_changes(place));
        OperatorOutput output(budget_, yield.owned, errors_);
        for (const Change& change : spread.changes) TRY_STATUS(output.add(change.row, change.weight));
        yield.changes = yield.owned.held;
      }
    }
    return {};
  }

  SqlStatus run_operator(uint32_t place) {
    const std::vector<uint32_t> sources = sources_of(plan_.operators[place]);
    Yield& yield = yields_[place];
    yield.has_ended = std::ranges::all_of(sources, [&](uint32_t source) { return yields_[source].has_ended; });
    if (time_ != nullptr && std::holds_alternative<op::Timed>(plan_.operators[place].does)) yield.has_ended = false;
    yield.owned.keeps_order = traits_[place].only_appends && appends_in_waves(plan_.operators[place]);
    if (multiplies_left_rows(plan_, plan_.operators[place])) merge_equal_rows(yields_[sources[0]]);
    Feeds feeds;
    for (const uint32_t source : sources) feeds.push_back({.source = source_at(source), .movable = movable_at(source)});
    if (std::ranges::any_of(sources, [&](uint32_t source) { return yields_[source].owned.spilled != nullptr; })) {
      TRY_STATUS(run_waves(place, sources, feeds));
    } else {
      yield.owned.spare_bytes = budget_.limits().spare_bytes;
      TRY_STATUS(run_wave(place, feeds, is_first_));
    }
    yield.changes = yield.owned.held;
    for (const uint32_t source : sources) finish_reading(yields_[source]);
    return time_ != nullptr ? free_closed(plan_.operators[place], place, state_, *time_) : SqlStatus();
  }

  /// The changes of an input, and those in a file, stay as they are.
  static void merge_equal_rows(Yield& yield) {
    if (yield.owned.held.empty()) return;
    consolidate(yield.owned.held);
    yield.changes = yield.owned.held;
  }

  /// Gives the operator one source after the other, each in as many waves as it needs. To the operator each wave is a
  /// step. Its readers get only the sum of what it yields, which is what one step would have yielded.
  SqlStatus run_waves(uint32_t place, std::span<const uint32_t> sources, const Feeds& whole) {
    const Operator& computed = plan_.operators[place];
    const StepLimits& limits = budget_.limits();
    const uint64_t wave_bytes = needs_large_waves(computed) ? limits.bytes_max / 2 : limits.waves.bytes_max;
    // A join stores the side that comes first, and must know from the start of a side that has ended before.
    const bool is_reversed = std::holds_alternative<op::Join>(computed.does) && yields_[sources[0]].owned.spilled;
    Feeds feeds = whole;
    for (Feed& feed : feeds) feed.give({}, false);
    bool is_first = is_first_;
    for (size_t turn = 0; turn < sources.size(); ++turn) {
      const size_t side = is_reversed ? sources.size() - 1 - turn : turn;
      const Yield& from = yields_[sources[side]];
      if (from.owned.spilled == nullptr) {
        feeds[side] = whole[side];
        TRY_STATUS(run_wave(place, feeds, std::exchange(is_first, false)));
      }
      for (ChangeStore::Position position; from.owned.spilled != nullptr && !position.has_ended;) {
        TRY(Changes wave, from.owned.spilled->read(position, wave_bytes));
        feeds[side].give(wave, from.has_ended && position.has_ended);
        TRY_STATUS(run_wave(place, feeds, std::exchange(is_first, false)));
      }
      feeds[side].give({}, from.has_ended);
    }
    if (!yields_[place].owned.keeps_order) consolidate(yields_[place].owned.held);
    has_had_waves_ = true;
    return {};
  }

  SqlStatus run_wave(uint32_t place, const Feeds& feeds, bool is_first) {
    size_t changes = 0;
    bool has_ended = true;
    for (const Feed& feed : feeds) {
      changes += feed.source.changes.size();
      has_ended &= feed.source.has_ended;
    }
    TRY_STATUS(budget_.work(changes));
    if (const auto* timed = std::get_if<op::Timed>(&plan_.operators[place].does)) {
      OperatorState state(state_, budget_, {.place = place});
      OperatorOutput output(budget_, yields_[place].owned, errors_);
      return step_timed(*timed, place, feeds[0].source, {.budget = budget_, .state = state, .output = output}, time_);
    }
    // Such an operator must see the end of its source, and note that it has.
    const bool waits = budget_.limits().yields_at_end && keeps_partitions(plan_.operators[place]);
    if (changes == 0 && !is_first && !(waits && has_ended)) return {};
    OperatorState state(state_, budget_, {.place = place, .is_empty = is_first, .has_ended = has_ended && !waits});
    OperatorOutput output(budget_, yields_[place].owned, errors_);
    const OperatorStep step{.budget = budget_, .state = state, .output = output, .is_first = is_first};
    TRY_STATUS(compute(plan_.operators[place], feeds, step));
    return state.flush();
  }

  static SqlStatus compute(const Operator& computed, const Feeds& feeds, OperatorStep step) {
    if (const auto* map = std::get_if<op::Map>(&computed.does))
      return step_map(*map, feeds[0].source, feeds[0].movable, step);
    if (const auto* join = std::get_if<op::Join>(&computed.does))
      return step_join(*join, feeds[0].source, feeds[1].source, step);
    if (const auto* aggregate = std::get_if<op::Aggregate>(&computed.does))
      return (keeps_partitions(computed) ? step_ordered_aggregate : step_aggregate)(*aggregate, feeds[0].source, step);
    if (const auto* expand = std::get_if<op::Expand>(&computed.does))
      return step_expand(*expand, feeds[0].source, step);
    if (const auto* window = std::get_if<op::Window>(&computed.does))
      return step_window(*window, feeds[0].source, step);
    if (const auto* top = std::get_if<op::Top>(&computed.does)) return step_top(*top, feeds[0].source, step);
    if (std::holds_alternative<op::Union>(computed.does)) return unite(feeds, step.output);
    const auto& values = std::get<op::Values>(computed.does);
    for (const Row& row : values.rows) TRY_STATUS(step.output.add(row, 1));
    for (uint64_t i = 0; i < values.series.count; ++i) TRY_STATUS(step.output.add(values.series.at(i), 1));
    return {};
  }

  static SqlStatus unite(const Feeds& feeds, OperatorOutput& output) {
    for (const Feed& feed : feeds) {
      if (feed.movable.empty())
        for (const Change& change : feed.source.changes) TRY_STATUS(output.add(change.row, change.weight));
      for (Change& change : feed.movable) TRY_STATUS(output.add(std::move(change.row), change.weight));
    }
    return {};
  }

  OperatorSource source_at(uint32_t place) const {
    return {.changes = yields_[place].changes,
            .types = plan_.operators[place].types,
            .only_appends = traits_[place].only_appends,
            .is_distinct = traits_[place].unique_columns.has_value(),
            .has_ended = yields_[place].has_ended};
  }

  /// The operator's changes if they are its own and the caller is their last reader; otherwise empty.
  std::span<Change> movable_at(uint32_t place) {
    if (yields_[place].readers_left > 1) return {};
    return yields_[place].owned.held;
  }

  void finish_reading(Yield& yield) {
    ASSERT(yield.readers_left > 0);
    --yield.readers_left;
    if (yield.readers_left > 0) return;
    budget_.release(yield.owned.bytes);
    yield.changes = {};
    yield.owned = {};
  }

  const Plan& plan_;
  StepTime* time_;
  std::span<const StepInput> inputs_;
  bool is_first_;
  OrderedMap& state_;
  StepBudget budget_;
  std::vector<Traits> traits_;
  std::vector<Yield> yields_;
  YieldedChanges errors_;
  bool has_had_waves_ = false;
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
                               const StepLimits& limits, StepTime* time, const Observer& observer) {
  ASSERT(!plan.operators.empty() && inputs.size() == plan.inputs.size());
  return PlanStep(plan, inputs, is_first, state, limits, time).run(observer);
}

SqlResult<SpreadOutput> run_spread_part(const Plan& plan, const SpreadPart& part, std::span<const Change> rows,
                                        const StepLimits& limits) {
  InMemoryMap state;
  StepTime time;
  return PlanStep(plan, {}, true, state, limits, &time).run_part(part, rows);
}

}  // namespace asterism::streams
