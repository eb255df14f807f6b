// Statements whose names and types are resolved, and whose queries are planned.
#pragma once

#include "front/sql/copy_data.h"
#include "services/streams/sql/catalog.h"
#include "services/streams/types/zone.h"

namespace asterism::streams {

struct Query {
  /// It yields `columns`, and behind them what only `order` needs. LIMIT and OFFSET are among its operators.
  Plan plan;
  Columns columns;
  std::vector<SortKey> order{};
  /// The relations that the text names, for which the user needs the permission to read.
  std::vector<std::shared_ptr<const Relation>> uses{};
};

struct CopyFormat : postgres_sql::CopyDialect {
  Zone zone{};  // the session's
};

namespace statement {

/// A text without a statement.
struct Empty {};

/// SET and RESET. An empty name is RESET ALL.
struct Set {
  std::string name;
  std::optional<std::string> value{};  // none: the default
  bool is_local = false;
};

struct Select {
  Query query;
  std::optional<CopyFormat> copy{};  // COPY … TO STDOUT
  std::string parquet_path{};        // instead: COPY … TO this file of the cluster
  std::vector<Set> settings{};       // its calls of set_config()
};

/// SELECT … FROM changes(name), which never ends. The rows of changes() are `step` and `diff`, both bigint, and the
/// relation's columns.
struct Follow {
  std::shared_ptr<const Relation> relation;
  std::vector<Expression> conditions, outputs;  // over those rows
  Columns columns;
  std::optional<uint64_t> limit{};
  std::optional<CopyFormat> copy{};
};

/// INSERT, UPDATE, DELETE and TRUNCATE of one table. Each row of the query is one row's change: a boolean for whether a
/// row is removed, that row; a boolean for whether one is added, that row; and the values of RETURNING. Added values
/// have their columns' types and limits. Constraints are the caller's to check. Query::uses has the table
/// if the statement reveals its rows: by WHERE, RETURNING or DO UPDATE.
struct Write {
  enum class Kind : uint8_t { insert, update, remove, truncate };
  Kind kind = Kind::insert;
  std::shared_ptr<const Relation> table;
  Query query;
  Columns returning{};
};

/// COPY … FROM STDIN.
struct CopyIn {
  std::shared_ptr<const Relation> table;
  std::vector<uint32_t> columns;  // those of the table that each line has
  Row defaults;                   // for all columns of the table
  CopyFormat format;
};

/// CREATE TABLE, VIEW and MATERIALIZED VIEW. The relation has no id and no owner yet. A table is of the kind `table`
/// whatever its options are, and these are not checked.
struct Create {
  Relation relation;
  bool if_not_exists = false;
  std::vector<std::shared_ptr<const Relation>> uses{};
  std::optional<Query> rows{};  // of CREATE TABLE AS
  bool or_replace = false;      // of a materialized view
};

struct CreateSchema {
  std::string name;
  bool if_not_exists = false;
};

struct Drop {
  Relation::Kind kind = Relation::Kind::table;
  std::vector<std::string> names;  // as Relation::name, or of schemas
  bool if_exists = false, cascade = false, of_schemas = false;
  std::vector<std::string> missing{};  // the names that IF EXISTS has let pass
};

/// ALTER TABLE, VIEW or MATERIALIZED VIEW.
struct Alter {
  std::shared_ptr<const Relation> relation;
  /// It may differ in its name, its schema, its columns, their defaults and their added values.
  Relation altered;
  bool is_move = false;  // the new name must be free, even if it is the old one
  std::vector<std::string> notices{};
  /// Of an Iceberg table: the options of `altered` that SET or RESET has named.
  std::vector<std::string> parameters{};
};

/// REFRESH MATERIALIZED VIEW.
struct Refresh {
  std::shared_ptr<const Relation> view;
  /// Instead: CALL reconcile(view), or CALL acknowledge(view).
  enum class Call : uint8_t { none, reconcile, acknowledge };
  Call call = Call::none;
};

/// Its one column is "QUERY PLAN".
struct Explain {
  std::vector<std::string> lines;
  /// The lines show the plans of these relations, so the user needs the permission to read them.
  std::vector<std::shared_ptr<const Relation>> uses{};
  std::optional<Query> analyzed{};  // of EXPLAIN ANALYZE, which runs it
};

struct Transaction {
  enum class Kind : uint8_t { begin, commit, rollback, savepoint, release, rollback_to, set };
  Kind kind = Kind::begin;
  std::string savepoint{};
  std::string isolation{};  // in lower case, as it is written; empty if it is not
  std::optional<bool> is_read_only{};
};

struct Show {
  std::string name;
};

/// DECLARE … CURSOR FOR.
struct Declare {
  std::string cursor;
  std::variant<Select, Follow> rows;
};

/// FETCH, forward only.
struct Fetch {
  std::string cursor;
  std::optional<uint64_t> count{};  // none: all
};

/// CLOSE and DEALLOCATE, where an empty name means all; and DISCARD ALL.
struct Release {
  enum class Kind : uint8_t { cursor, statement, everything };
  Kind kind = Kind::cursor;
  std::string name{};
};

/// It has nothing to do here, and succeeds: ANALYZE, VACUUM, UNLISTEN, and CREATE INDEX without UNIQUE.
struct Ignored {
  std::string tag;     // of CommandComplete
  std::string notice;  // may be empty
};

}  // namespace statement

using Statement =
    std::variant<statement::Empty, statement::Select, statement::Follow, statement::Write, statement::CopyIn,
                 statement::Create, statement::CreateSchema, statement::Drop, statement::Alter, statement::Refresh,
                 statement::Explain, statement::Transaction, statement::Set, statement::Show, statement::Declare,
                 statement::Fetch, statement::Release, statement::Ignored>;

}  // namespace asterism::streams
