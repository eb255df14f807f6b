// Compares the rows of an instance's standbys with those of its primary. Their pages may differ, so it asks in SQL.
#pragma once

#include "services/databases/server/overseer.h"

namespace asterism::databases {

/// Each difference in words, also those that servers have found in the base backup. Leaves out servers that do not
/// serve, and tables that change or are locked meanwhile.
Task<std::vector<std::string>> compare_rows(Member& member, InstanceGroup& group, Survey found, Instant deadline);

}  // namespace asterism::databases
