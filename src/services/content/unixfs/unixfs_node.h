// One block of UnixFS: its Data message and its links. Pure.
#pragma once

#include "services/content/ipld/dag_pb.h"

namespace asterism::content {

struct Mtime {
  int64_t seconds = 0;  // since the Unix epoch
  uint32_t nanoseconds = 0;

  bool operator==(const Mtime&) const = default;
};

struct FileAttributes {
  uint32_t mode = 0;  // the 12 permission bits; 0: none is stored
  std::optional<Mtime> mtime{};

  bool operator==(const FileAttributes&) const = default;
};

/// The Data message.
struct UnixfsData {
  enum class Type : uint8_t { raw = 0, directory = 1, file = 2, metadata = 3, symlink = 4, shard = 5 };

  Type type = Type::file;
  BytesView data{};  // a file's bytes, a symlink's target or a shard's bitfield
  std::optional<uint64_t> file_size{};
  std::vector<uint64_t> block_sizes{};  // a file's bytes below each link
  uint64_t hash_type = 0, fanout = 0;   // of a shard
  FileAttributes attributes{};
};

Bytes encode_unixfs_data(const UnixfsData& message);
/// Errors: corrupt.
Result<UnixfsData> decode_unixfs_data(BytesView bytes);

/// What surrounds `size` bytes of a file in a leaf of dag-pb.
struct LeafFrame {
  Bytes prefix, suffix;
};
LeafFrame leaf_frame(uint64_t size, const FileAttributes& attributes = {});

/// What `stat` tells of a file, a directory or a symlink, and what reading it starts from.
struct UnixfsNode {
  enum class Kind : uint8_t { file, directory, symlink };

  Cid cid;
  Kind kind = Kind::file;
  uint64_t size = 0;  // of a file as declared, or of a symlink's target
  FileAttributes attributes{};
  Bytes data{};  // a symlink's target, or the bytes of a file that precede those of its links
  size_t block_bytes = 0;
  std::vector<PbLink> links{};
  std::vector<uint64_t> block_sizes{};  // of a file: one for each link; with `data` they add up to `size`
  std::optional<uint64_t> fanout{};     // of a directory that is a HAMT

  /// The block's size and the Tsize of its links: Kubo's CumulativeSize.
  uint64_t cumulative_size() const;
};

/// A raw block is a file. Errors: corrupt; unsupported for other codecs and for dag-pb without UnixFS.
Result<UnixfsNode> decode_unixfs(Cid cid, Bytes block);

/// A name in a directory.
struct UnixfsEntry {
  std::string name;
  Cid cid;
  uint64_t tsize = 0;

  bool operator==(const UnixfsEntry&) const = default;
};

}  // namespace asterism::content
