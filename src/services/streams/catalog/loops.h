// Finds the views that would read what they write, also through other views and their sinks. Pure.
#pragma once

#include <set>

#include "services/streams/catalog/schema.h"

namespace asterism::streams {

/// Resolves the names of tables in databases. A table's name has several spellings, and a table shares its rows with
/// its partitions and the views over it.
struct TableNames {
  struct Name {
    std::string user, database, table;  // the name is resolved with the user's search path
    auto operator<=>(const Name&) const = default;
  };
  /// The resolved names, each with its FeedShape::tables.
  std::map<Name, std::vector<std::string>> known{};
  /// The unresolved names that a check has needed, and has compared only by their spelling.
  std::set<Name> unknown{};
};

/// Checks that the view would not read its own sink. It need not be in the schema yet. Errors: invalid_parameter_value.
SqlStatus check_no_loop(const Schema& schema, const Relation& view, const proto::Sink& sink, TableNames& names);

}  // namespace asterism::streams
