// Finds the views that would read what they write, also through other views and their sinks. Pure.
#pragma once

#include <set>

#include "services/streams/catalog/schema.h"

namespace asterism::streams {

/// What the names of tables in databases stand for. A table has several spellings, and shares its rows with its
/// partitions and the views over it.
struct TableNames {
  struct Name {
    std::string user, database, table;  // the user's search path counts
    auto operator<=>(const Name&) const = default;
  };
  /// Each with its FeedShape::tables.
  std::map<Name, std::vector<std::string>> known{};
  /// Those that a check has needed, and has compared only by their spelling.
  std::set<Name> unknown{};
};

/// The view need not be in the schema. Errors: invalid_parameter_value.
SqlStatus check_no_loop(const Schema& schema, const Relation& view, const proto::Sink& sink, TableNames& names);

}  // namespace asterism::streams
