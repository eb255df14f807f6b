#include "services/tables/coordinator/mover.h"

#include "engine/base/contains.h"

#include <algorithm>

namespace asterism::tables {

constexpr Duration look_again = 100ms;
constexpr Duration shard_limit = std::chrono::hours(1);
constexpr Duration propose_limit = 10s;
constexpr size_t shards_at_once = 4;

Mover::Mover(Member& member, const Schema& schema, AntiEntropy& anti_entropy, Hints& hints, Coordinator& coordinator,
             CounterLeader& counter_leader, Replica& replica)
    : self_(member.options.self),
      executor_(member.ports.executor),
      metadata_(member.metadata),
      cluster_(member.cluster),
      schema_(schema),
      anti_entropy_(anti_entropy),
      hints_(hints),
      coordinator_(coordinator),
      counter_leader_(counter_leader),
      replica_(replica),
      log_(member.options.log.child("mover")),
      tasks_(member.ports.executor) {}

void Mover::start(MayLeave may_leave) {
  may_leave_ = std::move(may_leave);
  metadata_.state().on_change([this] { news_.wake_all(); });
  tasks_.spawn(run());
}

bool Mover::has_to_catch_up(const Shard& shard) const {
  return contains(shard.movers(), self_) && !contains(shard.caught_up, self_);
}

bool Mover::has_left(const Shard& shard) const { return !shard.holds(self_) && contains(shard.former, self_); }

std::vector<ShardId> Mover::chosen(bool (Mover::*choice)(const Shard&) const) const {
  std::vector<ShardId> found;
  for (const ShardId id : cluster_.shards_near(self_))
    if ((this->*choice)(*cluster_.shard(id))) found.push_back(id);
  return found;
}

/// Nothing is left here but what this node holds for others.
bool Mover::leaving() const {
  if (cluster_.removed(self_)) return true;
  const auto& change = cluster_.change();
  return change && change->comes.empty() && change->departs(self_) && cluster_.moving() == 0;
}

Task<void> Mover::run() {
  bool dropped = false;
  co_await metadata_.know_past();
  while (true) {
    hints_.refuse(leaving());
    coordinator_.refuse_batches(leaving());
    if (cluster_.is_changing()) {
      dropped = false;
      if (!co_await catch_up()) {
        co_await say_ready();
        co_await sleep_for(look_again);
      }
    } else if (!dropped) {
      dropped = co_await drop_former();
      if (!dropped) co_await sleep_for(look_again);
    } else {
      co_await news_.wait();
    }
  }
}

/// Whether it got any further. Each shard is taken as often as it goes on, and no more once it has failed.
Task<bool> Mover::catch_up() {
  waiting_.clear();
  taken_.clear();
  listed_at_ = 0;
  told_any_ = false;
  TaskGroup working(executor_);
  for (size_t i = 0; i < shards_at_once; ++i) working.spawn(catch_up_some());
  co_await working.join();
  co_return told_any_;
}

/// None: all that have to catch up are taken.
std::optional<ShardId> Mover::next() {
  if (waiting_.empty() && listed_at_ != metadata_.applied_index()) {
    listed_at_ = metadata_.applied_index();
    waiting_ = chosen(&Mover::has_to_catch_up);
    std::erase_if(waiting_, [this](ShardId id) { return taken_.contains(id); });
    std::ranges::reverse(waiting_);
  }
  if (waiting_.empty()) return std::nullopt;
  const ShardId id = waiting_.back();
  waiting_.pop_back();
  return id;
}

Task<void> Mover::catch_up_some() {
  while (cluster_.is_changing()) {
    const std::optional<ShardId> id = next();
    if (!id) {
      if (working_ == 0) break;
      co_await news_.wait();
      continue;
    }
    const Shard* shard = cluster_.shard(*id);
    if (shard == nullptr || !has_to_catch_up(*shard)) continue;
    taken_.insert(*id);
    ++working_;
    co_await catch_up_with(*shard);
    --working_;
  }
  news_.wake_all();
}

Task<void> Mover::catch_up_with(Shard shard) {
  Status caught =
      co_await anti_entropy_.catch_up(shard, cluster_.change().value_or(MemberChange()), executor_.now() + shard_limit);
  if (!caught) {
    ++counters_.failed;
    log_.debug("shard {} has to catch up later: {}", shard.id, caught.error().to_string());
    co_return;
  }
  ++counters_.caught_up;
  caught_up_.emplace_back(shard.id, shard.epoch);
  if (!telling_) co_await tell_caught_up();
}

/// No shard waits for one that takes longer: what catches up during one proposal is told in the next.
Task<void> Mover::tell_caught_up() {
  telling_ = true;
  while (!caught_up_.empty()) {
    const auto told = std::exchange(caught_up_, {});
    if (!co_await propose(ClusterState::caught_up_command(self_, told))) continue;
    told_any_ = true;
    for (const auto& [id, epoch] : told) taken_.erase(id);
    listed_at_ = 0;
    news_.wake_all();
  }
  telling_ = false;
}

Task<bool> Mover::propose(Bytes command) {
  auto told = co_await metadata_.tell(ClusterState::section_name, std::move(command), executor_.now() + propose_limit);
  if (!told) log_.debug("cannot record a move's progress in the metadata log: {}", told.error().to_string());
  co_return told.has_value();
}

/// A joining node serves by now. A leaving node may go when no peer waits for writes that it holds.
Task<void> Mover::say_ready() {
  const auto& change = cluster_.change();
  if (!change || !change->asks(self_)) co_return;
  if (change->comes.empty()) {
    if (!leaving() || hints_.waiting() > 0 || (may_leave_ && !co_await may_leave_())) co_return;
    hints_.refuse(true);
    coordinator_.refuse_batches(true);
    const auto batches = coordinator_.holds_batches();
    if (!batches || *batches) co_return;
  }
  co_await propose(ClusterState::ready_command(self_));
}

bool Mover::stores_former_counters() const {
  for (ShardId id : chosen(&Mover::has_left)) {
    const Shard& shard = *cluster_.shard(id);
    for (uint32_t number : replicated_tables(schema_, shard.scope)) {
      const TablePtr table = schema_.table(number);
      if (table == nullptr || !table->has_counters()) continue;
      for (const auto& [from, to] : key_runs(number, shard.range))
        if (replica_.stores_between(from, to).value_or(true)) return true;
    }
  }
  return false;
}

/// Deletes the rows of shards that moved away, once no change is under way any more. False: not all.
Task<bool> Mover::drop_former() {
  if (stores_former_counters() && !co_await counter_leader_.change_id()) co_return false;
  for (ShardId id : chosen(&Mover::has_left)) {
    const Shard* shard = cluster_.shard(id);
    if (shard == nullptr) continue;
    for (uint32_t table : replicated_tables(schema_, shard->scope)) {
      shard = cluster_.shard(id);
      if (shard == nullptr || !has_left(*shard)) break;
      for (auto& [from, to] : key_runs(table, shard->range)) {
        // Another change may bring the shard back at any time.
        shard = cluster_.shard(id);
        if (cluster_.is_changing() || shard == nullptr || !has_left(*shard)) co_return false;
        if (!replica_.stores_between(from, to).value_or(true)) continue;
        if (!co_await replica_.drop_range(from, to)) co_return false;
        ++counters_.dropped_ranges;
      }
    }
  }
  co_return true;
}

}  // namespace asterism::tables
