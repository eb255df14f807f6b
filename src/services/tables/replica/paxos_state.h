// What an acceptor of Paxos stores for one partition (docs/internals/paxos.md).
#pragma once

#include <optional>

#include "services/tables/replica/mutation.h"
#include "services/tables/schema/schema.h"

namespace asterism::tables {

/// A proposer counts no answer that took longer. So a replica that has lost its disk waits this long before it copies
/// from the others: by then they have every vote that was counted together with one of its own.
inline constexpr Duration paxos_round_limit = 3s;

/// The largest mutation of a conditional write. Its state must fit into a mutation too.
inline constexpr size_t proposal_bytes_max = Mutation::max_bytes - (1 << 20);

/// Microseconds since the epoch, roughly. An acceptor promises each ballot once, so one proposer at most wins it.
using Ballot = int64_t;

/// Names a proposal, whoever repeats it. Decided proposals of a partition ascend.
struct ProposalId {
  int64_t timestamp_us = 0;  // the newest that its mutation uses
  Ballot first_ballot = 0;
  auto operator<=>(const ProposalId&) const = default;
};

struct Proposal {
  ProposalId id;
  Bytes mutation;
  bool operator==(const Proposal&) const = default;
};

/// Stored as a row of the table paxos_table_of(), and merge() is what merging such rows does. So replicas compare, move
/// and purge it like any row: all of it but `pending` counts as deleted or expired at the time that it names.
struct PaxosState {
  Ballot promised = 0;
  Ballot accepted = 0;
  /// The value of `accepted`. Without one, a quorum has committed everything that was decided up to that ballot.
  std::optional<Proposal> pending = {};
  ProposalId committed = {};  // the latest

  void merge(PaxosState other);
  /// As encode_row().
  Bytes encode() const;
  /// No bytes are the initial state. Errors: corrupt.
  static Result<PaxosState> decode(BytesView row);
  bool operator==(const PaxosState&) const = default;
};

/// The numbers under which replicas store the keyspace's shards: of its tables, their Paxos states, and views.
std::vector<uint32_t> replicated_tables(const Schema& schema, std::string_view keyspace);

}  // namespace asterism::tables
