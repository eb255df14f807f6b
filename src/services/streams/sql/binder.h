// The functions that bind each kind of node. They call one another as the grammar nests.
#pragma once

#include "services/streams/sql/pipeline.h"

namespace asterism::streams::sql {

// bind_expression.cc

SqlResult<Expression> bind_expression(Block& block, const Node& node);
SqlResult<Expressions> bind_list(Block& block, const Node& list);
/// A boolean; `construct` names its place for errors.
SqlResult<Expression> bind_condition(Block& block, const Node& node, std::string_view construct);
/// The conjuncts of the block's current clause, which may be absent.
SqlResult<Expressions> bind_conjuncts(Block& block, const Node& node);
/// The index of a ParamRef in Context::parameters, which grow to have it.
SqlResult<size_t> parameter_index(Context& context, const Node& reference);
/// The name of a function or an operator, from a list in which pg_catalog may precede it.
SqlResult<std::string_view> built_in_name(const Node& names);
/// Accepts the collations that sort by bytes.
SqlStatus check_collation(const Node& clause);

// bind_operator.cc and bind_array.cc

/// Of an A_Expr.
SqlResult<Expression> bind_operator(Block& block, const Node& node);
/// The fields of a row constructor, or else the one value.
SqlResult<Expressions> bind_row(Block& block, const Node& node);
/// Compares two results of bind_row().
SqlResult<Expression> compare_rows(Context& context, std::string_view name, Expressions left, Expressions right);
/// value IN (items).
SqlResult<Expression> is_among(Context& context, const Expression& value, Expressions items);
/// `value operator ANY (array)`, and ALL.
SqlResult<Expression> bind_quantified(Block& block, const Node& node, std::string_view name, bool is_all);
/// Of an A_ArrayExpr, whose elements get their common type, or are cast to `element`.
SqlResult<Expression> bind_array(Block& block, const Node& node);
SqlResult<Expression> bind_array_of(Block& block, const Node& node, Type element);
/// Of an A_Indirection: subscripts and slices.
SqlResult<Expression> bind_indirection(Block& block, const Node& node);

// bind_aggregate.cc and bind_window.cc. `call` is a FuncCall.

std::optional<CallKind> aggregate_named(std::string_view name);
/// Binds the arguments, in the block's current clause, and the FILTER.
SqlResult<AggregateCall> bind_aggregate_call(Block& block, const Node& call, std::string_view name);
/// For a call without OVER.
SqlResult<Expression> bind_aggregate(Block& block, const Node& call, std::string_view name);
/// Of a GroupingFunc.
SqlResult<Expression> bind_grouping(Block& block, const Node& node);
/// The placeholder of an aggregate in the block, or of an aggregate over the call's window.
SqlResult<Expression> add_aggregate(Block& block, AggregateCall aggregate);
SqlResult<Expression> add_window_aggregate(Block& block, const Node& call, const AggregateCall& aggregate);
/// Binds the FILTER of the call into the aggregate.
SqlStatus bind_aggregate_filter(Block& block, const Node& call, AggregateCall& aggregate);
/// The clause in which the arguments of a call are bound, if the block's clause allows an aggregate or a window.
SqlResult<Clause> aggregate_arguments_clause(const Block& block);
SqlResult<Clause> window_arguments_clause(const Block& block);
bool is_window_function(std::string_view name);
/// For a call with OVER.
SqlResult<Expression> bind_window(Block& block, const Node& call, std::string_view name);
/// Sets Block::named_windows from the WINDOW clause.
SqlStatus name_windows(Block& block, const Node& clause);

// bind_statistics.cc

/// corr, covar_pop, covar_samp and those that begin with regr_.
bool is_statistic_of_pairs(std::string_view name);
SqlResult<Expression> bind_statistic(Block& block, const Node& call, std::string_view name);

// bind_arguments.cc

/// The arguments of a FuncCall. Where the function makes JSON or counts, a row is bound as jsonb.
SqlResult<Expressions> bind_arguments(Block& block, const Node& call, std::string_view name);

// set_functions.cc

bool is_set_function(std::string_view name);
/// In a select list. `field` chooses among several columns, and may be empty.
SqlResult<Expression> bind_set_call(Block& block, const Node& call, std::string_view name, std::string_view field = {});
/// Whether an item of FROM calls a function that returns a set.
bool is_set_item(const Node& item);
/// For such an item. Its arguments may read `left`, which may be null; then Source::lateral is set. `keeps_left`: it is
/// the right side of a left join.
SqlResult<Source> bind_set_item(Context& context, const Node& item, Enclosing enclosing, const Source* left,
                                bool keeps_left = false);

// bind_call.cc and session_functions.cc

/// Of a FuncCall.
SqlResult<Expression> bind_call(Block& block, const Node& call);
/// Of a SortBy.
SqlResult<Direction> direction_of(const Node& sort);
/// Of an SQLValueFunction.
SqlResult<Expression> bind_value_function(Context& context, const Node& node);
/// None if no session function has that name and number of arguments.
SqlResult<std::optional<Expression>> session_function(Context& context, std::string_view name,
                                                      const Expressions& arguments);
/// Errors: feature_not_supported, for what depends on the session or on the catalog.
SqlStatus refuse_in_view(const Context& context, std::string_view name);

// catalog_functions.cc

/// None if no function of that name reads the catalog.
SqlResult<std::optional<Expression>> catalog_function(Block& block, std::string_view name,
                                                      const Expressions& arguments);
/// For a TypeCast to regclass or its like, which yields the oid. None for other types.
SqlResult<std::optional<Expression>> bind_identifier_cast(Block& block, const Node& cast);
/// What a cast to text, or a result, has for the `value` of `node`: the name, if that yields such an oid.
SqlResult<Expression> printed_identifier(Block& block, const Node& node, Expression value);
/// Whether the value is a column of the catalog whose subscripts begin at 0, as those of an int2vector do.
bool is_vector(const Block& block, const Expression& value);
/// The sum of an integer and a constant.
SqlResult<Expression> plus_constant(Context& context, Expression subscript, int64_t distance);

// bind_from.cc and table_functions.cc

SqlResult<Source> bind_from(Context& context, const Node& items, Enclosing enclosing);
/// A relation or a WITH query, before it gets its alias.
struct Table {
  uint32_t rows = 0;
  std::string name;
  Columns columns;
  std::vector<uint32_t> primary_key{};
  std::vector<SortKey> order{};    // see Source::order
  std::vector<SortKey> arrival{};  // see Source::arrival
};
SqlResult<Table> bind_table(Context& context, std::string_view schema, std::string_view name);
/// `alias` may be absent.
SqlResult<Source> with_alias(Table table, const Node& alias);
/// Of a RangeFunction.
SqlResult<Table> bind_table_function(Context& context, const Node& item);
/// The argument of changes(), if that is the only item of a SelectStmt's FROM clause; else null.
SqlResult<std::shared_ptr<const Relation>> followed_relation(Context& context, const Node& select);

// bind_select.cc

struct Outputs {
  Expressions values;
  Columns columns;  // of the first values
};
/// Binds a select list, or that of RETURNING. Literals keep the type unknown.
SqlResult<Outputs> bind_outputs(Block& block, const Node& list);
/// A SelectStmt that is neither VALUES nor a set operation.
SqlResult<Rows> bind_select(Context& context, const Node& select, Enclosing enclosing);
/// Applies the ORDER BY, LIMIT and OFFSET of VALUES or of a set operation.
SqlResult<Rows> sort_and_limit(Context& context, Rows rows, const Node& select, Enclosing enclosing);
/// The argument of "LIMIT" or "OFFSET"; none if it is absent or null.
SqlResult<std::optional<uint64_t>> bind_count(Context& context, const Node& node, std::string_view construct);

// bind_query.cc and bind_with.cc

/// Any SelectStmt.
SqlResult<Rows> bind_query(Context& context, const Node& select, Enclosing enclosing = {});
/// Adds the queries of a WithClause, which may be absent, to Context::common_tables.
SqlStatus bind_with(Context& context, const Node& clause, Enclosing enclosing);
/// The set operation of a SelectStmt, without its other clauses.
SqlResult<Rows> combine_sides(Context& context, const Node& select, const Rows& left, const Rows& right);
/// Of a SubLink.
SqlResult<Expression> bind_subquery(Block& block, const Node& link);
/// Collects rows of expressions without columns, and yields their operator.
class ValuesBuilder {
 public:
  ValuesBuilder(Block& block, std::vector<Type> types) : block_(block), types_(std::move(types)) {}
  /// Before add(), if the rows read outer values.
  void correlate(Correlation& correlation);
  SqlStatus add(Expressions row);
  uint32_t finish();

 private:
  Block& block_;
  std::vector<Type> types_;
  std::optional<Pipeline> correlated_;
  std::vector<Row> constant_rows_;
  std::vector<uint32_t> computed_rows_;  // operators, for rows with subqueries
};

// The statements: bind.cc chooses among these.

/// SELECT: a statement::Select or a statement::Follow.
SqlResult<Statement> bind_reading(Context& context, const Node& select);
SqlResult<Statement> bind_insert(Context& context, const Node& insert);
/// UPDATE and DELETE.
SqlResult<Statement> bind_change(Context& context, const Node& change);
SqlResult<Statement> bind_truncate(Context& context, const Node& truncate);
SqlResult<Statement> bind_copy(Context& context, const Node& copy);
/// `text` is Syntax::text.
SqlResult<Statement> bind_create_table(Context& context, const Node& create, std::string_view text);
SqlResult<Statement> bind_create_view(Context& context, const Node& create, std::string_view text);
SqlResult<Statement> bind_create_table_as(Context& context, const Node& create);
SqlResult<Statement> bind_create_schema(const Node& create);
SqlResult<Statement> bind_drop(Context& context, const Node& drop);
SqlResult<Statement> bind_rename(Context& context, const Node& rename);
SqlResult<Statement> bind_set_schema(Context& context, const Node& move);
SqlResult<Statement> bind_alter_table(Context& context, const Node& statement, std::string_view text);
SqlResult<Statement> bind_refresh(Context& context, const Node& refresh);
/// Whether the statement is CALL reconcile(…) or CALL acknowledge(…).
bool names_view_procedure(const Node& statement);
SqlResult<Statement> bind_view_procedure(Context& context, const Node& call);
SqlResult<Statement> bind_transaction(const Node& transaction);
SqlResult<Statement> bind_set(const Node& set);
SqlResult<Statement> bind_fetch(const Node& fetch);

// What ALTER shares with CREATE and DROP: bind_definition.cc.

/// Errors: invalid_schema_name, insufficient_privilege.
SqlStatus check_takes_relations(const Context& context, std::string_view schema);
/// `object` is the parser's: "OBJECT_TABLE".
SqlResult<Relation::Kind> kind_named(const Node& statement, std::string_view object);
/// Appends a ColumnDef to the table's columns and defaults.
SqlStatus add_column(Context& context, Relation& table, const Node& definition, std::string_view text);
/// The text of the expression behind SET DEFAULT.
std::string altered_default_text(std::string_view text, const Node& expression);

// What statements that write have in common: write_targets.cc.

/// `action` is for the error: "insert into". Errors: undefined_table, wrong_object_type.
SqlResult<std::shared_ptr<const Relation>> writable_table(Context& context, const Node& name, std::string_view action);
/// The places of a list of ResTarget or String; those of all visible columns if it is absent.
SqlResult<std::vector<uint32_t>> target_columns(const Relation& table, const Node& list);
/// The column's DEFAULT, or null.
SqlResult<Expression> default_of(Context& context, const Relation& table, size_t place);
/// Stored literals are read in UTC, so one that means another time in the session's zone gets its offset.
SqlStatus set_default(Context& context, Relation& table, size_t place, std::string text);

}  // namespace asterism::streams::sql
