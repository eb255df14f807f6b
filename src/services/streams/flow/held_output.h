// Withholds a view's changes from its sink while the view is filled or compared with a source. Pure.
//
// Meanwhile the changes are summed under layout::held(), so those caused only by a half-filled state cancel out. Later
// steps release the sums to the outbox. A row's count in the view is its count in outbox and sink plus the held count.
//
// A stored key is the sink's key with its size, a byte (0 for a retraction, 1 for an addition), and append_row(). The
// value is the number of copies as a varint. So the changes of one sink key are adjacent, retractions first.
#pragma once

#include "services/streams/flow/outbox.h"

namespace asterism::streams {

/// Whether steps are moving held changes to the outbox.
inline bool is_releasing(const proto::Progress& progress) { return !progress.is_holding() && progress.held_rows() > 0; }

/// The arguments must outlive it. Errors of its calls: too_large, corrupt, and those of the map.
class HeldOutput {
 public:
  HeldOutput(const Entry& view, proto::Progress& progress, Overlay& overlay);

  /// Adds a step's changes to the held ones.
  Status hold(const SortedWeights& changes);
  /// Moves about a page of the held changes to the outbox.
  Status release_page(WallTime now);
  /// Lets a step's changes cancel held ones of the opposite sign. Returns what is left of the step's changes.
  Result<SortedWeights> cancel(const SortedWeights& changes);

 private:
  Bytes place_of(BytesView sink_key, BytesView row, bool is_addition) const;
  Result<int64_t> copies_at(const Bytes& place) const;
  Status set_copies(Bytes place, int64_t before, int64_t after);
  Result<int64_t> cancel_row(BytesView sink_key, BytesView row, int64_t weight);

  const Entry& view_;
  proto::Progress& progress_;
  Overlay& overlay_;
  const Bytes prefix_;
};

}  // namespace asterism::streams
