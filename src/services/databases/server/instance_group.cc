#include "services/databases/server/instance_group.h"

#include "front/groups/group_machine.h"

namespace asterism::databases {

namespace {

class InstanceMachine final : public GroupMachine {
 public:
  InstanceMachine(const Context& context, WaitQueue& changed) : GroupMachine(context), waiters_(changed) {
    waiters_.wake_all();
  }
  ~InstanceMachine() override { waiters_.wake_all(); }

  using GroupMachine::map;
  const Instance& instance() const { return instance_; }

 private:
  static constexpr Duration collect_pause = 10ms;

  Result<Bytes> take(BytesView bytes) override {
    Command command;
    if (!command.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
      return fail(ErrorCode::invalid_argument, "a malformed command");
    const bool has_timer = instance_.has_garbage() && !command.has_collect();
    TRY(instance_, apply_command(map(), instance_, command));
    if (instance_.has_garbage() && !has_timer) {
      Command collect;
      collect.set_collect(true);
      TRY_STATUS(set_timer("collect", {now().us + collect_pause / 1us}, collect.SerializeAsString()));
    }
    waiters_.wake_all();
    return instance_.SerializeAsString();
  }

  Result<std::optional<Bytes>> answer(BytesView) const override { return instance_.SerializeAsString(); }

  Status load() override {
    TRY(instance_, read_instance(map()));
    waiters_.wake_all();
    return {};
  }

  WaitQueue& waiters_;
  Instance instance_;
};

Result<Instance> parse_instance(const Bytes& bytes) {
  Instance instance;
  if (!instance.ParseFromString(bytes)) return fail(ErrorCode::corrupt, "the group's answer is malformed");
  return instance;
}

}  // namespace

InstanceGroup::InstanceGroup(Member& member)
    : member_(member),
      groups_(member,
              {.name = "databases",
               .folder = "databases",
               .groups = instances_max,
               .rpc_method = method::group,
               .level = databases_feature_level},
              [this](const GroupMachine::Context& context) {
                return std::make_shared<InstanceMachine>(context, changed);
              }) {}

std::vector<NodeId> InstanceGroup::replicas() const {
  const GroupInfo* info = member_.cluster.groups().find(id());
  return info != nullptr ? info->replicas : std::vector<NodeId>();
}

Task<Result<Instance>> InstanceGroup::propose(uint64_t epoch, Command command, Duration limit) {
  command.set_epoch(epoch);
  const Instant deadline = member_.ports.executor.now() + limit;
  CO_TRY(const Bytes outcome, co_await groups_.propose(number, command.SerializeAsString(), deadline));
  co_return parse_instance(outcome);
}

Task<Result<Instance>> InstanceGroup::fetch(Duration limit) {
  CO_TRY(const std::optional<Bytes> answer, co_await groups_.query(number, {}, member_.ports.executor.now() + limit));
  co_return parse_instance(answer.value_or(""));
}

const Instance& InstanceGroup::known() const {
  const auto machine = std::static_pointer_cast<InstanceMachine>(groups_.machine(number));
  return machine ? machine->instance() : Instance::default_instance();
}

const OrderedMap& InstanceGroup::map() const {
  const auto machine = std::static_pointer_cast<InstanceMachine>(groups_.machine(number));
  if (!machine) return no_map_;
  return machine->map();
}

}  // namespace asterism::databases
