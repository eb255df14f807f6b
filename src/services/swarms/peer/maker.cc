#include "services/swarms/peer/maker.h"

#include "engine/runtime/compute.h"
#include "front/http/http_message.h"
#include "services/swarms/peer/context.h"
#include "services/swarms/peer/tracker_client.h"
#include "services/swarms/wire/file_names.h"

namespace asterism::swarms {

constexpr size_t folder_depth_max = 64;
constexpr uint64_t usual_piece_bytes_min = 256 << 10, usual_pieces_max = 2048, made_piece_bytes_max = 16 << 20;

/// Files come in the order of their paths' parts, which v2 needs. With `by_whole_paths` they come in mktorrent's order,
/// in which "a.txt" is before "a/b".
static Task<Status> collect_files(Store& store, std::string name, bool by_whole_paths, Made& made) {
  CO_TRY(const Store::Info root, co_await store.find(name));
  Store::Entries waiting{{std::move(name), root}};
  for (size_t seen = 1; !waiting.empty();) {
    const auto [path, info] = std::move(waiting.back());
    waiting.pop_back();
    if (!info.directory) {
      made.metainfo.files.push_back({.path = path, .bytes = info.bytes, .executable = info.executable});
      made.stamps.push_back(info.stamp);
      continue;
    }
    CO_TRY(Store::Entries entries, co_await store.list(path));
    const auto in_path = [](const auto& entry) { return entry.first + (entry.second.directory ? "/" : ""); };
    if (by_whole_paths) std::ranges::sort(entries, {}, in_path);
    seen += entries.size();
    if (seen > Metainfo::files_max || static_cast<size_t>(std::ranges::count(path, '/')) >= folder_depth_max)
      co_return fail(ErrorCode::too_large, "a torrent holds at most 20,000 files and directories, 64 levels deep");
    for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry) {
      if (!is_safe_name(entry->first))
        co_return fail(ErrorCode::invalid_argument, "{}/{} cannot be named in a torrent: rename it", path,
                       percent_encode(entry->first, " "));
      waiting.emplace_back(path + "/" + entry->first, entry->second);
    }
  }
  co_return Status();
}

static Status lay_out(Metainfo& draft, const MakeOptions& options, uint64_t bytes) {
  if (bytes == 0) return fail(ErrorCode::invalid_argument, "{} is empty: a torrent needs content", options.name);
  const uint64_t usual =
      std::clamp<uint64_t>(std::bit_ceil(bytes / usual_pieces_max), usual_piece_bytes_min, made_piece_bytes_max);
  draft.piece_bytes = static_cast<uint32_t>(options.piece_bytes != 0 ? options.piece_bytes : usual);
  for (TorrentFile& file : draft.files) {
    file.offset = draft.end;
    draft.end += file.bytes;
    if (draft.end / draft.piece_bytes >= Metainfo::pieces_max)
      return fail(ErrorCode::too_large, "a torrent has at most 400,000 pieces: choose larger ones");
    if (options.format != "v1" && draft.files.size() > 1) draft.end = uint64_t{draft.pieces()} * draft.piece_bytes;
  }
  return {};
}

static Status check_options(const MakeOptions& options) {
  const auto invalid = [](const char* why) { return fail(ErrorCode::invalid_argument, "{}", why); };
  if (options.format != "v1" && options.format != "v2" && options.format != "hybrid")
    return invalid("the format must be v1, v2 or hybrid");
  if (const uint64_t size = options.piece_bytes;
      size != 0 && (!std::has_single_bit(size) || size < block_bytes || size > Metainfo::piece_bytes_max))
    return invalid("the piece size must be a power of two from 16 KiB to 64 MiB");
  if (!is_safe_name(options.name)) return invalid("the path must end in a name of up to 255 bytes of UTF-8");
  return check_sources(options.trackers, options.web_seeds);
}

Task<Result<Made>> make_torrent(Store& store, Compute& compute, MakeOptions options, MakeProgress& progress) {
  CO_TRY_STATUS(check_options(options));
  Made made;
  Metainfo& draft = made.metainfo;
  CO_TRY_STATUS(co_await collect_files(store, options.name, options.format == "v1", made));
  for (const TorrentFile& file : draft.files) progress.bytes += file.bytes;
  CO_TRY_STATUS(lay_out(draft, options, progress.bytes));
  draft.link = {.name = options.name, .trackers = options.trackers, .web_seeds = options.web_seeds};
  draft.is_private = options.is_private;
  const bool v1 = options.format != "v2", v2 = options.format != "v1";
  for (uint32_t piece = 0; piece < draft.pieces(); ++piece) {
    const std::vector<Span> spans = draft.spans(piece);
    Bytes bytes;
    for (const Span& span : spans) {
      const std::string& path = draft.files[span.file].path;
      CO_TRY(const Store::Read part, co_await store.read(path, span.in_file, span.bytes));
      if (part.bytes.size() != span.bytes || part.stamp != made.stamps[span.file])
        co_return fail(ErrorCode::corrupt, "{} has changed while it was hashed: try again", path);
      bytes += part.bytes;
      progress.hashed += span.bytes;
    }
    TorrentFile& file = draft.files[spans[0].file];
    auto work = [v1, v2, owned = std::move(bytes), size = draft.size_of(piece),
                 leaves = draft.leaves_of_a_piece(file)]() mutable -> Result<std::pair<Bytes, Bytes>> {
      Bytes merkle = v2 ? merkle_root(owned, leaves) : Bytes();
      owned.resize(size);
      return std::pair(v1 ? sha1(owned) : Bytes(), std::move(merkle));
    };
    CO_TRY(const auto hashes, co_await run_computation(compute, hashing_cost(draft.piece_bytes), std::move(work)));
    draft.piece_hashes += hashes.first;
    file.layer += hashes.second;
  }
  const std::string first_path = draft.files[0].path;
  auto finish = [v2, owned = std::move(draft)]() mutable {
    for (TorrentFile& file : owned.files) {
      if (!file.layer.empty()) file.root = merkle_layers(file.layer, owned.piece_bytes).back();
      if (file.bytes <= owned.piece_bytes) file.layer.clear();
    }
    owned.info = encode_info(owned, v2);
    return parse_metainfo(owned.encode());
  };
  CO_TRY(made.metainfo, co_await run_computation(compute, 1ms, std::move(finish)));
  if (made.metainfo.files[0].path != first_path) made.subfolder = "/" + options.name;
  co_return made;
}

}  // namespace asterism::swarms
