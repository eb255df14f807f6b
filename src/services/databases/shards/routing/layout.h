// What a router must know of a sharded database's tables. Pure.
#pragma once

#include <map>
#include <set>

#include "services/databases/shards/routing/shard_map.h"
#include "services/databases/shards/routing/sql_errors.h"

namespace asterism::databases::shards {

struct Table {
  enum class Kind : uint8_t {
    local,        // only the first shard has its rows
    reference,    // each shard has all rows
    distributed,  // each shard has the rows of its keys
    spanning,     // a view over a distributed table
  };
  Kind kind = Kind::local;
  std::string schema{}, name{};
  // The fields below apply to a distributed table.
  std::string key{};
  KeyKind key_kind = KeyKind::integer;
  std::string key_default{};  // an expression; NULL without one
  bool is_key_always_generated = false;
  std::vector<std::string> columns{};
  std::vector<std::string> column_types{};    // without domains and lengths, to which a cast would cut a value
  std::vector<std::string> copied_columns{};  // the columns of a COPY without a column list
  std::string mirror_schema{};                // has a table of the same name with the rows of all shards
  std::vector<std::string> mirror_parts{};    // each shard's foreign table in that schema
};

struct Layout {
  uint64_t version = 0;  // the version of the tables' definitions; a split keeps it
  ShardMap map;
  /// The tables by name. A local table is listed only if a table of another kind has the same name.
  std::multimap<std::string, Table, std::less<>> tables;
  /// The functions whose source names a distributed table.
  std::set<std::string, std::less<>> spanning_functions;
  /// The types that users and extensions have created, as pg_shards.types() lists them.
  std::string own_types;

  /// Parses the result of pg_shards.layout(). Errors: corrupt.
  static Result<Layout> parse(std::string_view json);
  /// Returns null for a local or unknown table. Errors: a refusal() if the result would depend on the search path.
  Result<const Table*> find(std::string_view schema, std::string_view name) const;
};

}  // namespace asterism::databases::shards
