#include "services/tables/cql/describe.h"

#include "services/tables/cql/plan/plan_views.h"
#include "services/tables/cql/system_rows.h"
#include "services/tables/cql/system_tables.h"
#include "services/tables/language/literal.h"
#include "services/tables/language/parser.h"
#include "services/tables/protocol/answer.h"
#include "services/tables/schema/index_rules.h"
#include "services/tables/schema/view_rules.h"

namespace asterism::cql {

using tables::Column;
using tables::ColumnKind;
using tables::Keyspace;
using tables::Table;

namespace {

constexpr std::string_view snitch = "GossipingPropertyFileSnitch";

/// Options whose values are strings and need quotes; maps and numbers are kept as CQL has them.
bool is_text_option(std::string_view name) {
  return name == "additional_write_policy" || name == "comment" || name == "memtable" || name == "read_repair" ||
         name == "speculative_retry";
}

std::string join(const std::vector<std::string>& parts) { return fmt::format("{}", fmt::join(parts, ", ")); }

std::string primary_key(const Table& table) {
  std::vector<std::string> partition, all;
  for (const Column& column : table.columns)
    if (column.kind == ColumnKind::partition_key) partition.push_back(quote_identifier(column.name));
  all.push_back(partition.size() == 1 ? partition[0] : "(" + join(partition) + ")");
  for (const Column& column : table.columns)
    if (column.kind == ColumnKind::clustering) all.push_back(quote_identifier(column.name));
  return "PRIMARY KEY (" + join(all) + ")";
}

std::string definition(const Table& table, std::string_view verb) {
  const bool inline_key = table.partition_key_size() == 1 && table.clustering_size() == 0;
  std::string text = fmt::format("{} {}.{} (\n", verb, quote_identifier(table.keyspace), quote_identifier(table.name));
  for (size_t i = 0; i < table.columns.size(); ++i) {
    const Column& column = table.columns[i];
    text += fmt::format("    {} {}", quote_identifier(column.name), column.type.to_string());
    if (column.kind == ColumnKind::static_) text += " static";
    if (inline_key && column.is_key()) text += " PRIMARY KEY";
    text += i + 1 < table.columns.size() || !inline_key ? ",\n" : "\n";
  }
  if (!inline_key) text += "    " + primary_key(table) + "\n";
  return text + ")";
}

/// So that the statements that drop them can be run.
Table with_dropped_columns(Table table) {
  for (const tables::DroppedColumn& dropped : table.dropped) {
    const auto type = tables::DataType::parse(dropped.type);
    if (!type || table.find(dropped.name) != nullptr) continue;
    Column& column = table.columns.emplace_back();
    column.name = dropped.name;
    column.type = *type;
    column.kind = dropped.kind;
  }
  return table;
}

std::string create_type_statement(const tables::DataType& type) {
  std::vector<std::string> fields;
  for (const tables::FieldDefinition& field : definition_of(type).fields)
    fields.push_back(fmt::format("    {} {}", quote_identifier(field.name), field.type));
  return fmt::format("CREATE TYPE {}.{} (\n{}\n);", quote_identifier(type.names().keyspace), type.to_string(),
                     fmt::join(fields, ",\n"));
}

std::string uuid_text(const Bytes& id) { return tables::to_text(tables::TypeKind::uuid, id); }

std::vector<std::string> properties(const Table& table, bool internals) {
  std::vector<std::string> found;
  if (internals) found.push_back("ID = " + uuid_text(table.id));
  std::vector<std::string> order;
  for (const Column& column : table.columns)
    if (column.kind == ColumnKind::clustering)
      order.push_back(quote_identifier(column.name) + (column.descending ? " DESC" : " ASC"));
  if (!order.empty()) found.push_back("CLUSTERING ORDER BY (" + join(order) + ")");
  for (const auto& [name, value] : table.options)
    if (name != tables::cdc_feed_option)
      found.push_back(fmt::format("{} = {}", name, is_text_option(name) ? quote_string(value) : value));
  return found;
}

std::string create_view_statement(const Table& base, const tables::View& view) {
  const Table table = table_of_view(base, view);
  std::vector<std::string> columns;
  columns.reserve(table.columns.size());
  for (const Column& column : table.columns) columns.push_back(quote_identifier(column.name));
  const bool has_all = view.selected.empty() && !base.has_static();
  return fmt::format(
      "CREATE MATERIALIZED VIEW {0}.{1} AS\n    SELECT {2}\n    FROM {0}.{3}\n    WHERE {4}\n    {5}\n WITH {6};",
      quote_identifier(base.keyspace), quote_identifier(view.name), has_all ? "*" : join(columns),
      quote_identifier(base.name), where_clause(base, view), primary_key(table),
      fmt::join(properties(table, false), "\n    AND "));
}

std::string virtual_keyspace_text(const std::string& name) {
  return fmt::format(
      "/*\nWarning: Keyspace {0} is a virtual keyspace and cannot be recreated with CQL.\nStructure, for "
      "reference:*/\n// VIRTUAL KEYSPACE {0};",
      quote_identifier(name));
}

wire::ResultMetadata text_columns(std::initializer_list<const char*> names) {
  wire::ResultMetadata metadata;
  for (const char* name : names)
    metadata.columns.push_back({"system", "describe", name, {.id = wire::TypeId::varchar}});
  return metadata;
}

/// One DESCRIBE.
class Describer {
 public:
  Describer(const Describe& statement, const DescribeContext& context)
      : statement_(statement), context_(context), schema_(context.catalog.schema) {}

  Outcome run(wire::Version version, int16_t stream);

 private:
  const VirtualTables& virtual_tables() const { return context_.catalog.virtual_tables; }
  bool has_keyspace(const std::string& name) const {
    return schema_.keyspace(name) != nullptr || virtual_tables().has_keyspace(name);
  }
  /// All of them, sorted.
  std::set<std::string> keyspace_names() const;
  std::map<std::string, tables::TablePtr> tables_of(const std::string& keyspace) const;

  void add(const std::string& keyspace, const char* type, const std::string& name, std::string text = {});
  void add_table(const Table& table);
  void add_keyspace(const std::string& name, bool with_tables);
  Answer<std::string> keyspace_or_current(const std::string& named) const;
  Answer<std::string> named_keyspace() const { return keyspace_or_current(statement_.name.keyspace); }
  Answer<void> one_keyspace();
  Answer<void> one_table();
  Answer<void> one_type();
  bool add_named_index(const std::string& keyspace);
  Answer<void> one_index();
  Answer<void> one_view();
  Answer<void> anything();
  Answer<void> nothing_of(const char* what) const;
  void lists();

  const Describe& statement_;
  const DescribeContext& context_;
  const tables::Schema& schema_;
  wire::ResultMetadata metadata_;
  std::vector<std::vector<Bytes>> rows_;
  bool with_text_ = true;
};

std::set<std::string> Describer::keyspace_names() const {
  std::set<std::string> names;
  for (const auto& [name, keyspace] : schema_.keyspaces()) names.insert(name);
  for (const auto& [name, tables] : virtual_tables().keyspaces()) names.insert(name);
  return names;
}

std::map<std::string, tables::TablePtr> Describer::tables_of(const std::string& keyspace) const {
  std::map<std::string, tables::TablePtr> tables;
  if (const Keyspace* found = schema_.keyspace(keyspace)) tables = found->tables;
  auto made = virtual_tables().keyspaces().find(keyspace);
  if (made != virtual_tables().keyspaces().end())
    for (const auto& [name, table] : made->second) tables[name] = table->table();
  return tables;
}

void Describer::add(const std::string& keyspace, const char* type, const std::string& name, std::string text) {
  std::vector<Bytes> row{quote_identifier(keyspace), type, quote_identifier(name)};
  if (with_text_) row.push_back(std::move(text));
  rows_.push_back(std::move(row));
}

void Describer::add_table(const Table& table) {
  const bool made = schema_.keyspace(table.keyspace) == nullptr && !is_system_keyspace(table.keyspace);
  add(table.keyspace, "table", table.name,
      made ? describe_virtual(table) : create_statement(table, statement_.internals));
  for (const tables::Index& index : table.indexes)
    add(table.keyspace, "index", index.name, create_statement(table, index));
  for (const tables::View& view : table.views)
    add(table.keyspace, "materialized_view", view.name, create_view_statement(table, view));
}

void Describer::add_keyspace(const std::string& name, bool with_tables) {
  std::string text;
  if (const Keyspace* keyspace = schema_.keyspace(name)) {
    text = create_statement(*keyspace);
  } else if (is_system_keyspace(name)) {
    Keyspace local;
    local.name = name;
    local.replication["class"] = "LocalStrategy";
    text = create_statement(local);
  } else {
    text = virtual_keyspace_text(name);
  }
  add(name, "keyspace", name, std::move(text));
  if (!with_tables) return;
  for (const tables::DataType& type : in_dependency_order(schema_.types(name)))
    add(name, "type", type.names().name, create_type_statement(type));
  for (const auto& [table_name, table] : tables_of(name)) add_table(*table);
}

Answer<std::string> Describer::keyspace_or_current(const std::string& named) const {
  const std::string& name = named.empty() ? context_.keyspace : named;
  if (name.empty()) return invalid("No keyspace specified and no current keyspace");
  if (!has_keyspace(name)) return invalid("'{}' not found in keyspaces", name);
  return name;
}

Answer<void> Describer::one_keyspace() {
  TRY(const std::string name, keyspace_or_current(statement_.name.name));
  add_keyspace(name, !statement_.only);
  return {};
}

Answer<void> Describer::one_table() {
  TRY(const std::string keyspace, named_keyspace());
  auto tables = tables_of(keyspace);
  auto it = tables.find(statement_.name.name);
  if (it == tables.end()) return invalid("Table '{}' not found in keyspace '{}'", statement_.name.name, keyspace);
  add_table(*it->second);
  return {};
}

Answer<void> Describer::one_type() {
  TRY(const std::string keyspace, named_keyspace());
  const tables::UserTypes& types = schema_.types(keyspace);
  const auto found = types.find(statement_.name.name);
  if (found == types.end()) return nothing_of("User defined type");
  add(keyspace, "type", found->first, create_type_statement(found->second));
  return {};
}

/// False: the keyspace has no index of the statement's name.
bool Describer::add_named_index(const std::string& keyspace) {
  const std::string& name = statement_.name.name;
  const Keyspace* found = schema_.keyspace(keyspace);
  const tables::TablePtr table = found != nullptr ? table_of_index(*found, name) : nullptr;
  if (!table) return false;
  const auto index = std::ranges::find(table->indexes, name, &tables::Index::name);
  add(keyspace, "index", name, create_statement(*table, *index));
  return true;
}

Answer<void> Describer::one_index() {
  TRY(const std::string keyspace, named_keyspace());
  if (add_named_index(keyspace)) return {};
  return invalid("Table for existing index '{}' not found in '{}'", statement_.name.name, keyspace);
}

Answer<void> Describer::one_view() {
  TRY(const std::string keyspace, named_keyspace());
  const tables::TablePtr view = schema_.view(keyspace, statement_.name.name);
  if (!view) return nothing_of("Materialized view");
  const tables::TablePtr base = schema_.table(keyspace, view->base);
  add(keyspace, "materialized_view", view->name, create_view_statement(*base, definition_of(*base, *view)));
  return {};
}

Answer<void> Describer::anything() {
  const std::string& name = statement_.name.name;
  if (statement_.name.keyspace.empty()) {
    if (has_keyspace(name)) {
      add_keyspace(name, true);
      return {};
    }
    if (context_.keyspace.empty()) return invalid("'{}' not found in keyspaces", name);
  }
  TRY(const std::string keyspace, named_keyspace());
  auto tables = tables_of(keyspace);
  auto it = tables.find(name);
  if (schema_.view(keyspace, name)) return one_view();
  if (it == tables.end() && add_named_index(keyspace)) return {};
  if (it == tables.end()) return invalid("'{}' not found in keyspace '{}'", name, keyspace);
  add_table(*it->second);
  return {};
}

Answer<void> Describer::nothing_of(const char* what) const {
  TRY(const std::string keyspace, named_keyspace());
  return invalid("{} '{}' not found in keyspace '{}'", what, statement_.name.name, keyspace);
}

void Describer::lists() {
  for (const auto& keyspace : keyspace_names()) {
    if (statement_.kind == Describe::Kind::keyspaces) add(keyspace, "keyspace", keyspace);
    if (!context_.keyspace.empty() && keyspace != context_.keyspace) continue;
    if (statement_.kind == Describe::Kind::types)
      for (const auto& [name, type] : schema_.types(keyspace)) add(keyspace, "type", name);
    if (statement_.kind != Describe::Kind::tables) continue;
    for (const auto& [name, table] : tables_of(keyspace)) add(keyspace, "table", name);
  }
}

Outcome Describer::run(wire::Version version, int16_t stream) {
  using Kind = Describe::Kind;
  Answer<void> done;
  with_text_ = !(statement_.kind <= Kind::aggregates);
  metadata_ = with_text_ ? text_columns({"keyspace_name", "type", "name", "create_statement"})
                         : text_columns({"keyspace_name", "type", "name"});
  switch (statement_.kind) {
    case Kind::keyspaces:
    case Kind::tables:
    case Kind::types:
    case Kind::functions:
    case Kind::aggregates:
      lists();
      break;
    case Kind::cluster:
      metadata_ = text_columns({"cluster", "partitioner", "snitch"});
      rows_ = {{context_.cluster_name, Bytes(partitioner), Bytes(snitch)}};
      break;
    case Kind::schema:
      for (const auto& name : keyspace_names())
        if (statement_.full || schema_.keyspace(name) != nullptr) add_keyspace(name, true);
      break;
    case Kind::keyspace:
      done = one_keyspace();
      break;
    case Kind::table:
      done = one_table();
      break;
    case Kind::any:
      done = anything();
      break;
    case Kind::type:
      done = one_type();
      break;
    case Kind::function:
      done = nothing_of("User defined function");
      break;
    case Kind::aggregate:
      done = nothing_of("User defined aggregate");
      break;
    case Kind::index:
      done = one_index();
      break;
    case Kind::materialized_view:
      done = one_view();
      break;
  }
  if (!done) return {std::move(done.error()), {}};
  return rows_outcome(metadata_, rows_, version, stream);
}

}  // namespace

std::string create_statement(const Keyspace& keyspace) {
  std::vector<std::string> options;
  if (auto it = keyspace.replication.find("class"); it != keyspace.replication.end())
    options.push_back("'class': " + quote_string(it->second));
  for (const auto& [name, value] : keyspace.replication)
    if (name != "class") options.push_back(fmt::format("{}: {}", quote_string(name), quote_string(value)));
  return fmt::format("CREATE KEYSPACE {} WITH replication = {{{}}}  AND durable_writes = {};",
                     quote_identifier(keyspace.name), join(options), keyspace.durable_writes);
}

std::string create_statement(const Table& table, bool internals) {
  std::string text = definition(internals ? with_dropped_columns(table) : table, "CREATE TABLE");
  const auto found = properties(table, internals);
  if (!found.empty()) text += fmt::format(" WITH {}", fmt::join(found, "\n    AND "));
  text += ";";
  if (!internals) return text;
  const std::string alter =
      fmt::format("\nALTER TABLE {}.{}", quote_identifier(table.keyspace), quote_identifier(table.name));
  for (const auto& dropped : table.dropped) {
    const Column* again = table.find(dropped.name);
    if (again != nullptr && again->is_key()) continue;  // a key column was renamed so, and cannot be dropped
    const std::string name = quote_identifier(dropped.name);
    text += fmt::format("{} DROP {} USING TIMESTAMP {};", alter, name, dropped.dropped_us);
    if (again != nullptr)
      text += fmt::format("{} ADD {} {}{};", alter, name, again->type.to_string(),
                          again->kind == ColumnKind::static_ ? " static" : "");
  }
  return text;
}

std::string target_text(const tables::Index& index) {
  if (index.target == tables::IndexTarget::simple) return quote_identifier(index.column);
  return fmt::format("{}({})", to_string(index.target), quote_identifier(index.column));
}

std::string create_statement(const Table& table, const tables::Index& index) {
  std::string text =
      fmt::format("CREATE {}INDEX {} ON {}.{} ({})", index.is_sai() ? "CUSTOM " : "", quote_identifier(index.name),
                  quote_identifier(table.keyspace), quote_identifier(table.name), target_text(index));
  if (index.is_sai()) text += " USING " + quote_string(index.class_name);
  std::vector<std::string> options;
  options.reserve(index.options.size());
  for (const auto& [name, value] : index.options)
    options.push_back(fmt::format("{}: {}", quote_string(name), quote_string(value)));
  if (!options.empty()) text += fmt::format(" WITH OPTIONS = {{{}}}", join(options));
  return text + ";";
}

std::string describe_virtual(const Table& table) {
  return fmt::format(
      "/*\nWarning: Table {}.{} is a virtual table and cannot be recreated with CQL.\nStructure, for "
      "reference:\n{};\n*/",
      quote_identifier(table.keyspace), quote_identifier(table.name), definition(table, "VIRTUAL TABLE"));
}

Outcome describe(const Describe& statement, const DescribeContext& context, wire::Version version, int16_t stream) {
  return Describer(statement, context).run(version, stream);
}

}  // namespace asterism::cql
