// Decides which shards run a statement, or why none can. Pure. See docs/internals/database-shards.md.
#pragma once

#include "services/databases/shards/routing/copy_rows.h"
#include "services/databases/shards/routing/insert_selection.h"

namespace asterism::databases::shards {

enum class Way : uint8_t {
  first_shard,
  any_shard,         // the statement reads only reference tables
  one_shard,         // the shard of the statement's keys
  gather,            // a read of the mirrors, which fetch rows from the shards
  each_shard,        // each shard does its own part
  insert_rows,       // an INSERT's rows are divided among the shards
  copy_rows,         // a COPY's rows are divided among the shards
  insert_selection,  // a SELECT's rows are divided as a cursor returns them
  reference_write,   // the first shard runs it, and the others repeat its changes
  definition,        // all shards run it, and the layout may change
  maintenance,       // all shards run it outside a transaction
  refused,
};

/// The part of a statement's routing that is the same for all parameter values. Refers to the statement and the layout.
struct Plan {
  /// If all of these keys are on one shard, that shard runs the statement unchanged.
  std::vector<KeyTerm> keys{};
  Way otherwise = Way::first_shard;
  Error refusal{};
  std::string gather_text{};
  std::optional<InsertRows> rows{};
  std::optional<InsertSelection> selection{};
  std::optional<CopyFormat> copy{};

  bool reads_data = true;  // the statement reads data, so its snapshot matters
  bool writes = false;
  bool reads_undistributed = false;  // reads local or reference tables, besides the mirrors
  bool reads_last_value = false;     // calls currval() or lastval(), which depend on one server's session
  bool is_held = false;              // a cursor WITH HOLD
  bool distributes = false;          // calls a function that changes the kind of a table
  bool alters_reference = false;
  bool is_explained = false;  // an EXPLAIN in text format
  bool is_only_explained = false;
};

/// The session's temporary tables and views, which only the first shard has.
using TemporaryNames = std::set<std::string, std::less<>>;

/// Plans any statement except those that control the session.
Plan plan_statement(const Statement& statement, const Layout& layout, const TemporaryNames& temporary);
/// Updates `temporary` after a statement has succeeded.
void note_temporary_names(const Statement& statement, TemporaryNames& temporary);

struct Route {
  Way way = Way::first_shard;
  size_t shard = 0;  // set for Way::one_shard
};
Route route_of(const Plan& plan, const Arguments& arguments, const ShardMap& map);

}  // namespace asterism::databases::shards
