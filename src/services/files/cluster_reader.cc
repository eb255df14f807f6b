#include "services/files/cluster_reader.h"

#include <algorithm>

#include "services/files/names_machine.h"

namespace asterism {

std::vector<NodeId> nodes_of(const files::proto::Piece& piece) {
  std::vector<NodeId> nodes;
  for (const uint32_t node : piece.nodes()) nodes.push_back(NodeId{node});
  return nodes;
}

ClusterReader::ClusterReader(PieceNetwork& pieces, const files::proto::Answer& answer, uint64_t offset)
    : pieces_(pieces), entry_(from_proto(answer.entries(0))) {
  for (const auto& piece : answer.pieces()) {
    Stored extent;
    extent.offset = offset;
    extent.bytes = piece.bytes();
    extent.piece = piece.id();
    extent.nodes = nodes_of(piece);
    extent.begin = piece.begin();
    extent.data = piece.data();
    extents_.push_back(std::move(extent));
    if (piece.id() != 0) claims_.emplace_back(pieces_, piece.id());
    offset += piece.bytes();
  }
  make_parts();
}

/// Cuts the file into blocks of its block size, as HDFS has them: its checksum depends on that.
void ClusterReader::make_parts() {
  const uint64_t block_bytes = entry_.block_size();
  for (const Stored& extent : extents_) {
    for (uint64_t at = extent.offset; at < extent.offset + extent.bytes;) {
      const uint64_t begin = at - at % block_bytes;
      const uint64_t end = std::min(extent.offset + extent.bytes, begin + block_bytes);
      const bool begins = parts_.empty() || at == begin;
      if (begins) parts_.push_back({.offset = at, .bytes = 0, .nodes = {}});
      Part& part = parts_.back();
      part.bytes += end - at;
      part.piece = begins && at == extent.offset && extent.begin == 0 ? extent.piece : 0;
      if (extent.piece != 0 && (part.nodes.empty() || extent.nodes.size() < part.nodes.size()))
        part.nodes = extent.nodes;
      at = end;
    }
  }
}

size_t ClusterReader::memory_bytes() const {
  constexpr size_t bytes_of_each = 200;  // with its nodes and its claim
  size_t bytes = sizeof(*this) + (extents_.size() + parts_.size()) * bytes_of_each;
  for (const Stored& extent : extents_) bytes += extent.data.size();
  return bytes;
}

Task<Result<Bytes>> ClusterReader::read(uint64_t offset, size_t size) {
  size = std::min(size, read_bytes_max);
  Bytes bytes;
  auto extent = std::ranges::upper_bound(extents_, offset, {}, &Stored::offset);
  for (extent -= extent == extents_.begin() ? 0 : 1; extent != extents_.end() && bytes.size() < size; ++extent) {
    const uint64_t skipped = offset + bytes.size() - extent->offset;
    if (skipped >= extent->bytes) continue;
    const size_t wanted = std::min<uint64_t>(size - bytes.size(), extent->bytes - skipped);
    if (extent->piece != 0) {
      CO_TRY(Bytes more, co_await pieces_.read(extent->piece, extent->nodes, extent->begin + skipped, wanted));
      if (more.size() != wanted) co_return fail(ErrorCode::corrupt, "piece {} is too short", extent->piece);
      bytes = bytes.empty() ? std::move(more) : std::move(bytes) + more;
    } else if (extent->data.empty()) {
      bytes.append(wanted, '\0');
    } else {
      bytes.append(extent->data, skipped, wanted);
    }
  }
  co_return bytes;
}

}  // namespace asterism
