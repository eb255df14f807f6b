// Reads a piece whether it lies in copies or in fragments (erasure_code.h), and has nodes compute fragments.
#pragma once

#include "services/files/cluster/piece_network.h"
#include "services/files/cluster/piece_owners.h"
#include "services/files/erasure_code.h"

namespace asterism {

std::vector<NodeId> nodes_of(const files::proto::Piece& piece);
/// The nodes with a copy of the piece, or with one of its fragments.
std::vector<NodeId> holders_of(const files::proto::Piece& piece);
CodingLayout layout_of(const files::proto::Piece& piece);

/// Used by one core.
class PieceFragments {
 public:
  using Piece = files::proto::Piece;

  /// Registers its RPC handler. All arguments must outlive this object.
  PieceFragments(ServiceContext& context, PieceOwners& owners, PieceNetwork& pieces);

  /// Whether the nodes that are up have all of the piece's bytes.
  bool is_readable(const Piece& place) const;
  /// Reads a range, which must lie within the piece. If the piece has moved or was recoded, `place` is updated, so it
  /// must outlive the task. Errors: unavailable, corrupt.
  Task<Result<Bytes>> read(std::shared_ptr<const Piece>& place, uint64_t offset, size_t size);
  /// Completes when the fragment is on the node's disk, and returns its digest. The order may name a fragment that its
  /// source has already, which is then copied or rebuilt. The caller claims the fragment. Errors: those of the node.
  Task<Result<uint64_t>> make_on(NodeId node, files::proto::FragmentOrder order);

 private:
  bool has_running_node(const Piece& copies) const;
  Task<Result<Bytes>> read_copy(const Piece& copies, uint64_t offset, size_t size);
  Task<Result<Bytes>> read_fragment(const Piece& place, size_t index, uint64_t offset, size_t size);
  Task<Result<Bytes>> read_at(const Piece& place, uint64_t offset, size_t size);
  Task<Result<Bytes>> read_padded(const Piece& place, uint64_t offset, size_t size);
  Task<Result<Bytes>> compute(const files::proto::FragmentOrder& order, uint64_t offset, size_t size);
  Task<Result<Bytes>> serve_order(RpcRequest request);

  ServiceContext& context_;
  PieceOwners& owners_;
  PieceNetwork& pieces_;
};

}  // namespace asterism
