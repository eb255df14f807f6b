// A replica's part in Paxos: promises, votes, and the queue of contenders (docs/internals/paxos.md).
#pragma once

#include <list>
#include <set>

#include "services/tables/replica/in_use.h"
#include "services/tables/replica/paxos_state.h"
#include "services/tables/replica/replica_service.h"

namespace asterism::tables {

struct PaxosRequest {
  enum class Kind : uint8_t {
    prepare = 1,
    accept = 2,    // votes for `state`
    finish = 3,    // stores `state`, which has nothing pending, and ends the ballot's turn
    withdraw = 4,  // ends the ballot's turn, or its wait for one
  };
  Kind kind = Kind::prepare;
  RequestView view;
  ReadCommand read;  // names the partition; a promise has its rows
  PaxosState state;

  Ballot ballot() const { return state.promised; }
  Bytes encode() const;
  /// Errors: corrupt.
  static Result<PaxosRequest> decode(BytesView bytes);
};

struct PaxosReply {
  Ballot refused_for = 0;  // the ballot to exceed; 0: the request was granted
  // Of a promise.
  PaxosState before = {};
  Bytes rows = {};  // an encoded ReadResult; empty from a replica that is still copying the shard

  Bytes encode() const;
  /// Errors: corrupt.
  static Result<PaxosReply> decode(BytesView bytes);
};

/// Used by one core. Registers its RPC handler.
class PaxosAcceptor {
 public:
  /// A ballot that was promised or accepted keeps higher ones waiting until it is finished, but no longer than this.
  static constexpr Duration turn_limit = 500ms;

  PaxosAcceptor(Member& member, const Schema& schema, ReplicaService& service, Replica& replica);

  /// Must not be cancelled while the node runs. Errors: wrong_epoch, unavailable (being rebuilt), not_found (the table
  /// is gone), timeout, and those of the replica.
  Task<Result<PaxosReply>> serve(const PaxosRequest& request, Instant deadline);
  size_t partitions_in_memory() const { return partitions_.size(); }

 private:
  struct Turn;
  struct Contended {
    PaxosState state;  // with what is not durable yet
    std::optional<std::list<Turn>::iterator> turn;
    std::set<Ballot> waiting;
    WaitQueue changed;

    Ballot highest() const { return std::max(state.promised, waiting.empty() ? 0 : *waiting.rbegin()); }
  };
  using Handle = InUse<Contended>::Handle;
  struct Turn {
    Handle partition;
    Ballot ballot = 0;
    Instant until;
  };

  Task<Result<PaxosReply>> prepare(const PaxosRequest& request, const Handle& partition, Instant deadline);
  Task<Result<PaxosReply>> accept(const PaxosRequest& request, const Handle& partition);
  Task<Result<PaxosReply>> finish(const PaxosRequest& request, const Handle& partition);
  Result<Durability> check(const PaxosRequest& request) const;
  Status load(const ReadCommand& read, Contended& partition);
  Task<Status> store(const ReadCommand& read, const PaxosState& state, Durability durability);
  void begin_turn(const Handle& partition, Ballot ballot);
  void end_turn(const Handle& partition, Ballot ballot);
  void end_overdue_turns();
  Task<Result<Bytes>> serve_rpc(RpcRequest call);

  NodeId self_;
  Executor& executor_;
  const Schema& schema_;
  ReplicaService& service_;
  Replica& replica_;
  Defects defects_;
  InUse<Contended> partitions_;
  std::list<Turn> turns_;  // the oldest first
  Timer overdue_;
};

}  // namespace asterism::tables
