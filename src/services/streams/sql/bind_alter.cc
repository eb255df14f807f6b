// Binds ALTER, and the statements about schemas.
#include <algorithm>

#include "services/streams/sql/binder.h"

namespace asterism::streams::sql {

namespace {

using statement::Alter;

std::string alter_tag(Relation::Kind kind) {
  if (kind == Relation::Kind::materialized_view) return "ALTER MATERIALIZED VIEW";
  return kind == Relation::Kind::view ? "ALTER VIEW" : "ALTER TABLE";
}

/// Calls `alter` with a copy of the relation that the statement names as an `object`.
SqlResult<Statement> altered(Context& context, const Node& statement, std::string_view object,
                             const std::function<SqlStatus(Alter&)>& alter) {
  TRY(const Relation::Kind kind, kind_named(statement, object));
  const auto relation = context.find(statement["relation"]);
  if (!relation && statement["missing_ok"])
    return statement::Ignored{.tag = alter_tag(kind), .notice = relation.error().message + ", skipping"};
  if (!relation) return std::unexpected(relation.error());
  const Relation& found = **relation;
  if (found.kind == Relation::Kind::system || is_known(found.id))
    return sql_error(sqlstate::insufficient_privilege, "permission denied: SQL does not define \"{}\"", found.name);
  // ALTER TABLE takes every kind, as in PostgreSQL.
  if (kind != Relation::Kind::table && kind != found.kind)
    return sql_error(sqlstate::wrong_object_type, "\"{}\" is not a {}view", found.name,
                     kind == Relation::Kind::view ? "" : "materialized ");
  Alter result{.relation = *relation, .altered = found};
  TRY_STATUS(alter(result));
  if (std::ranges::all_of(result.altered.defaults, &std::string::empty)) result.altered.defaults.clear();
  return result;
}

SqlStatus check_plain_table(const Relation& relation) {
  if (relation.kind == Relation::Kind::table) return {};
  if (names_iceberg(relation))
    return unsupported({}, fmt::format("this change of the Iceberg table \"{}\"", relation.name),
                       "SQL renames it, and sets history and compaction. Spark and pyiceberg change its columns.");
  return unsupported({}, fmt::format("a change of the columns of \"{}\", which is no plain table,", relation.name),
                     "Create another one. A topic can have several tables, with different columns.");
}

SqlResult<uint32_t> column_place(const Relation& table, std::string_view name) {
  const auto found = std::ranges::find(table.columns, name, &Column::name);
  if (found != table.columns.end() && !found->is_hidden) return static_cast<uint32_t>(found - table.columns.begin());
  return sql_error(sqlstate::undefined_column, R"(column "{}" of relation "{}" does not exist)", name, table.name);
}

SqlStatus check_column_is_new(const Relation& table, std::string_view name) {
  if (std::ranges::count(table.columns, name, &Column::name) == 0) return {};
  return sql_error(sqlstate::duplicate_column, R"(column "{}" of relation "{}" already exists)", name, table.name);
}

SqlStatus append_column(Context& context, Relation& table, const Node& definition, std::string_view text) {
  TRY_STATUS(check_column_is_new(table, definition["colname"].text()));
  const size_t key_columns = table.primary_key.size();
  TRY_STATUS(add_column(context, table, definition, text));
  if (table.primary_key.size() != key_columns) return unsupported(definition, "adding a primary key");
  TRY(Expression preset, default_of(context, table, table.columns.size() - 1));
  TRY(table.added_values.emplace_back(), constant_value(context, std::move(preset), "DEFAULT"));
  if (table.columns.back().not_null && is_null(table.added_values.back()))
    return unsupported(definition, "adding a column that is NOT NULL and has no DEFAULT");
  return {};
}

/// The rows keep the column, which no statement can name.
SqlStatus drop_column(Relation& table, uint32_t place) {
  if (std::ranges::count(table.primary_key, place) > 0) return unsupported({}, "dropping a column of the primary key");
  Column& column = table.columns[place];
  column.name = fmt::format("........pg.dropped.{}........", place + 1);
  column.is_hidden = true;
  column.not_null = false;
  table.defaults[place].clear();
  return {};
}

/// Stored rows stay as they are, so the new type must have all values of the old one.
SqlStatus widen_column(Column& column, const Node& definition) {
  TRY(const LimitedType wanted, type_of(definition["typeName"]));
  const bool is_looser = !wanted.limit || (column.limit && wanted.limit->scale == column.limit->scale &&
                                           wanted.limit->length >= column.limit->length);
  if (definition["raw_default"] || wanted.type != column.type || !is_looser)
    return unsupported(definition, "a change of a column's type, other than a higher limit,",
                       "Add a column, fill it by UPDATE, and drop the old one.");
  column.limit = wanted.limit;
  return {};
}

SqlStatus alter_column(Context& context, Alter& alter, const Node& command, std::string_view text) {
  Relation& table = alter.altered;
  const std::string_view action = command["subtype"].text();
  const Node definition = command["def"];
  if (action == "AT_AddColumn") {
    const SqlStatus is_new = check_column_is_new(table, definition["colname"].text());
    if (is_new || !command["missing_ok"]) return append_column(context, table, definition, text);
    alter.notices.push_back(is_new.error().message + ", skipping");
    return {};
  }
  if (!command["name"] || action.contains("Constraint"))
    return unsupported(command, "this ALTER TABLE", "It adds, drops and renames columns, and changes their defaults.");
  const SqlResult<uint32_t> found = column_place(table, command["name"].text());
  if (!found && command["missing_ok"]) {
    alter.notices.push_back(found.error().message + ", skipping");
    return {};
  }
  TRY(const uint32_t place, SqlResult<uint32_t>(found));
  if (action == "AT_DropColumn") return drop_column(table, place);
  if (action == "AT_AlterColumnType") return widen_column(table.columns[place], definition);
  if (action == "AT_ColumnDefault")
    return set_default(context, table, place, definition ? altered_default_text(text, definition) : "");
  if (action != "AT_DropNotNull") return unsupported(command, "this change of a column");
  if (std::ranges::count(table.primary_key, place) > 0)
    return sql_error(sqlstate::invalid_table_definition, "column \"{}\" is in a primary key",
                     table.columns[place].name);
  table.columns[place].not_null = false;
  return {};
}

bool names_parameters(const Node& command) {
  return command["subtype"].text() == "AT_SetRelOptions" || command["subtype"].text() == "AT_ResetRelOptions";
}

SqlStatus set_parameters(Alter& alter, const std::vector<Node>& commands) {
  for (const Node& command : commands) {
    for (const Node& option : command["def"].items()) {
      const std::string name(option["defname"].text());
      if (option["defnamespace"] || (name != "history" && name != "compaction"))
        return error_at(option, sql_error(sqlstate::invalid_parameter_value,
                                          "of an Iceberg table's parameters, only history and compaction can change"));
      alter.parameters.push_back(name);
      alter.altered.options.erase(name);
      if (command["subtype"].text() == "AT_ResetRelOptions") continue;
      TRY(alter.altered.options[name], option_text(option));
    }
  }
  return {};
}

void move_to(Relation& relation, std::string_view schema, std::string name) {
  relation.schema = schema == public_schema ? "" : schema;
  relation.name = full_name(schema, name);
}

}  // namespace

SqlResult<Statement> bind_rename(Context& context, const Node& rename) {
  const std::string name(rename["newname"].text());
  if (rename["renameType"].text() != "OBJECT_COLUMN") {
    return altered(context, rename, rename["renameType"].text(), [&](Alter& alter) {
      move_to(alter.altered, schema_name(*alter.relation), name);
      alter.is_move = true;
      return SqlStatus();
    });
  }
  return altered(context, rename, rename["relationType"].text(), [&](Alter& alter) -> SqlStatus {
    TRY_STATUS(check_plain_table(alter.altered));
    TRY(const uint32_t place, column_place(alter.altered, rename["subname"].text()));
    TRY_STATUS(check_column_is_new(alter.altered, name));
    alter.altered.columns[place].name = name;
    return {};
  });
}

SqlResult<Statement> bind_set_schema(Context& context, const Node& move) {
  return altered(context, move, move["objectType"].text(), [&](Alter& alter) -> SqlStatus {
    TRY_STATUS(check_takes_relations(context, move["newschema"].text()));
    move_to(alter.altered, move["newschema"].text(), std::string(own_name(*alter.relation)));
    return {};
  });
}

SqlResult<Statement> bind_alter_table(Context& context, const Node& statement, std::string_view text) {
  return altered(context, statement, statement["objtype"].text(), [&](Alter& alter) -> SqlStatus {
    const std::vector<Node> commands = statement["cmds"].items();
    if (names_iceberg(alter.altered) && std::ranges::all_of(commands, names_parameters))
      return set_parameters(alter, commands);
    const auto adds_bare_column = [](const Node& command) {
      return command["subtype"].text() == "AT_AddColumn" && !command["def"]["constraints"];
    };
    const bool is_in_database =
        alter.altered.kind == Relation::Kind::source && alter.altered.options.contains("database");
    if (!is_in_database || !std::ranges::all_of(commands, adds_bare_column))
      TRY_STATUS(check_plain_table(alter.altered));
    alter.altered.defaults.resize(alter.altered.columns.size());
    for (const Node& command : commands) TRY_STATUS(alter_column(context, alter, command, text));
    return {};
  });
}

SqlResult<Statement> bind_create_schema(const Node& create) {
  TRY_STATUS(expect_only(create, {"schemaname", "if_not_exists"}));
  const std::string name(create["schemaname"].text());
  if (name.starts_with("pg_") || name == information_schema)
    return sql_error(sqlstate::reserved_name, "unacceptable schema name \"{}\"", name);
  return statement::CreateSchema{.name = name, .if_not_exists = static_cast<bool>(create["if_not_exists"])};
}

}  // namespace asterism::streams::sql
