// A view's stored copy of the rows of one source in another service. Pure.
//
// A stored value has the second at which the row expires, or 0, as a varint; a byte that is 1 for an error; and
// append_row() of the needed columns, or of the error.
#pragma once

#include "front/feeds/change_log.h"
#include "services/streams/flow/step_state.h"
#include "services/streams/source/feed_decoder.h"

namespace asterism::streams {

/// A Mirror collects the changes of the present wave. The state and the view must outlive it.
class Mirror {
 public:
  /// `columns` names the columns of the rows that are passed to the mirror.
  Mirror(StepState& state, StepState::Stored& view, size_t input, const std::vector<std::string>& columns);

  proto::InputProgress& progress() const { return view_.input(input_); }

  /// Reads the mirror's rows in `range`, and shortens the range if there are too many.
  Status load(FeedRange& range, size_t rows_max);
  /// Replaces the mirror's rows in `range`, which may end before the loaded range. Returns how many rows it compared.
  Result<size_t> replace(const FeedRange& range, std::span<const FeedRow> rows, bool keeps_vanished);
  /// Applies a change, which must have its keys. A row with unknown values is stored as expired, to be read again.
  Status take(const LoggedChange& logged, bool trusts_values);

  /// Adds the collected changes to the wave, which refers to them until end_wave().
  void add_to(StepState::Wave& wave);
  void end_wave() { rows_.clear(); }

 private:
  Status change(const Bytes& key, BytesView before, const FeedRow* after);
  Status note_expiry(BytesView key, uint64_t second, bool is_added);

  StepState& state_;
  StepState::Stored& view_;
  const size_t input_;
  const Bytes prefix_;
  FeedDecoder decoder_;
  std::vector<std::pair<Bytes, Bytes>> stored_;
  Changes rows_, errors_;
};

}  // namespace asterism::streams
