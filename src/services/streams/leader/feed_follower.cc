#include "services/streams/leader/feed_follower.h"

#include "engine/runtime/timeout.h"
#include "services/streams/defects.h"
#include "services/streams/flow/layout.h"
#include "services/streams/flow/pair_list.h"
#include "services/streams/leader/cursors.h"
#include "services/streams/source/outside.h"

namespace asterism::streams {

namespace {

constexpr int64_t second_us = 1'000'000;
constexpr Duration slow_watch_after = 5s;

const std::vector<bool>& columns_needed_by(const FeedFollower::Reader& reader) {
  return reader.view->relation->plan->inputs[reader.of.input].needed;
}

bool is_lasting(const Error& error) {
  return error.code == ErrorCode::not_found || error.code == ErrorCode::invalid_argument;
}

}  // namespace

FeedFollower::FeedFollower(Flows& flows, uint32_t flow, std::vector<Reader> readers, std::function<void()> wake)
    : flows_(flows), flow_(flow), readers_(std::move(readers)), wake_(std::move(wake)), tasks_(flows.context.executor) {
  std::set<std::string> names;
  for (const Reader& reader : readers_)
    for (std::string& name : columns_to_read(*reader.source->relation, columns_needed_by(reader)))
      names.insert(std::move(name));
  columns_.assign(names.begin(), names.end());
  tasks_.spawn(run());
}

void FeedFollower::advance(std::optional<FeedPlace> place) {
  if (place) {
    work_->place = std::move(*place);
    return wake_();
  }
  work_.reset();
  news_.wake_all();
}

const FeedFollower::Reader* FeedFollower::find(StoreId store, size_t input) const {
  const auto found = std::ranges::find_if(
      readers_, [&](const Reader& reader) { return reader.of.store == store && reader.of.input == input; });
  return found == readers_.end() ? nullptr : &*found;
}

void FeedFollower::note_progress(const AllProgress& progress) {
  for (Reader& reader : readers_) {
    const auto found = progress.find(reader.of.store);
    const auto input = static_cast<int>(reader.of.input);
    const bool had_expiring = reader.progress.expiring_rows() > 0;
    // A dropped view's progress has no inputs.
    const bool is_stored = found != progress.end() && input < found->second.inputs_size();
    reader.progress = is_stored ? found->second.inputs(input) : proto::InputProgress();
    if (!had_expiring && reader.progress.expiring_rows() > 0) news_.wake_all();
  }
}

bool FeedFollower::awaits_pass(StoreId view) const {
  const auto takes_rows = [&](const Reader& reader) { return reader.of.store == view && reader.of.fault.empty(); };
  return !has_begun_pass_ && std::ranges::any_of(readers_, takes_rows);
}

void FeedFollower::want_pass() {
  if (!is_beginning_pass_) changed_.add_all();
}

Task<void> FeedFollower::run() {
  while (true) {
    const Status ended = co_await follow();
    has_begun_pass_ = false;
    // After wrong_epoch it only has to open the source again.
    if (ended.error().code != ErrorCode::wrong_epoch) problem_ = ended.error().message;
    co_await sleep_for(pauses_.next());
  }
}

/// Gives each reader its fault, and tells the views if none can read the source.
Task<Result<std::unique_ptr<FeedSource>>> FeedFollower::open() {
  const Reader& first = readers_.front();
  auto source = co_await open_outside(flows_.context, first.source->definition.source().outside(),
                                      first.view->relation->owner, columns_);
  if (source && !(*source)->shape().obstacle.empty())
    source = fail(ErrorCode::invalid_argument, "{}", (*source)->shape().obstacle);
  if (!source && !is_lasting(source.error())) co_return fail(source.error());
  for (Reader& reader : readers_) {
    const Status fits =
        source ? check_shape((*source)->shape(), *reader.source, columns_needed_by(reader)) : fail(source.error());
    reader.of.fault = fits ? "" : fits.error().message;
    if (!source) continue;
    reader.origins = origins_in((*source)->shape(), *reader.source->relation);
    reader.warning = changed_types((*source)->shape(), *reader.source->relation, columns_needed_by(reader));
  }
  const auto is_told = [](const Reader& reader) { return reader.of.fault == reader.progress.fault(); };
  if (!source && !std::ranges::all_of(readers_, is_told)) co_await offer(new_batch());
  co_return source;
}

Task<void> FeedFollower::watch(FeedSource& source, Status& lost) {
  lost = co_await source.watch(changed_);
  news_.wake_all();
}

/// Ends only with an error.
Task<Status> FeedFollower::follow() {
  CO_TRY(const std::unique_ptr<FeedSource> source, co_await open());
  pass_.reset();
  changed_ = {};
  changed_.on_change = [this] { news_.wake_all(); };
  Status lost;
  TaskGroup watching(flows_.context.executor);
  watching.spawn(watch(*source, lost));
  while (lost && !changed_.has_all())
    if (!co_await with_timeout(slow_watch_after, woken(news_)))
      problem_ = "the feed of its source has not begun; that of a database waits for the transactions that are open";

  const auto was_compared = [](const Reader& reader) { return reader.progress.is_read(); };
  while (lost) {
    if (flows_.context.defects.has(defect::compare_once) && std::ranges::all_of(readers_, was_compared))
      changed_.take_all();
    if (!pass_ && changed_.take_all()) CO_TRY_STATUS(co_await begin_pass(*source));
    FeedBatch batch = new_batch();
    const Status read = co_await read_batch(*source, batch);
    if (!batch.pieces.empty() || batch.ends_pass) co_await offer(std::move(batch));
    if (!read && (!may_pass(read.error()) || read.error().code == ErrorCode::wrong_epoch)) co_return read;
    problem_ = read ? "" : read.error().message;
    if (read) pauses_.reset();
    if (!read) co_await sleep_for(pauses_.next());
    if (pass_ || !changed_.empty() || !lost) continue;
    const bool has_expiring =
        std::ranges::any_of(readers_, [](const Reader& each) { return each.progress.expiring_rows() > 0; });
    const Duration to_next_second = (second_us - flows_.context.clock.wall_now().us % second_us) * 1us;
    (void)co_await with_deadline(has_expiring ? flows_.context.executor.now() + to_next_second : Instant::never(),
                                 woken(news_));
  }
  co_return lost;
}

/// The views note the beginning before any row is read, so a pass that they count has read all rows after that.
Task<Status> FeedFollower::begin_pass(const FeedSource& source) {
  FeedBatch beginning = new_batch();
  beginning.begins_pass = true;
  is_beginning_pass_ = true;
  co_await offer(std::move(beginning));
  is_beginning_pass_ = false;
  has_begun_pass_ = true;
  std::vector<size_t> mirrors;
  for (size_t i = 0; i < readers_.size() && !source.shape().is_ordered; ++i) {
    CO_TRY(const Keys first, co_await stored_keys(layout::mirror(readers_[i].of.store, readers_[i].of.input), "", ""));
    if (!first.keys.empty() || first.next) mirrors.push_back(i);
  }
  pass_ = {.mirrors = std::move(mirrors)};
  co_return Status();
}

/// After an error the batch has what was read before it.
Task<Status> FeedFollower::read_batch(FeedSource& source, FeedBatch& batch) {
  CO_TRY_STATUS(co_await add_expired());
  CO_TRY_STATUS(co_await read_some(source, changed_, batch));
  const Status read = pass_ ? co_await read_page_of_pass(source, batch) : Status();
  // The clock may have been set back.
  for (const FeedPiece& piece : batch.pieces)
    for (const FeedRow& row : piece.rows)
      for (Reader& reader : readers_)
        if (row.expires_s != 0)
          reader.expired_to = std::min(reader.expired_to, layout::numbered({}, static_cast<uint64_t>(row.expires_s)));
  co_return read;
}

Task<Status> FeedFollower::read_some(FeedSource& source, ChangedKeys& keys, FeedBatch& batch) {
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

Task<Status> FeedFollower::read_page_of_pass(FeedSource& source, FeedBatch& batch) {
  Pass& pass = *pass_;
  if (pass.from) {
    CO_TRY(FeedPage page, co_await source.scan(*pass.from));
    std::ranges::move(page.pieces, std::back_inserter(batch.pieces));
    pass.from = std::move(page.next);
  } else if (pass.unconfirmed.empty()) {
    const FeedReader& reader = readers_[pass.mirrors.back()].of;
    CO_TRY(const Keys stored, co_await stored_keys(layout::mirror(reader.store, reader.input), pass.mirror_from, ""));
    for (const Bytes& key : stored.keys) pass.unconfirmed.add(FeedRange::of_key(key));
    pass.mirror_from = stored.next.value_or("");
    if (!stored.next) pass.mirrors.pop_back();
  }
  CO_TRY_STATUS(co_await read_some(source, pass.unconfirmed, batch));
  batch.ends_pass = !pass.from && pass.mirrors.empty() && pass.unconfirmed.empty();
  if (batch.ends_pass) pass_.reset();
  co_return Status();
}

Task<Status> FeedFollower::add_expired() {
  const int64_t now_s = flows_.context.clock.wall_now().us / second_us;
  const bool is_busy = changed_.ranges() > FeedSource::page_rows;
  if (now_s == looked_for_expiry_s_ || is_busy || flows_.context.defects.has(defect::ignore_expiry)) co_return Status();
  const Bytes end = layout::numbered({}, static_cast<uint64_t>(now_s) + 1);
  bool has_all = true;
  for (Reader& reader : readers_) {
    if (reader.progress.expiring_rows() == 0 || !reader.of.fault.empty() || reader.expired_to >= end) continue;
    CO_TRY(const Keys due,
           co_await stored_keys(layout::expiries(reader.of.store, reader.of.input), reader.expired_to, end));
    for (const Bytes& key : due.keys) changed_.add(FeedRange::of_key(BytesView(key).substr(sizeof(uint64_t))));
    reader.expired_to = due.next.value_or(end);
    has_all &= !due.next;
  }
  if (has_all) looked_for_expiry_s_ = now_s;
  co_return Status();
}

/// A page of the flow's keys, without the prefix. An empty `to` is the prefix's end.
Task<Result<FeedFollower::Keys>> FeedFollower::stored_keys(Bytes prefix, Bytes from, Bytes to) {
  while (flows_.replica(flow_) != nullptr && flows_.replica(flow_)->head().is_applying())
    co_await flows_.changes[flow_].wait();
  if (flows_.replica(flow_) == nullptr) co_return fail(ErrorCode::not_leader, "the flow is led elsewhere");
  proto::KeyRange range;
  range.set_from(prefix + from);
  range.set_to(to.empty() ? layout::end_of(prefix) : prefix + to);
  CO_TRY(const proto::Reply::Page page, co_await read_page(flows_, flows_.snapshot(flow_), range));
  CO_TRY(const auto pairs, read_pair_list(page.pairs()));
  Keys found;
  for (const auto& [key, value] : pairs) found.keys.push_back(key.substr(prefix.size()));
  if (!page.next().empty()) found.next = page.next().substr(prefix.size());
  co_return found;
}

FeedBatch FeedFollower::new_batch() const {
  FeedBatch batch{.columns = columns_};
  for (const Reader& reader : readers_) batch.readers.push_back(reader.of);
  return batch;
}

Task<void> FeedFollower::offer(FeedBatch batch) {
  work_ = {.batch = std::make_shared<const FeedBatch>(std::move(batch))};
  wake_();
  while (work_) co_await news_.wait();
}

}  // namespace asterism::streams
