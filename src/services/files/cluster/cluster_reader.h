// Reads a file's content from the places that the namespace records.
#pragma once

#include "services/files/cluster/cluster_files.h"

namespace asterism {

/// Returns why this node cannot read all of the opened file, as words that follow "has"; empty if it can. Errors: those
/// of ContentKeys.
Task<Result<std::string_view>> find_unreadable(ClusterFiles& files, const files::proto::Answer& opened);

class ClusterReader final : public FileReader {
 public:
  /// `answer`: the opened file, from `offset` on. `files` must outlive the reader.
  ClusterReader(ClusterFiles& files, const files::proto::Answer& answer, uint64_t offset);

  const Names::Entry& entry() const override { return entry_; }
  const std::vector<Part>& parts() const override { return parts_; }
  size_t memory_bytes() const override;
  Task<Result<Bytes>> read(uint64_t offset, size_t size) override;
  /// Checks that this node can decrypt every part, and reads none. Errors: those of ContentKeys::find_stream().
  Task<Status> check_keys();

 private:
  struct Stored : Part {
    uint64_t begin = 0;                                // the offset in the piece
    Bytes data;                                        // the content if there is no piece; empty: zeros
    Bytes nonce;                                       // see Extent
    std::shared_ptr<const files::proto::Piece> place;  // for a piece with copies, set at its first read
  };
  void make_parts();
  /// Reads the extent's bytes as they are stored, so possibly encrypted.
  Task<Result<Bytes>> read_stored(Stored& extent, uint64_t skipped, size_t size);

  ClusterFiles& files_;
  const Names::Entry entry_;
  std::vector<Stored> extents_;
  std::vector<Part> parts_;
  std::deque<PieceClaim> claims_;
};

}  // namespace asterism
