#include "services/tables/schema/schema.h"

#include <algorithm>
#include <charconv>
#include <functional>
#include <set>

#include "engine/base/ascii.h"
#include "engine/base/hash.h"
#include "services/tables/schema/counter_tables.h"
#include "services/tables/schema/index_rules.h"
#include "services/tables/schema/keyspace_types.h"
#include "services/tables/schema/replay.h"
#include "services/tables/schema/schema.pb.h"
#include "services/tables/schema/view_rules.h"

namespace asterism::tables {

// Between structs and protobuf.

static void to_proto(const Column& column, pb::Column& out) {
  out.set_id(column.id);
  out.set_name(column.name);
  out.set_type(column.type.to_string());
  out.set_kind(static_cast<uint32_t>(column.kind));
  out.set_position(column.position);
  out.set_descending(column.descending);
}

static Result<Column> from_proto(const pb::Column& in, const UserTypes& types) {
  Column column;
  column.id = in.id();
  column.name = in.name();
  TRY(column.type, DataType::parse(in.type(), &types));
  // Snapshots hold this spelling. It nests deeper where frozen<> was implied, and must be readable too.
  if (column.type.mentions(TypeKind::udt) || column.type.mentions(TypeKind::vector))
    TRY_STATUS(DataType::parse(column.type.to_string(), &types));
  if (in.kind() > static_cast<uint32_t>(ColumnKind::regular))
    return fail(ErrorCode::invalid_argument, "column {} is of unknown kind {}", in.name(), in.kind());
  column.kind = static_cast<ColumnKind>(in.kind());
  column.position = in.position();
  column.descending = in.descending();
  return column;
}

template <class Map>
static void to_proto_map(const std::map<std::string, std::string>& in, Map& out) {
  for (const auto& [key, value] : in) out[key] = value;
}

template <class Map>
static std::map<std::string, std::string> from_proto_map(const Map& in) {
  return {in.begin(), in.end()};
}

static void to_proto(const Index& index, pb::Index& out) {
  out.set_name(index.name);
  out.set_column(index.column);
  out.set_target(static_cast<uint32_t>(index.target));
  out.set_class_name(index.class_name);
  to_proto_map(index.options, *out.mutable_options());
}

static Result<Index> from_proto(const pb::Index& in) {
  if (in.target() > static_cast<uint32_t>(IndexTarget::full))
    return fail(ErrorCode::invalid_argument, "index {} has the unknown target {}", in.name(), in.target());
  return Index{.name = in.name(),
               .column = in.column(),
               .target = static_cast<IndexTarget>(in.target()),
               .class_name = in.class_name(),
               .options = from_proto_map(in.options())};
}

static void to_proto(const Table& table, pb::Table& out) {
  out.set_number(table.number);
  out.set_id(table.id);
  out.set_keyspace(table.keyspace);
  out.set_name(table.name);
  for (const Column& column : table.columns) to_proto(column, *out.add_columns());
  to_proto_map(table.options, *out.mutable_options());
  out.set_next_column(table.next_column);
  for (const Index& index : table.indexes) to_proto(index, *out.add_indexes());
  for (const View& view : table.views) to_proto(view, *out.add_views());
  for (const auto& dropped : table.dropped) {
    auto& entry = *out.add_dropped();
    entry.set_name(dropped.name);
    entry.set_type(dropped.type);
    entry.set_dropped_us(dropped.dropped_us);
    entry.set_kind(static_cast<uint32_t>(dropped.kind));
  }
}

static std::vector<uint32_t> dropped_ids(const Table& table) {
  std::vector<uint32_t> present, dropped;
  for (const Column& column : table.columns) present.push_back(column.id);
  std::ranges::sort(present);
  for (uint32_t id = 1; id < table.next_column; ++id)
    if (!std::ranges::binary_search(present, id)) dropped.push_back(id);
  return dropped;
}

static Result<Table> from_proto(const pb::Table& in, const Schema& schema) {
  Table table;
  table.number = in.number();
  table.id = in.id();
  table.keyspace = in.keyspace();
  table.name = in.name();
  for (const auto& entry : in.columns()) {
    TRY(Column column, from_proto(entry, schema.types(in.keyspace())));
    table.columns.push_back(std::move(column));
  }
  table.options = from_proto_map(in.options());
  table.next_column = in.next_column();
  for (const auto& entry : in.views()) table.views.push_back(from_proto(entry));
  for (const auto& entry : in.indexes()) {
    TRY(Index index, from_proto(entry));
    table.indexes.push_back(std::move(index));
  }
  for (const auto& entry : in.dropped())
    table.dropped.push_back({entry.name(), entry.type(), entry.dropped_us(), static_cast<ColumnKind>(entry.kind())});
  return table;
}

static void to_proto(const Keyspace& keyspace, pb::Keyspace& out) {
  out.set_name(keyspace.name);
  to_proto_map(keyspace.replication, *out.mutable_replication());
  out.set_durable_writes(keyspace.durable_writes);
}

static Keyspace from_proto(const pb::Keyspace& in) {
  return {in.name(), from_proto_map(in.replication()), in.durable_writes(), {}};
}

static Result<AlterTableCommand> from_proto(const pb::SchemaCommand::AlterTable& in, const Schema& schema) {
  AlterTableCommand alter{.keyspace = in.keyspace(),
                          .table = in.table(),
                          .add = {},
                          .drop = {in.drop().begin(), in.drop().end()},
                          .dropped_us = in.dropped_us(),
                          .rename = from_proto_map(in.rename()),
                          .options = from_proto_map(in.options())};
  for (const auto& entry : in.add()) {
    TRY(Column column, from_proto(entry, schema.types(in.keyspace())));
    alter.add.push_back(std::move(column));
  }
  return alter;
}

static void to_proto(const FieldDefinition& field, pb::Field& out) {
  out.set_name(field.name);
  out.set_type(field.type);
}

static FieldDefinition from_proto(const pb::Field& in) { return {.name = in.name(), .type = in.type()}; }

static void to_proto(const TypeDefinition& definition, pb::UserType& out) {
  out.set_keyspace(definition.keyspace);
  out.set_name(definition.name);
  for (const FieldDefinition& field : definition.fields) to_proto(field, *out.add_fields());
}

static TypeDefinition from_proto(const pb::UserType& in) {
  TypeDefinition definition{.keyspace = in.keyspace(), .name = in.name(), .fields = {}};
  for (const auto& field : in.fields()) definition.fields.push_back(from_proto(field));
  return definition;
}

static AlterTypeCommand from_proto(const pb::SchemaCommand::AlterType& in) {
  AlterTypeCommand alter{.keyspace = in.keyspace(), .name = in.name(), .rename = from_proto_map(in.rename())};
  if (in.has_add()) alter.add = from_proto(in.add());
  return alter;
}

// Table, Keyspace.

const Column* Table::find(std::string_view column) const {
  auto it = std::ranges::find(columns, column, &Column::name);
  return it == columns.end() ? nullptr : &*it;
}

const Column* Table::find(uint32_t column_id) const {
  auto it = std::ranges::find(columns, column_id, &Column::id);
  return it == columns.end() ? nullptr : &*it;
}

size_t Table::count(ColumnKind kind) const {
  return static_cast<size_t>(std::ranges::count(columns, kind, &Column::kind));
}

static bool to_number(const std::string& text, int64_t& number) {
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), number);
  return parsed.ec == std::errc() && parsed.ptr == text.data() + text.size();
}

int64_t Table::number_option(const std::string& option, int64_t otherwise) const {
  auto it = options.find(option);
  int64_t value = 0;
  return it != options.end() && to_number(it->second, value) ? value : otherwise;
}

/// Columns in the order that Table promises.
static void sort_columns(std::vector<Column>& columns) {
  const auto is_before = [](const Column& a, const Column& b) {
    if (a.is_key() || b.is_key()) return std::tuple(a.kind, a.position) < std::tuple(b.kind, b.position);
    return std::tuple(a.kind, std::string_view(a.name)) < std::tuple(b.kind, std::string_view(b.name));
  };
  if (std::ranges::adjacent_find(columns, std::not_fn(is_before)) != columns.end())
    std::ranges::sort(columns, is_before);
}

constexpr const char* simple_strategy = "SimpleStrategy";
constexpr const char* topology_strategy = "NetworkTopologyStrategy";
constexpr const char* replication_factor = "replication_factor";

std::vector<TablePtr> Keyspace::tables_and_views() const {
  std::vector<TablePtr> all;
  for (const auto* named : {&tables, &views})
    for (const auto& entry : *named) all.push_back(entry.second);
  return all;
}

size_t Keyspace::replication_factor() const {
  size_t sum = 0;
  for (const auto& [option, value] : replication) {
    int64_t number = 0;
    if (option != "class" && to_number(value, number)) sum += static_cast<size_t>(number);
  }
  return sum;
}

bool fits_name(char c) { return is_alphanumeric(c) || c == '_'; }

bool is_valid_name(std::string_view name, size_t length_max) {
  return !name.empty() && name.size() <= length_max && std::ranges::all_of(name, fits_name);
}

Status check_replication(std::map<std::string, std::string>& replication) {
  auto strategy = replication.find("class");
  if (strategy == replication.end())
    return fail(ErrorCode::invalid_argument, "Missing mandatory replication strategy class");
  std::string& name = strategy->second;
  name = name.substr(name.rfind('.') + 1);
  if (name != simple_strategy && name != topology_strategy)
    return fail(ErrorCode::invalid_argument, "Unable to find replication strategy class '{}'", name);
  if (name == simple_strategy && !replication.contains("replication_factor"))
    return fail(ErrorCode::invalid_argument, "SimpleStrategy requires a replication_factor strategy option.");
  for (const auto& [option, value] : replication) {
    if (option == "class") continue;
    if (name == simple_strategy && option != "replication_factor")
      return fail(ErrorCode::invalid_argument, "Unrecognized strategy option {{{}}} passed to SimpleStrategy", option);
    int64_t number = 0;
    if (!to_number(value, number) || number < 0 || number > 64)
      return fail(ErrorCode::invalid_argument, "Replication factor must be a number from 0 to 64; found {}", value);
    if (name == simple_strategy && number == 0)
      return fail(ErrorCode::invalid_argument, "Replication factor must be positive; found 0");
  }
  return {};
}

// Schema.

PlacementRule Keyspace::rule() const {
  PlacementRule rule;
  for (const auto& [option, value] : replication)
    if (option != "class") rule.by_datacenter[option] = static_cast<size_t>(std::stoul(value));
  if (replication.at("class") != simple_strategy) return rule;
  rule.simple = rule.by_datacenter.at("replication_factor");
  rule.by_datacenter.clear();
  return rule;
}

Schema::Schema(ClusterState& cluster) : cluster_(cluster) {
  cluster.set_placement([this](const std::string& scope, int64_t token, const Ring& ring) {
    const Keyspace* found = keyspace(scope);
    return found != nullptr ? found->rule().place(token, ring) : std::vector<NodeId>();
  });
}

const Keyspace* Schema::keyspace(std::string_view name) const {
  auto it = keyspaces_.find(name);
  return it == keyspaces_.end() ? nullptr : &it->second;
}

const UserTypes& Schema::types(std::string_view keyspace_name) const {
  static const UserTypes none;
  const Keyspace* found = keyspace(keyspace_name);
  return found == nullptr ? none : found->types;
}

TablePtr Schema::table(std::string_view keyspace_name, std::string_view name) const {
  const Keyspace* found = keyspace(keyspace_name);
  if (found == nullptr) return nullptr;
  auto it = found->tables.find(std::string(name));
  return it == found->tables.end() ? nullptr : it->second;
}

TablePtr Schema::table(uint32_t number) const {
  auto it = by_number_.find(number);
  return it == by_number_.end() ? nullptr : it->second.table;
}

const Keyspace* Schema::keyspace_of(uint32_t number) const {
  auto it = by_number_.find(number);
  return it == by_number_.end() ? nullptr : it->second.keyspace;
}

Bytes Schema::version() const {
  Bytes uuid;
  ByteWriter out(uuid);
  Bytes seed;
  ByteWriter(seed).u64_be(version_index_);
  out.u64_be(xxh3(seed, 1));
  out.u64_be(xxh3(seed, 2));
  // Version 4 and the usual variant, so that every client takes it for a UUID.
  uuid[6] = static_cast<char>((uuid[6] & 0x0f) | 0x40);
  uuid[8] = static_cast<char>((uuid[8] & 0x3f) | 0x80);
  return uuid;
}

Result<Bytes> Schema::apply(uint64_t index, BytesView command) {
  TRY_STATUS(change(command));
  version_index_ = index;
  return Bytes{};
}

/// Those that are down in a datacenter which the keyspace's replication leaves out.
static std::vector<NodeId> abandoned_nodes(const std::vector<uint32_t>& down, const Keyspace& keyspace,
                                           const ClusterState& cluster) {
  std::vector<NodeId> abandoned;
  if (!replay::abandons_down_members(cluster.level()) || keyspace.replication.at("class") != topology_strategy)
    return abandoned;
  for (const uint32_t id : down)
    if (const NodeInfo* node = cluster.node(NodeId{id}); node && !keyspace.replication.contains(node->place.datacenter))
      abandoned.push_back(node->id);
  return abandoned;
}

Status Schema::alter_keyspace_now(Keyspace altered, const std::vector<uint32_t>& down) {
  auto it = keyspaces_.find(altered.name);
  if (it == keyspaces_.end()) return fail(ErrorCode::not_found, "Keyspace '{}' doesn't exist", altered.name);
  TRY_STATUS(check_replication(altered.replication));
  name_datacenters(altered.replication);
  const bool moves = it->second.replication != altered.replication;
  if (moves && cluster_.change())
    return fail(ErrorCode::invalid_argument, "The replication of '{}' cannot change while nodes join or leave",
                altered.name);
  it->second.durable_writes = altered.durable_writes;
  const std::vector<NodeId> abandoned = abandoned_nodes(down, altered, cluster_);
  // The statement is repeated when a datacenter dies while shards move away from it.
  if (!moves && (abandoned.empty() || cluster_.change())) return {};
  it->second.replication = std::move(altered.replication);
  cluster_.replace_shards(altered.name, abandoned);
  return {};
}

Status Schema::change(BytesView command) {
  pb::SchemaCommand parsed;
  if (!parsed.ParseFromArray(command.data(), static_cast<int>(command.size())))
    return fail(ErrorCode::invalid_argument, "malformed schema command");
  TRY_STATUS(replay::check_replayed(parsed, *this));
  switch (parsed.command_case()) {
    case pb::SchemaCommand::kCreateKeyspace:
      return create_keyspace_now(from_proto(parsed.create_keyspace()));
    case pb::SchemaCommand::kAlterKeyspace:
      return alter_keyspace_now(from_proto(parsed.alter_keyspace()), {parsed.down().begin(), parsed.down().end()});
    case pb::SchemaCommand::kDropKeyspace: {
      auto it = keyspaces_.find(parsed.drop_keyspace());
      if (it == keyspaces_.end())
        return fail(ErrorCode::not_found, "Keyspace '{}' doesn't exist", parsed.drop_keyspace());
      for (const TablePtr& table : it->second.tables_and_views()) by_number_.erase(table->number);
      cluster_.drop_shards(it->second.name);
      keyspaces_.erase(it);
      return {};
    }
    case pb::SchemaCommand::kCreateTable: {
      TRY(Table table, from_proto(parsed.create_table(), *this));
      return create_table_now(std::move(table));
    }
    case pb::SchemaCommand::kAlterTable: {
      TRY(const AlterTableCommand alter, from_proto(parsed.alter_table(), *this));
      return alter_table_now(alter);
    }
    case pb::SchemaCommand::kDropTable:
      return replace_number(parsed.drop_table().keyspace(), parsed.drop_table().table(), false);
    case pb::SchemaCommand::kTruncate:
      return replace_number(parsed.truncate().keyspace(), parsed.truncate().table(), true);
    case pb::SchemaCommand::kCreateType:
      return create_type_now(from_proto(parsed.create_type()));
    case pb::SchemaCommand::kAlterType:
      return alter_type_now(from_proto(parsed.alter_type()));
    case pb::SchemaCommand::kDropType:
      return drop_type_now(parsed.drop_type().keyspace(), parsed.drop_type().name());
    case pb::SchemaCommand::kCreateIndex: {
      const auto& create = parsed.create_index();
      TRY(Index index, from_proto(create.index()));
      return create_index_now(table(create.keyspace(), create.table()), std::move(index));
    }
    case pb::SchemaCommand::kDropIndex: {
      const auto& drop = parsed.drop_index();
      return drop_index_now(table(drop.keyspace(), drop.table()), drop.index().name());
    }
    case pb::SchemaCommand::kChangeView: {
      const auto& of_view = parsed.change_view();
      return change_view_now(static_cast<ViewChange>(of_view.change()), table(of_view.keyspace(), of_view.table()),
                             from_proto(of_view.view()));
    }
    case pb::SchemaCommand::COMMAND_NOT_SET:
      break;
  }
  return fail(ErrorCode::unsupported, "unknown schema command");
}

Status Schema::create_keyspace_now(Keyspace keyspace) {
  if (keyspaces_.contains(keyspace.name))
    return fail(ErrorCode::already_exists, "Keyspace '{}' already exists", keyspace.name);
  TRY_STATUS(check_replication(keyspace.replication));
  name_datacenters(keyspace.replication);
  const std::string name = keyspace.name;
  keyspaces_.emplace(name, std::move(keyspace));
  cluster_.create_shards(name);
  return {};
}

Result<Replication> Schema::complete_replication(const Keyspace& keyspace, Replication wanted) const {
  constexpr std::string_view package = "org.apache.cassandra.locator.";
  const auto strategy = wanted.find("class");
  if (strategy == wanted.end()) return fail(ErrorCode::invalid_argument, "Missing replication strategy class");
  std::string& name = strategy->second;
  if (name.starts_with(package)) name.erase(0, package.size());
  if (name != simple_strategy && name != topology_strategy)
    return fail(ErrorCode::invalid_argument, "Unable to find replication strategy class '{}': there are {} and {}",
                name, simple_strategy, topology_strategy);
  const bool says_nothing = wanted.size() == 1;
  if (says_nothing || (name == simple_strategy && !wanted.contains(replication_factor))) {
    const auto before = keyspace.replication.find(replication_factor);
    wanted[replication_factor] = before == keyspace.replication.end() ? "1" : before->second;
  }
  TRY_STATUS(check_replication(wanted));
  if (name == simple_strategy) return wanted;

  if (says_nothing)
    for (const auto& [datacenter, factor] : keyspace.replication) wanted.try_emplace(datacenter, factor);
  name_datacenters(wanted);
  std::set<std::string> there;
  for (const auto& [id, node] : cluster_.nodes()) there.insert(node.place.datacenter);
  for (const auto& [option, value] : wanted)
    if (option != "class" && !there.contains(option))
      return fail(ErrorCode::invalid_argument,
                  "Unrecognized strategy option {{{}}} passed to {} for keyspace {}: the datacenters are {}", option,
                  name, keyspace.name, fmt::join(there, ", "));
  std::erase_if(wanted, [](const auto& entry) { return entry.first != "class" && std::stoul(entry.second) == 0; });
  if (wanted.size() == 1)
    return fail(ErrorCode::invalid_argument, "Configuration for at least one datacenter must be present");
  return wanted;
}

/// NetworkTopologyStrategy with a replication_factor means every datacenter that there is and that is not named.
void Schema::name_datacenters(std::map<std::string, std::string>& replication) const {
  if (replication.at("class") != topology_strategy) return;
  auto factor = replication.extract(replication_factor);
  if (factor.empty()) return;
  for (const auto& [id, node] : cluster_.nodes()) replication.try_emplace(node.place.datacenter, factor.mapped());
}

void Schema::put(TablePtr table) {
  Keyspace& keyspace = keyspaces_.find(table->keyspace)->second;
  keyspace.tables[table->name] = table;
  put_views(*table, keyspace);
  const uint32_t number = table->number;
  by_number_[number] = {std::move(table), &keyspace};
}

Status Schema::create_table_now(Table table) {
  auto keyspace = keyspaces_.find(table.keyspace);
  if (keyspace == keyspaces_.end()) return fail(ErrorCode::not_found, "Keyspace '{}' doesn't exist", table.keyspace);
  if (keyspace->second.tables.contains(table.name) || keyspace->second.views.contains(table.name))
    return fail(ErrorCode::already_exists, "Table '{}.{}' already exists", table.keyspace, table.name);
  if (table.partition_key_size() == 0)
    return fail(ErrorCode::invalid_argument, "Table '{}.{}' has no partition key", table.keyspace, table.name);
  TRY_STATUS(check_user_type_columns(table));
  TRY_STATUS(check_restored_indexes(table));
  if (const Status views = check_views(table); !views)
    return fail(ErrorCode::invalid_argument, "{}", views.error().message);
  table.number = next_table_++;
  for (View& view : table.views) view.number = next_table_++;
  table.next_column = 1;
  sort_columns(table.columns);
  for (Column& column : table.columns) column.id = table.next_column++;
  put(std::make_shared<const Table>(std::move(table)));
  return {};
}

Status Schema::alter_table_now(const AlterTableCommand& alter) {
  TablePtr old = table(alter.keyspace, alter.table);
  if (!old) return fail(ErrorCode::not_found, "Table '{}.{}' doesn't exist", alter.keyspace, alter.table);
  TRY_STATUS(check_indexed_columns_stay(*old, alter));
  Table changed = *old;
  TRY_STATUS(alter_views(changed, alter));
  for (Column column : alter.add) {
    if (changed.find(column.name))
      return fail(ErrorCode::already_exists, "Column with name '{}' already exists", column.name);
    column.id = changed.next_column++;
    changed.columns.push_back(std::move(column));
  }
  for (const std::string& name : alter.drop) {
    auto it = std::ranges::find(changed.columns, name, &Column::name);
    if (it == changed.columns.end()) return fail(ErrorCode::not_found, "Column {} was not found in table", name);
    if (it->is_key()) return fail(ErrorCode::invalid_argument, "Cannot drop PRIMARY KEY column {}", name);
    std::erase_if(changed.dropped, [&](const auto& dropped) { return dropped.name == name; });
    changed.dropped.push_back({name, without_user_types(it->type).to_string(), alter.dropped_us, it->kind});
    changed.columns.erase(it);
  }
  changed.dropped_ids = dropped_ids(changed);
  for (const auto& [from, to] : alter.rename) {
    auto it = std::ranges::find(changed.columns, from, &Column::name);
    if (it == changed.columns.end()) return fail(ErrorCode::not_found, "Column {} was not found in table", from);
    if (changed.find(to)) return fail(ErrorCode::already_exists, "Column with name '{}' already exists", to);
    it->name = to;
  }
  for (const auto& [option, value] : alter.options) changed.options[option] = value;
  TRY_STATUS(check_user_type_columns(changed));
  sort_columns(changed.columns);
  put(std::make_shared<const Table>(std::move(changed)));
  return {};
}

Result<Keyspace*> Schema::keyspace_for_types(const std::string& name) {
  const auto found = keyspaces_.find(name);
  if (found == keyspaces_.end()) return fail(ErrorCode::not_found, "Keyspace '{}' doesn't exist", name);
  return &found->second;
}

Status Schema::create_type_now(const TypeDefinition& definition) {
  TRY(Keyspace* const keyspace, keyspace_for_types(definition.keyspace));
  return add_user_type(definition, keyspace->types);
}

Status Schema::alter_type_now(const AlterTypeCommand& alter) {
  TRY(Keyspace* const keyspace, keyspace_for_types(alter.keyspace));
  TRY(Keyspace altered, with_altered_type(*keyspace, alter));
  keyspace->types = std::move(altered.types);
  for (const auto& [name, table] : altered.tables) put(table);
  return {};
}

Status Schema::drop_type_now(const std::string& keyspace_name, const std::string& name) {
  TRY(Keyspace* const keyspace, keyspace_for_types(keyspace_name));
  return drop_user_type(*keyspace, name);
}

Status Schema::check_restored_indexes(const Table& restored) const {
  if (restored.indexes.empty()) return {};
  const Keyspace* existing = keyspace(restored.keyspace);
  for (const Index& index : restored.indexes) {
    const TablePtr other = existing != nullptr ? table_of_index(*existing, index.name) : nullptr;
    if (other && other->name != restored.name)
      return fail(ErrorCode::invalid_argument, "Index '{}' already exists on table {}", index.name, other->name);
  }
  return check_indexes(restored);
}

Status Schema::create_index_now(const TablePtr& old, Index index) {
  if (!old) return fail(ErrorCode::not_found, "The table of index '{}' doesn't exist", index.name);
  if (table_of_index(*keyspace(old->keyspace), index.name))
    return fail(ErrorCode::already_exists, "Index '{}' already exists", index.name);
  Table changed = *old;
  TRY_STATUS(add_index(changed, std::move(index)));
  put(std::make_shared<const Table>(std::move(changed)));
  return {};
}

Status Schema::drop_index_now(const TablePtr& old, const std::string& name) {
  if (!old || std::ranges::count(old->indexes, name, &Index::name) == 0)
    return fail(ErrorCode::not_found, "Index '{}' doesn't exist", name);
  Table changed = *old;
  std::erase_if(changed.indexes, [&](const Index& index) { return index.name == name; });
  put(std::make_shared<const Table>(std::move(changed)));
  return {};
}

/// Dropping takes the table's number away; truncating also gives it a new one, so that no old row can come back.
Status Schema::replace_number(const std::string& keyspace_name, const std::string& name, bool keep) {
  TablePtr old = table(keyspace_name, name);
  if (!old) return fail(ErrorCode::not_found, "Table '{}.{}' doesn't exist", keyspace_name, name);
  by_number_.erase(old->number);
  remove_views(*old);
  if (keep) {
    Table changed = *old;
    changed.number = next_table_++;
    for (View& view : changed.views) view.number = next_table_++;
    put(std::make_shared<const Table>(std::move(changed)));
  } else {
    keyspaces_.find(keyspace_name)->second.tables.erase(name);
  }
  return {};
}

Bytes Schema::snapshot() const {
  pb::SchemaSnapshot out;
  for (const auto& [name, keyspace] : keyspaces_) {
    to_proto(keyspace, *out.add_keyspaces());
    for (const DataType& type : in_dependency_order(keyspace.types)) to_proto(definition_of(type), *out.add_types());
    for (const auto& [table_name, table] : keyspace.tables) to_proto(*table, *out.add_tables());
  }
  out.set_next_table(next_table_);
  out.set_version_index(version_index_);
  return out.SerializeAsString();
}

Status Schema::restore(BytesView snapshot) {
  pb::SchemaSnapshot in;
  if (!in.ParseFromArray(snapshot.data(), static_cast<int>(snapshot.size())))
    return fail(ErrorCode::corrupt, "malformed snapshot of section schema");
  by_number_.clear();
  keyspaces_.clear();
  for (const auto& entry : in.keyspaces()) keyspaces_.emplace(entry.name(), from_proto(entry));
  for (const auto& entry : in.types()) {
    const auto keyspace = keyspaces_.find(entry.keyspace());
    if (keyspace == keyspaces_.end()) return fail(ErrorCode::corrupt, "a type without its keyspace");
    TRY_STATUS(add_user_type(from_proto(entry), keyspace->second.types));
  }
  for (const auto& entry : in.tables()) {
    TRY(Table table, from_proto(entry, *this));
    if (!keyspaces_.contains(table.keyspace)) return fail(ErrorCode::corrupt, "a table without its keyspace");
    table.dropped_ids = dropped_ids(table);
    for (const View& view : table.views)
      if (!names_only_columns_of(table, view)) return fail(ErrorCode::corrupt, "a view with an unknown column");
    put(std::make_shared<const Table>(std::move(table)));
  }
  next_table_ = std::max(first_table, in.next_table());
  version_index_ = in.version_index();
  return {};
}

// Commands.

static Bytes serialized(const pb::SchemaCommand& command) { return command.SerializeAsString(); }

/// Statements use the position of a key column as an index.
static bool has_each_position_once(const Table& table, ColumnKind kind) {
  std::set<uint32_t> positions;
  const size_t count = table.count(kind);
  for (const Column& column : table.columns)
    if (column.kind == kind && column.position < count) positions.insert(column.position);
  return positions.size() == count;
}

Status Schema::check_creation(BytesView command) const {
  pb::SchemaCommand parsed;
  const bool read = parsed.ParseFromArray(command.data(), static_cast<int>(command.size()));
  if (read && parsed.has_create_keyspace()) {
    Keyspace keyspace = from_proto(parsed.create_keyspace());
    if (!is_valid_name(keyspace.name)) return fail(ErrorCode::invalid_argument, "a keyspace without a valid name");
    return check_replication(keyspace.replication);
  }
  if (read && parsed.has_create_table()) {
    TRY(const Table table, from_proto(parsed.create_table(), *this));
    if (table.id.size() != 16 || !is_valid_name(table.name, table_name_length_max) || table.partition_key_size() == 0)
      return fail(ErrorCode::invalid_argument, "a table without a valid name, an id or a partition key");
    if (!has_each_position_once(table, ColumnKind::partition_key) ||
        !has_each_position_once(table, ColumnKind::clustering))
      return fail(ErrorCode::invalid_argument, "the positions of a table's key columns must count from 0");
    if (std::ranges::any_of(table.dropped, [](const auto& column) { return column.kind > ColumnKind::regular; }))
      return fail(ErrorCode::invalid_argument, "a dropped column is of an unknown kind");
    TRY_STATUS(check_counters(table));
    TRY_STATUS(check_restored_indexes(table));
    return check_user_type_columns(table);
  }
  if (read && parsed.has_create_type()) {
    const TypeDefinition definition = from_proto(parsed.create_type());
    TRY_STATUS(make_user_type(definition, types(definition.keyspace)));
    return {};
  }
  return fail(ErrorCode::invalid_argument, "it makes neither a keyspace nor a table nor a type");
}

Bytes Schema::create_keyspace(const Keyspace& keyspace) {
  pb::SchemaCommand command;
  to_proto(keyspace, *command.mutable_create_keyspace());
  return serialized(command);
}

Bytes Schema::alter_keyspace(const Keyspace& keyspace, const std::vector<NodeId>& down) {
  pb::SchemaCommand command;
  for (const NodeId node : down) command.add_down(node.value);
  to_proto(keyspace, *command.mutable_alter_keyspace());
  return serialized(command);
}

Bytes Schema::drop_keyspace(const std::string& name) {
  pb::SchemaCommand command;
  command.set_drop_keyspace(name);
  return serialized(command);
}

Bytes Schema::create_table(const Table& table) {
  pb::SchemaCommand command;
  to_proto(table, *command.mutable_create_table());
  return serialized(command);
}

Bytes Schema::alter_table(const AlterTableCommand& alter) {
  pb::SchemaCommand command;
  auto& out = *command.mutable_alter_table();
  out.set_keyspace(alter.keyspace);
  out.set_table(alter.table);
  for (const Column& column : alter.add) to_proto(column, *out.add_add());
  for (const auto& name : alter.drop) out.add_drop(name);
  out.set_dropped_us(alter.dropped_us);
  to_proto_map(alter.rename, *out.mutable_rename());
  to_proto_map(alter.options, *out.mutable_options());
  return serialized(command);
}

static Bytes name_command(pb::SchemaCommand& command, pb::SchemaCommand::TableName& out, const std::string& keyspace,
                          const std::string& name) {
  out.set_keyspace(keyspace);
  out.set_table(name);
  return serialized(command);
}

Bytes Schema::drop_table(const std::string& keyspace, const std::string& name) {
  pb::SchemaCommand command;
  return name_command(command, *command.mutable_drop_table(), keyspace, name);
}

Bytes Schema::truncate(const std::string& keyspace, const std::string& name) {
  pb::SchemaCommand command;
  return name_command(command, *command.mutable_truncate(), keyspace, name);
}

Bytes Schema::create_index(const Table& table, const Index& index) {
  pb::SchemaCommand command;
  auto& out = *command.mutable_create_index();
  out.set_keyspace(table.keyspace);
  out.set_table(table.name);
  to_proto(index, *out.mutable_index());
  return serialized(command);
}

Bytes Schema::drop_index(const Table& table, const std::string& name) {
  pb::SchemaCommand command;
  auto& out = *command.mutable_drop_index();
  out.set_keyspace(table.keyspace);
  out.set_table(table.name);
  out.mutable_index()->set_name(name);
  return serialized(command);
}

Bytes Schema::create_type(const TypeDefinition& definition) {
  pb::SchemaCommand command;
  to_proto(definition, *command.mutable_create_type());
  return serialized(command);
}

Bytes Schema::alter_type(const AlterTypeCommand& alter) {
  pb::SchemaCommand command;
  auto& out = *command.mutable_alter_type();
  out.set_keyspace(alter.keyspace);
  out.set_name(alter.name);
  if (alter.add) to_proto(*alter.add, *out.mutable_add());
  to_proto_map(alter.rename, *out.mutable_rename());
  return serialized(command);
}

Bytes Schema::drop_type(const std::string& keyspace, const std::string& name) {
  pb::SchemaCommand command;
  command.mutable_drop_type()->set_keyspace(keyspace);
  command.mutable_drop_type()->set_name(name);
  return serialized(command);
}

}  // namespace asterism::tables
