#include "front/groups/service_group.h"

#include "engine/group/frozen_map.h"
#include "engine/runtime/io.h"
#include "engine/runtime/timeout.h"
#include "front/groups/replay.h"

namespace asterism {

constexpr Duration backup_step_limit = 20s;

ServiceGroup::ServiceGroup(Member& member, Options options, MakeMachine make, Answer answer)
    : member_(member),
      options_(std::move(options)),
      kind_(options_.scope.substr(0, options_.scope.find('/'))),
      tasks_(member.ports.executor) {
  member.metadata.state().add_section(options_.section, *this);
  const auto open = [this, make = std::move(make)](const GroupInfo& group) -> group::StateMachine& {
    tasks_.spawn(make_folder());
    machine_ = make(member_.state(), group.id);
    return *machine_;
  };
  const auto close = [this](ShardId) {
    machine_->stored_map()->erase();
    machine_.reset();
  };
  member.keeper.add_machines(kind_, {open, close});
  member.group_client().answer(kind_,
                               [this, answer = std::move(answer), account = thread_work.account](
                                   ShardId, Bytes question) -> Task<Result<Bytes>> {
                                 // Another node's question arrives on no service's account, in a task of its own.
                                 if (thread_work.account == 0) member_.ports.executor.meter().charge(account);
                                 if (!machine_)
                                   co_return fail(ErrorCode::unavailable, "this node has no replica of {}",
                                                  options_.scope);
                                 CO_TRY_STATUS(machine_->check_whole());
                                 co_return co_await answer(std::move(question));
                               });
}

Task<void> ServiceGroup::make_folder() {
  Status made = co_await make_directory(member_.ports.disk, options_.folder);
  if (made) made = co_await sync_directory(member_.ports.disk, "");
  if (!made) member_.options.log.warning("the folder {} was not made: {}", options_.folder, made.error().message);
}

Task<Status> ServiceGroup::create(Instant deadline) {
  if (id_) co_return Status{};
  Bytes command = options_.create_command;
  for (const NodeId node : member_.down_for_placement()) ByteWriter(command).varint(node.value);
  co_return co_await member_.metadata.propose_idempotent(options_.section, command, deadline);
}

Task<Result<Bytes>> ServiceGroup::propose(Bytes command, Instant deadline, std::optional<group::CommandId> id) {
  CO_TRY_STATUS(co_await create(deadline));
  if (id) co_return co_await member_.group_client().propose(id_, *id, std::move(command), deadline);
  co_return co_await member_.group_client().propose(id_, std::move(command), deadline);
}

Task<Result<Bytes>> ServiceGroup::query(Bytes question, Instant deadline) {
  CO_TRY_STATUS(co_await create(deadline));
  co_return co_await member_.group_client().ask(id_, std::move(question), deadline);
}

Task<std::vector<std::string>> ServiceGroup::verify(Instant deadline) {
  return member_.group_verifier().verify(kind_, deadline);
}

Task<Result<std::unique_ptr<FrozenMap>>> ServiceGroup::freeze() {
  if (is_leader()) CO_TRY_STATUS(co_await with_timeout(backup_step_limit, member_.local_groups.read_barrier(id_)));
  co_await member_.local_groups.between_entries(id_);
  if (!is_leader()) co_return fail(ErrorCode::not_leader, "group {} is led elsewhere", id_);
  CO_TRY_STATUS(machine_->check_whole());
  co_return std::make_unique<group::FrozenMap>(member_.state(), id_, *machine_->stored_map());
}

Task<Result<Bytes>> ServiceGroup::propose_restore(group::RestoreCommand command) {
  const Instant deadline = member_.ports.executor.now() + backup_step_limit;
  const group::CommandId id{.high = member_.ports.random.next(), .low = group::RestoreCommand::id_mark};
  co_return co_await propose(command.encode(), deadline, id);
}

Task<Status> ServiceGroup::put(Pairs pairs) {
  CO_TRY_STATUS(co_await propose_restore({.kind = group::RestoreCommand::Kind::put, .pairs = std::move(pairs)}));
  co_return Status();
}

Task<Status> ServiceGroup::replace_map(std::function<Task<Result<Pairs>>()> next) {
  using Kind = group::RestoreCommand::Kind;
  const uint64_t token = member_.ports.random.next() | 1;
  CO_TRY_STATUS(co_await propose_restore({.kind = Kind::begin, .token = token}));
  while (true) {
    CO_TRY(const Bytes more, co_await propose_restore({.kind = Kind::clear, .token = token}));
    if (more.empty()) break;
  }
  while (true) {
    CO_TRY(Pairs pairs, co_await next());
    if (pairs.empty()) break;
    CO_TRY_STATUS(co_await propose_restore({.kind = Kind::put, .token = token, .pairs = std::move(pairs)}));
  }
  CO_TRY_STATUS(co_await propose_restore({.kind = Kind::end, .token = token}));
  co_return Status();
}

Result<Bytes> ServiceGroup::apply(uint64_t index, BytesView command) {
  if (!command.starts_with(options_.create_command))
    return fail(ErrorCode::unsupported, "unknown command to section {}", options_.section);
  TRY_STATUS(group_replay::check_section(member_.cluster, options_.section));
  std::vector<NodeId> down;
  for (ByteReader in(command.substr(options_.create_command.size())); !in.at_end();)
    down.push_back(NodeId{static_cast<uint32_t>(in.varint())});
  if (!id_) id_ = member_.cluster.create_groups(options_.scope, 0, 1, replicas, index, down).front();
  return Bytes{};
}

Bytes ServiceGroup::snapshot() const {
  if (!id_ && group_replay::omits_unused_group(options_.section)) return {};
  Bytes bytes = options_.snapshot_prefix;
  ByteWriter(bytes).varint(id_.value);
  return bytes;
}

Status ServiceGroup::restore(BytesView snapshot) {
  id_ = {};
  if (snapshot.empty()) return {};
  const bool known = snapshot.starts_with(options_.snapshot_prefix);
  ByteReader in(known ? snapshot.substr(options_.snapshot_prefix.size()) : BytesView());
  id_ = ShardId{in.varint()};
  if (in.failed()) return fail(ErrorCode::corrupt, "malformed snapshot of section {}", options_.section);
  return {};
}

}  // namespace asterism
