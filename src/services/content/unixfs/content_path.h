// Paths that begin with a CID. Pure.
#pragma once

#include <vector>

#include "services/content/ipld/cid.h"

namespace asterism::content {

/// Of every path that is parsed, imported or produced by a walk.
inline constexpr size_t path_bytes_max = 16 << 10, path_segments_max = 512;

/// Drops empty segments and ".", and lets ".." take back the segment before it, if any. Errors: too_large.
Result<std::vector<std::string>> split_path(std::string_view path);
/// "a" and "b" give "a/b"; "" and "b" give "b".
std::string join_path(std::string_view directory, std::string_view name);

struct ContentPath {
  Cid root;
  std::vector<std::string> segments{};
  /// Under /ipld/, segments name the fields of dag-pb ("Links/0/Hash") and not the entries of directories.
  bool is_data_model = false;

  /// Reads /ipfs/CID/a/b, /ipld/CID/a/b, CID/a/b and ipfs://CID/a/b. It decodes no percent signs. The caller resolves
  /// /ipns/ first. Errors: invalid_argument, too_large.
  static Result<ContentPath> parse(std::string_view text);
  /// As /ipfs/CID/a/b.
  std::string text() const;
};

}  // namespace asterism::content
