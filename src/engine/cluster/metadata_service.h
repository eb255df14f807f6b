// The metadata log as its users see it: propose, wait, read.
#pragma once

#include "engine/base/defects.h"
#include "engine/cluster/cluster_state.h"
#include "engine/cluster/metadata_log.h"
#include "engine/cluster/raft_types.h"
#include "engine/cluster/rpc.h"
#include "engine/group/state_machine.h"
#include "engine/runtime/channel.h"

namespace asterism {

class Liveness;
class MetadataRelay;

/// The Raft group that the metadata log is.
inline constexpr ShardId metadata_shard{0};

/// Runs the metadata group of this node: proposals go to the leader, wherever it is. Used by one core.
class MetadataService final : public group::StateMachine {
 public:
  /// Registers its RPC handlers. The arguments must outlive it.
  MetadataService(NodeId self, Executor& executor, Rpc& rpc, raft::Host& host, Log log);
  ~MetadataService() override;

  /// Lets the cluster be large (metadata_relay.h). Before start(); the arguments must live until stop().
  void relay_among(const ClusterState& cluster, const Liveness& liveness, Defects defects);
  void stop();

  MetadataState& state() { return state_; }
  const MetadataState& state() const { return state_; }

  /// Joins the group; sections must have been added. `first`: its configuration where the node is new.
  Status start(raft::Configuration first);

  /// Has a command agreed on, and returns its outcome once it is applied on this node too, and on every other node
  /// that answers within propagation_limit: a client that goes on at another node finds what it made. Errors: those of
  /// the command; too_large (see below) and unavailable (no leader): nothing was done; timeout and closed (it may or
  /// may not take effect).
  static constexpr Duration propagation_limit = 1s;
  Task<Result<Bytes>> propose(std::string section, Bytes command, Instant deadline);
  /// One record may have so many bytes, and all metadata together the second. Beyond that only records of at most the
  /// third are taken, so that something can be dropped.
  static constexpr size_t max_record_bytes = 4 << 20, max_state_bytes = 60 << 20, always_taken_bytes = 1 << 10;
  /// The same for a record of MetadataState::encode_record or encode_records.
  Task<Result<Bytes>> propose_record(Bytes record, Instant deadline);
  /// As propose, for a command that does no harm twice: it is proposed again if the leader changes meanwhile.
  Task<Status> propose_idempotent(std::string section, Bytes command, Instant deadline);
  /// As propose, but returns once this node has applied it: for changes that other nodes need not see at once.
  Task<Result<Bytes>> tell(std::string section, Bytes command, Instant deadline);
  /// Completes when this node has applied every command that was agreed on before the call. Errors: unavailable,
  /// timeout; unsupported: this program cannot apply one of them.
  Task<Status> barrier(Instant deadline);
  /// Completes when a barrier has succeeded since this node started. Before that, what the metadata does not name may
  /// be new instead of gone, and nothing that is stored for it may be deleted.
  Task<void> know_past();
  bool knows_past() const { return knows_past_; }

  /// Completes when this node has applied the log up to `index`. Errors: timeout.
  Task<Status> applied(uint64_t index, Instant deadline);
  uint64_t applied_index() const { return state_.applied_index(); }

  NodeId leader() const;

  // group::StateMachine
  Result<Bytes> apply(const group::Entry& entry) override;
  Bytes snapshot() const override { return state_.snapshot(); }
  Status restore(BytesView snapshot) override;
  void on_progress() override;
  bool is_essential() const override { return true; }

 private:
  Task<Result<Bytes>> serve_propose(RpcRequest request);
  Status check_size(size_t record_bytes);
  Task<Result<Bytes>> commit(Bytes record, Instant deadline);
  Task<Result<Bytes>> propose_once(Bytes record, Instant deadline, bool& retry);
  Task<Result<Bytes>> serve_wait(RpcRequest request);
  Task<void> propagate(uint64_t index);
  Task<Status> wait_applied(uint64_t index);
  Task<Status> barrier_loop();

  NodeId self_;
  Executor& executor_;
  Rpc& rpc_;
  raft::Host& host_;
  Log log_;
  MetadataState state_;
  WaitQueue waiting_;  // for an index to be applied
  bool knows_past_ = false;
  size_t known_bytes_ = 0;    // of all metadata at the index, and of what was proposed since
  uint64_t measured_at_ = 0;  // index
  std::unique_ptr<MetadataRelay> relay_;
};

}  // namespace asterism
