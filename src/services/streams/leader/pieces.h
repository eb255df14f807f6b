// Runs the parts of queries where their rows are: at the leader of a flow, or at the leader of a partition.
#pragma once

#include <set>

#include "engine/runtime/channel.h"
#include "services/streams/leader/cursors.h"

namespace asterism::streams {

/// Runs pure work of a statement on another thread, and stops its WorkMeter when the task is destroyed.
using ComputeStatement = std::function<Task<SqlStatus>(std::move_only_function<SqlStatus()>)>;

/// Keeps no state between the pieces of a scan, so a request may be retried, even on another node. Used by one core.
class PieceScanner {
 public:
  /// The context and the cursors must outlive it.
  PieceScanner(const ServiceContext& context, Cursors& cursors, ComputeStatement compute)
      : context_(context), cursors_(cursors), compute_(std::move(compute)) {}

  /// Scans a piece. Ends early after cancel(), or if `asker` is down. An outer error comes from this node or the log.
  Task<Result<SqlResult<proto::ScanPiece>>> scan(proto::Request::Scan request, NodeId asker, Instant deadline);
  void cancel(uint64_t reader) { wanted_.erase(reader); }

 private:
  struct Job;

  Task<Result<SqlResult<proto::ScanPiece>>> run(proto::Request::Scan request);
  Task<SqlStatus> scan_stored(std::shared_ptr<Job> job);
  Task<Status> read_records(Job& job);

  const ServiceContext& context_;
  Cursors& cursors_;
  const ComputeStatement compute_;
  Semaphore partition_turns_{4};    // each scan of a partition holds some pages of records
  std::multiset<uint64_t> wanted_;  // the reader of each request in flight, unless it is cancelled
};

}  // namespace asterism::streams
