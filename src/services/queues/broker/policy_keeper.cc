#include "services/queues/broker/policy_keeper.h"

#include "engine/runtime/slices.h"
#include "services/queues/store/named_policies.h"

namespace asterism::queues {

constexpr Duration policy_round_retry = 200ms, policies_poll = 10ms;

PolicyKeeper::PolicyKeeper(Member& member, QueueGroups& groups, Exchanges& exchanges)
    : groups_(groups), exchanges_(exchanges), tasks_(member.ports.executor) {
  member.metadata.state().on_change([this, digest = uint64_t{0}]() mutable {
    const uint64_t latest = exchanges_.topology().policies_digest();
    if (std::exchange(digest, latest) != latest) groups_.caretaker_news().wake_all();
  });
  tasks_.spawn(watch());
}

bool PolicyKeeper::follows_policies(const proto::Head& head) const {
  return !head.is_applying_policies() && head.policies_digest() == exchanges_.topology().policies_digest();
}

bool PolicyKeeper::lags(uint32_t group) const {
  const Records* records = groups_.replica(group);
  return records != nullptr && !follows_policies(records->head());
}

Task<void> PolicyKeeper::watch() {
  while (true) {
    for (const uint32_t group : groups_.known())
      if (lags(group) && catching_up_.insert(group).second) tasks_.spawn(catch_up(group));
    co_await groups_.caretaker_news().wait();
  }
}

Task<void> PolicyKeeper::catch_up(uint32_t group) {
  while (lags(group))
    if (!groups_.is_leader(group) || !co_await run_round(group)) co_await sleep_for(policy_round_retry);
  catching_up_.erase(group);
}

Task<Result<proto::Head>> PolicyKeeper::head_of(uint32_t group, std::optional<Instant> deadline) {
  proto::Question question;
  question.set_head(true);
  CO_TRY(const proto::Answer answer, co_await groups_.ask(group, std::move(question), deadline));
  co_return answer.head();
}

/// Looks at all queues of the group.
Task<Status> PolicyKeeper::run_round(uint32_t group) {
  CO_TRY_STATUS(co_await exchanges_.refresh());
  if (!lags(group)) co_return Status();
  proto::Command begin;
  begin.set_begin_policy_round(true);
  begin.set_policies_digest(exchanges_.topology().policies_digest());
  CO_TRY_STATUS(co_await groups_.propose(group, begin));
  CO_TRY(const proto::Head head, co_await head_of(group));
  proto::Question question;
  for (std::optional<Bytes> from = ""; from;) {
    question.set_list_from(*from);
    CO_TRY(proto::Answer page, co_await groups_.ask(group, question));
    from = page.has_next() ? std::optional(page.next()) : std::nullopt;
    CO_TRY_STATUS(co_await alter_changed(group, std::move(page), head.policies_digest()));
  }
  proto::Command end;
  end.set_end_policy_round(head.policy_round());
  CO_TRY_STATUS(co_await groups_.propose(group, end));
  co_return Status();
}

/// `digest`: of the round.
Task<Status> PolicyKeeper::alter_changed(uint32_t group, proto::Answer page, uint64_t digest) {
  std::vector<Task<Result<proto::Outcome>>> changes;
  Slicer slicer;
  for (const proto::QueueInfo& each : page.queues()) {
    co_await slicer.after_call();
    if (exchanges_.topology().policies_digest() != digest)
      co_return fail(ErrorCode::wrong_epoch, "the policies were changed meanwhile");
    const proto::Definition& present = each.definition();
    proto::Command command;
    proto::Definition& wanted = *command.mutable_alter() = present;
    // Arguments that this release would refuse must not hold up the other queues.
    if (!apply_policies(exchanges_.topology(), wanted)) continue;
    if (wanted.policy_name() == present.policy_name() && wanted.policy_definition() == present.policy_definition())
      continue;
    *command.mutable_queue() = present.queue();
    command.set_revision(present.revision());
    command.set_policies_digest(digest);
    changes.push_back(groups_.propose(group, command));
  }
  for (auto& change : changes) {
    const Result<proto::Outcome> outcome = co_await std::move(change);
    if (!outcome && outcome.error().code != ErrorCode::not_found) co_return fail(outcome.error());
  }
  co_return Status();
}

Task<void> PolicyKeeper::await_all() {
  const Instant deadline = tasks_.executor().now() + request_limit;
  const Result<std::vector<uint32_t>> groups = co_await groups_.existing(deadline);
  for (const uint32_t group : groups.value_or(std::vector<uint32_t>())) {
    while (tasks_.executor().now() < deadline) {
      const Result<proto::Head> head = co_await head_of(group, deadline);
      if (!head || head->queues() == 0 || follows_policies(*head)) break;
      co_await sleep_for(policies_poll);
    }
  }
}

}  // namespace asterism::queues
