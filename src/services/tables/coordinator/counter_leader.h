// Counters on a replica (docs/internals/counters.md). A counter is the sum of cells, one for each replica that has
// taken increments for it. Only that replica writes the cell, so replicas merge counters like any other row.
#pragma once

#include <deque>

#include "services/tables/replica/in_use.h"
#include "services/tables/replica/replica_service.h"

namespace asterism::tables {

/// Used by one core. Registers its RPC handler.
class CounterLeader {
 public:
  CounterLeader(Member& member, ReplicaService& service, Replica& replica);

  /// Has a replica, this one or another, add increments (see TableService::increment) to its own cells. Yields the
  /// mutation that it has stored. Errors: see added_nothing().
  Task<Result<Bytes>> add_at(NodeId leader, const RequestView& view, const Bytes& increments, Instant deadline);
  /// Whether a replica that failed so has certainly added nothing.
  static bool added_nothing(const Error& error) {
    return error.code == ErrorCode::wrong_epoch || error.code == ErrorCode::unavailable ||
           error.code == ErrorCode::no_space;
  }
  /// From now on this replica writes other cells. Must succeed before it drops rows, and after it has lost some: it
  /// would else overwrite a sum with one that lacks increments. Errors: those of the replica.
  Task<Status> change_id();

 private:
  struct Sum {
    int64_t timestamp_us = INT64_MIN;
    uint64_t value = 0;  // wraps around
  };
  /// The sums that a request has changed. Later requests continue from them until they are in the store.
  using Unstored = std::deque<InUse<Sum>::Handle>;

  Task<Result<Bytes>> add(RequestView view, Bytes increments, Instant deadline);
  Task<Result<Bytes>> add_and_store(const RequestView& view, const MutationView& increments, Instant deadline);
  Status add_to_row(const MutationView& increments, const MutationView::Change& change, Unstored& unstored,
                    Mutation& out);
  Task<Status> load_id();
  Task<Status> store_new_id();
  Task<Result<Bytes>> serve_rpc(RpcRequest call);

  Member& member_;
  ReplicaService& service_;
  Replica& replica_;
  std::optional<uint64_t> id_;
  Semaphore changing_id_{1};
  InUse<Sum> sums_;  // by row, column and path
  TaskGroup tasks_;
};

}  // namespace asterism::tables
