#include "services/swarms/peer/content.h"

#include "engine/base/utf8.h"
#include "engine/runtime/compute.h"
#include "services/swarms/defects.h"
#include "services/swarms/wire/file_names.h"

namespace asterism::swarms {

constexpr size_t cached_pieces_max = 128, loads_ahead_max = 8, files_looked_at = 16, copied_at_once = 4 << 20;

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
                 const ContentOptions& options)
    : context_(context),
      store_(store),
      metainfo_(std::move(metainfo)),
      repairs_(options.repairs),
      loads_(context.ports.executor) {
  for (size_t i = 0; i < options.selected.size(); ++i)
    files_.push_back({.selected = options.selected[i], .stamp = i < options.stamps.size() ? options.stamps[i] : 0});
  if (!options.keeps_borders || std::ranges::all_of(files_, &FileState::selected)) return;
  for (uint32_t piece = 0; piece < metainfo_->pieces(); ++piece)
    if (is_border(piece)) borders_.emplace(piece, Border{.offset = borders_.size() * metainfo_->piece_bytes});
}

Content::~Content() { drop_cache(); }

void Content::drop_cache() {
  std::erase_if(context_.cache, [this](const auto& each) { return each->owner == this; });
}

bool Content::is_wanted(uint32_t piece) const { return selected_bytes(piece) > 0; }

bool Content::is_border(uint32_t piece) const {
  const auto is_left_out = [this](const Span& span) { return !files_[span.file].selected; };
  return is_wanted(piece) && std::ranges::any_of(metainfo_->spans(piece), is_left_out);
}

bool Content::is_whole(uint32_t piece) const {
  if (const auto border = borders_.find(piece); border != borders_.end()) return border->second.is_stored;
  return std::ranges::all_of(metainfo_->spans(piece), [this](const Span& span) { return files_[span.file].selected; });
}

uint64_t Content::selected_bytes(uint32_t piece) const {
  uint64_t bytes = 0;
  for (const Span& span : metainfo_->spans(piece)) bytes += files_[span.file].selected ? span.bytes : 0;
  return bytes;
}

std::string Content::part_name(size_t file) const {
  const std::string& path = metainfo_->files[file].path;
  const std::string ending = fmt::format(".{}.part", to_hex(metainfo_->link.id().substr(0, 4)));
  const size_t name_begin = path.rfind('/') + 1;
  if (path.size() - name_begin + ending.size() <= file_name_bytes_max) return path + ending;
  // The file's number keeps cut names apart.
  const std::string numbered = fmt::format(".{}{}", file, ending);
  return std::string(cut_utf8(path, name_begin + file_name_bytes_max - numbered.size())) + numbered;
}

std::string Content::borders_name() const { return fmt::format(".{}.parts", to_hex(metainfo_->link.id())); }

Task<Status> Content::remove_if_there(std::string path) {
  const auto found = co_await store_.find(path);
  if (!found && found.error().code != ErrorCode::not_found) co_return fail(found.error());
  if (!found) co_return Status();
  if (found->directory) co_return fail(ErrorCode::already_exists, "{} is a directory: move it", path);
  co_return co_await store_.remove(std::move(path));
}

/// For a file that is too long, which stores cannot cut, and for a link, whose other names keep their content.
Task<Status> Content::copy_to_part(size_t file) {
  const TorrentFile& wanted = metainfo_->files[file];
  CO_TRY_STATUS(co_await store_.write(part_name(file), 0, {}));
  for (uint64_t offset = 0; offset < wanted.bytes; offset += copied_at_once) {
    CO_TRY(Store::Read read,
           co_await store_.read(wanted.path, offset, std::min(copied_at_once, wanted.bytes - offset)));
    CO_TRY_STATUS(co_await store_.write(part_name(file), offset, std::move(read.bytes)));
  }
  co_return co_await store_.remove(wanted.path);
}

/// For a file that has its name and differs: a repair makes it the part file.
Task<Status> Content::reopen(size_t file) {
  const TorrentFile& wanted = metainfo_->files[file];
  if (!repairs_)
    co_return fail(ErrorCode::already_exists,
                   "{} exists and is not the torrent's file: move it, choose another folder, or overwrite what differs "
                   "with --repair",
                   wanted.path);
  // An earlier try may have renamed it.
  const auto found = co_await store_.find(wanted.path);
  if (!found && found.error().code != ErrorCode::not_found) co_return fail(found.error());
  if (found) {
    CO_TRY_STATUS(co_await remove_if_there(part_name(file)));
    if (found->bytes > wanted.bytes || found->is_link)
      CO_TRY_STATUS(co_await copy_to_part(file));
    else
      CO_TRY_STATUS(co_await store_.publish(wanted.path, part_name(file), false));
  }
  CO_TRY(const Store::Info part, co_await store_.find(part_name(file)));
  files_[file].published = false;
  files_[file].found_bytes = part.bytes;
  files_[file].identity = part.identity;
  co_return Status();
}

Task<Status> Content::open_file(size_t file) {
  const TorrentFile& wanted = metainfo_->files[file];
  FileState& state = files_[file];
  auto found = co_await store_.find(wanted.path);
  state.published = found.has_value();
  if (found && found->directory)
    co_return fail(ErrorCode::already_exists, "{} is a directory: move it, or choose another folder", wanted.path);
  if (found && found->bytes != wanted.bytes) co_return co_await reopen(file);
  if (!found && found.error().code == ErrorCode::not_found) found = co_await store_.find(part_name(file));
  if (!found && found.error().code != ErrorCode::not_found) co_return fail(found.error());
  if (!found) co_return Status();
  if (found->bytes > wanted.bytes)
    co_return fail(ErrorCode::already_exists, "{} is too long: remove it", part_name(file));
  state.found_bytes = found->bytes;
  state.identity = found->identity;
  co_return Status();
}

Task<Status> Content::open() {
  for (size_t i = 0; i < files_.size(); ++i)
    if (files_[i].selected) CO_TRY_STATUS(co_await open_file(i));
  const auto found = co_await store_.find(borders_name());
  if (!found && found.error().code != ErrorCode::not_found) co_return fail(found.error());
  found_border_bytes_ = found ? found->bytes : 0;
  co_return Status();
}

Task<Status> Content::find_borders() {
  for (auto& [piece, border] : borders_) {
    const auto bytes = co_await read_verified(piece);
    if (!bytes && may_pass(bytes.error())) co_return fail(bytes.error());
    border.is_stored = bytes.has_value();
  }
  co_return Status();
}

Task<Result<bool>> Content::check(uint32_t piece) {
  const std::vector<Span> spans = metainfo_->spans(piece);
  const auto border = borders_.find(piece);
  const auto exists = [&](const Span& span) {
    if (!files_[span.file].selected) return border != borders_.end() && border->second.offset < found_border_bytes_;
    return files_[span.file].found_bytes >= span.in_file + span.bytes;
  };
  if (!std::ranges::all_of(spans, exists)) co_return false;
  if (context_.ports.defects.has(defect::resume_unchecked)) co_return true;
  const auto bytes = co_await read_verified(piece);
  if (border != borders_.end()) border->second.is_stored = bytes.has_value();
  if (bytes) co_return true;
  if (bytes.error().code != ErrorCode::corrupt) co_return fail(bytes.error());
  // Of several files, write() finds the one that differs.
  if (spans.size() == 1 && files_[spans[0].file].published) CO_TRY_STATUS(co_await reopen(spans[0].file));
  co_return false;
}

Task<Status> Content::write_file(size_t file, uint64_t offset, Bytes bytes) {
  FileState& state = files_[file];
  if (state.published) {
    CO_TRY(const Store::Read there, co_await read_file(file, offset, bytes.size()));
    if (there.bytes == bytes) co_return Status();
    CO_TRY_STATUS(co_await reopen(file));
  }
  CO_TRY(const uint64_t identity, co_await store_.write(part_name(file), offset, std::move(bytes)));
  if (state.identity.value_or(identity) != identity)
    co_return fail(ErrorCode::corrupt, "{} was removed during the fetch: get the torrent again", part_name(file));
  state.identity = identity;
  co_return Status();
}

Task<Status> Content::write(const std::map<uint32_t, Bytes>& pieces) {
  struct Range {
    size_t file = 0;
    uint64_t offset = 0, bytes = 0;
    std::vector<BytesView> parts{};
  };
  std::vector<Range> ranges;
  for (const auto& [piece, bytes] : pieces) {
    for (const Span& span : metainfo_->spans(piece)) {
      if (!files_[span.file].selected) continue;
      const bool follows = !ranges.empty() && ranges.back().file == span.file &&
                           ranges.back().offset + ranges.back().bytes == span.in_file;
      if (!follows) ranges.push_back({.file = span.file, .offset = span.in_file});
      ranges.back().bytes += span.bytes;
      ranges.back().parts.push_back(BytesView(bytes).substr(span.in_piece, span.bytes));
    }
  }
  const auto turn = co_await writing_.acquire();
  for (const Range& range : ranges) {
    Bytes joined = pooled_room(range.bytes);
    for (const BytesView part : range.parts) joined += part;
    CO_TRY_STATUS(co_await write_file(range.file, range.offset, std::move(joined)));
  }
  for (const auto& [piece, bytes] : pieces) {
    const auto border = borders_.find(piece);
    if (border == borders_.end()) continue;
    CO_TRY_STATUS(co_await store_.write(borders_name(), border->second.offset, bytes));
    border->second.is_stored = true;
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
    if (Status renamed = co_await store_.publish(part_name(i), path, metainfo_->files[i].executable); !renamed) {
      // An earlier try, or another node, may have renamed it.
      const auto found = co_await store_.find(path);
      if (!found && may_pass(found.error())) co_return fail(found.error());
      if (!found || found->identity == 0 || found->identity != state.identity) co_return renamed;
    }
    state.published = true;
  }
  // The border pieces of an earlier selection.
  if (found_border_bytes_ > 0 && std::ranges::all_of(files_, &FileState::selected))
    CO_TRY_STATUS(co_await remove_if_there(borders_name()));
  co_return Status();
}

Task<Result<Store::Read>> Content::read_file(size_t file, uint64_t offset, size_t size) {
  const std::string& path = metainfo_->files[file].path;
  const bool published = files_[file].published;
  auto read = co_await store_.read(published ? path : part_name(file), offset, size);
  // The file may have been renamed a moment ago: by publish(), by another node, or by a repair.
  const bool may_be_renamed = !read && read.error().code == ErrorCode::not_found && (!published || repairs_);
  if (!may_be_renamed) co_return read;
  auto other = co_await store_.read(published ? part_name(file) : path, offset, size);
  if (other || !published) co_return other;
  co_return read;
}

Task<Result<Bytes>> Content::read_verified(uint32_t piece) {
  const uint32_t size = metainfo_->size_of(piece);
  const auto memory = co_await context_.room_to_read(size);
  Bytes bytes;
  std::string doubted;
  for (const Span& span : metainfo_->spans(piece)) {
    const bool is_kept = !files_[span.file].selected;
    ASSERT(!is_kept || borders_.contains(piece));
    Task<Result<Store::Read>> reading =
        is_kept ? store_.read(borders_name(), borders_[piece].offset + span.in_piece, span.bytes)
                : read_file(span.file, span.in_file, span.bytes);
    CO_TRY(Store::Read part, co_await std::move(reading));
    if (part.stamp == 0 || part.stamp != files_[span.file].stamp || part.bytes.size() != span.bytes)
      doubted = is_kept && !doubted.empty() ? doubted : metainfo_->files[span.file].path;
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

Task<Status> Content::look_at(size_t index, bool hashes_unstamped) {
  const TorrentFile& file = metainfo_->files[index];
  FileState& state = files_[index];
  if (!state.selected) co_return Status();
  CO_TRY(const Store::Info now, co_await store_.find(file.path));
  if (now.bytes < file.bytes)
    co_return fail(ErrorCode::corrupt, "{} has changed since the torrent was made: seed it again", file.path);
  // Without a stamp, a change within the file shows only when its piece is sent.
  if (state.stamp == 0 ? !hashes_unstamped : now.stamp == state.stamp) co_return Status();
  const uint64_t size = metainfo_->piece_bytes;
  for (auto piece = static_cast<uint32_t>(file.offset / size);
       file.bytes > 0 && piece * size < file.offset + file.bytes; ++piece) {
    // A border piece is hashed whenever it is sent, and the files are right without it.
    if (is_border(piece)) continue;
    const auto bytes = co_await read_verified(piece);
    if (bytes) continue;
    wrong_piece_ = piece;
    co_return fail(bytes.error());
  }
  CO_TRY(const Store::Info after, co_await store_.find(file.path));
  if (after.stamp == now.stamp) state.stamp = now.stamp;
  co_return Status();
}

Task<Status> Content::look_for_changes() {
  for (size_t left = std::min(files_.size(), files_looked_at); left > 0; --left)
    CO_TRY_STATUS(co_await look_at(next_looked_at_++ % files_.size(), false));
  co_return Status();
}

Task<Status> Content::verify_files() {
  if (wrong_piece_) CO_TRY_STATUS(co_await read_verified(*wrong_piece_));
  wrong_piece_.reset();
  // An error leaves the position at its file.
  for (size_t left = files_.size(); left > 0; --left, ++next_looked_at_)
    CO_TRY_STATUS(co_await look_at(next_looked_at_ % files_.size(), true));
  co_return Status();
}

}  // namespace asterism::swarms
