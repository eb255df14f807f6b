#include "front/service/service_backup.h"

#include "engine/cluster/member.h"
#include "engine/storage/frozen_map.h"

namespace asterism {

namespace {

constexpr size_t pairs_at_once_bytes = 1 << 20, pairs_at_once = 2000;
constexpr Duration backup_leader_poll = 20ms;

}  // namespace

std::unexpected<Error> exists_already(std::string_view what) {
  return fail(ErrorCode::already_exists, "the cluster already has {}: --replace overwrites it", what);
}

Task<void> plan_at_leader(Member& member, ShardId id, std::string part, std::string what, Instant deadline,
                          BackupPlan& plan) {
  while (const GroupInfo* group = member.cluster.groups().find(id)) {
    if (const NodeId leader = member.live_leader(*group)) {
      plan.parts.push_back({.name = std::move(part), .node = leader});
      co_return;
    }
    if (member.ports.executor.now() >= deadline) {
      plan.lacking.push_back(fmt::format("{}: group {} has no quorum", what, id));
      co_return;
    }
    co_await sleep_for(backup_leader_poll);
  }
}

Task<Status> save_pairs(const FrozenMap& map, Bytes from, Bytes to, BackupWriter& out) {
  while (true) {
    std::vector<Bytes> records;
    size_t bytes = 0;
    Bytes last;
    CO_TRY_STATUS(map.scan(from, to, [&](BytesView key, BytesView value) {
      records.push_back(BackupPair{.key = key, .value = value}.encode());
      bytes += records.back().size();
      last = key;
      return bytes < pairs_at_once_bytes && records.size() < pairs_at_once;
    }));
    CO_TRY_STATUS(map.status());
    if (records.empty()) co_return Status();
    for (const Bytes& record : records) CO_TRY_STATUS(co_await out.add({}, record));
    from = last + '\0';
  }
}

Task<Result<std::vector<std::pair<Bytes, Bytes>>>> read_pairs(BackupReader& in) {
  std::vector<std::pair<Bytes, Bytes>> pairs;
  for (size_t bytes = 0; bytes < pairs_at_once_bytes && pairs.size() < pairs_at_once;) {
    CO_TRY(const std::optional<Bytes> record, co_await in.next_content());
    if (!record) break;
    CO_TRY(const BackupPair pair, BackupPair::decode(*record));
    pairs.emplace_back(pair.key, pair.value);
    bytes += record->size();
  }
  co_return pairs;
}

}  // namespace asterism
