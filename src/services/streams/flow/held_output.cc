#include "services/streams/flow/held_output.h"

#include <deque>

#include "services/streams/flow/layout.h"
#include "services/streams/flow/limits.h"
#include "services/streams/flow/row_list.h"

namespace asterism::streams {

HeldOutput::HeldOutput(const Entry& view, proto::Progress& progress, Overlay& overlay)
    : view_(view), progress_(progress), overlay_(overlay), prefix_(layout::held(view.definition.store())) {}

Bytes HeldOutput::place_of(BytesView sink_key, BytesView row, bool is_addition) const {
  Bytes place = prefix_;
  ByteWriter(place).sized(sink_key);
  ByteWriter(place).u8(is_addition);
  place += row;
  return place;
}

Result<int64_t> HeldOutput::copies_at(const Bytes& place) const {
  TRY(const std::optional<Bytes> value, overlay_.get(place));
  return value ? static_cast<int64_t>(ByteReader(*value).varint()) : 0;
}

Status HeldOutput::set_copies(Bytes place, int64_t before, int64_t after) {
  if (before == after) return {};
  progress_.set_held_rows(progress_.held_rows() + (before == 0) - (after == 0));
  if (after == 0) return overlay_.put(std::move(place), std::nullopt);
  return overlay_.put(std::move(place), stored_value(static_cast<uint64_t>(after)));
}

/// Yields what is left of the weight.
Result<int64_t> HeldOutput::cancel_row(BytesView sink_key, BytesView row, int64_t weight) {
  // No retraction is held for a sink that has never had a row.
  const bool is_sink_empty = progress_.outbox_end() == 0 && !view_.definition.sink().skips_filling();
  if (progress_.held_rows() == 0 || (weight > 0 && is_sink_empty)) return weight;
  Bytes opposite = place_of(sink_key, row, weight < 0);
  TRY(const int64_t held, copies_at(opposite));
  const int64_t cancelled = std::min(held, std::abs(weight));
  TRY_STATUS(set_copies(std::move(opposite), held, held - cancelled));
  return weight < 0 ? weight + cancelled : weight - cancelled;
}

Status HeldOutput::hold(const SortedWeights& changes) {
  progress_.clear_released_to();
  TRY(const std::vector<Bytes> sink_keys, sink_keys_of(view_, changes));
  for (size_t i = 0; i < changes.size(); ++i) {
    const auto& [row, weight] = changes[i];
    TRY(const int64_t left, cancel_row(sink_keys[i], row, weight));
    if (left == 0) continue;
    Bytes place = place_of(sink_keys[i], row, left > 0);
    TRY(const int64_t held, copies_at(place));
    TRY_STATUS(set_copies(std::move(place), held, held + std::abs(left)));
  }
  return {};
}

Result<SortedWeights> HeldOutput::cancel(const SortedWeights& changes) {
  if (progress_.held_rows() == 0) return changes;
  TRY(const std::vector<Bytes> sink_keys, sink_keys_of(view_, changes));
  SortedWeights rest;
  for (size_t i = 0; i < changes.size(); ++i) {
    const auto& [row, weight] = changes[i];
    TRY(const int64_t left, cancel_row(sink_keys[i], row, weight));
    if (left != 0) rest.emplace_back(row, left);
  }
  return rest;
}

Status HeldOutput::release_page(WallTime now) {
  struct Taken {
    Bytes place;
    int64_t held = 0, released = 0;
  };
  // Without a key each copy is a record, so the copies of one row may need several pages.
  const bool sends_copies = view_.definition.sink().key().empty();
  std::deque<Taken> page;
  size_t bytes = 0;
  const auto take = [&](BytesView place, BytesView value) {
    const auto held = static_cast<int64_t>(ByteReader(value).varint());
    const auto fitting = static_cast<int64_t>(1 + (page_bytes - bytes) / place.size());
    const int64_t released = sends_copies ? std::min(held, fitting) : held;
    page.push_back({.place = Bytes(place), .held = held, .released = released});
    bytes += place.size() * static_cast<size_t>(sends_copies ? released : 1);
    return bytes < page_bytes;
  };
  TRY_STATUS(overlay_.scan(prefix_ + progress_.released_to(), after_prefix(prefix_), take));
  if (page.empty()) return fail(ErrorCode::corrupt, "{} held rows of the view are missing", progress_.held_rows());

  SortedWeights rows;
  for (const Taken& each : page) {
    ByteReader in(BytesView(each.place).substr(prefix_.size()));
    in.sized();
    const bool is_addition = in.u8() != 0;
    rows.emplace_back(in.rest(), is_addition ? each.released : -each.released);
    TRY_STATUS(set_copies(each.place, each.held, each.held - each.released));
  }
  progress_.set_released_to(progress_.held_rows() > 0 ? page.back().place.substr(prefix_.size()) : "");
  return fill_outbox(view_, rows, now, progress_, overlay_);
}

}  // namespace asterism::streams
