#include "services/tables/cql/plan/plan_types.h"

#include "services/tables/schema/keyspace_types.h"

namespace asterism::cql {

using tables::Schema;
using wire::SchemaChange;

namespace {

SchemaStep type_step(Bytes command, SchemaChange::Change change, const QualifiedName& type) {
  return {.command = std::move(command),
          .change = SchemaChange{change, SchemaChange::Target::type, type.keyspace, type.name, {}}};
}

Answer<SchemaStep> missing_type(const QualifiedName& type, bool if_exists) {
  if (if_exists) return SchemaStep();
  return invalid("Type '{}.{}' doesn't exist", type.keyspace, type.name);
}

}  // namespace

Answer<SchemaStep> make_type_step(const CreateType& statement, const Schema& schema) {
  const auto& [keyspace, name, at] = statement.type;
  if (schema.keyspace(keyspace) == nullptr) return invalid("Keyspace '{}' doesn't exist", keyspace);
  if (schema.types(keyspace).contains(name)) {
    if (statement.if_not_exists) return SchemaStep();
    return invalid("A user type with name '{}' already exists", name);
  }
  tables::TypeDefinition definition{.keyspace = keyspace, .name = name, .fields = {}};
  for (const FieldDeclaration& field : statement.fields)
    definition.fields.push_back({.name = field.name, .type = field.type.text});
  TRY_STATUS(answer(make_user_type(definition, schema.types(keyspace))));  // keeps oversized commands out of the log
  SchemaStep step = type_step(Schema::create_type(definition), SchemaChange::Change::created, statement.type);
  step.exists_is_fine = statement.if_not_exists;
  return step;
}

Answer<SchemaStep> make_type_step(const AlterType& statement, const Schema& schema) {
  const auto& [keyspace, name, at] = statement.type;
  if (!schema.types(keyspace).contains(name)) return missing_type(statement.type, statement.if_exists);
  if (statement.action == AlterType::Action::alter_field) return invalid("Altering field types is no longer supported");
  const tables::DataType& type = schema.types(keyspace).at(name);
  tables::AlterTypeCommand command{.keyspace = keyspace, .name = name};
  if (statement.action == AlterType::Action::add) {
    if (statement.field_if_exists && type.find_field(statement.field.name)) return SchemaStep();
    command.add = {.name = statement.field.name, .type = statement.field.type.text};
  }
  for (const auto& [from, to] : statement.rename)
    if (!statement.field_if_exists || type.find_field(from)) command.rename[from] = to;
  if (!command.add && command.rename.empty()) return SchemaStep();
  TRY_STATUS(
      answer(with_altered_type(*schema.keyspace(keyspace), command)));  // keeps oversized commands out of the log
  return type_step(Schema::alter_type(command), SchemaChange::Change::updated, statement.type);
}

Answer<SchemaStep> make_type_step(const DropType& statement, const Schema& schema) {
  const auto& [keyspace, name, at] = statement.type;
  if (!schema.types(keyspace).contains(name)) return missing_type(statement.type, statement.if_exists);
  SchemaStep step = type_step(Schema::drop_type(keyspace, name), SchemaChange::Change::dropped, statement.type);
  step.missing_is_fine = statement.if_exists;
  return step;
}

}  // namespace asterism::cql
