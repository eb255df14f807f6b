#include "services/log/registry/registry.h"

#include "engine/base/retry.h"
#include "engine/runtime/compute.h"
#include "front/service/neighbours.h"
#include "services/log/partitions/partitioned_log.h"
#include "services/log/registry/api.h"
#include "services/log/registry/draft.h"

namespace asterism::log::registry {

namespace {

constexpr Duration question_limit = 15s;
constexpr const char* backup_item = "(schemas)";

class RegistryMachine final : public group::StoredMachine {
 public:
  using StoredMachine::StoredMachine;

 private:
  Result<Bytes> take(const group::Entry&, BytesView command) override {
    TRY_STATUS(apply_command(command, map_));
    return Bytes();
  }
};

SchemaAccess::Schema schema_in(const proto::Answer& answer) {
  return {.id = answer.id(),
          .format = static_cast<SchemaAccess::Format>(answer.format()),
          .texts = {answer.texts().begin(), answer.texts().end()},
          .names = {answer.names().begin(), answer.names().end()}};
}

proto::Question question_of_writer(std::string user, std::string subject, SchemaAccess::Format format,
                                   std::string text) {
  static_assert(static_cast<int>(SchemaAccess::Format::json) == proto::Schema::JSON &&
                static_cast<int>(SchemaAccess::Format::protobuf) == proto::Schema::PROTOBUF);
  proto::Question question;
  question.set_user(std::move(user));
  question.mutable_latest()->set_subject(std::move(subject));
  proto::Schema& schema = *question.mutable_latest()->mutable_first();
  schema.set_format(static_cast<proto::Schema::Format>(format));
  schema.set_text(std::move(text));
  return question;
}

}  // namespace

Registry::Registry(ServiceContext& context)
    : context_(context),
      group_(
          context.member, {.section = "schemas", .scope = "schemas/registry", .folder = partitions_folder},
          [](StateStore& store, ShardId group) { return std::make_shared<RegistryMachine>(store, group); },
          [this](Bytes question) { return answer_as_leader(std::move(question)); }) {
  context.neighbours.schemas = this;
}

Task<Result<proto::Answer>> Registry::compute_answer(const proto::Question& question) {
  const Semaphore::Permit thread = co_await threads_.acquire();
  CO_TRY(const std::shared_ptr<FrozenMap> map, co_await group_.freeze());
  const bool is_limited = context_.logins != nullptr && !question.user().empty();
  auto work = [question, map, rights = is_limited ? context_.access.rights(question.user()) : nullptr] {
    return Result<proto::Answer>(answer_question(question, *map, rights.get()));
  };
  CO_TRY(proto::Answer answer, co_await run_computation(context_.compute, 200us, std::move(work)));
  CO_TRY_STATUS(map->status());
  co_return answer;
}

Task<Result<Bytes>> Registry::answer_as_leader(Bytes bytes) {
  proto::Question question;
  if (!question.ParseFromString(bytes))
    co_return fail(ErrorCode::corrupt, "a malformed question to the schema registry");
  CO_TRY(proto::Answer answer, co_await compute_answer(question));
  if (answer.error_code() == static_cast<int32_t>(Code::forbidden)) {
    // The asking node may know of a later grant.
    CO_TRY_STATUS(co_await context_.member.metadata.barrier(context_.executor.now() + question_limit));
    CO_TRY(answer, co_await compute_answer(question));
  }
  co_return answer.SerializeAsString();
}

// This node proposes the change, and not the leader: a question is repeated when the leader dies, and a repeated
// deletion of the latest version would delete two.
Task<Result<proto::Answer>> Registry::ask(proto::Question question) {
  const Instant deadline = context_.executor.now() + question_limit;
  const Bytes asked = question.SerializeAsString();
  Semaphore::Permit turn;
  for (Backoff pauses(1ms, 50ms);;) {
    CO_TRY(const Bytes answered, co_await group_.query(asked, deadline));
    proto::Answer answer;
    if (!answer.ParseFromString(answered))
      co_return fail(ErrorCode::corrupt, "a malformed answer of the schema registry");
    if (answer.command().changes().empty()) co_return answer;
    const Result<Bytes> applied = co_await group_.propose(answer.command().SerializeAsString(), deadline);
    if (applied && !answer.is_partial()) co_return answer;
    if (applied) continue;
    if (applied.error().code != ErrorCode::wrong_epoch) co_return fail(applied.error());
    if (turn)
      co_await sleep_for(Duration(context_.random.between(0, pauses.next().count())));
    else
      turn = co_await change_turn_.acquire();
  }
}

Task<Result<proto::Answer>> Registry::ask_for_neighbour(proto::Question question) {
  CO_TRY(proto::Answer answer, co_await ask(std::move(question)));
  if (answer.error_code() == 0) co_return answer;
  const auto code = static_cast<Code>(answer.error_code());
  const ErrorCode nearest = code == Code::forbidden     ? ErrorCode::unauthorized
                            : code >= Code::store_error ? ErrorCode::unavailable
                                                        : ErrorCode::invalid_argument;
  co_return fail(nearest, "{}", answer.text());
}

Task<Result<std::optional<SchemaAccess::Schema>>> Registry::find(std::string user, int32_t id) {
  proto::Question question;
  question.set_user(std::move(user));
  question.set_find(id);
  CO_TRY(const proto::Answer answer, co_await ask_for_neighbour(std::move(question)));
  if (answer.id() == 0) co_return std::nullopt;
  co_return schema_in(answer);
}

Task<Result<SchemaAccess::Schema>> Registry::latest(std::string user, std::string subject, Format format,
                                                    std::string first) {
  proto::Question question = question_of_writer(std::move(user), std::move(subject), format, std::move(first));
  CO_TRY(const proto::Answer answer, co_await ask_for_neighbour(std::move(question)));
  co_return schema_in(answer);
}

Task<Result<SchemaAccess::Schema>> Registry::add(std::string user, std::string subject, Format format,
                                                 std::string text) {
  proto::Question question = question_of_writer(std::move(user), std::move(subject), format, std::move(text));
  question.mutable_latest()->set_registers(true);
  CO_TRY(const proto::Answer answer, co_await ask_for_neighbour(std::move(question)));
  co_return schema_in(answer);
}

Task<void> Registry::plan_backup(Instant deadline, BackupPlan& plan) {
  return plan_at_leader(context_.member, group_.id(), backup_part, "the schema registry", deadline, plan);
}

Task<Status> Registry::save(BackupWriter& out) {
  CO_TRY(const std::unique_ptr<FrozenMap> map, co_await group_.freeze());
  CO_TRY_STATUS(co_await out.add(backup_item, ""));
  co_return co_await save_pairs(*map, "a", Bytes(revision_key), out);
}

Task<Status> Registry::check_restore(BackupReader& heads) {
  CO_TRY(const std::optional<BackupRecord> head, co_await heads.next_head());
  if (!head || !group_.id()) co_return Status();
  proto::Question question;
  question.mutable_call()->set_method("GET");
  question.mutable_call()->add_path("subjects");
  CO_TRY(const proto::Answer answer, co_await ask_for_neighbour(std::move(question)));
  if (answer.text() != "[]") co_return exists_already("subjects in its schema registry");
  co_return Status();
}

Task<Status> Registry::restore(BackupReader& in) {
  CO_TRY(const std::optional<BackupRecord> head, co_await in.next_head());
  while (head) {
    CO_TRY(auto pairs, co_await read_pairs(in));
    if (pairs.empty()) break;
    proto::Question question;
    for (auto& [key, value] : pairs) {
      proto::Pair& pair = *question.mutable_restore()->add_changes();
      pair.set_key(std::move(key));
      pair.set_value(std::move(value));
    }
    CO_TRY_STATUS(co_await ask_for_neighbour(std::move(question)));
  }
  co_return Status();
}

}  // namespace asterism::log::registry
