// Makes a torrent of a file or a directory.
#pragma once

#include "engine/ports/compute.h"
#include "services/swarms/peer/store.h"
#include "services/swarms/wire/metainfo.h"

namespace asterism::swarms {

struct MakeOptions {
  std::string name{};         // of the file or directory in the store
  std::string format = "v1";  // or "v2", "hybrid"
  uint64_t piece_bytes = 0;   // 0: by the size of the content
  bool is_private = false;
  std::vector<std::string> trackers{}, web_seeds{};
};

struct Made {
  Metainfo metainfo;
  std::vector<uint64_t> stamps;  // by file
  /// Empty, or "/NAME" where the torrent's paths begin within that directory: v2 takes a directory with one file for
  /// that file.
  std::string subfolder;
};

struct MakeProgress {
  uint64_t hashed = 0, bytes = 0;
};

/// Errors: invalid_argument, too_large; corrupt where a file changes meanwhile; those of the store.
Task<Result<Made>> make_torrent(Store& store, Compute& compute, MakeOptions options, MakeProgress& progress);

}  // namespace asterism::swarms
