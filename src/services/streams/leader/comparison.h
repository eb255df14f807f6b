// Reads all rows of a source, page by page, for a comparison with the mirrors of views.
#pragma once

#include "services/streams/flow/flows.h"
#include "services/streams/flow/step_feeds.h"

namespace asterism::streams {

struct StoredKeys {
  std::vector<Bytes> keys;
  std::optional<Bytes> next;
};
/// Returns a page of the flow's keys under `prefix`, with the prefix removed. An empty `to` means the prefix's end.
Task<Result<StoredKeys>> stored_keys(Flows& flows, uint32_t flow, Bytes prefix, Bytes from, Bytes to);
/// Takes a page of `keys`, and reads their rows into the batch. After an error the keys are back in `keys`.
Task<Status> read_changed(FeedSource& source, ChangedKeys& keys, FeedBatch& batch);

/// Scans the source. If its rows are unordered, the comparison then also looks up each key of each reader's mirror.
class Comparison {
 public:
  /// The flows must outlive it.
  static Task<Result<Comparison>> begin(Flows& flows, uint32_t flow, const FeedShape& shape,
                                        std::vector<FeedReader> readers);

  /// Reads the next page, and sets FeedBatch::ends_pass. After an error the batch keeps the rows read so far.
  Task<Status> read_page(FeedSource& source, FeedBatch& batch);

 private:
  Comparison(Flows& flows, uint32_t flow) : flows_(&flows), flow_(flow) {}

  Flows* flows_;
  uint32_t flow_;
  std::optional<Bytes> from_ = Bytes();
  std::vector<Bytes> mirrors_;  // the prefixes of the mirrors whose keys remain to be looked up
  Bytes mirror_from_;
  ChangedKeys unconfirmed_;
};

}  // namespace asterism::streams
