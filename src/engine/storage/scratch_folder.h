// Temporary files of computations, which go when their owner does.
#pragma once

#include <atomic>

#include "engine/ports/disk.h"

namespace asterism {

class ScratchFile;

/// It is made on the core. Afterwards any thread may use it, also one that outlives the Disk. Nothing is ever synced.
class ScratchFolder {
 public:
  /// The folder is made with the first file. `bytes_max` is for all files together.
  ScratchFolder(Disk& disk, const std::string& path, uint64_t bytes_max);

  /// Whether an earlier process has left files. They do not count against `bytes_max`.
  bool has_leftovers() const { return !leftovers_.empty(); }
  /// Blocks.
  void remove_leftovers() const;

  /// Appends fail that would leave the disk with less. Only on the core, while the Disk exists.
  void keep_free(uint64_t bytes);
  uint64_t bytes() const { return bytes_; }
  /// Since it was made.
  uint64_t written_bytes() const { return written_bytes_; }

  /// Blocks. The folder must outlive the file. Errors: no_space, io.
  Result<std::unique_ptr<ScratchFile>> create();

 private:
  friend class ScratchFile;
  Status claim(uint64_t bytes);

  Disk& disk_;
  rocksdb::Env& env_;
  const std::string path_;
  const uint64_t bytes_max_;
  std::vector<std::string> leftovers_;
  std::atomic<uint64_t> next_number_{0}, bytes_{0}, written_bytes_{0}, free_bytes_min_{0};
  /// For root, the environment counts the file system's reserved blocks as free, and the Disk does not.
  const std::shared_ptr<std::atomic<uint64_t>> reserved_bytes_ = std::make_shared<std::atomic<uint64_t>>(0);
};

/// One thread at a time may use it. All calls block, and so does the destructor, which removes the file.
class ScratchFile {
 public:
  ScratchFile(const ScratchFile&) = delete;
  ~ScratchFile();

  /// After an error the file is of no use. Errors: overloaded (the folder's limit), no_space, io.
  Status append(BytesView bytes);
  /// Replaces `out` with so many appended bytes. Errors: io.
  Status read(uint64_t offset, size_t size, Bytes& out) const;

 private:
  friend class ScratchFolder;
  struct Handles;
  ScratchFile(ScratchFolder& folder, std::string path);

  ScratchFolder& folder_;
  const std::string path_;
  const std::unique_ptr<Handles> handles_;
  uint64_t claimed_bytes_ = 0;
};

}  // namespace asterism
