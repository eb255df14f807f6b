#include "swarm/peer/content.h"

#include "runtime/compute.h"
#include "swarm/defects.h"

namespace asterism::swarm {

constexpr size_t cached_pieces_max = 128, loads_ahead_max = 8, files_looked_at = 16;

Task<Result<Bytes>> verify_piece(Compute& compute, std::shared_ptr<const Metainfo> metainfo, uint32_t piece,
                                 Bytes bytes) {
  const Duration cost = hashing_cost(bytes.size());
  auto work = [of = std::move(metainfo), piece, owned = std::move(bytes)]() mutable -> Result<Bytes> {
    if (!of->matches(piece, owned)) return fail(ErrorCode::corrupt, "piece {} has another hash", piece);
    return std::move(owned);
  };
  return run_computation(compute, cost, std::move(work));
}

Content::Content(PeerContext& context, Store& store, std::shared_ptr<const Metainfo> metainfo,
                 const std::vector<bool>& selected, const std::vector<uint64_t>& stamps)
    : context_(context), store_(store), metainfo_(std::move(metainfo)), loads_(context.ports.executor) {
  for (size_t i = 0; i < selected.size(); ++i)
    files_.push_back({.selected = selected[i], .stamp = i < stamps.size() ? stamps[i] : 0});
}

Content::~Content() { drop_cache(); }

void Content::drop_cache() {
  std::erase_if(context_.cache, [this](const auto& each) { return each->owner == this; });
}

bool Content::is_wanted(uint32_t piece) const { return selected_bytes(piece) > 0; }

bool Content::is_whole(uint32_t piece) const {
  return std::ranges::all_of(metainfo_->spans(piece), [this](const Span& span) { return files_[span.file].selected; });
}

uint64_t Content::selected_bytes(uint32_t piece) const {
  uint64_t bytes = 0;
  for (const Span& span : metainfo_->spans(piece)) bytes += files_[span.file].selected ? span.bytes : 0;
  return bytes;
}

std::string Content::part_name(size_t file) const {
  return fmt::format("{}.{}.part", metainfo_->files[file].path, to_hex(metainfo_->link.id().substr(0, 4)));
}

Status Content::differs(size_t file) const {
  return fail(ErrorCode::already_exists, "{} exists and is not the torrent's file: move it, or choose another folder",
              metainfo_->files[file].path);
}

Task<Status> Content::open() {
  for (size_t i = 0; i < files_.size(); ++i) {
    FileState& state = files_[i];
    if (!state.selected) continue;
    auto found = co_await store_.find(metainfo_->files[i].path);
    state.published = found.has_value();
    if (found && (found->directory || found->bytes != metainfo_->files[i].bytes)) co_return differs(i);
    if (!found && found.error().code == ErrorCode::not_found) found = co_await store_.find(part_name(i));
    if (!found && found.error().code != ErrorCode::not_found) co_return fail(found.error());
    if (!found) continue;
    if (found->bytes > metainfo_->files[i].bytes)
      co_return fail(ErrorCode::already_exists, "{} is too long: remove it", part_name(i));
    state.found_bytes = found->bytes;
    state.identity = found->identity;
  }
  co_return Status();
}

Task<Result<bool>> Content::check(uint32_t piece) {
  const std::vector<Span> spans = metainfo_->spans(piece);
  const auto exists = [this](const Span& span) { return files_[span.file].found_bytes >= span.in_file + span.bytes; };
  if (!std::ranges::all_of(spans, exists)) co_return false;
  if (context_.ports.defects.has(defect::resume_unchecked)) co_return true;
  const auto bytes = co_await read_verified(piece);
  if (bytes) co_return true;
  if (bytes.error().code != ErrorCode::corrupt) co_return fail(bytes.error());
  if (spans.size() == 1 && files_[spans[0].file].published) CO_TRY_STATUS(differs(spans[0].file));
  co_return false;
}

Task<Status> Content::write(uint32_t piece, BytesView bytes) {
  const auto turn = co_await writing_.acquire();
  for (const Span& span : metainfo_->spans(piece)) {
    FileState& state = files_[span.file];
    const BytesView part = bytes.substr(span.in_piece, span.bytes);
    if (!state.selected) continue;
    if (state.published) {
      CO_TRY(const Store::Read there, co_await read_span(span));
      if (there.bytes != part) co_return differs(span.file);
      continue;
    }
    CO_TRY(const uint64_t identity,
           co_await store_.write(part_name(span.file), span.in_file, std::move(pooled_room(part.size()).append(part))));
    if (state.identity.value_or(identity) != identity)
      co_return fail(ErrorCode::corrupt, "{} was removed during the fetch: get the torrent again",
                     part_name(span.file));
    state.identity = identity;
  }
  co_return Status();
}

Task<Status> Content::publish() {
  // A second copy of the last piece may still be on its way into the part file.
  const auto turn = co_await writing_.acquire();
  for (size_t i = 0; i < files_.size(); ++i) {
    FileState& state = files_[i];
    if (!state.selected || state.published) continue;
    if (!state.identity) {
      CO_TRY(state.identity, co_await store_.write(part_name(i), 0, {}));
    }
    const std::string& path = metainfo_->files[i].path;
    if (Status renamed = co_await store_.publish(part_name(i), path); !renamed) {
      // An earlier try, or another node, may have renamed it.
      const auto found = co_await store_.find(path);
      if (!found && may_pass(found.error())) co_return fail(found.error());
      if (!found || found->identity == 0 || found->identity != state.identity) co_return renamed;
    }
    state.published = true;
  }
  co_return Status();
}

Task<Result<Store::Read>> Content::read_span(Span span) {
  if (!files_[span.file].published) {
    auto part = co_await store_.read(part_name(span.file), span.in_file, span.bytes);
    if (part || part.error().code != ErrorCode::not_found) co_return part;
  }
  co_return co_await store_.read(metainfo_->files[span.file].path, span.in_file, span.bytes);
}

Task<Result<Bytes>> Content::read_verified(uint32_t piece) {
  const uint32_t size = metainfo_->size_of(piece);
  const auto memory = co_await context_.room_to_read(size);
  Bytes bytes;
  std::string doubted;
  for (const Span& span : metainfo_->spans(piece)) {
    CO_TRY(Store::Read part, co_await read_span(span));
    if (part.stamp == 0 || part.stamp != files_[span.file].stamp || part.bytes.size() != span.bytes)
      doubted = metainfo_->files[span.file].path;
    bytes.resize(span.in_piece);
    if (bytes.empty())
      bytes = std::move(part.bytes);
    else
      bytes += part.bytes;
  }
  bytes.resize(size);
  if (doubted.empty() || context_.ports.defects.has(defect::serve_changed_files)) co_return bytes;
  auto verified = co_await verify_piece(context_.ports.compute, metainfo_, piece, std::move(bytes));
  if (verified || verified.error().code != ErrorCode::corrupt) co_return verified;
  co_return fail(ErrorCode::corrupt, "{} has changed since the torrent was made: seed it again", doubted);
}

std::shared_ptr<LoadedPiece> Content::begin_load(uint32_t piece) {
  auto& cache = context_.cache;
  std::shared_ptr<LoadedPiece> loaded;
  const auto is_it = [&](const auto& each) { return each->owner == this && each->piece == piece; };
  if (const auto found = std::ranges::find_if(cache, is_it); found != cache.end()) {
    if ((*found)->bytes) loaded = *found;
    cache.erase(found);
  }
  if (!loaded) {
    loaded = std::make_shared<LoadedPiece>(this, piece, metainfo_->served_size_of(piece));
    loads_.spawn(load(loaded));
  }
  cache.push_back(loaded);
  uint64_t bytes = 0;
  for (const auto& each : cache) bytes += each->size;
  // The piece that a peer reads and its next one stay, however large they are.
  while (cache.size() > cached_pieces_max || (cache.size() > 2 && bytes > context_.cache_bytes_max())) {
    bytes -= cache.front()->size;
    cache.pop_front();
  }
  return loaded;
}

Task<void> Content::load(std::shared_ptr<LoadedPiece> loading) {
  // Peers that ask and leave must not pile up work: a piece that has left the cache and has no reader is skipped.
  (void)co_await context_.room_to_read(loading->size);
  if (loading.use_count() == 1) co_return;
  loading->bytes = co_await read_verified(loading->piece);
  if (loading->bytes) loading->bytes->resize(loading->size);
  loading->done.set();
}

Task<std::shared_ptr<const LoadedPiece>> Content::read(uint32_t piece) {
  const std::shared_ptr<LoadedPiece> loaded = begin_load(piece);
  co_await loaded->done.wait();
  co_return loaded;
}

void Content::read_ahead(uint32_t piece) {
  if (loads_.size() < loads_ahead_max) begin_load(piece);
}

Task<Status> Content::look_for_changes() {
  for (size_t left = std::min(files_.size(), files_looked_at); left > 0; --left) {
    const size_t index = next_looked_at_++ % files_.size();
    const TorrentFile& file = metainfo_->files[index];
    if (!files_[index].selected) continue;
    CO_TRY(const Store::Info now, co_await store_.find(file.path));
    if (now.bytes < file.bytes)
      co_return fail(ErrorCode::corrupt, "{} has changed since the torrent was made: seed it again", file.path);
    // Without a stamp, a change within the file shows only when its piece is sent.
    if (files_[index].stamp == 0 || now.stamp == files_[index].stamp) continue;
    const uint64_t size = metainfo_->piece_bytes;
    for (uint64_t piece = file.offset / size; file.bytes > 0 && piece * size < file.offset + file.bytes; ++piece)
      CO_TRY_STATUS(co_await read_verified(static_cast<uint32_t>(piece)));
    CO_TRY(const Store::Info after, co_await store_.find(file.path));
    if (after.stamp == now.stamp) files_[index].stamp = now.stamp;
  }
  co_return Status();
}

}  // namespace asterism::swarm
