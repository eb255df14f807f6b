// system_schema and system_virtual_schema: what the node has, as tables.
#include "engine/runtime/channel.h"
#include "engine/runtime/slices.h"
#include "services/tables/cql/describe.h"
#include "services/tables/cql/functions/values.h"
#include "services/tables/cql/plan/plan_views.h"
#include "services/tables/cql/system_rows.h"
#include "services/tables/schema/view_rules.h"

namespace asterism::cql {

using tables::Column;
using tables::ColumnKind;
using tables::Keyspace;
using tables::Schema;
using tables::Table;
using Rows = std::vector<VirtualRow>;

namespace {

constexpr std::string_view strategy_package = "org.apache.cassandra.locator.";

/// Columns of system_schema.tables that show an option of the same name, and what tables without the option have.
struct OptionColumn {
  const char* name;
  const char* type;
  const char* otherwise;
};
constexpr OptionColumn option_columns[] = {
    {"additional_write_policy", "text", "99p"},
    {"allow_auto_snapshot", "boolean", nullptr},
    {"bloom_filter_fp_chance", "double", "0.01"},
    {"caching", "frozen<map<text, text>>", "{'keys': 'ALL', 'rows_per_partition': 'NONE'}"},
    {"cdc", "boolean", nullptr},
    {"comment", "text", ""},
    {"compaction", "frozen<map<text, text>>",
     "{'class': 'org.apache.cassandra.db.compaction.SizeTieredCompactionStrategy', 'max_threshold': '32', "
     "'min_threshold': '4'}"},
    {"compression", "frozen<map<text, text>>",
     "{'chunk_length_in_kb': '16', 'class': 'org.apache.cassandra.io.compress.LZ4Compressor'}"},
    {"crc_check_chance", "double", "1.0"},
    {"dclocal_read_repair_chance", "double", "0.0"},
    {"default_time_to_live", "int", "0"},
    {"extensions", "frozen<map<text, blob>>", "{}"},
    {"gc_grace_seconds", "int", "0"},
    {"incremental_backups", "boolean", nullptr},
    {"max_index_interval", "int", "2048"},
    {"memtable", "text", nullptr},
    {"memtable_flush_period_in_ms", "int", "0"},
    {"min_index_interval", "int", "128"},
    {"read_repair", "text", "BLOCKING"},
    {"read_repair_chance", "double", "0.0"},
    {"speculative_retry", "text", "99p"},
};

using VisitTable = std::function<void(const Table&)>;

/// The tables that system_schema lists: those of users, their views, and those that Cassandra keeps itself.
std::vector<tables::TablePtr> real_tables(const Schema& schema, const VirtualTables& tables) {
  std::vector<tables::TablePtr> all;
  for (const auto& [name, keyspace] : schema.keyspaces())
    std::ranges::move(keyspace.tables_and_views(), std::back_inserter(all));
  for (const auto& [name, in_keyspace] : tables.keyspaces())
    if (is_system_keyspace(name))
      for (const auto& [table_name, table] : in_keyspace) all.push_back(table->table());
  return all;
}

void each_virtual_table(const VirtualTables& tables, const VisitTable& visit) {
  for (const auto& [name, in_keyspace] : tables.keyspaces())
    if (!is_system_keyspace(name))
      for (const auto& [table_name, table] : in_keyspace) visit(*table->table());
}

Rows keyspaces_rows(const Schema& schema, const VirtualTables& tables, const Table& of) {
  Rows rows;
  auto add = [&](const std::string& name, bool durable, std::map<std::string, std::string> replication) {
    auto& strategy = replication["class"];
    if (strategy.find('.') == std::string::npos) strategy.insert(0, strategy_package);
    RowMaker row(of);
    row.text("keyspace_name", name).boolean("durable_writes", durable).text_map("replication", replication);
    rows.push_back(row.take());
  };
  for (const auto& [name, keyspace] : schema.keyspaces()) add(name, keyspace.durable_writes, keyspace.replication);
  for (const auto& [name, in_keyspace] : tables.keyspaces())
    if (is_system_keyspace(name)) add(name, true, {{"class", "LocalStrategy"}});
  return rows;
}

Rows types_rows(const Schema& schema, const Table& of) {
  Rows rows;
  for (const auto& [keyspace_name, keyspace] : schema.keyspaces()) {
    for (const auto& [name, type] : keyspace.types) {
      std::vector<MaybeBytes> names, types;
      for (const tables::FieldDefinition& field : definition_of(type).fields) {
        names.emplace_back(field.name);
        types.emplace_back(field.type);
      }
      RowMaker row(of);
      row.text("keyspace_name", keyspace_name).text("type_name", name);
      row.raw("field_names", join_collection(TypeKind::list, names));
      row.raw("field_types", join_collection(TypeKind::list, types));
      rows.push_back(row.take());
    }
  }
  return rows;
}

void set_id_and_options(const Table& table, RowMaker& row) {
  row.text("keyspace_name", table.keyspace).raw("id", table.id);
  for (const auto& column : option_columns) {
    auto option = table.options.find(column.name);
    if (option != table.options.end())
      row.option(column.name, option->second);
    else if (column.otherwise != nullptr)
      row.option(column.name, column.otherwise);
  }
}

void table_row(const Table& table, const Table& of, Rows& rows) {
  if (!table.base.empty()) return;  // a view
  RowMaker row(of);
  set_id_and_options(table, row);
  row.text("table_name", table.name).text_set("flags", {"compound"});
  rows.push_back(row.take());
}

void view_rows(const Table& base, const Table& of, Rows& rows) {
  for (const tables::View& view : base.views) {
    RowMaker row(of);
    set_id_and_options(table_of_view(base, view), row);
    row.text("view_name", view.name)
        .raw("base_table_id", base.id)
        .text("base_table_name", base.name)
        .boolean("include_all_columns", view.selected.empty())
        .text("where_clause", where_clause(base, view));
    rows.push_back(row.take());
  }
}

std::string_view kind_name(ColumnKind kind) {
  constexpr std::string_view names[] = {"partition_key", "clustering", "static", "regular"};
  return names[static_cast<size_t>(kind)];
}

void column_rows(const Table& table, const Table& of, Rows& rows) {
  for (const Column& column : table.columns) {
    const bool clusters = column.kind == ColumnKind::clustering;
    RowMaker row(of);
    row.text("keyspace_name", table.keyspace)
        .text("table_name", table.name)
        .text("column_name", column.name)
        .text("clustering_order", clusters ? (column.descending ? "desc" : "asc") : "none")
        .raw("column_name_bytes", column.name)
        .text("kind", kind_name(column.kind))
        .i32("position", column.is_key() ? static_cast<int32_t>(column.position) : -1)
        .text("type", column.type.to_string());
    rows.push_back(row.take());
  }
}

void dropped_rows(const Table& table, const Table& of, Rows& rows) {
  std::map<std::string, tables::DroppedColumn> latest;
  for (const auto& dropped : table.dropped) latest[dropped.name] = dropped;
  for (const auto& [name, dropped] : latest) {
    RowMaker row(of);
    row.text("keyspace_name", table.keyspace)
        .text("table_name", table.name)
        .text("column_name", name)
        .i64("dropped_time", dropped.dropped_us / 1000)
        .text("kind", kind_name(dropped.kind))
        .text("type", dropped.type);
    rows.push_back(row.take());
  }
}

void index_rows(const Table& table, const Table& of, Rows& rows) {
  for (const tables::Index& index : table.indexes) {
    std::map<std::string, std::string> options = index.options;
    options["target"] = target_text(index);
    if (index.is_sai()) options["class_name"] = index.class_name;
    RowMaker row(of);
    row.text("keyspace_name", table.keyspace)
        .text("table_name", table.name)
        .text("index_name", index.name)
        .text("kind", index.is_sai() ? "CUSTOM" : "COMPOSITES")
        .text_map("options", options);
    rows.push_back(row.take());
  }
}

/// A table of system_schema with rows for each table. Its reads give way, since a schema may have a million columns.
class TableOfTables final : public VirtualTable {
 public:
  using AddRows = void (*)(const Table& table, const Table& of, Rows& rows);

  TableOfTables(tables::TablePtr table, const Schema& schema, const VirtualTables& tables, AddRows add_rows)
      : VirtualTable(std::move(table)), schema_(schema), tables_(tables), add_rows_(add_rows) {}

  Task<tables::Served<tables::ReadPage>> read(const tables::ReadCommand& command, const QueryOptions&) const override {
    std::vector<tables::TablePtr> listed = real_tables(schema_, tables_);
    if (command.single)
      std::erase_if(listed, [&](const auto& each) { return each->keyspace != command.partition_key; });
    size_t columns = 0;
    for (const tables::TablePtr& each : listed) columns += each->columns.size();
    Semaphore::Permit turn;
    if (columns > many_columns) turn = co_await large_reads_.acquire();
    tables::ReadPage page;
    co_await in_slices([&] { page = read_rows(listed, command); });
    co_return page;
  }

 private:
  /// Reads of more columns run one at a time, since each holds all their rows.
  static constexpr size_t many_columns = 5000;

  tables::ReadPage read_rows(std::span<const tables::TablePtr> listed, const tables::ReadCommand& command) const {
    Rows rows;
    for (const tables::TablePtr& each : listed) add_rows_(*each, *table_, rows);
    tables::ReadPage page = read_virtual(*table_, rows, command);
    for (; !rows.empty(); rows.pop_back()) spend_work(1);
    return page;
  }

  const Schema& schema_;
  const VirtualTables& tables_;
  const AddRows add_rows_;
  mutable Semaphore large_reads_{1};
};

std::vector<std::string> with_options(std::vector<std::string> columns) {
  for (const auto& option : option_columns) columns.push_back(std::string(option.name) + " " + option.type);
  columns.push_back("id uuid");
  return columns;
}

const std::vector<std::string>& columns_columns() {
  static const std::vector<std::string> columns = {
      "p keyspace_name text",   "c table_name text", "c column_name text", "clustering_order text",
      "column_name_bytes blob", "kind text",         "position int",       "type text"};
  return columns;
}

/// Functions and triggers: there are none, but drivers ask.
void add_empty_tables(VirtualTables& tables) {
  auto none = [](const Table&) { return Rows(); };
  auto add = [&](const char* name, std::vector<std::string> columns) {
    columns.insert(columns.begin(), "p keyspace_name text");
    tables.add(function_table("system_schema", name, std::move(columns), none));
  };
  add("functions", {"c function_name text", "c argument_types frozen<list<text>>", "argument_names frozen<list<text>>",
                    "body text", "called_on_null_input boolean", "language text", "return_type text"});
  add("aggregates", {"c aggregate_name text", "c argument_types frozen<list<text>>", "final_func text", "initcond text",
                     "return_type text", "state_func text", "state_type text"});
  add("triggers", {"c table_name text", "c trigger_name text", "options frozen<map<text, text>>"});
}

void add_virtual_schema(VirtualTables& tables) {
  constexpr const char* keyspace = "system_virtual_schema";
  tables.add(function_table(keyspace, "keyspaces", {"p keyspace_name text"}, [&tables](const Table& of) {
    Rows rows;
    for (const auto& [name, in_keyspace] : tables.keyspaces())
      if (!is_system_keyspace(name)) rows.push_back(RowMaker(of).text("keyspace_name", name).take());
    return rows;
  }));
  tables.add(function_table(
      keyspace, "tables", {"p keyspace_name text", "c table_name text", "comment text"}, [&tables](const Table& of) {
        Rows rows;
        each_virtual_table(tables, [&](const Table& table) {
          RowMaker row(of);
          row.text("keyspace_name", table.keyspace).text("table_name", table.name).text("comment", "");
          rows.push_back(row.take());
        });
        return rows;
      }));
  tables.add(function_table(keyspace, "columns", columns_columns(), [&tables](const Table& of) {
    Rows rows;
    each_virtual_table(tables, [&](const Table& table) { column_rows(table, of, rows); });
    return rows;
  }));
}

}  // namespace

void add_schema_tables(VirtualTables& tables, const Schema& schema) {
  tables.add(function_table("system_schema", "keyspaces",
                            {"p keyspace_name text", "durable_writes boolean", "replication frozen<map<text, text>>"},
                            [&schema, &tables](const Table& of) { return keyspaces_rows(schema, tables, of); }));
  tables.add(function_table(
      "system_schema", "types",
      {"p keyspace_name text", "c type_name text", "field_names frozen<list<text>>", "field_types frozen<list<text>>"},
      [&schema](const Table& of) { return types_rows(schema, of); }));
  const auto add = [&](const char* name, const std::vector<std::string>& columns, TableOfTables::AddRows add_rows) {
    tables.add(
        std::make_unique<TableOfTables>(declare_table("system_schema", name, columns), schema, tables, add_rows));
  };
  add("tables", with_options({"p keyspace_name text", "c table_name text", "flags frozen<set<text>>"}), table_row);
  add("columns", columns_columns(), column_rows);
  add("dropped_columns",
      {"p keyspace_name text", "c table_name text", "c column_name text", "dropped_time timestamp", "kind text",
       "type text"},
      dropped_rows);
  add("indexes",
      {"p keyspace_name text", "c table_name text", "c index_name text", "kind text",
       "options frozen<map<text, text>>"},
      index_rows);
  add("views",
      with_options({"p keyspace_name text", "c view_name text", "base_table_id uuid", "base_table_name text",
                    "include_all_columns boolean", "where_clause text"}),
      view_rows);
  add_empty_tables(tables);
  add_virtual_schema(tables);
}

}  // namespace asterism::cql
