#include "services/streams/flow/summary.h"

#include <deque>

#include "services/streams/dataflow/lookups.h"
#include "services/streams/defects.h"
#include "services/streams/flow/row_list.h"
#include "services/streams/source/record_decoder.h"

namespace asterism::streams {

namespace {

constexpr size_t summary_bytes_wanted = 1 << 20, piece_memory_wanted = 1 << 20;
/// The leader reads such records itself, in smaller waves.
constexpr size_t summary_bytes_max = 8 << 20;
constexpr StepLimits summary_limits{.bytes_max = 64 << 20, .work_max = wave_limits.work_max};

Bytes row_list_of(const Changes& changes) {
  Bytes list;
  for (const Change& change : changes) append_change(change.weight, change.row, list);
  return list;
}

Result<Changes> changes_in(BytesView list) { return take_changes(list); }

void move_changes(Changes from, Changes& to) {
  if (to.empty())
    to = std::move(from);
  else
    std::ranges::move(from, std::back_inserter(to));
}

void advance_by(const proto::Summary::Piece& piece, const proto::Summary::Share& share,
                proto::PartitionProgress& partition) {
  const proto::PartitionProgress& times = share.partition();
  if (times.has_latest_event()) partition.set_latest_event(times.latest_event());
  if (times.has_time()) partition.set_time(times.time());
  partition.clear_leap();
  if (times.has_leap()) partition.set_leap(times.leap());
  partition.set_offset(piece.next());
  if (piece.has_last_record()) *partition.mutable_last_record() = piece.last_record();
}

}  // namespace

std::optional<proto::Request::Summarize> request_for(const Schema& schema, const std::vector<ViewProgress>& views,
                                                     const Backlog& backlog) {
  const auto& [id, offset] = backlog.place;
  proto::Request::Summarize request;
  request.set_source(id.source);
  request.set_topic_id(backlog.topic_id);
  request.set_partition(id.partition);
  request.set_from(offset);
  request.set_until(backlog.until);
  for (const auto& [view, progress] : views) {
    // It is about to begin again.
    if (progress->has_clearing_from()) continue;
    for (int number = 0; number < progress->inputs_size(); ++number) {
      const proto::InputProgress& input = progress->inputs(number);
      const bool reads_it = view->relation->plan->inputs[static_cast<size_t>(number)].relation == id.source;
      if (!reads_it || id.partition >= input.partitions_size()) continue;
      if (input.partitions(id.partition).offset() != offset) continue;
      if (!takes_summaries(*schema.find(id.source), input, id.partition)) return std::nullopt;
      proto::Request::Summarize::Reader& reader = *request.add_readers();
      reader.set_view(view->relation->id);
      reader.set_input(static_cast<uint32_t>(number));
      *reader.mutable_partition() = input.partitions(id.partition);
    }
  }
  return request.readers().empty() ? std::nullopt : std::optional(std::move(request));
}

bool takes_summaries(const Entry& source, const proto::InputProgress& input, int32_t partition) {
  return !source.definition.source().has_watermark() || has_own_watermark(source, input, partition);
}

std::optional<int> share_of(const proto::Request::Summarize& request, RelationId view, size_t input) {
  for (int place = 0; place < request.readers_size(); ++place)
    if (request.readers(place).view() == view && request.readers(place).input() == input) return place;
  return std::nullopt;
}

SummaryWriter::SummaryWriter(std::shared_ptr<const Schema> schema, proto::Request::Summarize request,
                             const Defects& defects)
    : schema_(std::move(schema)), request_(std::move(request)), defects_(defects) {
  piece_.set_from(request_.from());
  piece_.set_next(request_.from());
}

Result<SummaryWriter> SummaryWriter::create(std::shared_ptr<const Schema> schema, proto::Request::Summarize request,
                                            const Defects& defects) {
  SummaryWriter writer(std::move(schema), std::move(request), defects);
  const Entry* source = writer.schema_->find(writer.request_.source());
  if (source == nullptr || !source->reads_topic()) return fail(ErrorCode::not_found, "the source was dropped");
  for (const proto::Request::Summarize::Reader& reader : writer.request_.readers()) {
    const Entry* view = writer.schema_->find(reader.view());
    const Plan* plan = view == nullptr ? nullptr : view->relation->plan.get();
    if (plan == nullptr || reader.input() >= plan->inputs.size() ||
        plan->inputs[reader.input()].relation != source->relation->id)
      return fail(ErrorCode::not_found, "a view was dropped");
    Share& share = writer.shares_.emplace_back(plan, reader.input(), spread_part_of(*plan, reader.input()));
    *share.progress.add_partitions() = reader.partition();
    share.exits.resize(share.part.exits.size());
    add_needed(plan->inputs[reader.input()], writer.needed_);
  }
  return writer;
}

bool SummaryWriter::has_room() const { return next() < request_.until() && bytes_ < summary_bytes_wanted; }

SqlStatus SummaryWriter::add(const RecordPage& page) {
  RecordDecoder decoder(source(), needed_);
  const uint64_t end = std::min(page.next, request_.until());
  const uint64_t first = defects_.has(defect::summarize_checked_record) ? page.first : next();
  for (auto rest = records_between(page, first, end); next() < end && has_room();) {
    const auto wave = rest.first(std::min(rest.size(), piece_rows));
    rest = rest.subspan(wave.size());
    const RecordDecoder::Decoded decoded = decoder.decode(page, wave);
    for (Share& share : shares_) {
      share.errors.insert(share.errors.end(), decoded.errors.begin(), decoded.errors.end());
      const std::optional<Changes> timely = timely_rows(source(), decoded.rows, 0, share.progress, defects_);
      if (timely) share.dropped_rows += decoded.rows.size() - timely->size();
      TRY_STATUS(add_rows(share, timely ? *timely : decoded.rows));
    }
    piece_.set_next(rest.empty() ? end : rest.front().offset);
    piece_.set_records(piece_.records() + wave.size());
    if (!wave.empty()) *piece_.mutable_last_record() = mark_of(wave.back());
    if (is_piece_full()) end_piece();
  }
  if (bytes_ <= summary_bytes_max) return {};
  return sql_error(sqlstate::program_limit_exceeded, "a summary has more than {} MiB", summary_bytes_max >> 20);
}

SqlStatus SummaryWriter::add_rows(Share& share, const Changes& rows) {
  // Its events may have to wait, so the leader takes them as it takes those of a page.
  if (!lookup_inputs_of(*share.plan).empty()) {
    if (!share.exits.empty()) move_changes(rows, share.exits[0]);
    return {};
  }
  TRY(SpreadOutput output, run_spread_part(*share.plan, share.part, rows, summary_limits));
  move_changes(std::move(output.errors), share.errors);
  for (Row& row : output.late) share.late.push_back({.row = std::move(row)});
  for (size_t i = 0; i < share.exits.size(); ++i) {
    move_changes(std::move(output.exits[i]), share.exits[i]);
    if (const std::optional<uint32_t> aggregate = share.part.exits[i].aggregate) {
      TRY(share.exits[i], partial_groups(*share.plan, *aggregate, share.exits[i], summary_limits));
    }
  }
  return {};
}

bool SummaryWriter::is_piece_full() const {
  size_t memory = 0;
  const auto is_full = [&](const Changes& changes) {
    for (const Change& change : changes) memory += memory_of(change.row);
    return changes.size() >= piece_rows || memory >= piece_memory_wanted;
  };
  return std::ranges::any_of(shares_, [&](const Share& share) {
    return is_full(share.errors) || is_full(share.late) || std::ranges::any_of(share.exits, is_full);
  });
}

void SummaryWriter::end_piece() {
  for (Share& share : shares_) {
    proto::Summary::Share& written = *piece_.add_shares();
    for (size_t i = 0; i < share.exits.size(); ++i) {
      proto::Summary::Exit& exit = *written.add_exits();
      exit.set_place(share.part.exits[i].place);
      exit.set_changes(row_list_of(std::exchange(share.exits[i], {})));
    }
    written.set_errors(row_list_of(std::exchange(share.errors, {})));
    written.set_late(row_list_of(std::exchange(share.late, {})));
    written.set_dropped_rows(std::exchange(share.dropped_rows, 0));
    *written.mutable_partition() = share.progress.partitions(0);
  }
  bytes_ += piece_.ByteSizeLong();
  const uint64_t end = next();
  *summary_.add_pieces() = std::exchange(piece_, {});
  piece_.set_from(end);
  piece_.set_next(end);
}

proto::Summary SummaryWriter::finish() {
  if (piece_.next() > piece_.from()) end_piece();
  return std::move(summary_);
}

SqlStatus take_piece(const proto::Summary::Piece& piece, int32_t partition,
                     const std::map<std::pair<RelationId, size_t>, int>& readers, StepState& state) {
  std::deque<Changes> kept;
  StepState::Wave wave;
  for (const auto& [place, number] : readers) {
    StepState::Stored& view = state.views.at(place.first);
    const proto::Summary::Share& share = piece.shares(number);
    view.progress.set_records(view.progress.records() + piece.records());
    view.progress.set_late_rows(view.progress.late_rows() + share.dropped_rows());
    advance_by(piece, share, *view.input(place.second).mutable_partitions(partition));
    TRY(const Changes errors, changes_in(share.errors()));
    state.add_errors(view, errors);
    TRY(const Changes late, changes_in(share.late()));
    for (const Change& change : late) state.add_late(view, change.row);
    for (const proto::Summary::Exit& exit : share.exits()) {
      TRY(kept.emplace_back(), changes_in(exit.changes()));
      if (view.lookups.empty())
        wave.spread[place].push_back({.place = exit.place(), .changes = kept.back()});
      else
        wave.fed.try_emplace(place, kept.back());
    }
  }
  return state.pass(std::move(wave));
}

}  // namespace asterism::streams
