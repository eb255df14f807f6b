#include "services/swarms/wire/metainfo.h"

#include <algorithm>
#include <map>
#include <ranges>

#include "front/http/http_message.h"
#include "services/swarms/wire/bencode.h"
#include "services/swarms/wire/file_names.h"

namespace asterism::swarms {

constexpr size_t metainfo_values_max = 400'000;
constexpr uint64_t content_bytes_max = uint64_t{Metainfo::piece_bytes_max} * Metainfo::pieces_max;

static std::unexpected<Error> bad_torrent(std::string_view why) {
  return fail(ErrorCode::invalid_argument, "the torrent {}", why);
}

/// Appends a name of the torrent to both paths of the file.
static Status append_name(TorrentFile& file, std::string_view name) {
  const std::string_view slash = file.path.empty() ? "" : "/";
  file.path.append(slash).append(harmless_name(name));
  // No server has a file with a longer name.
  file.web_path.append(slash).append(percent_encode(name.substr(0, 4 * file_name_bytes_max), "/"));
  if (file.path.size() <= Metainfo::path_bytes_max) return {};
  return bad_torrent("has a path of more than 2,048 bytes, which begins with " + file.web_path.substr(0, 100));
}

static Status add_file(Metainfo& torrent, TorrentFile file, const Bencoded& entry) {
  const BytesView attributes = entry["attr"].text;
  if (torrent.files.size() + torrent.notes.size() == Metainfo::files_max)
    return bad_torrent("has more than 20,000 files");
  // A link could lead out of the folder. An entry with content is a file, whatever it claims.
  if (attributes.contains('l') && entry["length"].number == 0) {
    torrent.notes.push_back(fmt::format("the symbolic link {} is left out", file.path));
    return {};
  }
  const auto bytes = entry["length"].up_to(content_bytes_max - std::min(torrent.end, content_bytes_max));
  if (!bytes) return bad_torrent("has no valid length for " + file.path);
  file.bytes = *bytes;
  file.offset = torrent.end;
  file.root = entry["pieces root"].text;
  file.executable = attributes.contains('x');
  if (!attributes.contains('p')) torrent.files.push_back(std::move(file));
  torrent.end += *bytes;
  return {};
}

/// `top` has the torrent's name as its paths.
static Status read_v1_files(const Bencoded& info, const TorrentFile& top, Metainfo& torrent) {
  if (!info["files"]) return add_file(torrent, top, info);
  for (const Bencoded& entry : info["files"].items) {
    TorrentFile file = top;
    const Bencoded& parts = entry["path.utf-8"] ? entry["path.utf-8"] : entry["path"];
    if (parts.items.empty()) TRY_STATUS(append_name(file, ""));
    for (const Bencoded& part : parts.items) TRY_STATUS(append_name(file, part.text));
    TRY_STATUS(add_file(torrent, std::move(file), entry));
  }
  return {};
}

/// The depth is bounded by that of bencoded values.
static Status read_file_tree(const Bencoded& tree, const TorrentFile& folder, Metainfo& torrent) {
  for (const Bencoded& entry : tree.items) {
    TorrentFile named = folder;
    TRY_STATUS(append_name(named, entry.key));
    const Bencoded& file = entry[""];
    if (!file) {
      TRY_STATUS(read_file_tree(entry, named, torrent));
      continue;
    }
    if (file["attr"].text.contains('p')) return bad_torrent("has padding in its file tree");
    if (file["length"].number > 0) {
      if (file["pieces root"].text.size() != sha256_bytes) return bad_torrent("has no Merkle root for " + named.path);
      torrent.end = uint64_t{torrent.pieces()} * torrent.piece_bytes;
    }
    TRY_STATUS(add_file(torrent, std::move(named), file));
  }
  return {};
}

static Status read_v2_files(const Bencoded& info, const Bencoded& layers, bool layers_later, const TorrentFile& top,
                            Metainfo& torrent) {
  if (!std::has_single_bit(torrent.piece_bytes) || torrent.piece_bytes < block_bytes)
    return bad_torrent("has a piece length that is no power of two from 16 KiB on");
  const Bencoded& tree = info["file tree"];
  const bool hybrid = !torrent.link.hash_v1.empty();
  const bool single = tree.items.size() == 1 && tree.items[0][""] && !info["files"];
  Metainfo v2;
  v2.piece_bytes = torrent.piece_bytes;
  TRY_STATUS(read_file_tree(tree, single ? TorrentFile() : top, v2));
  const auto same = [](const TorrentFile& a, const TorrentFile& b) {
    return a.path == b.path && a.bytes == b.bytes && (a.bytes == 0 || a.offset == b.offset);
  };
  if (hybrid && (!std::ranges::equal(torrent.files, v2.files, same) || torrent.pieces() != v2.pieces()))
    return bad_torrent("describes other files for v1 than for v2");
  if (v2.pieces() > Metainfo::pieces_max) return bad_torrent("has more than 400,000 pieces");
  torrent.files = std::move(v2.files);
  torrent.notes = std::move(v2.notes);
  if (!hybrid) torrent.end = v2.end;
  // v2 cannot tell a directory with one file from that file. As in libtorrent, it is the file.
  if (single && !torrent.files.empty()) torrent.link.name = torrent.files[0].path;
  std::map<BytesView, BytesView> by_root;
  for (const Bencoded& layer : layers.items) by_root[layer.key] = layer.text;
  for (TorrentFile& file : torrent.files) {
    if (file.bytes <= torrent.piece_bytes) continue;
    file.layer = by_root[file.root];
    if (file.layer.empty() && (hybrid || layers_later)) continue;
    if (file.layer.size() != (file.bytes + torrent.piece_bytes - 1) / torrent.piece_bytes * sha256_bytes ||
        merkle_layers(file.layer, torrent.piece_bytes).back() != file.root)
      return bad_torrent("has piece layers that are missing or wrong");
  }
  return {};
}

static Status check_layout(const Metainfo& torrent) {
  if (torrent.end == 0 || torrent.files.empty()) return bad_torrent("has no content");
  const uint64_t pieces = (torrent.end + torrent.piece_bytes - 1) / torrent.piece_bytes;
  if (pieces > Metainfo::pieces_max) return bad_torrent("has more than 400,000 pieces");
  if (!torrent.link.hash_v1.empty() && torrent.piece_hashes.size() != pieces * sha1_bytes)
    return bad_torrent("does not have one hash for each piece");
  return {};
}

/// Gives each file a path of its own, and notes the paths that differ from the torrent's.
static void settle_paths(Metainfo& torrent) {
  std::vector<std::string> paths;
  for (const TorrentFile& file : torrent.files) paths.push_back(file.path);
  separate_paths(paths);
  for (size_t i = 0; i < paths.size(); ++i) {
    TorrentFile& file = torrent.files[i];
    const bool is_renamed = percent_encode(paths[i], "/") != file.web_path;
    if (is_renamed) torrent.notes.push_back(fmt::format("{} is stored as {}", file.web_path, paths[i]));
    file.path = std::move(paths[i]);
  }
  if (torrent.notes.size() <= Metainfo::notes_max + 1) return;
  const size_t more = torrent.notes.size() - Metainfo::notes_max;
  torrent.notes.resize(Metainfo::notes_max);
  torrent.notes.push_back(fmt::format("{} more files have another name or are left out", more));
}

static void add_sources(const Bencoded& urls, std::vector<std::string>& to) {
  for (std::string& url : urls.texts())
    if (!url.empty() && url.size() <= Magnet::url_bytes_max && to.size() < Magnet::sources_max &&
        std::ranges::find(to, url) == to.end())
      to.push_back(std::move(url));
}

Result<Metainfo> parse_metainfo(BytesView file, bool layers_later) {
  if (file.size() > Metainfo::bytes_max) return bad_torrent("has more than 8 MiB");
  const auto all = bdecode(file, metainfo_values_max);
  if (!all) return bad_torrent("cannot be read: " + all.error().message);
  const Bencoded& info = (*all)["info"];
  Metainfo torrent;
  torrent.info = info.raw;
  torrent.is_private = info["private"].number == 1;
  torrent.piece_bytes = static_cast<uint32_t>(info["piece length"].up_to(Metainfo::piece_bytes_max).value_or(0));
  if (torrent.piece_bytes < 1024) return bad_torrent("has no piece length from 1 KiB to 64 MiB");
  TorrentFile top;
  TRY_STATUS(append_name(top, (info["name.utf-8"] ? info["name.utf-8"] : info["name"]).text));
  torrent.link.name = top.path;
  if (info["pieces"] || !info["meta version"]) {
    torrent.link.hash_v1 = sha1(info.raw);
    torrent.piece_hashes = info["pieces"].text;
    TRY_STATUS(read_v1_files(info, top, torrent));
  }
  if (info["meta version"]) {
    if (info["meta version"].number != 2) return bad_torrent("has a version that is not supported");
    torrent.link.hash_v2 = sha256(info.raw);
    TRY_STATUS(read_v2_files(info, (*all)["piece layers"], layers_later, top, torrent));
  }
  TRY_STATUS(check_layout(torrent));
  settle_paths(torrent);
  for (const Bencoded& tier : (*all)["announce-list"].items) add_sources(tier, torrent.link.trackers);
  if (torrent.link.trackers.empty()) add_sources((*all)["announce"], torrent.link.trackers);
  add_sources((*all)["url-list"], torrent.link.web_seeds);
  return torrent;
}

uint32_t Metainfo::size_of(uint32_t piece) const {
  // v2 has no padding: the last piece of each file is short.
  if (piece_hashes.empty() && !link.hash_v2.empty()) return spans(piece).front().bytes;
  return static_cast<uint32_t>(std::min<uint64_t>(piece_bytes, end - uint64_t{piece} * piece_bytes));
}

std::vector<Span> Metainfo::spans(uint32_t piece) const {
  const uint64_t begin = uint64_t{piece} * piece_bytes, stop = begin + piece_bytes;
  std::vector<Span> found;
  auto file = std::ranges::partition_point(files, [&](const auto& each) { return each.offset + each.bytes <= begin; });
  for (; file != files.end() && file->offset < stop; ++file) {
    const uint64_t from = std::max(begin, file->offset), to = std::min(stop, file->offset + file->bytes);
    if (from < to)
      found.push_back({static_cast<size_t>(file - files.begin()), from - file->offset,
                       static_cast<uint32_t>(from - begin), static_cast<uint32_t>(to - from)});
  }
  return found;
}

std::vector<uint32_t> Metainfo::unpadded_blocks(uint32_t piece) const {
  std::vector<uint32_t> sizes((size_of(piece) + block_bytes - 1) / block_bytes);
  for (const Span& span : spans(piece)) {
    const uint32_t stop = span.in_piece + span.bytes;
    for (uint32_t block = span.in_piece / block_bytes; block * block_bytes < stop; ++block)
      sizes[block] = std::min(block_bytes, stop - block * block_bytes);
  }
  return sizes;
}

size_t Metainfo::leaves_of_a_piece(const TorrentFile& file) const {
  const size_t covered = std::min<uint64_t>(file.bytes, piece_bytes);
  return std::bit_ceil((covered + block_bytes - 1) / block_bytes);
}

bool Metainfo::matches(uint32_t piece, BytesView bytes) const {
  if (bytes.size() != size_of(piece)) return false;
  if (!piece_hashes.empty() && sha1(bytes) != BytesView(piece_hashes).substr(piece * sha1_bytes, sha1_bytes))
    return false;
  if (link.hash_v2.empty()) return true;
  const Span span = spans(piece).front();
  const TorrentFile& file = files[span.file];
  if (file.bytes > piece_bytes && file.layer.empty()) return true;
  const BytesView expected = file.layer.empty() ? file.root : file.layer;
  return merkle_root(bytes.substr(0, span.bytes), leaves_of_a_piece(file)) ==
         expected.substr(span.in_file / piece_bytes * sha256_bytes, sha256_bytes);
}

Bytes Metainfo::encode() const {
  Bencoder out;
  out.dictionary();
  if (!link.trackers.empty()) {
    out.text("announce", link.trackers[0]).text("announce-list").list();
    for (const std::string& tracker : link.trackers) out.list().text(tracker).end();
    out.end();
  }
  out.text("info").raw(info);
  std::map<BytesView, BytesView> layers;
  for (const TorrentFile& file : files)
    if (!file.layer.empty()) layers[file.root] = file.layer;
  if (!layers.empty() || (piece_hashes.empty() && !files.empty())) {
    out.text("piece layers").dictionary();
    for (const auto& [root, layer] : layers) out.text(root, layer);
    out.end();
  }
  if (!link.web_seeds.empty()) out.texts("url-list", link.web_seeds);
  return out.end().take();
}

/// Without the torrent's name, unless that is all.
static std::vector<std::string> parts_of_path(const TorrentFile& file) {
  std::vector<std::string> parts;
  for (const auto part : std::views::split(file.path, '/')) parts.emplace_back(part.begin(), part.end());
  if (parts.size() > 1) parts.erase(parts.begin());
  return parts;
}

static void write_file_tree(const Metainfo& draft, Bencoder& out) {
  out.text("file tree").dictionary();
  std::vector<std::string> entered;
  for (const TorrentFile& file : draft.files) {
    const std::vector<std::string> parts = parts_of_path(file);
    const size_t shared = std::ranges::mismatch(entered, parts).in1 - entered.begin();
    for (size_t i = shared; i < entered.size(); ++i) out.end();
    for (size_t i = shared; i < parts.size(); ++i) out.text(parts[i]).dictionary();
    entered = parts;
    out.text("").dictionary();
    if (file.executable) out.text("attr", "x");
    out.number("length", file.bytes);
    if (file.bytes > 0) out.text("pieces root", file.root);
    out.end();
  }
  for (size_t i = 0; i <= entered.size(); ++i) out.end();
}

static void write_v1_files(const Metainfo& draft, Bencoder& out) {
  out.text("files").list();
  for (size_t i = 0; i < draft.files.size(); ++i) {
    const TorrentFile& file = draft.files[i];
    out.dictionary();
    if (file.executable) out.text("attr", "x");
    out.number("length", file.bytes).texts("path", parts_of_path(file)).end();
    const uint64_t next = i + 1 < draft.files.size() ? draft.files[i + 1].offset : draft.end;
    if (const uint64_t gap = next - file.offset - file.bytes) {
      const std::string pad[] = {".pad", std::to_string(gap)};
      out.dictionary().text("attr", "p").number("length", gap).texts("path", pad).end();
    }
  }
  out.end();
}

Bytes encode_info(const Metainfo& draft, bool v2) {
  const bool v1 = !draft.piece_hashes.empty(), single = draft.files[0].path == draft.link.name;
  Bencoder out;
  out.dictionary();
  if (v1 && single && draft.files[0].executable) out.text("attr", "x");
  if (v2) write_file_tree(draft, out);
  if (v1 && single) out.number("length", draft.files[0].bytes);
  if (v1 && !single) write_v1_files(draft, out);
  if (v2) out.number("meta version", 2);
  out.text("name", draft.link.name).number("piece length", draft.piece_bytes);
  if (v1) out.text("pieces", draft.piece_hashes);
  if (draft.is_private) out.number("private", 1);
  return out.end().take();
}

}  // namespace asterism::swarms
