// Turns the bytes of a file into blocks.
#pragma once

#include <deque>

#include "services/content/ipld/blocks.h"
#include "services/content/ipld/hash_queue.h"
#include "services/content/unixfs/import_options.h"
#include "services/content/unixfs/unixfs_node.h"

namespace asterism::content {

/// The sink and the compute port outlive the import. The sink gets children before their parents.
struct ImportTarget {
  BlockSink& sink;
  Compute& compute;
  ImportOptions options{};
};

/// Copies each byte once, into its leaf, and holds four batches of HashQueue at most. Leaves go to put_leaf() in the
/// order of the file. Calls do not overlap, and none follows one that failed or was cancelled.
/// Errors of all: those of the sink and of ImportOptions; overloaded; too_large beyond Unfolded::bytes_max.
class FileImporter {
 public:
  /// A file of one chunk that has attributes is never a raw block, which could not hold them.
  explicit FileImporter(ImportTarget target, FileAttributes attributes = {});

  /// Takes pieces of any size. `bytes` must stay valid until the task has ended.
  Task<Status> write(BytesView bytes);
  /// Once.
  Task<Result<Imported>> finish();
  /// Bytes written so far.
  uint64_t size() const { return size_; }

 private:
  /// A node of the tree that is still taking links.
  struct OpenNode {
    std::vector<PbLink> links;
    std::vector<uint64_t> sizes;
  };

  size_t open_chunk_bytes() const { return static_cast<size_t>(size_ - chunk_offset_); }
  void close_chunk(const FileAttributes& attributes);
  Task<Status> store_leaves(std::vector<Block> leaves);
  /// Closes the full nodes from `level` up, so that `level` has room for a link.
  Task<Status> make_room(size_t level);
  /// Stores the node of a level, and links it into the next level, which has room.
  Task<Status> close_node(size_t level, FileAttributes attributes);
  void add_link(size_t level, Cid cid, uint64_t tsize, uint64_t size);

  ImportTarget target_;
  FileAttributes attributes_;
  Status options_status_;
  Bytes full_prefix_;  // what precedes a whole chunk in its leaf
  Bytes leaf_;         // full_prefix_ and the open chunk; empty until that has a byte
  uint64_t chunk_offset_ = 0, size_ = 0;
  HashQueue hashing_;
  std::deque<BlockSink::Payload> payloads_;  // of the leaves in `hashing_`
  std::vector<OpenNode> levels_;             // the first has the leaves
};

/// Of the attributes, a symlink keeps the mtime only, as in Kubo. Errors: those of the sink and of ImportOptions.
Task<Result<Imported>> import_symlink(ImportTarget target, std::string link_target, FileAttributes attributes = {});

}  // namespace asterism::content
