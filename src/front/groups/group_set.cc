#include "front/groups/group_set.h"

#include "engine/runtime/timeout.h"
#include "front/groups/group_server.h"
#include "front/groups/group_session.h"
#include "front/groups/group_watch.h"

namespace asterism {

namespace {

constexpr Duration first_query_time = 1s, outbox_poll = 10ms;

Task<Result<Bytes>> receive_outcome(std::unique_ptr<OneShot<Bytes>> outcome) { co_return co_await outcome->receive(); }

Task<Result<Bytes>> await_outcome(std::unique_ptr<OneShot<Bytes>> outcome, Instant deadline) {
  co_return co_await with_deadline(deadline, receive_outcome(std::move(outcome)));
}

}  // namespace

/// Destroyed from the end: each part may use those before it. GroupMachine has the parts of the replicated state.
struct GroupSet::Parts {
  Parts(Member& of, Options chosen, MakeMachine make)
      : member(of), options(std::move(chosen)), server(member, options, directory, caller, std::move(make)) {}

  group_set::ClientSession& session(uint32_t group) {
    if (const auto found = sessions.find(group); found != sessions.end()) return found->second;
    return sessions.try_emplace(group, member.ports.executor, caller, group, member.ports.random.next()).first->second;
  }
  bool answers_here(uint32_t group) const { return server.is_leader(group) && directory.has_own_layout(); }
  group_set::Watch& watch(uint32_t group) {
    return watches.try_emplace(group, member.ports.executor, caller, group).first->second;
  }

  Member& member;
  const Options options;
  Semaphore pending_bytes{options.pending_bytes_max};
  Semaphore waiting_subjects{options.waiting_subjects_max};
  group_set::DirectorySection directory{member, options};
  group_set::Caller caller{member, directory, options.rpc_method};
  group_set::Server server;
  std::map<uint32_t, group_set::ClientSession> sessions;
  std::map<uint32_t, group_set::Watch> watches;
};

GroupSet::GroupSet(Member& member, Options options, MakeMachine make) {
  ASSERT(options.groups > 0 && options.groups <= group_set::groups_max);
  ASSERT(!options.name.empty() && !options.name.contains('/'));
  ASSERT(options.rpc_method != 0 && options.level >= group_set_feature_level);
  parts_ = std::make_unique<Parts>(member, std::move(options), std::move(make));
}

GroupSet::~GroupSet() = default;

uint32_t GroupSet::size() const { return parts_->options.groups; }

ShardId GroupSet::id(uint32_t group) const { return parts_->directory.find(group); }

std::vector<uint32_t> GroupSet::existing() const { return parts_->directory.numbers(); }

bool GroupSet::is_leader(uint32_t group) const { return parts_->server.is_leader(group); }

std::shared_ptr<GroupMachine> GroupSet::machine(uint32_t group) const { return parts_->server.machine(group); }

Status GroupSet::check(uint32_t group, std::string_view what, BytesView message) const {
  if (group >= size() && !parts_->options.has_node_groups)
    return fail(ErrorCode::invalid_argument, "{} has no group {}", parts_->options.name, group);
  return group_set::check_size(what, message);
}

Task<Result<Bytes>> GroupSet::propose(uint32_t group, Bytes command, Instant deadline) {
  if (Status valid = check(group, "a command", command); !valid) return finished<Result<Bytes>>(fail(valid.error()));
  std::optional<Semaphore::Permit> memory = parts_->pending_bytes.try_acquire(group_set::weight_of(command));
  if (!memory) return finished<Result<Bytes>>(fail(ErrorCode::overloaded, "too many commands wait on this node"));
  auto outcome = std::make_unique<OneShot<Bytes>>();
  parts_->session(group).add(
      {.bytes = std::move(command), .deadline = deadline, .outcome = outcome->sender(), .memory = std::move(*memory)});
  return await_outcome(std::move(outcome), deadline);
}

Task<Result<std::optional<Bytes>>> GroupSet::query(uint32_t group, Bytes question, Instant deadline) {
  CO_TRY_STATUS(check(group, "a question", question));
  if (parts_->answers_here(group)) {
    auto answer = co_await with_deadline(deadline, parts_->server.ask(group, question));
    if (answer) co_return std::move(answer->value);
  }
  const auto write_request = [&](auto& out) {
    out.varint(group_set::Request::kGroupFieldNumber, group);
    out.item(group_set::Request::kQuestionFieldNumber, question);
  };
  group_set::Caller::Encoded request{.group = group,
                                     .encode = [&] { return encode_fields(write_request); },
                                     .is_large = question.size() > group_set::large_message_bytes};
  CO_TRY(group_set::Outcomes reply, co_await parts_->caller.call(std::move(request), deadline));
  if (reply.values.empty()) co_return std::nullopt;
  co_return std::move(reply.values.front());
}

Task<Status> GroupSet::read_here(uint32_t group, Reader reader, Instant deadline) {
  if (!parts_->directory.has_own_layout()) co_return fail(ErrorCode::not_leader, "the groups have another layout");
  co_return co_await with_deadline(deadline, parts_->server.read(group, reader, false));
}

Task<Result<std::optional<Bytes>>> GroupSet::wait(uint32_t group, Bytes question, std::vector<Bytes> subjects,
                                                  Instant deadline) {
  CO_TRY_STATUS(check(group, "a question", question));
  if (subjects.empty() || subjects.size() > subjects_max)
    co_return fail(ErrorCode::invalid_argument, "a query waits for 1 to {} subjects, not {}", subjects_max,
                   subjects.size());
  const std::optional<Semaphore::Permit> room = parts_->waiting_subjects.try_acquire(subjects.size());
  if (!room) co_return fail(ErrorCode::overloaded, "too many queries wait on this node");

  group_set::Watch::Subscription subscription(parts_->watch(group), subjects);
  const Instant first_deadline = std::max(deadline, parts_->member.ports.executor.now() + first_query_time);
  Result<std::optional<Bytes>> answer = co_await query(group, question, first_deadline);
  while (answer && !*answer) {
    if (!co_await with_deadline(deadline, subscription.changed())) break;
    answer = co_await query(group, question, deadline);
    if (!answer && parts_->member.ports.executor.now() >= deadline) co_return std::nullopt;
  }
  co_return answer;
}

Task<Status> GroupSet::await_hand_overs(uint32_t group, std::function<bool(uint32_t)> is_awaited, Instant deadline) {
  CO_TRY_STATUS(check(group, "a question", {}));
  group_set::Request request;
  request.set_group(group);
  request.mutable_position()->set_with_outbox(true);
  CO_TRY(group_set::Reply reply, co_await parts_->caller.call(request, deadline));
  std::map<uint32_t, uint64_t> last_by_target;
  for (const group_set::Waiting& each : reply.outbox()) last_by_target[each.target()] = each.lane().added();
  const auto is_pending = [&](const group_set::Waiting& each) {
    return each.lane().delivered() < last_by_target[each.target()] && is_awaited(each.target());
  };
  while (std::ranges::any_of(reply.outbox(), is_pending)) {
    co_await sleep_for(outbox_poll);
    if (parts_->member.ports.executor.now() >= deadline)
      co_return fail(ErrorCode::timeout, "commands of group {} still wait for other groups", group);
    CO_TRY(reply, co_await parts_->caller.call(request, deadline));
  }
  co_return Status();
}

Task<std::vector<std::string>> GroupSet::verify(Instant deadline) {
  return parts_->member.group_verifier().verify(parts_->options.name, deadline);
}

}  // namespace asterism
