#include "services/streams/flow/step_state.h"

#include "engine/base/contains.h"
#include "engine/storage/prefixed_map.h"
#include "services/streams/defects.h"
#include "services/streams/flow/exactness.h"
#include "services/streams/flow/held_output.h"
#include "services/streams/flow/layout.h"
#include "services/streams/flow/limits.h"
#include "services/streams/flow/outbox.h"
#include "services/streams/flow/row_blocks.h"
#include "services/streams/flow/row_list.h"
#include "services/streams/flow/step_lookups.h"
#include "services/streams/flow/step_time.h"

namespace asterism::streams {

static SortedWeights sorted(const StepState::Weights& weights) {
  SortedWeights all(weights.begin(), weights.end());
  std::ranges::sort(all, {}, &SortedWeights::value_type::first);
  return all;
}

static SqlResult<int64_t> total_after(int64_t total, const SortedWeights& changes) {
  for (const auto& [row, weight] : changes)
    if (__builtin_add_overflow(total, weight, &total))
      return sql_error(sqlstate::program_limit_exceeded, "the view has too many rows");
  return total;
}

static SqlStatus retracts_missing_row() {
  return sql_error(sqlstate::data_corrupted, "the view retracts a row that it does not have");
}

StepState::StepState(const Schema& of, uint32_t flow, const OrderedMap& snapshot, const AllProgress& stored,
                     const StepLimits& limits, const Defects& defects)
    : schema(of), overlay(snapshot), stored_(stored), limits_(limits), defects_(defects) {
  for (const Entry* entry : views_of(schema, flow)) {
    Stored& view = views[entry->relation->id] = {.entry = entry};
    const auto found = stored.find(view.store());
    view.is_started = found != stored.end();
    if (view.is_started) view.progress = found->second;
    if (!view.is_started) view.progress.set_revision(entry->definition.revision());
    while (std::cmp_less(view.progress.inputs_size(), view.plan().inputs.size())) view.progress.add_inputs();
    for (const Input& input : view.plan().inputs) {
      const auto read = views.find(input.relation);
      view.reads_changes |=
          read != views.end() ? read->second.reads_changes : schema.find(input.relation)->reads_changes();
    }
    view.lookups = lookup_inputs_of(view.plan());
    view.keeps_order = view.reads_changes && entry->relation->only_appends;
  }
}

SqlStatus StepState::pass(Wave wave) {
  for (auto& [id, view] : views) {
    if (!view.takes_rows()) continue;
    culprit_ = id;
    TRY_STATUS(pass_through(view, wave));
  }
  culprit_ = 0;
  return {};
}

SqlStatus StepState::change_rows(Stored& view, Changes changes) {
  TRY_STATUS(add_weights(view.rows, changes));
  Wave wave;
  wave.changed[view.entry->relation->id] = std::move(changes);
  return pass(std::move(wave));
}

/// The scan of a view that is being filled will find the other rows as they are then.
Changes StepState::scanned_part(const Relation& relation, const Changes& changes, BytesView scanned_to) const {
  if (defects_.has(defect::fill_without_cursor)) return changes;
  Changes scanned;
  for (const Change& change : changes)
    if (key_of_row(relation, change.row) < scanned_to) scanned.push_back(change);
  return scanned;
}

SqlStatus StepState::pass_through(Stored& view, Wave& wave) {
  const RelationId id = view.entry->relation->id;
  const Plan& plan = view.plan();
  std::vector<StepInput> inputs(plan.inputs.size());
  std::vector<Changes> parts(plan.inputs.size());
  for (size_t i = 0; i < inputs.size(); ++i) {
    const Entry& read = *schema.find(plan.inputs[i].relation);
    const auto fed = wave.fed.find({id, i});
    const auto changed = wave.changed.find(read.relation->id);
    if (fed != wave.fed.end()) {
      inputs[i].changes = fed->second;
    } else if (changed != wave.changed.end() && view.input(i).is_read()) {
      inputs[i].changes = changed->second;
    } else if (changed != wave.changed.end()) {
      parts[i] = scanned_part(*read.relation, changed->second, view.input(i).scanned_to());
      inputs[i].changes = parts[i];
    }
    if (const auto spread = wave.spread.find({id, i}); spread != wave.spread.end()) inputs[i].spread = spread->second;
    if (!read.relation->added_values.empty()) {
      Changes resized(inputs[i].changes.begin(), inputs[i].changes.end());
      for (Change& change : resized) set_width(*read.relation, plan.inputs[i].needed.size(), change.row);
      inputs[i].changes = parts[i] = std::move(resized);
    }
    const bool may_wait = !view.lookups.empty() && view.lookups.has_events[i];
    inputs[i].has_ended = read.reads_files() && view.input(i).is_read() && !may_wait;
  }
  if (!view.lookups.empty() && wave.has_waited_for != id) TRY_STATUS(hold_events(*this, view, inputs));
  const auto has_rows = [](const StepInput& input) { return !input.changes.empty() || !input.spread.empty(); };
  const bool has_work = !view.is_started || std::ranges::any_of(inputs, has_rows);
  StepTime time = begin_time(*this, view, wave.timed_rows_max);
  if (!has_work && (time.rows_max == 0 || !waits_for_step(view.progress, view.now))) return {};

  PrefixedMap state(overlay, layout::state(view.store()));
  TRY(StepOutput output, run_step(plan, inputs, !view.is_started, state, limits_, &time));
  end_time(*this, view, time);
  for (const Row& row : time.late) add_late(view, row);
  view.is_started = true;
  TRY_STATUS(add_weights(view.rows, output.rows));
  TRY_STATUS(add_weights(view.errors, output.errors));
  for (size_t i = 0; view.keeps_order && view.entry->definition.has_sink() && i < output.rows.size(); ++i) {
    Bytes& row = view.appended.emplace_back(Bytes(), output.rows[i].weight).first;
    append_row(output.rows[i].row, row);
    pending_bytes_ += row.size() + sizeof(view.appended[0]);
  }
  if (output.rows.empty()) return {};
  // It has some already where change_rows() ends a view's clearing.
  Changes& passed = wave.changed[id];
  if (passed.empty())
    passed = std::move(output.rows);
  else
    std::ranges::move(output.rows, std::back_inserter(passed));
  return {};
}

SqlStatus StepState::add_weights(Weights& weights, const Changes& changes) {
  constexpr size_t row_overhead_bytes = 100;
  weights.reserve(weights.size() + changes.size());
  Bytes encoded;
  for (const Change& change : changes) {
    encoded.clear();
    append_row(change.row, encoded);
    if (encoded.size() > row_bytes_max)
      return sql_error(sqlstate::program_limit_exceeded, "a row has more than {} MiB", row_bytes_max >> 20);
    const auto [at, is_new] = weights.try_emplace(encoded);
    if (is_new) pending_bytes_ += row_overhead_bytes + encoded.size();
    if (__builtin_add_overflow(at->second, change.weight, &at->second))
      return sql_error(sqlstate::program_limit_exceeded, "a row has too many copies");
    if (at->second != 0) continue;
    pending_bytes_ -= row_overhead_bytes + encoded.size();
    weights.erase(at);
  }
  if (bytes() > Overlay::bytes_max)
    return sql_error(sqlstate::program_limit_exceeded, "one step changes more than {} MiB", Overlay::bytes_max >> 20);
  return {};
}

void StepState::add_errors(Stored& view, const Changes& errors) {
  // These rows are short, and the step's limit is checked again in the next wave.
  (void)add_weights(view.errors, errors);
}

void StepState::add_late(Stored& view, const Row& row) {
  constexpr size_t late_row_bytes = 200;
  Bytes encoded;
  append_row(row, encoded);
  if (!view.late.try_emplace(std::move(encoded), 1).second) return;
  view.progress.set_late_rows(view.progress.late_rows() + 1);
  pending_bytes_ += late_row_bytes;
}

void StepState::note_table_change(const Entry& table, int64_t rows, BytesView row_list) {
  const StoreId store = table.definition.store();
  const auto [progress, is_first] = tables_.try_emplace(store);
  if (is_first && stored_.contains(store)) progress->second = stored_.at(store);
  progress->second.set_rows(progress->second.rows() + rows);
  published_[store].emplace_back(row_list);
}

void StepState::fail_view(Stored& view, std::string reason) {
  if (view.has_failed()) return;
  view.progress.set_failure(std::move(reason));
  const Relation& failed = *view.entry->relation;
  for (auto& [id, other] : views)
    if (contains(other.plan().inputs, failed.id, &Input::relation))
      fail_view(other, fmt::format("it reads view {}, which has failed", failed.name));
}

SqlStatus StepState::store_weights(const Bytes& prefix, const SortedWeights& weights) {
  for (const auto& [row, change] : weights) {
    Bytes key;
    key.reserve(prefix.size() + row.size());
    key.append(prefix).append(row);
    TRY(const std::optional<Bytes> before, overlay.get(key));
    int64_t weight = before ? static_cast<int64_t>(ByteReader(*before).varint()) : 0;
    if (__builtin_add_overflow(weight, change, &weight))
      return sql_error(sqlstate::program_limit_exceeded, "a row has too many copies");
    if (weight < 0) return retracts_missing_row();
    TRY_STATUS(overlay.put(std::move(key),
                           weight == 0 ? std::nullopt : std::optional(stored_value(static_cast<uint64_t>(weight)))));
  }
  return {};
}

SqlStatus StepState::store_single(Stored& view, const SortedWeights& rows) {
  if (view.progress.has_row_spans()) widen_span(*view.progress.mutable_row_spans()->mutable_single(), rows);
  return store_weights(layout::rows(view.store()), rows);
}

SqlStatus StepState::store_appended(Stored& view, const SortedWeights& rows) {
  if (rows.empty()) return {};
  if (std::ranges::any_of(rows, [](const auto& change) { return change.second < 0; })) return retracts_missing_row();
  if (!view.progress.has_row_spans()) {
    TRY(*view.progress.mutable_row_spans(), initial_row_spans(overlay, view.store()));
  }
  TRY(const SortedWeights others, add_to_blocks(view.store(), rows, *view.progress.mutable_row_spans(), overlay));
  return store_single(view, others);
}

void StepState::publish(StoreId store, const SortedWeights& rows) {
  if (rows.empty()) return;
  std::vector<Bytes>& lists = published_[store];
  for (const auto& [row, weight] : rows) {
    if (lists.empty() || lists.back().size() >= page_bytes) lists.emplace_back();
    append_change(weight, row, lists.back());
  }
}

Status StepState::store_progress(StoreId store, const proto::Progress& progress) {
  Bytes encoded = progress.SerializeAsString();
  const auto before = stored_.find(store);
  if (before != stored_.end() && before->second.SerializeAsString() == encoded) return {};
  return overlay.put(layout::progress(store), std::move(encoded));
}

void StepState::note_partial(Stored& view, const Finishing& finishing) const {
  view.is_partial = !view.progress.is_filled() || is_in_pass(view.progress) || !is_exact(view.progress);
  view.awaits_pass = finishing.awaiting_pass.contains(view.store());
  for (const Input& input : view.plan().inputs) {
    const auto read = views.find(input.relation);
    if (read == views.end()) continue;
    view.is_partial |= read->second.is_partial;
    view.awaits_pass |= read->second.awaits_pass;
  }
}

Status StepState::write_output(Stored& view, const SortedWeights& changes, const Finishing& finishing) {
  proto::Progress& progress = view.progress;
  TRY_STATUS(update_key_index(*view.entry, changes, overlay));
  const auto before = stored_.find(view.store());
  const bool is_first_filling = progress.revision() == 0 && (before == stored_.end() || !before->second.is_filled());
  if (is_first_filling && view.entry->definition.sink().skips_filling()) return {};
  if (view.keeps_order)
    return fill_outbox_in_order(*view.entry, {view.appended.begin(), view.appended.end()}, finishing.now, progress,
                                overlay);
  // Each row of a view that only appends is final. Such rows wait in the outbox, where they keep their order.
  if (view.is_partial && !view.entry->relation->only_appends) progress.set_is_holding(true);
  const bool holds_changes = progress.is_holding();
  HeldOutput held(*view.entry, progress, overlay);
  if (holds_changes) TRY_STATUS(held.hold(changes));
  // The last state of a view that has failed is never completed.
  const bool is_complete = !view.is_partial && !view.awaits_pass && !view.has_failed();
  if (finishing.releases_output && is_complete) progress.set_is_holding(false);
  if (finishing.releases_output && is_releasing(progress) && !view.has_failed())
    TRY_STATUS(held.release_page(finishing.now));
  if (holds_changes) return {};
  TRY(const SortedWeights rest, held.cancel(changes));
  return fill_outbox(*view.entry, rest, finishing.now, progress, overlay);
}

SqlStatus StepState::finish_view(Stored& view, const Finishing& finishing) {
  const SortedWeights changes = sorted(view.rows);
  const SortedWeights error_changes = sorted(view.errors);
  TRY(const int64_t rows, total_after(view.progress.rows(), changes));
  TRY(const int64_t errors, total_after(view.progress.errors(), error_changes));
  view.progress.set_rows(rows);
  view.progress.set_errors(errors);
  if (view.entry->relation->only_appends)
    TRY_STATUS(store_appended(view, changes));
  else
    TRY_STATUS(store_single(view, changes));
  TRY_STATUS(store_weights(layout::errors(view.store()), error_changes));
  TRY_STATUS(store_weights(layout::late(view.store()), sorted(view.late)));
  if (view.entry->definition.has_sink()) {
    if (!stored_.contains(view.store())) TRY_STATUS(overlay.put(layout::sink(view.store()), Bytes()));
    TRY_STATUS(write_output(view, changes, finishing));
  }
  publish(view.store(), changes);
  return store_progress(view.store(), view.progress);
}

SqlResult<StepState::Published> StepState::finish(const Finishing& finishing) {
  for (auto& [id, view] : views) {
    note_partial(view, finishing);
    // A stored progress says that the view is started.
    if (!view.is_started && !view.has_failed()) continue;
    culprit_ = id;
    TRY_STATUS(finish_view(view, finishing));
  }
  culprit_ = 0;
  for (const auto& [store, progress] : tables_) TRY_STATUS(store_progress(store, progress));
  return std::move(published_);
}

}  // namespace asterism::streams
