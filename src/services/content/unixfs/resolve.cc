#include "services/content/unixfs/resolve.h"

#include <span>

#include "engine/runtime/slices.h"
#include "services/content/ipld/codecs.h"
#include "services/content/ipld/piece_stream.h"
#include "services/content/unixfs/hamt.h"

namespace asterism::content {

namespace {

constexpr std::string_view missing_link_text = "no link named";

std::unexpected<Error> missing_link(std::string_view name, const Cid& under) {
  return fail(ErrorCode::not_found, "{} {:?} under {}", missing_link_text, name, under.text());
}

/// Of a plain directory, it has only the links of that name, since decoding all is slow. Paths lead
/// through dag-pb without UnixFS too, by the names of its links.
Result<UnixfsNode> decode_as_directory(const Cid& cid, const Bytes& block, std::string_view name) {
  TRY(PbNode plain, decode_dag_pb(block, name));
  UnixfsNode named{.cid = cid, .kind = UnixfsNode::Kind::directory, .links = std::move(plain.links)};
  const Result<UnixfsData> message = decode_unixfs_data(plain.data.value_or(BytesView()));
  if (message && message->type == UnixfsData::Type::directory) return named;
  Result<UnixfsNode> node = decode_unixfs(cid, block);
  if (node || node.error().code != ErrorCode::unsupported) return node;
  return named;
}

/// Follows segments within the last block of `resolved`, up to a link or to their end.
Status follow_fields(BytesView block, std::span<const std::string> segments, ResolvedPath& resolved) {
  TRY(const Node root, decode_node(resolved.cid.codec, block));
  const Node* value = &root;
  for (const std::string& segment : segments) {
    value = value->find(segment);
    if (value == nullptr) return missing_link(segment, resolved.cid);
    if (const Cid* link = value->as_link()) {
      resolved.passed.push_back(std::exchange(resolved.cid, *link));
      resolved.roots.push_back(resolved.cid);
      resolved.remainder.clear();
      break;
    }
    resolved.roots.push_back(resolved.cid);
    resolved.remainder.push_back(segment);
  }
  return {};
}

}  // namespace

Task<Result<ResolvedPath>> resolve_path(BlockSource& source, ContentPath path) {
  ResolvedPath resolved{.cid = path.root, .roots = {path.root}};
  TurnMeter turns;
  while (resolved.roots.size() <= path.segments.size()) {
    const std::span<const std::string> rest = std::span(path.segments).subspan(resolved.roots.size() - 1);
    CO_TRY(const Bytes block, co_await source.get(resolved.cid));
    if (turns.is_due(block.size())) co_await long_turn();
    if (resolved.cid.codec != codec::dag_pb || path.is_data_model) {
      CO_TRY_STATUS(follow_fields(block, rest, resolved));
      continue;
    }
    CO_TRY(UnixfsNode directory, decode_as_directory(resolved.cid, block, rest.front()));
    resolved.passed.push_back(resolved.cid);
    CO_TRY(const auto entry, co_await find_entry(source, std::move(directory), rest.front(), &resolved.passed));
    if (!entry) co_return missing_link(rest.front(), resolved.cid);
    resolved.cid = entry->cid;
    resolved.roots.push_back(resolved.cid);
  }
  co_return resolved;
}

bool is_missing_link(const Error& error) {
  return error.code == ErrorCode::not_found && error.message.starts_with(missing_link_text);
}

Task<Result<Node>> load_value(BlockSource& source, ResolvedPath path) {
  CO_TRY(const Bytes block, co_await source.get(path.cid));
  Result<Node> decoded;
  co_await in_slices([&] { decoded = decode_node(path.cid.codec, block); });
  CO_TRY(Node root, std::move(decoded));
  if (path.remainder.empty()) co_return root;
  const Node* value = &root;
  for (const std::string& segment : path.remainder) {
    value = value->find(segment);
    if (value == nullptr) co_return missing_link(segment, path.cid);
  }
  co_return *value;
}

Task<Result<UnixfsNode>> stat_unixfs(BlockSource& source, Cid cid) {
  CO_TRY(Bytes block, co_await source.get(cid));
  co_return decode_unixfs(std::move(cid), std::move(block));
}

Task<Result<std::optional<UnixfsEntry>>> find_entry(BlockSource& source, UnixfsNode directory, std::string name,
                                                    std::vector<Cid>* passed) {
  if (directory.kind != UnixfsNode::Kind::directory) co_return std::nullopt;
  const uint64_t hash = hamt_hash(name);
  TurnMeter turns;
  ShardPlace place;
  while (true) {
    CO_TRY(const std::vector<DirectoryLink> links, directory_links(std::move(directory), place));
    const auto found = std::find_if(links.begin(), links.end(), [&](const DirectoryLink& link) {
      return link.is_shard() ? link.place.contains(hash) : link.name == name;
    });
    if (found == links.end()) co_return std::nullopt;
    if (!found->is_shard()) co_return UnixfsEntry(*found);
    if (passed != nullptr) passed->push_back(found->cid);
    place = found->place;
    CO_TRY(directory, co_await stat_unixfs(source, found->cid));
    if (turns.is_due(directory.block_bytes)) co_await long_turn();
  }
}

}  // namespace asterism::content
