// .torrent files: v1 (BEP 3, 12, 19, 27, 47), v2 and hybrid (BEP 52). Pure.
#pragma once

#include "services/swarms/wire/digest.h"
#include "services/swarms/wire/magnet.h"

namespace asterism::swarms {

struct TorrentFile {
  std::string path;  // begins with the torrent's name; safe to append to a folder
  uint64_t bytes = 0;
  uint64_t offset = 0;    // among the pieces; the gaps between files are zeros
  Bytes root{}, layer{};  // v2: the Merkle root, and the hashes of its pieces if it has several and they are known
  bool executable = false;
  std::string web_path{};  // the path with the torrent's own names, percent-encoded
};

/// The part of a file that lies in a piece.
struct Span {
  size_t file = 0;
  uint64_t in_file = 0;
  uint32_t in_piece = 0, bytes = 0;
};

struct Metainfo {
  static constexpr size_t bytes_max = 8 << 20, files_max = 20'000, path_bytes_max = 2048, notes_max = 10;
  static constexpr uint32_t piece_bytes_max = 64 << 20, pieces_max = 400'000;

  Magnet link;
  Bytes info;  // the bencoded dictionary
  std::vector<TorrentFile> files;
  uint32_t piece_bytes = 0;
  uint64_t end = 0;    // of the last piece
  Bytes piece_hashes;  // v1
  bool is_private = false;
  /// For people: which files got another name or are left out. Beyond notes_max, the last note counts the rest.
  std::vector<std::string> notes;

  uint32_t pieces() const { return static_cast<uint32_t>((end + piece_bytes - 1) / piece_bytes); }
  uint32_t size_of(uint32_t piece) const;
  /// libtorrent asks for whole blocks of a short v2 piece, and expects zeros behind the file.
  uint32_t served_size_of(uint32_t piece) const { return piece_hashes.empty() ? piece_bytes : size_of(piece); }
  std::vector<Span> spans(uint32_t piece) const;
  /// By block: its size without the padding at its end; 0 for a block of padding alone.
  std::vector<uint32_t> unpadded_blocks(uint32_t piece) const;
  /// v2: the leaves of the Merkle tree below the hash of each piece of that file.
  size_t leaves_of_a_piece(const TorrentFile& file) const;
  /// By each kind of hash that is known.
  bool matches(uint32_t piece, BytesView bytes) const;
  /// The .torrent file.
  Bytes encode() const;
};

/// A v2 torrent needs its piece layers; with `layers_later` the caller fills them in and parses the encoding again.
/// Odd names are made harmless, and symbolic links are left out. Errors: invalid_argument.
Result<Metainfo> parse_metainfo(BytesView file, bool layers_later = false);

/// The info dictionary of a torrent whose files and hashes are filled in. It is v1 if there are `piece_hashes`, and v2
/// if `v2`, which needs the files in the order of their paths' parts.
Bytes encode_info(const Metainfo& draft, bool v2);

}  // namespace asterism::swarms
