#include "services/streams/flow/step_lookups.h"

#include "services/streams/flow/layout.h"
#include "services/streams/flow/log_progress.h"
#include "services/streams/flow/row_list.h"

namespace asterism::streams {

namespace {

/// Of one stored list, which is a wave of its own.
constexpr size_t waiting_events_max = 256;

bool has_whole_inputs(const StepState& state, const StepState::Stored& view, const std::vector<bool>& are_meant);

/// As of the present wave, which Progress.is_torn is not.
bool is_whole_input(const StepState& state, const StepState::Stored& view, size_t number) {
  const proto::InputProgress& input = view.progress.inputs(static_cast<int>(number));
  const Entry& read = *state.schema.find(view.plan().inputs[number].relation);
  if (read.reads_topic())
    return view.progress.is_filled() ||
           (!input.partitions().empty() &&
            std::ranges::all_of(input.partitions(), &proto::PartitionProgress::has_caught_up));
  if (!input.is_read()) return false;
  if (const auto other = state.views.find(read.relation->id); other != state.views.end())
    return other->second.progress.is_filled() &&
           has_whole_inputs(state, other->second, std::vector(other->second.plan().inputs.size(), true));
  if (!input.has_log()) return input.passes_begun() == input.passes_ended();
  return torn_changes(input.log()) == 0 && !input.log().is_comparing() && input.expiring_rows() == 0;
}

bool has_whole_inputs(const StepState& state, const StepState::Stored& view, const std::vector<bool>& are_meant) {
  for (size_t number = 0; number < are_meant.size(); ++number)
    if (are_meant[number] && !is_whole_input(state, view, number)) return false;
  return true;
}

bool can_look_up(const StepState& state, const StepState::Stored& view) {
  // The looked-up rows may change in a later part of the events' own transaction.
  const auto is_torn = [](const proto::InputProgress& input) { return torn_changes(input.log()) > 0; };
  return std::ranges::none_of(view.progress.inputs(), is_torn) &&
         has_whole_inputs(state, view, view.lookups.is_looked_up);
}

Status store_events(StepState& state, StepState::Stored& view, size_t input, std::span<const Change> events) {
  while (!events.empty()) {
    Bytes value;
    ByteWriter(value).varint(input);
    for (size_t count = 0; count < waiting_events_max && value.size() < page_bytes && !events.empty(); ++count) {
      append_change(events.front().weight, events.front().row, value);
      events = events.subspan(1);
    }
    TRY_STATUS(state.overlay.put(layout::waiting(view.store(), view.progress.waiting_end()), std::move(value)));
    view.progress.set_waiting_end(view.progress.waiting_end() + 1);
  }
  return {};
}

/// Yields how many bytes it had.
SqlResult<size_t> release_first(StepState& state, StepState::Stored& view) {
  state.blame(view);
  const Bytes key = layout::waiting(view.store(), view.progress.waiting_first());
  TRY(const std::optional<Bytes> value, state.overlay.get(key));
  if (!value) return sql_error(sqlstate::data_corrupted, "waiting events of the view are missing");
  ByteReader in(*value);
  const size_t input = in.varint();
  BytesView list = in.rest();
  TRY(const Changes events, take_changes(list));
  TRY_STATUS(state.overlay.put(key, std::nullopt));
  view.progress.set_waiting_first(view.progress.waiting_first() + 1);
  const RelationId id = view.entry->relation->id;
  TRY_STATUS(state.pass({.fed = {{{id, input}, events}}, .has_waited_for = id}));
  return value->size();
}

}  // namespace

Status hold_events(StepState& state, StepState::Stored& view, std::span<StepInput> inputs) {
  const bool holds = has_waiting_events(view.progress) || !can_look_up(state, view);
  for (size_t input = 0; input < inputs.size() && holds; ++input)
    if (view.lookups.has_events[input])
      TRY_STATUS(store_events(state, view, input, std::exchange(inputs[input].changes, {})));
  return {};
}

SqlStatus release_events(const StepOrder& order, StepState& state) {
  if (order.lacks_disk) return {};
  // More than reading has added, so that the events catch up.
  const size_t bytes_wanted = state.bytes() + order.bytes_wanted();
  for (auto& [id, view] : state.views) {
    if (!has_waiting_events(view.progress) || !view.takes_rows() || !can_look_up(state, view)) continue;
    const size_t changes_wanted = state.bytes() + 2 * bytes_wanted;
    size_t released = 0;
    do {
      TRY(const size_t bytes, release_first(state, view));
      released += bytes;
    } while (has_waiting_events(view.progress) && released < bytes_wanted && state.bytes() < changes_wanted &&
             order.wave_rows == wave_rows_max);
  }
  return {};
}

}  // namespace asterism::streams
