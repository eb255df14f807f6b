#include "services/streams/flow/step_feeds.h"

#include <deque>

#include "services/streams/defects.h"
#include "services/streams/flow/held_output.h"
#include "services/streams/flow/layout.h"
#include "services/streams/flow/step.h"
#include "services/streams/source/feed_decoder.h"

namespace asterism::streams {

namespace {

/// What one view has of one source, and its changes in the present wave.
class Mirror {
 public:
  Mirror(StepState& state, StepState::Stored& view, size_t input, const std::vector<std::string>& columns)
      : state_(state),
        view_(view),
        input_(input),
        prefix_(layout::mirror(view.store(), input)),
        decoder_(*state.schema.find(view.plan().inputs[input].relation), view.plan().inputs[input].needed, columns) {}

  proto::InputProgress& progress() const { return view_.input(input_); }

  /// Reads its rows in the range, and ends that earlier where there are too many.
  Status load(FeedRange& range, size_t rows_max) {
    stored_.clear();
    if (range.is_one_key()) {
      TRY(std::optional<Bytes> value, state_.overlay.get(prefix_ + range.from));
      if (value) stored_.emplace_back(range.from, std::move(*value));
      return {};
    }
    size_t bytes = 0;
    const Bytes end = range.to.empty() ? layout::end_of(prefix_) : prefix_ + range.to;
    return state_.overlay.scan(prefix_ + range.from, end, [&](BytesView key, BytesView value) {
      key.remove_prefix(prefix_.size());
      const bool is_full = stored_.size() >= rows_max || bytes >= FeedSource::page_bytes;
      if (is_full)
        range.to = key;
      else
        stored_.emplace_back(key, value);
      bytes += value.size();
      return !is_full;
    });
  }

  /// Makes these its rows in the range, which may end before the one that was loaded. Yields how many it has compared.
  Result<size_t> replace(const FeedRange& range, std::span<const FeedRow> rows, bool keeps_vanished) {
    auto stored = stored_.begin();
    for (const FeedRow& row : rows) {
      for (; stored != stored_.end() && stored->first < row.key; ++stored)
        if (!keeps_vanished) TRY_STATUS(change(stored->first, stored->second, nullptr));
      const bool is_stored = stored != stored_.end() && stored->first == row.key;
      TRY_STATUS(change(row.key, is_stored ? BytesView(stored++->second) : BytesView(), &row));
    }
    for (; stored != stored_.end() && (range.to.empty() || stored->first < range.to); ++stored)
      if (!keeps_vanished) TRY_STATUS(change(stored->first, stored->second, nullptr));
    return std::max<size_t>({1, rows.size(), stored_.size()});
  }

  /// The wave refers to its changes until end_wave().
  void add_to(StepState::Wave& wave) {
    state_.add_errors(view_, std::exchange(errors_, {}));
    wave.fed[{view_.entry->relation->id, input_}] = rows_;
  }
  void end_wave() { rows_.clear(); }

 private:
  struct Head {
    uint64_t expires_s = 0;
    bool is_error = false;
    BytesView row{};

    static Head of(BytesView value) {
      ByteReader in(value);
      return {.expires_s = in.varint(), .is_error = in.u8() != 0, .row = in.rest()};
    }
  };

  /// `before` is empty, and `after` null, where there is no row.
  Status change(const Bytes& key, BytesView before, const FeedRow* after) {
    Bytes value;
    std::expected<Row, Row> decoded;
    if (after != nullptr) {
      decoded = decoder_.decode(*after);
      Bytes row;
      append_row(decoded ? *decoded : decoded.error(), row);
      if (row.size() > row_bytes_max) {
        decoded = decoder_.decode(
            {.values = after->values, .fault = fmt::format("the row has more than {} MiB", row_bytes_max >> 20)});
        append_row(decoded.error(), row = {});
      }
      ByteWriter(value).varint(static_cast<uint64_t>(after->expires_s));
      ByteWriter(value).u8(!decoded);
      value += row;
    }
    if (value == before) return {};
    const Head old = Head::of(before), fresh = Head::of(value);
    if (old.expires_s != fresh.expires_s) {
      TRY_STATUS(note_expiry(key, old.expires_s, false));
      TRY_STATUS(note_expiry(key, fresh.expires_s, true));
    }
    if (old.row != fresh.row || old.is_error != fresh.is_error) {
      view_.progress.set_records(view_.progress.records() + 1);
      if (ByteReader in(old.row); !before.empty()) {
        TRY(Row row, read_row(in));
        (old.is_error ? errors_ : rows_).push_back({.row = std::move(row), .weight = -1});
      }
      if (after != nullptr)
        (decoded ? rows_ : errors_).push_back({.row = std::move(decoded ? *decoded : decoded.error())});
    }
    return state_.overlay.put(prefix_ + key, after != nullptr ? std::optional(std::move(value)) : std::nullopt);
  }

  Status note_expiry(BytesView key, uint64_t second, bool is_added) {
    if (second == 0) return {};
    progress().set_expiring_rows(is_added ? progress().expiring_rows() + 1 : progress().expiring_rows() - 1);
    return state_.overlay.put(layout::numbered(layout::expiries(view_.store(), input_), second).append(key),
                              is_added ? std::optional(Bytes()) : std::nullopt);
  }

  StepState& state_;
  StepState::Stored& view_;
  const size_t input_;
  const Bytes prefix_;
  FeedDecoder decoder_;
  std::vector<std::pair<Bytes, Bytes>> stored_;
  Changes rows_, errors_;
};

/// Of the readers that take rows. It notes the beginning of a pass.
std::deque<Mirror> mirrors_of(const FeedBatch& batch, StepState& state) {
  std::deque<Mirror> mirrors;
  for (const FeedReader& reader : batch.readers) {
    const auto view = state.views.find(reader.view);
    if (view == state.views.end() || view->second.store() != reader.store || view->second.has_failed()) continue;
    proto::InputProgress& progress = view->second.input(reader.input);
    progress.set_fault(reader.fault);
    if (!reader.fault.empty()) continue;
    progress.set_passes_begun(progress.passes_begun() + batch.begins_pass);
    mirrors.emplace_back(state, view->second, reader.input, batch.columns);
  }
  return mirrors;
}

/// Compares some rows from the place on, and advances it. Yields how many.
Result<size_t> compare_some(const StepOrder& order, const FeedBatch& batch, std::deque<Mirror>& mirrors,
                            size_t rows_max, FeedPlace& place) {
  const FeedPiece& piece = batch.pieces[place.piece];
  FeedRange range{.from = std::max(place.from, piece.range.from), .to = piece.range.to};
  std::span<const FeedRow> rows(std::ranges::lower_bound(piece.rows, range.from, {}, &FeedRow::key), piece.rows.end());
  if (rows.size() > rows_max) range.to = rows[rows_max].key;
  for (Mirror& mirror : mirrors) TRY_STATUS(mirror.load(range, rows_max));
  const bool ends_piece = range.to == piece.range.to;
  if (!ends_piece) rows = {rows.begin(), std::ranges::lower_bound(rows, range.to, {}, &FeedRow::key)};
  const bool keeps_vanished = order.defects.has(defect::keep_vanished_rows) && !range.is_one_key();
  size_t most = 1;
  for (Mirror& mirror : mirrors) {
    TRY(const size_t compared, mirror.replace(range, rows, keeps_vanished));
    most = std::max(most, compared);
  }
  place = ends_piece ? FeedPlace{.piece = place.piece + 1} : FeedPlace{.piece = place.piece, .from = range.to};
  return most;
}

SqlResult<std::optional<FeedPlace>> read_feed(const StepOrder& order, const FeedWork& work, StepState& state) {
  const FeedBatch& batch = *work.batch;
  // Otherwise passes that follow one another would keep all output from a sink.
  const auto releases = [](const auto& each) {
    return is_releasing(each.second.progress) && !each.second.has_failed();
  };
  if (batch.begins_pass && std::ranges::any_of(state.views, releases)) return work.place;
  std::deque<Mirror> mirrors = mirrors_of(batch, state);
  const size_t bytes_wanted = state.bytes() + order.bytes_wanted();
  WavePace pace(order.writers, order.wave_rows);
  for (FeedPlace place = work.place; place.piece < batch.pieces.size();) {
    for (size_t rows = 0; rows < pace.rows() && place.piece < batch.pieces.size() && state.bytes() < bytes_wanted;) {
      TRY(const size_t compared, compare_some(order, batch, mirrors, pace.rows() - rows, place));
      rows += compared;
    }
    StepState::Wave wave;
    for (Mirror& mirror : mirrors) mirror.add_to(wave);
    TRY_STATUS(state.pass(std::move(wave)));
    for (Mirror& mirror : mirrors) mirror.end_wave();
    pace.end_wave();
    const bool has_room = state.bytes() < bytes_wanted && order.wave_rows == wave_rows_max && pace.has_time();
    if (!has_room && place.piece < batch.pieces.size()) return place;
  }
  for (const Mirror& mirror : mirrors) {
    if (!batch.ends_pass) break;
    mirror.progress().set_passes_ended(mirror.progress().passes_begun());
    mirror.progress().set_is_read(true);
  }
  return std::nullopt;
}

void spread_faults(StepState& state) {
  for (auto& [id, view] : state.views) {
    std::string fault;
    for (size_t input = 0; input < view.plan().inputs.size() && fault.empty(); ++input) {
      const auto read = state.views.find(view.plan().inputs[input].relation);
      fault = read != state.views.end() ? read->second.progress.source_fault() : view.input(input).fault();
    }
    view.progress.set_source_fault(std::move(fault));
  }
}

}  // namespace

SqlResult<std::vector<std::optional<FeedPlace>>> read_feeds(const StepOrder& order, StepState& state) {
  std::vector<std::optional<FeedPlace>> places;
  for (const FeedWork& work : order.news.feeds) {
    TRY(places.emplace_back(), read_feed(order, work, state));
  }
  spread_faults(state);
  return places;
}

}  // namespace asterism::streams
