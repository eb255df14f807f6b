#include "services/swarms/peer/download.h"

#include "engine/runtime/timeout.h"
#include "services/swarms/defects.h"

namespace asterism::swarms {

constexpr Duration requests_ahead = 500ms, write_again_after = 500ms;
constexpr size_t abandoned_max = 32;

Download::Download(PeerContext& context, Content& content, std::shared_ptr<const Metainfo> metainfo,
                   std::vector<bool> missing, uint64_t bytes_per_second, Events events)
    : context_(context),
      content_(content),
      metainfo_(std::move(metainfo)),
      missing_(std::move(missing)),
      bytes_per_second_(bytes_per_second),
      events_(std::move(events)),
      run_pieces_(missing_.size() > single_pieces_max ? std::max(1U, content.run_bytes() / metainfo_->piece_bytes) : 1),
      picker_(metainfo_->pieces()),
      tasks_(context.ports.executor) {
  for (uint32_t piece = 0; piece < missing_.size(); ++piece) {
    if (!missing_[piece]) continue;
    picker_.put(piece, context_.ports.random);
    ++remaining_;
  }
}

bool Download::may_request(uint32_t bytes) {
  if (bytes_per_second_ == 0) return true;
  if (paced_until_ > context_.now() + requests_ahead) return false;
  paced_until_ = pace_.take(context_.now(), bytes, bytes_per_second_);
  return true;
}

/// The first piece of the run, and the one after its last.
std::pair<uint32_t, uint32_t> Download::bounds_of_run(uint32_t piece) const {
  const uint32_t first = piece - piece % run_pieces_;
  return {first, std::min(first + run_pieces_, metainfo_->pieces())};
}

/// Takes a waiting piece of a run that has been begun.
std::optional<uint32_t> Download::choose_neighbour(const std::vector<bool>& offered) {
  for (auto begun = copies_.begin(); run_pieces_ > 1 && begun != copies_.end();) {
    const auto [first, end] = bounds_of_run(begun->first);
    for (uint32_t piece = first; piece < end; ++piece)
      if (offered[piece] && picker_.take(piece)) return piece;
    begun = copies_.lower_bound(end);
  }
  return std::nullopt;
}

std::optional<uint32_t> Download::choose(const std::vector<bool>& offered, bool idle) {
  if (const auto piece = choose_neighbour(offered)) return piece;
  if (const auto piece = picker_.take(offered, context_.ports.random)) return piece;
  // Pieces are fetched twice only when every missing one is under way.
  if (!idle || picker_.has_waiting()) return std::nullopt;
  for (size_t others = 1; others < copies_max; ++others)
    for (const auto& [piece, copies] : copies_)
      if (copies == others && offered[piece] && missing_[piece] && !storing_.contains(piece)) return piece;
  return std::nullopt;
}

std::unique_ptr<Partial> Download::take(const std::vector<bool>& offered, bool idle) {
  const auto usable = std::ranges::find_if(abandoned_, [&](const auto& each) { return bool(offered[each->piece]); });
  if (usable != abandoned_.end()) {
    std::unique_ptr<Partial> partial = std::move(*usable);
    abandoned_.erase(usable);
    return partial;
  }
  const uint64_t needed = std::min<uint64_t>(metainfo_->piece_bytes, context_.arriving_max);
  for (; context_.arriving.available() < needed && !abandoned_.empty(); abandoned_.pop_back())
    release(abandoned_.back()->piece);
  auto memory = context_.arriving.try_acquire(needed);
  const auto piece = memory ? choose(offered, idle) : std::nullopt;
  if (!piece) return nullptr;
  ++copies_[*piece];
  auto partial = std::make_unique<Partial>(Partial{.piece = *piece,
                                                   .data = Bytes(metainfo_->size_of(*piece), '\0'),
                                                   .sizes = metainfo_->unpadded_blocks(*piece),
                                                   .memory = std::move(*memory)});
  for (const uint32_t size : partial->sizes) {
    partial->received.push_back(size == 0);
    partial->missing += size > 0;
  }
  ASSERT(partial->missing > 0);  // a piece of padding alone is never missing
  return partial;
}

void Download::release(uint32_t piece) {
  if (--copies_[piece] > 0) return;
  copies_.erase(piece);
  if (missing_[piece]) picker_.put(piece, context_.ports.random);
}

void Download::give_back(std::unique_ptr<Partial> partial) {
  // Abandoned pieces leave half of the memory to other torrents.
  if (partial->sources.empty() || copies_[partial->piece] > 1 || !missing_[partial->piece] ||
      abandoned_.size() == abandoned_max || context_.arriving.available() < context_.arriving_max / 2)
    return release(partial->piece);
  partial->next = 0;
  abandoned_.push_back(std::move(partial));
}

void Download::deliver(std::unique_ptr<Partial> partial) {
  storing_.insert(partial->piece);
  tasks_.spawn(store(std::move(partial)));
}

/// False after an error that cannot pass.
Task<bool> Download::write(std::map<uint32_t, Bytes> pieces) {
  while (true) {
    std::erase_if(pieces, [this](const auto& each) { return !missing_[each.first]; });
    const Status written = co_await content_.write(pieces);
    if (written) co_return true;
    events_.failed(written.error());
    if (!may_pass(written.error())) co_return false;
    co_await sleep_for(write_again_after);
  }
}

/// The task of a run's first verified piece writes the run, and the others wait for it.
Task<bool> Download::write_in_run(uint32_t piece, Bytes bytes) {
  const auto [first, end] = bounds_of_run(piece);
  const auto [place, is_new] = runs_.try_emplace(first, std::make_shared<Run>());
  const std::shared_ptr<Run> run = place->second;
  run->pieces.try_emplace(piece, std::move(bytes));
  bool is_full = true;
  for (uint32_t each = first; each < end && is_full; ++each) is_full = !missing_[each] || run->pieces.contains(each);
  if (!is_new) {
    if (is_full) run->filled.wake_all();
    co_await run->ended.wait();
    co_return run->is_written;
  }
  if (!is_full) (void)co_await with_timeout(run_wait, woken(run->filled));
  runs_.erase(first);
  run->is_written = co_await write(std::move(run->pieces));
  run->ended.set();
  co_return run->is_written;
}

Task<void> Download::store(std::unique_ptr<Partial> partial) {
  const uint32_t piece = partial->piece;
  Result<Bytes> bytes = std::move(partial->data);
  if (!context_.ports.defects.has(defect::keep_wrong_pieces))
    bytes = co_await verify_piece(context_.ports.compute, metainfo_, piece, std::move(*bytes));
  if (bytes && missing_[piece]) {
    const bool is_written = co_await write_in_run(piece, std::move(*bytes));
    // The torrent has stopped.
    if (!is_written) co_return;
  }
  const bool is_new = bytes && missing_[piece];
  if (is_new) {
    missing_[piece] = false;
    --remaining_;
  }
  storing_.erase(storing_.find(piece));
  release(piece);
  partial->memory.release();
  if (is_new) events_.stored(piece);
  if (!bytes && bytes.error().code == ErrorCode::corrupt) events_.wrong(partial->sources);
}

}  // namespace asterism::swarms
