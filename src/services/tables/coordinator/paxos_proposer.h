// A coordinator's part in Paxos: conditional writes and serial reads (docs/internals/paxos.md).
#pragma once

#include "services/tables/replica/paxos_acceptor.h"
#include "services/tables/replica/routing.h"

namespace asterism::tables {

class Coordinator;

/// Used by one core.
class PaxosProposer {
 public:
  PaxosProposer(Member& member, Coordinator& coordinator, PaxosAcceptor& acceptor);

  /// As TableService::write_if().
  Task<Served<void>> write_if(const ConditionalWrite& write);
  /// One page of one partition. First commits a proposal that may have been decided, and rules out all others.
  /// `serial`: SERIAL, LOCAL_SERIAL, or ALL, whose replicas include a quorum of either.
  Task<Served<ReadPage>> read(TablePtr table, ReadCommand command, Consistency serial, Instant deadline);

  struct Counters {
    uint64_t applied = 0, not_applied = 0, reads = 0;
    uint64_t refused = 0;    // ballots
    uint64_t recovered = 0;  // proposals that were committed for another request
  };
  const Counters& counters() const { return counters_; }

 private:
  struct Operation;
  struct Round;
  using RoundPtr = std::shared_ptr<Round>;
  /// Of this node's operations on one partition; the first one runs.
  using Line = std::list<WaitQueue>;
  enum class Next : uint8_t { done, new_ballot };

  Task<Served<void>> run(Operation& operation);
  Task<Served<void>> run_ballots(Operation& operation);
  Task<Served<Next>> run_ballot(Operation& operation);
  Served<void> find_acceptors(Operation& operation) const;
  Task<Served<Next>> decide(Operation& operation, Round& promises, const PaxosState& latest);
  Task<Served<std::vector<ReadPage>>> read_rows(const Operation& operation, std::optional<Bytes> agreed);
  Task<Served<Next>> propose(Operation& operation, const Proposal& proposal);
  Task<Served<Next>> after_failure(Operation& operation, const Round& round);
  Task<RoundPtr> ask(const Operation& operation, PaxosRequest::Kind kind, PaxosState state);
  Task<void> ask_one(RoundPtr round, NodeId node);
  void tell(Operation& operation, PaxosRequest::Kind kind, PaxosState state);
  Task<void> tell_own(PaxosRequest request);

  Member& member_;
  Executor& executor_;
  Coordinator& coordinator_;
  PaxosAcceptor& acceptor_;
  InUse<Line> lines_;
  Counters counters_;
  TaskGroup tasks_;
};

}  // namespace asterism::tables
