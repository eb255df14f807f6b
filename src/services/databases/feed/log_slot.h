// The one permanent slot that keeps a database's log for all views, and the temporary copies that they read.
#pragma once

#include "front/feeds/change_log.h"
#include "services/databases/server/link.h"

namespace asterism::databases {

struct LogSlot {
  std::string name;
  uint64_t confirmed = 0;
};

// The links are logical replication connections of the node's superuser.

/// Creates the slot if the database has none, or has lost it.
Task<Result<LogSlot>> find_or_create_log_slot(Link& link, uint64_t random);
/// Returns the slot's name, or "" if there is no slot. Here and in inherit_log_slot(), an ordinary link will do.
Task<Result<std::string>> name_of_log_slot(Link& link);
/// Creates the slot on the new shard of a split, and drops any slot of an earlier attempt.
Task<Status> inherit_log_slot(Link& link, std::string name);
/// Creates a temporary copy of the slot for the session, and returns the copy.
Task<Result<LogSlot>> copy_log_slot(Link& link, std::string slot, uint64_t random);
/// See ChangeLogs::release().
Task<Status> advance_log_slot(Link& link, std::vector<ChangeLogs::Need> needs);
/// Returns what each of these readers needs of one shard's log.
std::vector<ChangeLogs::Need> needs_in(std::span<const ChangeLogs::ShardNeeds> readers, size_t shard);

/// Lists the instance's databases that have a log slot, as a JSON array.
inline constexpr const char* list_log_slots_sql =
    "SELECT to_json(ARRAY(SELECT database FROM pg_replication_slots WHERE slot_name ~ '^asterism_views_')) "
    "-- list_log_slots";
std::string drop_log_slot_sql(std::string_view database);

}  // namespace asterism::databases
