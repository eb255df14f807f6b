// Files that share pieces, and the release of pieces.
#include "services/files/names_records.h"

namespace asterism {

using namespace names;

namespace {

/// The bytes that the content has of each piece.
std::map<uint64_t, uint64_t> bytes_by_piece(const Content& content) {
  std::map<uint64_t, uint64_t> pieces;
  for (const Extent& extent : content.extents())
    if (extent.piece != 0) pieces[extent.piece] += extent.bytes;
  return pieces;
}

OrderedMap::Change with_further_owners(uint64_t piece, uint64_t owners) {
  return {.key = key_of('s', piece), .value = owners == 0 ? std::nullopt : std::optional(varint_of(owners))};
}

}  // namespace

Result<uint64_t> Names::further_owners(uint64_t piece) const {
  TRY(const auto stored, map_.get(key_of('s', piece)));
  return stored ? ByteReader(*stored).varint() : 0;
}

Result<bool> Names::is_shared(uint64_t piece) const {
  TRY(const uint64_t owners, further_owners(piece));
  return owners > 0;
}

Result<Names::Entry> Names::clone(const Caller& caller, BytesView from, BytesView to) {
  if (caller.format < clones_format || !to.starts_with(std::string(services_path) + '/'))
    return fail(ErrorCode::invalid_argument, "{}: a clone lies below {}", shown(to), services_path);
  TRY(Entry source, find(caller, from));
  if (source.kind != Kind::file) return fail(ErrorCode::invalid_argument, "{} is no regular file", from);
  TRY(const Content content, read(caller, from));
  Changes changes;
  TRY_STATUS(share(changes, content));
  const Caller service{.user = "root", .groups = {}, .administrator = true, .now = caller.now, .format = caller.format};
  TRY_STATUS(make_directory(service, to.substr(0, to.rfind('/')), 0700, true));
  TRY(std::ignore, make_file(service, to, 0600, content));
  TRY_STATUS(map_.apply(changes));
  return source;
}

Status Names::share(Changes& changes, const Content& content, const Content& replaced) const {
  std::map<uint64_t, uint64_t> pieces = bytes_by_piece(content);
  for (const Extent& extent : replaced.extents()) pieces.erase(extent.piece);
  for (const auto& [piece, bytes] : pieces) {
    TRY(const uint64_t owners, further_owners(piece));
    changes.push_back(with_further_owners(piece, owners + 1));
  }
  return {};
}

Status Names::join_owners(Changes& changes, std::span<const Content> contents) const {
  std::map<uint64_t, uint64_t> joined;  // by piece: how many of the contents have it
  for (const Content& content : contents)
    for (const auto& [piece, bytes] : bytes_by_piece(content)) ++joined[piece];
  for (const auto& [piece, count] : joined) {
    if (count == 1) continue;
    TRY(const uint64_t owners, further_owners(piece));
    changes.push_back(with_further_owners(piece, owners - std::min(owners, count - 1)));
  }
  return {};
}

Status Names::release(Changes& changes, const Content& content, const Content& kept) const {
  std::map<uint64_t, uint64_t> pieces = bytes_by_piece(content);
  for (const Extent& extent : kept.extents()) pieces.erase(extent.piece);
  for (const auto& [piece, bytes] : pieces) {
    TRY(const uint64_t owners, further_owners(piece));
    if (owners > 0)
      changes.push_back(with_further_owners(piece, owners - 1));
    else
      changes.push_back({key_of('p', piece), varint_of(bytes)});
  }
  return {};
}

}  // namespace asterism
