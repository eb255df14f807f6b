#include "front/groups/group_server.h"

#include "engine/cluster/defects.h"
#include "engine/runtime/io.h"
#include "engine/runtime/timeout.h"

namespace asterism::group_set {

Server::Server(Member& member, const GroupSet::Options& options, const DirectorySection& directory, Caller& caller,
               GroupSet::MakeMachine make)
    : member_(member),
      options_(options),
      directory_(directory),
      caller_(caller),
      make_(std::move(make)),
      tasks_(member.ports.executor) {
  member.keeper.add_machines(options.name,
                             {.open = [this](const GroupInfo& group) -> group::StateMachine& { return open(group); },
                              .close = [this](ShardId id) { close(id); }});
  member.rpc.handle(options.rpc_method, [this](RpcRequest call) { return serve(std::move(call)); });
}

group::StateMachine& Server::open(const GroupInfo& group) {
  if (replicas_.empty()) tasks_.spawn(make_folder());
  Replica& replica = replicas_[group.number];
  replica.errands.reset();  // of a replica that failed to start
  replica.room.reset();
  replica.machine = make_({.store = member_.state(),
                           .defects = member_.options.defects,
                           .log = member_.options.log.child(options_.name),
                           .id = group.id,
                           .number = group.number,
                           .groups = directory_.stored_groups(),
                           .has_node_groups = options_.has_node_groups,
                           .further = options_.further,
                           .splits = directory_.splits()});
  replica.errands = std::make_unique<Errands>(member_, caller_, *replica.machine);
  replica.room = std::make_unique<SplitRoom>(member_, directory_, options_.rpc_method, *replica.machine);
  return *replica.machine;
}

void Server::close(ShardId id) {
  const auto has_id = [id](const auto& entry) { return entry.second.machine->context_.id == id; };
  const auto found = std::ranges::find_if(replicas_, has_id);
  ASSERT(found != replicas_.end());
  GroupMachine& machine = *found->second.machine;
  machine.stored_.erase();
  machine.changed_.wake_all();
  replicas_.erase(found);
}

Task<void> Server::make_folder() {
  Status made = co_await make_directory(member_.ports.disk, options_.folder);
  if (made) made = co_await sync_directory(member_.ports.disk, "");
  if (!made) member_.options.log.warning("the folder {} was not made: {}", options_.folder, made.error().message);
}

std::shared_ptr<GroupMachine> Server::machine(uint32_t number) const {
  const auto found = replicas_.find(number);
  return found == replicas_.end() ? nullptr : found->second.machine;
}

/// A replica can end at any co_await, so this is asked again after each.
Result<std::shared_ptr<GroupMachine>> Server::led(uint32_t number) const {
  std::shared_ptr<GroupMachine> found = machine(number);
  if (found && member_.local_groups.is_leader(found->context_.id)) return found;
  return fail(ErrorCode::not_leader, "it is led elsewhere");
}

Task<Result<Bytes>> Server::serve(RpcRequest call) {
  if (const std::optional<EntryRequest> entry = entry_request_in(call.payload))
    co_return co_await serve_entry(*entry, std::move(call.payload), call.deadline);
  if (call.payload.size() > large_message_bytes) co_await long_turn();
  Request request;
  CO_TRY_STATUS(parse_into(std::exchange(call.payload, {}), request));
  switch (request.kind_case()) {
    case Request::kEntry:
      co_return co_await serve_entry({.group = request.group()}, std::move(*request.mutable_entry()), call.deadline);
    case Request::kQuestion:
      co_return co_await serve_question(request);
    case Request::kPosition:
      co_return co_await serve_position(request);
    case Request::kChangesAfter:
      co_return co_await serve_changes(request.group(), request.changes_after());
    case Request::kSplitTo:
      co_return co_await serve_split(request.group(), request.split_to(), call.deadline);
    case Request::kObstacle:
      co_return serve_obstacle(request.group());
    case Request::kRoom: {
      Reply reply;
      reply.set_room_bytes(room_bytes(member_));
      co_return reply.SerializeAsString();
    }
    case Request::KIND_NOT_SET:
      break;
  }
  co_return fail(ErrorCode::unsupported, "a request of an unknown kind");
}

static void append_index(Bytes& reply, uint64_t index) {
  append_fields(reply, [index](auto& out) { out.varint(Reply::kIndexFieldNumber, index); });
}

Task<Result<Bytes>> Server::serve_entry(EntryRequest request, Bytes bytes, Instant deadline) {
  CO_TRY(const auto leader, led(request.group));
  const ShardId id = leader->context_.id;
  CO_TRY(Bytes reply, co_await commit_entry(member_, id, std::move(bytes), request.entry_offset, deadline));
  append_index(reply, leader->stored_.applied().value);
  co_return reply;
}

/// Only the copy waits for room. The cut frees some, and clients wait for the steps behind it.
Task<Result<Bytes>> Server::serve_split(uint32_t number, uint32_t depth, Instant deadline) {
  CO_TRY(const auto leader, led(number));
  const bool copies = leader->split_.index() && leader->depth() + 1 == depth && !leader->split_.has_copied_all();
  if (copies && !replicas_.at(number).room->allows_copy()) {
    Reply reply;
    reply.set_waits(true);
    co_return reply.SerializeAsString();
  }
  Entry step;
  step.set_split_to(depth);
  co_return co_await serve_entry({.group = number}, step.SerializeAsString(), deadline);
}

Result<Bytes> Server::serve_obstacle(uint32_t number) const {
  constexpr Duration held_up_told_after = 10s;
  TRY(const auto leader, led(number));
  Reply reply;
  if (!leader->split_.has_copied_all())
    reply.set_obstacle(Bytes(replicas_.at(number).room->lack()));
  else if (leader->split_.held_up_for(member_.ports.clock.wall_now()) >= held_up_told_after)
    reply.set_obstacle(Bytes(leader->cut_obstacle_));
  return reply.SerializeAsString();
}

Task<Status> Server::read(uint32_t number, const GroupSet::Reader& reader, bool yields) {
  CO_TRY(const auto leader, led(number));
  const ShardId id = leader->context_.id;
  if (yields || !member_.local_groups.is_current(id)) {
    CO_TRY_STATUS(co_await member_.local_groups.read_barrier(id));
    if (machine(number) != leader) co_return fail(ErrorCode::not_leader, "its replica has ended");
  }
  co_return co_await member_.local_groups.read(id, [&] { reader(*leader); });
}

Task<Result<Server::Answer>> Server::ask(uint32_t number, uint32_t depth, BytesView question) {
  Answer answer;
  const auto take_answer = [&](const GroupMachine& leader) {
    answer = {.index = leader.stored_.applied().value, .has_split = leader.depth() > depth};
    if (!answer.has_split) answer.value = leader.answer(question);
  };
  CO_TRY_STATUS(co_await read(number, std::ref(take_answer), true));
  if (!answer.value || !*answer.value) co_return answer;
  const Bytes& bytes = **answer.value;
  if (bytes.size() > large_message_bytes) co_await long_turn();
  if (Status fits = check_size("the answer", bytes); !fits) answer.value = fail(fits.error());
  co_return answer;
}

Task<Result<Bytes>> Server::serve_question(const Request& request) {
  CO_TRY(Answer answer, co_await ask(request.group(), request.depth(), request.question()));
  Bytes reply;
  if (!answer.value)
    append_outcome(reply, fail(answer.value.error()));
  else if (*answer.value)
    append_outcome(reply, std::move(**answer.value));
  if (answer.has_split) append_fields(reply, [](auto& out) { out.varint(Reply::kHasSplitFieldNumber, 1); });
  append_index(reply, answer.index);
  co_return reply;
}

Task<Result<Bytes>> Server::serve_position(const Request& request) {
  CO_TRY(auto leader, led(request.group()));
  CO_TRY_STATUS(co_await member_.local_groups.read_barrier(leader->context_.id));
  if (machine(request.group()) != leader) co_return fail(ErrorCode::not_leader, "its replica has ended");
  Reply reply;
  reply.set_index(leader->stored_.applied().value);
  if (request.position().with_outbox()) {
    Status listed;
    const auto list = [&] { listed = leader->outbox_.list_waiting(reply); };
    CO_TRY_STATUS(co_await member_.local_groups.read(leader->context_.id, std::ref(list)));
    CO_TRY_STATUS(listed);
  }
  co_return reply.SerializeAsString();
}

/// Takes no read barrier, which would keep the group from resting. The queries that it wakes take their own.
Task<Result<Bytes>> Server::serve_changes(uint32_t number, uint64_t after) {
  CO_TRY(auto leader, led(number));
  const ShardId id = leader->context_.id;
  // The subjects of an entry must not be told before its index is applied.
  co_await member_.local_groups.between_entries(id);
  CO_TRY(leader, led(number));
  Reply reply = changes_of(*leader, after);
  if (reply.all_changed() || !reply.subjects().empty()) co_return reply.SerializeAsString();
  (void)co_await with_timeout(changes_hold, woken(leader->changed_));
  co_await member_.local_groups.between_entries(id);
  CO_TRY(leader, led(number));
  co_return changes_of(*leader, after).SerializeAsString();
}

Reply Server::changes_of(const GroupMachine& machine, uint64_t after) const {
  Reply reply;
  reply.set_index(machine.stored_.applied().value);
  const std::optional<std::vector<uint64_t>> subjects = machine.changes_.after(after);
  // The sender is ahead of a new leader that has not applied everything yet, or of a group that has lost data.
  if (subjects && after <= reply.index())
    reply.mutable_subjects()->Add(subjects->begin(), subjects->end());
  else if (!member_.options.defects.has(defect::miss_changes))
    reply.set_all_changed(true);
  return reply;
}

}  // namespace asterism::group_set
