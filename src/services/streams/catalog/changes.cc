#include "services/streams/catalog/changes.h"

#include <ranges>
#include <set>

#include "engine/base/contains.h"
#include "services/streams/catalog/loops.h"
#include "services/streams/catalog/options.h"
#include "services/streams/catalog/record_sources.h"

namespace asterism::streams {

namespace {

std::unexpected<SqlError> name_is_taken(std::string_view name) {
  return sql_error(sqlstate::duplicate_table, "relation \"{}\" already exists", name);
}

std::unexpected<SqlError> no_such_schema(std::string_view name) {
  return sql_error(sqlstate::invalid_schema_name, "schema \"{}\" does not exist", name);
}

std::unexpected<SqlError> has_dependent(std::string_view kind, std::string_view name, const Relation& dependent) {
  SqlError error(sqlstate::dependent_objects_still_exist,
                 fmt::format("cannot drop {} {} because {} {} depends on it", kind, name, kind_name(dependent.kind),
                             dependent.name));
  error.hint = kind == "column" ? "Drop that view first." : "Use DROP ... CASCADE to drop the dependent objects too.";
  return std::unexpected(std::move(error));
}

SqlResult<std::set<RelationId>> named_relations(const Schema& schema, const statement::Drop& drop) {
  const std::string_view kind = kind_name(drop.kind);
  if (!drop.missing.empty() && !drop.if_exists)
    return sql_error(sqlstate::undefined_table, "{} \"{}\" does not exist", kind, drop.missing[0]);
  std::set<RelationId> named;
  for (const std::string& name : drop.names) {
    const Entry* entry = schema.find(name);
    if (entry == nullptr && drop.if_exists) continue;
    if (entry == nullptr) return sql_error(sqlstate::undefined_table, "{} \"{}\" does not exist", kind, name);
    if (kind_name(entry->relation->kind) != kind)
      return sql_error(sqlstate::wrong_object_type, "\"{}\" is not a {}, but a {}", name, kind,
                       kind_name(entry->relation->kind));
    named.insert(entry->relation->id);
  }
  return named;
}

SqlResult<std::set<RelationId>> relations_of_schemas(const Schema& schema, const statement::Drop& drop) {
  for (const std::string& name : drop.names) {
    if (name == public_schema) return sql_error(sqlstate::feature_not_supported, "the schema public cannot be dropped");
    if (!schema.has_namespace(name) && !drop.if_exists) return no_such_schema(name);
  }
  std::set<RelationId> contained;
  for (const auto& [name, relation] : schema.by_name) {
    if (!contains(drop.names, relation->schema)) continue;
    if (!drop.cascade) return has_dependent("schema", relation->schema, *relation);
    contained.insert(relation->id);
  }
  return contained;
}

SqlResult<proto::Definition> define_table(Relation table) {
  if (table.options.empty()) {
    proto::Definition definition = definition_of(table);
    definition.set_flow(flow_of_tables);
    definition.set_store(table.id);
    return definition;
  }
  TRY(proto::Source source, source_of(table));
  source.set_reads_formats(true);
  add_hidden_columns(source, table);
  table.kind = Relation::Kind::source;
  table.only_appends = source.is_of_changes() || (!source.upserts() && !source.has_outside() && !names_iceberg(table));
  if (!source.topic().empty())
    table.columns.insert(table.columns.end(), topic_columns().begin(), topic_columns().end());
  if (table.columns.size() > columns_max)
    return sql_error(sqlstate::too_many_columns, "tables can have at most {} columns, hidden ones included",
                     columns_max);
  if (source.upserts()) table.plan = std::make_shared<const Plan>(upsert_plan(table));
  proto::Definition definition = definition_of(table);
  *definition.mutable_source() = std::move(source);
  return definition;
}

bool is_same_source(const Entry& one, const Entry& other) {
  if (!one.reads_outside() || !other.reads_outside()) return &one == &other;
  return one.definition.source().SerializeAsString() == other.definition.source().SerializeAsString();
}

/// The flows whose views read the log of a database that the plan reads.
std::set<uint32_t> flows_with_log(const Schema& schema, const Plan& plan) {
  const auto database_of = [&](const Input& input) {
    const Entry& source = *schema.find(input.relation);
    return source.reads_log() ? std::string_view(source.definition.source().outside().place()) : "";
  };
  std::set<uint32_t> flows;
  for (const auto& [store, entry] : schema.by_store) {
    if (entry->is_table()) continue;
    for (const Input& input : entry->relation->plan->inputs)
      if (!database_of(input).empty() && contains(plan.inputs, database_of(input), database_of))
        flows.insert(entry->definition.flow());
  }
  return flows;
}

/// Views of one source share a flow, so that they are read at one step and the source is decoded once.
uint32_t choose_flow(const Schema& schema, const Plan& plan, uint32_t usable_flows) {
  std::set<uint32_t> of_stored, of_sources;
  std::array<size_t, flow_count> views{};
  for (const Input& input : plan.inputs)
    if (const Entry* read = schema.find(input.relation); read->is_stored()) of_stored.insert(read->definition.flow());
  for (const auto& [store, entry] : schema.by_store) {
    if (entry->is_table()) continue;
    ++views[entry->definition.flow()];
    for (const Input& input : entry->relation->plan->inputs)
      for (const Input& own : plan.inputs)
        if (is_same_source(*schema.find(input.relation), *schema.find(own.relation)))
          of_sources.insert(entry->definition.flow());
  }
  static_assert(flow_of_tables == 0, "it comes first, since a copy of a table would miss its writes");
  if (!of_stored.empty()) return *of_stored.begin();
  if (!of_sources.empty()) return *of_sources.begin();
  // Each flow that reads a database has all its changes decoded.
  constexpr size_t flows_of_database_max = 3;
  std::set<uint32_t> decoding = flows_with_log(schema, plan);
  decoding.erase(flow_of_tables);
  if (decoding.size() >= flows_of_database_max)
    return std::ranges::min(decoding, {}, [&](uint32_t flow) { return views[flow]; });
  return static_cast<uint32_t>(std::min_element(views.begin() + 1, views.begin() + usable_flows) - views.begin());
}

/// The views of other flows that the plan reads, directly or not.
std::set<RelationId> read_in_other_flows(const Schema& schema, const Plan& plan, uint32_t flow) {
  std::set<RelationId> views;
  const auto add_inputs = [&](const Plan& reader) {
    for (const Input& input : reader.inputs)
      if (const Entry* read = schema.find(input.relation); read->is_stored() && read->definition.flow() != flow)
        views.insert(input.relation);
  };
  add_inputs(plan);
  for (const auto& [id, entry] : schema.entries | std::views::reverse)
    if (views.contains(id)) add_inputs(*entry->relation->plan);
  return views;
}

/// `copies` has their ids by those of their originals.
Bytes plan_reading_copies(Plan plan, const std::map<RelationId, RelationId>& copies) {
  for (Input& input : plan.inputs)
    if (copies.contains(input.relation)) input.relation = copies.at(input.relation);
  return encode_plan(plan);
}

/// Puts the copies that the new view needs. These take its id and the next ones, and the view gets the one behind.
void add_copies(const Schema& schema, const Plan& plan, proto::Definition& view, proto::CatalogChange& change) {
  std::map<RelationId, RelationId> copies;
  for (const RelationId original : read_in_other_flows(schema, plan, view.flow())) {
    copies[original] = view.id();
    view.set_id(view.id() + 1);
  }
  view.set_store(view.id());
  view.set_plan(plan_reading_copies(plan, copies));
  for (const auto& [original_id, id] : copies) {
    const Entry& original = *schema.find(original_id);
    proto::Definition& copy = *change.add_put() = original.definition;
    copy.set_id(id);
    if (!original.is_copy()) copy.set_name(fmt::format("{} (copy)", original.relation->name));
    copy.set_plan(plan_reading_copies(*original.relation->plan, copies));
    copy.set_flow(view.flow());
    copy.set_store(id);
    copy.set_copy_of(original_id);
    copy.set_copied_for(view.id());
    copy.clear_uses();
    copy.clear_text();
    copy.clear_options();
    copy.clear_sink();
  }
}

SqlResult<proto::Definition> define_materialized(const Schema& schema, const Relation& view, uint32_t usable_flows) {
  for (const Input& input : view.plan->inputs) {
    if (!schema.find(input.relation)->reads_parquet()) continue;
    SqlError refusal(sqlstate::feature_not_supported,
                     "a materialized view cannot read Parquet files or an Iceberg table");
    refusal.hint = "A plain view can, and so can CREATE TABLE AS.";
    return std::unexpected(std::move(refusal));
  }
  proto::Definition definition = definition_of(view);
  const Entry* replaced = schema.find(view.name);
  definition.set_flow(replaced != nullptr ? replaced->definition.flow()
                                          : choose_flow(schema, *view.plan, usable_flows));
  definition.set_store(view.id);
  if (!names_sink(view)) return definition;
  TRY(*definition.mutable_sink(), sink_of(view));
  TableNames as_written;
  TRY_STATUS(check_no_loop(schema, view, definition.sink(), as_written));
  return definition;
}

/// Puts an unnamed source for each known relation that the view names, and makes it read these. They take its id and
/// the next ones, and the view gets the one behind.
SqlStatus add_known_sources(const KnownEntries& known, Relation& view, proto::CatalogChange& change) {
  if (std::ranges::none_of(view.uses, is_known)) return {};
  Plan plan = *view.plan;
  for (RelationId& used : view.uses) {
    if (!is_known(used)) continue;
    if (!known.contains(used)) return sql_error(sqlstate::undefined_table, "a CQL table was changed meanwhile");
    proto::Definition& source = *change.add_put() = known.at(used)->definition;
    source.set_id(view.id++);
    source.set_owner(view.owner);
    for (Input& input : plan.inputs)
      if (input.relation == used) input.relation = source.id();
    used = source.id();
  }
  view.plan = std::make_shared<const Plan>(std::move(plan));
  return {};
}

SqlResult<proto::Definition> define(const Schema& schema, Relation relation, uint32_t usable_flows) {
  if (relation.kind == Relation::Kind::table) return define_table(std::move(relation));
  for (const Input& input : relation.plan->inputs) {
    if (schema.find(input.relation) == nullptr)
      return sql_error(sqlstate::feature_not_supported, "a view cannot read a system relation");
    if (input.part != Input::Part::rows)
      return sql_error(sqlstate::feature_not_supported, "a view cannot read errors()");
  }
  if (relation.kind == Relation::Kind::materialized_view) return define_materialized(schema, relation, usable_flows);
  if (!relation.options.empty())
    return sql_error(sqlstate::invalid_parameter_value, "only a materialized view takes parameters");
  return definition_of(relation);
}

}  // namespace

Plan upsert_plan(const Relation& source) {
  const auto place = [&](TopicColumn column) {
    return static_cast<uint32_t>(source.columns.size() - topic_columns().size() + static_cast<size_t>(column));
  };
  std::vector<Type> types;
  op::Map present{.from = 2};
  for (const Column& column : source.columns) {
    const auto number = static_cast<uint32_t>(types.size());
    present.outputs.push_back({.kind = Expression::Kind::column, .type = column.type, .column = number});
    types.push_back(column.type);
  }
  present.conditions.push_back({.kind = Expression::Kind::negation,
                                .type = Type::boolean,
                                .arguments = {present.outputs[place(TopicColumn::is_tombstone)]}});
  const op::Top latest{.from = 0,
                       .partition = {place(TopicColumn::key_bytes), place(TopicColumn::partition)},
                       .order = {{.column = place(TopicColumn::offset), .direction = {.descending = true}}},
                       .limit = 1};
  const op::Top newest{.from = 1,
                       .partition = {place(TopicColumn::key_bytes)},
                       .order = {{.column = place(TopicColumn::timestamp), .direction = {.descending = true}},
                                 {.column = place(TopicColumn::partition), .direction = {.descending = true}}},
                       .limit = 1};
  return {.inputs = {{.relation = source.id, .only_appends = true, .needed = std::vector(types.size(), true)}},
          .operators = {{op::Scan{}, types}, {latest, types}, {newest, types}, {std::move(present), types}}};
}

SqlResult<const Entry*> entry_of(const Schema& schema, const Relation& relation) {
  const Entry* entry = schema.find(relation.id);
  // A restore can bring another relation with this id.
  const bool is_same = entry != nullptr && entry->relation->kind == relation.kind &&
                       entry->relation->name == relation.name && entry->relation->columns == relation.columns;
  if (!is_same) return sql_error(sqlstate::undefined_table, "relation \"{}\" does not exist", relation.name);
  return entry;
}

std::string_view kind_name(Relation::Kind kind) {
  if (kind == Relation::Kind::materialized_view) return "materialized view";
  return kind == Relation::Kind::view ? "view" : "table";
}

SqlResult<proto::CatalogChange> plan_create(const Schema& schema, const statement::Create& create, std::string owner,
                                            const KnownEntries& known, uint32_t usable_flows) {
  if (schema.find(create.relation.name) != nullptr && !create.or_replace) return name_is_taken(create.relation.name);
  if (!schema.has_namespace(schema_name(create.relation))) return no_such_schema(create.relation.schema);
  for (const auto& used : create.uses)
    if (used->kind != Relation::Kind::system && !is_known(used->id)) TRY_STATUS(entry_of(schema, *used));
  Relation relation = create.relation;
  relation.id = schema.next_number;
  relation.owner = std::move(owner);
  proto::CatalogChange sources = schema.begin_change();
  TRY_STATUS(add_known_sources(known, relation, sources));
  TRY(const auto with_sources, schema.changed(sources));
  TRY(proto::Definition definition, define(*with_sources, relation, usable_flows));
  proto::CatalogChange change = schema.begin_change();
  if (relation.kind == Relation::Kind::materialized_view) add_copies(*with_sources, *relation.plan, definition, change);
  for (proto::Definition& source : *sources.mutable_put()) {
    source.set_copied_for(definition.id());
    *change.add_put() = std::move(source);
  }
  change.set_next_number(definition.id() + 1);
  *change.add_put() = std::move(definition);
  return change;
}

proto::CatalogChange with_copies(const Schema& schema, proto::CatalogChange creation, ViewCopies& copies) {
  ViewCopies needed{.first_store = schema.next_number, .replaceable = copies.replaceable};
  for (const proto::Definition& definition : creation.put()) {
    needed.flow = definition.flow();
    if (definition.copy_of() != 0) needed.originals.push_back(schema.entries.at(definition.copy_of()));
  }
  const auto store_of = [](const std::shared_ptr<const Entry>& entry) { return entry->definition.store(); };
  const bool are_usable = copies.are_written && schema.is_reserved(copies.first_store) && copies.flow == needed.flow &&
                          std::ranges::equal(copies.originals, needed.originals, {}, store_of, store_of);
  if (are_usable) {
    for (size_t i = 0; i < copies.originals.size(); ++i)
      creation.mutable_put(static_cast<int>(i))->set_store(copies.first_store + i);
    creation.clear_reserved_first();
    creation.clear_reserved_end();
    return creation;
  }
  copies = std::move(needed);
  if (copies.originals.empty()) return creation;
  proto::CatalogChange reservation = schema.begin_change();
  if (schema.reserved_first != schema.reserved_end && schema.reserved_first != copies.replaceable) return reservation;
  reservation.set_reserved_first(copies.first_store);
  reservation.set_reserved_end(copies.first_store + copies.originals.size());
  reservation.set_next_number(reservation.reserved_end());
  return reservation;
}

SqlResult<proto::CatalogChange> plan_create_schema(const Schema& schema, const statement::CreateSchema& create,
                                                   std::string owner) {
  proto::CatalogChange change = schema.begin_change();
  if (schema.has_namespace(create.name) && create.if_not_exists) return change;
  if (schema.has_namespace(create.name))
    return sql_error(sqlstate::duplicate_schema, "schema \"{}\" already exists", create.name);
  proto::Namespace& added = *change.add_namespaces();
  added.set_name(create.name);
  added.set_owner(std::move(owner));
  return change;
}

SqlResult<proto::CatalogChange> plan_drop(const Schema& schema, const statement::Drop& drop) {
  TRY(std::set<RelationId> dropped, (drop.of_schemas ? relations_of_schemas : named_relations)(schema, drop));
  for (const auto& [id, entry] : schema.entries) {
    const Relation& view = *entry->relation;
    const auto used = std::ranges::find_if(view.uses, [&](RelationId each) { return dropped.contains(each); });
    if (used == view.uses.end() || dropped.contains(id)) continue;
    // A transaction that has created the view fails at its commit.
    if (!drop.cascade && !entry->is_draft())
      return has_dependent(kind_name(drop.kind), schema.find(*used)->relation->name, view);
    dropped.insert(id);
  }
  for (const auto& [id, entry] : schema.entries)
    if (dropped.contains(entry->definition.copied_for())) dropped.insert(id);
  proto::CatalogChange change = schema.begin_change();
  change.mutable_removed()->Add(dropped.begin(), dropped.end());
  const auto is_dropped = [&](const proto::Namespace& each) {
    return drop.of_schemas && contains(drop.names, each.name());
  };
  auto& namespaces = *change.mutable_namespaces();
  namespaces.erase(std::remove_if(namespaces.begin(), namespaces.end(), is_dropped), namespaces.end());
  return change;
}

SqlStatus check_dropped_columns(const Schema& schema, const Relation& before, const Relation& after) {
  for (const auto& [id, entry] : schema.entries) {
    if (entry->relation->plan == nullptr) continue;
    for (const Input& input : entry->relation->plan->inputs) {
      for (size_t place = 0; input.relation == before.id && place < input.needed.size(); ++place)
        if (input.needed[place] && place < before.columns.size() && after.columns[place].is_hidden &&
            !before.columns[place].is_hidden)
          return has_dependent("column", before.columns[place].name, *entry->relation);
    }
  }
  return {};
}

SqlResult<proto::CatalogChange> plan_alter(const Schema& schema, const statement::Alter& alter) {
  TRY(const Entry* entry, entry_of(schema, *alter.relation));
  const Relation& altered = alter.altered;
  if ((alter.is_move || altered.name != alter.relation->name) && schema.find(altered.name) != nullptr)
    return name_is_taken(altered.name);
  if (!schema.has_namespace(schema_name(altered))) return no_such_schema(altered.schema);
  if (entry->relation->defaults != alter.relation->defaults)
    return sql_error(sqlstate::undefined_table, "relation \"{}\" was altered meanwhile", alter.relation->name);
  TRY_STATUS(check_dropped_columns(schema, *alter.relation, altered));
  const proto::Definition wanted = definition_of(altered);
  proto::CatalogChange change = schema.begin_change();
  proto::Definition& definition = *change.add_put() = entry->definition;
  definition.set_name(wanted.name());
  definition.set_schema(wanted.schema());
  *definition.mutable_columns() = wanted.columns();
  *definition.mutable_defaults() = wanted.defaults();
  definition.set_added_values(wanted.added_values());
  if (!alter.parameters.empty()) *definition.mutable_options() = wanted.options();
  return change;
}

SqlResult<proto::CatalogChange> plan_refill(const Schema& schema, const std::vector<RelationId>& views) {
  std::set<RelationId> refilled(views.begin(), views.end());
  const auto is_refilled = [&](const Input& input) { return refilled.contains(input.relation); };
  proto::CatalogChange change = schema.begin_change();
  for (const auto& [id, entry] : schema.entries) {
    if (entry->relation->kind != Relation::Kind::materialized_view) continue;
    if (!refilled.contains(id) && std::ranges::none_of(entry->relation->plan->inputs, is_refilled)) continue;
    if (entry->definition.has_sink())
      return sql_error(sqlstate::object_not_in_prerequisite_state,
                       "view {} would be filled again and repeat its output; drop it and create it again",
                       entry->relation->name);
    refilled.insert(id);
    proto::Definition& again = *change.add_put() = entry->definition;
    again.set_store(change.next_number());
    change.set_next_number(change.next_number() + 1);
  }
  return change;
}

}  // namespace asterism::streams
