// A replica's side of a search: answers an IndexRequest with the rows that match here.
#pragma once

#include "engine/base/metrics.h"
#include "services/tables/index/candidates.h"
#include "services/tables/replica/replica_service.h"

namespace asterism::tables {

namespace rpc_method {
/// Takes a RequestView and an IndexRequest. Gives the ReadResult of a range without the
/// rows that do not match; an index that lists partitions gives all their rows. Equal replicas may end their results at
/// different keys.
inline constexpr RpcMethod search_index = 120;
}  // namespace rpc_method

/// Registers its RPC handler. Scans the rows while an index is not built. Used by one core.
class SearchService {
 public:
  /// All must outlive it.
  SearchService(Member& member, const Schema& schema, ReplicaService& service, Replica& replica);

  struct Counters {
    uint64_t searches = 0, scans = 0;
  };
  const Counters& counters() const { return counters_; }
  void report(MetricsPage& page) const;

 private:
  Task<Result<Bytes>> serve(RpcRequest rpc);
  Task<Result<TablePtr>> admit(const RequestView& view, uint32_t table, Instant deadline);
  Task<Result<Candidates>> find(const TermMaker& maker, const IndexRequest& request);

  Executor& executor_;
  const Schema& schema_;
  ReplicaService& service_;
  Replica& replica_;
  Counters counters_;
};

}  // namespace asterism::tables
