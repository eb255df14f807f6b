// Binds the FROM clause: relations, subqueries and joins.
#include <algorithm>

#include "services/streams/sql/binder.h"
#include "services/streams/sql/pipeline.h"
#include "services/streams/sql/table_functions.h"
#include "services/streams/sql/windows.h"

namespace asterism::streams::sql {

namespace {

/// Of all items of one FROM clause together.
constexpr size_t joined_columns_max = 4 * columns_max;

SqlResult<Source> bind_from_item(Context& context, const Node& item, Enclosing enclosing);

/// All but the rows of both sides, for rows that have the right side's columns from place `shift` on.
SqlResult<Source> side_by_side(Source left, Source right, uint32_t shift) {
  Source both{.scope = std::move(left.scope), .arrival = std::move(left.arrival), .outer = std::move(left.outer)};
  Scope& scope = both.scope;
  for (Range& range : right.scope.ranges) {
    if (std::ranges::count(scope.ranges, range.name, &Range::name) > 0)
      return sql_error(sqlstate::duplicate_alias, "table name \"{}\" specified more than once", range.name);
    for (Field& field : range.fields) field.place += shift;
    for (uint32_t& place : range.primary_key) place += shift;
    scope.ranges.push_back(std::move(range));
  }
  for (const Field& field : right.scope.fields)
    scope.fields.push_back({.column = field.column, .place = field.place + shift});
  for (const SortKey& key : right.arrival)
    both.arrival.push_back({.column = key.column + shift, .direction = key.direction});
  for (OuterColumns& columns : right.outer) {
    columns.first += shift;
    both.outer.push_back(std::move(columns));
  }
  return both;
}

/// Likewise, for rows that have the left side's columns first.
SqlResult<Source> joined_names(const Graph& graph, Source left, Source right) {
  const uint32_t shift = graph.width(left.rows);
  if (shift + graph.width(right.rows) > joined_columns_max)
    return sql_error(sqlstate::too_many_columns, "joins can have at most {} columns", joined_columns_max);
  return side_by_side(std::move(left), std::move(right), shift);
}

SqlResult<Source> cross_join(Graph& graph, Source left, Source right) {
  const uint32_t rows =
      right.lateral ? *right.lateral : graph.join({.left = left.rows, .right = right.rows, .conditions = right.ties});
  TRY(Source product, joined_names(graph, std::move(left), std::move(right)));
  product.rows = rows;
  return product;
}

/// The conditions of a join, for its sides exchanged.
Expressions mirrored(Expressions conditions, uint32_t left_width, uint32_t right_width) {
  for (Expression& condition : conditions) {
    for_columns(condition, [&](Expression& reference) {
      reference.column = reference.column < left_width ? reference.column + right_width : reference.column - left_width;
    });
  }
  return conditions;
}

/// `type` is the parser's. The result has the left side's columns first.
uint32_t add_outer_join(Graph& graph, std::string_view type, op::Join join) {
  join.kind = JoinKind::left;
  if (type == "JOIN_LEFT") return graph.join(std::move(join));
  const uint32_t left_width = graph.width(join.left), right_width = graph.width(join.right);
  op::Join reverse{.kind = type == "JOIN_RIGHT" ? JoinKind::left : JoinKind::mark,
                   .left = join.right,
                   .right = join.left,
                   .conditions = mirrored(join.conditions, left_width, right_width)};
  Expressions outputs = columns_at(graph.types(join.left), right_width);
  append_all(outputs, graph.columns(join.right));
  const uint32_t reversed = graph.join(std::move(reverse));
  if (type == "JOIN_RIGHT") return graph.map(reversed, {}, std::move(outputs));

  for (uint32_t i = 0; i < left_width; ++i) outputs[i] = constant(outputs[i].type);
  const uint32_t unmatched =
      graph.map(reversed, list_of(negated(column_at(right_width, Type::boolean))), std::move(outputs));
  return graph.unite({graph.join(std::move(join)), unmatched});
}

class JoinBinder {
 public:
  JoinBinder(Context& context, const Node& node, Enclosing enclosing)
      : node_(node), type_(node["jointype"].text()), block_{.context = context, .enclosing = enclosing} {}

  SqlResult<Source> bind_sides(Source left, Source right, const std::optional<AsOf>& as_of, bool looks_up) {
    Graph& graph = block_.context.graph;
    left_count_ = left.scope.fields.size();
    op::Join join{.left = left.rows, .right = right.rows, .conditions = std::move(right.ties), .looks_up = looks_up};
    const std::optional<uint32_t> lateral = right.lateral;
    for (Range& range : left.scope.ranges) range.may_be_absent |= type_ == "JOIN_RIGHT" || type_ == "JOIN_FULL";
    for (Range& range : right.scope.ranges) range.may_be_absent |= type_ == "JOIN_LEFT" || type_ == "JOIN_FULL";
    TRY(Source both, joined_names(graph, std::move(left), std::move(right)));
    block_.scope = std::move(both.scope);
    block_.clause = {.name = type_ == "JOIN_INNER" ? "JOIN/ON" : "the condition of an outer join",
                     .allows_subqueries = type_ == "JOIN_INNER" && !as_of};
    TRY(conditions_, bind_conjuncts(block_, node_["quals"]));
    for (const std::string& name : common_names()) TRY_STATUS(merge_column(name));

    if (as_of) {
      if (!block_.outer_values.empty()) return unsupported(node_["quals"], "a reference to an outer query in as_of()");
      join.conditions = std::move(conditions_);
      TRY(const uint32_t looked_up, located(node_["rarg"], add_lookup(block_.context, *as_of, std::move(join))));
      Source result = with_merged_columns(looked_up);
      result.outer = std::move(both.outer);
      return named(std::move(result));
    }
    if (lateral && type_ != "JOIN_INNER" && !conditions_.empty())
      return unsupported(node_["quals"], "a condition in the left join of a function that reads the left side",
                         "Join it ON true.");
    const bool is_correlated = !block_.outer_values.empty();
    if (block_.subqueries.empty() && !is_correlated && !lateral)
      append_all(join.conditions, std::exchange(conditions_, {}));
    const uint32_t joined = lateral                 ? *lateral
                            : type_ == "JOIN_INNER" ? graph.join(join)
                                                    : add_outer_join(graph, type_, std::move(join));
    Pipeline pipeline(block_, joined);
    if (is_correlated) {
      Correlation correlation;
      pipeline.correlate(correlation);
      both.outer.push_back({.domain = correlation.domain, .first = graph.width(joined), .values = correlation.values});
    }
    TRY_STATUS(pipeline.filter(std::move(conditions_)));
    Source result = with_merged_columns(pipeline.rows());
    result.arrival = std::move(both.arrival);
    result.outer = std::move(both.outer);
    return named(std::move(result));
  }

 private:
  std::span<const Field> side(bool is_left) const {
    const std::span<const Field> fields = block_.scope.fields;
    return is_left ? fields.first(left_count_) : fields.subspan(left_count_);
  }

  std::vector<std::string> common_names() const {
    std::vector<std::string> names;
    for (const Node& name : node_["usingClause"].items()) names.emplace_back(name.text());
    if (!node_["isNatural"]) return names;
    for (const Field& left : side(true)) {
      const auto matches = [&](const Field& right) {
        return !left.column.is_hidden && !right.column.is_hidden && left.column.name == right.column.name;
      };
      if (std::ranges::any_of(side(false), matches)) names.push_back(left.column.name);
    }
    return names;
  }

  SqlResult<Expression> common_column(const std::string& name, bool is_left) const {
    const std::string_view table = is_left ? "left" : "right";
    std::optional<Expression> found;
    for (const Field& field : side(is_left)) {
      if (field.column.name != name) continue;
      if (found)
        return sql_error(sqlstate::ambiguous_column, "common column name \"{}\" appears more than once in {} table",
                         name, table);
      found = column_at(field.place, field.column.type);
    }
    if (found) return *found;
    return sql_error(sqlstate::undefined_column, "column \"{}\" specified in USING clause does not exist in {} table",
                     name, table);
  }

  SqlStatus merge_column(const std::string& name) {
    if (std::ranges::count(merged_.columns, name, &Column::name) > 0)
      return sql_error(sqlstate::duplicate_column, "column name \"{}\" appears more than once in USING clause", name);
    TRY(const Expression left, common_column(name, true));
    TRY(const Expression right, common_column(name, false));
    Expressions pair = list_of(left, right);
    TRY(const Type type, unify(block_.context, pair, "JOIN/USING"));
    TRY(conditions_.emplace_back(), apply_comparison(block_.context, "=", left, right));
    merged_.columns.push_back({.name = name, .type = type});
    merged_.values.push_back(type_ == "JOIN_FULL" ? compound(Kind::coalesce, type, pair)
                                                  : pair[type_ == "JOIN_RIGHT" ? 1 : 0]);
    return {};
  }

  /// The columns of USING come first, and hide those that they are merged from.
  Source with_merged_columns(uint32_t rows) {
    Graph& graph = block_.context.graph;
    Fields merged;
    Expressions computed;
    for (size_t i = 0; i < merged_.columns.size(); ++i) {
      const Expression& value = merged_.values[i];
      const auto appended = static_cast<uint32_t>(graph.width(rows) + computed.size());
      merged.push_back({.column = merged_.columns[i], .place = value.kind == Kind::column ? value.column : appended});
      if (value.kind != Kind::column) computed.push_back(value);
    }
    Scope scope = std::move(block_.scope);
    std::erase_if(scope.fields, [&](const Field& field) {
      return std::ranges::count(merged_.columns, field.column.name, &Column::name) > 0;
    });
    scope.fields.insert(scope.fields.begin(), merged.begin(), merged.end());
    if (const Node alias = node_["join_using_alias"])
      scope.ranges.push_back({.name = std::string(alias["aliasname"].text()), .fields = merged});
    return {.rows = graph.extend(rows, std::move(computed)), .scope = std::move(scope)};
  }

  /// An alias of the join hides the names of its tables.
  SqlResult<Source> named(Source source) const {
    if (!node_["alias"]) return source;
    Table table;
    std::vector<uint32_t> places;
    for (const Field& field : source.scope.fields) {
      table.columns.push_back(field.column);
      places.push_back(field.place);
    }
    table.rows = block_.context.graph.select(source.rows, places);
    return with_alias(std::move(table), node_["alias"]);
  }

  Node node_;
  std::string_view type_;
  Block block_;
  size_t left_count_ = 0;  // of the scope's fields
  Expressions conditions_;
  Outputs merged_;  // by USING or NATURAL
};

/// Whether each row of the join's result comes from one row of its left side, and its tables keep their names.
bool extends_left_side(const Node& join) {
  const std::string_view type = join["jointype"].text();
  return (type == "JOIN_INNER" || type == "JOIN_LEFT") && !join["alias"];
}

/// Whether the item can read the items before it.
bool is_lateral_item(const Node& item) {
  return is_set_item(item) || (item.kind() == "RangeSubselect" && item["lateral"]);
}

/// The subquery is computed once for each distinct combination of the values that it reads of `left`.
SqlResult<Source> bind_lateral_subquery(Context& context, const Node& item, Enclosing enclosing, const Source& left) {
  const auto block = std::make_unique<Block>(context, enclosing.uncorrelated(), left.scope);
  TRY(Rows rows, bind_query(context, item["subquery"], {.block = block.get(), .use = Enclosing::Use::value}));
  TRY(Source source, with_alias({.rows = rows.at, .name = {}, .columns = std::move(rows.columns)}, item["alias"]));
  Graph& graph = context.graph;
  fill_domain_from(graph, left.rows, rows.correlation);
  size_t place = graph.width(left.rows) + graph.width(rows.at) - rows.correlation.values.size();
  for (const Expression& value : rows.correlation.values)
    source.ties.push_back(not_distinct(value, column_at(place++, value.type)));
  return source;
}

SqlResult<Source> bind_lateral_item(Context& context, const Node& item, Enclosing enclosing, const Source& left,
                                    bool keeps_left) {
  if (is_set_item(item)) return bind_set_item(context, item, enclosing, &left, keeps_left);
  return bind_lateral_subquery(context, item, enclosing, left);
}

/// Whether the item has a function or a subquery that can read the earlier items of its FROM clause.
bool may_read_earlier_items(Node item) {
  bool has_lateral = false;
  for (; item.kind() == "JoinExpr"; item = item["larg"]) {
    if (!extends_left_side(item)) return has_lateral;
    has_lateral = has_lateral || is_lateral_item(item["rarg"]);
  }
  return has_lateral || is_lateral_item(item);
}

SqlResult<Source> bind_join(Context& context, const Node& join, Enclosing enclosing, const Source* earlier);

/// The result's rows begin with the columns of the earlier items, but it has none of their names.
SqlResult<Source> bind_behind(Context& context, const Node& item, Enclosing enclosing, const Source& earlier) {
  if (item.kind() == "JoinExpr" && extends_left_side(item)) return bind_join(context, item, enclosing, &earlier);
  TRY(Source next, is_lateral_item(item) ? bind_lateral_item(context, item, enclosing, earlier, false)
                                         : bind_from_item(context, item, enclosing));
  return cross_join(context.graph, {.rows = earlier.rows}, std::move(next));
}

/// The right side of the join, if that is lookup(relation).
SqlResult<std::optional<Source>> bind_lookup(Context& context, const Node& join) {
  const Node item = join["rarg"];
  const std::string_view type = join["jointype"].text();
  if (item.kind() != "RangeFunction" || (type != "JOIN_INNER" && type != "JOIN_LEFT")) return std::nullopt;
  const SqlResult<TableCall> call = table_call_of(item);
  if (!call || call->name != "lookup") return std::nullopt;
  if (call->arguments.size() != 1) return wrong_arguments(*call, "relation");
  if (context.purpose == Context::Purpose::view) return unsupported(call->node, "lookup() in a plain view");
  TRY(const QualifiedName name, name_argument(call->arguments[0]));
  TRY(Table table, located(call->arguments[0], bind_table(context, name.schema, name.name)));
  TRY(Source source, with_alias(std::move(table), item["alias"]));
  return source;
}

/// With `earlier`, the result is as that of bind_behind().
SqlResult<Source> bind_join(Context& context, const Node& join, Enclosing enclosing, const Source* earlier) {
  // Only a side whose rows are not replaced by nulls can be paired with the values of an outer query.
  const Enclosing for_left = extends_left_side(join) ? enclosing : enclosing.uncorrelated();
  const bool is_inner = join["jointype"].text() == "JOIN_INNER";
  const Enclosing for_rest = is_inner ? for_left : enclosing.uncorrelated();
  TRY(Source left, earlier != nullptr ? bind_behind(context, join["larg"], for_left, *earlier)
                                      : bind_from_item(context, join["larg"], for_left));
  TRY(const std::optional<AsOf> as_of, bind_as_of(context, join, left));
  TRY(std::optional<Source> looked_up, bind_lookup(context, join));
  // A query reads the present rows in any case.
  const bool looks_up = looked_up && context.purpose == Context::Purpose::materialized_view;
  Source right;
  if (as_of) {
    right = as_of->versions;
  } else if (looked_up) {
    right = std::move(*looked_up);
  } else if (is_lateral_item(join["rarg"]) && (is_inner || join["jointype"].text() == "JOIN_LEFT")) {
    TRY(Source visible,
        side_by_side({.scope = earlier != nullptr ? earlier->scope : Scope()}, {.scope = left.scope}, 0));
    visible.rows = left.rows;
    TRY(right, bind_lateral_item(context, join["rarg"], for_left, visible, !is_inner));
  } else {
    TRY(right, bind_from_item(context, join["rarg"], for_rest));
  }
  return std::make_unique<JoinBinder>(context, join, for_rest)
      ->bind_sides(std::move(left), std::move(right), as_of, looks_up);
}

SqlResult<Table> bind_table_item(Context& context, const Node& item) {
  if (item.kind() == "RangeFunction") return bind_table_function(context, item);
  if (item.kind() != "RangeVar") return unsupported(item, "TABLESAMPLE or XMLTABLE");
  if (item["catalogname"]) TRY_STATUS(context.find(item));
  return located(item, bind_table(context, item["schemaname"].text(), item["relname"].text()));
}

SqlResult<Source> bind_subquery_item(Context& context, const Node& item, Enclosing enclosing) {
  TRY(Rows rows, bind_query(context, item["subquery"], enclosing.for_table()));
  Table table{
      .rows = rows.at, .name = {}, .columns = std::move(rows.columns), .order = rows.order, .arrival = rows.arrival};
  TRY(Source source, with_alias(std::move(table), item["alias"]));
  const Correlation& outer = rows.correlation;
  const auto first = static_cast<uint32_t>(context.graph.width(rows.at) - outer.values.size());
  if (!outer.values.empty()) source.outer.push_back({.domain = outer.domain, .first = first, .values = outer.values});
  return source;
}

SqlResult<Source> bind_from_item(Context& context, const Node& item, Enclosing enclosing) {
  TRY_STATUS(context.check_size());
  if (item.kind() == "JoinExpr") return bind_join(context, item, enclosing, nullptr);
  if (item.kind() == "RangeSubselect") return bind_subquery_item(context, item, enclosing);
  if (is_set_item(item)) return bind_set_item(context, item, enclosing, nullptr);
  TRY(Table table, bind_table_item(context, item));
  return with_alias(std::move(table), item["alias"]);
}

}  // namespace

SqlResult<Table> bind_table(Context& context, std::string_view schema, std::string_view name) {
  for (auto table = context.common_tables.rbegin(); schema.empty() && table != context.common_tables.rend(); ++table) {
    if (table->name != name) continue;
    if (!table->is_bound)
      return sql_error(sqlstate::invalid_recursion,
                       "WITH query \"{}\" can be read only behind its definition, and in the second term of its UNION",
                       name);
    ++table->reads;
    return Table{.rows = table->rows, .name = table->name, .columns = table->columns, .order = table->order};
  }
  TRY(const std::shared_ptr<const Relation> relation, context.find(schema, name));
  context.note_use(relation);
  return Table{.rows = context.rows_of(relation),
               .name = std::string(name),
               .columns = relation->columns,
               .primary_key = relation->primary_key,
               .order = relation->order};
}

SqlResult<Source> with_alias(Table table, const Node& alias) {
  if (alias) table.name = alias["aliasname"].text();
  TRY_STATUS(rename_columns(table.columns, alias["colnames"], fmt::format("table \"{}\"", table.name)));
  Source source = source_of(table.rows, table.name, table.columns);
  source.scope.ranges[0].primary_key = std::move(table.primary_key);
  source.order = std::move(table.order);
  source.arrival = std::move(table.arrival);
  return source;
}

SqlResult<Source> bind_from(Context& context, const Node& items, Enclosing enclosing) {
  std::optional<Source> product;
  for (const Node& item : items.items()) {
    if (product && may_read_earlier_items(item)) {
      TRY(Source next, bind_behind(context, item, enclosing, *product));
      const uint32_t rows = next.rows;
      TRY(product, side_by_side(std::move(*product), std::move(next), 0));
      product->rows = rows;
      continue;
    }
    TRY(Source next, bind_from_item(context, item, enclosing));
    TRY(product, product ? cross_join(context.graph, std::move(*product), std::move(next)) : std::move(next));
  }
  if (!product) return Source{.rows = context.graph.unit()};
  return std::move(*product);
}

}  // namespace asterism::streams::sql
