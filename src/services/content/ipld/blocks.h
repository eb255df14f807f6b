// Where blocks come from and go to. Formats are written against these; the cluster's store implements them.
#pragma once

#include <vector>

#include "engine/runtime/task.h"
#include "services/content/ipld/cid.h"

namespace asterism::content {

/// A DAG as a tree: a block counts once for each way that leads to it. The sums saturate.
struct Unfolded {
  /// Of what is unfolded at all, as into a tar or a CAR with duplicates. A file of the cluster has no more bytes.
  static constexpr uint64_t bytes_max = uint64_t{1} << 40, blocks_max = 100'000'000;

  uint64_t bytes = 0, blocks = 0;

  bool operator==(const Unfolded&) const = default;
};

/// For one request. Calls do not overlap. Errors of all: not_found, unavailable, timeout, corrupt, unsupported.
class BlockSource {
 public:
  virtual ~BlockSource() = default;
  /// The bytes match the hash. It also serves identity CIDs.
  virtual Task<Result<Bytes>> get(Cid cid) = 0;
  /// Says that get() will ask for these in this order, and before those of earlier calls, as a depth-first walk does.
  /// They are then looked up, and fetched from peers, in batches.
  virtual void expect(std::vector<Cid> cids) = 0;
  /// Needs every block below the root, and fetches those that are missing. Its time depends on the distinct blocks
  /// only, and is constant if all were there.
  virtual Task<Result<Unfolded>> measure(Cid root) = 0;
};

/// Calls do not overlap.
class BlockSink {
 public:
  /// The part of a leaf that is a file's bytes.
  struct Payload {
    uint64_t file_offset = 0;
    size_t begin = 0, size = 0;  // in the block
  };

  virtual ~BlockSink() = default;
  /// The caller has computed or verified the hash. A block may come twice, and identity CIDs are ignored.
  virtual Task<Status> put(Block block) = 0;
  /// For a sink that has the file, and need not store the payload again.
  virtual Task<Status> put_leaf(Block block, Payload) { return put(std::move(block)); }
};

}  // namespace asterism::content
