// The contents of the files that programs have open in a mounted folder.
#pragma once

#include "cli/mount/node_files.h"
#include "cli/mount/pending_writes.h"
#include "runtime/task_group.h"

namespace asterism {

/// Buffers writes until a program flushes, some seconds pass, or the buffer is full.
/// Used by one core.
class OpenFiles {
 public:
  static constexpr uint64_t pending_bytes_max = 16 << 20;  // of a file
  static constexpr Duration pending_for = 5s;

  /// Both must outlive it.
  OpenFiles(RealCore& core, NodeFiles& nodes);

  void open(uint64_t id);
  /// The counterpart of open(). Data that cannot be written then is lost, which standard error says.
  Task<void> close(uint64_t id);
  bool any() const { return !files_.empty(); }
  bool is_open(uint64_t id) const { return files_.contains(id); }
  /// It has no name any more, and is removed when it is closed.
  void set_removed(uint64_t id);
  bool is_removed(uint64_t id) const;

  /// Fewer bytes only at the end.
  Task<Result<Bytes>> read(uint64_t id, uint64_t offset, size_t size);
  Task<Status> write(uint64_t id, uint64_t offset, BytesView bytes);
  /// Completes when all that was written outlives the loss of any node. After an error it can be called again.
  Task<Status> flush(uint64_t id);
  Task<Status> flush_all();
  /// Also of a file that is not open.
  Task<Status> resize(uint64_t id, uint64_t bytes);
  /// Adds the effect of buffered writes.
  void complete(Names::Entry& entry);

 private:
  struct File {
    explicit File(uint64_t number) : id(number) {}
    const uint64_t id;
    size_t handles = 0;
    PendingWrites pending, sending;
    uint64_t bytes = 0;  // that the nodes have
    WallTime written;
    bool removed = false;
    Semaphore turn{1};
  };
  using FilePtr = std::shared_ptr<File>;

  FilePtr find(uint64_t id) const;
  Task<Status> send(FilePtr file);
  Task<Status> edit(File& file, std::optional<uint64_t> length);
  Task<void> keep_up();

  RealCore& core_;
  NodeFiles& nodes_;
  std::map<uint64_t, FilePtr> files_;
  TaskGroup tasks_;
};

}  // namespace asterism
