#include "filesystem/names_client.h"
#include "filesystem/piece_store.h"

namespace asterism {

namespace {

Result<files::proto::Answer> decode_answer(const Result<Bytes>& bytes) {
  if (!bytes) return fail(bytes.error());
  files::proto::Answer answer;
  if (!answer.ParseFromString(*bytes)) return fail(ErrorCode::corrupt, "a malformed answer about names");
  return answer;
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
          }) {}

const NamesMachine* NamesClient::led() const {
  return group_.is_leader() ? group_.machine<NamesMachine>().get() : nullptr;
}

template <class Message>
Bytes NamesClient::encode(const FileUser& user, Message message) const {
  auto& caller = *message.mutable_caller();
  caller.set_user(user.name);
  for (const std::string& group : user.groups) caller.add_groups(group);
  caller.set_administrator(user.administrator);
  caller.set_now_us(context_.clock.wall_now().us);
  if (context_.member.cluster.level() >= links_feature_level) caller.set_format(Names::steps_format);
  return message.SerializeAsString();
}

Task<Status> NamesClient::create(Instant deadline) {
  if (exists()) co_return Status();
  // The first steps use the newest format if the cluster is about to allow it.
  (void)co_await context_.member.wait_for_level(links_feature_level, deadline);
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
    (void)co_await group_.propose(encode(administrator, std::move(step)), deadline);
  }
}

Task<Result<NamesClient::Answer>> NamesClient::take(FileUser user, Step step) {
  const Instant deadline = context_.executor.now() + patience;
  CO_TRY_STATUS(co_await create(deadline));
  raft::CommandId id{context_.random.next(), context_.random.next()};
  if (user.request != 0) id = {user.request, static_cast<uint64_t>(step.step_case())};
  const Bytes command = encode(user, std::move(step));
  auto answer = decode_answer(co_await group_.propose(command, deadline, id));
  for (uint32_t i = 0; answer && answer->counting(); ++i) {
    if (i == countings_max) co_return fail(ErrorCode::overloaded, "there is too much to be counted for a quota");
    id.low += uint64_t{1} << 32;  // the same ones when a client asks again elsewhere
    answer = decode_answer(co_await group_.propose(command, context_.executor.now() + patience, id));
  }
  co_return answer;
}

Task<Result<NamesClient::Answer>> NamesClient::ask(FileUser user, Question question) {
  const Instant deadline = context_.executor.now() + patience;
  CO_TRY_STATUS(co_await create(deadline));
  co_return decode_answer(co_await group_.query(encode(user, std::move(question)), deadline));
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
