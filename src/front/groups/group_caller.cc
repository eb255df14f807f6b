#include "front/groups/group_caller.h"

#include "engine/runtime/timeout.h"

namespace asterism::group_set {

Task<Result<ShardId>> Caller::find_group(uint32_t number, Instant deadline) {
  constexpr Duration create_again_after = 10ms;
  Executor& executor = member_.ports.executor;
  std::string reason = "the deadline has passed";
  while (executor.now() < deadline) {
    Result<ShardId> id = co_await directory_.find_or_create(number, deadline);
    if (id || id.error().code == ErrorCode::unsupported) co_return id;
    reason = std::move(id.error().message);
    co_await sleep_until(std::min(deadline, executor.now() + create_again_after));
  }
  co_return fail(ErrorCode::timeout, "group {} has no leader that answers: {}", number, reason);
}

Task<Result<Bytes>> Caller::call_in_turn(NodeId node, const Encoded& request, Instant deadline) {
  Semaphore& turns = turns_.try_emplace(node, calls_max).first->second;
  const Semaphore::Permit turn = co_await turns.acquire();
  if (request.is_large) co_await long_turn();
  co_return co_await member_.rpc.call(node, method_, request.encode(), deadline);
}

Task<Result<Bytes>> Caller::call_leader(const Encoded& request, Instant deadline) {
  const Executor& executor = member_.ports.executor;
  CO_TRY(const ShardId id, co_await find_group(request.group, deadline));
  GroupClient& client = member_.group_client();
  const auto attempt = [&](NodeId node) {
    if (!request.is_held) return client.while_it_leads(id, node, call_in_turn(node, request, deadline), deadline);
    const Instant until = std::min(deadline, executor.now() + GroupClient::attempt_limit);
    return member_.rpc.call(node, method_, request.encode(), until);
  };
  CO_TRY(Bytes answer, co_await client.call_leader(id, std::ref(attempt), deadline));
  if (answer.size() > large_message_bytes) co_await long_turn();
  co_return answer;
}

Task<Result<Reply>> Caller::call(Request request, Instant deadline) {
  const Encoded encoded{.group = request.group(),
                        .encode = [&request] { return serialized(request); },
                        .is_large = request.ByteSizeLong() > large_message_bytes,
                        .is_held = request.kind_case() == Request::kChangesAfter};
  CO_TRY(const Bytes answer, co_await call_leader(encoded, deadline));
  Reply reply;
  CO_TRY_STATUS(parse_into(answer, reply));
  co_return reply;
}

Task<Result<Outcomes>> Caller::call(Encoded request, Instant deadline) {
  CO_TRY(Bytes answer, co_await call_leader(request, deadline));
  const bool is_large = answer.size() > large_message_bytes;
  Result<Outcomes> outcomes = Outcomes::in(std::exchange(answer, {}));
  if (is_large) co_await long_turn();
  co_return outcomes;
}

Task<Status> Caller::await_hand_overs(uint32_t group, std::function<bool(uint32_t)> is_awaited, Instant deadline) {
  constexpr Duration outbox_poll = 10ms;
  Request request;
  request.set_group(group);
  request.mutable_position()->set_with_outbox(true);
  CO_TRY(Reply reply, co_await call(request, deadline));
  std::map<uint32_t, uint64_t> last_by_target;
  for (const Waiting& each : reply.outbox()) last_by_target[each.target()] = each.lane().added();
  const auto is_pending = [&](const Waiting& each) {
    return each.lane().delivered() < last_by_target[each.target()] && is_awaited(each.target());
  };
  while (std::ranges::any_of(reply.outbox(), is_pending)) {
    co_await sleep_for(outbox_poll);
    if (member_.ports.executor.now() >= deadline)
      co_return fail(ErrorCode::timeout, "commands of group {} still wait for other groups", group);
    CO_TRY(reply, co_await call(request, deadline));
  }
  co_return Status();
}

}  // namespace asterism::group_set
