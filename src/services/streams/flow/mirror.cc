#include "services/streams/flow/mirror.h"

#include "services/streams/flow/layout.h"

namespace asterism::streams {

namespace {

struct MirroredRow {
  uint64_t expires_s = 0;
  bool is_error = false;
  BytesView row{};

  static MirroredRow of(BytesView value) {
    ByteReader in(value);
    return {.expires_s = in.varint(), .is_error = in.u8() != 0, .row = in.rest()};
  }
};

}  // namespace

Mirror::Mirror(StepState& state, StepState::Stored& view, size_t input, const std::vector<std::string>& columns)
    : state_(state),
      view_(view),
      input_(input),
      prefix_(layout::mirror(view.store(), input)),
      decoder_(*state.schema.find(view.plan().inputs[input].relation), view.plan().inputs[input].needed, columns) {}

Status Mirror::load(FeedRange& range, size_t rows_max) {
  stored_.clear();
  if (range.is_one_key()) {
    TRY(std::optional<Bytes> value, state_.overlay.get(prefix_ + range.from));
    if (value) stored_.emplace_back(range.from, std::move(*value));
    return {};
  }
  size_t bytes = 0;
  const Bytes end = range.to.empty() ? after_prefix(prefix_) : prefix_ + range.to;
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

Result<size_t> Mirror::replace(const FeedRange& range, std::span<const FeedRow> rows, bool keeps_vanished) {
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

Status Mirror::take(const LoggedChange& logged, bool trusts_values) {
  const Bytes& old_key = logged.before ? logged.before->key : logged.after->key;
  TRY(std::optional<Bytes> stored, state_.overlay.get(prefix_ + old_key));
  if (!logged.after) return change(old_key, stored.value_or(""), nullptr);

  FeedRow row{.key = logged.after->key, .values = logged.after->values};
  const bool moves = old_key != row.key;
  bool is_known = trusts_values && !logged.is_cut;
  if (is_known && decoder_.needs_any(logged.after->omitted)) {
    // During a comparison, a later row may have the old key already.
    is_known = stored && !MirroredRow::of(*stored).is_error && !(moves && progress().log().is_comparing());
    if (is_known) {
      ByteReader in(MirroredRow::of(*stored).row);
      TRY(const Row former, read_row(in));
      decoder_.complete(row, logged.after->omitted, former);
    }
  }
  if (!is_known) {
    row.fault = "the row is being read again";
    row.expires_s = 1;
  }
  if (moves) {
    TRY_STATUS(change(old_key, stored.value_or(""), nullptr));
    TRY(stored, state_.overlay.get(prefix_ + row.key));
  }
  return change(row.key, stored ? BytesView(*stored) : BytesView(), &row);
}

void Mirror::add_to(StepState::Wave& wave) {
  state_.add_errors(view_, std::exchange(errors_, {}));
  wave.fed[{view_.entry->relation->id, input_}] = rows_;
}

/// `before` is empty, and `after` null, where there is no row.
Status Mirror::change(const Bytes& key, BytesView before, const FeedRow* after) {
  Bytes value;
  std::expected<Row, Row> decoded;
  if (after != nullptr) {
    Bytes row;
    decoded = decoder_.decode_storable(*after, row);
    ByteWriter(value).varint(static_cast<uint64_t>(after->expires_s));
    ByteWriter(value).u8(!decoded);
    value += row;
  }
  if (value == before) return {};
  const MirroredRow old = MirroredRow::of(before), fresh = MirroredRow::of(value);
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

Status Mirror::note_expiry(BytesView key, uint64_t second, bool is_added) {
  if (second == 0) return {};
  progress().set_expiring_rows(is_added ? progress().expiring_rows() + 1 : progress().expiring_rows() - 1);
  return state_.overlay.put(layout::numbered(layout::expiries(view_.store(), input_), second).append(key),
                            is_added ? std::optional(Bytes()) : std::nullopt);
}

}  // namespace asterism::streams
