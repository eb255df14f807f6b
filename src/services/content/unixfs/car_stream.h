// The CAR of a DAG or of a part of it, for `dag export` and the trustless gateway.
#pragma once

#include "services/content/ipld/dag_walk.h"
#include "services/content/unixfs/file_stream.h"
#include "services/content/unixfs/hamt.h"
#include "services/content/unixfs/resolve.h"

namespace asterism::content {

/// What follows the last block of the path: nothing; the blocks of its file or the shards of its directory; all.
enum class DagScope : uint8_t { block, entity, all };

/// The parameter entity-bytes. Both ends are included, and a negative one counts from the end: -1 is the last byte.
struct EntityBytes {
  int64_t from = 0;
  std::optional<int64_t> to{};

  /// Reads "from:to", where `to` may be "*". Errors: invalid_argument, also if `from` lies after `to` in every file.
  static Result<EntityBytes> parse(std::string_view text);
  FileRange in_file_of(uint64_t size) const;
};

struct CarOptions {
  DagScope scope = DagScope::all;
  EntityBytes bytes{};  // only for a file in the scope `entity`
  bool duplicates = false;
};

/// Version 1, with the path's last block as its root: the blocks that the path passed, then the last block and its
/// scope, depth first. Blocks of identity CIDs are left out, but their links are followed.
class CarStream final : public PieceStream {
 public:
  /// For a bare CID, pass `{.cid = root}`.
  CarStream(BlockSource& source, ResolvedPath path, CarOptions options = {});

  /// An error comes after all blocks before it, and in the first call if there are none. With duplicates, the scope
  /// `all` begins with check_unfolding(). Errors: those of the source, DagWalk, FileWalk and directory_links().
  Task<Result<Bytes>> next() override;

 private:
  enum class Stage : uint8_t { header, path, last_block, dag, file, shards, ended };

  Task<Status> advance();
  Task<Status> advance_in_file();
  Task<Result<Bytes>> read_and_append(Cid cid, bool appends = true);
  void append(const Cid& cid, BytesView block);
  Status enter_entity(Bytes block);
  Status enter_shard(UnixfsNode shard, ShardPlace place);

  BlockSource& source_;
  ResolvedPath path_;
  CarOptions options_;
  Stage stage_ = Stage::header;
  size_t passed_ = 0;  // blocks of the path that have been written
  DagWalk dag_;
  std::optional<FileWalk> file_;
  VisitedBlocks file_blocks_;
  WalkStack<DirectoryLink> shards_;
  Bytes piece_;
  bool has_block_ = false;
  Status failure_;  // it waits until the blocks before it have been yielded
  TurnMeter turns_;
};

}  // namespace asterism::content
