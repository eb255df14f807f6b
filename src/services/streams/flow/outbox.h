// The records that a view's changes yield for its sink. Pure.
#pragma once

#include "engine/base/time.h"
#include "services/streams/catalog/schema.h"
#include "services/streams/flow/flow.pb.h"
#include "services/streams/flow/overlay.h"

namespace asterism::streams {

/// Changes of weights, in the order of their rows by append_row().
using SortedWeights = std::vector<std::pair<BytesView, int64_t>>;

/// Adds entries for one step's changes. With a key, each key that changed yields its row,
/// or no value. Otherwise each copy of a row yields a record, retractions first. Errors: program_limit_exceeded.
SqlStatus fill_outbox(const Entry& view, const SortedWeights& rows, WallTime now, proto::Progress& progress,
                      Overlay& overlay);

}  // namespace asterism::streams
