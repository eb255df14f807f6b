#include "services/content/store/store.h"

namespace asterism::content {

namespace {

class ContentMachine final : public group::StoredMachine {
 public:
  ContentMachine(StateStore& store, ShardId group, const Defects& defects)
      : StoredMachine(store, group), defects_(defects) {}

  bool gives_way() const override { return true; }
  /// Outside an entry, only after LocalGroups::between_entries().
  ContentState state() { return {map_, defects_}; }

 protected:
  Result<Bytes> take(const group::Entry&, BytesView bytes) override {
    proto::Command command;
    TRY_STATUS(parse_into(bytes, command));
    TRY(const proto::Outcome outcome, state().take(command));
    return outcome.SerializeAsString();
  }

 private:
  const Defects& defects_;
};

Task<Result<Bytes>> answer_with(Member& member, const ServiceGroup& group, Bytes bytes) {
  const auto machine = group.machine<ContentMachine>();
  co_await member.local_groups.between_entries(group.id());
  if (group.machine<ContentMachine>() != machine) co_return fail(ErrorCode::not_leader, "its replica has ended");
  proto::Question question;
  CO_TRY_STATUS(parse_into(bytes, question));
  CO_TRY(const proto::Answer answer, machine->state().answer(question));
  co_return answer.SerializeAsString();
}

}  // namespace

Store::Store(ServiceContext& context)
    : context_(context),
      group_(
          context.member, {.section = "content", .scope = content_scope, .folder = content_folder},
          [&context](StateStore& store, ShardId id) {
            return std::make_shared<ContentMachine>(store, id, context.defects);
          },
          [this](Bytes question) { return answer_with(context_.member, group_, std::move(question)); }),
      tasks_(context.executor) {}

std::string Store::pack_path(uint64_t pack) {
  return fmt::format("{}/content/{:016x}", FileAccess::services_path, pack);
}

Task<Result<std::map<uint64_t, uint64_t>>> Store::pack_sizes() {
  std::map<uint64_t, uint64_t> sizes;
  const std::string folder = fmt::format("{}/content", FileAccess::services_path);
  for (std::optional<std::string> after = ""; after;) {
    const Result<FileAccess::Page> page = co_await files().list("", folder, *after);
    if (!page && page.error().code == ErrorCode::not_found) break;  // there has never been a pack
    CO_TRY_STATUS(page);
    for (const auto& [name, info] : page->entries)
      if (Bytes id; from_hex(name, id)) sizes[ByteReader(id).u64_be()] = info.bytes;
    after = page->next;
  }
  co_return sizes;
}

Task<Result<uint64_t>> Store::stored_bytes(proto::Totals totals) {
  constexpr int rests_per_listing = 20;
  const Instant began = context_.executor.now();
  if (totals.tick() != listed_packs_.tick && began >= listed_packs_.fresh_until) {
    CO_TRY(const auto sizes, co_await pack_sizes());
    const Instant now = context_.executor.now();
    listed_packs_ = {.bytes = 0, .tick = totals.tick(), .fresh_until = now + rests_per_listing * (now - began)};
    for (const auto& [pack, bytes] : sizes) listed_packs_.bytes += bytes;
  }
  co_return std::max(listed_packs_.bytes, totals.bytes());
}

Task<Result<proto::Outcome>> Store::propose(proto::Command command) {
  command.set_now_us(context_.clock.wall_now().us);
  CO_TRY(const Bytes bytes, co_await group_.propose(command.SerializeAsString(), context_.executor.now() + patience));
  proto::Outcome outcome;
  CO_TRY_STATUS(parse_into(bytes, outcome));
  co_return outcome;
}

Task<Result<proto::Answer>> Store::ask(proto::Question question) {
  const Instant deadline = context_.executor.now() + patience;
  // Another node may have created the group a moment ago.
  if (!group_.id()) CO_TRY_STATUS(co_await context_.member.metadata.barrier(deadline));
  if (!group_.id()) {
    InMemoryMap empty;
    co_return ContentState(empty, context_.defects).answer(question);
  }
  CO_TRY(const Bytes bytes, co_await group_.query(question.SerializeAsString(), deadline));
  proto::Answer answer;
  CO_TRY_STATUS(parse_into(bytes, answer));
  co_return answer;
}

Task<Result<bool>> Store::read(Bytes key, google::protobuf::MessageLite& record) {
  CO_TRY(const std::optional<Bytes> value, co_await get(std::move(key)));
  if (value) CO_TRY_STATUS(parse_into(*value, record));
  co_return value.has_value();
}

Task<Result<std::optional<Bytes>>> Store::get(Bytes key) {
  proto::Question question;
  question.mutable_range()->set_to(key + '\0');
  question.mutable_range()->set_from(std::move(key));
  question.mutable_range()->set_max(1);
  CO_TRY(const proto::Answer answer, co_await ask(std::move(question)));
  if (answer.pairs().empty()) co_return std::nullopt;
  co_return answer.pairs(0).value();
}

Task<Result<Pairs>> Store::list(KeyKind kind, Bytes from, uint32_t max) {
  proto::Question question;
  question.mutable_range()->set_from(key_of(kind, from));
  question.mutable_range()->set_to(after_prefix(key_of(kind)));
  question.mutable_range()->set_max(max);
  CO_TRY(const proto::Answer answer, co_await ask(std::move(question)));
  Pairs pairs;
  for (const proto::Answer::Pair& pair : answer.pairs()) pairs.emplace_back(pair.key().substr(1), pair.value());
  co_return pairs;
}

Task<Result<std::vector<proto::Located>>> Store::locate(std::vector<Bytes> hashes, bool with_data) {
  proto::Question question;
  question.mutable_locate()->set_with_data(with_data);
  for (Bytes& hash : hashes) question.mutable_locate()->add_hashes(std::move(hash));
  CO_TRY(proto::Answer answer, co_await ask(std::move(question)));
  auto& located = *answer.mutable_located();
  co_return std::vector<proto::Located>(std::make_move_iterator(located.begin()),
                                        std::make_move_iterator(located.end()));
}

bool Store::has_garbage(WallTime touched_before) const {
  if (!group_.is_leader()) return false;
  const int64_t now_us = context_.clock.wall_now().us;
  return group_.machine<ContentMachine>()->state().has_garbage(now_us, touched_before.us).value_or(false);
}

void Store::keep_session(uint64_t session) {
  sessions_.insert(session);
  if (!std::exchange(is_renewing_, true)) run(renew_sessions());
}

Task<void> Store::renew_sessions() {
  while (true) {
    co_await sleep_for(ContentState::session_lease / 4);
    if (sessions_.empty()) break;
    proto::Command command;
    for (const uint64_t session : sessions_) command.mutable_renew_sessions()->add_ids(session);
    (void)co_await propose(std::move(command));  // the writer of an expired session gets the error
  }
  is_renewing_ = false;
}

void Store::close_session(uint64_t session) {
  forget_session(session);
  proto::Command command;
  command.mutable_write()->set_session(session);
  command.mutable_write()->set_closes(true);
  run([](Store& store, proto::Command closing) -> Task<void> {
    (void)co_await store.propose(std::move(closing));  // otherwise it expires
  }(*this, std::move(command)));
}

void Store::run(Task<void> task) {
  if (!has_stopped_) tasks_.spawn(std::move(task));
}

void Store::stop() {
  has_stopped_ = true;
  tasks_.cancel();
}

}  // namespace asterism::content
