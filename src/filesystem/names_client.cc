#include "filesystem/names_client.h"

namespace asterism {

namespace {

constexpr Duration level_poll = 5ms, level_patience = 3s;

Result<files::proto::Answer> decode_answer(const Result<Bytes>& bytes) {
  if (!bytes) return fail(bytes.error());
  files::proto::Answer answer;
  if (!answer.ParseFromString(*bytes)) return fail(ErrorCode::corrupt, "a malformed answer about names");
  return answer;
}

}  // namespace

NamesClient::NamesClient(ServiceContext& context) : context_(context), group_(context.cluster) {
  context.metadata.state().add_section(NamesGroup::section_name, group_);
  const auto open = [this](const GroupInfo& group) -> raft::StateMachine& {
    return *(machine_ = std::make_unique<NamesMachine>(context_.state, group.id));
  };
  const auto close = [this](ShardId) {
    machine_->stored_map()->erase();
    machine_.reset();
  };
  context.keeper.add_machines(names_groups, {open, close});
  context.group_client.answer(names_groups, [this](ShardId, Bytes question) -> Task<Result<Bytes>> {
    if (machine_ == nullptr) co_return fail(ErrorCode::unavailable, "this node has no names");
    co_return machine_->answer(question);
  });
}

const NamesMachine* NamesClient::led() const {
  return machine_ && context_.groups.is_leader(group_.id()) ? machine_.get() : nullptr;
}

template <class Message>
Bytes NamesClient::encode(const FileUser& user, Message message) const {
  auto& caller = *message.mutable_caller();
  caller.set_user(user.name);
  for (const std::string& group : user.groups) caller.add_groups(group);
  caller.set_administrator(user.administrator);
  caller.set_now_us(context_.clock.wall_now().us);
  if (context_.cluster.level() >= links_feature_level) caller.set_format(Names::steps_format);
  return message.SerializeAsString();
}

Task<Result<ShardId>> NamesClient::find_group(Instant deadline) {
  if (group_.id()) co_return group_.id();
  // A cluster that has just started rises to the level in a moment.
  const Instant level_by = std::min(deadline, context_.executor.now() + level_patience);
  while (!context_.cluster.check_active(links_feature_level) && context_.executor.now() < level_by)
    co_await sleep_for(level_poll);
  CO_TRY(std::ignore,
         co_await context_.metadata.propose(NamesGroup::section_name, NamesGroup::create_command(), deadline));
  co_await make_first_directories(deadline);
  co_return group_.id();
}

/// Which nobody should own who happens to come first.
Task<void> NamesClient::make_first_directories(Instant deadline) {
  for (const auto& [path, mode] : {std::pair("/user", 0755), std::pair("/tmp", 01777)}) {
    Step step;
    step.set_path(path);
    step.mutable_make_directory()->set_mode(static_cast<uint32_t>(mode));
    (void)co_await context_.group_client.propose(group_.id(), encode(administrator, std::move(step)), deadline);
  }
}

Task<Result<NamesClient::Answer>> NamesClient::take(FileUser user, Step step) {
  const Instant deadline = context_.executor.now() + patience;
  CO_TRY(const ShardId group, co_await find_group(deadline));
  raft::CommandId id{context_.random.next(), context_.random.next()};
  if (user.request != 0) id = {user.request, static_cast<uint64_t>(step.step_case())};
  const Bytes command = encode(user, std::move(step));
  auto answer = decode_answer(co_await context_.group_client.propose(group, id, command, deadline));
  for (uint32_t i = 0; answer && answer->counting(); ++i) {
    if (i == countings_max) co_return fail(ErrorCode::overloaded, "there is too much to be counted for a quota");
    id.low += uint64_t{1} << 32;  // the same ones when a client asks again elsewhere
    answer =
        decode_answer(co_await context_.group_client.propose(group, id, command, context_.executor.now() + patience));
  }
  co_return answer;
}

Task<Result<NamesClient::Answer>> NamesClient::ask(FileUser user, Question question) {
  const Instant deadline = context_.executor.now() + patience;
  CO_TRY(const ShardId group, co_await find_group(deadline));
  co_return decode_answer(co_await context_.group_client.ask(group, encode(user, std::move(question)), deadline));
}

Task<Result<std::vector<uint64_t>>> NamesClient::held_by(NodeId node, uint64_t from, uint32_t max) {
  Question question;
  question.mutable_held()->set_node(node.value);
  question.mutable_held()->set_from(from);
  question.mutable_held()->set_max(max);
  CO_TRY(const Answer answer, co_await ask(administrator, std::move(question)));
  std::vector<uint64_t> pieces;
  for (const auto& piece : answer.pieces()) pieces.push_back(piece.id());
  co_return pieces;
}

}  // namespace asterism
