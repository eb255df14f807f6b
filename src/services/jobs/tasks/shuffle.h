// Map output on its way to the reducers: pushed to two nodes for each partition, and fetched from either.
//
// An attempt has one file on each of these nodes: pieces of runs in the order of their making, and last a frame with
// the index of the runs in that file.
#pragma once

#include <array>
#include <set>

#include "front/service/neighbours.h"
#include "front/service/service.h"
#include "services/jobs/records/job.pb.h"
#include "services/jobs/records/runs.h"

namespace asterism::jobs {

/// Sorted records of one partition.
struct Run {
  struct Location {
    NodeId node;
    uint64_t offset = 0;
  };
  uint32_t task = 0, partition = 0;
  uint64_t attempt = 0, bytes = 0, largest_frame = 0;
  std::vector<Location> locations{};
  /// Instead of locations: a file of the cluster, with the totals of a schedule's earlier runs.
  std::shared_ptr<FileAccess::Reader> file{};
};

class ShuffleWriter {
 public:
  /// Of one attempt.
  static constexpr size_t runs_max = 100'000;

  /// Partition p goes to the holders p and p + 1, modulo their number.
  ShuffleWriter(ServiceContext& context, uint64_t job, uint64_t attempt, std::vector<NodeId> holders,
                uint32_t partitions);

  /// Pieces continue their partition's run until end_runs(). A holder that fails is left out from then on.
  /// Errors: unavailable once a partition has no holder left; too_large.
  Task<Status> push(std::vector<RunPiece> pieces);
  void end_runs() { continues_ = false; }
  const std::vector<Run>& runs() const { return runs_; }
  /// Writes the indexes, and adds the copies to the report.
  Task<Status> finish(proto::Attempt& report);

 private:
  struct Holder {
    NodeId node;
    uint64_t bytes = 0;  // including those that are pending
    BufferWriter pending{};
    std::optional<Error> failure{};
  };
  void queue(Holder& holder, const Buffer& bytes);
  Task<Status> flush();
  Task<void> send(Holder& holder);

  ServiceContext& context_;
  uint64_t job_, attempt_;
  uint32_t partitions_;
  std::vector<Holder> holders_;
  std::vector<Run> runs_;
  bool continues_ = false;
};

class ShuffleReader {
 public:
  /// Copies that are missing or damaged are added to the losses of `report`.
  ShuffleReader(ServiceContext& context, proto::Attempt& report) : context_(context), report_(report) {}

  /// Errors of both: unavailable.
  Task<Result<std::vector<Run>>> runs_of(uint32_t task, const proto::MapOutput& output, uint32_t partition);
  /// Whole frames from `offset` on: at least one, and at most `size` bytes, which is no less than the largest.
  Task<Result<Bytes>> read(const Run& run, uint64_t offset, uint64_t size);

 private:
  ServiceContext& context_;
  proto::Attempt& report_;
  std::set<NodeId> silent_;  // are asked last
  std::set<std::pair<uint32_t, NodeId>> lost_;
};

}  // namespace asterism::jobs
