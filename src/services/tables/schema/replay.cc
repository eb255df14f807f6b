#include "services/tables/schema/replay.h"

#include <algorithm>

#include "services/tables/language/lexer.h"
#include "services/tables/schema/keyspace_types.h"
#include "services/tables/schema/schema.pb.h"

namespace asterism::tables::replay {

namespace {

constexpr FeatureLevel user_types_level = 10;
/// Indexes, views, vectors, and types that nest deeper than earlier_max_type_depth.
constexpr FeatureLevel indexes_level = 11;
constexpr FeatureLevel abandoning_level = 17;
/// Names of tables and views beyond name_length_max.
constexpr FeatureLevel long_names_level = 18;

constexpr int earlier_max_type_depth = 16;

/// frozen<> counts as a level, as it does in DataType::parse().
bool is_spelled_too_deep(std::string_view type) {
  using Kind = cql::Token::Kind;
  cql::Lexer lexer(type);
  int depth = 1;
  for (cql::Token token = lexer.next(); token.kind != Kind::end && token.kind != Kind::bad; token = lexer.next()) {
    if (token.is('<')) ++depth;
    if (token.is('>')) --depth;
    if (depth > earlier_max_type_depth) return true;
  }
  return false;
}

/// `levels_around`: 1 for a field, 0 for a column.
bool is_later_type(const std::string& text, const UserTypes& known, int levels_around) {
  const auto type = DataType::parse(text, &known);
  if (!type) return false;  // refused at every level
  if (type->mentions(TypeKind::vector) || type->depth() + levels_around > earlier_max_type_depth) return true;
  return is_spelled_too_deep(text) || is_spelled_too_deep(type->to_string());
}

bool has_later_type(const auto& declarations, const UserTypes& known, int levels_around) {
  return std::ranges::any_of(declarations,
                             [&](const auto& each) { return is_later_type(each.type(), known, levels_around); });
}

/// A new field also deepens the types and columns that contain its type.
bool adds_later_field(const pb::SchemaCommand::AlterType& alter, const Schema& schema) {
  const Keyspace* keyspace = schema.keyspace(alter.keyspace());
  if (keyspace == nullptr || !alter.has_add()) return false;
  if (is_later_type(alter.add().type(), keyspace->types, 1)) return true;
  const FieldDefinition field{.name = alter.add().name(), .type = alter.add().type()};
  const auto altered = with_altered_type(*keyspace, {.keyspace = alter.keyspace(), .name = alter.name(), .add = field});
  if (!altered) return false;  // refused at every level
  int depth = 0;
  for (const auto& [name, type] : altered->types) depth = std::max(depth, type.depth());
  for (const auto& [name, table] : altered->tables)
    for (const Column& column : table->columns) depth = std::max(depth, column.type.depth());
  return depth > earlier_max_type_depth;
}

bool declares_later_type(const pb::SchemaCommand& command, const Schema& schema) {
  switch (command.command_case()) {
    case pb::SchemaCommand::kCreateTable:
      return has_later_type(command.create_table().columns(), schema.types(command.create_table().keyspace()), 0);
    case pb::SchemaCommand::kAlterTable:
      return has_later_type(command.alter_table().add(), schema.types(command.alter_table().keyspace()), 0);
    case pb::SchemaCommand::kCreateType:
      return has_later_type(command.create_type().fields(), schema.types(command.create_type().keyspace()), 1);
    case pb::SchemaCommand::kAlterType:
      return adds_later_field(command.alter_type(), schema);
    default:
      return false;
  }
}

bool declares_long_name(const pb::SchemaCommand& command) {
  const auto is_long = [](const auto& named) { return named.name().size() > name_length_max; };
  return is_long(command.create_table()) || std::ranges::any_of(command.create_table().views(), is_long) ||
         is_long(command.change_view().view());
}

bool creates_index_or_view(const pb::SchemaCommand& command) {
  const bool creates_view =
      command.has_change_view() && static_cast<ViewChange>(command.change_view().change()) == ViewChange::create;
  const pb::Table& restored = command.create_table();
  return command.has_create_index() || creates_view || !restored.indexes().empty() || !restored.views().empty();
}

}  // namespace

Status check_replayed(const pb::SchemaCommand& command, const Schema& schema) {
  const ClusterState& cluster = schema.cluster();
  if (declares_long_name(command)) TRY_STATUS(cluster.check_active(long_names_level));
  if (cluster.level() >= indexes_level) return {};
  if (declares_later_type(command, schema) || creates_index_or_view(command))
    return cluster.check_active(indexes_level);
  if (command.has_create_type() || command.has_alter_type() || command.has_drop_type())
    return cluster.check_active(user_types_level);
  return {};
}

bool abandons_down_members(FeatureLevel level) { return level >= abandoning_level; }

}  // namespace asterism::tables::replay
