#include "stream/catalog/changes.h"

#include <set>

#include "base/contains.h"
#include "stream/catalog/options.h"

namespace asterism::stream {

namespace {

std::unexpected<SqlError> name_is_taken(std::string_view name) {
  return sql_error(sqlstate::duplicate_table, "relation \"{}\" already exists", name);
}

/// Keeps each key's latest record, unless that is a tombstone.
Plan upsert_plan(const Relation& source) {
  const auto place = [&](TopicColumn column) {
    return static_cast<uint32_t>(source.columns.size() - topic_columns().size() + static_cast<size_t>(column));
  };
  std::vector<Type> types;
  op::Map present{.from = 1};
  for (const Column& column : source.columns) {
    const auto number = static_cast<uint32_t>(types.size());
    present.outputs.push_back({.kind = Expression::Kind::column, .type = column.type, .column = number});
    types.push_back(column.type);
  }
  present.conditions.push_back({.kind = Expression::Kind::negation,
                                .type = Type::boolean,
                                .arguments = {present.outputs[place(TopicColumn::is_tombstone)]}});
  const op::Top latest{.from = 0,
                       .partition = {place(TopicColumn::key_bytes)},
                       .order = {{.column = place(TopicColumn::offset), .direction = {.descending = true}}},
                       .limit = 1};
  return {.inputs = {{.relation = source.id, .only_appends = true, .needed = std::vector(types.size(), true)}},
          .operators = {{op::Scan{}, types}, {latest, types}, {std::move(present), types}}};
}

SqlResult<proto::Definition> define_table(Relation table) {
  if (table.options.empty()) {
    proto::Definition definition = definition_of(table);
    definition.set_flow(flow_of_tables);
    definition.set_store(table.id);
    return definition;
  }
  TRY(proto::Source source, source_of(table));
  table.kind = Relation::Kind::source;
  table.only_appends = !source.upserts();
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

/// Views of one source share a flow, so that they are read at one step and the source is decoded once.
uint32_t choose_flow(const Schema& schema, const Plan& plan) {
  std::set<uint32_t> of_stored, of_sources;
  std::array<size_t, flow_count> views{};
  for (const Input& input : plan.inputs)
    if (const Entry* read = schema.find(input.relation); read->is_stored()) of_stored.insert(read->definition.flow());
  for (const auto& [store, entry] : schema.by_store) {
    if (entry->is_table()) continue;
    ++views[entry->definition.flow()];
    for (const Input& input : entry->relation->plan->inputs)
      if (contains(plan.inputs, input.relation, &Input::relation)) of_sources.insert(entry->definition.flow());
  }
  static_assert(flow_of_tables == 0, "it comes first, since a table cannot be computed again");
  if (!of_stored.empty()) return *of_stored.begin();
  if (!of_sources.empty()) return *of_sources.begin();
  return static_cast<uint32_t>(std::min_element(views.begin() + 1, views.end()) - views.begin());
}

SqlResult<Plan> within_flow(const Schema& schema, Plan plan, uint32_t flow) {
  const auto lies_elsewhere = [&](const Input& input) {
    const Entry* read = schema.find(input.relation);
    return read->is_stored() && read->definition.flow() != flow;
  };
  while (true) {
    const auto other = std::ranges::find_if(plan.inputs, lies_elsewhere);
    if (other == plan.inputs.end()) return plan;
    plan = inline_input(plan, other->relation, *schema.find(other->relation)->relation->plan);
    if (plan.operators.size() > operators_max)
      return sql_error(sqlstate::statement_too_complex, "a view has at most {} operators", operators_max);
  }
}

/// Whether records of the topic reach the plan, also through other views and their topics.
bool depends_on_topic(const Schema& schema, const Plan& plan, const std::string& topic) {
  std::vector<const Plan*> unseen{&plan};
  std::set<RelationId> seen;
  while (!unseen.empty()) {
    const Plan& next = *unseen.back();
    unseen.pop_back();
    for (const Input& input : next.inputs) {
      if (!seen.insert(input.relation).second) continue;
      const Entry& read = *schema.find(input.relation);
      if (read.relation->kind == Relation::Kind::materialized_view) unseen.push_back(read.relation->plan.get());
      if (!read.reads_topic()) continue;
      if (read.definition.source().topic() == topic) return true;
      for (const auto& [id, writer] : schema.entries)
        if (writer->definition.sink().topic() == read.definition.source().topic())
          unseen.push_back(writer->relation->plan.get());
    }
  }
  return false;
}

SqlResult<proto::Definition> define_materialized(const Schema& schema, Relation view) {
  const uint32_t flow = choose_flow(schema, *view.plan);
  TRY(Plan plan, within_flow(schema, *view.plan, flow));
  view.plan = std::make_shared<const Plan>(std::move(plan));
  proto::Definition definition = definition_of(view);
  definition.set_flow(flow);
  definition.set_store(view.id);
  if (view.options.empty()) return definition;
  TRY(*definition.mutable_sink(), sink_of(view));
  if (depends_on_topic(schema, *view.plan, definition.sink().topic()))
    return sql_error(sqlstate::invalid_parameter_value,
                     "the view would read what it writes to topic {}, without an end", definition.sink().topic());
  return definition;
}

SqlResult<proto::Definition> define(const Schema& schema, Relation relation) {
  if (relation.kind == Relation::Kind::table) return define_table(std::move(relation));
  for (const Input& input : relation.plan->inputs) {
    if (schema.find(input.relation) == nullptr)
      return sql_error(sqlstate::feature_not_supported, "a view cannot read a system relation");
    if (input.part != Input::Part::rows)
      return sql_error(sqlstate::feature_not_supported, "a view cannot read errors()");
  }
  if (relation.kind == Relation::Kind::materialized_view) return define_materialized(schema, std::move(relation));
  if (!relation.options.empty())
    return sql_error(sqlstate::invalid_parameter_value, "only a materialized view takes parameters");
  return definition_of(relation);
}

}  // namespace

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

SqlResult<proto::CatalogChange> plan_create(const Schema& schema, const statement::Create& create, std::string owner) {
  if (schema.find(create.relation.name) != nullptr) return name_is_taken(create.relation.name);
  for (const auto& used : create.uses)
    if (used->kind != Relation::Kind::system) TRY_STATUS(entry_of(schema, *used));
  Relation relation = create.relation;
  relation.id = schema.next_number;
  relation.owner = std::move(owner);
  proto::CatalogChange change = schema.begin_change();
  change.set_next_number(relation.id + 1);
  TRY(*change.add_put(), define(schema, std::move(relation)));
  return change;
}

SqlResult<proto::CatalogChange> plan_drop(const Schema& schema, const statement::Drop& drop) {
  const std::string_view kind = kind_name(drop.kind);
  std::set<RelationId> dropped;
  for (const std::string& name : drop.names) {
    const Entry* entry = schema.find(name);
    if (entry == nullptr && drop.if_exists) continue;
    if (entry == nullptr) return sql_error(sqlstate::undefined_table, "{} \"{}\" does not exist", kind, name);
    if (kind_name(entry->relation->kind) != kind)
      return sql_error(sqlstate::wrong_object_type, "\"{}\" is not a {}, but a {}", name, kind,
                       kind_name(entry->relation->kind));
    dropped.insert(entry->relation->id);
  }
  for (const auto& [id, entry] : schema.entries) {
    const Relation& view = *entry->relation;
    const auto used = std::ranges::find_if(view.uses, [&](RelationId each) { return dropped.contains(each); });
    if (used == view.uses.end() || dropped.contains(id)) continue;
    if (!drop.cascade) {
      SqlError error(sqlstate::dependent_objects_still_exist,
                     fmt::format("cannot drop {} {} because {} {} depends on it", kind,
                                 schema.find(*used)->relation->name, kind_name(view.kind), view.name));
      error.hint = "Use DROP ... CASCADE to drop the dependent objects too.";
      return std::unexpected(std::move(error));
    }
    dropped.insert(id);
  }
  proto::CatalogChange change = schema.begin_change();
  change.mutable_removed()->Add(dropped.begin(), dropped.end());
  return change;
}

SqlResult<proto::CatalogChange> plan_rename(const Schema& schema, const statement::Rename& rename) {
  TRY(const Entry* entry, entry_of(schema, *rename.relation));
  if (schema.find(rename.name) != nullptr) return name_is_taken(rename.name);
  proto::CatalogChange change = schema.begin_change();
  *change.add_put() = entry->definition;
  change.mutable_put(0)->set_name(rename.name);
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

}  // namespace asterism::stream
