// Keeps a view's changes from its sink while the view is filled or compared with a source. Pure.
//
// Meanwhile the changes add up below layout::held(), so those that only a half-filled state has cancel out. Later steps
// release the sums to the outbox. For each row, the view's copies are those in the outbox and the sink plus those held.
//
// A key has the sink's key with its size, a byte that is 0 for a retraction and 1 for an addition, and append_row().
// Its value is the number of copies as a varint. So the changes of one key are neighbours, and retractions come first.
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
