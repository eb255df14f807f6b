#include "services/streams/catalog/schema.h"

#include "engine/base/assert.h"

namespace asterism::streams {

namespace {

/// By proto::Definition::Kind.
constexpr Relation::Kind stored_kinds[] = {Relation::Kind::table, Relation::Kind::source, Relation::Kind::view,
                                           Relation::Kind::materialized_view};

Column column_of(const proto::Column& stored) {
  Column column{.name = stored.name(),
                .type = static_cast<Type>(stored.type()),
                .not_null = stored.not_null(),
                .is_hidden = stored.is_hidden()};
  if (stored.has_length()) column.limit = {.length = stored.length(), .scale = stored.scale()};
  return column;
}

void store_column(const Column& column, proto::Column& stored) {
  stored.set_name(column.name);
  stored.set_type(static_cast<uint32_t>(column.type));
  stored.set_not_null(column.not_null);
  stored.set_is_hidden(column.is_hidden);
  if (!column.limit) return;
  stored.set_length(column.limit->length);
  stored.set_scale(column.limit->scale);
}

ColumnOrigin origin_of(const proto::ColumnOrigin& stored) {
  return {.column = stored.column(),
          .type = stored.type(),
          .is_string = stored.is_string(),
          .keeps_equality = stored.keeps_equality(),
          .keeps_order = stored.keeps_order()};
}

void store_origin(const ColumnOrigin& origin, proto::ColumnOrigin& stored) {
  stored.set_column(origin.column);
  stored.set_type(origin.type);
  stored.set_is_string(origin.is_string);
  stored.set_keeps_equality(origin.keeps_equality);
  stored.set_keeps_order(origin.keeps_order);
}

}  // namespace

Result<std::shared_ptr<const Entry>> Entry::read(proto::Definition definition) {
  if (!proto::Definition::Kind_IsValid(definition.kind()) || definition.flow() >= flow_count)
    return fail(ErrorCode::corrupt, "the definition of {} is malformed", definition.name());
  Relation relation{.id = definition.id(),
                    .kind = stored_kinds[definition.kind()],
                    .name = definition.name(),
                    .primary_key = {definition.primary_key().begin(), definition.primary_key().end()},
                    .lookup_key = {definition.lookup_key().begin(), definition.lookup_key().end()},
                    .defaults = {definition.defaults().begin(), definition.defaults().end()},
                    .only_appends = definition.only_appends(),
                    .uses = {definition.uses().begin(), definition.uses().end()},
                    .definition = definition.text(),
                    .owner = definition.owner(),
                    .schema = definition.schema(),
                    .knows_origins = definition.knows_origins()};
  for (const proto::Column& column : definition.columns()) {
    if (column.has_origin())
      relation.origins[static_cast<uint32_t>(relation.columns.size())] = origin_of(column.origin());
    relation.columns.push_back(column_of(column));
  }
  if (ByteReader added(definition.added_values()); !added.at_end()) {
    TRY(relation.added_values, read_row(added));
  }
  if (relation.added_values.size() > relation.columns.size() ||
      !relation.name.starts_with(full_name(relation.schema, "")))
    return fail(ErrorCode::corrupt, "the definition of {} is malformed", definition.name());
  for (int i = 0; i + 1 < definition.options_size(); i += 2)
    relation.options[definition.options(i)] = definition.options(i + 1);
  if (!definition.plan().empty()) {
    TRY(Plan plan, decode_plan(definition.plan()));
    relation.plan = std::make_shared<const Plan>(std::move(plan));
  }
  for (const proto::OrderKey& key : definition.order()) {
    if (relation.plan == nullptr || key.column() >= relation.plan->operators.back().types.size())
      return fail(ErrorCode::corrupt, "the order of {} is malformed", definition.name());
    relation.order.push_back(
        {.column = key.column(), .direction = {.descending = key.descending(), .nulls_first = key.nulls_first()}});
  }
  return std::make_shared<const Entry>(std::move(definition), std::make_shared<const Relation>(std::move(relation)));
}

proto::Definition definition_of(const Relation& relation) {
  const auto* const kind = std::ranges::find(stored_kinds, relation.kind);
  ASSERT(kind != std::end(stored_kinds));
  proto::Definition definition;
  definition.set_id(relation.id);
  definition.set_kind(static_cast<proto::Definition::Kind>(kind - stored_kinds));
  definition.set_name(relation.name);
  for (const Column& column : relation.columns) store_column(column, *definition.add_columns());
  for (const auto& [place, origin] : relation.origins)
    store_origin(origin, *definition.mutable_columns(static_cast<int>(place))->mutable_origin());
  definition.mutable_primary_key()->Add(relation.primary_key.begin(), relation.primary_key.end());
  definition.mutable_lookup_key()->Add(relation.lookup_key.begin(), relation.lookup_key.end());
  definition.mutable_defaults()->Add(relation.defaults.begin(), relation.defaults.end());
  if (relation.plan) definition.set_plan(encode_plan(*relation.plan));
  for (const SortKey& key : relation.order) {
    proto::OrderKey& stored = *definition.add_order();
    stored.set_column(key.column);
    stored.set_descending(key.direction.descending);
    stored.set_nulls_first(key.direction.nulls_first);
  }
  definition.set_only_appends(relation.only_appends);
  definition.mutable_uses()->Add(relation.uses.begin(), relation.uses.end());
  for (const auto& [name, value] : relation.options) {
    definition.add_options(name);
    definition.add_options(value);
  }
  definition.set_text(relation.definition);
  definition.set_owner(relation.owner);
  definition.set_schema(relation.schema);
  definition.set_knows_origins(relation.knows_origins);
  if (!relation.added_values.empty()) append_row(relation.added_values, *definition.mutable_added_values());
  return definition;
}

const Entry* Schema::find(RelationId id) const {
  const auto found = entries.find(id);
  return found == entries.end() ? nullptr : found->second.get();
}

const Entry* Schema::find(std::string_view name) const {
  const auto found = by_name.find(name);
  return found == by_name.end() ? nullptr : find(found->second->id);
}

const Entry* Schema::iceberg_table_in(std::string_view folder) const {
  for (const auto& [id, entry] : entries)
    if (entry->is_iceberg() && entry->definition.source().path() == folder) return entry.get();
  return nullptr;
}

std::vector<const Entry*> Schema::views_writing_to(const Entry& table) const {
  if (!table.is_iceberg()) return {};
  std::vector<const Entry*> views;
  for (const auto& [id, entry] : entries)
    if (entry->definition.sink().iceberg() == table.definition.source().path()) views.push_back(entry.get());
  return views;
}

std::string Schema::properties_of(std::string_view name) const {
  const auto found = namespace_properties.find(name);
  return found == namespace_properties.end() ? "" : found->second;
}

bool Schema::is_dropped(StoreId store) const {
  return store < next_number && !is_reserved(store) && !by_store.contains(store);
}

proto::CatalogChange Schema::begin_change() const {
  proto::CatalogChange change;
  change.set_base_version(version);
  change.set_next_number(next_number);
  change.set_reserved_first(reserved_first);
  change.set_reserved_end(reserved_end);
  for (const auto& [name, owner] : namespaces) {
    proto::Namespace& kept = *change.add_namespaces();
    kept.set_name(name);
    kept.set_owner(owner);
    kept.set_properties(properties_of(name));
  }
  return change;
}

Result<std::shared_ptr<const Schema>> Schema::changed(const proto::CatalogChange& change) const {
  if (change.base_version() != version) return fail(ErrorCode::wrong_epoch, "the relations have changed meanwhile");
  auto next = std::make_shared<Schema>();
  next->version = version + 1;
  next->next_number = change.next_number();
  next->reserved_first = change.reserved_first();
  next->reserved_end = change.reserved_end();
  next->entries = entries;
  for (const RelationId id : change.removed()) next->entries.erase(id);
  for (const proto::Definition& definition : change.put()) {
    TRY(next->entries[definition.id()], Entry::read(definition));
  }
  for (const proto::Namespace& each : change.namespaces()) {
    next->namespaces[each.name()] = each.owner();
    if (!each.properties().empty()) next->namespace_properties[each.name()] = each.properties();
  }
  TRY_STATUS(next->index());
  return next;
}

bool Schema::is_changed_by(const proto::CatalogChange& change) const {
  const auto is_kept = [&](const proto::Namespace& each) {
    return namespaces.contains(each.name()) && properties_of(each.name()) == each.properties();
  };
  return !change.put().empty() || !change.removed().empty() || change.reserved_end() != reserved_end ||
         std::cmp_not_equal(change.namespaces_size(), namespaces.size()) ||
         !std::ranges::all_of(change.namespaces(), is_kept);
}

Status Schema::index() {
  by_name.clear();
  by_store.clear();
  size_t bytes = 0;
  for (const auto& [name, properties] : namespace_properties) bytes += properties.size();
  for (const auto& [id, entry] : entries) {
    if (!entry->is_unnamed()) by_name[entry->relation->name] = entry->relation;
    if (entry->is_stored()) by_store[entry->definition.store()] = entry.get();
    bytes += entry->definition.ByteSizeLong();
  }
  if (entries.size() > relations_max || bytes > catalog_bytes_max)
    return fail(ErrorCode::too_large,
                "a cluster has at most {} tables and views, whose definitions have at most {} MiB", relations_max,
                catalog_bytes_max >> 20);
  if (namespaces.size() > namespaces_max)
    return fail(ErrorCode::too_large, "a cluster has at most {} schemas", namespaces_max);
  return {};
}

}  // namespace asterism::streams
