// What is known while one statement is bound: its parameters, its relations, and the operators built so far.
#pragma once

#include "services/streams/sql/graph.h"
#include "services/streams/sql/origins.h"
#include "services/streams/sql/syntax.h"

namespace asterism::streams::sql {

/// A column as a query can name it.
struct Field {
  Column column;
  uint32_t place = 0;  // in the rows of the FROM clause
};
using Fields = std::vector<Field>;

/// What `name.column` and `name.*` refer to.
struct Range {
  std::string name;
  Fields fields{};
  std::vector<uint32_t> primary_key{};  // places
  bool is_scalar = false;               // of a function with one column, which the name alone refers to
  bool may_be_absent = false;           // an outer join may replace its row by nulls
};

struct Scope {
  std::vector<Range> ranges{};
  Fields fields{};  // what unqualified names and `*` refer to
};

/// Columns of a FROM clause that stand for values of an enclosing query, because an item or a join reads those.
struct OuterColumns {
  uint32_t domain = 0;   // an operator that is yet to be replaced by the values' combinations
  uint32_t first = 0;    // the place of the first column
  Expressions values{};  // in the terms of the enclosing block
};

/// A bound FROM clause, or an item of one.
struct Source {
  uint32_t rows = 0;  // an operator
  Scope scope{};
  /// Of one subquery, WITH query or plain view with ORDER BY, by places in `rows`.
  std::vector<SortKey> order{};
  /// The order in which its functions yield their rows. It decides where ORDER BY does not, also in an aggregate.
  std::vector<SortKey> arrival{};
  std::vector<OuterColumns> outer{};
  /// Of a function that reads the items before it: the operator with their columns and its own. `rows` then only
  /// tells the types.
  std::optional<uint32_t> lateral{};
  /// Of a LATERAL subquery: which of its rows belong to a row of the items before it, by the columns of both.
  Expressions ties{};
};

/// The operator's columns from place `first` on, under one name.
Source source_of(uint32_t rows, std::string name, const Columns& columns, uint32_t first = 0);
/// Gives the first visible columns the names of an alias list. `owner` is for the error: "table \"t\"".
SqlStatus rename_columns(Columns& columns, const Node& names, std::string_view owner);

struct CommonTable {
  std::string name;
  uint32_t rows = 0;
  Columns columns{};
  std::vector<SortKey> order{};
  bool is_bound = true;  // WITH RECURSIVE brings all its names into scope at once
  size_t reads = 0;
};

/// Bounds what a statement builds before it is optimized.
inline constexpr size_t binding_bytes_max = 256 << 20;
inline constexpr size_t built_operators_max = 4 * operators_max;
/// Bounds the stack that queries within queries take.
inline constexpr size_t query_depth_max = 100;

class Context {
 public:
  enum class Purpose : uint8_t { query, write, view, materialized_view };

  Context(const Catalog& relations, Parameters& given, const SessionFacts& facts)
      : catalog(relations), parameters(given), session(facts) {}

  bool is_for_view() const { return purpose == Purpose::view || purpose == Purpose::materialized_view; }

  /// For the first of a name's three parts, which may be empty. Errors: feature_not_supported.
  SqlStatus check_database(std::string_view name) const;
  /// Looks a relation up; `name` is a RangeVar. Errors: undefined_table.
  SqlResult<std::shared_ptr<const Relation>> find(const Node& name) const;
  SqlResult<std::shared_ptr<const Relation>> find(std::string_view schema, std::string_view name) const;
  /// The operator for a relation's rows: its scan, or the plan that takes its place.
  uint32_t rows_of(const std::shared_ptr<const Relation>& relation);
  /// Adds the relation to `uses`, once.
  void note_use(const std::shared_ptr<const Relation>& relation);
  /// A relation that the plan reads. Null if the catalog does not tell.
  std::shared_ptr<const Relation> relation_with(RelationId id) const;

  /// Call it in each loop that adds operators. Errors: statement_too_complex.
  SqlStatus check_size() const;
  /// Takes the operators and optimizes them. `root` yields the result, which `order` sorts. Errors also: those of
  /// TracedPlan::comparisons.
  SqlResult<Plan> take_plan(uint32_t root, std::span<const SortKey> order = {});
  /// Sets the plan of the recursion that an Input::relation numbers. The graph keeps its operators. Errors: as
  /// take_plan().
  SqlStatus plan_recursion(RelationId number, uint32_t root, bool is_distinct);
  /// Of the result of a plan that reads this statement's relations.
  TracedPlan trace(const Plan& plan, std::span<const SortKey> order = {}) const;
  /// Whether a relation that is named so far may have a column with a ColumnOrigin.
  bool may_read_origins() const;

  const Catalog& catalog;
  Parameters& parameters;
  const SessionFacts& session;
  Purpose purpose = Purpose::query;
  Graph graph;
  Budget budget{binding_bytes_max};
  std::vector<std::shared_ptr<const Relation>> uses;
  std::vector<CommonTable> common_tables;  // those in scope, the innermost last
  size_t recursion_count = 0;
  size_t expression_depth = 0, query_depth = 0;
  bool emits_at_close = false;                          // of a materialized view
  bool lacks_values = false;                            // nulls stand for parameters
  std::optional<std::vector<statement::Set>> settings;  // by set_config(); none where that is not allowed

 private:
  SqlResult<Plan> finish_plan(Plan built, uint32_t root, std::span<const SortKey> order);

  std::map<RelationId, std::shared_ptr<const Recursion>> recursions_;
  std::map<RelationId, std::pair<std::shared_ptr<const Relation>, uint32_t>> read_;  // each with its operator
};

}  // namespace asterism::streams::sql
