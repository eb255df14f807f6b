#include "services/files/piece_places.h"

#include <algorithm>

namespace asterism {

namespace {

// Keys beside those of Names: a letter, and numbers in big-endian order.
//   b <piece>                  its place
//   h <node> <piece>           the node has a copy
//   l <copies there> <piece>   it lacks copies
//   i                          the next piece's id
constexpr uint8_t place_version = 1;

Bytes place_key(uint64_t piece) {
  Bytes key = "b";
  ByteWriter(key).u64_be(piece);
  return key;
}

Bytes holder_key(NodeId node, uint64_t piece) {
  Bytes key = "h";
  ByteWriter out(key);
  out.u32_be(node.value);
  out.u64_be(piece);
  return key;
}

Bytes lacking_key(size_t copies, uint64_t piece) {
  Bytes key = "l";
  ByteWriter out(key);
  out.u8(static_cast<uint8_t>(copies));
  out.u64_be(piece);
  return key;
}

uint64_t piece_at_end(BytesView key) { return load_big_endian<uint64_t>(key.data() + key.size() - sizeof(uint64_t)); }

Bytes encode(const PiecePlaces::Place& place) {
  Bytes bytes;
  ByteWriter out(bytes);
  out.u8(place_version);
  out.varint(place.bytes);
  out.u8(place.copies);
  for (const NodeId node : place.nodes) out.varint(node.value);
  return bytes;
}

Result<PiecePlaces::Place> decode_place(uint64_t piece, BytesView bytes) {
  ByteReader in(bytes);
  const uint8_t version = in.u8();
  PiecePlaces::Place place;
  place.bytes = in.varint();
  place.copies = in.u8();
  while (!in.at_end()) place.nodes.push_back(NodeId{static_cast<uint32_t>(in.varint())});
  if (in.failed() || version != place_version)
    return fail(ErrorCode::corrupt, "the stored place of piece {} is malformed", piece);
  return place;
}

bool lacks(const PiecePlaces::Place& place) { return place.nodes.size() < place.copies; }

}  // namespace

Result<uint64_t> PiecePlaces::take_ids(uint64_t count, uint64_t least) {
  TRY(const auto stored, map_.get("i"));
  const uint64_t first = std::max(stored ? ByteReader(*stored).u64_be() : 1, least);
  Bytes next;
  ByteWriter(next).u64_be(first + count);
  TRY_STATUS(map_.apply(std::vector<OrderedMap::Change>{{"i", std::move(next)}}));
  return first;
}

Result<std::optional<PiecePlaces::Place>> PiecePlaces::find(uint64_t piece) const {
  TRY(const auto stored, map_.get(place_key(piece)));
  if (!stored) return std::nullopt;
  return decode_place(piece, *stored);
}

Result<std::vector<uint64_t>> PiecePlaces::held_by(NodeId node, uint64_t from, size_t max) const {
  std::vector<uint64_t> pieces;
  TRY_STATUS(map_.scan(holder_key(node, from), holder_key(NodeId{node.value + 1}, 0), [&](BytesView key, BytesView) {
    pieces.push_back(piece_at_end(key));
    return pieces.size() < max;
  }));
  return pieces;
}

Result<std::vector<uint64_t>> PiecePlaces::all(uint64_t from, size_t max) const {
  std::vector<uint64_t> pieces;
  TRY_STATUS(map_.scan(place_key(from), place_key(UINT64_MAX), [&](BytesView key, BytesView) {
    pieces.push_back(piece_at_end(key));
    return pieces.size() < max;
  }));
  return pieces;
}

Result<std::vector<PiecePlaces::Lacking>> PiecePlaces::lacking(Lacking from, size_t max) const {
  std::vector<Lacking> pieces;
  TRY_STATUS(map_.scan(lacking_key(from.copies, from.piece), "m", [&](BytesView key, BytesView) {
    pieces.push_back({static_cast<uint8_t>(key[1]), piece_at_end(key)});
    return pieces.size() < max;
  }));
  return pieces;
}

Status PiecePlaces::visit_lost(const std::set<NodeId>& removed,
                               const std::function<Result<bool>(uint64_t)>& visit) const {
  constexpr size_t at_once = 500;
  for (uint64_t from = 0;;) {
    TRY(auto pieces, lacking({.copies = 0, .piece = from}, at_once));
    std::erase_if(pieces, [](const Lacking& each) { return each.copies > 0; });
    if (pieces.empty()) break;
    from = pieces.back().piece + 1;
    for (const Lacking& each : pieces) {
      TRY(const bool more, visit(each.piece));
      if (!more) return {};
    }
  }
  // The copies of a removed node are forgotten within seconds. Until then its first ones stand for all.
  for (const NodeId node : removed) {
    TRY(const auto pieces, held_by(node, 0, at_once));
    for (const uint64_t piece : pieces) {
      TRY(const auto place, find(piece));
      if (!place || place->nodes.front() != node || !std::ranges::includes(removed, place->nodes)) continue;
      TRY(const bool more, visit(piece));
      if (!more) return {};
    }
  }
  return {};
}

Result<uint64_t> PiecePlaces::count_missing(const std::set<NodeId>& removed, size_t members) const {
  uint64_t missing = 0;
  const auto count = [&](BytesView, BytesView) { return ++missing < counted_max; };
  if (members > 1)
    TRY_STATUS(map_.scan(lacking_key(1, 0), lacking_key(std::min<size_t>(members, UINT8_MAX), 0), count));
  for (const NodeId node : removed)
    TRY_STATUS(map_.scan(holder_key(node, 0), holder_key(NodeId{node.value + 1}, 0), count));
  return std::min(missing, counted_max);
}

Result<std::vector<NodeId>> PiecePlaces::holders() const {
  std::vector<NodeId> nodes;
  NodeId next{0};
  for (bool more = true; more;) {
    more = false;
    TRY_STATUS(map_.scan(holder_key(next, 0), "i", [&](BytesView key, BytesView) {
      nodes.push_back(NodeId{load_big_endian<uint32_t>(key.data() + 1)});
      next = NodeId{nodes.back().value + 1};
      more = true;
      return false;
    }));
  }
  return nodes;
}

Status PiecePlaces::change(uint64_t piece, const std::optional<Place>& before, const std::optional<Place>& after) {
  std::vector<OrderedMap::Change> changes;
  if (before) {
    for (const NodeId node : before->nodes) changes.push_back({holder_key(node, piece), std::nullopt});
    if (lacks(*before)) changes.push_back({lacking_key(before->nodes.size(), piece), std::nullopt});
  }
  if (after) {
    for (const NodeId node : after->nodes) changes.push_back({holder_key(node, piece), Bytes()});
    if (lacks(*after)) changes.push_back({lacking_key(after->nodes.size(), piece), Bytes()});
  }
  changes.push_back({place_key(piece), after ? std::optional(encode(*after)) : std::nullopt});
  return map_.apply(changes);
}

Status PiecePlaces::put(uint64_t piece, const Place& place) {
  TRY(const auto before, find(piece));
  if (place.copies == 0) return change(piece, before, std::nullopt);
  Place sorted = place;
  std::ranges::sort(sorted.nodes);
  return change(piece, before, sorted);
}

Status PiecePlaces::add_copy(uint64_t piece, NodeId node) {
  TRY(const auto before, find(piece));
  if (!before || std::ranges::binary_search(before->nodes, node)) return {};
  Place after = *before;
  after.nodes.insert(std::ranges::upper_bound(after.nodes, node), node);
  return change(piece, before, after);
}

Status PiecePlaces::remove_copy(uint64_t piece, NodeId node, bool keep_last) {
  TRY(const auto before, find(piece));
  if (!before || (keep_last && before->nodes.size() == 1)) return {};
  Place after = *before;
  std::erase(after.nodes, node);
  return change(piece, before, after);
}

}  // namespace asterism
