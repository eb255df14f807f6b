#include "services/files/flat/groups.h"

#include "services/files/flat/listing.h"

namespace asterism::flat {

namespace {

template <class Message>
Result<Message> parse_message(BytesView bytes) {
  Message message;
  if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    return fail(ErrorCode::invalid_argument, "a malformed message about flat buckets");
  return message;
}

class ObjectsMachine final : public GroupMachine {
 public:
  ObjectsMachine(const Context& context, std::function<void()> on_events)
      : GroupMachine(context), on_events_(std::move(on_events)) {}

  bool followers_may_lag() const override { return true; }
  const Objects& objects() const { return objects_; }

 private:
  Result<Bytes> take(BytesView command) override {
    TRY(const auto step, parse_message<files::proto::Step>(command));
    TRY(const Answer outcome, objects_.take(step, now()));
    if (!step.object().events().empty()) on_events_();
    return outcome.SerializeAsString();
  }

  Result<std::optional<Bytes>> answer(BytesView asked) const override {
    TRY(const auto question, parse_message<files::proto::Question>(asked));
    TRY(const Answer found, objects_.answer(question));
    return found.SerializeAsString();
  }

  const std::function<void()> on_events_;
  Objects objects_{map()};
};

}  // namespace

Groups::Groups(ClusterFiles& files)
    : files_(files),
      set_(files.context().member,
           {.name = groups_name, .folder = files_folder, .groups = count, .rpc_method = rpc_method::flat_groups},
           [this](const GroupMachine::Context& context) {
             return std::make_shared<ObjectsMachine>(context, [this] {
               has_new_events_ = true;
               new_events_.wake_all();
             });
           }) {
  files.piece_owners().add(*this);
}

uint32_t Groups::owner_of(uint64_t bucket, BytesView key) const {
  return 1 + set_.group_of(names::key_of('C', bucket, key));
}

const Objects* Groups::led(uint32_t owner) const {
  if (!set_.is_leader(owner - 1)) return nullptr;
  return &static_cast<const ObjectsMachine&>(*set_.machine(owner - 1)).objects();
}

const PieceRecords* Groups::led_records(uint32_t owner) const {
  const Objects* objects = led(owner);
  return objects != nullptr ? &objects->piece_records() : nullptr;
}

const PieceRecords* Groups::local_records(uint32_t owner) const {
  const std::shared_ptr<GroupMachine> machine = set_.machine(owner - 1);
  return machine ? &static_cast<const ObjectsMachine&>(*machine).objects().piece_records() : nullptr;
}

Task<Result<Answer>> Groups::take(uint32_t owner, Step step) {
  for (const auto& piece : step.object().pieces()) ASSERT(owner_of_piece(piece.id()) == owner);
  Bytes command = step.SerializeAsString();
  if (NamesClient::stores_small_content(step))
    CO_TRY_STATUS(co_await files_.names().take_room(group_of_owner(owner), command.size()));
  step.clear_step();  // it may have a small object's bytes
  CO_TRY(const Bytes outcome, co_await set_.propose(owner - 1, std::move(command), deadline()));
  co_return parse_message<Answer>(outcome);
}

Task<Result<Answer>> Groups::ask(uint32_t owner, Question question) {
  // A caller that asks in a loop must not hold the event loop.
  if (set_.is_leader(owner - 1)) co_await yield_now();
  CO_TRY(const std::optional<Bytes> answer, co_await set_.query(owner - 1, question.SerializeAsString(), deadline()));
  co_return parse_message<Answer>(answer ? BytesView(*answer) : BytesView());
}

Task<Result<std::vector<Answer>>> Groups::call_all(std::function<Task<Result<Answer>>(uint32_t)> call) {
  std::vector<Answer> answers(count);
  Status status;
  const auto call_one = [&](uint32_t owner) -> Task<void> {
    Result<Answer> answer = co_await call(owner);
    if (answer) answers[owner - 1] = std::move(*answer);
    if (!answer) status = fail(answer.error());
  };
  TaskGroup calls(files_.context().executor);
  for (uint32_t owner = 1; owner <= count; ++owner) calls.spawn(call_one(owner));
  co_await calls.join();
  CO_TRY_STATUS(status);
  co_return answers;
}

Task<Result<std::vector<Answer>>> Groups::take_in_all(Step step) {
  return call_all([this, step = std::move(step)](uint32_t owner) { return take(owner, step); });
}

Task<Result<std::vector<Answer>>> Groups::ask_all(Question question) {
  return call_all([this, question = std::move(question)](uint32_t owner) { return ask(owner, question); });
}

Task<Result<Answer>> Groups::list(ObjectQuestion query) {
  Question question;
  *question.mutable_object() = query;
  if (query.has_uploads()) {
    CO_TRY(std::vector<Answer> answers, co_await ask_all(std::move(question)));
    co_return merge_uploads(std::move(answers), query.uploads().max());
  }
  PageMerger merger(query.list(), count);
  while (!merger.is_done()) {
    *question.mutable_object()->mutable_list() = merger.question();
    CO_TRY(std::vector<Answer> answers, co_await ask_all(question));
    merger.add_round(std::move(answers));
  }
  co_return merger.finish();
}

Task<Status> Groups::await_events() {
  while (!std::exchange(has_new_events_, false)) co_await new_events_.wait();
  co_return Status();
}

Task<std::vector<std::string>> Groups::verify(Instant until) {
  if (set_.existing().empty()) return finished(std::vector<std::string>());
  return set_.verify(until);
}

}  // namespace asterism::flat
