#include "services/tables/cql/plan/plan_schema.h"

#include <algorithm>
#include <set>
#include <utility>

#include "services/tables/cql/functions/function.h"
#include "services/tables/cql/plan/plan_indexes.h"
#include "services/tables/cql/plan/plan_types.h"
#include "services/tables/cql/plan/plan_views.h"
#include "services/tables/cql/plan/properties.h"
#include "services/tables/cql/plan/where.h"
#include "services/tables/language/literal.h"
#include "services/tables/language/parser.h"
#include "services/tables/schema/counter_tables.h"

namespace asterism::cql {

using tables::is_valid_name;
using tables::Keyspace;
using tables::Schema;
using wire::SchemaChange;

namespace {

/// Fills in what the options say; `keyspace` is the one that there is, or a new one.
Answer<void> keyspace_options(const Options& options, const Schema& schema, Keyspace& keyspace) {
  for (const auto& [name, value] : options) {
    if (name == "replication") {
      TRY(StringMap wanted, map_property(name, value));
      auto complete = schema.complete_replication(keyspace, std::move(wanted));
      if (!complete) return bad_config("{}", complete.error().message);
      keyspace.replication = std::move(*complete);
    } else if (name == "durable_writes") {
      TRY(keyspace.durable_writes, flag_property(name, value));
    } else {
      return bad_syntax("Unknown property '{}'", name);
    }
  }
  if (keyspace.replication.empty()) return bad_config("Missing mandatory option 'replication'");
  return {};
}

SchemaChange changed(SchemaChange::Change change, const std::string& keyspace, const std::string& table = "") {
  return {change, table.empty() ? SchemaChange::Target::keyspace : SchemaChange::Target::table, keyspace, table, {}};
}

Answer<DataType> column_type(const ColumnDefinition& definition, const tables::UserTypes& user_types) {
  TRY(DataType type, answer(DataType::parse(definition.type.text, &user_types)));
  // For new columns only: as in Cassandra, ALTER TYPE may add such a field later.
  if (type.is_user_type() && !type.frozen() && std::ranges::any_of(type.arguments(), &DataType::is_multi_cell))
    return invalid("Non-frozen UDTs with nested non-frozen collections are not supported");
  return type;
}

/// Builds the table of a CREATE TABLE.
class TableMaker {
 public:
  TableMaker(const CreateTable& statement, const tables::UserTypes& user_types)
      : statement_(statement), user_types_(user_types) {}

  Answer<tables::Table> run() {
    table_.keyspace = statement_.table.keyspace;
    table_.name = statement_.table.name;
    if (!is_valid_name(table_.name, tables::table_name_length_max)) {
      return invalid(
          "Table name must not be empty, more than 222 characters long, or contain non-alphanumeric-underscore "
          "characters (got \"{}\")",
          table_.name);
    }
    TRY_STATUS(types());
    table_.columns.reserve(columns_.size());
    if (statement_.primary_keys == 0) {
      return invalid("No PRIMARY KEY specifed for table '{}' (exactly one required)", table_.name);
    }
    if (statement_.primary_keys > 1) {
      return invalid("Multiple PRIMARY KEYs specifed for table '{}' (exactly one required)", table_.name);
    }
    for (const std::string& name : statement_.partition_key) {
      TRY_STATUS(add_key(name, ColumnKind::partition_key));
    }
    for (const std::string& name : statement_.clustering_key) {
      TRY_STATUS(add_key(name, ColumnKind::clustering));
    }
    TRY_STATUS(clustering_order());
    for (const auto& [name, declared] : columns_) {
      if (declared.is_key) continue;
      if (declared.is_static && statement_.clustering_key.empty()) {
        return invalid(
            "Static columns are only useful (and thus allowed) if the table has at least one clustering column");
      }
      Column& column = table_.columns.emplace_back();
      column.name = name;
      column.type = declared.type;
      column.kind = declared.is_static ? ColumnKind::static_ : ColumnKind::regular;
    }
    TRY(table_.options, table_options(statement_.options, nullptr));
    TRY_STATUS(id());
    return std::move(table_);
  }

 private:
  struct Declared {
    DataType type;
    bool is_static = false, is_key = false;
  };

  Answer<void> types() {
    for (const ColumnDefinition& definition : statement_.columns) {
      const auto [place, is_new] = columns_.try_emplace(definition.name);
      if (!is_new) {
        return invalid("Duplicate column '{}' declaration for table '{}'", definition.name, table_.name);
      }
      TRY(place->second.type, column_type(definition, user_types_));
      place->second.is_static = definition.is_static;
    }
    return {};
  }

  Answer<void> add_key(const std::string& name, ColumnKind kind) {
    auto found = columns_.find(name);
    if (found == columns_.end())
      return invalid("Unknown column '{}' referenced in PRIMARY KEY for table '{}'", name, table_.name);
    if (std::exchange(found->second.is_key, true)) {
      return invalid("Duplicate column '{}' in PRIMARY KEY clause for table '{}'", name, table_.name);
    }
    const DataType& type = found->second.type;
    if (found->second.is_static) return invalid("Static column '{}' cannot be part of the PRIMARY KEY", name);
    if (type.is_collection() && !type.frozen())
      return invalid("Invalid non-frozen collection type {} for PRIMARY KEY column '{}'", type.to_string(), name);
    if (type.kind() == TypeKind::counter)
      return invalid("counter type is not supported for PRIMARY KEY column '{}'", name);
    if (type.mentions(TypeKind::duration)) {
      return invalid("duration type is not supported for PRIMARY KEY column '{}'", name);
    }
    Column column;
    column.name = name;
    column.type = type;
    column.kind = kind;
    column.position = static_cast<uint32_t>(table_.count(kind));
    table_.columns.push_back(std::move(column));
    return {};
  }

  /// Columns that are not named at the end ascend.
  Answer<void> clustering_order() {
    const auto& order = statement_.clustering_order;
    const auto& key = statement_.clustering_key;
    std::vector<std::string> others;
    for (const ClusteringOrder& each : order)
      if (std::ranges::find(key, each.column) == key.end()) others.push_back(each.column);
    if (!others.empty()) {
      return invalid(
          "Only clustering key columns can be defined in CLUSTERING ORDER directive: [{}] are not clustering columns",
          fmt::join(others, ", "));
    }
    std::set<std::string> named;
    for (const ClusteringOrder& each : order) {
      if (named.insert(each.column).second) continue;
      return invalid("Duplicate column '{}' in CLUSTERING ORDER BY clause for table '{}'", each.column, table_.name);
    }
    for (size_t i = 0; i < order.size(); ++i) {
      if (order[i].column != key[i] && !named.contains(key[i])) {
        return invalid("Missing CLUSTERING ORDER for column {}", key[i]);
      }
      if (order[i].column != key[i]) {
        return invalid(
            "The order of columns in the CLUSTERING ORDER directive must match that of the clustering columns ({} must "
            "appear before {})",
            key[i], order[i].column);
      }
      table_.columns[table_.partition_key_size() + i].descending = order[i].descending;
    }
    return {};
  }

  Answer<void> id() {
    const auto said =
        std::ranges::find(statement_.options, table_id_option, [](const auto& each) { return each.first; });
    if (said == statement_.options.end()) return {};
    auto parsed = tables::from_text(TypeKind::uuid, said->second.text);
    if (!parsed) return bad_config("Invalid table id '{}': a UUID is wanted", said->second.text);
    table_.id = std::move(*parsed);
    return {};
  }

  const CreateTable& statement_;
  const tables::UserTypes& user_types_;
  tables::Table table_;
  std::map<std::string, Declared> columns_;
};

/// Makes the step of each kind of statement.
class StepMaker {
 public:
  StepMaker(const Catalog& catalog, Random& random, int64_t timestamp_us, std::vector<NodeId> down)
      : catalog_(catalog),
        schema_(catalog.schema),
        random_(random),
        timestamp_us_(timestamp_us),
        down_(std::move(down)) {}

  Answer<SchemaStep> operator()(const CreateKeyspace& statement) {
    TRY_STATUS(refuse_system(statement.name));
    if (!is_valid_name(statement.name)) {
      return invalid(
          "Keyspace name must not be empty, more than 48 characters long, or contain "
          "non-alphanumeric-underscore characters (got \"{}\")",
          statement.name);
    }
    Keyspace keyspace;
    keyspace.name = statement.name;
    const bool exists = schema_.keyspace(statement.name) != nullptr;
    const Answer<void> options = keyspace_options(statement.options, schema_, keyspace);
    // What the options mean is of no interest then.
    if (!options && (!exists || options.error().code == wire::CqlErrorCode::syntax_error))
      return std::unexpected(options.error());
    if (exists) {
      if (statement.if_not_exists) return SchemaStep();
      return std::unexpected(already_exists(statement.name, ""));
    }
    return SchemaStep{Schema::create_keyspace(keyspace), changed(SchemaChange::Change::created, keyspace.name),
                      statement.if_not_exists, false};
  }

  Answer<SchemaStep> operator()(const AlterKeyspace& statement) {
    TRY_STATUS(refuse_system(statement.name));
    const Keyspace* old = schema_.keyspace(statement.name);
    if (old == nullptr) {
      if (statement.if_exists) return SchemaStep();
      return invalid("Keyspace '{}' doesn't exist", statement.name);
    }
    Keyspace keyspace;
    keyspace.name = old->name;
    keyspace.replication = old->replication;
    keyspace.durable_writes = old->durable_writes;
    TRY_STATUS(keyspace_options(statement.options, schema_, keyspace));
    return SchemaStep{Schema::alter_keyspace(keyspace, down_), changed(SchemaChange::Change::updated, keyspace.name),
                      false, statement.if_exists};
  }

  Answer<SchemaStep> operator()(const DropKeyspace& statement) {
    TRY_STATUS(refuse_system(statement.name));
    if (schema_.keyspace(statement.name) == nullptr) {
      if (statement.if_exists) return SchemaStep();
      return invalid("Keyspace '{}' doesn't exist", statement.name);
    }
    return SchemaStep{Schema::drop_keyspace(statement.name), changed(SchemaChange::Change::dropped, statement.name),
                      false, statement.if_exists};
  }

  Answer<SchemaStep> operator()(const CreateTable& statement) {
    const auto& [keyspace, name, at] = statement.table;
    TRY_STATUS(refuse_system(keyspace));
    if (schema_.keyspace(keyspace) == nullptr) return invalid("Keyspace '{}' doesn't exist", keyspace);
    if (schema_.table(keyspace, name) || schema_.view(keyspace, name)) {
      if (statement.if_not_exists) return SchemaStep();
      return std::unexpected(already_exists(keyspace, name));
    }
    TRY(tables::Table table, TableMaker(statement, schema_.types(keyspace)).run());
    TRY_STATUS(answer(check_counters(table)));
    if (table.id.empty()) table.id = random_uuid(random_);
    for (const auto& [other_name, other] : schema_.keyspaces())
      for (const auto& [table_name, there] : other.tables)
        if (there->id == table.id) return bad_config("Table {}.{} has this id already", other_name, table_name);
    return SchemaStep{Schema::create_table(table), changed(SchemaChange::Change::created, keyspace, name),
                      statement.if_not_exists, false};
  }

  Answer<SchemaStep> operator()(const AlterTable& statement) {
    const auto& [keyspace, name, at] = statement.table;
    TRY_STATUS(refuse_system(keyspace));
    if (schema_.view(keyspace, name))
      return invalid("Cannot use ALTER TABLE on a materialized view; use ALTER MATERIALIZED VIEW instead");
    const TablePtr table = schema_.table(keyspace, name);
    if (!table) {
      if (statement.if_exists) return SchemaStep();
      return invalid("Table '{}.{}' doesn't exist", keyspace, name);
    }
    tables::AlterTableCommand command;
    command.keyspace = keyspace;
    command.table = name;
    switch (statement.action) {
      case AlterTable::Action::add:
        TRY_STATUS(add_columns(statement, *table, command));
        break;
      case AlterTable::Action::drop:
        TRY_STATUS(drop_columns(statement, *table, command));
        break;
      case AlterTable::Action::rename:
        TRY_STATUS(rename_columns(statement, *table, command));
        break;
      case AlterTable::Action::with: {
        TRY(command.options, table_options(statement.options, table.get()));
        break;
      }
      case AlterTable::Action::alter_type:
        return invalid("Altering column types is no longer supported");
      case AlterTable::Action::drop_compact_storage:
        return invalid("Cannot DROP COMPACT STORAGE on table without COMPACT STORAGE");
    }
    if (const Status fits = check_counters(*table, command); !fits)
      return command.add.empty() ? invalid("{}", fits.error().message) : bad_config("{}", fits.error().message);
    SchemaStep step;
    step.change = changed(SchemaChange::Change::updated, keyspace, name);
    if (!command.add.empty() || !command.drop.empty() || !command.rename.empty() || !command.options.empty()) {
      step.command = Schema::alter_table(command);
    }
    return step;
  }

  Answer<SchemaStep> operator()(const DropTable& statement) {
    const auto& [keyspace, name, at] = statement.table;
    TRY_STATUS(refuse_system(keyspace));
    if (schema_.view(keyspace, name))
      return invalid("Cannot use DROP TABLE on a materialized view. Please use DROP MATERIALIZED VIEW instead.");
    const TablePtr table = schema_.table(keyspace, name);
    if (!table) {
      if (statement.if_exists) return SchemaStep();
      return invalid("Table '{}.{}' doesn't exist", keyspace, name);
    }
    if (!table->views.empty())
      return invalid("Cannot drop a table when materialized views still depend on it ({})", table->views.front().name);
    return SchemaStep{Schema::drop_table(keyspace, name), changed(SchemaChange::Change::dropped, keyspace, name), false,
                      statement.if_exists};
  }

  Answer<SchemaStep> operator()(const Truncate& statement) {
    const auto& [keyspace, name, at] = statement.table;
    if (catalog_.virtual_tables.find(keyspace, name)) return invalid("Cannot truncate virtual tables");
    TRY_STATUS(refuse_system(keyspace));
    if (schema_.view(keyspace, name))
      return invalid("Cannot TRUNCATE materialized view directly; must truncate base table instead");
    if (!schema_.table(keyspace, name)) return invalid("table {} does not exist", name);
    return SchemaStep{Schema::truncate(keyspace, name), std::nullopt, false, false};
  }

  Answer<SchemaStep> operator()(const CreateIndex& statement) {
    TRY_STATUS(refuse_system(statement.table.keyspace));
    return make_index_step(statement, schema_);
  }

  Answer<SchemaStep> operator()(const DropIndex& statement) { return make_index_step(statement, schema_); }

  Answer<SchemaStep> operator()(const CreateView& statement) { return make_view_step(statement, schema_, random_); }
  Answer<SchemaStep> operator()(const AlterView& statement) { return make_view_step(statement, schema_); }
  Answer<SchemaStep> operator()(const DropView& statement) { return make_view_step(statement, schema_); }

  template <class TypeStatement>
  Answer<SchemaStep> operator()(const TypeStatement& statement) {
    TRY_STATUS(refuse_system(statement.type.keyspace));
    return make_type_step(statement, schema_);
  }

 private:
  Answer<void> refuse_system(const std::string& keyspace) const {
    if (!catalog_.virtual_tables.has_keyspace(keyspace)) return {};
    return std::unexpected(wire::ErrorResponse{
        wire::CqlErrorCode::unauthorized, fmt::format("System keyspace '{}' is not user-modifiable", keyspace), {}});
  }

  Answer<void> add_columns(const AlterTable& statement, const Table& table, tables::AlterTableCommand& command) {
    for (const ColumnDefinition& definition : statement.add) {
      const bool twice = std::ranges::find(command.add, definition.name, &Column::name) != command.add.end();
      if (table.find(definition.name) != nullptr || twice) {
        if (statement.column_if_exists) continue;
        return invalid("Column with name '{}' already exists", definition.name);
      }
      Column column;
      column.name = definition.name;
      TRY(column.type, column_type(definition, schema_.types(table.keyspace)));
      if (definition.is_static && table.clustering_size() == 0) {
        return invalid(
            "Static columns are only useful (and thus allowed) if the table has at least one clustering column");
      }
      column.kind = definition.is_static ? ColumnKind::static_ : ColumnKind::regular;
      for (const auto& dropped : table.dropped) {
        if (dropped.name != column.name) continue;
        auto old = DataType::parse(dropped.type);
        if (!old || old->freeze() != without_user_types(column.type).freeze()) {
          return invalid("Cannot re-add previously dropped column '{}' of type {}, incompatible with previous type {}",
                         column.name, column.type.to_string(), dropped.type);
        }
      }
      command.add.push_back(std::move(column));
    }
    return {};
  }

  Answer<void> drop_columns(const AlterTable& statement, const Table& table, tables::AlterTableCommand& command) {
    for (const std::string& name : statement.drop) {
      const Column* column = table.find(name);
      if (column == nullptr) {
        if (statement.column_if_exists) continue;
        return invalid("Column {} was not found in table '{}.{}'", name, table.keyspace, table.name);
      }
      if (column->is_key()) return invalid("Cannot drop PRIMARY KEY column {}", name);
      command.drop.push_back(name);
    }
    command.dropped_us = timestamp_us_;
    if (statement.drop_timestamp) {
      if (statement.drop_timestamp->kind != Term::Kind::integer) return invalid("Invalid timestamp value");
      command.dropped_us = std::strtoll(statement.drop_timestamp->text.c_str(), nullptr, 10);
    }
    return {};
  }

  Answer<void> rename_columns(const AlterTable& statement, const Table& table, tables::AlterTableCommand& command) {
    for (const auto& [from, to] : statement.rename) {
      const Column* column = table.find(from);
      if (column == nullptr) {
        if (statement.column_if_exists) continue;
        return invalid("Column {} was not found in table {}.{}", from, table.keyspace, table.name);
      }
      if (!column->is_key()) return invalid("Cannot rename non PRIMARY KEY column {}", from);
      if (table.find(to) != nullptr) {
        return invalid("Cannot rename column {} to {} in table '{}.{}'; another column with that name already exists",
                       from, to, table.keyspace, table.name);
      }
      command.rename[from] = to;
    }
    return {};
  }

  const Catalog& catalog_;
  const Schema& schema_;
  Random& random_;
  int64_t timestamp_us_;
  std::vector<NodeId> down_;
};

}  // namespace

namespace {

std::string changed_resource(const SchemaPlan& plan) {
  return std::visit(
      [](const auto& statement) {
        if constexpr (requires { statement.table; }) {
          return table_resource(statement.table.keyspace, statement.table.name);
        } else if constexpr (requires { statement.indexed_table; }) {
          return table_resource(statement.index.keyspace, statement.indexed_table);
        } else if constexpr (requires { statement.view; }) {
          return table_resource(statement.view.keyspace, statement.view.name);
        } else if constexpr (requires { statement.type; }) {
          return keyspace_resource(statement.type.keyspace);
        } else {
          return keyspace_resource(statement.name);
        }
      },
      plan.statement);
}

}  // namespace

Bytes access_command(const SchemaPlan& plan, const Principal* principal) {
  const bool creates =
      std::holds_alternative<CreateKeyspace>(plan.statement) || std::holds_alternative<CreateTable>(plan.statement);
  const bool drops =
      std::holds_alternative<DropKeyspace>(plan.statement) || std::holds_alternative<DropTable>(plan.statement);
  const std::string resource = changed_resource(plan);
  if (drops) return AccessState::forget(resource);
  if (creates && principal) return AccessState::permit(principal->role(), resource, permissions_of(resource));
  return {};
}

std::string summary(const SchemaPlan& plan) {
  static constexpr std::string_view verbs[] = {"CREATE KEYSPACE",
                                               "ALTER KEYSPACE",
                                               "DROP KEYSPACE",
                                               "CREATE TABLE",
                                               "ALTER TABLE",
                                               "DROP TABLE",
                                               "TRUNCATE",
                                               "CREATE TYPE",
                                               "ALTER TYPE",
                                               "DROP TYPE",
                                               "CREATE INDEX",
                                               "DROP INDEX",
                                               "CREATE MATERIALIZED VIEW",
                                               "ALTER MATERIALIZED VIEW",
                                               "DROP MATERIALIZED VIEW"};
  static_assert(std::size(verbs) == std::variant_size_v<decltype(SchemaPlan::statement)>);
  return fmt::format("{} {}", verbs[plan.statement.index()], resource_name(changed_resource(plan)));
}

wire::ErrorResponse already_exists(const std::string& keyspace, const std::string& table) {
  wire::ErrorResponse error;
  error.code = wire::CqlErrorCode::already_exists;
  error.message = table.empty() ? fmt::format("Keyspace '{}' already exists", keyspace)
                                : fmt::format("Table '{}.{}' already exists", keyspace, table);
  error.detail = wire::AlreadyExistsDetail{keyspace, table};
  return error;
}

Answer<SchemaStep> make_schema_step(const SchemaPlan& plan, const Catalog& catalog, Random& random,
                                    int64_t timestamp_us, std::vector<NodeId> down) {
  return std::visit(StepMaker(catalog, random, timestamp_us, std::move(down)), plan.statement);
}

}  // namespace asterism::cql
