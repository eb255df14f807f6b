#include "services/content/unixfs/listing.h"

#include "services/content/ipld/dag_walk.h"
#include "services/content/unixfs/resolve.h"

namespace asterism::content {

namespace {

constexpr size_t shown_name_bytes_max = 200;

/// A symlink and a directory of one name would let an extraction write outside of the tree.
Status check_distinct_names(const std::vector<DirectoryLink>& links) {
  std::vector<std::string_view> names;
  for (const DirectoryLink& link : links)
    if (!link.is_shard()) names.push_back(link.name);
  std::sort(names.begin(), names.end());
  const auto twice = std::adjacent_find(names.begin(), names.end());
  if (twice == names.end()) return {};
  return fail(ErrorCode::invalid_argument, "a directory has the name {:?} twice",
              twice->substr(0, shown_name_bytes_max));
}

}  // namespace

DirectoryListing::DirectoryListing(BlockSource& source, UnixfsNode directory)
    : source_(source), root_(std::move(directory)) {}

Status DirectoryListing::enter(UnixfsNode node, ShardPlace place) {
  TRY(std::vector<DirectoryLink> links, directory_links(std::move(node), place));
  std::vector<Cid> shards;
  for (const DirectoryLink& link : links)
    if (link.is_shard()) shards.push_back(link.cid);
  if (!shards.empty()) source_.expect(std::move(shards));
  return ahead_.push(std::move(links));
}

Task<Result<std::vector<UnixfsEntry>>> DirectoryListing::next() {
  if (root_) {
    if (root_->kind != UnixfsNode::Kind::directory)
      co_return fail(ErrorCode::invalid_argument, "{} is not a directory", root_->cid.text());
    CO_TRY_STATUS(enter(std::move(*root_), {}));
    root_.reset();
  }
  std::vector<UnixfsEntry> entries;
  size_t name_bytes = 0;
  while (entries.size() < batch_entries_max && name_bytes < PieceStream::piece_bytes_min && !ahead_.empty()) {
    DirectoryLink link = ahead_.pop();
    size_t bytes_read = 0;
    if (link.is_shard()) {
      CO_TRY(UnixfsNode shard, co_await stat_unixfs(source_, link.cid));
      bytes_read = shard.block_bytes;
      CO_TRY_STATUS(enter(std::move(shard), link.place));
    } else {
      name_bytes += link.name.size();
      entries.push_back(std::move(link));
    }
    if (turns_.is_due(bytes_read)) co_await long_turn();
  }
  co_return entries;
}

Status check_file_name(std::string_view name) {
  constexpr std::string_view forbidden("/\0", 2);
  if (!name.empty() && name != "." && name != ".." && name.find_first_of(forbidden) == std::string_view::npos)
    return {};
  return fail(ErrorCode::invalid_argument,
              "{:?} is no file name: relative UnixFS paths outside the root are not allowed, use CAR instead",
              name.substr(0, shown_name_bytes_max));
}

TreeWalk::TreeWalk(BlockSource& source, Cid root, bool allows_climbing)
    : source_(source), root_(std::move(root)), allows_climbing_(allows_climbing) {}

Task<Result<std::optional<TreeItem>>> TreeWalk::next() {
  if (root_) {
    CO_TRY_STATUS(co_await check_unfolding(source_, *root_));
    std::vector<DirectoryLink> first(1);
    first.front().cid = *std::exchange(root_, std::nullopt);
    CO_TRY_STATUS(ahead_.push(std::move(first)));
  }
  while (!ahead_.empty()) {
    const DirectoryLink link = ahead_.pop();
    CO_TRY(UnixfsNode node, co_await stat_unixfs(source_, link.cid));
    if (turns_.is_due(node.block_bytes)) co_await long_turn();
    if (link.is_shard()) {
      CO_TRY_STATUS(enter(std::move(node), link.place, link.depth));
      continue;
    }
    CO_TRY(std::string path, path_of(link, node.kind));
    if (node.kind == UnixfsNode::Kind::directory) {
      directories_.resize(link.depth);
      directories_.push_back(path);
      CO_TRY_STATUS(enter(node, {}, link.depth + 1));
    }
    co_return TreeItem{.path = std::move(path), .node = std::move(node)};
  }
  co_return std::nullopt;
}

Status TreeWalk::enter(UnixfsNode node, ShardPlace place, uint32_t depth) {
  TRY(std::vector<DirectoryLink> links, directory_links(std::move(node), place));
  TRY_STATUS(check_distinct_names(links));
  std::vector<Cid> wanted;
  for (DirectoryLink& link : links) {
    link.depth = depth;
    wanted.push_back(link.cid);
  }
  if (!wanted.empty()) source_.expect(std::move(wanted));
  return ahead_.push(std::move(links));
}

Result<std::string> TreeWalk::path_of(const DirectoryLink& link, UnixfsNode::Kind kind) const {
  if (link.depth == 0) return std::string();
  constexpr std::string_view up = "../";
  const bool may_climb = allows_climbing_ && kind == UnixfsNode::Kind::file;
  std::string_view name = link.name;
  size_t parent = link.depth - 1;
  for (; may_climb && parent > 0 && name.starts_with(up); --parent) name.remove_prefix(up.size());
  TRY_STATUS(check_file_name(name));
  std::string path = join_path(directories_[parent], name);
  if (link.depth > path_segments_max || path.size() > path_bytes_max)
    return fail(ErrorCode::too_large, "a path of the tree has more than {} segments or {} bytes", path_segments_max,
                path_bytes_max);
  return path;
}

}  // namespace asterism::content
