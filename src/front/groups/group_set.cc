#include "front/groups/group_set.h"

#include "engine/runtime/timeout.h"
#include "front/groups/group_growth.h"
#include "front/groups/group_server.h"
#include "front/groups/group_session.h"
#include "front/groups/group_watch.h"

namespace asterism {

namespace {

constexpr Duration first_query_time = 1s;

Task<Result<Bytes>> await_outcome(std::unique_ptr<OneShot<Bytes>> outcome, Instant deadline) {
  co_return co_await with_deadline(deadline, receive(*outcome));
}

/// The list grows while its earlier outcomes are awaited.
Task<Result<Bytes>> await_with_copies(std::unique_ptr<OneShot<Bytes>> outcome,
                                      std::shared_ptr<group_set::ClientSession::Copies> copies, Instant deadline) {
  CO_TRY(Bytes own, co_await await_outcome(std::move(outcome), deadline));
  for (size_t i = 0; i < copies->size(); ++i) CO_TRY_STATUS(co_await await_outcome(std::move((*copies)[i]), deadline));
  co_return own;
}

}  // namespace

/// Destroyed from the end: each part may use those before it. GroupMachine has the parts of the replicated state.
struct GroupSet::Parts {
  Parts(Member& of, Options chosen, MakeMachine make)
      : member(of), options(std::move(chosen)), server(member, options, directory, caller, std::move(make)) {}

  group_set::ClientSession& session(uint32_t group) {
    if (const auto found = sessions.find(group); found != sessions.end()) return found->second;
    return sessions.try_emplace(group, session_context, group, member.ports.random.next()).first->second;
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
  group_set::Growth growth{member, options, directory, caller};
  const group_set::ClientSession::Context session_context{
      .executor = member.ports.executor,
      .defects = member.options.defects,
      .caller = caller,
      .directory = directory,
      .session_with = [this](uint32_t group) -> group_set::ClientSession& { return session(group); }};
  std::map<uint32_t, group_set::ClientSession> sessions;
  std::map<uint32_t, group_set::Watch> watches;
};

GroupSet::GroupSet(Member& member, Options options, MakeMachine make) {
  ASSERT(options.groups > 0 && options.groups <= group_set::groups_max && options.splitting <= options.groups);
  ASSERT(options.further == 0 || (options.splitting == 0 && !options.has_node_groups));
  ASSERT(!options.name.empty() && !options.name.contains('/'));
  ASSERT(options.rpc_method != 0);
  parts_ = std::make_unique<Parts>(member, std::move(options), std::move(make));
}

GroupSet::~GroupSet() = default;

uint32_t GroupSet::size() const { return parts_->options.groups; }

const group_set::Splits& GroupSet::splits() const { return parts_->directory.splits(); }

uint32_t GroupSet::count() const { return parts_->directory.count(); }

uint32_t GroupSet::depth_of(uint32_t group) const { return parts_->directory.depth_of(group); }

Task<Status> GroupSet::grow_to(uint32_t count, Instant deadline) { return parts_->growth.grow_to(count, deadline); }

Task<std::vector<Problem>> GroupSet::problems() { return parts_->growth.problems(); }

ShardId GroupSet::id(uint32_t group) const { return parts_->directory.find(group); }

std::vector<uint32_t> GroupSet::existing() const { return parts_->directory.numbers(); }

bool GroupSet::is_leader(uint32_t group) const { return parts_->server.is_leader(group); }

std::shared_ptr<GroupMachine> GroupSet::machine(uint32_t group) const { return parts_->server.machine(group); }

Status GroupSet::check(uint32_t group, std::string_view what, BytesView message) const {
  const std::optional<uint32_t> index = splits().index_of(group);
  if (index ? *index >= count() : group >= size() + parts_->options.further && !parts_->options.has_node_groups)
    return fail(ErrorCode::invalid_argument, "{} has no group {}", parts_->options.name, group);
  return group_set::check_size(what, message);
}

Result<uint32_t> GroupSet::resolve(const Target& target) const {
  ASSERT(target.at_split != Target::AtSplit::copy);
  const std::optional<uint32_t> index = splits().index_of(target.group);
  if (!index) return target.group;
  if (target.place) return owner_of(*target.place);
  if (target.at_split == Target::AtSplit::fail && splits().depth_of(*index, target.known) < depth_of(target.group))
    return group_set::has_split(target.group);
  return target.group;
}

Task<Result<Bytes>> GroupSet::propose(Target target, Bytes command, Instant deadline) {
  if (Status valid = check(target.group, "a command", command); !valid)
    return finished<Result<Bytes>>(fail(valid.error()));
  std::optional<Semaphore::Permit> memory = parts_->pending_bytes.try_acquire(group_set::weight_of(command));
  if (!memory) return finished<Result<Bytes>>(fail(ErrorCode::overloaded, "too many commands wait on this node"));
  auto outcome = std::make_unique<OneShot<Bytes>>();
  const auto copies =
      target.at_split == Target::AtSplit::copy ? std::make_shared<group_set::ClientSession::Copies>() : nullptr;
  // It passes the sessions with the group's ancestors, where earlier commands may still wait.
  uint32_t first = target.group;
  if (const std::optional<uint32_t> index = splits().index_of(target.group)) {
    target.place = target.place.value_or(*index);
    first = splits().number_of(*index % splits().roots);
  }
  parts_->session(first).add({.bytes = std::move(command),
                              .deadline = deadline,
                              .outcome = outcome->sender(),
                              .memory = std::move(*memory),
                              .target = target,
                              .copies = copies});
  return copies ? await_with_copies(std::move(outcome), copies, deadline) : await_outcome(std::move(outcome), deadline);
}

Task<Result<std::optional<Bytes>>> GroupSet::query(Target target, Bytes question, Instant deadline) {
  CO_TRY_STATUS(check(target.group, "a question", question));
  while (true) {
    CO_TRY(const uint32_t group, resolve(target));
    const uint32_t depth = depth_of(group);
    if (parts_->answers_here(group)) {
      auto answer = co_await with_deadline(deadline, parts_->server.ask(group, depth, question));
      if (answer && !answer->has_split) co_return std::move(answer->value);
    }
    const auto write_request = [&](auto& out) {
      out.varint(group_set::Request::kGroupFieldNumber, group);
      out.varint(group_set::Request::kDepthFieldNumber, depth);
      out.item(group_set::Request::kQuestionFieldNumber, question);
    };
    group_set::Caller::Encoded request{.group = group,
                                       .encode = [&] { return encode_fields(write_request); },
                                       .is_large = question.size() > group_set::large_message_bytes};
    CO_TRY(group_set::Outcomes reply, co_await parts_->caller.call(std::move(request), deadline));
    if (!reply.values.empty()) co_return std::move(reply.values.front());
    if (!reply.has_split) co_return std::nullopt;
    CO_TRY_STATUS(co_await parts_->directory.await_split(group, depth, deadline));
  }
}

Task<Status> GroupSet::read_here(Target target, Reader reader, Instant deadline) {
  if (!parts_->directory.has_own_layout()) co_return fail(ErrorCode::not_leader, "the groups have another layout");
  CO_TRY(const uint32_t group, resolve(target));
  const uint32_t depth = depth_of(group);
  bool has_split = false;
  const auto read_unless_split = [&](const GroupMachine& leader) {
    has_split = leader.depth() > depth;
    if (!has_split) reader(leader);
  };
  const Reader checked = std::ref(read_unless_split);
  CO_TRY_STATUS(co_await with_deadline(deadline, parts_->server.read(group, checked, false)));
  co_return has_split ? Status(group_set::has_split(group)) : Status();
}

Task<Result<std::optional<Bytes>>> GroupSet::wait(Target target, Bytes question, std::vector<Bytes> subjects,
                                                  Instant deadline) {
  CO_TRY_STATUS(check(target.group, "a question", question));
  if (subjects.empty() || subjects.size() > subjects_max)
    co_return fail(ErrorCode::invalid_argument, "a query waits for 1 to {} subjects, not {}", subjects_max,
                   subjects.size());
  const std::optional<Semaphore::Permit> room = parts_->waiting_subjects.try_acquire(subjects.size());
  if (!room) co_return fail(ErrorCode::overloaded, "too many queries wait on this node");
  while (true) {
    CO_TRY(const uint32_t group, resolve(target));
    const Target unsplit = Target::unsplit(group, count());
    Result<std::optional<Bytes>> answer = co_await wait_in(unsplit, question, subjects, deadline);
    if (answer || resolve(unsplit)) co_return answer;
  }
}

Task<Result<std::optional<Bytes>>> GroupSet::wait_in(Target unsplit, const Bytes& question,
                                                     const std::vector<Bytes>& subjects, Instant deadline) {
  group_set::Watch::Subscription subscription(parts_->watch(unsplit.group), subjects);
  const Instant first_deadline = std::max(deadline, parts_->member.ports.executor.now() + first_query_time);
  Result<std::optional<Bytes>> answer = co_await query(unsplit, question, first_deadline);
  while (answer && !*answer) {
    if (!co_await with_deadline(deadline, subscription.changed())) break;
    answer = co_await query(unsplit, question, deadline);
    if (!answer && parts_->member.ports.executor.now() >= deadline) co_return std::nullopt;
  }
  co_return answer;
}

Task<Status> GroupSet::await_hand_overs(uint32_t group, std::function<bool(uint32_t)> is_awaited, Instant deadline) {
  CO_TRY_STATUS(check(group, "a question", {}));
  co_return co_await parts_->caller.await_hand_overs(group, std::move(is_awaited), deadline);
}

Task<std::vector<std::string>> GroupSet::verify(Instant deadline) {
  return parts_->member.group_verifier().verify(parts_->options.name, deadline);
}

}  // namespace asterism
