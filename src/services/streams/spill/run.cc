#include "services/streams/spill/run.h"

#include <algorithm>
#include <ranges>

#include "engine/base/assert.h"
#include "engine/base/hash.h"

namespace asterism::streams {

namespace {

constexpr size_t run_block_bytes = 4 << 10, run_write_bytes = 128 << 10;
constexpr size_t block_trailer_bytes = sizeof(uint32_t) + sizeof(uint64_t);

/// A short key that is not before `last`, and is before `next`.
BytesView bound_between(BytesView last, BytesView next) {
  const auto shared = static_cast<size_t>(std::ranges::mismatch(last, next).in2 - next.begin());
  return shared + 1 < next.size() ? next.substr(0, shared + 1) : last;
}

}  // namespace

Result<std::unique_ptr<Run>> Run::create(ScratchFolder& folder) {
  TRY(std::unique_ptr<ScratchFile> file, folder.create());
  return std::unique_ptr<Run>(new Run(std::move(file)));
}

Status Run::add(BytesView key, BytesView value) {
  ASSERT(pairs_ == 0 || key > last_key_);
  if (drafts_[0].pairs.size() >= run_block_bytes) TRY_STATUS(close(0, bound_between(last_key_, key)));
  add_to(0, key, value);
  last_key_ = key;
  ++pairs_;
  return {};
}

void Run::add_to(size_t level, BytesView key, BytesView value) {
  if (level == drafts_.size()) drafts_.emplace_back();
  Draft& draft = drafts_[level];
  ByteWriter(draft.offsets).u32_le(static_cast<uint32_t>(draft.pairs.size()));
  ByteWriter out(draft.pairs);
  out.sized(key);
  out.sized(value);
}

/// Writes the level's block, and enters it in the level above.
Status Run::close(size_t level, BytesView bound) {
  TRY(const Extent extent, write(drafts_[level]));
  Bytes value;
  ByteWriter out(value);
  out.varint(extent.offset);
  out.varint(extent.size);
  add_to(level + 1, bound, value);
  const Draft& above = drafts_[level + 1];
  // With one long key in each block, the tree would never end.
  if (above.pairs.size() < run_block_bytes || above.count() < 2) return {};
  return close(level + 1, bound);
}

Result<Run::Extent> Run::write(Draft& draft) {
  const size_t begin = unwritten_.size();
  ByteWriter out(unwritten_);
  out.raw(draft.pairs);
  out.raw(draft.offsets);
  out.u32_le(static_cast<uint32_t>(draft.count()));
  out.u64_le(xxh3(BytesView(unwritten_).substr(begin)));
  draft.pairs.clear();
  draft.offsets.clear();

  const Extent extent{.offset = size_, .size = unwritten_.size() - begin};
  size_ += extent.size;
  if (unwritten_.size() < run_write_bytes) return extent;
  TRY_STATUS(file_->append(unwritten_));
  unwritten_.clear();
  return extent;
}

Status Run::finish() {
  for (size_t level = 0; level + 1 < drafts_.size(); ++level)
    if (drafts_[level].count() > 0) TRY_STATUS(close(level, last_key_));
  TRY(const Extent root, write(drafts_.back()));
  TRY_STATUS(file_->append(unwritten_));
  path_.resize(drafts_.size());
  drafts_.clear();
  Bytes().swap(unwritten_);
  Bytes().swap(last_key_);
  return load(path_.size() - 1, root);
}

Run::Pair Run::Block::pair_at(size_t place) const {
  const size_t entry = bytes.size() - block_trailer_bytes - (count - place) * sizeof(uint32_t);
  ByteReader in(BytesView(bytes).substr(load_little_endian<uint32_t>(&bytes[entry])));
  const BytesView key = in.sized();
  return {.key = key, .value = in.sized()};
}

Status Run::load(size_t level, Extent extent) {
  Block& block = path_[level];
  if (block.offset == extent.offset) return {};
  TRY_STATUS(file_->read(extent.offset, extent.size, block.bytes));
  const BytesView checked = BytesView(block.bytes).substr(0, extent.size - sizeof(uint64_t));
  if (xxh3(checked) != load_little_endian<uint64_t>(&block.bytes[checked.size()]))
    return fail(ErrorCode::corrupt, "a temporary file is damaged");
  block.offset = extent.offset;
  block.count = load_little_endian<uint32_t>(&block.bytes[extent.size - block_trailer_bytes]);
  return {};
}

/// From the current pair of that level down to a leaf, which may have no pair at or after the key.
Status Run::descend(size_t level, BytesView key) {
  for (; level > 0; --level) {
    ByteReader in(path_[level].pair_at(path_[level].at).value);
    const uint64_t offset = in.varint();
    TRY_STATUS(load(level - 1, {.offset = offset, .size = in.varint()}));
    path_[level - 1].find(key);
  }
  return {};
}

void Run::Block::find(BytesView key) {
  const auto places = std::views::iota(size_t{0}, count);
  const auto is_before = [&](size_t place) { return pair_at(place).key < key; };
  at = static_cast<size_t>(std::ranges::partition_point(places, is_before) - places.begin());
}

Status Run::seek(BytesView key) {
  Block& root = path_.back();
  root.find(key);
  if (root.at == root.count) {
    path_[0].at = path_[0].count;
    return {};
  }
  TRY_STATUS(descend(path_.size() - 1, key));
  return settle();
}

Status Run::next() {
  ++path_[0].at;
  return settle();
}

/// Goes on to the next leaf if the current one has ended.
Status Run::settle() {
  for (size_t level = 1; !is_valid() && level < path_.size(); ++level) {
    ++path_[level].at;
    if (path_[level].at < path_[level].count) TRY_STATUS(descend(level, {}));
  }
  if (is_valid()) pair_ = path_[0].pair_at(path_[0].at);
  return {};
}

}  // namespace asterism::streams
