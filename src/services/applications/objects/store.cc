#include "services/applications/objects/store.h"

#include <deque>

#include "engine/group/key_sampler.h"
#include "services/applications/defects.h"
#include "services/applications/settings.h"

namespace asterism::applications::objects {

namespace {

constexpr uint32_t listed_of_group = 100, visited_at_once = 1000;
constexpr Duration step_limit = 30s;
constexpr uint64_t writes_sampled_one_in = 4;

proto::Question question_about(uint64_t application, proto::Question::Kind kind, Bytes from = {}, uint32_t most = 0) {
  proto::Question question;
  question.set_kind(kind);
  question.set_application(application);
  question.set_from(std::move(from));
  question.set_most(most);
  return question;
}

}  // namespace

class Store::Machine final : public GroupMachine {
 public:
  Machine(const Context& context, Store& store)
      : GroupMachine(context),
        table(map(), context.defects, [&store] { store.timer_news_.wake_all(); }),
        store_(store),
        defects_(context.defects) {}

  bool followers_may_lag() const override { return true; }
  group::Activity activity() const override { return busy_objects_.activity(store_.member_.ports.clock.now()); }

  Table table;

 private:
  Result<Bytes> take(BytesView bytes) override {
    TRY(proto::Command command, parsed<proto::Command>(bytes));
    TRY_STATUS(take_parsed(command));
    return table.head().SerializeAsString();
  }

  Status take_parsed(proto::Command& command) {
    switch (command.kind_case()) {
      case proto::Command::kClaim:
        return table.claim(command.claim());
      case proto::Command::kWrite:
        if (busy_objects_.takes_next())
          busy_objects_.add(command.name() + "/" + command.write().change().key(), store_.member_.ports.clock.now());
        return table.write(command.application(), command.name(), command.write());
      case proto::Command::kRestore:
        for (const proto::Object& object : command.restore().objects())
          if (owns(table.head(), object.key())) TRY_STATUS(table.change(command.application(), command.name(), object));
        return {};
      case proto::Command::kDrop: {
        TRY(auto next, table.drop(command.application(), command.drop()));
        if (!next) return {};
        command.set_drop(std::move(*next));
        return set_timer(std::to_string(command.application()), now(), command.SerializeAsString());
      }
      case proto::Command::kRelease:
        return table.release(command.release());
      case proto::Command::kSweep: {
        TRY(auto next, table.sweep(command.sweep()));
        return next ? sweep_later(std::move(*next)) : Status();
      }
      case proto::Command::KIND_NOT_SET:
        break;
    }
    return fail(ErrorCode::unsupported, "an unknown command about objects");
  }

  Result<std::optional<Bytes>> answer(BytesView bytes) const override {
    TRY(const proto::Question question, parsed<proto::Question>(bytes));
    TRY(const proto::Answer answer, table.answer(question));
    return answer.SerializeAsString();
  }

  Status load() override { return table.load(); }

  std::string_view split_obstacle() const override {
    if (table.head().holder() == 0 || defects_.has(asterism::defect::split_running_objects)) return {};
    if (store_.on_split_waits) store_.on_split_waits(number());
    return "its objects have not stopped";
  }

  Status keep_own_half(bool) override {
    TRY_STATUS(sweep_later({}));
    return table.keep_share(store_.groups_.splits().modulus(depth()), number());
  }

  Status sweep_later(Bytes from) {
    proto::Command command;
    command.set_sweep(std::move(from));
    return set_timer("sweep", now(), command.SerializeAsString());
  }

  Store& store_;
  const Defects& defects_;
  group::KeySampler busy_objects_{writes_sampled_one_in};
};

Store::Store(Member& member, uint32_t groups_least)
    : member_(member),
      groups_(member,
              {.name = "objects",
               .folder = "applications",
               .groups = root_groups,
               .rpc_method = method::object_groups,
               .splitting = root_groups,
               .groups_least = groups_least,
               .on_growth = [this] { timer_news_.wake_all(); }},
              [this](const GroupMachine::Context& context) { return std::make_shared<Machine>(context, *this); }) {}

NodeId Store::leader(uint32_t group) const {
  const GroupInfo* info = member_.cluster.groups().find(groups_.id(group));
  if (info == nullptr) return {};
  for (const NodeId node : {member_.local_groups.leader(info->id), info->leader})
    if (node && member_.liveness.up(node)) return node;
  return {};
}

Table* Store::replica(uint32_t group) const {
  auto* machine = static_cast<Machine*>(groups_.machine(group).get());
  return machine != nullptr ? &machine->table : nullptr;
}

Task<Result<proto::Head>> Store::propose(uint32_t group, proto::Command command, Instant deadline) {
  CO_TRY(const Bytes outcome, co_await groups_.propose(group, command.SerializeAsString(), deadline));
  co_return parsed<proto::Head>(outcome);
}

Task<Result<proto::Answer>> Store::ask(uint32_t group, proto::Question question, Instant deadline) {
  co_return co_await ask_at(group, question, deadline);
}

Task<Result<proto::Answer>> Store::ask_at(GroupSet::Target target, const proto::Question& question, Instant deadline) {
  CO_TRY(const auto answer, co_await groups_.query(target, question.SerializeAsString(), deadline));
  co_return parsed<proto::Answer>(answer.value_or(""));
}

/// Where a group splits meanwhile, its children go on from the key that it had reached. So no object comes twice.
Task<Status> Store::ask_all(proto::Question question, TakeAnswer take, Instant deadline) {
  const auto step_deadline = [&] { return std::min(deadline, member_.ports.executor.now() + step_limit); };
  // Another node may have created a group a moment ago.
  CO_TRY_STATUS(co_await member_.metadata.barrier(step_deadline()));
  struct Share {
    uint32_t group, known_count;
    Bytes from;
  };
  std::deque<Share> shares;
  for (uint32_t group = 0; group < count(); ++group)
    if (exists(group)) shares.push_back({group, count(), question.from()});
  while (!shares.empty()) {
    Share& share = shares.front();
    question.set_from(share.from);
    const auto answer =
        co_await ask_at(GroupSet::Target::unsplit(share.group, share.known_count), question, step_deadline());
    if (!answer && answer.error().code == ErrorCode::wrong_epoch && count() > share.known_count) {
      for (uint32_t added = share.known_count; added < count(); ++added)
        if (groups_.splits().owner_of(added, share.known_count) == share.group)
          shares.push_back({added, count(), share.from});
      share.known_count = count();
      continue;
    }
    if (!answer) co_return fail(answer.error());
    CO_TRY(const bool wants_more, co_await take(*answer));
    if (wants_more && answer->more())
      share.from = answer->objects().rbegin()->key() + '\0';
    else
      shares.pop_front();
  }
  co_return Status();
}

Task<Result<proto::Usage>> Store::usage(uint64_t application, Instant deadline) {
  proto::Usage sum;
  const auto add = [&](const proto::Answer& answer) -> Task<Result<bool>> {
    sum.set_objects(sum.objects() + answer.usage().objects());
    sum.set_keys(sum.keys() + answer.usage().keys());
    sum.set_timers(sum.timers() + answer.usage().timers());
    sum.set_bytes(sum.bytes() + answer.usage().bytes());
    co_return false;
  };
  CO_TRY_STATUS(co_await ask_all(question_about(application, proto::Question::USAGE), add, deadline));
  co_return sum;
}

Task<Result<Store::Page>> Store::list(uint64_t application, Bytes from, Instant deadline) {
  Page page;
  std::optional<Bytes> complete_to;  // behind this key a group has objects that it has not told
  const auto add = [&](const proto::Answer& answer) -> Task<Result<bool>> {
    for (const proto::Object& object : answer.objects()) page.keys.push_back(object.key());
    if (answer.more() && (!complete_to || page.keys.back() < *complete_to)) complete_to = page.keys.back();
    co_return false;
  };
  const proto::Question question = question_about(application, proto::Question::OBJECTS, from, listed_of_group);
  CO_TRY_STATUS(co_await ask_all(question, add, deadline));
  std::ranges::sort(page.keys);
  if (complete_to) page.keys.erase(std::ranges::upper_bound(page.keys, *complete_to), page.keys.end());
  page.more = complete_to.has_value();
  co_return page;
}

Task<Result<proto::Object>> Store::content(uint64_t application, Bytes key, Instant deadline) {
  const proto::Question question = question_about(application, proto::Question::CONTENTS, key, 1);
  const auto target = GroupSet::Target::following(group_of(key), place_of(key));
  CO_TRY(const auto answer, co_await ask_at(target, question, deadline));
  co_return !answer.objects().empty() && answer.objects(0).key() == key ? answer.objects(0) : proto::Object();
}

Task<Status> Store::visit(uint64_t application, std::function<Task<Status>(const proto::Object&)> visitor) {
  const auto pass_on = [&](const proto::Answer& answer) -> Task<Result<bool>> {
    for (const proto::Object& object : answer.objects()) CO_TRY_STATUS(co_await visitor(object));
    co_return true;
  };
  const proto::Question question = question_about(application, proto::Question::CONTENTS, {}, visited_at_once);
  co_return co_await ask_all(question, pass_on, Instant::never());
}

Task<Status> Store::restore(uint64_t application, std::string name, std::vector<proto::Object> objects,
                            Instant deadline) {
  const uint32_t known_count = count();
  std::map<uint32_t, proto::Command> commands;
  for (proto::Object& object : objects) {
    proto::Command& command = commands[group_of(object.key())];
    *command.mutable_restore()->add_objects() = std::move(object);
  }
  for (auto& [group, command] : commands) {
    command.set_application(application);
    command.set_name(name);
    const auto target = GroupSet::Target::with_children(group, known_count);
    CO_TRY_STATUS(co_await groups_.propose(target, command.SerializeAsString(), deadline));
  }
  co_return Status();
}

Task<Status> Store::drop(uint64_t application, Instant deadline) {
  // Another node may have created a group a moment ago.
  CO_TRY_STATUS(co_await member_.metadata.barrier(deadline));
  proto::Command command;
  command.set_application(application);
  command.set_drop("");
  const uint32_t known_count = count();
  for (uint32_t group = 0; group < known_count; ++group) {
    const auto target = GroupSet::Target::with_children(group, known_count);
    if (exists(group)) CO_TRY_STATUS(co_await groups_.propose(target, command.SerializeAsString(), deadline));
  }
  co_return Status();
}

}  // namespace asterism::applications::objects
