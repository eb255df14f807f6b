// The table and the columns that a statement writes to.
#include "engine/base/ascii.h"
#include "services/streams/sql/binder.h"
#include "services/streams/types/formats.h"

namespace asterism::streams::sql {

static bool takes_records(const Relation& source) {
  const auto envelope = source.options.find("envelope");
  return source.options.contains("topic") && (envelope == source.options.end() || folded(envelope->second) == "none");
}

SqlResult<std::shared_ptr<const Relation>> writable_table(Context& context, const Node& name, std::string_view action) {
  TRY(std::shared_ptr<const Relation> relation, context.find(name));
  const auto refuse = [&](std::string_view kind, std::string_view hint) {
    return error_at(name, sql_error(sqlstate::wrong_object_type, "cannot {} {} \"{}\"", action, kind, relation->name),
                    hint);
  };
  switch (relation->kind) {
    case Relation::Kind::table:
      break;
    case Relation::Kind::source:
      if (names_iceberg(*relation)) break;
      if (takes_records(*relation) && (action == "insert into" || action == "copy to")) break;
      if (takes_records(*relation)) return refuse("source", "A topic takes only INSERT and COPY.");
      return refuse("source", "Its rows come from a topic or from files. Write to those.");
    case Relation::Kind::view:
      return refuse("view", "Change the relations that the view reads.");
    case Relation::Kind::materialized_view:
      return refuse("materialized view", "Change the relations that the view reads. It follows by itself.");
    case Relation::Kind::system:
      return refuse("system relation", "It describes the other relations. Use CREATE, ALTER and DROP.");
  }
  return relation;
}

SqlResult<std::vector<uint32_t>> target_columns(const Relation& table, const Node& list) {
  std::vector<uint32_t> places;
  for (uint32_t place = 0; !list && place < table.columns.size(); ++place)
    if (!table.columns[place].is_hidden) places.push_back(place);
  for (const Node& item : list.items()) {
    TRY_STATUS(expect_only(item, {"sval", "name", "val"}));
    const std::string_view name = item.kind() == "String" ? item.text() : item["name"].text();
    const auto place =
        static_cast<uint32_t>(std::ranges::find(table.columns, name, &Column::name) - table.columns.begin());
    if (place == table.columns.size() || (table.columns[place].is_hidden && names_iceberg(table)))
      return error_at(item, sql_error(sqlstate::undefined_column, "column \"{}\" of relation \"{}\" does not exist",
                                      name, table.name));
    const bool is_repeated = std::ranges::count(places, place) > 0;
    if (is_repeated && item["val"])
      return error_at(item, sql_error(sqlstate::syntax_error, "multiple assignments to same column \"{}\"", name));
    if (is_repeated)
      return error_at(item, sql_error(sqlstate::duplicate_column, "column \"{}\" specified more than once", name));
    places.push_back(place);
  }
  return places;
}

static bool is_time_literal(const Node& node) {
  if (node.kind() != "TypeCast") return node.kind() == "A_Const";
  return node["arg"].kind() == "A_Const" && node["typeName"]["names"].items().back().text() == "timestamptz";
}

/// A literal is read in the zone of `literal_facts`.
static SqlResult<Expression> bind_default(Context& context, const Relation& table, size_t place,
                                          const SessionFacts& literal_facts) {
  const Column& column = table.columns[place];
  if (place >= table.defaults.size() || table.defaults[place].empty()) return constant(column.type);
  const auto bind_text = [&]() -> SqlResult<Expression> {
    TRY(const auto statements, parse_sql("SELECT " + table.defaults[place]));
    const std::vector<Node> targets = statements[0]->root["targetList"].items();
    if (targets.size() != 1) return sql_error(sqlstate::syntax_error, "the default of \"{}\" is invalid", column.name);
    // A default outlives the statement's parameters.
    Parameters none{.values = Row()};
    Context own(context.catalog, none, is_time_literal(targets[0]["val"]) ? literal_facts : context.session);
    Block block{.context = own, .clause = {.name = "DEFAULT expressions", .allows_subqueries = false}};
    TRY(Expression value, bind_expression(block, targets[0]["val"]));
    context.budget.spend(bytes_of(value));
    TRY_STATUS(context.budget.check());
    return assigned(own, std::move(value), column);
  };
  SqlResult<Expression> value = bind_text();
  // The position is not one in the statement's text.
  if (!value) value.error().position = 0;
  return value;
}

SqlResult<Expression> default_of(Context& context, const Relation& table, size_t place) {
  return bind_default(context, table, place, {.now = context.session.now});
}

SqlStatus set_default(Context& context, Relation& table, size_t place, std::string text) {
  table.defaults[place] = std::move(text);
  TRY(const Expression meant, bind_default(context, table, place, context.session));
  TRY(const Expression stored, default_of(context, table, place));
  if (meant.kind != Expression::Kind::constant || meant == stored) return {};
  std::string with_offset;
  append_text(meant.type, meant.value, with_offset);
  table.defaults[place] = fmt::format("'{}'::{}", with_offset, name_of(meant.type));
  return {};
}

}  // namespace asterism::streams::sql
