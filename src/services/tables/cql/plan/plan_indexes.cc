#include "services/tables/cql/plan/plan_indexes.h"

#include "engine/base/ascii.h"
#include "services/tables/cql/plan/properties.h"
#include "services/tables/cql/plan/where.h"
#include "services/tables/schema/index_rules.h"

namespace asterism::cql {

using tables::Index;
using tables::IndexTarget;

namespace {

SchemaStep index_step(Bytes command, const Table& table) {
  using Event = wire::SchemaChange;
  return {.command = std::move(command),
          .change = Event{Event::Change::updated, Event::Target::table, table.keyspace, table.name, {}}};
}

Answer<void> take_class_and_options(const CreateIndex& statement, Index& index) {
  for (const auto& [name, value] : statement.options) {
    if (name != "options") return bad_syntax("Unknown property '{}'", name);
    TRY(index.options, map_property(name, value));
  }
  const std::string class_name = statement.class_name.value_or("legacy_local_table");
  if (!statement.custom && equals_folded(class_name, "legacy_local_table")) return {};
  index.class_name = class_name;
  if (index.class_name.ends_with(".SASIIndex")) return invalid("SASI indexes are not supported: use USING 'sai'");
  if (!tables::is_sai_class(index.class_name)) {
    return bad_config("Unable to find custom indexer class '{}': there is only 'sai'", index.class_name);
  }
  for (const auto& [option, value] : index.options) {
    if (option == "class_name" || option == "target") return invalid("Cannot specify {} as a CUSTOM option", option);
    if (std::ranges::count(Index::text_options, option) + std::ranges::count(Index::vector_options, option) == 0)
      return bad_config("Properties specified [{}] are not understood by StorageAttachedIndex", option);
  }
  return {};
}

Answer<void> take_column(const CreateIndex& statement, const Table& table, Index& index) {
  if (statement.columns.empty())
    return invalid("Only CUSTOM indexes can be created without specifying a target column");
  if (statement.columns.size() > 1) {
    if (index.is_sai()) return invalid("A storage-attached index cannot be created over multiple columns");
    return invalid("Only CUSTOM indexes support multiple columns");
  }
  const CreateIndex::Column& named = statement.columns.front();
  TRY(const Column* column, find_column(table, named.name));
  index.column = column->name;
  const bool values_implied = named.target == IndexTarget::simple && column->type.is_collection();
  index.target = values_implied ? IndexTarget::values : named.target;
  return {};
}

std::string default_index_name(const tables::Keyspace& keyspace, const Table& table, const std::string& column) {
  std::string name = fmt::format("{}_{}_idx", table.name, column);
  std::erase_if(name, std::not_fn(tables::fits_name));
  return free_index_name(keyspace, name);
}

}  // namespace

Answer<SchemaStep> make_index_step(const CreateIndex& statement, const tables::Schema& schema) {
  Index index;
  TRY_STATUS(take_class_and_options(statement, index));
  const tables::Keyspace* keyspace = schema.keyspace(statement.table.keyspace);
  if (keyspace == nullptr) return invalid("Keyspace '{}' doesn't exist", statement.table.keyspace);
  const TablePtr table = schema.table(keyspace->name, statement.table.name);
  if (schema.view(keyspace->name, statement.table.name))
    return invalid("Secondary indexes on materialized views aren't supported");
  if (!table) return invalid("Table '{}' doesn't exist", statement.table.name);
  if (table_of_index(*keyspace, statement.name)) {
    if (statement.if_not_exists) return SchemaStep();
    return invalid("Index '{}' already exists", statement.name);
  }
  TRY_STATUS(take_column(statement, *table, index));
  index.name = statement.name.empty() ? default_index_name(*keyspace, *table, index.column) : statement.name;
  if (!std::ranges::all_of(index.name, tables::fits_name)) return bad_config("Illegal index name {}", index.name);
  Table trial = *table;
  const Status added = add_index(trial, index);
  if (!added && added.error().code == ErrorCode::already_exists && statement.if_not_exists) return SchemaStep();
  TRY_STATUS(answer(added));
  SchemaStep step = index_step(tables::Schema::create_index(*table, index), *table);
  step.exists_is_fine = statement.if_not_exists;
  return step;
}

Answer<SchemaStep> make_index_step(const DropIndex& statement, const tables::Schema& schema) {
  const TablePtr table = schema.table(statement.index.keyspace, statement.indexed_table);
  if (!table || std::ranges::count(table->indexes, statement.index.name, &Index::name) == 0) {
    if (statement.if_exists) return SchemaStep();
    return invalid("Index '{}.{}' doesn't exist", statement.index.keyspace, statement.index.name);
  }
  SchemaStep step = index_step(tables::Schema::drop_index(*table, statement.index.name), *table);
  step.missing_is_fine = statement.if_exists;
  return step;
}

}  // namespace asterism::cql
