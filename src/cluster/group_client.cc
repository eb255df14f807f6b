#include "cluster/group_client.h"

#include "cluster/rpc_methods.h"

namespace asterism {

namespace {

constexpr Duration try_again_after = 10ms;
/// A node that does not answer may have lost its leadership without a word.
constexpr Duration attempt_limit = 3s;

// Requests: the group as varint, then the command or question. Answers: u8 0 and the outcome, or the error's code plus
// one and its message: errors of RPC itself say that no peer answered.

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

Task<Result<Bytes>> GroupClient::call_leader(ShardId group, RpcMethod method, Bytes payload, Instant deadline) {
  const Bytes request = encode_request(group, payload);
  for (size_t attempt = 0;; ++attempt) {
    if (cluster_.groups().find(group) == nullptr) co_return fail(ErrorCode::not_found, "there is no group {}", group);
    if (const NodeId leader = find_leader(group, attempt)) {
      const Instant now = executor_.now();
      auto answer = co_await rpc_.call(leader, method, request, std::min(deadline, now + attempt_limit));
      if (answer) co_return decode_answer(std::move(*answer));
      if (answer.error().code == ErrorCode::too_large) co_return answer;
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
  co_return co_await call_leader(group, rpc_method::group_propose, raft::StoredMachine::encode(id, command), deadline);
}

Task<Result<Bytes>> GroupClient::ask(ShardId group, Bytes question, Instant deadline) {
  co_return co_await call_leader(group, rpc_method::group_ask, std::move(question), deadline);
}

Task<Result<Bytes>> GroupClient::serve_propose(RpcRequest request) {
  ByteReader in(request.payload);
  const ShardId group{in.varint()};
  while (store_.behind() && executor_.now() < request.deadline) co_await sleep_for(try_again_after);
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
