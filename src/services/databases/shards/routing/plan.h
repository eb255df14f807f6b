// Decides which shards run a statement, or why none can. Pure. See docs/internals/database-shards.md.
#pragma once

#include "services/databases/shards/routing/copy_rows.h"
#include "services/databases/shards/routing/insert_selection.h"

namespace asterism::databases::shards {

enum class Way : uint8_t {
  first_shard,
  any_shard,         // it reads only reference tables
  one_shard,         // that of its keys
  gather,            // a read of the mirrors, which fetch rows from the shards
  each_shard,        // each does its own part
  insert_rows,       // the rows are divided
  copy_rows,         // likewise
  insert_selection,  // likewise, as a cursor yields them
  reference_write,   // the first shard runs it, and the others repeat its changes
  definition,        // all shards run it, and the layout may change
  maintenance,       // all shards run it outside a transaction
  refused,
};

/// What holds for all values of the parameters. It refers to the statement and to the layout.
struct Plan {
  /// If all of these are on one shard, that one runs the statement unchanged.
  std::vector<KeyTerm> keys{};
  Way otherwise = Way::first_shard;
  Error refusal{};
  std::string gather_text{};
  std::optional<InsertRows> rows{};
  std::optional<InsertSelection> selection{};
  std::optional<CopyFormat> copy{};

  bool reads_data = true;  // so that its snapshot matters
  bool writes = false;
  bool reads_undistributed = false;  // tables, beside the mirrors
  bool reads_last_value = false;     // of a sequence, which is a matter of one server's session
  bool is_held = false;              // a cursor WITH HOLD
  bool distributes = false;          // it calls a function that changes the kind of a table
  bool alters_reference = false;
  bool is_explained = false;  // as text
  bool is_only_explained = false;
};

/// The session's temporary tables and views, which only the first shard has.
using TemporaryNames = std::set<std::string, std::less<>>;

/// Not for the statements that control the session.
Plan plan_statement(const Statement& statement, const Layout& layout, const TemporaryNames& temporary);
/// For a statement that has succeeded.
void note_temporary_names(const Statement& statement, TemporaryNames& temporary);

struct Route {
  Way way = Way::first_shard;
  size_t shard = 0;  // of Way::one_shard
};
Route route_of(const Plan& plan, const Arguments& arguments, const ShardMap& map);

}  // namespace asterism::databases::shards
