// A file or a tree as a tar archive (POSIX pax), for `ipfs get` and the gateway's format=tar.
#pragma once

#include "services/content/unixfs/file_stream.h"
#include "services/content/unixfs/listing.h"

namespace asterism::content {

struct TarOptions {
  std::string root_name;         // of the first member; the others lie below it
  Mtime default_mtime{};         // for what has none; Kubo takes the present time
  bool allows_climbing = false;  // see TreeWalk
};

class TarStream final : public PieceStream {
 public:
  TarStream(BlockSource& source, Cid root, TarOptions options);

  /// Errors: those of TreeWalk and FileStream; invalid_argument for a root name or a target that tar cannot hold.
  Task<Result<Bytes>> next() override;

 private:
  Status begin_member(TreeItem item, Bytes& piece);

  BlockSource& source_;
  TarOptions options_;
  TreeWalk tree_;
  std::optional<FileStream> file_;  // whose header has been written
  bool has_ended_ = false;
  TurnMeter turns_;
};

}  // namespace asterism::content
