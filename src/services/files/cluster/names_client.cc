#include "services/files/cluster/names_client.h"

#include "engine/runtime/run_to_end.h"
#include "front/access/resource_pattern.h"
#include "front/service/fence.h"
#include "services/files/cluster/piece_network.h"

namespace asterism {

namespace {

/// A call that takes longer makes the node ask whether disks are full.
constexpr Duration suspect_disks_after = 3s, disk_question_limit = 1s;
/// Small contents lie with the names. The disks are asked for room each time that a node has sent so many bytes of
/// them.
constexpr uint64_t small_bytes_between_checks = 1 << 20, entry_overhead_bytes = 256;
/// The answers to rpc_method::names_full.
constexpr BytesView disk_has_room = "0", disk_is_full = "1", disk_is_at_reserve = "2";

Result<files::proto::Answer> decode_answer(const Result<Bytes>& bytes) {
  if (!bytes) return fail(bytes.error());
  files::proto::Answer answer;
  if (!answer.ParseFromString(*bytes)) return fail(ErrorCode::corrupt, "a malformed answer about names");
  return answer;
}

/// See Names::Caller::withheld. A grant on a directory covers what is below it.
uint32_t withheld_at(const FileUser& user, std::string_view path) {
  const auto lacks = [&](Permission permission) {
    return !any_of_path(path, [&](std::string_view each) {
      return !user.lacks_rights_of_others &&
             user.login->may(permission, named_resource(file_resources, each.empty() ? "/" : each));
    });
  };
  return (lacks(Permission::read) ? 4 : 0) | (lacks(Permission::write) ? 2 : 0);
}

uint32_t withheld_in(const FileUser& user, const files::proto::Step& step) {
  uint32_t withheld = withheld_at(user, step.path());
  if (step.has_rename()) {
    // The end of a move that lies in the user's own directory, such as in its trash, needs no grant.
    const std::string home = fmt::format("/user/{}/", user.name);
    const uint32_t at_target = withheld_at(user, step.rename().to());
    if (step.path().starts_with(home)) withheld = at_target;
    if (!step.rename().to().starts_with(home)) withheld |= at_target;
  }
  if (step.has_link()) withheld |= withheld_at(user, step.link().to());
  for (const std::string& source : step.concatenate().sources()) withheld |= withheld_at(user, source);
  return withheld;
}

}  // namespace

NamesClient::NamesClient(ServiceContext& context)
    : context_(context),
      group_(
          context.member,
          {.section = "files",
           .scope = names_scope,
           .folder = files_folder,
           .create_command = "1",
           .snapshot_prefix = ""},
          [](StateStore& store, ShardId group) { return std::make_shared<NamesMachine>(store, group); },
          [this](Bytes question) -> Task<Result<Bytes>> {
            co_return group_.machine<NamesMachine>()->answer(question);
          }),
      tasks_(context.executor) {
  context.member.rpc.handle(rpc_method::names_full, [this](RpcRequest) -> Task<Result<Bytes>> {
    if (is_full()) co_return Bytes(disk_is_full);
    const bool is_at_reserve = context_.member.log_files.reserve().level() != DiskReserve::Level::untouched;
    co_return Bytes(is_at_reserve ? disk_is_at_reserve : disk_has_room);
  });
}

bool NamesClient::is_full() const {
  const auto failure = context_.member.failure();
  return failure && failure->code == ErrorCode::no_space;
}

Task<Status> NamesClient::check_disks(ShardId id, bool counts_reserve) {
  const GroupInfo* group = context_.member.cluster.groups().find(id);
  if (group == nullptr) co_return Status();
  const std::vector<NodeId> replicas = group->replicas;
  size_t full = 0;
  for (const NodeId node : replicas) {
    if (node != context_.self && !context_.member.liveness.up(node)) continue;
    const auto answer = co_await context_.member.rpc.call(node, rpc_method::names_full, {},
                                                          context_.executor.now() + disk_question_limit);
    full += answer == disk_is_full || (counts_reserve && answer == disk_is_at_reserve) ? 1 : 0;
  }
  if (full == 0 || replicas.size() - full > replicas.size() / 2) co_return Status();
  co_return fail(ErrorCode::no_space, "{}: the disk is full on {} of the {} nodes that keep the names of files",
                 Files::disk_full, full, replicas.size());
}

Task<void> NamesClient::look_for_room(ShardId group) {
  const Status room = co_await check_disks(group, true);
  rooms_[group].is_lacking = !room;
}

Task<Status> NamesClient::take_room(ShardId group, size_t bytes) {
  Room& room = rooms_[group];
  if (room.is_lacking) {
    const Status checked = co_await check_disks(group, true);
    room.is_lacking = !checked;
    co_return checked;
  }
  room.unchecked_bytes += bytes + entry_overhead_bytes;
  if (room.unchecked_bytes < small_bytes_between_checks) co_return Status();
  room.unchecked_bytes = 0;
  // No write waits for a replica that is slow to answer.
  tasks_.spawn(look_for_room(group));
  co_return Status();
}

bool NamesClient::stores_small_content(const Step& step) {
  const files::proto::ObjectStep& object = step.object();
  if (object.has_put() || object.has_put_part() || object.has_import_version())
    return object.pieces().empty() && object.put().parts().empty();
  return !step.write().small().empty() || !step.edit().data().empty();
}

template <class Call>
Task<Result<NamesClient::Answer>> NamesClient::call_unless_full(Call call, Instant deadline) {
  Result<Bytes> answer = co_await call(std::min(deadline, context_.executor.now() + suspect_disks_after));
  if (!answer && answer.error().code == ErrorCode::timeout) {
    CO_TRY_STATUS(co_await check_disks(group_.id()));
    answer = co_await call(deadline);
  }
  co_return decode_answer(answer);
}

const NamesMachine* NamesClient::led() const {
  return group_.is_leader() ? group_.machine<NamesMachine>().get() : nullptr;
}

void NamesClient::set_caller(const FileUser& user, files::proto::Caller& caller) const {
  caller.set_user(user.name);
  for (const std::string& group : user.groups) caller.add_groups(group);
  caller.set_administrator(user.administrator);
  caller.set_passes_flat(user.passes_flat);
  caller.set_now_us(context_.clock.wall_now().us);
  caller.set_format(Names::clones_format);
  if (!user.fence.writer.empty()) {
    caller.mutable_fence()->set_writer(user.fence.writer);
    caller.mutable_fence()->set_epoch(user.fence.epoch);
  }
}

bool NamesClient::is_restricted(const FileUser& user) const {
  return !user.administrator && (user.lacks_rights_of_others || (user.login && context_.has_strict_access()));
}

Names::Caller NamesClient::caller_at(const FileUser& user, std::string_view path) const {
  return {.user = user.name,
          .groups = user.groups,
          .administrator = user.administrator,
          .now = {},
          .withheld = static_cast<uint8_t>(is_restricted(user) ? withheld_at(user, path) : 0)};
}

Task<Status> NamesClient::create(Instant deadline) {
  CO_TRY_STATUS(co_await group_.create(deadline));
  co_await make_first_directories(deadline);
  co_return Status();
}

/// Created by the administrator, so that the first client does not own them.
Task<void> NamesClient::make_first_directories(Instant deadline) {
  for (const auto& [path, mode] : {std::pair("/user", 0755), std::pair("/tmp", 01777)}) {
    Step step;
    step.set_path(path);
    step.mutable_make_directory()->set_mode(static_cast<uint32_t>(mode));
    set_caller(administrator, *step.mutable_caller());
    (void)co_await group_.propose(step.SerializeAsString(), deadline);
  }
}

Task<Result<NamesClient::Answer>> NamesClient::take(FileUser user, Step step) {
  const Instant deadline = context_.executor.now() + patience;
  if (!exists()) CO_TRY_STATUS(co_await run_to_end(tasks_, create(deadline)));
  group::CommandId id{context_.random.next(), context_.random.next()};
  if (user.request != 0) id = {user.request, static_cast<uint64_t>(step.step_case())};
  set_caller(user, *step.mutable_caller());
  if (is_restricted(user)) step.mutable_caller()->set_withheld(withheld_in(user, step));
  const Bytes command = step.SerializeAsString();
  if (stores_small_content(step)) CO_TRY_STATUS(co_await take_room(group_.id(), command.size()));
  step.clear_step();  // it may have a small file's bytes
  if (is_full()) CO_TRY_STATUS(co_await check_disks(group_.id()));
  auto answer = co_await call_unless_full([&](Instant until) { return group_.propose(command, until, id); }, deadline);
  for (uint32_t i = 0; answer && answer->counting(); ++i) {
    if (i == countings_max) co_return fail(ErrorCode::overloaded, "there is too much to be counted for a quota");
    id.low += uint64_t{1} << 32;  // the same ones when a client asks again elsewhere
    answer = decode_answer(co_await group_.propose(command, context_.executor.now() + patience, id));
  }
  co_return answer;
}

Task<Result<NamesClient::Answer>> NamesClient::ask(FileUser user, Question question) {
  const Instant deadline = context_.executor.now() + patience;
  if (!exists()) CO_TRY_STATUS(co_await run_to_end(tasks_, create(deadline)));
  // A caller that asks in a loop must not hold the event loop.
  if (group_.is_leader()) co_await yield_now();
  set_caller(user, *question.mutable_caller());
  if (is_restricted(user)) question.mutable_caller()->set_withheld(withheld_at(user, question.path()));
  const NamesMachine* machine = led();
  if (machine != nullptr && context_.member.local_groups.is_current(group_.id())) {
    ASSERT(!machine->gives_way());  // so no command is half applied
    CO_TRY_STATUS(machine->check_whole());
    co_return machine->answer(question);
  }
  const Bytes asked = question.SerializeAsString();
  co_return co_await call_unless_full([&](Instant until) { return group_.query(asked, until); }, deadline);
}

}  // namespace asterism
