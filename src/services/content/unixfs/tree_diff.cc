#include "services/content/unixfs/tree_diff.h"

#include "services/content/unixfs/resolve.h"

namespace asterism::content {

namespace {

/// In bytes: what a block costs to read, and an entry to hold, beside its own size.
constexpr uint64_t diff_block_cost = 1024, diff_entry_cost = 256;

bool is_same_block(const std::optional<Cid>& left, const std::optional<Cid>& right) {
  return left && right && left->codec == right->codec && left->hash == right->hash;
}

bool may_be_directory(const std::optional<Cid>& cid) { return cid && cid->codec == codec::dag_pb; }

}  // namespace

TreeDiff::TreeDiff(BlockSource& source, Cid before, Cid after) : source_(source) {
  if (is_same_block(before, after)) return;
  const Status pushed = ahead_.push({{.sides = {.before = std::move(before), .after = std::move(after)}}});
  ASSERT(pushed);
}

Task<Result<std::optional<TreeChange>>> TreeDiff::next() {
  while (!ahead_.empty()) {
    Step step = ahead_.pop();
    if (turns_.is_due(0)) co_await long_turn();
    TreeChange change{.path = step.depth == 0 ? "" : join_path(directories_[step.depth - 1], step.name),
                      .before = std::move(step.sides.before),
                      .after = std::move(step.sides.after)};
    if (step.depth > path_segments_max || change.path.size() > path_bytes_max)
      co_return fail(ErrorCode::too_large, "a path of the trees has more than {} segments or {} bytes",
                     path_segments_max, path_bytes_max);
    if (!may_be_directory(change.before) || !may_be_directory(change.after)) co_return change;
    CO_TRY(UnixfsNode before, co_await read(*change.before));
    CO_TRY(UnixfsNode after, co_await read(*change.after));
    if (before.kind != UnixfsNode::Kind::directory || after.kind != UnixfsNode::Kind::directory) co_return change;

    const bool has_same_attributes = before.attributes == after.attributes;
    directories_.resize(step.depth);
    directories_.push_back(change.path);
    CO_TRY_STATUS(co_await descend(std::move(before), std::move(after), step.depth + 1));
    if (!has_same_attributes) co_return change;
  }
  co_return std::nullopt;
}

Task<Result<UnixfsNode>> TreeDiff::read(Cid cid) {
  CO_TRY(UnixfsNode node, co_await stat_unixfs(source_, std::move(cid)));
  read_bytes_ += diff_block_cost + node.block_bytes;
  if (read_bytes_ > read_bytes_max)
    co_return fail(ErrorCode::too_large, "the trees differ in more than {} bytes of blocks", read_bytes_max);
  if (turns_.is_due(node.block_bytes)) co_await long_turn();
  co_return node;
}

Status TreeDiff::match(UnixfsNode node, ShardPlace place, bool is_after, Unmatched& unmatched) {
  TRY(std::vector<DirectoryLink> links, directory_links(std::move(node), place));
  for (DirectoryLink& link : links) {
    Sides& sides = link.is_shard() ? unmatched.shards[link.place] : unmatched.entries[link.name];
    const uint64_t cost = diff_entry_cost + link.name.size();
    if (!sides.before && !sides.after) unmatched.bytes += cost;
    (is_after ? sides.after : sides.before) = std::move(link.cid);
    if (!is_same_block(sides.before, sides.after)) continue;
    unmatched.bytes -= cost;
    if (link.is_shard())
      unmatched.shards.erase(link.place);
    else
      unmatched.entries.erase(link.name);
  }
  if (unmatched.bytes <= entries_bytes_max) return {};
  return fail(ErrorCode::too_large, "a directory differs in more than {} bytes of entries", entries_bytes_max);
}

Task<Status> TreeDiff::descend(UnixfsNode before, UnixfsNode after, uint32_t depth) {
  Unmatched unmatched;
  CO_TRY_STATUS(match(std::move(before), {}, false, unmatched));
  CO_TRY_STATUS(match(std::move(after), {}, true, unmatched));
  // Level by level, so that both sides of a shard are known before either is read.
  while (!unmatched.shards.empty()) {
    const std::map<ShardPlace, Sides> level = std::exchange(unmatched.shards, {});
    std::vector<Cid> wanted;
    for (const auto& [place, sides] : level)
      for (const std::optional<Cid>* side : {&sides.before, &sides.after})
        if (*side) wanted.push_back(**side);
    source_.expect(std::move(wanted));
    for (const auto& [place, sides] : level) {
      for (const std::optional<Cid>* side : {&sides.before, &sides.after}) {
        if (!*side) continue;
        CO_TRY(UnixfsNode shard, co_await read(**side));
        CO_TRY_STATUS(match(std::move(shard), place, side == &sides.after, unmatched));
      }
    }
  }

  std::vector<Step> steps;
  std::vector<Cid> wanted;
  for (auto& [name, sides] : unmatched.entries) {
    if (may_be_directory(sides.before) && may_be_directory(sides.after)) {
      wanted.push_back(*sides.before);
      wanted.push_back(*sides.after);
    }
    steps.push_back({.name = name, .sides = std::move(sides), .depth = depth});
  }
  if (!wanted.empty()) source_.expect(std::move(wanted));
  co_return ahead_.push(std::move(steps));
}

}  // namespace asterism::content
