// Records between map and reduce: sorted in a buffer, written as runs of frames, and merged.
//
// A record is three varints (the sizes of order, key and value) and those bytes. Records are sorted by the bytes of
// order and key together. A frame is u32 size, u64 xxh3, and whole records.
#pragma once

#include <functional>
#include <span>
#include <vector>

#include "engine/base/buffer.h"
#include "engine/base/result.h"

namespace asterism::jobs {

inline constexpr size_t frame_header_bytes = 12, frame_bytes_usual = 8 << 10, frame_bytes_max = 16 << 20;

struct Record {
  BytesView order{}, key{}, value{};
};

/// Appends records to a buffer of frames.
class FrameWriter {
 public:
  /// For about so many bytes, before the first record.
  void reserve(size_t bytes) { out_ = pooled_room(bytes + bytes / 16); }
  void add(const Record& record);
  /// `bytes` is one encoded record, or any payload.
  void add_encoded(BytesView bytes);
  size_t size() const { return out_.size(); }
  /// The size of the largest frame so far.
  size_t largest() const { return largest_; }
  /// The next record begins a frame. Returns largest(), which begins anew.
  size_t end_run();
  /// Whole frames.
  Bytes take();

 private:
  void begin_frame();
  void end_frame();
  Bytes out_;
  size_t frame_at_ = Bytes::npos, largest_ = 0;
};

/// The size of the whole frames at the beginning of `bytes`. Errors: corrupt.
Result<size_t> check_frames(BytesView bytes);

/// A part of one partition's run.
struct RunPiece {
  uint32_t partition = 0;
  Buffer frames;
  size_t largest_frame = 0;
};

/// Collects records, and gives them back by partition and in order. Equal records keep their order.
class SortBuffer {
 public:
  /// It may pass its capacity by what is added after full(). Make it in the thread that destroys it: memory that
  /// another thread frees stays resident for a while.
  explicit SortBuffer(size_t capacity);

  void add(uint32_t partition, const Record& record);
  bool empty() const { return entries_.empty(); }
  bool full() const { return arena_.size() + entries_.size() * sizeof(Entry) >= capacity_; }
  /// These two sort at their first call, and return about `bytes`. The buffer is empty after the last one, and takes
  /// no record before that.
  std::vector<RunPiece> drain_frames(size_t bytes);
  Bytes drain_lines(size_t bytes, BytesView separator);

 private:
  /// One number, so that sorting needs no branch and no look at the record. From its top: the partition; 8 bytes of
  /// order and key; how many bytes they have from these on, up to 9; and the record's offset in the arena.
  using Entry = unsigned __int128;
  /// The entries have equal bytes before `depth`, and hold the following ones.
  void sort(std::span<Entry> entries, size_t depth);
  void drain(const std::function<bool(uint32_t partition, BytesView encoded, const Record&)>& take);

  size_t capacity_;
  Bytes arena_;
  std::vector<Entry> entries_;
  size_t drained_ = 0;
};

/// Merges sorted runs. Equal records come in the order of their runs.
class Merger {
 public:
  explicit Merger(size_t runs);

  /// Whether the run has room for more frames.
  bool wants(size_t run) const { return cursors_[run].next.empty() && !cursors_[run].last; }
  /// The frames have passed check_frames().
  void feed(size_t run, Buffer frames, bool last);
  /// Passes records on until `take` returns false, all have ended, or a run that wants() frames has none.
  /// Errors: corrupt.
  Status merge(const std::function<bool(const Record&)>& take);
  /// Whether merge() can do nothing before the runs are fed.
  bool starved() const { return !waiting_.empty() && wants(waiting_.back()); }
  bool ended() const { return heap_.empty() && waiting_.empty(); }

 private:
  struct Cursor {
    Buffer current, next;
    size_t at = 0, frame_end = 0;
    bool last = false;
    Record record;
  };
  struct Head {
    uint64_t prefix;
    uint32_t size;  // of order and key, up to 9
    uint32_t run;
  };
  enum class Advance : uint8_t { record, starved, ended, corrupt };
  static Advance advance(Cursor& cursor);
  Head head_of(size_t run) const;
  bool before(const Head& a, const Head& b) const;
  void sift_first_down();

  std::vector<Cursor> cursors_;
  std::vector<Head> heap_;
  std::vector<size_t> waiting_;  // runs whose next record is not in the heap
};

}  // namespace asterism::jobs
