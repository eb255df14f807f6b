// The pieces of one torrent in the files of a store.
#pragma once

#include <map>

#include "engine/runtime/task_group.h"
#include "services/swarms/peer/context.h"
#include "services/swarms/peer/store.h"
#include "services/swarms/wire/metainfo.h"

namespace asterism::swarms {

struct ContentOptions {
  std::vector<bool> selected{};    // by file
  std::vector<uint64_t> stamps{};  // by file, of the content that was hashed; may be empty
  bool keeps_borders = true;       // else border pieces cannot be served
  bool repairs = false;            // a file that differs becomes a part file again, and is no error
};

/// A file is fetched as NAME.HASH.part and gets its name at the end. A file that has its name is never written.
/// A border piece has bytes both of selected files and of others. The file .HASH.parts has a slot for each.
class Content {
 public:
  Content(PeerContext& context, Store& store, std::shared_ptr<const Metainfo> metainfo, const ContentOptions& options);
  ~Content();

  bool is_selected(size_t file) const { return files_[file].selected; }
  /// It has bytes of a selected file.
  bool is_wanted(uint32_t piece) const;
  /// Of a piece that is not missing: all its bytes are stored, so it can be served.
  bool is_whole(uint32_t piece) const;
  uint64_t selected_bytes(uint32_t piece) const;
  uint32_t run_bytes() const { return store_.run_bytes(); }

  /// For files that are complete, instead of open(): looks which border pieces were kept. Errors: the store's.
  Task<Status> find_borders();
  /// Before a fetch: looks which files exist. Errors: already_exists (a file differs), and the store's.
  Task<Status> open();
  /// After open(): whether the piece is there. Errors: likewise.
  Task<Result<bool>> check(uint32_t piece);
  /// Adjacent pieces are written at once. Errors: likewise; corrupt where a file was replaced meanwhile.
  Task<Status> write(const std::map<uint32_t, Bytes>& pieces);
  /// Gives the files their names. Errors: the store's.
  Task<Status> publish();

  /// The bytes are the torrent's: they are hashed unless the files have their stamps. Errors: corrupt (a file has
  /// changed), and the store's.
  Task<std::shared_ptr<const LoadedPiece>> read(uint32_t piece);
  void read_ahead(uint32_t piece);
  void drop_cache();
  /// Looks at a few files, others at each call, and hashes those whose stamps differ. Errors: those of read().
  Task<Status> look_for_changes();
  /// Looks at all files, and hashes those without a known stamp. It is cheap to repeat while the same file is wrong.
  /// Errors: those of read().
  Task<Status> verify_files();

 private:
  struct FileState {
    bool selected = true, published = true;
    uint64_t stamp = 0, found_bytes = 0;
    std::optional<uint64_t> identity{};  // of its part file
  };
  struct Border {
    uint64_t offset = 0;  // of its slot
    bool is_stored = false;
  };

  bool is_border(uint32_t piece) const;
  std::string part_name(size_t file) const;
  std::string borders_name() const;
  Task<Status> open_file(size_t file);
  Task<Status> remove_if_there(std::string path);
  Task<Status> reopen(size_t file);
  Task<Status> copy_to_part(size_t file);
  Task<Status> write_file(size_t file, uint64_t offset, Bytes bytes);
  Task<Status> look_at(size_t file, bool hashes_unstamped);
  Task<Result<Store::Read>> read_file(size_t file, uint64_t offset, size_t size);
  Task<Result<Bytes>> read_verified(uint32_t piece);
  std::shared_ptr<LoadedPiece> begin_load(uint32_t piece);
  Task<void> load(std::shared_ptr<LoadedPiece> loading);

  PeerContext& context_;
  Store& store_;
  const std::shared_ptr<const Metainfo> metainfo_;
  const bool repairs_;
  std::vector<FileState> files_;
  std::map<uint32_t, Border> borders_;  // by piece; empty unless they are kept
  uint64_t found_border_bytes_ = 0;
  size_t next_looked_at_ = 0;
  std::optional<uint32_t> wrong_piece_;  // found by the last look
  Semaphore writing_{1};
  TaskGroup loads_;
};

/// Hashes away from the core. Returns the bytes if they are the piece. Errors: corrupt, overloaded.
Task<Result<Bytes>> verify_piece(Compute& compute, std::shared_ptr<const Metainfo> metainfo, uint32_t piece,
                                 Bytes bytes);

}  // namespace asterism::swarms
