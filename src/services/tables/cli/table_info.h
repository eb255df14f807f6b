// A table's schema and nodes, for import and export.
#pragma once

#include <algorithm>

#include <string>
#include <vector>

#include "services/tables/cli/cql_access.h"
#include "services/tables/language/type.h"

namespace asterism {

struct TableColumn {
  enum class Kind : uint8_t { partition, clustering, plain };  // plain: static too
  std::string name;
  tables::DataType type;
  Kind kind = Kind::plain;
  int position = 0;  // within the key
  bool is_static = false;
};

struct TableInfo {
  std::string keyspace, table;
  std::vector<TableColumn> columns;  // the partition key, the clustering columns, then the others by name

  bool has_counters() const { return columns.back().type.kind() == tables::TypeKind::counter; }
  std::string quoted_name() const;
  std::vector<std::string> partition_key() const;  // quoted
};

/// "shop.orders", each part as CQL writes it. Errors: invalid_argument.
Status parse_table_name(const std::string& text, std::string& keyspace, std::string& table);
/// Errors: not_found, saying so of the keyspace or the table; those of the client.
Task<Result<TableInfo>> read_table(cql::CqlClient& client, std::string keyspace, std::string table, Instant deadline);
/// The column that people mean by a name: as it is, as CQL reads it, or one of another case where there is one only.
/// Null: none, or several.
const TableColumn* find_column(const TableInfo& table, std::string_view name);
/// `names` of the table's columns in that order; all where it is empty. Errors: invalid_argument.
Result<std::vector<TableColumn>> choose_columns(const TableInfo& table, const std::vector<std::string>& names);
/// "a,b" to names as they are in the schema: quoted ones keep their case, others fold.
std::vector<std::string> split_names(const std::string& text);

struct ClientRing {
  using Token = std::pair<int64_t, size_t>;  // and its node's index

  /// The node that answers comes first. At the end, without tokens, come the named ones that the cluster knows by
  /// another address.
  std::vector<Address> nodes;
  std::vector<Token> tokens;  // sorted; each ends a range that its node owns

  /// The index of the node; 0 if there are no tokens.
  size_t owner_of(int64_t token) const {
    if (tokens.empty()) return 0;
    const auto end = std::ranges::lower_bound(tokens, token, {}, &Token::first);
    return (end == tokens.end() ? tokens.front() : *end).second;
  }
};

/// Errors: those of the client.
Task<Result<ClientRing>> read_ring(cql::CqlClient& client, std::vector<Address> named, Instant deadline);

/// Returns the statement's id, which is the same on every node. Errors: those of the client and of error_of().
Task<Result<Bytes>> prepare_statement(cql::CqlClient& client, std::string text, Instant deadline);

/// An ERROR response, as an Error: unavailable where another attempt may succeed, else invalid_argument.
Error error_of(const cql::wire::ErrorResponse& error);
bool may_succeed_later(cql::wire::CqlErrorCode code);

}  // namespace asterism
