// The records that a view's changes yield for its sink. Pure.
#pragma once

#include "engine/base/time.h"
#include "services/streams/catalog/schema.h"
#include "services/streams/flow/flow.pb.h"
#include "services/streams/flow/overlay.h"

namespace asterism::streams {

/// Changes of weights, in the order of their rows by append_row().
using SortedWeights = std::vector<std::pair<BytesView, int64_t>>;

/// For each row its key in the view's sink: the same bytes where the target holds keys equal, and none if it has no
/// key. Errors: corrupt.
Result<std::vector<Bytes>> sink_keys_of(const Entry& view, const SortedWeights& rows);
/// Applies one step's changes to the index of Sink.has_key_index, if the view has one. Errors: too_large, corrupt.
Status update_key_index(const Entry& view, const SortedWeights& rows, Overlay& overlay);
/// Adds entries for changes that the view's rows and its key index have already. With a key, each key that changed
/// yields one of its rows, or no value. Otherwise each copy of a row yields a record, retractions first; a queue gets
/// none of these. Keys and values are JSON objects, but for a sink of keys (FeedSink::Row) and one with Sink.value.
/// A value for an Iceberg table is append_row(). Errors: too_large.
Status fill_outbox(const Entry& view, const SortedWeights& rows, WallTime now, proto::Progress& progress,
                   Overlay& overlay);
/// The same for rows that are only added, in any order, which the records keep. With a key, each row still yields one.
Status fill_outbox_in_order(const Entry& view, const SortedWeights& rows, WallTime now, proto::Progress& progress,
                            Overlay& overlay);
/// Adds entries for a page of the view's rows from Progress.resend_from on, and advances that.
Status refill_outbox(const Entry& view, WallTime now, proto::Progress& progress, Overlay& overlay);
/// Whether the view needs Sink.has_key_index: it can remove rows, and the key is not its first columns or has forms.
bool needs_key_index(const proto::Definition& view);

}  // namespace asterism::streams
