// Reads a file's content from where the names say that it lies.
#pragma once

#include "services/files/files.h"
#include "services/files/names_steps.pb.h"
#include "services/files/piece_network.h"

namespace asterism {

std::vector<NodeId> nodes_of(const files::proto::Piece& piece);

class ClusterReader final : public FileReader {
 public:
  /// `answer`: what was opened, from `offset` on. The pieces must outlive it.
  ClusterReader(PieceNetwork& pieces, const files::proto::Answer& answer, uint64_t offset);

  const Names::Entry& entry() const override { return entry_; }
  const std::vector<Part>& parts() const override { return parts_; }
  size_t memory_bytes() const override;
  Task<Result<Bytes>> read(uint64_t offset, size_t size) override;

 private:
  struct Stored : Part {
    uint64_t begin = 0;  // in the piece
    Bytes data;          // where there is none; nothing: zeros
  };
  void make_parts();

  PieceNetwork& pieces_;
  const Names::Entry entry_;
  std::vector<Stored> extents_;
  std::vector<Part> parts_;
  std::deque<PieceClaim> claims_;
};

}  // namespace asterism
