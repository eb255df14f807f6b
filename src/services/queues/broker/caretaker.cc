#include "services/queues/broker/caretaker.h"

namespace asterism::queues {

namespace {

constexpr Duration holders_checked_every = 500ms, holders_answer_limit = 2s;
/// Counted from when liveness suspects the node.
constexpr Duration down_before_drop = 1500ms;
constexpr Duration errands_checked_every = 200ms;
constexpr Duration backlog_checked_every = 1s;
constexpr uint64_t reclaimed_bytes_least = 32 << 20;

proto::Command forwarding(uint64_t errand, const Bytes& forwarded_to) {
  proto::Command command;
  command.mutable_forward()->set_errand(errand);
  command.mutable_forward()->set_forwarded_to(forwarded_to);
  return command;
}

}  // namespace

Caretaker::Caretaker(Member& member, QueueGroups& groups, Exchanges& exchanges)
    : member_(member), groups_(groups), exchanges_(exchanges), tasks_(member.ports.executor) {
  tasks_.spawn(watch_holders());
  tasks_.spawn(reclaim_disk());
  tasks_.spawn(watch_errands());
}

Task<void> Caretaker::watch_holders() {
  while (true) {
    bool has_holders = false;
    std::map<NodeId, std::vector<Held>> by_node;
    for (const uint32_t group : groups_.known()) {
      const Records* records = groups_.replica(group);
      if (records == nullptr) continue;
      has_holders |= !records->holders().empty();
      if (!groups_.is_leader(group)) continue;
      for (const auto& [id, holder] : records->holders())
        if (!holder.dropping()) by_node[NodeId{holder.node()}].push_back({.group = group, .holder = id});
    }
    std::erase_if(down_since_, [&](const auto& each) { return !by_node.contains(each.first); });
    for (auto& [node, held] : by_node)
      if (checking_.insert(node).second) tasks_.spawn(drop_dead(node, std::move(held)));
    if (!has_holders) co_await groups_.caretaker_news().wait();
    co_await sleep_for(holders_checked_every);
  }
}

/// The holders were open before the node is asked, so it names each that lives.
Task<void> Caretaker::drop_dead(NodeId node, std::vector<Held> held) {
  const Instant now = tasks_.executor().now();
  Result<Bytes> alive = fail(ErrorCode::unavailable, "the node is down");
  if (member_.liveness.up(node)) {
    down_since_.erase(node);
    alive = co_await member_.rpc.call(node, method::holders, {}, now + holders_answer_limit);
  } else if (now - down_since_.try_emplace(node, now).first->second >= down_before_drop) {
    alive = Bytes();
  }
  if (alive) {
    for (ByteReader in(*alive); !in.at_end();)
      std::erase_if(held, [id = in.u64_be()](const Held& each) { return each.holder == id; });
    std::vector<Task<Result<proto::Outcome>>> drops;
    for (const Held& each : held) {
      proto::Command drop;
      drop.set_holder(each.holder);
      drop.set_drop_holder(true);
      drops.push_back(groups_.propose(each.group, drop));
    }
    for (auto& drop : drops) (void)co_await std::move(drop);
  }
  checking_.erase(node);
}

/// When the backlog has fallen to a quarter of its peak, so that what is written again is less than what has gone.
Task<void> Caretaker::reclaim_disk() {
  co_await groups_.caretaker_news().wait();
  // The peak before a restart is unknown, which matters only on a disk that is nearly full.
  bool may_hold_earlier_backlog = true;
  for (uint64_t peak = 0;;) {
    co_await sleep_for(backlog_checked_every);
    const uint64_t backlog = groups_.backlog_bytes();
    peak = std::max(peak, backlog);
    const bool is_small = backlog < Queues::watched_backlog_bytes;
    const bool has_fallen = peak >= reclaimed_bytes_least && backlog <= peak / 4;
    if (has_fallen || (may_hold_earlier_backlog && is_small && groups_.lacks_disk())) {
      if (const Status freed = co_await reclaim(); !freed)
        member_.options.log.warning("the disk of deleted messages is not freed: {}", freed.error().message);
      may_hold_earlier_backlog = false;
      peak = backlog;
    } else if (is_small) {
      co_await groups_.caretaker_news().wait();
    }
  }
}

/// A blob file goes with its last value. One that still has some is written again only if that frees much, and one with
/// values of other services only with the whole store.
Task<Status> Caretaker::reclaim() {
  co_await sleep_for(group::StoredMap::held_time_max);
  StateStore& store = member_.state();
  if (groups_.lacks_disk()) co_return co_await store.reclaim();
  std::vector<KeyValueStore::Range> ranges;
  // Also of replicas that have moved away.
  for (const uint32_t group : groups_.known()) ranges.push_back(group::StoredMap::range_of(groups_.id(group)));
  CO_TRY_STATUS(co_await store.reclaim(ranges, KeyValueStore::LargeValues::stay));
  if (store.map().dead_blob_bytes() <= 2 * groups_.backlog_bytes()) co_return Status();
  co_return co_await store.reclaim(std::move(ranges), KeyValueStore::LargeValues::rewritten);
}

bool Caretaker::has_errands(uint32_t group) const {
  const Records* records = groups_.replica(group);
  return records != nullptr && records->head().first_errand() < records->head().errands_end();
}

Task<void> Caretaker::watch_errands() {
  while (true) {
    for (const uint32_t group : groups_.known())
      if (has_errands(group) && running_errands_.insert(group).second) tasks_.spawn(run_errands(group));
    co_await groups_.caretaker_news().wait();
  }
}

Task<void> Caretaker::run_errands(uint32_t group) {
  while (has_errands(group))
    if (!groups_.may_forward(group) || !co_await run_round(group)) co_await sleep_for(errands_checked_every);
  running_errands_.erase(group);
}

Task<Status> Caretaker::run_round(uint32_t group) {
  // Errands that come during the refresh may be due to later changes of the topology.
  const uint64_t end = groups_.replica(group)->head().errands_end();
  CO_TRY_STATUS(co_await exchanges_.refresh());
  co_await member_.local_groups.between_entries(groups_.id(group));
  const Records* records = groups_.replica(group);
  if (records == nullptr) co_return Status();
  CO_TRY(const Round round, plan_round(*records, end));
  std::vector<Task<Result<proto::Outcome>>> steps;
  for (const proto::Command& command : round.commands) steps.push_back(groups_.propose(group, command));
  for (auto& step : steps) CO_TRY_STATUS(co_await std::move(step));
  if (round.to_unbind) CO_TRY_STATUS(co_await exchanges_.unbind_deleted(*round.to_unbind));
  co_return Status();
}

Result<Caretaker::Round> Caretaker::plan_round(const Records& records, uint64_t end) const {
  Round round;
  end = std::min(end, records.head().errands_end());
  for (uint64_t number = records.head().first_errand(); number < end && !round.is_full(); ++number) {
    TRY(const auto errand, records.read<proto::Errand>(key::errand(number)));
    if (errand.has_place()) {
      TRY_STATUS(plan_dead_letter(records, number, errand, round));
    } else if (exchanges_.topology().binds(errand.queue())) {
      round.to_unbind = errand.queue();
      break;
    } else {
      round.commands.push_back(forwarding(number, ""));
    }
  }
  return round;
}

/// As in RabbitMQ, a dead letter that no queue takes is deleted.
Status Caretaker::plan_dead_letter(const Records& records, uint64_t number, const proto::Errand& errand,
                                   Round& round) const {
  TRY(const auto route, DeadLetterRoute::of(exchanges_.topology(), records, errand));
  Bytes forwarded_to = errand.forwarded_to();
  for (const auto& [name, id] : route.targets()) {
    if (round.is_full()) return {};
    const proto::QueueName target = queue_name(errand.queue().vhost(), name, id);
    proto::Command::Forward& step = *round.commands.emplace_back(forwarding(number, forwarded_to)).mutable_forward();
    route.aim(step, target);
    step.set_may_park(true);
    step.set_group(groups_.group_of(target));
    forwarded_to = name;
    round.bytes += route.bytes();
  }
  round.commands.push_back(forwarding(number, forwarded_to));
  round.bytes += route.bytes();
  return {};
}

}  // namespace asterism::queues
