// Binds the functions that return sets, in FROM and in a select list. Each column of a set is an array, which an
// op::Expand turns into rows.
#include <algorithm>

#include "services/streams/sql/binder.h"
#include "services/streams/sql/pipeline.h"
#include "services/streams/types/array.h"

namespace asterism::streams::sql {

namespace {

/// The type json is treated as jsonb.
std::string with_jsonb_prefix(std::string_view name) {
  return name.starts_with("json_") ? fmt::format("jsonb{}", name.substr(4)) : std::string(name);
}

struct SetColumns {
  Expressions arrays{};
  std::vector<std::string> names{};
  bool has_own_names = false;  // or else they are the functions' names, which an alias replaces
};

SqlStatus add_set_column(Context& context, std::string_view function, Expressions arguments, std::string_view name,
                         SetColumns& columns) {
  if (columns.arrays.size() == columns_max)
    return sql_error(sqlstate::too_many_columns, "functions in FROM can return at most {} columns", columns_max);
  TRY(columns.arrays.emplace_back(), apply_function(context, function, std::move(arguments)));
  columns.names.emplace_back(name);
  return {};
}

SqlStatus add_set_columns(Block& block, const Node& call, std::string_view name, SetColumns& columns) {
  if (call["agg_star"] || call["agg_distinct"] || call["agg_filter"] || call["agg_order"])
    return sql_error(sqlstate::wrong_object_type, "{} is not an aggregate function", name);
  TRY_STATUS(expect_only(call, {"funcname", "args", "funcformat"}));
  TRY(Expressions arguments, bind_list(block, call["args"]));
  const std::string function = with_jsonb_prefix(name);
  if (function == "unnest" && arguments.size() > 1) {
    for (Expression& array : arguments)
      TRY_STATUS(add_set_column(block.context, function, list_of(std::move(array)), name, columns));
    return {};
  }
  if (function == "generate_subscripts" && arguments.size() == 2 && is_vector(block, arguments[0])) {
    TRY(Expression count, apply_function(block.context, "cardinality", list_of(arguments[0])));
    TRY(Expression last, plus_constant(block.context, std::move(count), -1));
    return add_set_column(block.context, "generate_series", list_of(constant(Type::int4, int64_t{0}), last), name,
                          columns);
  }
  if (function == "_pg_expandarray") {
    TRY_STATUS(add_set_column(block.context, "unnest", arguments, "x", columns));
    arguments.push_back(constant(Type::int4, int64_t{1}));
    return add_set_column(block.context, "generate_subscripts", std::move(arguments), "n", columns);
  }
  const bool has_keys = function.starts_with("jsonb_each");
  const bool has_values = has_keys || function.starts_with("jsonb_array_elements");
  columns.has_own_names |= has_values;
  if (has_keys) TRY_STATUS(add_set_column(block.context, "jsonb_object_keys", arguments, "key", columns));
  return add_set_column(block.context, function, std::move(arguments), has_values ? "value" : name, columns);
}

/// The FuncCall of each function of a RangeFunction.
std::vector<Node> calls_of_item(const Node& item) {
  std::vector<Node> calls;
  for (const Node& function : item["functions"].items()) calls.push_back(function.items()[0]);
  return calls;
}

/// The member of a record of jsonb_to_recordset() for one column.
SqlResult<Expression> member_as(Context& context, const Expression& record, const Column& column) {
  TRY(Expression text, apply_operator(context, "->>", list_of(record, constant(Type::text, column.name))));
  TRY(Expression value, apply_operator(context, "->", list_of(record, constant(Type::text, column.name))));
  if (is_array(column.type)) {
    const bool keeps_json = element_of(column.type) == Type::jsonb;
    TRY(value, apply_function(context, keeps_json ? "jsonb_array_elements" : "jsonb_array_elements_text",
                              list_of(std::move(value))));
  } else if (column.type != Type::jsonb) {
    value = text;
  }
  TRY(value, convert(context, std::move(value), column.type, CastContext::explicit_cast));
  TRY(value, assigned(context, std::move(value), column));
  return compound(Kind::choice, column.type,
                  list_of(null_test(std::move(text)), constant(column.type), std::move(value)));
}

class SetItemBinder {
 public:
  SetItemBinder(Context& context, const Node& item, Enclosing enclosing, const Source* left)
      : context_(context),
        graph_(context.graph),
        item_(item),
        left_(left),
        block_{.context = context,
               .enclosing = enclosing,
               .scope = left != nullptr ? left->scope : Scope(),
               .clause = {.name = "functions in FROM"}} {}

  SqlResult<Source> bind_all(bool keeps_left) {
    TRY_STATUS(expect_only(item_, {"functions", "alias", "lateral", "ordinality", "is_rowsfrom", "coldeflist"}));
    const std::vector<Node> calls = calls_of_item(item_);
    for (const Node& call : calls) TRY_STATUS(located(call, add_call(call)));
    const bool reads_rows = std::ranges::any_of(columns_.arrays, has_columns);
    if (!reads_rows && is_listed_series()) return bind_listed_series();
    const bool is_lateral = reads_rows && left_ != nullptr;

    Pipeline pipeline(block_, is_lateral ? left_->rows : graph_.unit());
    const uint32_t left_width = graph_.width(pipeline.rows());
    Correlation correlation;
    if (!block_.outer_values.empty()) pipeline.correlate(correlation);
    const size_t count = columns_.arrays.size();
    TRY_STATUS(pipeline.expand(columns_.arrays, is_lateral && keeps_left));
    rows_ = pipeline.rows();
    const uint32_t number = graph_.width(rows_) - 1;
    for (size_t i = 0; i < count; ++i)
      fields_.push_back({.column = {.name = columns_.names[i], .type = element_of(columns_.arrays[i].type)},
                         .place = static_cast<uint32_t>(number - count + i)});
    TRY_STATUS(located(calls[0], take_record_columns(calls.size() == 1 ? name_of_call(calls[0]) : "")));
    if (item_["ordinality"]) fields_.push_back({.column = {.name = "ordinality", .type = Type::int8}, .place = number});
    for (Field& field : fields_) field.place -= left_width;

    TRY(Source source, named_source(name_of_call(calls[0])));
    source.arrival = {{.column = number - left_width}};
    if (!correlation.values.empty())
      source.outer.push_back({.domain = correlation.domain, .values = correlation.values});
    if (!is_lateral) {
      source.rows = rows_;
      source.order = source.arrival;
      return source;
    }
    source.lateral = rows_;
    source.rows = graph_.values({}, {graph_.types(rows_).begin() + left_width, graph_.types(rows_).end()});
    return source;
  }

 private:
  static std::string_view name_of_call(const Node& call) { return call["funcname"].items().back().text(); }

  SqlStatus add_call(const Node& call) {
    if (call.kind() != "FuncCall") return unsupported(call, "this expression in FROM");
    TRY(const std::string_view name, built_in_name(call["funcname"]));
    if (!is_set_function(name)) return unsupported(call, fmt::format("{}() in ROWS FROM", name));
    if (name.ends_with("_to_recordset") && !item_["coldeflist"])
      return sql_error(sqlstate::syntax_error,
                       "a column definition list is required for functions returning \"record\"");
    return add_set_columns(block_, call, name, columns_);
  }

  /// Whether bind_table_function() takes it, whose plans need no arrays.
  bool is_listed_series() const {
    const Expression& array = columns_.arrays[0];
    return expect_only(item_, {"functions", "alias"}) && is_call(array, "generate_series") &&
           element_of(array.type) != Type::numeric;
  }

  SqlResult<Source> bind_listed_series() {
    TRY(Table table, bind_table_function(context_, item_));
    const auto* values = std::get_if<op::Values>(&graph_.plan.operators[table.rows].does);
    const bool descends =
        values != nullptr &&
        (values->rows.size() > 1 ? compare(values->rows[0][0], values->rows[1][0]) > 0 : values->series.step < 0);
    table.arrival = {{.direction = {.descending = descends}}};
    TRY(Source source, with_alias(std::move(table), item_["alias"]));
    source.scope.ranges[0].is_scalar = true;
    return source;
  }

  /// Replaces the one field, a record of jsonb_to_recordset(), by those of the column definition list.
  SqlStatus take_record_columns(std::string_view function) {
    if (!item_["coldeflist"]) return {};
    if (!function.ends_with("_to_recordset") || item_["ordinality"])
      return sql_error(sqlstate::syntax_error,
                       "a column definition list is only allowed for functions returning \"record\"");
    const Expression record = column_at(fields_[0].place, Type::jsonb);
    fields_.clear();
    Expressions members;
    for (const Node& definition : item_["coldeflist"].items()) {
      if (members.size() == columns_max)
        return sql_error(sqlstate::too_many_columns, "column definition lists can have at most {} entries",
                         columns_max);
      TRY(const LimitedType type, type_of(definition["typeName"]));
      const Column column{.name = std::string(definition["colname"].text()), .type = type.type, .limit = type.limit};
      fields_.push_back({.column = column, .place = static_cast<uint32_t>(graph_.width(rows_) + members.size())});
      TRY(members.emplace_back(), member_as(context_, record, column));
    }
    rows_ = graph_.extend(rows_, std::move(members));
    columns_.has_own_names = true;
    return {};
  }

  SqlResult<Source> named_source(std::string_view function) {
    const Node alias = item_["alias"];
    const std::string name(alias ? alias["aliasname"].text() : function);
    const bool has_one_column = columns_.arrays.size() == 1 && !item_["coldeflist"];
    if (has_one_column && !columns_.has_own_names) fields_[0].column.name = name;
    Columns columns;
    for (const Field& field : fields_) columns.push_back(field.column);
    TRY_STATUS(rename_columns(columns, alias["colnames"], fmt::format("table \"{}\"", name)));
    for (size_t i = 0; i < columns.size(); ++i) fields_[i].column = columns[i];
    const Range range{.name = name, .fields = fields_, .is_scalar = has_one_column && !item_["ordinality"]};
    return Source{.scope = {.ranges = {range}, .fields = fields_}};
  }

  Context& context_;
  Graph& graph_;
  Node item_;
  const Source* left_;
  Block block_;
  SetColumns columns_;
  uint32_t rows_ = 0;
  Fields fields_;
};

}  // namespace

bool is_set_function(std::string_view name) {
  static constexpr std::string_view names[] = {
      "unnest",          "generate_subscripts",  "generate_series",           "regexp_split_to_table",
      "string_to_table", "jsonb_array_elements", "jsonb_array_elements_text", "jsonb_each",
      "jsonb_each_text", "jsonb_object_keys",    "jsonb_to_recordset",        "_pg_expandarray"};
  return std::ranges::count(names, with_jsonb_prefix(name)) > 0;
}

SqlResult<Expression> bind_set_call(Block& block, const Node& call, std::string_view name, std::string_view field) {
  if (!block.clause.allows_sets) return misplaced_set(block.clause.name);
  if (name == "_pg_expandarray" && field.empty()) {
    Expressions fields;
    for (const char* each : {"x", "n"}) {
      TRY(Expression value, bind_set_call(block, call, name, each));
      TRY(fields.emplace_back(), convert(block.context, std::move(value), Type::int8));
    }
    return compound(Kind::array, array_of(Type::int8), std::move(fields));
  }
  SetColumns columns;
  TRY_STATUS(add_set_columns(block, call, name, columns));
  if (name == "unnest" && columns.arrays.size() > 1)
    return sql_error(sqlstate::undefined_function, "function unnest takes several arrays only in FROM");
  const size_t chosen = field.empty() ? 0 : std::ranges::find(columns.names, field) - columns.names.begin();
  if (name.ends_with("_to_recordset") || field.empty() != (columns.arrays.size() == 1))
    return unsupported(call, fmt::format("this use of {}() in a select list", name), "Call the function in FROM.");
  if (chosen == columns.arrays.size())
    return sql_error(sqlstate::undefined_column, "could not identify column \"{}\" in record data type", field);

  SetCall set{.array = std::move(columns.arrays[chosen])};
  for_columns(set.array, [&](const Expression& reference) {
    if (slot_of(reference.column) == Slot::set)
      set.level = std::max(set.level, block.sets[index_of(reference.column) / 2].level + 1);
  });
  const Type type = element_of(set.array.type);
  const size_t index = std::ranges::find(block.sets, set.array, &SetCall::array) - block.sets.begin();
  if (index == columns_max)
    return sql_error(sqlstate::too_many_columns, "a query can have at most {} sets", columns_max);
  if (index == block.sets.size()) block.sets.push_back(std::move(set));
  return placeholder(Slot::set, 2 * index, type);
}

bool is_set_item(const Node& item) {
  if (item.kind() != "RangeFunction") return false;
  const Node call = calls_of_item(item)[0];
  return call.kind() == "FuncCall" && is_set_function(call["funcname"].items().back().text());
}

SqlResult<Source> bind_set_item(Context& context, const Node& item, Enclosing enclosing, const Source* left,
                                bool keeps_left) {
  TRY_STATUS(context.check_size());
  // On the heap, since queries nest.
  return std::make_unique<SetItemBinder>(context, item, enclosing, left)->bind_all(keeps_left);
}

}  // namespace asterism::streams::sql
