#include "services/tables/coordinator/purger.h"

#include <algorithm>

#include "engine/runtime/timeout.h"
#include "services/tables/coordinator/anti_entropy.h"
#include "services/tables/defects.h"

namespace asterism::tables {

constexpr Duration purge_rpc_timeout = 10s;
constexpr size_t keys_at_once = 256, purged_at_once = 64;  // then others get the core
constexpr int rests_per_work = 3;
constexpr Duration longest_purge_rest = 50ms;
constexpr size_t max_tables_at_once = 100'000;

Purger::Purger(PurgerOptions options, Member& member, const Schema& schema, ReplicaService& service, Replica& replica,
               Coordinator& coordinator)
    : options_(options),
      self_(member.options.self),
      executor_(member.ports.executor),
      rpc_(member.rpc),
      metadata_(member.metadata),
      cluster_(member.cluster),
      schema_(schema),
      liveness_(member.liveness),
      service_(service),
      replica_(replica),
      coordinator_(coordinator),
      log_(member.options.log.child("purger")),
      started_(member.ports.executor.now()),
      tasks_(member.ports.executor) {
  if (options_.defects.has(defect::purge_before_all_know)) options_.delay = options_.again_after = Duration{0};
  member.rpc.handle(rpc_method::oldest_waiting,
                    [this](RpcRequest request) { return serve_oldest_waiting(std::move(request)); });
  member.rpc.handle(rpc_method::purge, [this](RpcRequest request) { return serve_purge(std::move(request)); });
  member.liveness.on_change([this](NodeId node, bool) { changed_at_[node] = executor_.now(); });
  tasks_.spawn(sweep_all());
}

Purger::~Purger() { tasks_.cancel(); }

// What the node does that compares the replicas of a shard.

int64_t Purger::grace_s(const Table& table) const {
  if (options_.defects.has(defect::purge_before_all_know)) return 0;
  const int64_t least = std::chrono::ceil<std::chrono::seconds>(options_.least_grace).count();
  return std::max(least, table.number_option("gc_grace_seconds", 864'000));
}

int64_t Purger::until_s(const Shard& shard, uint32_t table) const {
  return service_.purge_points().until_s(shard.id, shard.epoch, table);
}

int64_t Purger::latest_until_s(const Table& table) const {
  return executor_.clock().wall_now().us / 1'000'000 - grace_s(table);
}

void Purger::found(ShardId shard, uint32_t table, int64_t first_s) {
  const auto [known, added] = firsts_[shard].try_emplace(table, first_s);
  known->second = std::min(known->second, first_s);
}

/// A former replica may still store rows of the shard, which would come back with it.
bool Purger::must_answer(const Shard& shard, NodeId member) const {
  return shard.holds(member) || std::ranges::count(shard.former, member) > 0;
}

/// Whether the members that must answer have been up since, no shard was moving then or is now, and the time is known.
bool Purger::steady(const Shard& shard, Instant since) const {
  const Shard* now = cluster_.shard(shard.id);
  if (cluster_.is_changing() || now == nullptr || now->epoch != shard.epoch) return false;
  if (options_.defects.has(defect::purge_before_all_know)) return true;
  const auto holds_back = [&](const auto& entry) {
    const NodeId member = entry.first;
    const auto changed = changed_at_.find(member);
    const bool has_changed = changed != changed_at_.end() && changed->second >= since;
    return must_answer(*now, member) && (has_changed || !liveness_.up(member));
  };
  return started_ < since && executor_.clock().is_trusted() && std::ranges::none_of(cluster_.nodes(), holds_back);
}

/// The tables of which something may go, and up to when.
std::vector<std::pair<uint32_t, int64_t>> Purger::due(const Shard& shard, const Firsts& firsts, int64_t until_s) const {
  std::vector<std::pair<uint32_t, int64_t>> tables;
  for (uint32_t number : replicated_tables(schema_, shard.scope)) {
    const TablePtr table = schema_.table(number);
    const int64_t table_until_s = until_s - (table != nullptr ? grace_s(*table) : options_.paxos_grace / 1s);
    const auto first = firsts.find(number);
    if (first != firsts.end() && first->second <= table_until_s) tables.emplace_back(number, table_until_s);
  }
  return tables;
}

Task<void> Purger::compared(Shard shard, Instant began) {
  Firsts firsts = std::move(firsts_[shard.id]);
  firsts_.erase(shard.id);
  Permit& permit = permits_[shard.id];
  const Instant now = executor_.now();
  const bool known = permit.until_s != purge_nothing && permit.epoch == shard.epoch;
  if (!steady(shard, known && !permit.used ? std::min(permit.at, began) : began)) {
    permits_.erase(shard.id);
    co_return;
  }
  if (known && !permit.used) {
    if (now - permit.at < options_.delay) co_return;
    permit.used = true;
    co_return co_await tell(shard, due(shard, firsts, permit.until_s));
  }
  if (known && now - permit.at < options_.again_after) co_return;
  const int64_t now_us = executor_.clock().wall_now().us;
  const auto before = [now_us](Duration time) { return (now_us - time.count() / 1000) / 1'000'000 - 1; };
  if (due(shard, firsts, before(now - began)).empty()) co_return;
  const auto proposed_s = co_await commit_proposals(shard, now + purge_rpc_timeout);
  if (!proposed_s) co_return log_.debug("shard {} is not purged yet: {}", shard.id, proposed_s.error().to_string());
  const auto oldest = co_await ask_all(shard, executor_.now() + purge_rpc_timeout);
  if (!oldest) co_return log_.debug("shard {} is not purged yet: {}", shard.id, oldest.error().to_string());
  permits_[shard.id] = {shard.epoch, now, std::min(before(std::max(now - began, *oldest)), *proposed_s - 1), false};
  const auto gone = [this](ShardId id) { return cluster_.shard(id) == nullptr; };
  std::erase_if(permits_, [&](const auto& entry) { return gone(entry.first); });
  std::erase_if(firsts_, [&](const auto& entry) { return gone(entry.first); });
}

/// A pending proposal of Paxos is a write that may still arrive; after a comparison this replica has all of them.
/// Returns when the oldest was made, and commits those that their proposers have left, for the next purge.
Task<Result<int64_t>> Purger::commit_proposals(const Shard& shard, Instant deadline) {
  int64_t oldest_s = INT64_MAX;
  for (uint32_t number : replicated_tables(schema_, shard.scope)) {
    const TablePtr table = schema_.table(number);
    if (table == nullptr) continue;
    for (const auto& [from, to] : key_runs(paxos_table_of(number), shard.range)) {
      if (from >= to) continue;
      auto states = replica_.iterate({.lower = from, .upper = to, .fill_cache = false});
      CO_TRY(const int64_t proposed_s, co_await commit_proposals(table, std::move(states), deadline));
      oldest_s = std::min(oldest_s, proposed_s);
    }
  }
  co_return oldest_s;
}

Task<Result<int64_t>> Purger::commit_proposals(TablePtr table, KeyValueStore::Iterator states, Instant deadline) {
  int64_t oldest_s = INT64_MAX;
  const Ballot left_before = executor_.clock().wall_now().us - 2 * paxos_round_limit / 1us;
  size_t keys = 0;
  for (states.seek_first(); states.valid(); states.next()) {
    if (++keys % keys_at_once == 0) co_await long_turn();
    CO_TRY(const PaxosState state, PaxosState::decode(states.value()));
    if (!state.pending) continue;
    oldest_s = std::min(oldest_s, state.pending->id.timestamp_us / 1'000'000);
    if (state.accepted > left_before) continue;
    CO_TRY(const KeyParts parts, split_key(states.key()));
    ReadCommand partition;
    partition.table = table->number;
    partition.token = parts.token;
    partition.partition_key = parts.partition_key;
    // If this fails, the proposal holds back the next purge too.
    co_await coordinator_.paxos().read(table, std::move(partition), Consistency::all, deadline);
  }
  CO_TRY_STATUS(states.status());
  co_return oldest_s;
}

static Result<Duration> age_in(const Result<Bytes>& reply) {
  if (!reply) return fail(reply.error());
  ByteReader in(*reply);
  const std::chrono::seconds age(in.u32_le());
  if (in.failed()) return fail(ErrorCode::corrupt, "a malformed age");
  return age;
}

/// How old the oldest write is that waits on any member. Replicas note that they have been compared.
Task<Result<Duration>> Purger::ask_all(const Shard& shard, Instant deadline) {
  if (options_.defects.has(defect::purge_before_all_know)) co_return Duration{0};
  const RequestView view{metadata_.applied_index(), {{shard.id, shard.epoch}}};
  std::vector<NodeId> members;
  Duration oldest{0};
  for (const auto& [id, node] : cluster_.nodes()) {
    if (liveness_.up(id) || must_answer(shard, id))
      members.push_back(id);
    else
      oldest = options_.bystander_hold;
  }
  Bytes request;
  ByteWriter out(request);
  view.encode(out);
  // Half of the time, so that a member that hangs does not make all answers late.
  const std::vector<Result<Bytes>> replies = co_await rpc_.call_all(
      members, rpc_method::oldest_waiting, request, (deadline - executor_.now()) / 2, RpcPriority::bulk);
  if (executor_.now() > deadline) co_return fail(ErrorCode::timeout, "the members took too long to answer");
  for (size_t i = 0; i < members.size(); ++i) {
    const Result<Duration> age = age_in(replies[i]);
    if (!must_answer(shard, members[i])) {
      oldest = std::max(oldest, std::min(age.value_or(Duration::max()), options_.bystander_hold));
      continue;
    }
    CO_TRY_STATUS(age);
    oldest = std::max(oldest, *age);
  }
  co_return oldest;
}

Task<void> Purger::tell(const Shard& shard, const std::vector<std::pair<uint32_t, int64_t>>& tables) {
  if (tables.empty()) co_return;
  Bytes request;
  ByteWriter out(request);
  RequestView{metadata_.applied_index(), {{shard.id, shard.epoch}}}.encode(out);
  for (const auto& [table, until_s] : tables) {
    out.u32_le(table);
    out.u64_le(static_cast<uint64_t>(until_s));
  }
  const std::vector<NodeId> replicas = shard.replicas;
  for (NodeId replica : replicas) {
    // A replica that misses the request is told again, because it has something left.
    if (!liveness_.up(replica)) continue;
    const auto told =
        co_await rpc_.call(replica, rpc_method::purge, request, executor_.now() + purge_rpc_timeout, RpcPriority::bulk);
    if (!told) log_.debug("node {} does not purge: {}", replica, told.error().to_string());
  }
}

// What every member does.

Status Purger::check(const RequestView& view) const {
  const Shard* shard = view.shards.size() == 1 ? cluster_.shard(view.shards.front().first) : nullptr;
  if (shard == nullptr || shard->epoch != view.shards.front().second || cluster_.is_changing())
    return fail(ErrorCode::wrong_epoch, "shards have changed or move");
  if (service_.rebuilding()) return fail(ErrorCode::unavailable, "node {} is being rebuilt", self_);
  return {};
}

std::vector<std::pair<Bytes, Bytes>> Purger::ranges_of(const Shard& shard) const {
  std::vector<std::pair<Bytes, Bytes>> ranges;
  for (uint32_t table : replicated_tables(schema_, shard.scope))
    for (auto& range : key_runs(table, shard.range))
      if (range.first < range.second) ranges.push_back(std::move(range));
  return ranges;
}

/// Whether the shard has moved away from this node and rows of it are still here: they would come back with the shard.
Result<bool> Purger::stores_left_rows(const Shard& shard) const {
  if (shard.holds(self_)) return false;
  for (const auto& [from, to] : ranges_of(shard)) {
    TRY(const bool stores, replica_.stores_between(from, to));
    if (stores) return true;
  }
  return false;
}

Task<Result<Bytes>> Purger::serve_oldest_waiting(RpcRequest request) {
  ByteReader in(request.payload);
  CO_TRY(const RequestView view, RequestView::decode(in));
  CO_TRY_STATUS(co_await metadata_.applied(view.metadata_index, request.deadline));
  CO_TRY_STATUS(check(view));
  const Shard& shard = *cluster_.shard(view.shards.front().first);
  CO_TRY(const bool left, stores_left_rows(shard));
  if (left) co_return fail(ErrorCode::unavailable, "node {} still stores rows of a shard that moved away", self_);
  if (shard.replicas.size() > 1 && shard.holds(self_)) CO_TRY_STATUS(co_await replica_.note_shared(ranges_of(shard)));
  const Duration oldest = coordinator_.oldest_waiting();
  if (oldest == Duration::max())
    co_return fail(ErrorCode::unavailable, "node {} still has undelivered hints or batches from before its restart",
                   self_);
  Bytes reply;
  ByteWriter(reply).u32_le(static_cast<uint32_t>(std::chrono::ceil<std::chrono::seconds>(oldest).count()));
  co_return reply;
}

// What a replica does.

Task<Result<Bytes>> Purger::serve_purge(RpcRequest request) {
  ByteReader in(request.payload);
  CO_TRY(const RequestView view, RequestView::decode(in));
  CO_TRY_STATUS(co_await service_.admit(view, request.deadline));
  CO_TRY_STATUS(check(view));
  const auto [shard, epoch] = view.shards.front();
  for (size_t tables = 0; !in.at_end() && tables < max_tables_at_once; ++tables) {
    const uint32_t table = in.u32_le();
    const auto until_s = static_cast<int64_t>(in.u64_le());
    if (in.failed()) co_return fail(ErrorCode::corrupt, "a malformed request to purge");
    service_.purge_points().set(shard, epoch, table, until_s);
    to_sweep_.emplace(shard, table);
  }
  news_.wake_all();
  co_return Bytes{};
}

Task<void> Purger::sweep_all() {
  while (true) {
    if (to_sweep_.empty()) {
      co_await news_.wait();
      continue;
    }
    const auto [shard, table] = *to_sweep_.begin();
    to_sweep_.erase(to_sweep_.begin());
    if (Status swept = co_await sweep(shard, table); !swept)
      log_.debug("shard {} is purged later: {}", shard, swept.error().to_string());
    service_.purge_points().erase_if([this](ShardId id, uint32_t of) {
      return cluster_.shard(id) == nullptr || schema_.table(owning_table(of)) == nullptr;
    });
  }
}

struct Purger::Sweep {
  PurgeWalk walk;
  Bytes at, to;
  Bytes head;  // its partition is not over yet
};

/// Some keys more. Tombstones are purged after the rows that they hide.
Status Purger::look(Sweep& sweep, std::vector<Replica::Purged>& found) {
  auto it = replica_.iterate({sweep.at, sweep.to, false});
  size_t keys = 0;
  for (it.seek_first(); it.valid() && keys < keys_at_once && found.size() < purged_at_once; it.next(), ++keys) {
    TRY(const KeyParts parts, split_key(it.key()));
    if (!sweep.head.empty() && !sweep.head.starts_with(parts.prefix))
      found.push_back({std::exchange(sweep.head, {}), {}});
    TRY(const auto left, sweep.walk.next(parts, it.value()));
    if (!left) continue;
    if (parts.place == Place::head)
      sweep.head = Bytes(it.key());
    else
      found.push_back({Bytes(it.key()), sweep.walk.hidden_by()});
  }
  TRY_STATUS(it.status());
  sweep.at = it.valid() ? Bytes(it.key()) : sweep.to;
  if (!it.valid() && !sweep.head.empty()) found.push_back({std::exchange(sweep.head, {}), {}});
  return {};
}

Task<Status> Purger::sweep(ShardId id, uint32_t table) {
  const Shard* shard = cluster_.shard(id);
  if (shard == nullptr) co_return Status{};
  const Epoch epoch = shard->epoch;
  const TokenRange range = shard->range;
  const int64_t until_s = service_.purge_points().until_s(id, epoch, table);
  const auto holds = [&] {
    const Shard* now = cluster_.shard(id);
    return now != nullptr && now->epoch == epoch && !cluster_.is_changing() &&
           schema_.table(owning_table(table)) != nullptr &&
           service_.purge_points().until_s(id, epoch, table) == until_s;
  };
  // What was taken before it was known what to leave out has to be seen.
  CO_TRY_STATUS(co_await replica_.sync());
  ++counters_.sweeps;
  for (auto& [from, to] : key_runs(table, range)) {
    Sweep sweep{PurgeWalk(until_s), std::move(from), std::move(to), {}};
    while (sweep.at < sweep.to) {
      if (!holds()) co_return Status{};
      const Instant began = executor_.now();
      std::vector<Replica::Purged> found;
      CO_TRY_STATUS(look(sweep, found));
      counters_.keys += found.size();
      if (!found.empty()) CO_TRY_STATUS(co_await replica_.purge(until_s, found));
      co_await sleep_for(std::min<Duration>(rests_per_work * (executor_.now() - began), longest_purge_rest));
    }
  }
  co_return Status{};
}

}  // namespace asterism::tables
