// What each node does for its own disk. See docs/internals/database-disks.md.
#pragma once

#include "services/databases/server/catalog.h"
#include "services/databases/server/standby.h"
#include "services/databases/state/disk_space.h"

namespace asterism::databases {

/// Measures the free space. A disk that gives no answer counts as having room: its failure shows in the writes.
Task<DiskSpace> measure_disk(const ServiceContext& context);
/// Returns the disk space of the nodes that answer, as it will be once their standbys of `instance` have caught up.
Task<std::vector<DiskSpace>> ask_disks(Member& member, std::vector<NodeId> nodes, uint32_t instance);
std::string nearly_full_words(const ServiceContext& context, const DiskSpace& disk);

/// Waits for the disk's look_pause(), and then until `stored_bytes` differs from its value at the call, or for `idle`.
Task<Status> await_next_look(Postmaster& server, DiskSpace disk, Duration idle, std::function<uint64_t()> stored_bytes);
inline constexpr Duration idle_look_pause = 2s;

/// Makes a standby remove its old WAL when its disk is pressed. Ends at the promotion, or with no_space when the server
/// must stop so that it does not crash.
Task<Status> watch_standbys_disk(Postmaster& server, const Standby& standby, Catalog& catalog,
                                 std::function<bool()> is_promoted);

/// Compacts away what the group has deleted, whenever the disk is pressed. It never ends.
Task<void> reclaim_deleted(const ServiceContext& context, InstanceGroup& group);

}  // namespace asterism::databases
