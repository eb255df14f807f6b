// The pieces of one torrent in the files of a store.
#pragma once

#include "runtime/task_group.h"
#include "swarm/peer/context.h"
#include "swarm/peer/store.h"
#include "swarm/wire/metainfo.h"

namespace asterism::swarm {

/// A file is fetched as NAME.HASH.part and gets its name at the end. A file that has its name is never written.
class Content {
 public:
  /// `selected`: by file. `stamps`: by file, of the content that was hashed; may be empty.
  Content(PeerContext& context, Store& store, std::shared_ptr<const Metainfo> metainfo,
          const std::vector<bool>& selected, const std::vector<uint64_t>& stamps);
  ~Content();

  /// It has bytes of a selected file.
  bool is_wanted(uint32_t piece) const;
  /// All its bytes are stored, so it can be served.
  bool is_whole(uint32_t piece) const;
  uint64_t selected_bytes(uint32_t piece) const;

  /// Before a fetch: looks which files exist. Errors: already_exists (a file differs), and the store's.
  Task<Status> open();
  /// After open(): whether the piece is there. Errors: likewise.
  Task<Result<bool>> check(uint32_t piece);
  /// Errors: likewise; corrupt where a file was replaced meanwhile.
  Task<Status> write(uint32_t piece, BytesView bytes);
  /// Gives the files their names. Errors: the store's.
  Task<Status> publish();

  /// The bytes are the torrent's: they are hashed unless the files have their stamps. Errors: corrupt (a file has
  /// changed), and the store's.
  Task<std::shared_ptr<const LoadedPiece>> read(uint32_t piece);
  void read_ahead(uint32_t piece);
  void drop_cache();
  /// Looks at a few files, others at each call, and hashes those whose stamps differ. Errors: those of read().
  Task<Status> look_for_changes();

 private:
  struct FileState {
    bool selected = true, published = true;
    uint64_t stamp = 0, found_bytes = 0;
    std::optional<uint64_t> identity{};  // of its part file
  };

  std::string part_name(size_t file) const;
  Task<Result<Store::Read>> read_span(Span span);
  Task<Result<Bytes>> read_verified(uint32_t piece);
  std::shared_ptr<LoadedPiece> begin_load(uint32_t piece);
  Task<void> load(std::shared_ptr<LoadedPiece> loading);
  Status differs(size_t file) const;

  PeerContext& context_;
  Store& store_;
  const std::shared_ptr<const Metainfo> metainfo_;
  std::vector<FileState> files_;
  size_t next_looked_at_ = 0;
  Semaphore writing_{1};
  TaskGroup loads_;
};

/// Hashes away from the core. Returns the bytes if they are the piece. Errors: corrupt, overloaded.
Task<Result<Bytes>> verify_piece(Compute& compute, std::shared_ptr<const Metainfo> metainfo, uint32_t piece,
                                 Bytes bytes);

}  // namespace asterism::swarm
