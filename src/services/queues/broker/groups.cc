#include "services/queues/broker/groups.h"

#include "engine/base/proto_fields.h"
#include "engine/base/work.h"
#include "engine/cluster/verdict_watch.h"
#include "engine/group/key_sampler.h"
#include "engine/runtime/in_parallel.h"
#include "services/queues/limits.h"
#include "services/queues/routing/topology.h"
#include "services/queues/settings.h"

namespace asterism::queues {

constexpr Duration parking_poll = 100ms;
constexpr uint64_t commands_sampled_one_in = 4;

class QueueGroups::Machine final : public GroupMachine, Queues::Effects {
 public:
  Machine(const Context& context, QueueGroups& groups)
      : GroupMachine(context), queues(map(), *this, context.defects), groups_(groups) {}

  bool gives_way() const override { return true; }
  bool followers_may_lag() const override { return true; }
  group::Activity activity() const override { return busy_queues_.activity(groups_.member_.ports.clock.now()); }

  Queues queues;

 private:
  Result<Bytes> take(BytesView bytes) override {
    TRY(const auto command, parsed<proto::Command>(bytes));
    spend_work(work_of_copy(bytes.size()));
    if (depth() > 0 && command.has_queue())
      if (const std::optional<uint32_t> child = child_with(groups_.place_of(key::name(command.queue())))) {
        TRY_STATUS(hand_over(*child, bytes));
        return Bytes();
      }
    if (command.has_queue() && busy_queues_.takes_next())
      busy_queues_.add(command.queue().name(), groups_.member_.ports.clock.now());
    TRY(const proto::Outcome outcome, queues.take(command));
    return serialized(outcome);
  }
  Result<std::optional<Bytes>> answer(BytesView bytes) const override {
    TRY(const auto question, parsed<proto::Question>(bytes));
    TRY(const auto found, queues.answer(question));
    if (!found) return std::nullopt;
    return serialized(*found);
  }
  Status load() override {
    call_caretaker();
    return queues.load();
  }
  std::string_view split_obstacle() const override { return queues.split_obstacle().value_or("a read has failed"); }
  /// The origin of deliveries is twice the index of the child that the latest split has added, plus 1 in that child.
  Status keep_own_half(bool is_child) override {
    const group_set::Splits& splits = groups_.splits();
    const uint32_t index = *splits.index_of(number());
    const uint64_t origin =
        depth() == splits.first_depth_of(index) ? 2 * index + 1 : 2 * splits.child_of(index, depth() - 1);
    return queues.keep_own_half(is_child, origin << delivery_bits);
  }

  bool owns(BytesView name) const override { return groups_.owns(number(), depth(), name); }
  bool awaits_split() const override { return is_settling(now()); }
  WallTime time() const override { return now(); }
  FeatureLevel level() const override { return GroupMachine::level(); }
  void wake(BytesView subject) override { notify(subject); }
  Status run_at(BytesView name, WallTime at, const proto::Command& command) override {
    return set_timer(name, at, command.SerializeAsString());
  }
  Status run_never(BytesView name) override { return cancel_timer(name); }
  Status send(const proto::Command& command, std::optional<uint32_t> group) override {
    return hand_over(group.value_or(group_of(key::name(command.queue()))), command.SerializeAsString());
  }
  void call_caretaker() override { groups_.caretaker_news_.wake_all(); }
  void note_discard(Discard reason, const proto::QueueName& queue, uint64_t messages) override {
    // Every replica comes here, and the sum over all nodes must count a message once.
    if (messages > 0 && groups_.is_leader(number()))
      groups_.discards_.note(reason, queue.vhost(), queue.name(), messages);
  }

  QueueGroups& groups_;
  group::KeySampler busy_queues_{commands_sampled_one_in};
};

proto::QueueName queue_name(BytesView vhost, BytesView name, uint64_t id) {
  proto::QueueName queue;
  queue.set_vhost(vhost.data(), vhost.size());
  queue.set_name(name.data(), name.size());
  queue.set_id(id);
  return queue;
}

// Senders and connections bound what is pending, and wait instead of failing.
QueueGroups::QueueGroups(Member& member, Exchanges& exchanges, Discards& discards, const ServiceSettings& settings)
    : member_(member),
      exchanges_(exchanges),
      discards_(discards),
      set_(member,
           {.name = "queues",
            .folder = "queues",
            .groups = group_count,
            .rpc_method = method::groups,
            .has_node_groups = true,
            .splitting = group_count,
            .groups_least = static_cast<uint32_t>(settings.number(queue_groups_setting).value_or(0)),
            .on_growth = [this] { caretaker_news_.wake_all(); },
            .pending_bytes_max = UINT64_MAX},
           [this](const GroupMachine::Context& context) { return std::make_shared<Machine>(context, *this); }) {}

uint32_t QueueGroups::group_of(const proto::QueueName& queue) const {
  const proto::LocalQueue* local = exchanges_.topology().local_queue(queue);
  return local != nullptr ? local->group() : set_.group_of(key::name(queue));
}

QueueGroups::Target QueueGroups::target_of(uint32_t group, const proto::QueueName& queue) const {
  return splits().index_of(group) ? Target::following(group, place_of(key::name(queue))) : group;
}

uint32_t QueueGroups::owner_of(const Target& target) const {
  return target.place ? set_.owner_of(*target.place) : target.group;
}

QueueGroups::Target QueueGroups::groups_with(uint32_t root, uint64_t delivery) const {
  const auto origin = static_cast<uint32_t>(origin_of(delivery));
  if (origin == 0) return family_of(root);
  const uint32_t child = origin / 2;
  return Target::with_children(splits().number_of(origin % 2 == 1 ? child : splits().parent_of(child)), child + 1);
}

std::optional<uint32_t> QueueGroups::next_of(const Target& all, uint32_t group) const {
  const std::optional<uint32_t> first = splits().index_of(all.group);
  if (!first) return std::nullopt;
  const uint32_t next = *splits().index_of(group) + splits().modulus(splits().depth_of(*first, all.known));
  return next < count() ? std::optional(splits().number_of(next)) : std::nullopt;
}

Task<Result<uint32_t>> QueueGroups::locate(proto::QueueName queue) {
  if (exchanges_.topology().local_queue(queue) == nullptr) CO_TRY_STATUS(co_await exchanges_.refresh());
  co_return group_of(queue);
}

std::vector<std::string> QueueGroups::nodes_of(const proto::QueueName& queue) const {
  std::vector<std::string> names;
  if (const GroupInfo* group = member_.cluster.groups().find(id(owner_of(target_of(group_of(queue), queue)))))
    for (const NodeId node : group->replicas) names.push_back(member_.cluster.name_of(node));
  return names;
}

Status QueueGroups::check_home(uint32_t group) const {
  const GroupInfo* info = !splits().index_of(group) ? member_.cluster.groups().find(id(group)) : nullptr;
  if (info == nullptr || std::ranges::any_of(info->replicas, [this](NodeId node) { return member_.liveness.up(node); }))
    return {};
  return fail(ErrorCode::unavailable, "the queue is local to the node {}, which is down",
              member_.cluster.name_of(info->replicas.front()));
}

bool QueueGroups::depend_on_this_node() const {
  const std::map<NodeId, NodeVerdict> sick = member_.verdict_watch().sick_nodes();
  const auto is_another_that_is_up = [&](NodeId node) {
    const bool is_full = sick.contains(node) && sick.at(node).ailment == Ailment::full_disk;
    return node != member_.options.self && member_.liveness.up(node) && !is_full;
  };
  return std::ranges::any_of(known(), [&](uint32_t group) {
    const GroupInfo* info = member_.cluster.groups().find(id(group));
    if (info == nullptr || info->replicas.size() == 1 || replica(group) == nullptr) return false;
    return std::ranges::count_if(info->replicas, is_another_that_is_up) <= std::ssize(info->replicas) / 2;
  });
}

bool QueueGroups::has_local_queues() const {
  return std::ranges::any_of(known(), [this](uint32_t group) {
    return !splits().index_of(group) && replica(group) != nullptr && replica(group)->head().queues() > 0;
  });
}

bool QueueGroups::may_forward(uint32_t group) const {
  const WallTime now = member_.ports.clock.wall_now();
  return is_leader(group) && !set_.machine(group)->is_settling(now) && !is_in_force(replica(group)->head().hold(), now);
}

bool QueueGroups::owns(uint32_t group, uint32_t depth, BytesView name) const {
  const std::optional<uint32_t> index = splits().index_of(group);
  return !index || place_of(name) % splits().modulus(depth) == *index;
}

std::function<bool(BytesView)> QueueGroups::ownership_of(uint32_t group) const {
  return [this, group, depth = set_.machine(group)->depth()](BytesView name) { return owns(group, depth, name); };
}

const Records* QueueGroups::replica(uint32_t group) const {
  const auto* machine = static_cast<const Machine*>(set_.machine(group).get());
  return machine != nullptr ? &machine->queues.records() : nullptr;
}

uint64_t QueueGroups::backlog_bytes() const {
  uint64_t bytes = 0;
  for (const uint32_t group : known())
    if (const Records* records = replica(group)) bytes += records->head().backlog_bytes();
  return bytes;
}

bool QueueGroups::lacks_disk() const {
  constexpr uint64_t compaction_bytes_max = 1 << 30;
  const uint64_t spare = member_.log_files.reserve().spare_bytes();
  return spare < compaction_bytes_max && spare <= backlog_bytes();
}

Task<Result<std::vector<uint32_t>>> QueueGroups::existing(Instant deadline) {
  // Another node may have created a group a moment ago.
  CO_TRY_STATUS(co_await member_.metadata.barrier(deadline));
  std::vector<uint32_t> found = known();
  std::erase_if(found, [this](uint32_t group) { return !check_home(group); });
  co_return found;
}

static Task<Result<proto::Outcome>> parse_outcome(Task<Result<Bytes>> proposed) {
  CO_TRY(const Bytes outcome, co_await std::move(proposed));
  co_return parsed<proto::Outcome>(outcome);
}

Task<Result<proto::Outcome>> QueueGroups::propose(Target target, const proto::Command& command) {
  if (command.has_queue()) target = target_of(target.group, command.queue());
  if (Status reached = check_home(target.group); !reached)
    return finished<Result<proto::Outcome>>(fail(reached.error()));
  return parse_outcome(set_.propose(target, serialized(command), member_.ports.executor.now() + request_limit));
}

Task<Result<proto::Outcome>> QueueGroups::propose(proto::Command command) {
  const uint32_t group = group_of(command.queue());
  Task<Result<proto::Outcome>> proposed = propose(group, command);
  // Only a queue without an id can be elsewhere, so no other command is needed again.
  if (command.queue().id() != 0) return proposed;
  return follow(std::move(proposed), group, std::move(command));
}

/// A queue that is missing may be a local one of which this node has not heard yet.
Task<Result<proto::Outcome>> QueueGroups::follow(Task<Result<proto::Outcome>> proposed, uint32_t group,
                                                 proto::Command command) {
  Result<proto::Outcome> outcome = co_await std::move(proposed);
  const bool is_missing = outcome ? outcome->missing() : outcome.error().code == ErrorCode::not_found;
  if (!is_missing) co_return outcome;
  CO_TRY(const uint32_t now, co_await locate(command.queue()));
  if (now == group) co_return outcome;
  co_return co_await propose(now, command);
}

Task<Result<proto::Answer>> QueueGroups::ask(Target target, proto::Question question, std::optional<Instant> deadline) {
  const Instant until = deadline.value_or(member_.ports.executor.now() + request_limit);
  if (question.has_describe()) target = target_of(target.group, question.queue());
  CO_TRY(const auto answer, co_await set_.query(target, question.SerializeAsString(), until));
  co_return parsed<proto::Answer>(answer ? BytesView(*answer) : "");
}

Task<Status> QueueGroups::await_dead_letters(uint32_t group, uint32_t to) {
  const auto is_awaited = [this, to](uint32_t target) { return target == to && check_home(target).has_value(); };
  const Instant deadline = member_.ports.executor.now() + request_limit;
  const Target sources = Target::with_children(group, splits().index_of(group).value_or(0) + 1);
  for (std::optional source = group; source; source = next_of(sources, *source))
    CO_TRY_STATUS(co_await await_outbox(*source, is_awaited, deadline));
  // They have reached the roots of their targets, and go on from parent to child.
  const auto is_added = [](uint32_t target) { return target >= group_set::Splits::behind_nodes; };
  for (uint32_t index = 0; index < count(); ++index) {
    const bool has_children = splits().depth_of(index, count()) > splits().first_depth_of(index);
    if (has_children && to == index % group_count)
      CO_TRY_STATUS(co_await set_.await_hand_overs(splits().number_of(index), is_added, deadline));
  }
  co_return Status();
}

Task<Status> QueueGroups::await_hand_overs(std::vector<uint32_t> groups, Instant deadline) {
  const auto is_awaited = [&](uint32_t target) { return std::ranges::binary_search(groups, target); };
  const auto await_one = [&](size_t index) { return await_outbox(groups[index], is_awaited, deadline); };
  // A command goes to the root of its target, and then from parent to child. Each round waits for one of these hops.
  for (uint32_t hop = 0; hop <= splits().first_depth_of(count() - 1); ++hop)
    CO_TRY_STATUS(co_await in_parallel_until_error<Status>(groups.size(), splits().places(), await_one));
  co_return Status();
}

Task<Status> QueueGroups::await_outbox(uint32_t group, std::function<bool(uint32_t)> is_awaited, Instant deadline) {
  proto::Question question;
  question.set_head(true);
  while (true) {
    CO_TRY(const proto::Answer answer, co_await ask(group, question, deadline));
    if (std::ranges::none_of(answer.parked_for(), is_awaited)) break;
    if (member_.ports.executor.now() >= deadline)
      co_return fail(ErrorCode::timeout, "dead letters wait for their queues");
    co_await sleep_for(parking_poll);
  }
  co_return co_await set_.await_hand_overs(group, is_awaited, deadline);
}

Task<Result<proto::QueueInfo>> QueueGroups::describe(proto::QueueName queue) {
  const uint32_t group = group_of(queue);
  const bool was_used = id(group) != ShardId();
  Result<proto::QueueInfo> found = co_await describe_in(group, queue);
  if (found || found.error().code != ErrorCode::not_found) co_return found;
  // Another node may have created the group, or placed the queue, a moment ago.
  CO_TRY_STATUS(co_await exchanges_.refresh());
  if (was_used && group_of(queue) == group) co_return found;
  co_return co_await describe_in(group_of(queue), queue);
}

Task<Result<proto::QueueInfo>> QueueGroups::describe_in(uint32_t group, proto::QueueName queue) {
  if (!id(group)) co_return no_such("queue", queue.name(), queue.vhost());
  CO_TRY_STATUS(check_home(group));
  proto::Question question;
  *question.mutable_queue() = std::move(queue);
  question.set_describe(true);
  CO_TRY(proto::Answer answer, co_await ask(group, std::move(question)));
  co_return std::move(*answer.mutable_queues(0));
}

Task<Status> QueueGroups::list_groups(const std::vector<uint32_t>& groups, proto::Question question,
                                      std::map<Bytes, proto::QueueInfo>& sorted) {
  for (const uint32_t group : groups) {
    for (std::optional<Bytes> from = ""; from;) {
      question.set_list_from(*from);
      CO_TRY(proto::Answer answer, co_await ask(group, question));
      for (proto::QueueInfo& each : *answer.mutable_queues()) sorted[key::name(each.definition().queue())].Swap(&each);
      from = answer.has_next() ? std::optional(answer.next()) : std::nullopt;
    }
  }
  co_return Status();
}

Task<Result<std::vector<proto::QueueInfo>>> QueueGroups::list(Bytes vhost, bool with_ages) {
  CO_TRY(const auto groups, co_await existing(member_.ports.executor.now() + request_limit));
  uint32_t listed = count();
  std::map<Bytes, proto::QueueInfo> sorted;
  proto::Question question;
  question.mutable_queue()->set_vhost(vhost);
  question.set_with_ages(with_ages);
  CO_TRY_STATUS(co_await list_groups(groups, question, sorted));
  for (; listed < count(); ++listed)
    CO_TRY_STATUS(co_await list_groups({splits().number_of(listed)}, question, sorted));
  for (const auto& [host_name, host] : exchanges_.topology().vhosts()) {
    for (const auto& [name, local] : host.local_queues) {
      if ((!vhost.empty() && vhost != host_name) || std::ranges::count(groups, local.group()) > 0 || !id(local.group()))
        continue;
      const proto::QueueName named = queue_name(host_name, name, local.id());
      proto::QueueInfo& unreached = sorted[key::name(named)];
      *unreached.mutable_definition()->mutable_queue() = named;
      unreached.set_is_down(true);
    }
  }
  std::vector<proto::QueueInfo> all;
  for (auto& [name, each] : sorted) all.push_back(std::move(each));
  co_return all;
}

Task<Result<std::optional<proto::Answer>>> QueueGroups::wait(Target target, proto::Question question, Bytes subject,
                                                             std::optional<Instant> deadline) {
  const Instant until = deadline.value_or(member_.ports.executor.now() + request_limit);
  if (question.has_queue()) target = target_of(target.group, question.queue());
  CO_TRY(const auto answer, co_await set_.wait(target, question.SerializeAsString(), {std::move(subject)}, until));
  if (!answer) co_return std::nullopt;
  co_return parsed<proto::Answer>(*answer);
}

}  // namespace asterism::queues
