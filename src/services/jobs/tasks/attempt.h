// Runs one attempt of a map or reduce task.
#pragma once

#include "front/service/neighbours.h"
#include "services/jobs/records/collector.h"
#include "services/jobs/records/job.pb.h"
#include "services/jobs/tasks/shuffle.h"
#include "services/jobs/tasks/stored_files.h"
#include "services/jobs/tasks/stream.h"
#include "services/jobs/tasks/work_folder.h"

namespace asterism::jobs {

/// The folder that programs must not see: the node's, or that of all nodes where `asterism up` made it.
std::string hidden_folder(const ServiceContext& context);
/// Errors: unsupported if this node has no programs, or has logins and cannot isolate programs.
Status check_programs_allowed(const ServiceContext& context);

class AttemptRun {
 public:
  /// `memory_bytes`: for sorting and merging.
  AttemptRun(ServiceContext& context, WorkFolder& folder, FileCache& cache, proto::Assignment assignment,
             size_t memory_bytes);

  Task<void> run();
  proto::Attempt report() const;
  const proto::Job& job() const { return assignment_.job(); }
  bool ended() const { return report_.outcome() != proto::Attempt::RUNNING; }

 private:
  using CollectorPtr = std::shared_ptr<Collector>;
  bool is_map() const { return report_.task() < job().maps(); }
  std::string shipped_path(size_t file) const;
  Task<Status> execute();
  Task<Status> through(const Command& command, std::string role, Source source, Sink sink);
  void count(std::string_view name, uint64_t amount);

  Task<Status> map();
  Task<Status> map_pieces(int from, int to);
  Task<Status> map_records(const proto::Piece& piece);
  Task<Status> take_map_output(Bytes lines);
  Task<Status> collect(CollectorPtr collector, Bytes lines);
  Task<Status> spill(CollectorPtr collector);
  Task<Status> reduce();
  Task<Status> add_earlier_totals(std::vector<Run>& runs);
  Task<Status> write_part(Bytes lines, const KeySplit* split);

  ServiceContext& context_;
  WorkFolder& folder_;
  FileCache& cache_;
  const proto::Assignment assignment_;
  size_t memory_bytes_;
  const Instant started_ = context_.executor.now();
  proto::Attempt report_ = assignment_.attempt();
  std::shared_ptr<const Spec> spec_;
  Reporter reporter_;
  Counters counters_;
  int piece_ = 0;             // that is being read, in the split
  std::string stored_files_;  // the folder in the cache
  std::optional<LineFilter> filter_;
  CollectorPtr collector_, combined_;
  std::optional<ShuffleWriter> shuffle_;
  std::unique_ptr<FileAccess::Writer> part_;
};

}  // namespace asterism::jobs
