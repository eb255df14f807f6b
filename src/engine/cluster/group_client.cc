#include "engine/cluster/group_client.h"

#include "engine/base/retry.h"
#include "engine/cluster/defects.h"
#include "engine/cluster/rpc_methods.h"
#include "engine/raft/host.h"
#include "engine/runtime/timeout.h"

namespace asterism {

namespace {

constexpr Duration try_again_after = 10ms;

/// A first attempt leaves the rest of StoredMachine::outcomes_kept to those that may follow.
constexpr uint64_t first_attempt_entries_most = 1000;

// Requests: the group as varint, then the command or question. Answers: u8 0 and the outcome, or the error's code plus
// one and its message: errors of RPC itself say that no peer answered.
// group_propose has two varints before that request: a committed index, and how far the log may have grown
// beyond it. Its answer begins with the commit index, and ends there where the log has grown further.

Bytes encode_request(ShardId group, BytesView payload) {
  Bytes request;
  ByteWriter out(request);
  out.varint(group.value);
  out.raw(payload);
  return request;
}

Bytes encode_answer(const Result<Bytes>& outcome) {
  Bytes answer;
  ByteWriter out(answer);
  out.u8(outcome ? 0 : static_cast<uint8_t>(static_cast<uint8_t>(outcome.error().code) + 1));
  out.raw(outcome ? *outcome : outcome.error().message);
  return answer;
}

Result<Bytes> decode_answer(Bytes answer) {
  ByteReader in(answer);
  const uint8_t code = in.u8();
  if (in.failed() || code > static_cast<uint8_t>(ErrorCode::internal) + 1)
    return fail(ErrorCode::corrupt, "a malformed answer of a group");
  if (code != 0) return fail(Error{static_cast<ErrorCode>(code - 1), std::string(in.rest())});
  answer.erase(0, 1);
  return answer;
}

}  // namespace

GroupClient::GroupClient(Executor& executor, Random& random, Rpc& rpc, const ClusterState& cluster,
                         const Liveness& liveness, raft::Host& host, const Defects& defects)
    : executor_(executor),
      random_(random),
      rpc_(rpc),
      cluster_(cluster),
      liveness_(liveness),
      host_(host),
      defects_(defects) {
  rpc.handle(rpc_method::group_propose, [this](RpcRequest request) { return serve_propose(std::move(request)); });
  rpc.handle(rpc_method::group_ask, [this](RpcRequest request) { return serve_ask(std::move(request)); });
}

/// Passes over nodes that are down, which would take the whole time of an attempt.
NodeId GroupClient::choose_node(const GroupInfo& group, size_t attempt) const {
  if (group.replicas.empty()) return {};
  if (attempt % 2 == 0)
    for (const NodeId leader : {host_.leader(group.id), group.leader})
      if (leader && liveness_.up(leader)) return leader;
  const auto replica = [&](size_t skipped) { return group.replicas[(attempt / 2 + skipped) % group.replicas.size()]; };
  for (size_t skipped = 0; skipped < group.replicas.size(); ++skipped)
    if (liveness_.up(replica(skipped))) return replica(skipped);
  return replica(0);
}

NodeId GroupClient::known_leader(ShardId id) const {
  if (host_.has_group(id)) return host_.leader(id);
  const GroupInfo* group = cluster_.groups().find(id);
  return group != nullptr ? group->leader : NodeId();
}

Task<Result<Bytes>> GroupClient::call_leader(ShardId id, Attempt attempt, Instant deadline) {
  std::string reason = "it has no replica";
  for (size_t tried = 0;; ++tried) {
    const GroupInfo* group = cluster_.groups().find(id);
    if (group == nullptr) co_return fail(ErrorCode::not_found, "there is no group {}", id);
    if (const NodeId node = choose_node(*group, tried)) {
      Result<Bytes> answer = co_await attempt(node);
      if (answer || answer.error().code == ErrorCode::too_large) co_return answer;
      reason = std::move(answer.error().message);
    }
    co_await sleep_until(std::min(deadline, executor_.now() + try_again_after));
    if (executor_.now() >= deadline)
      co_return fail(ErrorCode::timeout, "group {} has no leader that answers: {}", id, reason);
  }
}

Task<Result<Bytes>> GroupClient::while_it_leads(ShardId group, NodeId node, Task<Result<Bytes>> call,
                                                Instant deadline) {
  const auto still_leads = [&] {
    return !defects_.has(defect::resend_to_slow_leader) && liveness_.up(node) && known_leader(group) == node;
  };
  co_return co_await with_timeout_unless(attempt_limit, still_leads, deadline, std::move(call));
}

Task<Result<Bytes>> GroupClient::call(ShardId group, NodeId node, RpcMethod method, Bytes request, Instant deadline) {
  return while_it_leads(group, node, rpc_.call(node, method, std::move(request), deadline), deadline);
}

/// Returns an encoded answer.
Task<Result<Bytes>> GroupClient::send_command(NodeId leader, Command& command, Instant deadline) {
  const bool repeated = command.may_be_taken;
  if (!repeated) command.since = committed_[command.group];
  if (!repeated && host_.has_group(command.group))
    command.since = std::max(command.since, host_.raft(command.group).commit_index());
  Bytes request;
  ByteWriter out(request);
  out.varint(command.since.value);
  out.varint(repeated || command.refused ? group::StoredMachine::outcomes_kept - 1 : first_attempt_entries_most);
  out.raw(command.payload);
  auto answer = co_await call(command.group, leader, rpc_method::group_propose, std::move(request), deadline);
  if (!answer) {
    command.may_be_taken |= may_have_happened(answer.error());
    co_return answer;
  }
  ByteReader in(*answer);
  committed_[command.group] = group::LogIndex{in.varint()};
  if (!in.at_end()) co_return Bytes(in.rest());
  if (repeated)
    co_return encode_answer(fail(ErrorCode::timeout,
                                 "the outcome of the command is unknown: its answer was lost, and group {} has taken "
                                 "more than {} others since",
                                 command.group, group::StoredMachine::outcomes_kept));
  if (std::exchange(command.refused, true)) co_return fail(ErrorCode::overloaded, "many commands wait");
  co_return co_await send_command(leader, command, deadline);
}

Task<Result<Bytes>> GroupClient::propose(ShardId group, Bytes command, Instant deadline) {
  return propose(group, {random_.next(), random_.next()}, std::move(command), deadline);
}

Task<Result<Bytes>> GroupClient::propose(ShardId group, group::CommandId id, Bytes command, Instant deadline) {
  Command sent{.group = group, .payload = encode_request(group, group::StoredMachine::encode(id, command))};
  const auto attempt = [&](NodeId node) { return send_command(node, sent, deadline); };
  CO_TRY(Bytes answer, co_await call_leader(group, attempt, deadline));
  co_return decode_answer(std::move(answer));
}

Task<Result<Bytes>> GroupClient::ask(ShardId group, Bytes question, Instant deadline) {
  const Bytes request = encode_request(group, question);
  const auto attempt = [&](NodeId node) { return call(group, node, rpc_method::group_ask, request, deadline); };
  CO_TRY(Bytes answer, co_await call_leader(group, attempt, deadline));
  co_return decode_answer(std::move(answer));
}

Task<Result<Bytes>> GroupClient::serve_propose(RpcRequest request) {
  ByteReader in(request.payload);
  const group::LogIndex since{in.varint()};
  const uint64_t entries_most = in.varint();
  const ShardId group{in.varint()};
  while (host_.must_wait(group, request.payload.size()) && executor_.now() < request.deadline)
    co_await sleep_for(try_again_after);
  if (!host_.is_leader(group)) co_return fail(ErrorCode::not_leader, "group {} is led elsewhere", group);
  Bytes answer;
  ByteWriter out(answer);
  if (host_.raft(group).last_index() > since + entries_most) {
    out.varint(host_.raft(group).commit_index().value);
    co_return answer;
  }
  CO_TRY(auto committed, co_await host_.propose(group, Bytes(in.rest())));
  out.varint(committed.index.value);
  out.raw(encode_answer(committed.outcome));
  co_return answer;
}

Task<Result<Bytes>> GroupClient::serve_ask(RpcRequest request) {
  ByteReader in(request.payload);
  const ShardId id{in.varint()};
  if (!host_.is_leader(id)) co_return fail(ErrorCode::not_leader, "group {} is led elsewhere", id);
  CO_TRY_STATUS(co_await host_.read_barrier(id));
  const group::LogIndex applied = host_.has_group(id) ? host_.raft(id).applied_index() : group::LogIndex();
  co_await host_.between_entries(id);
  const bool is_behind = !host_.has_group(id) || host_.raft(id).applied_index() < applied;
  if (is_behind) co_return fail(ErrorCode::not_leader, "the replica of group {} has ended", id);
  const GroupInfo* group = cluster_.groups().find(id);
  if (group == nullptr) co_return fail(ErrorCode::not_found, "there is no group {}", id);
  const auto answer = answers_.find(group->scope.substr(0, group->scope.find('/')));
  if (answer == answers_.end()) co_return fail(ErrorCode::not_found, "group {} answers nothing", id);
  co_return encode_answer(co_await answer->second(id, Bytes(in.rest())));
}

}  // namespace asterism
