#include "stream/flow/step.h"

#include "stream/flow/step_sources.h"
#include "stream/flow/step_writes.h"

namespace asterism::stream {

namespace {

SqlResult<StepResult> try_step(const StepOrder& order, const std::optional<SqlError>& refusal, StepState& state) {
  StepResult result{.wave_rows = std::min(2 * order.wave_rows, wave_rows_max)};
  if (order.writes.empty()) {
    TRY_STATUS(read_sources(order, state));
  } else {
    TRY(result.outcomes, take_writes(order, refusal, state));
  }
  TRY(result.published, state.finish(order.now));
  result.parts = state.overlay.parts(order.part_bytes);
  return result;
}

}  // namespace

SqlResult<StepResult> compute_step(StepOrder order, const OrderedMap& snapshot) {
  constexpr size_t wave_shrinks_by = 16;
  std::optional<SqlError> refusal;  // of the one write
  while (true) {
    StepState state(*order.schema, order.flow, snapshot, order.progress, order.defects);
    SqlResult<StepResult> result = try_step(order, refusal, state);
    if (result) return result;
    SqlError& error = result.error();
    const Entry* culprit = order.schema->find(state.culprit());
    const bool is_of_view = culprit != nullptr && error.state == sqlstate::data_corrupted;
    if (refusal || (error.state != sqlstate::program_limit_exceeded && !is_of_view)) return result;

    if (order.writes.size() > 1) {
      order.writes.resize(1);
    } else if (order.writes.size() == 1) {
      if (culprit != nullptr) error.message = fmt::format("in view {}: {}", culprit->relation->name, error.message);
      refusal = error;
    } else if (order.wave_rows > 1 && !is_of_view) {
      order.wave_rows = std::max<size_t>(1, order.wave_rows / wave_shrinks_by);
    } else if (culprit == nullptr || !order.news.failures.try_emplace(state.culprit(), error.message).second) {
      return result;  // nothing is left to give up
    }
  }
}

}  // namespace asterism::stream
