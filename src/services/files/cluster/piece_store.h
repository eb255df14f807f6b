// The pieces of files that lie on this node's disk, one file each.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "engine/ports/disk.h"
#include "engine/runtime/task.h"

namespace asterism {

inline constexpr const char* files_folder = "files";

/// A piece is written once, in order, and never changes after finish(). Used by one core.
///
/// On disk it is its bytes, a CRC-32C for each `chunk_bytes` of them, and a trailer with the format's version. A file
/// without whole trailer is an unfinished piece left by a crash.
class PieceStore {
 public:
  static constexpr uint64_t piece_bytes_max = 64 << 20;
  static constexpr size_t chunk_bytes = 4096;
  /// That are being written at a time.
  static constexpr size_t open_max = 256;
  /// Kept open for reading.
  static constexpr size_t readable_max = 64;
  /// Ids whose pieces share a folder.
  static constexpr uint64_t folder_ids = 4096;

  /// The disk must outlive it.
  explicit PieceStore(Disk& disk) : disk_(disk) {}

  /// The next bytes; a piece begins with those at 0. They are with the operating system when it completes.
  /// Errors: invalid_argument where they are not the next ones, already_exists where the piece is finished,
  /// overloaded, no_space, io. A piece whose write fails is abandoned.
  Task<Status> write(uint64_t piece, uint64_t offset, Buffers bytes);
  /// Completes when the piece is on disk. Errors: not_found, closed where it was given up meanwhile, no_space, io.
  Task<Status> finish(uint64_t piece);
  /// The same for a piece that looks finished: a process may have died before its sync. Errors: those of size_of().
  Task<Status> make_durable(uint64_t piece);
  bool writes(uint64_t piece) const { return open_.contains(piece); }
  /// Of a piece that is being written; else 0.
  uint64_t written_bytes(uint64_t piece) const { return writes(piece) ? open_.at(piece)->bytes : 0; }
  /// Whether a write() or finish() of it waits for the disk.
  bool is_busy(uint64_t piece) const { return writes(piece) && open_.at(piece)->busy; }
  /// Gives up what is written.
  Task<void> abandon(uint64_t piece);
  /// The same for pieces that got no write, not even an empty one, during the last idle_turns_max calls.
  Task<void> abandon_idle();
  static constexpr int idle_turns_max = 3;

  /// Of a finished piece. Fewer bytes only at its end. Errors: not_found, corrupt, io.
  Task<Result<Bytes>> read(uint64_t piece, uint64_t offset, size_t size);
  /// Errors: not_found, corrupt, io.
  Task<Result<uint64_t>> size_of(uint64_t piece);
  /// Of length and checksums, so that copies are compared without reading them. Errors: as above.
  Task<Result<uint64_t>> digest(uint64_t piece);
  Task<Status> remove(uint64_t piece);
  /// Closes its file, which somebody may have removed.
  void forget(uint64_t piece);
  /// Takes a damaged copy out of the store, and keeps its file at aside_path().
  Task<Status> set_aside(uint64_t piece);
  static std::string aside_path(uint64_t piece);

  struct Stored {
    uint64_t piece = 0;
    uint64_t bytes = 0;  // on disk
  };
  /// The numbers of the folders, ascending; folder k has the pieces from k * folder_ids on.
  Task<Result<std::vector<uint64_t>>> folders();
  /// By id.
  Task<Result<std::vector<Stored>>> list(uint64_t folder);

 private:
  struct Open {
    std::unique_ptr<File> file;
    uint64_t bytes = 0;
    Bytes checksums;             // of whole chunks
    uint32_t last_checksum = 0;  // of the chunk that is not whole
    bool busy = false;
    int idle_turns = 0;
  };
  struct Readable {
    std::unique_ptr<File> file;
    uint64_t bytes = 0;
    Bytes checksums;
  };

  Task<Status> begin(uint64_t piece);
  Task<Result<std::shared_ptr<Readable>>> open(uint64_t piece);
  /// From disk. Errors: not_found, corrupt where it is not whole, io.
  Task<Result<std::shared_ptr<Readable>>> load(uint64_t piece);

  Disk& disk_;
  std::map<uint64_t, std::shared_ptr<Open>> open_;
  std::map<uint64_t, std::shared_ptr<Readable>> readable_;
  std::list<uint64_t> recent_;  // readable ones, the latest first
  std::set<uint64_t> folders_;  // that are there
};

}  // namespace asterism
