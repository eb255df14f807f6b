#include "services/streams/catalog/options.h"

#include <ranges>

#include "engine/base/ascii.h"
#include "services/streams/catalog/option_values.h"
#include "services/streams/catalog/record_sources.h"

namespace asterism::streams {

namespace {

SqlResult<proto::Outside> outside_of(Relation relation) {
  if (relation.kind == Relation::Kind::materialized_view && !relation.options.contains("queue"))
    relation.options.erase("key");
  proto::Outside outside;
  if (relation.options.contains("keys")) {
    TRY_STATUS(allow_only(relation, "a relation of keys", {"keys", "keys_database"}));
    outside.set_service(proto::Outside::KEYS);
    outside.set_place(option(relation, "keys_database", "0"));
    outside.set_name(option(relation, "keys"));
  } else if (relation.options.contains("queue")) {
    TRY_STATUS(allow_only(relation, "a relation of a queue", {"queue", "vhost"}));
    outside.set_service(proto::Outside::QUEUES);
    outside.set_place(option(relation, "vhost", "/"));
    outside.set_name(option(relation, "queue"));
  } else {
    if (relation.kind != Relation::Kind::materialized_view) {
      relation.options.erase("changes");
      relation.options.erase("transactions");
    }
    TRY_STATUS(allow_only(relation, "a relation of a database", {"database", "table"}));
    outside.set_service(proto::Outside::DATABASES);
    outside.set_place(option(relation, "database"));
    outside.set_name(option(relation, "table", fmt::format("\"{}\"", relation.name)));
  }
  if (outside.place().empty() || outside.name().empty())
    return sql_error(sqlstate::invalid_parameter_value, "the name of keys, a queue, a database or a table is empty");
  return outside;
}

/// Without its folder and its fields.
SqlResult<proto::Source> iceberg_source(const Relation& table) {
  TRY_STATUS(allow_only(table, "an Iceberg table", {"format", "history", "compaction"}));
  if (!table.primary_key.empty())
    return sql_error(sqlstate::feature_not_supported, "an Iceberg table cannot have a primary key");
  proto::Source source;
  source.set_format(proto::Source::ICEBERG);
  return source;
}

/// It can stand in a statement without quotes.
bool is_cql_name(std::string_view name) {
  const auto is_allowed = [](char c) { return is_digit(c) || (to_lower(c) >= 'a' && to_lower(c) <= 'z') || c == '_'; };
  return !name.empty() && std::ranges::all_of(name, is_allowed);
}

SqlStatus check_cql_sink(const Relation& view, const proto::Sink& sink) {
  const std::string_view table = sink.cql_table();
  const size_t dot = table.find('.');
  if (sink.key().empty() || dot == std::string_view::npos || !is_cql_name(table.substr(0, dot)) ||
      !is_cql_name(table.substr(dot + 1)))
    return sql_error(sqlstate::invalid_parameter_value,
                     "a view names its table and that table's primary key: cql_table = 'shop.totals', key = 'id, day'");
  for (const Column& column : view.columns)
    if (!is_cql_name(column.name))
      return sql_error(sqlstate::invalid_name, "column \"{}\" needs an alias of letters, digits and _", column.name);
  return {};
}

/// Sets the one place that the view writes to.
SqlStatus read_sink_target(Relation view, proto::Sink& sink) {
  view.options.erase("emit");
  TRY(const bool has_snapshot, flag_option(view, "snapshot", true));
  sink.set_skips_filling(!has_snapshot);
  view.options.erase("snapshot");
  if (names_outside(view)) {
    TRY(*sink.mutable_outside(), outside_of(view));
    return {};
  }
  if (view.options.contains("iceberg")) {
    // The creation puts the table's folder in the place of its name.
    sink.set_iceberg(option(view, "iceberg"));
    if (sink.iceberg().empty()) return sql_error(sqlstate::invalid_parameter_value, "iceberg names a table");
    if (!view.only_appends)
      return sql_error(sqlstate::feature_not_supported, "a view that can remove rows cannot write to an Iceberg table");
    return allow_only(view, "a view that writes to an Iceberg table", {"iceberg"});
  }
  if (view.options.contains("file")) {
    sink.set_directory(option(view, "file"));
    if (!sink.directory().starts_with('/'))
      return sql_error(sqlstate::invalid_parameter_value, "file must be an absolute path among the cluster's files");
    return allow_only(view, "a view that writes files", {"file"});
  }
  TRY_STATUS(allow_only(
      view, "a materialized view",
      {"topic", "cql_table", "keys", "queue", "file", "database", "key", "value", "emit", "format", "key_format"}));
  sink.set_topic(option(view, "topic"));
  sink.set_cql_table(option(view, "cql_table"));
  if (sink.topic().empty() == sink.cql_table().empty())
    return sql_error(sqlstate::invalid_parameter_value,
                     "a view writes to one topic, cql_table, prefix of keys, queue, file or database");
  return {};
}

SqlStatus check_sink_key(const Relation& view, const proto::Sink& sink) {
  const bool is_cache = sink.has_outside() && sink.outside().service() == proto::Outside::KEYS;
  const bool is_table = sink.has_outside() && sink.outside().service() == proto::Outside::DATABASES;
  if (sink.key().empty() && is_cache)
    return sql_error(sqlstate::invalid_parameter_value,
                     "a view that writes keys names their prefix and columns: keys = 'total:', key = 'city'");
  if (sink.key().empty() && is_table && !view.only_appends)
    return sql_error(sqlstate::invalid_parameter_value,
                     "the view can remove rows, so it names the columns of its table's primary key: key = 'id'");
  if (sink.has_value() && (sink.topic().empty() || sink.key_size() != 1))
    return sql_error(sqlstate::invalid_parameter_value, "value goes with a topic, and a key of one column");
  return {};
}

}  // namespace

const Columns& topic_columns() {
  static const Columns columns{{.name = "_key", .type = Type::text, .is_hidden = true},
                               {.name = "_key_bytes", .type = Type::bytea, .is_hidden = true},
                               {.name = "_partition", .type = Type::int4, .is_hidden = true},
                               {.name = "_offset", .type = Type::int8, .is_hidden = true},
                               {.name = "_timestamp", .type = Type::timestamptz, .is_hidden = true},
                               {.name = "_is_tombstone", .type = Type::boolean, .is_hidden = true}};
  return columns;
}

bool names_outside(const Relation& relation) {
  return relation.options.contains("keys") || relation.options.contains("queue") ||
         relation.options.contains("database");
}

SqlResult<proto::Source> source_of(const Relation& table) {
  if (names_iceberg(table)) return iceberg_source(table);
  const bool has_topic = !option(table, "topic").empty();
  if (!has_topic && !table.options.contains("file") && !names_outside(table))
    return sql_error(sqlstate::invalid_parameter_value,
                     "a table with the parameter \"{}\" needs topic = 'name', file = '/path', keys = 'pattern', "
                     "queue = 'name' or database = 'name'",
                     table.options.begin()->first);
  if (!table.primary_key.empty() || !table.defaults.empty()) {
    SqlError error(sqlstate::invalid_table_definition, "the table of a source has no primary key and no defaults");
    error.hint = "Leave them out. With upsert = true, a record replaces the one before it with the same record key.";
    return std::unexpected(std::move(error));
  }
  if (!names_outside(table)) return has_topic ? topic_source(table) : file_source(table);
  proto::Source source;
  TRY(*source.mutable_outside(), outside_of(table));
  TRY(const bool is_of_changes, flag_option(table, "changes", false));
  TRY(const bool has_transactions, flag_option(table, "transactions", true));
  if (is_of_changes && !has_transactions)
    return sql_error(sqlstate::invalid_parameter_value, "changes = true needs transactions");
  source.set_is_of_changes(is_of_changes);
  source.set_follows_keys(!has_transactions);
  return source;
}

bool names_sink(const Relation& view) { return view.options.size() > view.options.count("emit"); }

SqlResult<proto::Sink> sink_of(const Relation& view) {
  proto::Sink sink;
  TRY_STATUS(read_sink_target(view, sink));
  std::string names = option(view, "key");
  std::ranges::replace(names, ',', ' ');
  for (const auto name : std::views::split(names, ' ')) {
    if (name.empty()) continue;
    TRY(const uint32_t column, column_named(view, std::string_view(name)));
    sink.add_key(column);
  }
  if (view.options.contains("value")) {
    TRY(const uint32_t column, column_named(view, option(view, "value")));
    sink.set_value(column);
  }
  TRY_STATUS(check_sink_key(view, sink));
  TRY_STATUS(read_sink_formats(view, sink));
  if (!sink.cql_table().empty()) TRY_STATUS(check_cql_sink(view, sink));
  return sink;
}

}  // namespace asterism::streams
