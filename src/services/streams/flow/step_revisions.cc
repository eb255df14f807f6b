#include "services/streams/flow/step_revisions.h"

#include "services/streams/flow/layout.h"
#include "services/streams/flow/row_list.h"

namespace asterism::streams {

namespace {

/// In the order of the keys. The others belong to the sink.
std::vector<Bytes> cleared_prefixes(StoreId store) {
  const auto unnumbered = [](const Bytes& of_one) { return of_one.substr(0, of_one.size() - sizeof(uint64_t)); };
  return {layout::errors(store),
          layout::late(store),
          unnumbered(layout::mirror(store, 0)),
          layout::rows(store),
          layout::state(store),
          unnumbered(layout::waiting(store, 0)),
          unnumbered(layout::expiries(store, 0))};
}

SqlStatus clear_page(const StepOrder& order, StepState& state, StepState::Stored& view) {
  // Without the store's number, which a restore changes.
  const Bytes data = layout::data(view.store()), from = data + view.progress.clearing_from();
  view.progress.clear_clearing_from();
  std::vector<OrderedMap::Change> page;
  size_t bytes = 0;
  const auto take = [&](BytesView key, BytesView value) {
    const bool is_full = page.size() >= order.wave_rows || bytes >= order.bytes_wanted();
    if (is_full)
      view.progress.set_clearing_from(Bytes(key.substr(data.size())));
    else
      page.push_back({.key = Bytes(key), .value = Bytes(value)});
    bytes += key.size() + value.size();
    return !is_full;
  };
  state.blame(view);
  for (const Bytes& prefix : cleared_prefixes(view.store()))
    if (const Bytes end = after_prefix(prefix); from < end && !view.progress.has_clearing_from())
      TRY_STATUS(state.overlay.scan(std::max(from, prefix), end, take));

  const Bytes rows = layout::rows(view.store());
  Changes retractions;
  for (auto& [key, value] : page) {
    if (!key.starts_with(rows)) {
      TRY_STATUS(state.overlay.put(std::move(key), std::nullopt));
      continue;
    }
    TRY(retractions.emplace_back(), read_stored_row(BytesView(key).substr(rows.size()), *value));
    retractions.back().weight *= -1;
  }
  // The new plan's first wave follows the last page.
  view.is_started = view.progress.has_clearing_from();
  return state.change_rows(view, std::move(retractions));
}

}  // namespace

void fit_to_revision(const Entry& view, proto::Progress& progress) {
  if (progress.revision() == view.definition.revision()) return;
  progress.set_revision(view.definition.revision());
  progress.set_clearing_from("");
  progress.clear_inputs();
  while (std::cmp_less(progress.inputs_size(), view.relation->plan->inputs.size())) progress.add_inputs();
  progress.clear_is_filled();
  progress.clear_failure();
  progress.clear_source_fault();
  progress.clear_errors();
  progress.clear_late_rows();
  progress.clear_closing();
  progress.clear_closed();
  progress.clear_now();
  progress.clear_due();
  progress.clear_waiting_first();
  progress.clear_waiting_end();
}

SqlStatus clear_revised(const StepOrder& order, StepState& state) {
  for (auto& [id, view] : state.views)
    if (view.progress.has_clearing_from() && !view.has_failed() && !order.lacks_disk)
      TRY_STATUS(clear_page(order, state, view));
  return {};
}

}  // namespace asterism::streams
