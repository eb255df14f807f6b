#include "services/databases/shards/cluster/common_cut.h"

#include "engine/base/ascii.h"
#include "engine/base/hash.h"
#include "services/databases/shards/cluster/node_sessions.h"

namespace asterism::databases::shards {

static constexpr Duration cut_call_limit = 10s;

std::string ShardCut::text() const { return fmt::format("{}@{}@{}@{}", instance, timeline, position, id); }

std::optional<ShardCut> ShardCut::parse(std::string_view text) {
  std::string_view rest = text;
  const auto take_number = [&] { return parse_unsigned(take_until(rest, '@')).value_or(0); };
  ShardCut cut{.instance = std::string(take_until(rest, '@')),
               .timeline = take_number(),
               .position = take_number(),
               .id = take_number()};
  if (cut.text() != text) return std::nullopt;
  return cut;
}

Result<Instance> ShardCut::of(Instance later) const {
  auto& bases = *later.mutable_bases();
  while (!bases.empty() && bases.rbegin()->end() > position) bases.RemoveLast();
  if (bases.empty() || latest_timeline(later) != timeline || later.wal_end() < position)
    return fail(ErrorCode::wrong_epoch, "the shard {} has changed since the backup began", instance);
  later.set_wal_end(position);
  return later;
}

/// While no shard decides, a decided transaction is prepared or committed in all its groups, and no other has committed
/// in any.
Task<Result<std::vector<ShardCut>>> find_common_cut(Executor& executor, Groups& groups, Sessions& sessions,
                                                    std::vector<Directory::Entry> shards) {
  NodeSessions own(executor, groups, sessions);
  std::vector<std::unique_ptr<Link>> links;
  for (const Directory::Entry& shard : shards) {
    CO_TRY(links.emplace_back(), co_await own.log_in(shard));
  }
  for (const auto& link : links) CO_TRY_STATUS(co_await link->query("BEGIN; LOCK pg_shards.decisions IN SHARE MODE"));
  std::vector<ShardCut> cuts;
  uint64_t id = shards[0].shard().id();
  for (const Directory::Entry& shard : shards) {
    CO_TRY(const Instance instance, co_await groups.instance(shard.number()).fetch(cut_call_limit));
    if (instance.bases().empty()) co_return fail(ErrorCode::unavailable, "the shard {} has no data", shard.name());
    cuts.push_back({.instance = shard.name(), .timeline = latest_timeline(instance), .position = instance.wal_end()});
    id = hash_combine(id, instance.wal_end());
  }
  for (ShardCut& cut : cuts) cut.id = id | 1;
  // This also shows that each lock has lasted.
  for (const auto& link : links) CO_TRY_STATUS(co_await link->query("COMMIT"));
  co_return cuts;
}

}  // namespace asterism::databases::shards
