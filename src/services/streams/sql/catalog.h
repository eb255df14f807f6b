// The relations that statements can name.
#pragma once

#include <map>
#include <memory>

#include "services/streams/dataflow/plan.h"

namespace asterism::streams {

/// Those of WITH (name = value). A name alone has the value "true".
using RelationOptions = std::map<std::string, std::string, std::less<>>;

/// The type that a column's values have in another service, where this dialect gives them another one.
struct ColumnOrigin {
  std::string column;  // "table.column"
  std::string type;    // as FeedShape::Column::type
  /// As in FeedShape::Column.
  bool is_string = true, keeps_equality = true, keeps_order = true;
  bool operator==(const ColumnOrigin&) const = default;
};
/// By the places of the columns that have one.
using Origins = std::map<uint32_t, ColumnOrigin>;

struct Relation {
  enum class Kind : uint8_t {
    table,              // changed by INSERT, UPDATE, DELETE and COPY
    source,             // a topic or files
    view,               // its plan takes its place in each query
    materialized_view,  // its rows are kept up to date
    system,             // of pg_catalog or information_schema
  };

  RelationId id = 0;
  Kind kind = Kind::table;
  /// See full_name().
  std::string name;
  /// Hidden ones come last, but for those that were dropped from a table.
  Columns columns{};
  /// Of a table.
  std::vector<uint32_t> primary_key{};
  /// Of a source: the columns by whose first ones it finds rows without reading all.
  std::vector<uint32_t> lookup_key{};
  /// Of a table: by column, the SQL text of its DEFAULT, or nothing. Empty if no column has one.
  std::vector<std::string> defaults{};
  /// Of both kinds of view, and of a source that upserts. For all but a materialized view the planner puts it in the
  /// relation's place, and does not resolve its inputs again: a source's plan reads that source's records.
  std::shared_ptr<const Plan> plan{};
  /// The ORDER BY of a plain view, whose plan yields what only this needs behind the columns.
  std::vector<SortKey> order{};
  /// Rows are never retracted.
  bool only_appends = false;
  /// The relations that a view's text names.
  std::vector<RelationId> uses{};
  RelationOptions options{};
  std::string definition{};  // of a view: the text of its query
  std::string owner{};
  std::string schema{};  // empty for public
  /// Of a table, for its last columns, which ALTER TABLE has added: their values in the rows that were there.
  Row added_values{};
  /// Of a source in another service, and of the views that pass its columns on. See origins.h.
  Origins origins{};
  /// Of such a source: it was declared by a release that notes origins, so a column without one had its own type.
  bool knows_origins = false;
};

inline constexpr std::string_view public_schema = "public", system_schema = "pg_catalog",
                                  information_schema = "information_schema";

/// The one name by which grants, backups and metrics know a relation: "schema.name", but in public only the name.
inline std::string full_name(std::string_view schema, std::string_view name) {
  return schema.empty() || schema == public_schema ? std::string(name) : fmt::format("{}.{}", schema, name);
}
inline std::string_view schema_name(const Relation& relation) {
  return relation.schema.empty() ? public_schema : relation.schema;
}
/// Its name within its schema.
inline std::string_view own_name(const Relation& relation) {
  return std::string_view(relation.name).substr(relation.schema.empty() ? 0 : relation.schema.size() + 1);
}
/// Of its primary key, as a constraint and as an index.
inline std::string key_name(const Relation& table) { return fmt::format("{}_pkey", own_name(table)); }
/// The columns that each stored row has.
inline size_t first_width(const Relation& table) { return table.columns.size() - table.added_values.size(); }

/// Whether it is a table of columns, or will be one.
inline bool names_iceberg(const Relation& relation) {
  const auto format = relation.options.find("format");
  return format != relation.options.end() && format->second == "iceberg";
}

/// Relations of other services that need no declaration have such ids, which no definition refers to.
inline constexpr RelationId first_known_id = RelationId{1} << 61, first_system_id = RelationId{1} << 62;
constexpr bool is_known(RelationId id) { return id >= first_known_id && id < first_system_id; }

class Catalog {
 public:
  /// Null if there is none. `schema` is empty where the statement names none.
  virtual std::shared_ptr<const Relation> find(std::string_view schema, std::string_view name) const = 0;
  /// For the relations that a statement reads through a view. Where it yields null, they get no Input::prefix.
  virtual std::shared_ptr<const Relation> with_id(RelationId) const { return nullptr; }
  /// Whether relations can be created in it.
  virtual bool has_schema(std::string_view name) const { return name == public_schema; }
  /// The schemas of search_path that exist.
  virtual std::vector<std::string> path() const { return {std::string(public_schema)}; }
  /// pg_class.oid.
  virtual int64_t oid_of(const Relation& relation) const { return static_cast<int64_t>(relation.id); }

 protected:
  ~Catalog() = default;
};

/// Of names of relations and columns. The parser cuts longer ones, as PostgreSQL does.
inline constexpr size_t name_bytes_max = 63;

}  // namespace asterism::streams
