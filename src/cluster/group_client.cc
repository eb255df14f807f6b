#include "cluster/group_client.h"

#include "cluster/rpc_methods.h"
#include "runtime/timeout.h"

namespace asterism {

namespace {

constexpr Duration try_again_after = 10ms;
/// A request without an answer is sent again after this time, unless its node is still known as the leader: then the
/// link or the group is slow, and a second copy would slow them more.
constexpr Duration attempt_limit = 3s;

/// A first attempt leaves the rest of StoredMachine::outcomes_kept to those that may follow.
constexpr uint64_t first_attempt_entries_most = 1000;

// Requests: the group as varint, then the command or question. Answers: u8 0 and the outcome, or the error's code plus
// one and its message: errors of RPC itself say that no peer answered.
// group_propose_since has two varints before that request: a committed index, and how far the log may have grown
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

GroupClient::GroupClient(NodeId self, Executor& executor, Random& random, Rpc& rpc, const ClusterState& cluster,
                         raft::Host& host, const StateStore& store)
    : self_(self), executor_(executor), random_(random), rpc_(rpc), cluster_(cluster), host_(host), store_(store) {
  rpc.handle(rpc_method::group_propose, [this](RpcRequest request) { return serve_propose(std::move(request)); });
  rpc.handle(rpc_method::group_propose_since,
             [this](RpcRequest request) { return serve_propose_since(std::move(request)); });
  rpc.handle(rpc_method::group_ask, [this](RpcRequest request) { return serve_ask(std::move(request)); });
}

/// The leader as far as this node knows; after failures the replicas in turn.
NodeId GroupClient::find_leader(ShardId id, size_t attempt) const {
  if (const NodeId leader = host_.leader(id); leader && attempt % 2 == 0) return leader;
  const GroupInfo* group = cluster_.groups().find(id);
  if (group == nullptr || group->replicas.empty()) return {};
  if (group->leader && attempt == 0) return group->leader;
  return group->replicas[attempt % group->replicas.size()];
}

NodeId GroupClient::known_leader(ShardId id) const {
  if (host_.has_group(id)) return host_.leader(id);
  const GroupInfo* group = cluster_.groups().find(id);
  return group != nullptr ? group->leader : NodeId();
}

Task<Result<Bytes>> GroupClient::call_while_it_leads(ShardId group, NodeId node, RpcMethod method, Bytes request,
                                                     Instant deadline) {
  const auto still_leads = [&] { return known_leader(group) == node; };
  co_return co_await with_timeout_unless(attempt_limit, still_leads, deadline,
                                         rpc_.call(node, method, std::move(request), deadline));
}

Task<Result<Result<Bytes>>> GroupClient::send_question(ShardId group, NodeId leader, BytesView request,
                                                       Instant deadline) {
  CO_TRY(Bytes answer, co_await call_while_it_leads(group, leader, rpc_method::group_ask, Bytes(request), deadline));
  co_return Result<Result<Bytes>>(std::in_place, decode_answer(std::move(answer)));
}

Task<Result<Result<Bytes>>> GroupClient::send_command(NodeId leader, Command& command, Instant deadline) {
  using Outcome = Result<Result<Bytes>>;
  const bool repeated = command.may_be_taken;
  if (!repeated) command.since = committed_[command.group];
  if (!repeated && host_.has_group(command.group))
    command.since = std::max(command.since, host_.raft(command.group).commit_index());
  Bytes request;
  ByteWriter out(request);
  out.varint(command.since.value);
  out.varint(repeated || command.refused ? raft::StoredMachine::outcomes_kept - 1 : first_attempt_entries_most);
  out.raw(command.payload);
  auto answer = co_await call_while_it_leads(command.group, leader, rpc_method::group_propose_since, std::move(request),
                                             deadline);
  if (!answer && answer.error().code == ErrorCode::unsupported) {  // an earlier version leads
    answer = co_await call_while_it_leads(command.group, leader, rpc_method::group_propose, command.payload, deadline);
    if (answer) co_return Outcome(std::in_place, decode_answer(std::move(*answer)));
  }
  if (!answer) {
    command.may_be_taken |= answer.error().code == ErrorCode::timeout || answer.error().code == ErrorCode::closed;
    co_return fail(answer.error());
  }
  ByteReader in(*answer);
  committed_[command.group] = raft::LogIndex{in.varint()};
  if (!in.at_end()) co_return Outcome(std::in_place, decode_answer(Bytes(in.rest())));
  if (repeated)
    co_return Outcome(std::in_place,
                      fail(ErrorCode::timeout,
                           "the outcome of the command is unknown: its answer was lost, and group {} has "
                           "taken more than {} others since",
                           command.group, raft::StoredMachine::outcomes_kept));
  if (std::exchange(command.refused, true)) co_return fail(ErrorCode::overloaded, "many commands wait");
  co_return co_await send_command(leader, command, deadline);
}

Task<Result<Bytes>> GroupClient::call_leader(ShardId group, Attempt send, Instant deadline) {
  for (size_t attempt = 0;; ++attempt) {
    if (cluster_.groups().find(group) == nullptr) co_return fail(ErrorCode::not_found, "there is no group {}", group);
    if (const NodeId leader = find_leader(group, attempt)) {
      auto outcome = co_await send(leader);
      if (outcome) co_return std::move(*outcome);
      if (outcome.error().code == ErrorCode::too_large) co_return fail(outcome.error());
    }
    if (executor_.now() + try_again_after >= deadline)
      co_return fail(ErrorCode::timeout, "group {} has no leader that answers", group);
    co_await sleep_for(try_again_after);
  }
}

Task<Result<Bytes>> GroupClient::propose(ShardId group, Bytes command, Instant deadline) {
  return propose(group, {random_.next(), random_.next()}, std::move(command), deadline);
}

Task<Result<Bytes>> GroupClient::propose(ShardId group, raft::CommandId id, Bytes command, Instant deadline) {
  Command sent{.group = group, .payload = encode_request(group, raft::StoredMachine::encode(id, command))};
  co_return co_await call_leader(group, [&](NodeId leader) { return send_command(leader, sent, deadline); }, deadline);
}

Task<Result<Bytes>> GroupClient::ask(ShardId group, Bytes question, Instant deadline) {
  const Bytes request = encode_request(group, question);
  co_return co_await call_leader(
      group, [&](NodeId leader) { return send_question(group, leader, request, deadline); }, deadline);
}

Task<Result<Bytes>> GroupClient::serve_propose_since(RpcRequest request) {
  ByteReader in(request.payload);
  const raft::LogIndex since{in.varint()};
  const uint64_t entries_most = in.varint();
  const ShardId group{in.varint()};
  while (must_wait(group) && executor_.now() < request.deadline) co_await sleep_for(try_again_after);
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

Task<Result<Bytes>> GroupClient::serve_propose(RpcRequest request) {
  ByteReader in(request.payload);
  const ShardId group{in.varint()};
  while (must_wait(group) && executor_.now() < request.deadline) co_await sleep_for(try_again_after);
  CO_TRY(auto committed, co_await host_.propose(group, Bytes(in.rest())));
  co_return encode_answer(committed.outcome);
}

Task<Result<Bytes>> GroupClient::serve_ask(RpcRequest request) {
  ByteReader in(request.payload);
  const ShardId id{in.varint()};
  if (!host_.is_leader(id)) co_return fail(ErrorCode::not_leader, "group {} is led elsewhere", id);
  CO_TRY_STATUS(co_await host_.read_barrier(id));
  const GroupInfo* group = cluster_.groups().find(id);
  if (group == nullptr) co_return fail(ErrorCode::not_found, "there is no group {}", id);
  const auto answer = answers_.find(group->scope.substr(0, group->scope.find('/')));
  if (answer == answers_.end()) co_return fail(ErrorCode::not_found, "group {} answers nothing", id);
  co_return encode_answer(co_await answer->second(id, Bytes(in.rest())));
}

}  // namespace asterism
