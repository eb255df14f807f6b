// The contents of the files that programs have open in a mounted folder.
#pragma once

#include "engine/runtime/task_group.h"
#include "services/files/mount/node_files.h"
#include "services/files/mount/pending_writes.h"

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
  /// Has a node keep the content of an open file readable, in case another client removes or replaces the file. That
  /// fails silently where the node has no room. Errors: not_found.
  Task<Status> hold(uint64_t id);
  /// What the file was when its content was held. None where it is not.
  std::optional<Names::Entry> held_entry(uint64_t id) const;
  /// The counterpart of open(). Data that cannot be written then is lost, which standard error says.
  Task<void> close(uint64_t id);
  bool any() const { return !files_.empty(); }
  bool is_open(uint64_t id) const { return files_.contains(id); }
  /// It has no name any more, and is removed when it is closed.
  void set_removed(uint64_t id);
  bool is_removed(uint64_t id) const;

  /// Fewer bytes only at the end.
  Task<Result<Bytes>> read(uint64_t id, uint64_t offset, size_t size);
  /// `append`: the bytes go to the end that the file has when a node gets them, and `offset` is only a guess of it.
  Task<Status> write(uint64_t id, uint64_t offset, BytesView bytes, bool append);
  /// Completes when all that was written outlives the loss of any node. After an error it can be called again.
  Task<Status> flush(uint64_t id);
  Task<Status> flush_all();
  /// For the end of the mount: an error if written bytes were lost, or are still buffered.
  Status check_nothing_lost() const;
  /// Also of a file that is not open.
  Task<Status> resize(uint64_t id, uint64_t bytes);
  /// Adds the effect of buffered writes.
  void complete(Names::Entry& entry);

 private:
  struct File {
    explicit File(uint64_t number) : id(number) {}
    const uint64_t id;
    size_t handles = 0;
    PendingWrites pending, sending;  // the second stay after an error, and are sent again as they are
    bool appends = false;            // both are one range for the end of the file
    uint64_t request = 0;            // of those that are being sent
    bool reads = false;              // a handle does, or did
    uint64_t hold = 0;               // the number under which a node holds the content
    std::optional<Names::Entry> held;
    uint64_t bytes = 0;  // that the nodes have
    WallTime written;
    bool removed = false;
    Semaphore turn{1};

    bool is_dirty() const { return !pending.empty() || !sending.empty(); }
    uint64_t dirty_bytes() const { return pending.bytes() + sending.bytes(); }
  };
  using FilePtr = std::shared_ptr<File>;

  FilePtr find(uint64_t id) const;
  Task<Status> send(FilePtr file);
  Task<Status> send_in_turn(File& file);
  Task<Status> edit(File& file, std::optional<uint64_t> length);
  Task<void> keep_up();
  Task<void> renew_holds();
  void release(File& file);

  RealCore& core_;
  NodeFiles& nodes_;
  std::map<uint64_t, FilePtr> files_;
  uint64_t lost_bytes_ = 0;  // of closed files
  TaskGroup tasks_;
};

}  // namespace asterism
