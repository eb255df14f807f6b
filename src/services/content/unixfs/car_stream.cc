#include "services/content/unixfs/car_stream.h"

#include "engine/base/parse_as.h"
#include "services/content/ipld/car.h"

namespace asterism::content {

Result<EntityBytes> EntityBytes::parse(std::string_view text) {
  const size_t colon = text.find(':');
  const std::string_view last = colon == std::string_view::npos ? "" : text.substr(colon + 1);
  const std::optional<int64_t> from = parse_as<int64_t>(text.substr(0, colon));
  const std::optional<int64_t> to = parse_as<int64_t>(last);
  if (!from || (!to && last != "*"))
    return fail(ErrorCode::invalid_argument, "entity-bytes must be two numbers, as in 0:1023, or end with :*");
  if (to && (*from < 0) == (*to < 0) && *from > *to)
    return fail(ErrorCode::invalid_argument, "entity-bytes cannot have a 'from' that is after its 'to'");
  return EntityBytes{.from = *from, .to = to};
}

FileRange EntityBytes::in_file_of(uint64_t size) const {
  ASSERT(size <= INT64_MAX);
  const auto absolute = [size](int64_t offset) { return offset < 0 ? static_cast<int64_t>(size) + offset : offset; };
  const int64_t first = std::max<int64_t>(absolute(from), 0);
  const int64_t last = absolute(to.value_or(-1));
  return {.offset = static_cast<uint64_t>(first), .size = last < first ? 0 : static_cast<uint64_t>(last - first) + 1};
}

CarStream::CarStream(BlockSource& source, ResolvedPath path, CarOptions options)
    : source_(source),
      path_(std::move(path)),
      options_(options),
      dag_(source, path_.cid, {.unique = !options.duplicates}) {}

Task<Result<Bytes>> CarStream::next() {
  while (failure_ && stage_ != Stage::ended && (piece_.size() < piece_bytes_min || !has_block_))
    failure_ = co_await advance();
  if (!failure_ && (piece_.empty() || !has_block_)) co_return fail(failure_.error());
  co_return std::exchange(piece_, {});
}

Task<Status> CarStream::advance() {
  if (stage_ == Stage::header) {
    // The walk would refuse too, but only after the blocks of the path.
    const bool unfolds = options_.scope == DagScope::all && options_.duplicates;
    if (unfolds && !path_.passed.empty()) CO_TRY_STATUS(co_await check_unfolding(source_, path_.cid));
    piece_ = car_header({path_.cid});
    if (!path_.passed.empty()) source_.expect(path_.passed);
    stage_ = Stage::path;
  } else if (stage_ == Stage::path) {
    if (passed_ < path_.passed.size())
      CO_TRY_STATUS(co_await read_and_append(path_.passed[passed_++]));
    else
      stage_ = options_.scope == DagScope::all ? Stage::dag : Stage::last_block;
  } else if (stage_ == Stage::dag) {
    CO_TRY(const std::optional<DagVisit> visit, co_await dag_.next());
    if (visit)
      append(visit->cid, visit->bytes);
    else
      stage_ = Stage::ended;
  } else if (stage_ == Stage::last_block) {
    CO_TRY(Bytes block, co_await read_and_append(path_.cid));
    co_return enter_entity(std::move(block));
  } else if (stage_ == Stage::file && !file_->empty()) {
    co_return co_await advance_in_file();
  } else if (stage_ == Stage::shards && !shards_.empty()) {
    const DirectoryLink link = shards_.pop();
    CO_TRY(Bytes block, co_await read_and_append(link.cid));
    CO_TRY(UnixfsNode shard, decode_unixfs(link.cid, std::move(block)));
    co_return enter_shard(std::move(shard), link.place);
  } else {
    stage_ = Stage::ended;
  }
  co_return Status();
}

Task<Status> CarStream::advance_in_file() {
  const FileWalk::Part part = file_->pop();
  if (turns_.is_due(0)) co_await long_turn();
  auto visit = VisitedBlocks::Visit::first;
  if (!options_.duplicates) {
    // A part at an end of the range needs only some of its children, and its twin elsewhere may need others.
    const bool is_whole = file_->is_within_range(part);
    if (file_blocks_.covers(part.cid, 1)) co_return Status();
    CO_TRY(visit, file_blocks_.visit(part.cid, is_whole ? 1 : 0));
  }
  CO_TRY(Bytes block, co_await read_and_append(part.cid, visit == VisitedBlocks::Visit::first));
  CO_TRY(UnixfsNode node, decode_unixfs(part.cid, std::move(block)));
  CO_TRY_STATUS(file_->enter(part, std::move(node)));
  co_return Status();
}

Task<Result<Bytes>> CarStream::read_and_append(Cid cid, bool appends) {
  CO_TRY(Bytes block, co_await source_.get(cid));
  if (appends) append(cid, block);
  if (turns_.is_due(block.size())) co_await long_turn();
  co_return block;
}

void CarStream::append(const Cid& cid, BytesView block) {
  if (cid.hash.is_identity()) return;
  append_car_block(piece_, cid, block);
  has_block_ = true;
}

Status CarStream::enter_entity(Bytes block) {
  stage_ = Stage::ended;
  if (options_.scope == DagScope::block || !path_.remainder.empty()) return {};
  Result<UnixfsNode> node = decode_unixfs(path_.cid, std::move(block));
  // What is not UnixFS is an entity of one block.
  if (!node) return node.error().code == ErrorCode::unsupported ? Status() : fail(node.error());
  if (node->fanout) {
    stage_ = Stage::shards;
    return enter_shard(std::move(*node), {});
  }
  if (node->kind != UnixfsNode::Kind::file) return {};
  stage_ = Stage::file;
  file_.emplace(source_, node->size, options_.bytes.in_file_of(node->size));
  if (const Status allowed = file_->check_size(); options_.duplicates && !allowed) {
    piece_.clear();  // so that the refusal comes at once
    return allowed;
  }
  const FileWalk::Part whole{.cid = path_.cid, .size = node->size};
  TRY_STATUS(file_->enter(whole, std::move(*node)));
  return {};
}

Status CarStream::enter_shard(UnixfsNode shard, ShardPlace place) {
  TRY(std::vector<DirectoryLink> links, directory_links(std::move(shard), place));
  std::erase_if(links, [](const DirectoryLink& link) { return !link.is_shard(); });
  std::vector<Cid> wanted;
  for (const DirectoryLink& link : links) wanted.push_back(link.cid);
  if (!wanted.empty()) source_.expect(std::move(wanted));
  return shards_.push(std::move(links));
}

}  // namespace asterism::content
