// A replica as other nodes reach it: checks that a request belongs here, then hands it to the Replica.
#pragma once

#include <algorithm>
#include <memory>
#include <vector>

#include "engine/cluster/member.h"
#include "services/tables/replica/purge.h"
#include "services/tables/replica/replica_read.h"
#include "services/tables/replica/ring_load.h"

namespace asterism::tables {

namespace rpc_method {
inline constexpr RpcMethod write = 100;  // of a client
inline constexpr RpcMethod read = 101;
inline constexpr RpcMethod range_hashes = 102;
inline constexpr RpcMethod range_rows = 103;
inline constexpr RpcMethod keep_batch = 105;
inline constexpr RpcMethod forget_batch = 106;
inline constexpr RpcMethod shard_sizes = 107;
inline constexpr RpcMethod write_repair = 108;  // from a backup, a hint or another replica: no load
inline constexpr RpcMethod oldest_waiting = 109;
inline constexpr RpcMethod purge = 110;
inline constexpr RpcMethod write_batch = 111;   // of a client
inline constexpr RpcMethod has_all_rows = 112;  // fails while the node is being rebuilt
inline constexpr RpcMethod paxos = 113;
inline constexpr RpcMethod increment = 114;
}  // namespace rpc_method

/// What a request believes of the cluster. A replica waits until it knows as much, and refuses where the shards have
/// changed since. While most nodes are silent it may not hear of the last change, so it waits for no other, but for
/// what it knew itself before it was started again.
struct RequestView {
  uint64_t metadata_index = 0;  // of the last change that the request depends on, beside those of the shards
  boost::container::small_vector<std::pair<ShardId, Epoch>, 1> shards;

  void encode(ByteWriter& out) const;
  static Result<RequestView> decode(ByteReader& in);
};

Durability durability_of(const Keyspace& keyspace);

/// Where a replica stores its fence.
Bytes fence_key();

/// Registers its RPC handlers. Used by one core.
class ReplicaService {
 public:
  ReplicaService(Member& member, const Schema& schema, Replica& replica);

  /// Without the network, for requests that this node coordinates itself, with a mutation that this node made or
  /// checked. Errors beside those of the replica: wrong_epoch, not_found (the table is gone), timeout.
  Task<Status> write(const RequestView& view, Bytes mutation, Instant deadline);
  /// The same for several of one shard. Some may have been done where it fails, but not with overloaded.
  Task<Status> write_batch(const RequestView& view, std::vector<Bytes> mutations, Instant deadline);
  /// Likewise for those that come from a backup or another replica: what clients do not ask for counts
  /// for no load. Data that this replica was told to purge is left out.
  Task<Status> write_repair(const RequestView& view, std::vector<Bytes> mutations, Instant deadline);
  /// The encoded result, or its digest in 8 bytes.
  Task<Result<Bytes>> read(const RequestView& view, const ReadCommand& command, bool digest_only, Instant deadline);
  // The same in two parts, for a request of this node. The first needs no coroutine; where it says false there is more
  // to read.

  ReplicaRead reading(const ReadCommand& command) { return ReplicaRead(replica_, command); }
  void prefetch(const ReadCommand& command) { replica_.prefetch(command); }
  /// Begins to read; this node's view of the cluster must be the request's.
  Result<bool> begin_read(ReplicaRead& reading);
  /// Reads what is left, in turns with other long reads. In each of them the request must still belong here. True.
  Task<Result<bool>> finish_read(ReplicaRead& reading, const RequestView& view, Instant deadline);
  /// Loads the metadata index that was persisted before the restart. Call before any request is served.
  Status start();
  /// Makes durable that this node knows as much of the metadata as it knows now: whatever it forgets in a crash, it
  /// takes no request before it knows that much again. Errors: those of the replica, unavailable (fence_lost()).
  Task<Status> fence();
  /// With its rows this node lost its fence as well: requests wait until renew_fence(). Before any request is served.
  void fence_lost() { fence_ = unknown_fence; }
  /// This node knows again at least as much of the metadata as it ever promised: makes that its fence.
  Task<Status> renew_fence();
  /// Stores, in place of Replica::write_many(), mutations of which some belong to tables with views.
  using ViewWriter = std::function<Task<Status>(const RequestView&, std::vector<Bytes>)>;
  void set_view_writer(ViewWriter writer) { view_writer_ = std::move(writer); }
  /// While rebuilding, reads are refused: rows are missing here that were acknowledged.
  void set_rebuilding(bool rebuilding) { rebuilding_ = rebuilding; }
  bool rebuilding() const { return rebuilding_; }
  /// Of the requests that this replica served, wherever they were coordinated.
  RingLoad& load() { return load_; }
  PurgePoints& purge_points() { return purge_points_; }
  /// Refuses where the request does not belong here. Errors: wrong_epoch, timeout.
  Task<Status> admit(const RequestView& view, Instant deadline);
  /// The steps of admit(). know() waits beyond the deadline while the fence is lost.
  bool knows(const RequestView& view) const;
  Task<Status> know(const RequestView& view, Instant deadline);
  Status check(const RequestView& view, bool (Shard::*serves)(NodeId) const) const;

  static Bytes encode_write(const RequestView& view, BytesView mutation);
  static Bytes encode_mutations(const RequestView& view, const std::vector<Bytes>& mutations);
  /// Brings another replica what no client asks for now: a hint or a repair, which must outlive the call.
  static Task<Status> bring(Rpc& rpc, NodeId to, const RequestView& view, BytesView mutation, Instant deadline,
                            RpcPriority priority);
  static Bytes encode_read(const RequestView& view, const ReadCommand& command, bool digest_only);

 private:
  Task<Status> write_known(const RequestView& view, Bytes mutation);
  Task<Status> write_later(const RequestView& view, Bytes mutation, Instant deadline);
  Task<Status> store(const RequestView& view, std::vector<Bytes> mutations, Durability durability);
  Task<Status> store_fence(uint64_t index);
  Status check_readable(const ReadCommand& command) const;
  Result<Durability> strictest_durability(const std::vector<Bytes>& mutations) const;
  Status leave_out_purged(const RequestView& view, std::vector<Bytes>& mutations) const;
  void count(const ReplicaRead& reading);
  Task<Result<Bytes>> serve_write(RpcRequest request);
  Task<Result<Bytes>> serve_mutations(RpcRequest request, bool of_client);
  Task<Result<Bytes>> serve_read(RpcRequest request);

  NodeId self_;
  MetadataService& metadata_;
  const ClusterState& cluster_;
  const Schema& schema_;
  Replica& replica_;
  RingLoad load_;
  PurgePoints purge_points_;
  ViewWriter view_writer_;
  Defects defects_;
  bool rebuilding_ = false;
  static constexpr uint64_t unknown_fence = UINT64_MAX;
  uint64_t fence_ = 0;  // index of the metadata log
  WaitQueue fence_renewed_;
};

}  // namespace asterism::tables
