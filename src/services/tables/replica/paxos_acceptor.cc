#include "services/tables/replica/paxos_acceptor.h"

#include "engine/runtime/timeout.h"
#include "services/tables/defects.h"

namespace asterism::tables {

Bytes PaxosRequest::encode() const {
  Bytes bytes;
  ByteWriter out(bytes);
  out.u8(static_cast<uint8_t>(kind));
  view.encode(out);
  out.sized(state.encode());
  out.raw(read.encode());
  return bytes;
}

Result<PaxosRequest> PaxosRequest::decode(BytesView bytes) {
  ByteReader in(bytes);
  PaxosRequest request;
  request.kind = static_cast<Kind>(in.u8());
  TRY(request.view, RequestView::decode(in));
  TRY(request.state, PaxosState::decode(in.sized()));
  TRY(request.read, ReadCommand::decode(in));
  const bool is_known = request.kind >= Kind::prepare && request.kind <= Kind::withdraw;
  if (in.failed() || !in.at_end() || !is_known || !request.read.single || request.view.shards.size() != 1)
    return fail(ErrorCode::corrupt, "a Paxos request is malformed");
  return request;
}

Bytes PaxosReply::encode() const {
  Bytes bytes;
  ByteWriter out(bytes);
  out.varint(static_cast<uint64_t>(refused_for));
  out.sized(before.encode());
  out.sized(rows);
  return bytes;
}

Result<PaxosReply> PaxosReply::decode(BytesView bytes) {
  ByteReader in(bytes);
  PaxosReply reply;
  reply.refused_for = static_cast<Ballot>(in.varint());
  TRY(reply.before, PaxosState::decode(in.sized()));
  reply.rows = in.sized();
  if (in.failed() || !in.at_end()) return fail(ErrorCode::corrupt, "a Paxos reply is malformed");
  return reply;
}

PaxosAcceptor::PaxosAcceptor(Member& member, const Schema& schema, ReplicaService& service, Replica& replica)
    : self_(member.options.self),
      executor_(member.ports.executor),
      schema_(schema),
      service_(service),
      replica_(replica),
      defects_(member.options.defects),
      overdue_(member.ports.executor) {
  member.rpc.handle(rpc_method::paxos, [this](RpcRequest call) { return serve_rpc(std::move(call)); });
}

Task<Result<Bytes>> PaxosAcceptor::serve_rpc(RpcRequest call) {
  CO_TRY(PaxosRequest request, PaxosRequest::decode(call.payload));
  if (const TablePtr table = schema_.table(request.read.table)) request.read.dropped_columns = table->dropped_ids;
  CO_TRY(const PaxosReply reply, co_await serve(request, std::min(call.deadline, executor_.now() + paxos_round_limit)));
  co_return reply.encode();
}

Task<Result<PaxosReply>> PaxosAcceptor::serve(const PaxosRequest& request, Instant deadline) {
  if (!service_.knows(request.view))
    CO_TRY_STATUS(co_await with_deadline(deadline, service_.know(request.view, deadline)));
  const ReadCommand& read = request.read;
  const Handle partition = partitions_.use(partition_prefix(read.table, read.token, read.partition_key));
  switch (request.kind) {
    case PaxosRequest::Kind::prepare:
      co_return co_await prepare(request, partition, deadline);
    case PaxosRequest::Kind::accept:
      co_return co_await accept(request, partition);
    case PaxosRequest::Kind::finish:
      co_return co_await finish(request, partition);
    case PaxosRequest::Kind::withdraw:
      break;
  }
  end_turn(partition, request.ballot());
  co_return PaxosReply();
}

/// A ballot waits only for lower ones, so proposers that hold different acceptors cannot wait for one another.
Task<Result<PaxosReply>> PaxosAcceptor::prepare(const PaxosRequest& request, const Handle& partition,
                                                Instant deadline) {
  const Ballot ballot = request.ballot();
  if (ballot <= partition->highest()) co_return PaxosReply{.refused_for = partition->highest()};
  if (partition->turn || !partition->waiting.empty()) {
    partition->waiting.insert(ballot);
    while (partition->waiting.contains(ballot) && (partition->turn || *partition->waiting.begin() < ballot))
      co_await partition->changed.wait();
    const bool withdrawn = partition->waiting.erase(ballot) == 0;
    partition->changed.wake_all();
    if (withdrawn || executor_.now() >= deadline) co_return fail(ErrorCode::timeout, "the proposer waits no more");
  }

  CO_TRY(const Durability durability, check(request));
  CO_TRY_STATUS(load(request.read, *partition));
  if (ballot <= partition->state.promised) co_return PaxosReply{.refused_for = partition->highest()};
  PaxosReply reply{.before = partition->state};
  partition->state.promised = ballot;
  begin_turn(partition, ballot);
  // A proposer relies on a finished ballot that a promise reports, and finish() may have failed to store it.
  CO_TRY_STATUS(co_await store(request.read, reply.before.pending ? request.state : partition->state, durability));

  if (!service_.check(request.view, &Shard::answers)) co_return reply;
  CO_TRY(reply.rows, co_await service_.read(request.view, request.read, false, deadline));
  co_return reply;
}

Task<Result<PaxosReply>> PaxosAcceptor::accept(const PaxosRequest& request, const Handle& partition) {
  CO_TRY(const Durability durability, check(request));
  CO_TRY_STATUS(load(request.read, *partition));
  if (request.ballot() < partition->state.promised && !defects_.has(defect::paxos_breaks_promise))
    co_return PaxosReply{.refused_for = partition->highest()};
  partition->state.merge(request.state);
  if (partition->state.pending)
    begin_turn(partition, request.ballot());
  else
    end_turn(partition, request.ballot());
  CO_TRY_STATUS(co_await store(request.read, request.state, durability));
  co_return PaxosReply();
}

/// Needs no sync: without it, the next proposer only repeats the commit.
Task<Result<PaxosReply>> PaxosAcceptor::finish(const PaxosRequest& request, const Handle& partition) {
  end_turn(partition, request.ballot());
  CO_TRY_STATUS(check(request));
  partition->state.merge(request.state);
  CO_TRY_STATUS(co_await store(request.read, request.state, Durability::relaxed));
  co_return PaxosReply();
}

/// Nothing may suspend between this and store(): a move copies what was appended before the epoch ended.
Result<Durability> PaxosAcceptor::check(const PaxosRequest& request) const {
  TRY_STATUS(service_.check(request.view, &Shard::holds));
  if (service_.rebuilding()) return fail(ErrorCode::unavailable, "node {} is being rebuilt", self_);
  const Keyspace* keyspace = schema_.keyspace_of(request.read.table);
  if (keyspace == nullptr) return fail(ErrorCode::not_found, "the table was dropped");
  return durability_of(*keyspace);
}

/// Each time, because comparisons of replicas write to the store too.
Status PaxosAcceptor::load(const ReadCommand& read, Contended& partition) {
  const Bytes prefix = partition_prefix(paxos_table_of(read.table), read.token, read.partition_key);
  TRY(const PartitionTop top, replica_.top_of(prefix));
  TRY(PaxosState stored, PaxosState::decode(top.only_row));
  partition.state.merge(std::move(stored));
  return {};
}

Task<Status> PaxosAcceptor::store(const ReadCommand& read, const PaxosState& state, Durability durability) {
  Mutation mutation(paxos_table_of(read.table), read.token, read.partition_key);
  mutation.add(Place::row, {}, state.encode());
  service_.load().add(read.table, read.token, RingLoad::work_of_write(mutation.encoded().size()));
  return replica_.write(std::move(mutation).take(), durability);
}

void PaxosAcceptor::begin_turn(const Handle& partition, Ballot ballot) {
  if (partition->turn) turns_.erase(*partition->turn);
  const Instant until = executor_.now() + turn_limit;
  if (turns_.empty()) overdue_.arm(until, [this] { end_overdue_turns(); });
  partition->turn = turns_.insert(turns_.end(), {.partition = partition, .ballot = ballot, .until = until});
}

void PaxosAcceptor::end_turn(const Handle& partition, Ballot ballot) {
  partition->waiting.erase(ballot);
  if (partition->turn && (*partition->turn)->ballot == ballot) {
    turns_.erase(*partition->turn);
    partition->turn.reset();
  }
  partition->changed.wake_all();
}

void PaxosAcceptor::end_overdue_turns() {
  while (!turns_.empty() && turns_.front().until <= executor_.now()) {
    const Turn overdue = turns_.front();
    end_turn(overdue.partition, overdue.ballot);
  }
  if (!turns_.empty()) overdue_.arm(turns_.front().until, [this] { end_overdue_turns(); });
}

}  // namespace asterism::tables
