// The input of a reduce task: runs from the nodes' disks, merged within a bounded amount of memory.
#pragma once

#include "services/jobs/records/reducer.h"
#include "services/jobs/tasks/shuffle.h"

namespace asterism::jobs {

class MergedRuns {
 public:
  /// next() gives frames.
  MergedRuns(ServiceContext& context, ShuffleReader& reader, std::vector<Run> runs, size_t memory_bytes);
  /// Before the first next(), which then gives lines. `totals`, unless null, gets the frames of
  /// ReducerOptions::totals, and must outlive this.
  void reduce_with(const Spec& spec, ReducerOptions options, FileAccess::Writer* totals);

  /// Merges groups of runs into longer ones on this node's disk, until all can be merged at once.
  static Task<Result<std::vector<Run>>> narrow(ServiceContext& context, ShuffleReader& reader, ShuffleWriter& writer,
                                               std::vector<Run> runs, size_t memory_bytes);

  /// None at the end. Errors: those of the reducer and of ShuffleReader::read; those of FileAccess.
  Task<Result<Bytes>> next();
  double progress() const;
  uint64_t records() const { return records_; }

 private:
  struct State;
  Task<void> fetch(size_t run, Result<Bytes>& into);

  ServiceContext& context_;
  ShuffleReader& reader_;
  std::vector<Run> runs_;
  std::vector<uint64_t> fetched_;
  uint64_t fetch_bytes_, records_ = 0, total_bytes_ = 0, fetched_bytes_ = 0;
  std::shared_ptr<State> state_;  // used by computations
  Semaphore fetches_{16};
  FileAccess::Writer* totals_ = nullptr;
  bool ended_ = false;
};

}  // namespace asterism::jobs
