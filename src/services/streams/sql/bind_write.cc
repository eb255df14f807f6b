// Binds INSERT, UPDATE, DELETE and TRUNCATE to queries that yield the changes of a table.
#include <set>

#include "services/streams/sql/binder.h"
#include "services/streams/sql/pipeline.h"

namespace asterism::streams::sql {

namespace {

using statement::Write;

Expressions nulls_for(const Relation& table) {
  Expressions nulls;
  for (const Column& column : table.columns) nulls.push_back(constant(column.type));
  return nulls;
}

/// The columns of a change as statement::Write describes them, without those of RETURNING.
Expressions change_of(Expression removes, Expressions removed, bool adds, Expressions added) {
  Expressions change = list_of(std::move(removes));
  append_all(change, std::move(removed));
  change.push_back(truth(adds));
  append_all(change, std::move(added));
  return change;
}

/// Builds a statement::Write.
class WriteBinder {
 public:
  WriteBinder(Context& context, const Node& statement, std::shared_ptr<const Relation> table)
      : context_(context), graph_(context.graph), statement_(statement), table_(std::move(table)) {
    const Node alias = statement["relation"]["alias"];
    name_ = alias ? alias["aliasname"].text() : own_name(*table_);
    context.purpose = Context::Purpose::write;
  }

  SqlResult<Statement> insert() {
    TRY(targets_, target_columns(*table_, statement_["cols"]));
    const Node select = statement_["selectStmt"];
    const bool is_plain_values = select["valuesLists"] && expect_only(select, {"valuesLists", "limitOption", "op"});
    TRY(const uint32_t rows, !select || is_plain_values ? inserted_values(select) : inserted_query(select));
    const Node conflict = statement_["onConflictClause"];
    if (conflict) TRY_STATUS(check_conflict_target(conflict));
    if (!conflict || table_->primary_key.empty()) return finish(Write::Kind::insert, additions(rows));
    TRY(const uint32_t changes, conflict["targetList"] ? upserts(rows, conflict) : new_keys(rows));
    return finish(Write::Kind::insert, changes);
  }

  /// UPDATE, DELETE or TRUNCATE.
  SqlResult<Statement> change(Write::Kind kind) {
    Block block = block_at(0, "WHERE");
    TRY(Expressions conditions, bind_conjuncts(block, statement_["whereClause"]));
    const bool adds = kind == Write::Kind::update;
    TRY(Expressions added, adds ? updated_row(block, statement_["targetList"], 0) : nulls_for(*table_));
    Pipeline pipeline(block, context_.rows_of(table_));
    TRY_STATUS(pipeline.filter(std::move(conditions)));
    TRY_STATUS(pipeline.project(change_of(truth(true), row_at(0), adds, std::move(added))));
    return finish(kind, pipeline.rows());
  }

 private:
  uint32_t width() const { return static_cast<uint32_t>(table_->columns.size()); }
  Expressions row_at(size_t first) const { return columns_at(types_of(table_->columns), first); }

  /// The table's columns are in its scope, from place `first` on.
  Block block_at(uint32_t first, std::string_view clause) const {
    return {
        .context = context_, .scope = source_of(0, name_, table_->columns, first).scope, .clause = {.name = clause}};
  }

  SqlResult<Expression> default_value(size_t place) {
    if (!defaults_.contains(place)) {
      TRY(Expression value, default_of(context_, *table_, place));
      fold(value, context_.budget);
      defaults_.emplace(place, std::move(value));
    }
    const Expression& value = defaults_.at(place);
    // A null takes no more than its place in the row, which ValuesBuilder counts.
    return value.kind == Kind::constant && is_null(value.value) ? value : context_.budget.copy(value);
  }

  SqlResult<Expression> column_value(Block& block, const Node& node, size_t place) {
    if (node.kind() == "SetToDefault") return default_value(place);
    TRY(Expression value, bind_expression(block, node));
    return located(node, assigned(context_, std::move(value), table_->columns[place]));
  }

  SqlStatus check_value_count(size_t count) const {
    if (count > targets_.size())
      return sql_error(sqlstate::syntax_error, "INSERT has more expressions than target columns");
    if (count < targets_.size() && statement_["cols"])
      return sql_error(sqlstate::syntax_error, "INSERT has more target columns than expressions");
    return {};
  }

  /// Gives the columns that are still of type unknown their defaults.
  SqlStatus complete(Expressions& row) {
    for (size_t place = 0; place < row.size(); ++place) {
      if (row[place].type != Type::unknown) continue;
      TRY(row[place], default_value(place));
    }
    return {};
  }

  /// An absent `select` is DEFAULT VALUES.
  SqlResult<uint32_t> inserted_values(const Node& select) {
    Block block{.context = context_, .clause = {.name = "VALUES"}};
    ValuesBuilder builder(block, types_of(table_->columns));
    const std::vector<Node> lists = select ? select["valuesLists"].items() : std::vector<Node>(1);
    const size_t count = lists[0].items().size();
    TRY_STATUS(located(count > 0 ? lists[0].items().back() : Node(), check_value_count(count)));
    for (const Node& list : lists) {
      const std::vector<Node> items = list.items();
      if (items.size() != count)
        return error_at(items[0], sql_error(sqlstate::syntax_error, "VALUES lists must all be the same length"));
      Expressions row(width());
      for (size_t i = 0; i < count; ++i) {
        TRY(row[targets_[i]], column_value(block, items[i], targets_[i]));
      }
      TRY_STATUS(complete(row));
      TRY_STATUS(builder.add(std::move(row)));
    }
    return builder.finish();
  }

  SqlResult<uint32_t> inserted_query(const Node& select) {
    TRY(const Rows rows, bind_query(context_, select));
    TRY_STATUS(check_value_count(rows.columns.size()));
    Expressions row(width());
    for (size_t i = 0; i < rows.columns.size(); ++i) {
      TRY(row[targets_[i]], assigned(context_, rows.output(i), table_->columns[targets_[i]]));
    }
    TRY_STATUS(complete(row));
    return graph_.map(rows.at, {}, std::move(row));
  }

  uint32_t additions(uint32_t rows) {
    return graph_.map(rows, {}, change_of(truth(false), nulls_for(*table_), true, row_at(0)));
  }

  /// The row at place `first` after the assignments of SET.
  SqlResult<Expressions> updated_row(Block& block, const Node& assignments, size_t first) {
    block.clause = {.name = "UPDATE"};
    TRY(const std::vector<uint32_t> targets, target_columns(*table_, assignments));
    Expressions row = row_at(first);
    const std::vector<Node> items = assignments.items();
    for (size_t i = 0; i < items.size(); ++i) {
      if (items[i]["val"].kind() == "MultiAssignRef") return unsupported(items[i], "SET with a list of columns");
      TRY(row[targets[i]], column_value(block, items[i]["val"], targets[i]));
    }
    return row;
  }

  SqlStatus check_conflict_target(const Node& conflict) const {
    const Node target = conflict["infer"];
    if (!target && conflict["targetList"])
      return error_at(conflict, sql_error(sqlstate::syntax_error,
                                          "ON CONFLICT DO UPDATE requires inference specification or constraint name"));
    if (!target) return {};
    TRY_STATUS(expect_only(target, {"indexElems", "conname"}));
    std::set<std::string_view> named, key;
    for (const Node& element : target["indexElems"].items()) named.insert(element["name"].text());
    for (const uint32_t place : table_->primary_key) key.insert(table_->columns[place].name);
    if (!key.empty() && (named == key || target["conname"].text() == key_name(*table_))) return {};
    return sql_error(sqlstate::invalid_column_reference,
                     "there is no unique or exclusion constraint matching the ON CONFLICT specification");
  }

  /// Null unless the operator is a list of constant rows.
  std::vector<Row>* listed_rows(uint32_t rows) {
    auto* values = std::get_if<op::Values>(&graph_.plan.operators[rows].does);
    return values != nullptr && values->series.count == 0 ? &values->rows : nullptr;
  }

  /// Each of `rows`, followed by the table's row with the same key, or by nulls. `only_row` gives the scan a prefix.
  SqlResult<uint32_t> with_existing(uint32_t rows, const std::optional<Row>& only_row) {
    Expressions conditions;
    for (const uint32_t place : table_->primary_key) {
      const Type type = table_->columns[place].type;
      const Expression existing = column_at(graph_.width(rows) + place, type);
      // Not by comparable(): keys are equal if their stored bytes are.
      TRY(const Function* equals, resolve_operator("=", std::array{type, type}));
      conditions.push_back(call_of(*equals, list_of(existing, column_at(place, type))));
      if (only_row) conditions.push_back(call_of(*equals, list_of(existing, constant(type, (*only_row)[place]))));
    }
    const uint32_t table = context_.rows_of(table_);
    return graph_.join({.kind = JoinKind::left, .left = rows, .right = table, .conditions = std::move(conditions)});
  }

  std::optional<Row> only_row_of(uint32_t rows) {
    const std::vector<Row>* listed = listed_rows(rows);
    return listed != nullptr && listed->size() == 1 ? std::optional(listed->front()) : std::nullopt;
  }

  /// Of the rows of with_existing(); a key is never null.
  Expression is_absent() const { return null_test(row_at(width())[table_->primary_key[0]]); }

  /// ON CONFLICT DO NOTHING: adds one row for each key that the table lacks.
  SqlResult<uint32_t> new_keys(uint32_t rows) {
    const std::optional<Row> only_row = only_row_of(rows);
    if (std::vector<Row>* listed = listed_rows(rows)) {
      std::set<Bytes> seen;
      // Of listed rows with one key the first is inserted, as in PostgreSQL.
      for (Row& row : std::exchange(*listed, {})) {
        Bytes key;
        for (const uint32_t place : table_->primary_key) append_key(row[place], key);
        if (seen.insert(std::move(key)).second) listed->push_back(std::move(row));
      }
    } else {
      rows = graph_.top({.from = rows, .partition = table_->primary_key, .limit = 1});
    }
    TRY(const uint32_t paired, with_existing(rows, only_row));
    return additions(graph_.filter(paired, list_of(is_absent())));
  }

  /// The same rows, but cardinality_violation if two have one key.
  uint32_t with_unique_keys(uint32_t rows) {
    op::Aggregate aggregate{.from = rows, .keys = table_->primary_key};
    for (uint32_t place = 0; place < width(); ++place)
      aggregate.calls.push_back({.kind = CallKind::single, .column = place});
    return graph_.select(graph_.aggregate(aggregate), places_from(aggregate.keys.size(), width()));
  }

  /// ON CONFLICT DO UPDATE.
  SqlResult<uint32_t> upserts(uint32_t rows, const Node& conflict) {
    const std::optional<Row> only_row = only_row_of(rows);
    TRY(const uint32_t paired, with_existing(only_row ? rows : with_unique_keys(rows), only_row));
    Block block = block_at(width(), "WHERE");
    const Scope excluded = source_of(0, "excluded", table_->columns).scope;
    block.scope.ranges.push_back(excluded.ranges[0]);
    block.scope.fields.insert(block.scope.fields.end(), excluded.fields.begin(), excluded.fields.end());
    TRY(Expressions conditions, bind_conjuncts(block, conflict["whereClause"]));
    TRY(Expressions updated, updated_row(block, conflict["targetList"], width()));

    Pipeline pipeline(block, graph_.filter(paired, list_of(negated(is_absent()))));
    TRY_STATUS(pipeline.filter(std::move(conditions)));
    TRY_STATUS(pipeline.project(change_of(truth(true), row_at(width()), true, std::move(updated))));
    return graph_.unite({additions(graph_.filter(paired, list_of(is_absent()))), pipeline.rows()});
  }

  /// Appends the values of RETURNING to the changes.
  SqlResult<Statement> finish(Write::Kind kind, uint32_t changes) {
    Block block = block_at(kind == Write::Kind::remove ? 1 : width() + 2, "RETURNING");
    TRY(Outputs returning, bind_outputs(block, statement_["returningList"]));
    Expressions outputs = graph_.columns(changes);
    for (size_t i = 0; i < returning.values.size(); ++i) {
      TRY(outputs.emplace_back(), decided(context_, std::move(returning.values[i])));
      returning.columns[i].type = outputs.back().type;
    }
    Pipeline pipeline(block, changes);
    TRY_STATUS(pipeline.project(std::move(outputs)));

    Write write{.kind = kind, .table = table_, .query = {}, .returning = std::move(returning.columns)};
    Columns& columns = write.query.columns;
    for (const char* flag : {"removes", "adds"}) {
      columns.push_back({.name = flag, .type = Type::boolean});
      columns.insert(columns.end(), table_->columns.begin(), table_->columns.end());
    }
    columns.insert(columns.end(), write.returning.begin(), write.returning.end());
    // These clauses reveal the table's rows.
    const Node conflict = statement_["onConflictClause"];
    if (statement_["whereClause"] || !write.returning.empty() || conflict["targetList"]) context_.note_use(table_);
    write.query.uses = context_.uses;
    TRY(write.query.plan, context_.take_plan(pipeline.rows()));
    return write;
  }

  Context& context_;
  Graph& graph_;
  Node statement_;
  std::shared_ptr<const Relation> table_;
  std::string name_;
  std::vector<uint32_t> targets_;  // of INSERT
  std::map<size_t, Expression> defaults_;
};

}  // namespace

SqlResult<Statement> bind_insert(Context& context, const Node& insert) {
  TRY_STATUS(expect_only(
      insert, {"relation", "cols", "selectStmt", "onConflictClause", "returningList", "withClause", "override"}));
  TRY(auto table, writable_table(context, insert["relation"], "insert into"));
  WriteBinder binder(context, insert, std::move(table));
  TRY_STATUS(bind_with(context, insert["withClause"], {}));
  return binder.insert();
}

SqlResult<Statement> bind_change(Context& context, const Node& change) {
  TRY_STATUS(expect_only(change, {"relation", "targetList", "whereClause", "returningList", "withClause"}));
  const bool is_update = change.kind() == "UpdateStmt";
  TRY(auto table, writable_table(context, change["relation"], is_update ? "update" : "delete from"));
  WriteBinder binder(context, change, std::move(table));
  TRY_STATUS(bind_with(context, change["withClause"], {}));
  return binder.change(is_update ? Write::Kind::update : Write::Kind::remove);
}

SqlResult<Statement> bind_truncate(Context& context, const Node& truncate) {
  const std::vector<Node> names = truncate["relations"].items();
  if (names.size() > 1) return unsupported(names[1], "TRUNCATE of several tables");
  TRY(auto table, writable_table(context, names[0], "truncate"));
  return WriteBinder(context, truncate, std::move(table)).change(Write::Kind::truncate);
}

}  // namespace asterism::streams::sql
