#include "services/databases/server/own_disk.h"

#include "engine/group/stored_map.h"
#include "engine/runtime/io.h"
#include "engine/runtime/timeout.h"

namespace asterism::databases {

static constexpr Duration disk_ask_limit = 1s, restart_point_pause = 1s, reclaim_look_pause = 5s;

Task<DiskSpace> measure_disk(const ServiceContext& context) {
  const uint64_t free_bytes = (co_await free_space(context.disk)).value_or(DiskSpace::free_bytes_max);
  co_return DiskSpace{.node = context.self,
                      .free_bytes = std::min(free_bytes, DiskSpace::free_bytes_max),
                      .reserve_bytes = reserve_for_databases(context.member.log_files.reserve().bytes())};
}

Task<std::vector<DiskSpace>> ask_disks(Member& member, std::vector<NodeId> nodes, uint32_t instance) {
  const auto answers =
      co_await member.rpc.call_all(nodes, method::disk_space, std::to_string(instance), disk_ask_limit);
  std::vector<DiskSpace> disks;
  for (size_t i = 0; i < nodes.size(); ++i)
    if (proto::DiskReport report; answers[i] && report.ParseFromString(*answers[i]))
      disks.push_back({.node = nodes[i], .free_bytes = report.free_bytes(), .reserve_bytes = report.reserve_bytes()});
  co_return disks;
}

std::string nearly_full_words(const ServiceContext& context, const DiskSpace& disk) {
  return fmt::format("the disk of {} is nearly full", context.member.cluster.name_of(disk.node));
}

Task<Status> await_next_look(Postmaster& server, DiskSpace disk, Duration idle,
                             std::function<uint64_t()> stored_bytes) {
  const uint64_t before = stored_bytes();
  co_await sleep_for(disk.look_pause());
  (void)co_await with_timeout(idle, server.until([&] { return stored_bytes() != before; }));
  co_return server.status();
}

/// A standby removes WAL only at a restart point, for which it needs a new checkpoint of the primary.
static Task<void> make_restart_points(const Standby& standby, Catalog& catalog) {
  for (uint64_t replayed = 0;; co_await sleep_for(restart_point_pause)) {
    if (standby.replayed() == replayed) continue;
    replayed = standby.replayed();
    // The server may still be starting, and makes one by itself within 30 s.
    (void)co_await catalog.run("CHECKPOINT");
  }
}

Task<Status> watch_standbys_disk(Postmaster& server, const Standby& standby, Catalog& catalog,
                                 std::function<bool()> is_promoted) {
  const auto stored_bytes = [&] {
    const Instance& instance = server.group.known();
    return instance.wal_end() + instance.upload().bytes() + standby.replayed();
  };
  TaskGroup restart_points(server.context.executor);
  while (true) {
    const DiskSpace disk = co_await measure_disk(server.context);
    if (is_promoted()) co_return Status();
    const NodeId primary{server.group.known().primary()};
    if (disk.is(Fullness::exhausted) && primary && primary != server.context.self)
      co_return fail(ErrorCode::no_space, "{}", nearly_full_words(server.context, disk));
    server.set_thrift({.removes_wal = disk.is(Fullness::pressed)});
    if (!disk.is(Fullness::pressed))
      restart_points.cancel();
    else if (restart_points.size() == 0)
      restart_points.spawn(make_restart_points(standby, catalog));
    CO_TRY_STATUS(co_await await_next_look(server, disk, idle_look_pause, stored_bytes));
  }
}

Task<void> reclaim_deleted(const ServiceContext& context, InstanceGroup& group) {
  // One of these changes with each deletion.
  const auto contents = [&] {
    const Instance& instance = group.known();
    return std::tuple(instance.generation(), instance.wal_start(), instance.last_base_id(), instance.bases_size());
  };
  auto reclaimed = contents();
  for (;; co_await sleep_for(reclaim_look_pause)) {
    while (!group.has_replica() || group.known().has_garbage() || contents() == reclaimed)
      co_await group.changed.wait();
    const auto collected = contents();
    // The store gets the deletions meanwhile.
    co_await sleep_for(group::StoredMap::held_time_max);
    const DiskSpace disk = co_await measure_disk(context);
    if (!disk.is(Fullness::pressed)) continue;
    StateStore& store = context.member.state();
    const KeyValueStore::Range range = group::StoredMap::range_of(group.id());
    const uint64_t rewritten_bytes = std::min(store.map().file_bytes_between(range.first, range.last),
                                              group.known().wal_end() - group.known().wal_start());
    // A compaction that finds no room stops all groups of the node.
    if (rewritten_bytes >= disk.room_until(Fullness::exhausted)) continue;
    reclaimed = collected;
    if (const Status freed = co_await store.reclaim({range}, KeyValueStore::LargeValues::stay); !freed)
      context.log.warning("the disk of PostgreSQL's old WAL is not freed: {}", freed.error().message);
  }
}

}  // namespace asterism::databases
