// A secondary index as the schema has it, and what a query asks of one.
#pragma once

#include <map>
#include <string>

#include "services/tables/language/text_analysis.h"
#include "services/tables/language/type.h"

namespace asterism::tables {

/// What is indexed of a column. `simple` and `full` mean its whole value, the latter for a frozen collection.
enum class IndexTarget : uint8_t { simple = 0, values = 1, keys = 2, entries = 3, full = 4 };

/// The word of CQL, in lower case.
std::string_view to_string(IndexTarget target);
/// The type of the indexed values; for entries, that of the map's values. The target must fit the column's type.
const DataType& indexed_type(const DataType& of_column, IndexTarget target);

struct Index {
  static constexpr std::string_view text_options[] = {"ascii", "case_sensitive", "normalize"};
  /// All but the first tune Cassandra's approximate search, and have no effect.
  static constexpr std::string_view vector_options[] = {"similarity_function", "construction_beam_width",
                                                        "maximum_node_connections", "optimize_for"};

  std::string name;    // unique in its keyspace
  std::string column;  // cannot be renamed or dropped while the index exists
  IndexTarget target = IndexTarget::simple;
  std::string class_name = {};  // of a storage-attached index (SAI), as USING spelled it; empty for a legacy index
  std::map<std::string, std::string> options = {};

  bool is_sai() const { return !class_name.empty(); }
  TextAnalysis analysis() const;
  bool operator==(const Index&) const = default;
};

/// Names the entries of an index on a replica. Indexes that differ only in name or class share their entries.
struct IndexId {
  uint32_t table = 0;   // Table::number
  uint32_t column = 0;  // Column::id
  IndexTarget target = IndexTarget::simple;
  TextAnalysis analysis = {};

  void encode(ByteWriter& out) const;
  /// Makes `in` fail if the bytes are malformed.
  static IndexId decode(ByteReader& in);
  auto operator<=>(const IndexId&) const = default;
};

/// Asks for the rows that have a term (terms.h) in [from, to).
struct IndexLookup {
  IndexId index;
  Bytes from, to;
};

}  // namespace asterism::tables
