#include "services/content/unixfs/file_stream.h"

namespace asterism::content {

FileWalk::FileWalk(BlockSource& source, uint64_t file_size, FileRange range)
    : source_(source),
      begin_(std::min(range.offset, file_size)),
      end_(begin_ + std::min(range.size, file_size - begin_)) {}

Status FileWalk::check_size() const {
  if (size() <= Unfolded::bytes_max) return {};
  return fail(ErrorCode::too_large, "{} bytes of a file were asked for, and the limit is {}: ask for a range", size(),
              Unfolded::bytes_max);
}

Result<Bytes> FileWalk::enter(const Part& part, UnixfsNode node) {
  if (node.kind != UnixfsNode::Kind::file || node.size != part.size)
    return fail(ErrorCode::corrupt, "invalid UnixFS: {} is not the {} bytes of a file that its parent declares",
                part.cid.text(), part.size);
  overhead_bytes_ += node.block_bytes - node.data.size();
  const uint64_t reached = std::max(part.offset, begin_) - begin_;
  if (overhead_bytes_ > overhead_bytes_free &&
      (overhead_bytes_ - overhead_bytes_free) / overhead_bytes_per_byte > reached)
    return fail(ErrorCode::too_large, "the file has too many blocks that hold none of its bytes");
  TRY_STATUS(push_children(part, node));

  const uint64_t data_end = part.offset + node.data.size();
  node.data.resize(std::clamp(end_, part.offset, data_end) - part.offset);
  node.data.erase(0, std::clamp(begin_, part.offset, data_end) - part.offset);
  return std::move(node.data);
}

Status FileWalk::push_children(const Part& parent, UnixfsNode& node) {
  ASSERT(node.links.size() == node.block_sizes.size());
  std::vector<Part> parts;
  std::vector<Cid> wanted;
  uint64_t offset = parent.offset + node.data.size();
  for (size_t i = 0; i < node.links.size(); ++i) {
    const uint64_t part_size = node.block_sizes[i];
    if (std::max(offset, begin_) < std::min(offset + part_size, end_)) {
      wanted.push_back(node.links[i].cid);
      parts.push_back(
          {.cid = std::move(node.links[i].cid), .offset = offset, .size = part_size, .depth = parent.depth + 1});
    }
    offset += part_size;
  }
  if (parts.empty()) return {};
  if (parent.depth >= levels_max) return fail(ErrorCode::too_large, "the file has more than {} levels", levels_max);
  source_.expect(std::move(wanted));
  return ahead_.push(std::move(parts));
}

FileStream::FileStream(BlockSource& source, UnixfsNode file, FileRange range)
    : source_(source), walk_(source, file.size, range), root_(std::move(file)) {}

Result<Bytes> FileStream::enter_root() {
  UnixfsNode root = std::move(*root_);
  root_.reset();
  if (root.kind == UnixfsNode::Kind::directory)
    return fail(ErrorCode::invalid_argument, "this dag node is a directory");
  if (root.kind == UnixfsNode::Kind::symlink) return fail(ErrorCode::invalid_argument, "this dag node is a symlink");
  TRY_STATUS(walk_.check_size());
  const FileWalk::Part whole{.cid = root.cid, .size = root.size};
  return walk_.enter(whole, std::move(root));
}

Task<Result<Bytes>> FileStream::next() {
  Bytes piece;
  if (root_) {
    CO_TRY(piece, enter_root());
  }
  while (piece.size() < piece_bytes_min && !walk_.empty()) {
    const FileWalk::Part part = walk_.pop();
    CO_TRY(Bytes block, co_await source_.get(part.cid));
    if (turns_.is_due(block.size())) co_await long_turn();
    CO_TRY(UnixfsNode node, decode_unixfs(part.cid, std::move(block)));
    CO_TRY(Bytes bytes, walk_.enter(part, std::move(node)));
    if (piece.empty())
      piece = std::move(bytes);
    else
      piece += bytes;
  }
  co_return piece;
}

}  // namespace asterism::content
