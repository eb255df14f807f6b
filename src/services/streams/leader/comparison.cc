#include "services/streams/leader/comparison.h"

#include "services/streams/flow/layout.h"
#include "services/streams/flow/pair_list.h"
#include "services/streams/leader/cursors.h"

namespace asterism::streams {

Task<Result<StoredKeys>> stored_keys(Flows& flows, uint32_t flow, Bytes prefix, Bytes from, Bytes to) {
  while (flows.replica(flow) != nullptr && flows.replica(flow)->head().is_applying())
    co_await flows.changes[flow].wait();
  if (flows.replica(flow) == nullptr) co_return fail(ErrorCode::not_leader, "the flow is led elsewhere");
  proto::KeyRange range;
  range.set_from(prefix + from);
  range.set_to(to.empty() ? after_prefix(prefix) : prefix + to);
  CO_TRY(const proto::Reply::Page page, co_await read_page(flows, flows.snapshot(flow), range));
  CO_TRY(const auto pairs, read_pair_list(page.pairs()));
  StoredKeys found;
  for (const auto& [key, value] : pairs) found.keys.push_back(key.substr(prefix.size()));
  if (!page.next().empty()) found.next = page.next().substr(prefix.size());
  co_return found;
}

Task<Status> read_changed(FeedSource& source, ChangedKeys& keys, FeedBatch& batch) {
  std::vector<FeedRange> ranges = keys.take(FeedSource::page_rows);
  if (ranges.empty()) co_return Status();
  Result<std::vector<FeedPiece>> pieces = co_await source.read(ranges, keys);
  if (pieces) {
    std::ranges::move(*pieces, std::back_inserter(batch.pieces));
    co_return Status();
  }
  for (FeedRange& range : ranges) keys.add(std::move(range));
  co_return fail(pieces.error());
}

Task<Result<Comparison>> Comparison::begin(Flows& flows, uint32_t flow, const FeedShape& shape,
                                           std::vector<FeedReader> readers) {
  Comparison comparison(flows, flow);
  if (shape.is_ordered) co_return comparison;
  for (const FeedReader& reader : readers) {
    Bytes mirror = layout::mirror(reader.store, reader.input);
    CO_TRY(const StoredKeys first, co_await stored_keys(flows, flow, mirror, "", ""));
    if (!first.keys.empty() || first.next) comparison.mirrors_.push_back(std::move(mirror));
  }
  co_return comparison;
}

Task<Status> Comparison::read_page(FeedSource& source, FeedBatch& batch) {
  if (from_) {
    CO_TRY(FeedPage page, co_await source.scan(*from_));
    std::ranges::move(page.pieces, std::back_inserter(batch.pieces));
    from_ = std::move(page.next);
  } else if (unconfirmed_.empty()) {
    CO_TRY(const StoredKeys stored, co_await stored_keys(*flows_, flow_, mirrors_.back(), mirror_from_, ""));
    for (const Bytes& key : stored.keys) unconfirmed_.add(FeedRange::of_key(key));
    mirror_from_ = stored.next.value_or("");
    if (!stored.next) mirrors_.pop_back();
  }
  CO_TRY_STATUS(co_await read_changed(source, unconfirmed_, batch));
  batch.ends_pass = !from_ && mirrors_.empty() && unconfirmed_.empty();
  co_return Status();
}

}  // namespace asterism::streams
