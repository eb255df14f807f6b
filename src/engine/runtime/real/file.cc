// A File is a queue of operations, which at most one thread works on at a time: one of the pool, or the loop's where
// that need not wait for the disk.
#include "engine/runtime/real/file.h"

#include <algorithm>

#include "engine/runtime/real/reserved_end.h"

namespace asterism {
namespace {

struct Operation {
  enum class Kind : uint8_t { append, append_synced, reserve, write_back, read, sync, truncate };
  Kind kind;
  Buffers pieces;
  uint64_t offset = 0, size = 0;
  Result<Bytes> outcome = Bytes();  // set by the pool's thread; before that, the block for a read
  Callback<Bytes> done;             // only for the loop; empty once the file was destroyed

  bool syncs() const { return kind == Kind::sync || kind == Kind::append_synced; }
};
using OperationPtr = std::shared_ptr<Operation>;

struct FileState : std::enable_shared_from_this<FileState> {
  FileState(RealCore::Impl& of, Descriptor opened, uint64_t size, uint64_t reserved, std::string name)
      : core(of), descriptor(std::move(opened)), path(std::move(name)), appended(size) {
    end.reserve(reserved);
  }

  void start(OperationPtr operation) {
    started.push_back(operation);
    {
      std::lock_guard lock(mutex);
      queue.push_back(std::move(operation));
      if (std::exchange(working, true)) return;
    }
    go_on();
  }

  /// In the loop, where no thread works on the queue, which is not empty.
  void go_on() {
    if (!begin_direct()) core.pool.submit([self = shared_from_this()] { self->work(); });
  }

  /// Where all there is to do is an append that the disk can take directly.
  bool begin_direct() {
    OperationPtr operation;  // stays in the queue until it is done
    {
      std::lock_guard lock(mutex);
      if (queue.size() != 1 || queue[0]->kind != Operation::Kind::append_synced || error) return false;
      if (!end.takes(queue[0]->offset, size_of(queue[0]->pieces))) return false;
      operation = queue[0];
    }
    const auto blocks = end.prepare(operation->pieces);
    auto done = [self = shared_from_this(), blocks](int64_t written) { self->end_direct(blocks, written); };
    const bool begun = core.direct_writes.start(end.descriptor(), blocks.bytes, blocks.offset, std::move(done));
    if (!begun) end.give_up();
    return begun;
  }

  void end_direct(ReservedEnd::Blocks blocks, int64_t written) {
    if (written == -EAGAIN) {
      core.pool.submit([self = shared_from_this(), blocks] {
        Status waited = write_direct(self->end.descriptor(), blocks.bytes, blocks.offset, self->path);
        boost::asio::post(self->core.io, [self, waited = std::move(waited)] { self->end_direct(waited); });
      });
    } else if (written == -EOPNOTSUPP || written == -EINVAL) {
      end.give_up();
      go_on();
    } else if (written < 0) {
      end_direct(std::unexpected(error_from_errno(static_cast<int>(-written), "write to " + path)));
    } else if (static_cast<uint64_t>(written) < blocks.bytes.size()) {
      end_direct(fail(ErrorCode::io, "write to {}: the disk took a part only", path));
    } else {
      end_direct(Status());
    }
  }

  void end_direct(const Status& written) {
    keep_error(written);
    if (written)
      end.advance();
    else
      end.leave();
    OperationPtr operation;
    bool more = false;
    {
      std::lock_guard lock(mutex);
      operation = std::move(queue.front());
      queue.erase(queue.begin());
      more = working = !queue.empty();
    }
    if (more) go_on();
    if (!written) operation->outcome = std::unexpected(written.error());
    deliver(operation);
  }

  void work() {
    while (true) {
      std::vector<OperationPtr> batch;
      {
        std::lock_guard lock(mutex);
        if (queue.empty()) {
          working = false;
          return;
        }
        batch.swap(queue);
      }
      work_on(batch);
    }
  }

  /// Syncs in a row are one fdatasync. Changes are reported with the sync behind them, reads at once.
  void work_on(std::vector<OperationPtr>& batch) {
    std::vector<OperationPtr> changes;
    bool any_sync = false;
    auto finish = [&] {
      if (std::exchange(any_sync, false) && !error) {
        keep_error(sync_data(descriptor.get(), path));
        if (!error) end.follow(descriptor.get(), appended, path);
      }
      for (OperationPtr& operation : changes)
        if (operation->syncs() && operation->outcome && error) operation->outcome = std::unexpected(*error);
      if (!changes.empty()) complete(std::exchange(changes, {}));
    };
    for (OperationPtr& operation : batch) {
      const auto kind = operation->kind;
      const bool changes_content = kind != Operation::Kind::read && kind != Operation::Kind::sync;
      if (any_sync && changes_content) finish();
      if (kind != Operation::Kind::sync) {
        operation->outcome = perform(*operation);
        operation->pieces.clear();
      }
      any_sync |= operation->syncs();
      if (kind == Operation::Kind::read)
        complete({std::move(operation)});
      else
        changes.push_back(std::move(operation));
    }
    finish();
  }

  Result<Bytes> perform(Operation& operation) {
    if (operation.kind == Operation::Kind::read)
      return read_file_into(descriptor.get(), operation.offset, std::move(*operation.outcome), path);
    if (error) return std::unexpected(*error);
    end.leave();
    if (operation.kind == Operation::Kind::reserve) {
      const uint64_t from = std::max(operation.offset, end.reserved()), to = operation.offset + operation.size;
      if (from < to && write_zeros_at(descriptor.get(), from, to - from, path)) end.reserve(to);
    } else if (operation.kind == Operation::Kind::write_back) {
      begin_write_back(descriptor.get());
    } else if (operation.kind == Operation::Kind::truncate) {
      end.reserve(0);
      appended = operation.size;
      TRY_STATUS(truncate_file(descriptor.get(), operation.size, path));
    } else {
      appended = operation.offset + size_of(operation.pieces);
      TRY_STATUS(write_all_at(descriptor.get(), operation.offset, operation.pieces, path));
    }
    return Bytes();
  }

  void keep_error(const Status& status) {
    if (!status) error = status.error();
  }

  void complete(std::vector<OperationPtr> operations) {
    boost::asio::post(core.io, [self = shared_from_this(), operations = std::move(operations)] {
      // One by one: a callback may destroy the file, which drops the others.
      for (const OperationPtr& operation : operations) self->deliver(operation);
    });
  }

  void deliver(const OperationPtr& operation) {
    std::erase(started, operation);
    if (auto done = std::exchange(operation->done, nullptr)) done(std::move(operation->outcome));
  }

  RealCore::Impl& core;
  const Descriptor descriptor;
  const std::string path;
  std::vector<OperationPtr> started;  // for the loop
  // For the thread at work.
  std::optional<Error> error;  // after a sync failed, no later one can be believed
  uint64_t appended;           // where the file ends
  ReservedEnd end;
  std::mutex mutex;  // guards what follows
  std::vector<OperationPtr> queue;
  bool working = false;
};

class RealFile final : public File {
 public:
  RealFile(std::shared_ptr<FileState> state, uint64_t size) : state_(std::move(state)), size_(size) {}
  ~RealFile() override {
    // Moved out first, because a callback's destructor may run code of its owner.
    std::vector<Callback<Bytes>> dropped;
    for (OperationPtr& operation : state_->started) dropped.push_back(std::exchange(operation->done, nullptr));
    state_->started.clear();
  }

  void append(Buffers pieces, Callback<void> done) override {
    append(Operation::Kind::append, std::move(pieces), std::move(done));
  }
  void append_synced(Buffers pieces, Callback<void> done) override {
    append(Operation::Kind::append_synced, std::move(pieces), std::move(done));
  }
  void reserve(uint64_t bytes) override {
    start({.kind = Operation::Kind::reserve, .pieces = {}, .offset = size_, .size = bytes, .done = nullptr});
  }
  void write_back() override { start({.kind = Operation::Kind::write_back, .pieces = {}, .done = nullptr}); }
  void read_at(uint64_t offset, uint64_t size, Callback<Bytes> done) override {
    const uint64_t most = offset >= size_ ? 0 : std::min(size, size_ - offset);
    // The block is allocated here: what the loop frees of another thread's heap stays resident while that one sleeps.
    start({.kind = Operation::Kind::read,
           .pieces = {},
           .offset = offset,
           .outcome = pooled_bytes(most),
           .done = std::move(done)});
  }
  void sync(Callback<void> done) override {
    start({.kind = Operation::Kind::sync, .pieces = {}, .done = without_bytes(std::move(done))});
  }
  void truncate(uint64_t size, Callback<void> done) override {
    ASSERT(size <= size_);
    size_ = size;
    start({.kind = Operation::Kind::truncate, .pieces = {}, .size = size, .done = without_bytes(std::move(done))});
  }
  uint64_t size() const override { return size_; }

 private:
  void append(Operation::Kind kind, Buffers pieces, Callback<void> done) {
    const uint64_t offset = size_;
    size_ += size_of(pieces);
    start({.kind = kind, .pieces = std::move(pieces), .offset = offset, .done = without_bytes(std::move(done))});
  }
  static Callback<Bytes> without_bytes(Callback<void> done) {
    return [done = std::move(done)](Result<Bytes> result) mutable {
      if (!result) return done(std::unexpected(std::move(result.error())));
      done({});
    };
  }
  void start(Operation operation) { state_->start(std::make_shared<Operation>(std::move(operation))); }

  std::shared_ptr<FileState> state_;
  uint64_t size_;
};

}  // namespace

std::unique_ptr<File> make_real_file(RealCore::Impl& core, Descriptor descriptor, uint64_t size, uint64_t reserved,
                                     std::string path) {
  auto state = std::make_shared<FileState>(core, std::move(descriptor), size, reserved, std::move(path));
  return std::make_unique<RealFile>(std::move(state), size);
}

}  // namespace asterism
