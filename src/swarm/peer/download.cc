#include "swarm/peer/download.h"

#include "swarm/defects.h"

namespace asterism::swarm {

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

std::optional<uint32_t> Download::choose(const std::vector<bool>& offered, bool idle) {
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
  for (; context_.arriving.available() < metainfo_->piece_bytes && !abandoned_.empty(); abandoned_.pop_back())
    release(abandoned_.back()->piece);
  auto memory = context_.arriving.try_acquire(metainfo_->piece_bytes);
  const auto piece = memory ? choose(offered, idle) : std::nullopt;
  if (!piece) return nullptr;
  ++copies_[*piece];
  const uint32_t size = metainfo_->size_of(*piece), blocks = (size + block_bytes - 1) / block_bytes;
  return std::make_unique<Partial>(Partial{.piece = *piece,
                                           .data = Bytes(size, '\0'),
                                           .received = std::vector<bool>(blocks),
                                           .missing = blocks,
                                           .memory = std::move(*memory)});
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

Task<void> Download::store(std::unique_ptr<Partial> partial) {
  const uint32_t piece = partial->piece;
  Result<Bytes> bytes = std::move(partial->data);
  if (!context_.ports.defects.has(defect::keep_wrong_pieces))
    bytes = co_await verify_piece(context_.ports.compute, metainfo_, piece, std::move(*bytes));
  while (bytes && missing_[piece]) {
    const Status written = co_await content_.write(piece, *bytes);
    if (written) break;
    events_.failed(written.error());
    if (!may_pass(written.error())) co_return;
    co_await sleep_for(write_again_after);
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

}  // namespace asterism::swarm
