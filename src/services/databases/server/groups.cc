#include "services/databases/server/groups.h"

#include "engine/cluster/heavy_groups.h"

namespace asterism::databases {

namespace {

/// A replica that moves builds a server from nothing.
const HeavyGroups instances_are_heavy("databases/", instances_max);

class DirectoryMachine final : public GroupMachine {
 public:
  DirectoryMachine(const Context& context, WaitQueue& changed) : GroupMachine(context), waiters_(changed) {}

  const Groups::DirectoryView& directory() const { return directory_; }

 private:
  static constexpr BytesView directory_key = "d";

  Result<Bytes> take(BytesView bytes) override {
    TRY(const DirectoryCommand command, parse_message<DirectoryCommand>(bytes));
    TRY(const Directory changed, apply_command(*directory_, command));
    Bytes record = changed.SerializeAsString();
    TRY_STATUS(map().write(directory_key, record));
    TRY_STATUS(load());
    return record;
  }

  /// The question is the epoch that the node has. The answer is empty if that is the latest.
  Result<std::optional<Bytes>> answer(BytesView question) const override {
    return question == std::to_string(directory_->epoch()) ? Bytes() : "+" + directory_->SerializeAsString();
  }

  Status load() override {
    TRY(const std::optional<Bytes> record, map().get(directory_key));
    Result<Directory> stored = parse_message<Directory>(record.value_or(""));
    if (!stored) return fail(ErrorCode::corrupt, "the directory's record is malformed");
    directory_ = std::make_shared<Directory>(std::move(*stored));
    waiters_.wake_all();
    return {};
  }

  WaitQueue& waiters_;
  Groups::DirectoryView directory_ = std::make_shared<Directory>();
};

}  // namespace

Groups::Groups(Member& member)
    : member_(member),
      set_(member, {.name = "databases", .folder = "databases", .groups = set_size, .rpc_method = method::group},
           [this](const GroupMachine::Context& context) -> std::shared_ptr<GroupMachine> {
             if (context.number < instances_max) return instances_[context.number].make_machine(context);
             return std::make_shared<DirectoryMachine>(context, directory_changed);
           }) {
  for (uint32_t number = 0; number < instances_max; ++number) instances_.emplace_back(member, set_, number);
  member.rpc.handle(method::known_directory, [this](const RpcRequest&) {
    const DirectoryView local = local_directory();
    const DirectoryView& newer = local && local->epoch() > fetched_->epoch() ? local : fetched_;
    return finished<Result<Bytes>>(newer->SerializeAsString());
  });
}

std::vector<NodeId> Groups::replicas_of(uint32_t number) const {
  const GroupInfo* info = member_.cluster.groups().find(set_.id(number));
  return info != nullptr ? info->replicas : std::vector<NodeId>();
}

bool Groups::lacks_directory() const {
  const std::vector<NodeId> replicas = replicas_of(directory_number);
  return !replicas.empty() && !is_majority_up(member_, replicas);
}

Task<Result<Groups::DirectoryView>> Groups::find_directory(Duration limit) {
  if (!lacks_directory()) co_return co_await fetch_directory(limit);
  std::set<NodeId> nodes;
  for (const uint32_t number : set_.existing())
    for (const NodeId node : replicas_of(number))
      if (member_.liveness.up(node)) nodes.insert(node);
  const auto answers = co_await member_.rpc.call_all({nodes.begin(), nodes.end()}, method::known_directory, {}, limit);
  for (const Result<Bytes>& answer : answers) {
    Result<Directory> known = parse_message<Directory>(answer.value_or(""));
    if (known && known->epoch() > fetched_->epoch()) fetched_ = std::make_shared<Directory>(std::move(*known));
  }
  co_return fetched_;
}

Task<Result<Groups::DirectoryView>> Groups::fetch_directory(Duration limit) {
  const DirectoryView known = fetched_;
  const Instant deadline = member_.ports.executor.now() + limit;
  CO_TRY(const std::optional<Bytes> answer,
         co_await set_.query(directory_number, std::to_string(known->epoch()), deadline));
  if (!answer || answer->empty()) co_return known;
  CO_TRY(Directory latest, parse_message<Directory>(BytesView(*answer).substr(1)));
  fetched_ = std::make_shared<Directory>(std::move(latest));
  co_return fetched_;
}

Groups::DirectoryView Groups::local_directory() const {
  const auto machine = std::static_pointer_cast<DirectoryMachine>(set_.machine(directory_number));
  return machine ? machine->directory() : nullptr;
}

Task<Result<Directory>> Groups::propose(DirectoryCommand command, Duration limit) {
  const Instant deadline = member_.ports.executor.now() + limit;
  CO_TRY(const Bytes outcome, co_await set_.propose(directory_number, command.SerializeAsString(), deadline));
  co_return parse_message<Directory>(outcome);
}

Task<Status> Groups::place(DirectoryView directory, std::string database, uint32_t number, Duration limit) {
  if (place_of(*directory, database) == number) co_return Status();
  DirectoryCommand command;
  command.mutable_place()->set_epoch(directory->epoch());
  Directory::Entry& entry = *command.mutable_place()->mutable_database();
  entry.set_name(database);
  entry.set_number(number);
  CO_TRY_STATUS(co_await propose(command, limit));
  co_return Status();
}

Task<Result<uint32_t>> Groups::find_free_number(DirectoryView directory, Duration limit, uint32_t least) {
  for (uint32_t number = least; number < instances_max; ++number) {
    if (!name_of_instance(*directory, number).empty()) continue;
    // After a rescue a group may have data that the directory does not know.
    CO_TRY(const Instance unlisted, co_await instances_[number].fetch(limit));
    if (!exists(unlisted)) co_return number;
  }
  co_return fail(ErrorCode::too_large, "a cluster has {} instances at most", instances_max);
}

}  // namespace asterism::databases
