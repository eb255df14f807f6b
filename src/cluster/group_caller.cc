#include "cluster/group_caller.h"

#include "cluster/defects.h"
#include "runtime/timeout.h"

namespace asterism::group_set {

constexpr Duration call_again_after = 10ms;

/// The leader as far as this node knows; after failures the replicas in turn. A node that is down would take the whole
/// time of an attempt.
NodeId Caller::choose_node(ShardId id, size_t attempt) const {
  const GroupInfo* group = member_.cluster.groups().find(id);
  if (group == nullptr || group->replicas.empty()) return {};
  if (attempt % 2 == 0)
    for (const NodeId leader : {member_.host.leader(id), group->leader})
      if (leader && member_.liveness.up(leader)) return leader;
  const auto replica = [&](size_t skipped) {
    return group->replicas[(attempt / 2 + skipped) % group->replicas.size()];
  };
  for (size_t skipped = 0; skipped < group->replicas.size(); ++skipped)
    if (member_.liveness.up(replica(skipped))) return replica(skipped);
  return replica(0);
}

Task<Result<Bytes>> Caller::call_in_turn(NodeId node, BytesView request, Instant deadline) {
  Semaphore& turns = turns_.try_emplace(node, calls_max).first->second;
  const Semaphore::Permit turn = co_await turns.acquire();
  co_return co_await member_.rpc.call(node, method_, Bytes(request), deadline);
}

Task<Result<Bytes>> Caller::call_while_it_leads(ShardId group, NodeId node, BytesView request, Instant deadline) {
  const auto leads = [&] {
    if (member_.options.defects.has(defect::resend_to_slow_leader)) return false;
    return member_.liveness.up(node) && member_.group_client().known_leader(group) == node;
  };
  co_return co_await with_timeout_unless(call_attempt_limit, leads, deadline, call_in_turn(node, request, deadline));
}

Task<Result<Reply>> Caller::call(Request request, Instant deadline) {
  Executor& executor = member_.ports.executor;
  const uint32_t number = request.group();
  const bool is_held = request.kind_case() == Request::kChangesAfter;
  const Bytes payload = std::exchange(request, {}).SerializeAsString();
  std::string reason = "the deadline has passed";
  for (size_t attempt = 0; executor.now() < deadline; ++attempt) {
    const Result<ShardId> id = co_await directory_.find_or_create(number, deadline);
    if (!id && id.error().code == ErrorCode::unsupported) co_return fail(id.error());
    Result<Bytes> answer;
    if (!id)
      answer = fail(id.error());
    else if (is_held)
      answer = co_await member_.rpc.call(choose_node(*id, attempt), method_, payload,
                                         std::min(deadline, executor.now() + call_attempt_limit));
    else
      answer = co_await call_while_it_leads(*id, choose_node(*id, attempt), payload, deadline);
    if (answer) {
      Reply reply;
      CO_TRY_STATUS(parse(*answer, reply));
      co_return reply;
    }
    reason = std::move(answer.error().message);
    co_await sleep_until(std::min(deadline, executor.now() + call_again_after));
  }
  co_return fail(ErrorCode::timeout, "group {} has no leader that answers: {}", number, reason);
}

}  // namespace asterism::group_set
