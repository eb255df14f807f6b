#include "services/tables/coordinator/anti_entropy.h"

#include <algorithm>
#include <map>

#include "engine/base/hash.h"
#include "services/tables/defects.h"
#include "services/tables/replica/merge_results.h"

namespace asterism::tables {

constexpr size_t leaves = 64;                                        // of the hash tree of one table in one shard
constexpr size_t bytes_in_turn = 64 << 10, bytes_for_key = 1 << 10;  // of what is hashed, some 100 us
constexpr int rests_for = 20;                                        // times as long as hashing took
constexpr Duration rpc_timeout = 10s;
constexpr uint32_t rows_at_once = 1000;
constexpr size_t writes_without_yield = 64;
constexpr Duration longest_rest = 50ms;
/// A younger write may still be on its way to a replica: clients' writes time out before.
constexpr Duration in_flight_max = 10s;

AntiEntropy::AntiEntropy(AntiEntropyOptions options, Member& member, const Schema& schema, ReplicaService& service,
                         Replica& replica, Purger& purger)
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
      purger_(purger),
      log_(member.options.log.child("anti_entropy")),
      tasks_(member.ports.executor) {
  member.rpc.handle(rpc_method::range_hashes, [this](RpcRequest request) { return serve_hashes(std::move(request)); });
  member.rpc.handle(rpc_method::range_rows, [this](RpcRequest request) { return serve_rows(std::move(request)); });
}

AntiEntropy::~AntiEntropy() { tasks_.cancel(); }

void AntiEntropy::start() { tasks_.spawn(rounds()); }

RequestView AntiEntropy::view_of(const Shard& shard) const {
  return {metadata_.applied_index(), {{shard.id, shard.epoch}}};
}

std::vector<std::pair<Bytes, Bytes>> key_runs(uint32_t table, TokenRange range) {
  const Bytes begin = token_key(table, INT64_MIN), end = after_prefix(begin.substr(0, 4));
  auto above = [&](int64_t token) { return token == INT64_MAX ? end : token_key(table, token + 1); };
  if (range.after < range.to) return {{above(range.after), above(range.to)}};
  return {{begin, above(range.to)}, {above(range.after), end}};
}

/// Which leaf of the tree a token of the range falls into, and the range of a leaf.
static uint64_t span_of(TokenRange range) {
  const uint64_t span = static_cast<uint64_t>(range.to) - static_cast<uint64_t>(range.after);
  return span == 0 ? UINT64_MAX : span;
}
static size_t leaf_of(TokenRange range, int64_t token) {
  const uint64_t at = static_cast<uint64_t>(token) - static_cast<uint64_t>(range.after) - 1;
  return std::min<size_t>(leaves - 1, at / (span_of(range) / leaves + 1));
}
static TokenRange leaf_range(TokenRange range, size_t leaf) {
  const uint64_t width = span_of(range) / leaves + 1;
  const uint64_t after = static_cast<uint64_t>(range.after) + width * leaf;
  const bool last = width * (leaf + 1) >= span_of(range) || leaf + 1 == leaves;
  return {static_cast<int64_t>(after), last ? range.to : static_cast<int64_t>(after + width)};
}

Task<Result<AntiEntropy::Hashes>> AntiEntropy::own_hashes(uint32_t table, TokenRange range, int64_t until_s) {
  Hashes hashes{std::vector<uint64_t>(leaves)};
  PurgeWalk walk(until_s);
  Instant began = executor_.now();
  size_t bytes = 0;
  for (const auto& [from, to] : key_runs(table, range)) {
    if (from >= to) continue;
    auto it = replica_.iterate({from, to, false});
    for (it.seek_first(); it.valid(); it.next()) {
      CO_TRY(const KeyParts parts, split_key(it.key()));
      uint64_t& leaf = hashes.leaves[leaf_of(range, parts.token)];
      CO_TRY(const auto purged, walk.next(parts, it.value()));
      const BytesView value = purged ? BytesView(*purged) : it.value();
      if (!value.empty()) leaf = hash_combine(hash_combine(leaf, xxh3(it.key())), xxh3(value));
      bytes += bytes_for_key + it.value().size();
      if (bytes < bytes_in_turn) continue;
      hashing_ += executor_.now() - began;
      co_await long_turn();
      began = executor_.now();
      bytes = 0;
    }
    CO_TRY_STATUS(it.status());
  }
  hashing_ += executor_.now() - began;
  hashes.first_s = walk.first_s();
  co_return hashes;
}

// Requests for hashes name a point in time, and answers end with Hashes::first_s.

static Bytes encode_range(const RequestView& view, uint32_t table, TokenRange range, int64_t until_s) {
  Bytes bytes;
  ByteWriter out(bytes);
  view.encode(out);
  out.u32_le(table);
  out.u64_le(static_cast<uint64_t>(range.after));
  out.u64_le(static_cast<uint64_t>(range.to));
  out.u64_le(static_cast<uint64_t>(until_s));
  return bytes;
}

/// Of a shard that moves: what was taken under an earlier epoch is in the store, and this node will not go back behind
/// the present one, before it is compared.
Task<Status> AntiEntropy::close_epochs(const RequestView& view) {
  const auto moves = [&](const auto& entry) {
    const Shard* shard = cluster_.shard(entry.first);
    return shard != nullptr && shard->moving();
  };
  if (std::ranges::none_of(view.shards, moves)) co_return Status{};
  CO_TRY_STATUS(co_await service_.fence());
  co_return co_await replica_.sync();
}

Task<Result<Bytes>> AntiEntropy::serve_hashes(RpcRequest request) {
  ByteReader in(request.payload);
  CO_TRY(const RequestView view, RequestView::decode(in));
  const uint32_t table = in.u32_le();
  const auto after = static_cast<int64_t>(in.u64_le()), to = static_cast<int64_t>(in.u64_le());
  const auto until_s = static_cast<int64_t>(in.u64_le());
  if (in.failed() || !in.at_end()) co_return fail(ErrorCode::corrupt, "a request for hashes is malformed");
  // Two replicas that both lost rows must not take one another for complete.
  if (service_.rebuilding() && !gave_up_lost_rows_)
    co_return fail(ErrorCode::unavailable, "node {} is being rebuilt", self_);
  CO_TRY_STATUS(co_await service_.admit(view, request.deadline));
  CO_TRY_STATUS(co_await close_epochs(view));
  CO_TRY(const Hashes hashes, co_await own_hashes(table, {after, to}, until_s));
  Bytes reply;
  ByteWriter out(reply);
  for (uint64_t hash : hashes.leaves) out.u64_le(hash);
  out.u64_le(static_cast<uint64_t>(hashes.first_s));
  co_return reply;
}

Task<Result<AntiEntropy::Hashes>> AntiEntropy::hashes(NodeId node, const RequestView& view, uint32_t table,
                                                      TokenRange range, int64_t until_s, Instant deadline) {
  if (node == self_) co_return co_await own_hashes(table, range, until_s);
  CO_TRY(const Bytes reply,
         co_await rpc_.call(node, rpc_method::range_hashes, encode_range(view, table, range, until_s),
                            std::min(deadline, executor_.now() + rpc_timeout), RpcPriority::bulk));
  ByteReader in(reply);
  Hashes hashes;
  for (size_t i = 0; i < leaves; ++i) hashes.leaves.push_back(in.u64_le());
  hashes.first_s = static_cast<int64_t>(in.u64_le());
  if (in.failed() || !in.at_end()) co_return fail(ErrorCode::corrupt, "malformed hashes");
  co_return hashes;
}

// Rows travel as a ReadCommand for a run of keys and its ReadResult, which hold every version, tombstones included.

Task<Result<Bytes>> AntiEntropy::serve_rows(RpcRequest request) {
  ByteReader in(request.payload);
  CO_TRY(const RequestView view, RequestView::decode(in));
  CO_TRY(const ReadCommand command, ReadCommand::decode(in));
  CO_TRY_STATUS(co_await service_.admit(view, request.deadline));
  co_return replica_.read(command);
}

Task<Result<Bytes>> AntiEntropy::rows(NodeId node, const RequestView& view, const ReadCommand& command,
                                      Instant deadline) {
  if (node == self_) co_return replica_.read(command);
  Bytes request;
  ByteWriter out(request);
  view.encode(out);
  out.raw(command.encode());
  co_return co_await rpc_.call(node, rpc_method::range_rows, std::move(request),
                               std::min(deadline, executor_.now() + rpc_timeout), RpcPriority::bulk);
}

/// A row without its tombstones, as a planted bug sends it. Empty if nothing is left.
static Bytes without_tombstones(BytesView stored) {
  Row row;
  if (!decode_row(stored, row)) return {};
  row.deletion = {};
  row.collections.clear();
  std::erase_if(row.cells, [](const Cell& cell) { return cell.kind == Cell::Kind::tombstone; });
  Bytes value;
  if (!row.empty()) encode_row(row, value);
  return value;
}

/// Takes out what planted bugs forget. False: nothing is left.
bool AntiEntropy::spoil(Bytes& mutation) const {
  const bool ignores_tombstones = options_.defects.has(defect::repair_ignores_tombstones);
  if (!ignores_tombstones && !options_.defects.has(defect::range_tombstones_not_repaired)) return true;
  const auto view = MutationView::decode(mutation);
  Mutation rest(view->table, view->token, view->partition_key);
  for (const auto& change : view->changes) {
    if (change.place == Place::head) continue;
    const Bytes value = ignores_tombstones ? without_tombstones(change.value) : Bytes(change.value);
    if (!value.empty()) rest.add(change.place, change.clustering, value);
  }
  if (rest.empty()) return false;
  mutation = std::move(rest).take();
  return true;
}

Task<Status> AntiEntropy::deliver(const RequestView& view, NodeId to, Bytes mutation, Instant deadline) {
  if (to != self_)
    co_return co_await ReplicaService::bring(rpc_, to, view, mutation,
                                             std::min(deadline, executor_.now() + rpc_timeout), RpcPriority::bulk);
  std::vector<Bytes> own;
  own.push_back(std::move(mutation));
  co_return co_await service_.write_repair(view, std::move(own), deadline);
}

/// Writes what this node lacks (the first list) and what the peer lacks, side by side: one sync serves many.
Task<Status> AntiEntropy::bring_together(const RequestView& view, NodeId peer, std::vector<std::vector<Bytes>> repairs,
                                         Instant deadline, bool gently) {
  TaskGroup writing(executor_);
  Status outcome;
  size_t begun = 0;
  for (size_t side = 0; side < 2; ++side) {
    for (Bytes& mutation : repairs[side]) {
      if (!spoil(mutation)) continue;
      if (gently && ++begun % writes_without_yield == 0) co_await yield_now();
      ++(side == 0 ? counters_.rows_pulled : counters_.rows_pushed);
      writing.spawn(
          [](AntiEntropy& self, const RequestView& as, NodeId to, Bytes one, Instant until, Status& out) -> Task<void> {
            Status done = co_await self.deliver(as, to, std::move(one), until);
            if (!done && out) out = std::move(done);
          }(*this, view, side == 0 ? self_ : peer, std::move(mutation), deadline, outcome));
    }
  }
  co_await writing.join();
  co_return outcome;
}

/// After a page of a shard that moves: half of the time is for others, and the cluster's setting holds.
Task<void> AntiEntropy::rest(Instant began, uint64_t moved_bytes) {
  counters_.moved_bytes += moved_bytes;
  const Instant now = executor_.now();
  const uint64_t rate = uint64_t{cluster_.settings().move_mib_per_second} << 20;
  co_await sleep_until(
      std::max(now + std::min<Duration>(now - began, longest_rest), pace_.take(now, moved_bytes, rate)));
}

/// Of the cells and deletions of a mutation's rows; empty if it only deletes ranges or the partition.
static std::optional<int64_t> newest_timestamp_us(BytesView mutation) {
  std::optional<int64_t> newest;
  const auto note = [&](int64_t timestamp_us) { newest = std::max(newest.value_or(timestamp_us), timestamp_us); };
  const MutationView view = MutationView::split(mutation).value_or(MutationView());
  Row row;
  for (const auto& change : view.changes) {
    if (change.place == Place::head || !decode_row(change.value, row)) continue;
    note(row.deletion.timestamp_us);
    if (row.has_marker) note(row.marker.timestamp_us);
    for (const CollectionDeletion& collection : row.collections) note(collection.deletion.timestamp_us);
    for (const Cell& cell : row.cells) note(cell.timestamp_us);
  }
  return newest;
}

/// The repairs that no write in flight explains.
static uint64_t count_missed(const std::vector<std::vector<Bytes>>& repairs, int64_t now_s) {
  const int64_t settled_us = now_s * 1'000'000 - in_flight_max / 1us;
  uint64_t missed = 0;
  for (const std::vector<Bytes>& of_replica : repairs)
    for (const Bytes& mutation : of_replica) missed += newest_timestamp_us(mutation).value_or(INT64_MAX) < settled_us;
  return missed;
}

/// Brings what two replicas hold in a token range together, a page at a time.
Task<Status> AntiEntropy::exchange(const RequestView& view, uint32_t table, NodeId peer, TokenRange range,
                                   Instant deadline, bool gently) {
  for (const auto& [from, to] : key_runs(table, range)) {
    ReadCommand command;
    command.table = table;
    command.single = false;
    command.from = from;
    command.to = to;
    command.row_limit = rows_at_once;
    command.now_s = executor_.clock().wall_now().us / 1'000'000;
    bool more = from < to;
    while (more) {
      const Instant began = executor_.now();
      CO_TRY(const Bytes own, co_await rows(self_, view, command, deadline));
      CO_TRY(const Bytes theirs, co_await rows(peer, view, command, deadline));
      if (gently) co_await yield_now();
      std::vector<ReadResult> both(2);
      CO_TRY(both[0], ReadResult::decode(own));
      CO_TRY(both[1], ReadResult::decode(theirs));
      CO_TRY(MergedResults merged, merge_results(command, both));
      uint64_t moved_bytes = theirs.size();
      for (const Bytes& pushed : merged.repairs[1]) moved_bytes += pushed.size();
      // A new replica of a shard that moves has missed nothing.
      const uint64_t missed = gently ? 0 : count_missed(merged.repairs, command.now_s);
      CO_TRY_STATUS(co_await bring_together(view, peer, std::move(merged.repairs), deadline, gently));
      // Replicas delete the rows of a dropped table one after the other.
      if (schema_.table(table) != nullptr) counters_.repaired += missed;
      if (gently) co_await rest(began, moved_bytes);
      more = !merged.merged.complete;
      command.from = std::move(merged.merged.next);
    }
  }
  co_return Status{};
}

Task<Status> AntiEntropy::repair_with(const Shard& shard, uint32_t table, NodeId peer, Instant deadline, bool gently) {
  const RequestView view = view_of(shard);
  const TokenRange range = shard.range;  // the shard itself may go away meanwhile
  ++counters_.compared;
  const ShardId id = shard.id;
  const int64_t until_s = purger_.until_s(shard, table);
  CO_TRY(const Hashes own, co_await hashes(self_, view, table, range, until_s, deadline));
  CO_TRY(const Hashes theirs, co_await hashes(peer, view, table, range, until_s, deadline));
  purger_.found(id, table, std::min(own.first_s, theirs.first_s));
  if (own.leaves == theirs.leaves) co_return Status{};
  ++counters_.differing;
  for (size_t leaf = 0; leaf < leaves; ++leaf)
    if (own.leaves[leaf] != theirs.leaves[leaf])
      CO_TRY_STATUS(co_await exchange(view, table, peer, leaf_range(range, leaf), deadline, gently));
  co_return Status{};
}

Task<Status> AntiEntropy::repair_shard(ShardId id, bool all_peers, Instant deadline) {
  // Twice round the peers: what the last one had, the first one lacks after one round.
  for (int round = 0; round < 2; ++round) {
    const uint64_t differing = counters_.differing;
    const Shard* shard = cluster_.shard(id);
    if (shard == nullptr || !shard->holds(self_)) co_return Status{};
    for (uint32_t table : replicated_tables(schema_, shard->scope)) {
      // The shard may change or go away in every step.
      shard = cluster_.shard(id);
      if (shard == nullptr) co_return Status{};
      if (shard->replicas.size() == 1) {
        CO_TRY(const Hashes own, co_await own_hashes(table, shard->range, purge_nothing));
        purger_.found(id, table, own.first_s);
        continue;
      }
      for (NodeId peer : std::vector<NodeId>(shard->replicas)) {
        shard = cluster_.shard(id);
        if (shard == nullptr) co_return Status{};
        if (peer == self_) continue;
        if (!liveness_.up(peer)) {
          if (all_peers) co_return fail(ErrorCode::unavailable, "node {} is down", peer);
          continue;
        }
        CO_TRY_STATUS(co_await repair_with(*shard, table, peer, deadline));
      }
    }
    if (counters_.differing == differing) break;
  }
  co_return Status{};
}

Task<Status> AntiEntropy::compare_all(const Shard& shard, NodeId peer, Instant deadline) {
  if (schema_.keyspace(shard.scope) == nullptr) co_return Status{};
  const std::vector<uint32_t> tables = replicated_tables(schema_, shard.scope);
  for (uint32_t table : tables) CO_TRY_STATUS(co_await repair_with(shard, table, peer, deadline, true));
  // A replica that was asked for nothing has closed no epoch.
  if (!tables.empty()) co_return Status{};
  CO_TRY(const Hashes none, co_await hashes(peer, view_of(shard), 0, shard.range, purge_nothing, deadline));
  co_return Status{};
}

Task<Status> AntiEntropy::catch_up(Shard shard, MemberChange change, Instant deadline) {
  CO_TRY_STATUS(co_await close_epochs(view_of(shard)));
  std::set<NodeId> asked;
  Status last;
  for (NodeId node : shard.replicas) {
    const bool goes = std::ranges::find(shard.target, node) == shard.target.end() && !change.is_dead(node);
    Status compared;
    if (node != self_ && !liveness_.up(node)) {
      compared = fail(ErrorCode::unavailable, "node {} is down", node);
    } else if (node != self_) {
      compared = co_await compare_all(shard, node, deadline);
    }
    if (!compared && (goes || compared.error().code == ErrorCode::wrong_epoch)) co_return compared;
    if (compared)
      asked.insert(node);
    else
      last = compared;
  }
  if (!cluster_.may_move(shard, change, [&](NodeId node) { return asked.contains(node); })) co_return last;
  co_return co_await replica_.sync();
}

Task<Status> AntiEntropy::rebuild(Instant deadline) {
  std::vector<ShardId> own;
  for (const auto& [id, shard] : cluster_.shards())
    if (shard.holds(self_)) own.push_back(id);
  for (ShardId id : own) CO_TRY_STATUS(co_await repair_shard(id, true, deadline));
  co_return co_await replica_.sync();
}

/// The first live replica of a shard compares it with the others; where it is alone, it looks what may be forgotten.
bool AntiEntropy::looks_after(const Shard& shard) const {
  auto first = std::ranges::find_if(shard.replicas, [&](NodeId node) { return liveness_.up(node); });
  return first != shard.replicas.end() && *first == self_;
}

AntiEntropy::Progress AntiEntropy::progress() const {
  Progress found;
  for (const auto& [id, shard] : cluster_.shards()) {
    if (!looks_after(shard) || shard.replicas.size() == 1) continue;
    ++found.shards;
    auto known = seen_.find(id);
    if (known == seen_.end() || known->second.writes == UINT64_MAX) continue;
    found.compared += executor_.now() - known->second.at < options_.again_after;
    if (!found.last || *found.last < known->second.at) found.last = known->second.at;
  }
  return found;
}

Task<void> AntiEntropy::rounds() {
  while (true) {
    co_await sleep_for(std::max<Duration>(options_.pause, rests_for * std::exchange(hashing_, {})));
    if (seen_.size() > cluster_.shards().size())
      std::erase_if(seen_, [&](const auto& entry) { return cluster_.shard(entry.first) == nullptr; });
    // The shard that was not looked at for longest, of those that this node looks after.
    std::optional<ShardId> next;
    const uint64_t writes = replica_.counters().writes;
    for (const ShardId id : cluster_.shards_near(self_)) {
      const Shard& shard = *cluster_.shard(id);
      if (!looks_after(shard)) continue;
      auto known = seen_.find(id);
      // A sole replica has no peer to differ from, and purges only old data: even the first look can wait.
      if (known == seen_.end() && shard.replicas.size() == 1)
        known = seen_.emplace(id, Seen{executor_.now(), UINT64_MAX}).first;
      if (known != seen_.end() && (known->second.writes == writes || shard.replicas.size() == 1) &&
          executor_.now() - known->second.at < options_.again_after)
        continue;
      if (known == seen_.end()) {
        next = id;
        break;
      }
      if (!next || known->second.at < seen_.at(*next).at) next = id;
    }
    if (!next) continue;
    const Instant began = executor_.now();
    const Shard shard = *cluster_.shard(*next);
    Status repaired = co_await repair_shard(*next, false, began + rpc_timeout * 6);
    if (!repaired) log_.debug("comparing shard {}: {}", *next, repaired.error().to_string());
    if (repaired) co_await purger_.compared(shard, began);
    seen_[*next] = {executor_.now(), repaired ? writes : UINT64_MAX};
  }
}

Task<Result<std::vector<Difference>>> AntiEntropy::verify_once(Suspect& suspect, Instant deadline) {
  std::vector<Difference> found;
  const TablePtr table = schema_.table(suspect.table);
  if (cluster_.shard(suspect.shard) == nullptr || table == nullptr) co_return found;
  const Shard shard = *cluster_.shard(suspect.shard);
  const int64_t until_s = purger_.latest_until_s(*table);
  std::optional<std::pair<NodeId, std::vector<uint64_t>>> first;
  for (NodeId node : shard.replicas) {
    if (!liveness_.up(node)) {
      found.push_back({shard.id, table->keyspace, table->name, node, node, 0, "unavailable: it is down"});
      continue;
    }
    auto hashed = co_await hashes(node, view_of(shard), table->number, shard.range, until_s, deadline);
    if (!hashed) {
      if (executor_.now() >= deadline) co_return fail(ErrorCode::timeout, "verifying took too long");
      found.push_back({shard.id, table->keyspace, table->name, node, node, 0, hashed.error().to_string()});
      continue;
    }
    if (!first) {
      first = {node, std::move(hashed->leaves)};
      continue;
    }
    std::vector<bool>& differs = suspect.leaves.try_emplace({first->first, node}, leaves, true).first->second;
    for (size_t leaf = 0; leaf < leaves; ++leaf)
      differs[leaf] = differs[leaf] && first->second[leaf] != hashed->leaves[leaf];
    if (const auto ranges = static_cast<uint64_t>(std::ranges::count(differs, true)))
      found.push_back({shard.id, table->keyspace, table->name, first->first, node, ranges, ""});
  }
  co_return found;
}

Task<Result<std::vector<Difference>>> AntiEntropy::verify(Instant deadline, Duration patience) {
  constexpr Duration between_looks = 100ms;
  constexpr int looks_least = 4;
  std::vector<Suspect> suspects;
  for (const auto& [id, shard] : cluster_.shards())
    if (const Keyspace* keyspace = schema_.keyspace(shard.scope))
      for (const TablePtr& table : keyspace->tables_and_views()) suspects.push_back({id, table->number, {}});
  Instant until;
  for (int look = 1;; ++look) {
    const Instant began = executor_.now();
    std::vector<Difference> found;
    for (Suspect& suspect : std::exchange(suspects, {})) {
      CO_TRY(const auto differences, co_await verify_once(suspect, deadline));
      if (!differences.empty()) suspects.push_back(std::move(suspect));
      std::ranges::copy(differences, std::back_inserter(found));
    }
    const Instant now = executor_.now();
    if (look == 1) until = now + patience;
    const bool is_down = std::ranges::any_of(found, [&](const Difference& each) { return !liveness_.up(each.b); });
    const bool has_time = patience > 0s && (now < until || look < looks_least) && now + 2 * (now - began) < deadline;
    if (found.empty() || is_down || !has_time) co_return found;
    co_await sleep_for(between_looks);
  }
}

}  // namespace asterism::tables
