// The part of a step that compares rows of other services with what the views have of them. Pure.
//
// A view keeps a mirror of each such input. A value of it has the second at which the row expires, or 0, as a varint;
// a byte that is 1 for an error; and append_row() of the needed columns, or of the error.
#pragma once

#include "front/feeds/feeds.h"
#include "services/streams/flow/step_state.h"

namespace asterism::streams {

struct StepOrder;

/// The input of a view that reads another service.
struct FeedReader {
  RelationId view = 0;
  StoreId store = 0;
  size_t input = 0;
  std::string fault{};  // then it takes no rows
};

/// What was read of one source. A pass compares all its rows; a batch that begins one has no pieces.
struct FeedBatch {
  std::vector<FeedReader> readers{};
  std::vector<std::string> columns{};
  std::vector<FeedPiece> pieces{};  // in the order in which they were read
  bool begins_pass = false, ends_pass = false;
};

struct FeedPlace {
  size_t piece = 0;
  Bytes from{};  // within it
};

struct FeedWork {
  std::shared_ptr<const FeedBatch> batch;
  FeedPlace place{};
};

/// Takes a wave at least of each batch, but begins no pass while a view releases held output. Yields
/// StepResult::feed_places.
SqlResult<std::vector<std::optional<FeedPlace>>> read_feeds(const StepOrder& order, StepState& state);

}  // namespace asterism::streams
