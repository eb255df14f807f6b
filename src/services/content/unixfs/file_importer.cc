#include "services/content/unixfs/file_importer.h"

namespace asterism::content {

namespace {

constexpr size_t leaf_suffix_bytes_max = 48;

HashQueue::Work leaf_hasher(const ImportOptions& options) {
  return [options](Block& leaf) -> Status {
    TRY(leaf.cid, options.cid_of(leaf.cid.codec, leaf.bytes));
    return {};
  };
}

}  // namespace

FileImporter::FileImporter(ImportTarget target, FileAttributes attributes)
    : target_(target),
      attributes_(attributes),
      options_status_(target.options.check()),
      full_prefix_(target.options.raw_leaves ? Bytes() : leaf_frame(target.options.chunk_bytes).prefix),
      hashing_(target.compute, leaf_hasher(target.options)) {}

Task<Status> FileImporter::write(BytesView bytes) {
  CO_TRY_STATUS(options_status_);
  if (bytes.size() > Unfolded::bytes_max - size_)
    co_return fail(ErrorCode::too_large, "a file has at most {} bytes", Unfolded::bytes_max);
  const size_t chunk_bytes = target_.options.chunk_bytes;
  while (!bytes.empty()) {
    // A full chunk stays open until a byte follows it: the only chunk of a file is its root, which has the attributes.
    if (open_chunk_bytes() == chunk_bytes) close_chunk({});
    if (hashing_.has_full_batch()) {
      CO_TRY(std::vector<Block> leaves, co_await hashing_.submit());
      CO_TRY_STATUS(co_await store_leaves(std::move(leaves)));
    }
    const BytesView taken = bytes.substr(0, chunk_bytes - open_chunk_bytes());
    if (leaf_.empty()) {
      // Most files are small, so the first chunk grows as it needs to.
      leaf_.reserve(full_prefix_.size() + (size_ == 0 ? taken.size() : chunk_bytes) + leaf_suffix_bytes_max);
      leaf_.append(full_prefix_);
    }
    leaf_.append(taken);
    size_ += taken.size();
    bytes.remove_prefix(taken.size());
  }
  co_return Status();
}

Task<Result<Imported>> FileImporter::finish() {
  CO_TRY_STATUS(options_status_);
  const bool is_one_chunk = chunk_offset_ == 0;
  close_chunk(is_one_chunk ? attributes_ : FileAttributes());
  while (!payloads_.empty()) {
    CO_TRY(std::vector<Block> leaves, co_await hashing_.drain());
    CO_TRY_STATUS(co_await store_leaves(std::move(leaves)));
  }
  // All leaves are equally deep, so a last node is closed even if it has a single link. The root has two or more.
  bool has_root = is_one_chunk;
  for (size_t level = 0; !has_root; ++level) {
    has_root = level + 1 == levels_.size();
    CO_TRY_STATUS(co_await make_room(level + 1));
    CO_TRY_STATUS(co_await close_node(level, has_root ? attributes_ : FileAttributes()));
  }
  ASSERT(levels_.back().links.size() == 1);
  const PbLink& root = levels_.back().links.front();
  co_return Imported{.cid = root.cid, .tsize = *root.tsize};
}

void FileImporter::close_chunk(const FileAttributes& attributes) {
  BlockSink::Payload payload{.file_offset = chunk_offset_, .size = open_chunk_bytes()};
  Block leaf{.cid = {.codec = codec::raw}, .bytes = std::exchange(leaf_, {})};
  if (!target_.options.raw_leaves || attributes != FileAttributes()) {
    const LeafFrame frame = leaf_frame(payload.size, attributes);
    leaf.cid.codec = codec::dag_pb;
    leaf.bytes.replace(0, leaf.bytes.size() - payload.size, frame.prefix);
    leaf.bytes.append(frame.suffix);
    payload.begin = frame.prefix.size();
  }
  // A sink that holds blocks counts their sizes, not their capacities.
  if (leaf.bytes.capacity() > 2 * (leaf.bytes.size() + leaf_suffix_bytes_max)) leaf.bytes.shrink_to_fit();
  chunk_offset_ = size_;
  payloads_.push_back(payload);
  hashing_.add(std::move(leaf));
}

Task<Status> FileImporter::store_leaves(std::vector<Block> leaves) {
  for (Block& leaf : leaves) {
    const BlockSink::Payload payload = payloads_.front();
    payloads_.pop_front();
    CO_TRY_STATUS(co_await make_room(0));
    add_link(0, leaf.cid, leaf.bytes.size(), payload.size);
    CO_TRY_STATUS(co_await target_.sink.put_leaf(std::move(leaf), payload));
  }
  co_return Status();
}

Task<Status> FileImporter::make_room(size_t level) {
  size_t first_with_room = level;
  while (first_with_room < levels_.size() && levels_[first_with_room].links.size() == target_.options.file_links_max)
    ++first_with_room;
  for (size_t above = first_with_room; above > level; --above) CO_TRY_STATUS(co_await close_node(above - 1, {}));
  co_return Status();
}

Task<Status> FileImporter::close_node(size_t level, FileAttributes attributes) {
  OpenNode node = std::exchange(levels_[level], {});
  uint64_t size = 0, tsize = 0;
  for (const uint64_t part : node.sizes) size += part;
  for (const PbLink& link : node.links) tsize += *link.tsize;
  const Bytes data =
      encode_unixfs_data({.file_size = size, .block_sizes = std::move(node.sizes), .attributes = attributes});
  Bytes block = encode_dag_pb({.links = std::move(node.links), .data = data});
  CO_TRY(Cid cid, target_.options.cid_of(codec::dag_pb, block));
  add_link(level + 1, cid, tsize + block.size(), size);
  co_return co_await target_.sink.put({.cid = std::move(cid), .bytes = std::move(block)});
}

void FileImporter::add_link(size_t level, Cid cid, uint64_t tsize, uint64_t size) {
  if (level == levels_.size()) levels_.emplace_back();
  ASSERT(levels_[level].links.size() < target_.options.file_links_max);
  levels_[level].links.push_back({.cid = std::move(cid), .name = "", .tsize = tsize});
  levels_[level].sizes.push_back(size);
}

Task<Result<Imported>> import_symlink(ImportTarget target, std::string link_target, FileAttributes attributes) {
  CO_TRY_STATUS(target.options.check());
  const Bytes data = encode_unixfs_data(
      {.type = UnixfsData::Type::symlink, .data = link_target, .attributes = {.mtime = attributes.mtime}});
  Bytes block = encode_dag_pb({.data = data});
  CO_TRY(Cid cid, target.options.cid_of(codec::dag_pb, block));
  Imported root{.cid = cid, .tsize = block.size()};
  CO_TRY_STATUS(co_await target.sink.put({.cid = std::move(cid), .bytes = std::move(block)}));
  co_return root;
}

}  // namespace asterism::content
