#include "services/jobs/records/runs.h"

#include <algorithm>
#include <boost/sort/pdqsort/pdqsort.hpp>

#include "engine/base/hash.h"

namespace asterism::jobs {
namespace {

void append_record(Bytes& out, const Record& record) {
  ByteWriter writer(out);
  writer.varint(record.order.size());
  writer.varint(record.key.size());
  writer.varint(record.value.size());
  if (!record.order.empty()) out += record.order;
  out += record.key;
  if (!record.value.empty()) out += record.value;
}

Record read_record(ByteReader& in) {
  const uint64_t order = in.varint(), key = in.varint(), value = in.varint();
  return {in.raw(order), in.raw(key), in.raw(value)};
}

/// Of a record that was read: its order and key are adjacent.
BytesView sort_key(const Record& record) { return {record.order.data(), record.order.size() + record.key.size()}; }

uint64_t prefix_of(BytesView key) {
  if (key.size() >= 8) return load_big_endian<uint64_t>(key.data());
  char padded[8]{};
  key.copy(padded, sizeof padded);
  return load_big_endian<uint64_t>(padded);
}

/// Keys with equal prefixes are in the order of this number, unless both are longer than their prefixes.
constexpr uint32_t longer_than_prefix = 9;
uint32_t capped_size(BytesView key) { return static_cast<uint32_t>(std::min<size_t>(key.size(), longer_than_prefix)); }

using SortEntry = unsigned __int128;
constexpr int entry_size_shift = 32, entry_prefix_shift = 40, entry_partition_shift = 104;

SortEntry make_entry(uint32_t partition, BytesView key, uint32_t offset) {
  return SortEntry{partition} << entry_partition_shift | SortEntry{prefix_of(key)} << entry_prefix_shift |
         SortEntry{capped_size(key)} << entry_size_shift | offset;
}
uint32_t entry_offset(SortEntry entry) { return static_cast<uint32_t>(entry); }
uint32_t entry_partition(SortEntry entry) { return static_cast<uint32_t>(entry >> entry_partition_shift); }

}  // namespace

void FrameWriter::begin_frame() {
  if (frame_at_ != Bytes::npos && out_.size() - frame_at_ >= frame_bytes_usual) end_frame();
  if (frame_at_ != Bytes::npos) return;
  frame_at_ = out_.size();
  out_.append(frame_header_bytes, '\0');
}

void FrameWriter::end_frame() {
  const BytesView payload = BytesView(out_).substr(frame_at_ + frame_header_bytes);
  store_little_endian(&out_[frame_at_], static_cast<uint32_t>(payload.size()));
  store_little_endian(&out_[frame_at_ + 4], xxh3(payload));
  largest_ = std::max(largest_, frame_header_bytes + payload.size());
  frame_at_ = Bytes::npos;
}

void FrameWriter::add(const Record& record) {
  begin_frame();
  append_record(out_, record);
}

void FrameWriter::add_encoded(BytesView bytes) {
  begin_frame();
  out_ += bytes;
}

size_t FrameWriter::end_run() {
  if (frame_at_ != Bytes::npos) end_frame();
  return std::exchange(largest_, 0);
}

Bytes FrameWriter::take() {
  if (frame_at_ != Bytes::npos) end_frame();
  return std::exchange(out_, {});
}

Result<size_t> check_frames(BytesView bytes) {
  for (ByteReader in(bytes);;) {
    const size_t whole = bytes.size() - in.remaining();
    const uint32_t size = in.u32_le();
    const uint64_t checksum = in.u64_le();
    const BytesView payload = in.raw(size);
    if (in.failed()) return whole;
    if (xxh3(payload) != checksum) return fail(ErrorCode::corrupt, "map output fails its checksum");
  }
}

SortBuffer::SortBuffer(size_t capacity) : capacity_(capacity) {
  // Growing by copies would take twice the memory. Pages that are never touched cost nothing.
  arena_.reserve(capacity_);
  entries_.reserve(capacity_ / (sizeof(Entry) + 3));
}

void SortBuffer::add(uint32_t partition, const Record& record) {
  const size_t offset = arena_.size();
  append_record(arena_, record);
  const size_t size = record.order.size() + record.key.size();
  const BytesView key(arena_.data() + arena_.size() - record.value.size() - size, size);
  entries_.push_back(make_entry(partition, key, static_cast<uint32_t>(offset)));
}

void SortBuffer::sort(std::span<Entry> entries, size_t depth) {
  constexpr size_t depth_max = 64;
  const auto key_of = [arena = BytesView(arena_)](Entry entry) {
    ByteReader in(arena.substr(entry_offset(entry)));
    return sort_key(read_record(in));
  };
  if (depth == depth_max) {
    std::ranges::sort(entries, {}, [&](Entry entry) { return std::pair(key_of(entry), entry_offset(entry)); });
    return;
  }
  boost::sort::pdqsort_branchless(entries.begin(), entries.end());
  // Longer keys with equal prefixes are sorted by their next 8 bytes.
  for (size_t from = 0, to = 0; from < entries.size(); from = to) {
    const Entry tied = entries[from] >> entry_size_shift;
    while (to < entries.size() && entries[to] >> entry_size_shift == tied) ++to;
    if (to - from == 1 || static_cast<uint8_t>(tied) != longer_than_prefix) continue;
    const std::span<Entry> ties = entries.subspan(from, to - from);
    for (Entry& entry : ties)
      entry = make_entry(entry_partition(entry), key_of(entry).substr(depth + 8), entry_offset(entry));
    sort(ties, depth + 8);
  }
}

void SortBuffer::drain(const std::function<bool(uint32_t, BytesView, const Record&)>& take) {
  const BytesView arena = arena_;
  if (drained_ == 0) sort(entries_, 0);
  for (bool more = true; more && drained_ < entries_.size(); ++drained_) {
    if (constexpr size_t ahead = 8; drained_ + ahead < entries_.size()) {
      const char* soon = arena.data() + entry_offset(entries_[drained_ + ahead]);
      __builtin_prefetch(soon);
      __builtin_prefetch(soon + 64);
    }
    const Entry entry = entries_[drained_];
    const BytesView rest = arena.substr(entry_offset(entry));
    ByteReader in(rest);
    const Record record = read_record(in);
    more = take(entry_partition(entry), rest.substr(0, rest.size() - in.remaining()), record);
  }
  if (drained_ < entries_.size()) return;
  drained_ = 0;
  entries_.clear();
  arena_.clear();
}

std::vector<RunPiece> SortBuffer::drain_frames(size_t bytes) {
  std::vector<RunPiece> pieces;
  FrameWriter writer;
  writer.reserve(std::min(bytes, arena_.size()));
  std::vector<size_t> bounds{0};
  const auto end_piece = [&] {
    if (pieces.empty()) return;
    pieces.back().largest_frame = writer.end_run();
    bounds.push_back(writer.size());
  };
  size_t taken = 0;
  drain([&](uint32_t partition, BytesView encoded, const Record&) {
    if (pieces.empty() || pieces.back().partition != partition) {
      end_piece();
      pieces.emplace_back().partition = partition;
    }
    writer.add_encoded(encoded);
    return (taken += encoded.size()) < bytes;
  });
  end_piece();
  const Buffer frames = writer.take();
  for (size_t i = 0; i < pieces.size(); ++i) pieces[i].frames = frames.slice(bounds[i], bounds[i + 1] - bounds[i]);
  return pieces;
}

Bytes SortBuffer::drain_lines(size_t bytes, BytesView separator) {
  Bytes lines;
  drain([&](uint32_t, BytesView, const Record& record) {
    lines.append(record.key).append(separator).append(record.value).push_back('\n');
    return lines.size() < bytes;
  });
  return lines;
}

Merger::Merger(size_t runs) : cursors_(runs) {
  for (size_t run = 0; run < runs; ++run) waiting_.push_back(run);
}

void Merger::feed(size_t run, Buffer frames, bool last) {
  cursors_[run].next = std::move(frames);
  cursors_[run].last = last;
}

Merger::Advance Merger::advance(Cursor& cursor) {
  while (cursor.at == cursor.frame_end) {
    if (cursor.at == cursor.current.size()) {
      cursor.current = std::exchange(cursor.next, {});
      cursor.at = cursor.frame_end = 0;
      if (cursor.current.empty()) return cursor.last ? Advance::ended : Advance::starved;
    }
    const auto size = load_little_endian<uint32_t>(cursor.current.data() + cursor.at);
    cursor.at += frame_header_bytes;
    cursor.frame_end = cursor.at + size;
  }
  ByteReader in({cursor.current.data() + cursor.at, cursor.frame_end - cursor.at});
  cursor.record = read_record(in);
  cursor.at = cursor.frame_end - in.remaining();
  return in.failed() ? Advance::corrupt : Advance::record;
}

Merger::Head Merger::head_of(size_t run) const {
  const BytesView key = sort_key(cursors_[run].record);
  return {.prefix = prefix_of(key), .size = capped_size(key), .run = static_cast<uint32_t>(run)};
}

bool Merger::before(const Head& a, const Head& b) const {
  if (a.prefix != b.prefix) return a.prefix < b.prefix;
  if (a.size != b.size) return a.size < b.size;
  if (a.size < longer_than_prefix) return a.run < b.run;
  const int order = sort_key(cursors_[a.run].record).compare(sort_key(cursors_[b.run].record));
  return order != 0 ? order < 0 : a.run < b.run;
}

void Merger::sift_first_down() {
  const Head moved = heap_[0];
  size_t at = 0;
  for (size_t child = 1; child < heap_.size(); child = 2 * at + 1) {
    if (child + 1 < heap_.size()) child += before(heap_[child + 1], heap_[child]) ? 1 : 0;
    if (!before(heap_[child], moved)) break;
    heap_[at] = heap_[child];
    at = child;
  }
  heap_[at] = moved;
}

Status Merger::merge(const std::function<bool(const Record&)>& take) {
  const auto after = [this](const Head& a, const Head& b) { return before(b, a); };
  for (bool more = true; more && !ended();) {
    const bool in_heap = waiting_.empty();
    const size_t run = in_heap ? heap_[0].run : waiting_.back();
    Cursor& cursor = cursors_[run];
    if (in_heap) more = take(cursor.record);
    const Advance advanced = advance(cursor);
    if (advanced == Advance::corrupt) return fail(ErrorCode::corrupt, "map output has a malformed record");
    if (in_heap) {
      if (advanced == Advance::record) {
        heap_[0] = head_of(run);
      } else {
        heap_[0] = heap_.back();
        heap_.pop_back();
        if (advanced == Advance::starved) waiting_.push_back(run);
      }
      if (!heap_.empty()) sift_first_down();
      continue;
    }
    if (advanced == Advance::starved) break;
    waiting_.pop_back();
    if (advanced == Advance::ended) continue;
    heap_.push_back(head_of(run));
    std::ranges::push_heap(heap_, after);
  }
  return {};
}

}  // namespace asterism::jobs
