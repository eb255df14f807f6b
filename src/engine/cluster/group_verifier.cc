#include "engine/cluster/group_verifier.h"

#include <algorithm>

#include "engine/base/hash.h"
#include "engine/cluster/rpc_methods.h"
#include "engine/group/frozen_map.h"
#include "engine/raft/host.h"
#include "engine/runtime/io.h"

namespace asterism {

namespace {

constexpr Duration poll = 2ms, standstill_max = 1s, opening_pause = 100ms;
constexpr int tries = 20;  // while it is written to
constexpr std::string_view is_ahead = "it changes all the time";

/// On any thread.
uint64_t digest_of(const OrderedMap& map) {
  uint64_t digest = 0;
  (void)map.scan({}, Bytes(8, '\xff'), [&](BytesView key, BytesView value) {
    digest = digest * 31 + (xxh3(key) ^ (xxh3(value) * 3));
    return true;
  });
  return digest;
}

}  // namespace

GroupVerifier::GroupVerifier(Executor& executor, Disk& disk, Rpc& rpc, const ClusterState& cluster, raft::Host& host,
                             const StateStore& store)
    : executor_(executor), disk_(disk), rpc_(rpc), cluster_(cluster), host_(host), store_(store) {
  rpc.handle(rpc_method::group_digest, [this](RpcRequest request) { return serve_digest(std::move(request)); });
}

// Request: the group and the index at which the map is wanted, 0 for now, as varints. Answer: the index as varint and a
// checksum; `wrong_epoch` where the map is beyond that index already, or stands still before it.

Task<Result<Bytes>> GroupVerifier::serve_digest(RpcRequest request) {
  ByteReader in(request.payload);
  const ShardId group{in.varint()};
  const group::LogIndex wanted{in.varint()};
  struct Work {
    group::FrozenMap map;
    group::LogIndex index;
    uint64_t digest = 0;
  };
  std::shared_ptr<Work> work;
  const auto freeze = std::make_shared<raft::Host::AtIndex>([&](group::StoredMap& map) {
    work = std::make_shared<Work>(Work{group::FrozenMap(store_, group, map), map.applied()});
  });
  host_.at_index(group, wanted, freeze);
  group::LogIndex seen;
  for (Instant until = executor_.now() + standstill_max; !work;) {
    co_await host_.between_entries(group);
    if (work) break;
    group::StoredMap* map = host_.stored_map(group);
    if (in.failed() || map == nullptr) co_return fail(ErrorCode::not_found, "the group does not run there");
    if (wanted.value == 0 || map->applied() == wanted) {
      (*freeze)(*map);
      break;
    }
    if (map->applied() > wanted) co_return fail(ErrorCode::wrong_epoch, "{}", is_ahead);
    if (std::exchange(seen, map->applied()) != map->applied()) until = executor_.now() + standstill_max;
    if (executor_.now() >= std::min(until, request.deadline)) co_return fail(ErrorCode::wrong_epoch, "it lags behind");
    co_await sleep_for(poll);
  }
  Bytes answer;
  ByteWriter out(answer);
  out.varint(work->index.value);
  CO_TRY_STATUS(co_await run_blocking(disk_, [work] {
    work->digest = digest_of(work->map);
    return Status();
  }));
  CO_TRY_STATUS(work->map.status());
  out.u64_be(work->digest);
  co_return answer;
}

Task<Result<Bytes>> GroupVerifier::ask(NodeId node, ShardId group, group::LogIndex at, Instant deadline) {
  Bytes request;
  ByteWriter out(request);
  out.varint(group.value);
  out.varint(at.value);
  co_return co_await rpc_.call(node, rpc_method::group_digest, std::move(request), deadline);
}

/// What differs; nothing where all is well.
Task<std::string> GroupVerifier::compare(ShardId id, Instant deadline) {
  const auto name_of = [this](NodeId node) { return cluster_.name_of(node); };
  std::string problem;
  uint64_t before = 0;
  std::optional<NodeId> foremost;
  for (int attempt = 0; attempt < tries; ++attempt) {
    const GroupInfo* group = cluster_.groups().find(id);
    if (group == nullptr) co_return std::string();
    const std::string scope = group->scope;
    std::vector<NodeId> replicas = group->replicas;
    // The leader is ahead, so that the others reach its index. The metadata may still name an earlier one.
    if (const auto first = std::ranges::find(replicas, foremost.value_or(group->leader)); first != replicas.end())
      std::iter_swap(replicas.begin(), first);
    std::vector<Result<Bytes>> digests(replicas.size());
    digests[0] = co_await ask(replicas.front(), id, {}, deadline);
    if (digests[0]) {
      // A busy group is past that index by now: all replicas get one that lies ahead, at the pace since the last
      // attempt.
      const uint64_t index = ByteReader(*digests[0]).varint();
      const uint64_t ahead = attempt % 2 == 1 && before != 0 && index > before ? (index - before) * (attempt + 1) : 0;
      before = index;
      TaskGroup asking(executor_);
      for (size_t i = ahead > 0 ? 0 : 1; i < replicas.size(); ++i)
        asking.spawn([](Task<Result<Bytes>> asked, Result<Bytes>& into) -> Task<void> {
          into = co_await std::move(asked);
        }(ask(replicas[i], id, group::LogIndex{index + ahead}, deadline), digests[i]));
      co_await asking.join();
      // A replica that has just started may be at index 0, which the others take for "now".
      for (Result<Bytes>& each : digests)
        if (each && ByteReader(*each).varint() > index + ahead) each = fail(ErrorCode::wrong_epoch, "{}", is_ahead);
    }
    const auto odd = std::ranges::find_if(digests, [&](const auto& each) { return !each || *each != *digests[0]; });
    if (odd == digests.end()) co_return std::string();
    const std::string name = name_of(replicas[odd - digests.begin()]);
    if (*odd) co_return fmt::format("{} on {} differs from that on {}", scope, name, name_of(replicas[0]));
    problem = fmt::format("{} on {}: {}", scope, name, odd->error().message);
    if (odd->error().code != ErrorCode::wrong_epoch && odd->error().code != ErrorCode::not_found) break;
    if (odd->error().message == is_ahead) foremost = replicas[odd - digests.begin()];
    if (odd->error().code == ErrorCode::not_found) co_await sleep_for(opening_pause);
  }
  co_return problem;
}

Task<std::vector<std::string>> GroupVerifier::verify(std::string kind, Instant deadline) {
  std::vector<ShardId> groups;
  for (const auto& [id, group] : cluster_.groups().all())
    if (group.scope.starts_with(kind + "/")) groups.push_back(id);
  std::vector<std::string> differences;
  for (ShardId group : groups)
    if (std::string found = co_await compare(group, deadline); !found.empty()) differences.push_back(std::move(found));
  co_return differences;
}

}  // namespace asterism
