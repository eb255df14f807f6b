// The choices that decide the CID of a file or a directory. The layout is always balanced. Pure.
#pragma once

#include "services/content/ipld/cid.h"

namespace asterism::content {

/// The defaults are Kubo's: the profile unixfs-v0-2015.
struct ImportOptions {
  /// A leaf with its frame fits into a block, and so do the links of a node.
  static constexpr size_t chunk_bytes_max = block_bytes_max - 256, file_links_limit = 8192;

  /// What is compared with the threshold: the bytes of names and CIDs; the size of the plain block; nothing.
  enum class Estimation : uint8_t { links, block, disabled };

  /// Kubo's `add` changes other options with some: another hash than SHA-256 sets version 1, version 1 sets raw leaves,
  /// and a mode or an mtime turns raw leaves off. That is left to the caller, who knows which were given.
  uint8_t cid_version = 0;
  bool raw_leaves = false;
  uint64_t hash = hash_function::sha2_256;
  size_t chunk_bytes = 256 << 10;
  size_t file_links_max = 174;
  size_t directory_links_max = 0;  // a directory with more entries is a HAMT; 0: no limit
  size_t hamt_fanout = 256;
  size_t hamt_threshold_bytes = 256 << 10;  // a directory with more is a HAMT
  Estimation hamt_estimation = Estimation::links;
  std::optional<size_t> inline_limit{};  // blocks of at most this size get identity CIDs; Kubo's --inline has 32

  /// "unixfs-v0-2015" or "unixfs-v1-2025". Errors: invalid_argument.
  static Result<ImportOptions> of_profile(std::string_view name);
  /// Reads Kubo's --chunker: "size-N", "default" or "". Errors: invalid_argument; unsupported for rabin and buzhash.
  Status set_chunker(std::string_view chunker);
  /// The importers call it too. Errors: invalid_argument; unsupported for the hash.
  Status check() const;

  /// The CID that a block gets. Errors: too_large.
  Result<Cid> cid_of(uint64_t codec, BytesView block) const;
};

/// The root of what was imported.
struct Imported {
  Cid cid;
  uint64_t tsize = 0;  // bytes of all its blocks, which `ipfs add` reports as Size
};

}  // namespace asterism::content
