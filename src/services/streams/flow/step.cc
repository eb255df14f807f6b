#include "services/streams/flow/step.h"

#include "services/streams/flow/exactness.h"
#include "services/streams/flow/step_lookups.h"
#include "services/streams/flow/step_revisions.h"
#include "services/streams/flow/step_sources.h"
#include "services/streams/flow/step_time.h"
#include "services/streams/flow/step_writes.h"

namespace asterism::streams {

namespace {

/// Of the views that are restored, a page each.
Status resend_rows(const StepOrder& order, StepState& state) {
  for (auto& [id, view] : state.views)
    if (view.progress.has_resend_from() && !view.progress.is_holding() && view.progress.is_filled() &&
        !order.lacks_disk)
      TRY_STATUS(refill_outbox(*view.entry, order.now, view.progress, state.overlay));
  return {};
}

SqlResult<StepResult> try_step(const StepOrder& order, const std::optional<SqlError>& refusal, StepState& state) {
  StepResult result{.wave_rows = std::min(2 * order.wave_rows, wave_rows_max)};
  for (const auto& [view, reason] : order.news.failures) state.fail_view(state.views.at(view), reason);
  set_clocks(order, state);
  if (order.writes.empty()) {
    TRY_STATUS(read_sources(order, state));
    TRY_STATUS(clear_revised(order, state));
    TRY(result.feed_places, read_feeds(order, state));
    TRY_STATUS(release_events(order, state));
    set_clocks(order, state);
    TRY_STATUS(pass_time(order, state));
    TRY_STATUS(resend_rows(order, state));
  } else {
    TRY(result.outcomes, take_writes(order, refusal, state));
  }
  note_exactness(order, state);
  for (const auto& [id, view] : state.views)
    if (view.progress.is_torn() || !view.progress.is_filled()) result.unreadable.insert(view.store());
  TRY(result.published, state.finish({.now = order.now,
                                      .releases_output = order.writes.empty() && !order.lacks_disk,
                                      .awaiting_pass = order.news.awaiting_pass}));
  result.parts = state.overlay.parts(order.part_bytes);
  return result;
}

}  // namespace

SqlResult<StepResult> compute_step(StepOrder order, const OrderedMap& snapshot) {
  constexpr size_t wave_shrinks_by = 16;
  std::optional<SqlError> refusal;  // of the one write
  StepLimits limits = wave_limits;
  limits.tagged_changes_min = tagged_wave_rows_min;
  while (true) {
    StepState state(*order.schema, order.flow, snapshot, order.progress, limits, order.defects);
    SqlResult<StepResult> result = try_step(order, refusal, state);
    if (result) return result;
    SqlError& error = result.error();
    const Entry* culprit = order.schema->find(state.culprit());
    const bool is_limit = error.state == sqlstate::program_limit_exceeded;
    const bool is_broken = culprit != nullptr && !is_limit;

    if (order.writes.size() > 1 && !is_broken) {
      order.writes.resize(1);
    } else if (order.writes.size() == 1 && !is_broken) {
      if (refusal) return result;  // not even the refusal can be stored
      if (culprit != nullptr) error.message = fmt::format("in view {}: {}", culprit->relation->name, error.message);
      refusal = error;
    } else if (is_limit && order.wave_rows > 1) {
      order.wave_rows = std::max<size_t>(1, order.wave_rows / wave_shrinks_by);
    } else if (culprit == nullptr || !order.news.failures.try_emplace(state.culprit(), error.message).second) {
      return result;  // nothing is left to give up
    }
  }
}

}  // namespace asterism::streams
