// What ClusterDatabase does for Iceberg tables.
#include <fmt/ranges.h>

#include "engine/base/contains.h"
#include "services/streams/catalog/options.h"
#include "services/streams/database/cluster_database.h"
#include "services/streams/database/readers.h"
#include "services/streams/iceberg/columns.h"
#include "services/streams/iceberg/table_write.h"
#include "services/streams/iceberg/updates.h"
#include "services/streams/iceberg/view_output.h"

namespace asterism::streams {

namespace {

/// The table that a view writes to lies in the view's schema, unless its name has another.
Relation sink_table_of(const Relation& view) {
  const std::string& named = view.options.at("iceberg");
  const size_t dot = named.find('.');
  const std::string schema(dot == std::string::npos ? schema_name(view) : std::string_view(named).substr(0, dot));
  return {.name = full_name(schema, std::string_view(named).substr(dot + 1)),
          .columns = view.columns,
          .options = {{"format", "iceberg"}},
          .schema = schema == public_schema ? "" : schema};
}

}  // namespace

void ClusterDatabase::start(std::function<bool()> is_restoring) {
  drafts_.start();
  parquet_.start();
  iceberg_.start();
  upkeep_.start(std::move(is_restoring));
  flows_.write_to_iceberg = [this](const Entry& view, std::vector<proto::Outgoing> entries,
                                   proto::SinkState& state) -> Task<SqlStatus> {
    const SchemaPtr schema = flows_.catalog.schema();
    const Entry* table = schema->iceberg_table_in(view.definition.sink().iceberg());
    if (table == nullptr) co_return sql_error(sqlstate::undefined_table, "its Iceberg table was dropped");
    CO_TRY(const auto role, acting_role(flows_.context.access, flows_.context.logins != nullptr, view.relation->owner));
    CO_TRY_STATUS(check({.role = role, .notify = {}}, Permission::write, *table->relation));
    CO_TRY(const iceberg::VersionPtr version, co_await load_iceberg(*table));
    co_return co_await iceberg::write_view_output(iceberg_, schema->entries.at(table->relation->id), version, view,
                                                  std::move(entries), state);
  };
}

void ClusterDatabase::stop() {
  upkeep_.stop();
  drafts_.stop();
  iceberg_.stop();
  parquet_.stop();
}

Task<SqlStatus> ClusterDatabase::create_iceberg(const Requester& requester, statement::Create create) {
  CO_TRY_STATUS(source_of(create.relation));
  CO_TRY(const boost::json::object request, iceberg::request_to_create(create.relation));
  const iceberg::Home home = iceberg_.new_home(user_of(requester), create.relation.name);
  CO_TRY(iceberg::Metadata metadata,
         iceberg::new_metadata(request, home.folder, iceberg_.new_uuid(), iceberg_.now_ms()));
  const SqlResult<iceberg::VersionPtr> created = co_await create_iceberg(requester, create, home, std::move(metadata));
  if (created || (created.error().state == sqlstate::duplicate_table && create.if_not_exists)) co_return SqlStatus();
  co_return std::unexpected(created.error());
}

Task<SqlResult<iceberg::VersionPtr>> ClusterDatabase::create_iceberg(const Requester& requester,
                                                                     statement::Create create, iceberg::Home home,
                                                                     iceberg::Metadata metadata) {
  const SqlResult<iceberg::VersionPtr> version = co_await iceberg_.create(home, std::move(metadata));
  const SqlStatus added =
      version ? co_await add_iceberg(requester, std::move(create), *version) : std::unexpected(version.error());
  if (added) co_return version;
  if (added.error().state != sqlstate::statement_completion_unknown)
    co_await iceberg_.remove(home.owner, {home.folder});
  co_return std::unexpected(added.error());
}

Task<SqlStatus> ClusterDatabase::add_iceberg(const Requester& requester, statement::Create create,
                                             iceberg::VersionPtr version) {
  const iceberg::Home& home = version->home;
  const auto plan = [&](const Schema& schema) -> SqlResult<proto::CatalogChange> {
    TRY(proto::CatalogChange change, plan_create(schema, create, home.owner));
    if (const Entry* other = schema.iceberg_table_in(home.folder))
      return sql_error(sqlstate::duplicate_table, "table {} has that location", other->relation->name);
    proto::Definition& table = *change.mutable_put(0);
    table.mutable_source()->set_path(home.folder);
    for (int id = 1; id <= table.columns_size(); ++id) table.mutable_source()->add_field_ids(id);
    iceberg::follow_schema(version->metadata, table);
    return change;
  };
  CO_TRY_STATUS(
      co_await change_catalog(requester.draft.get(), [&](const Schema& schema) { return finished(plan(schema)); }));
  co_return SqlStatus();
}

Task<SqlStatus> ClusterDatabase::create_iceberg_sink(const Requester& requester, const Relation& view) {
  CO_TRY_STATUS(sink_of(view));
  const statement::Create table{.relation = sink_table_of(view), .if_not_exists = true};
  if (schema(requester)->find(table.relation.name) != nullptr) co_return SqlStatus();
  const std::string_view name = own_name(table.relation);
  if (name.empty() || name.size() > name_bytes_max || table.relation.name == view.name)
    co_return sql_error(sqlstate::invalid_name, "iceberg names a table, in 1 to {} bytes, and not the view",
                        name_bytes_max);
  CO_TRY_STATUS(check_may_create(requester, table.relation.name));
  co_return co_await create_iceberg(requester, table);
}

SqlStatus ClusterDatabase::complete_iceberg_sink(const Requester& requester, proto::Definition& view) const {
  TRY(const auto entry, Entry::read(view));
  const std::string name = sink_table_of(*entry->relation).name;
  const SchemaPtr seen = schema(requester);
  const Entry* table = seen->find(name);
  if (table == nullptr || !table->is_iceberg())
    return sql_error(sqlstate::wrong_object_type, "\"{}\" is no Iceberg table", name);
  TRY_STATUS(check(requester, Permission::write, *table->relation));
  view.mutable_sink()->set_iceberg(iceberg::home_of(*table).folder);
  return iceberg::check_takes_view(*table->relation, *entry->relation);
}

SqlResult<proto::CatalogChange> ClusterDatabase::plan_following(const Schema& schema, const Entry& table,
                                                                const iceberg::Metadata& metadata) {
  proto::CatalogChange change = schema.begin_change();
  if (iceberg::has_current_schema(metadata, table)) return change;
  proto::Definition& definition = *change.add_put() = table.definition;
  if (iceberg::follow_schema(metadata, definition)) return change;
  for (const auto& [id, entry] : schema.entries)
    if (contains(entry->relation->uses, table.relation->id))
      return sql_error(sqlstate::dependent_objects_still_exist,
                       "while view {} reads table {}, its columns can only be renamed, or added at its end",
                       entry->relation->name, table.relation->name);
  // With another id, the statements that were bound to the former columns are bound again.
  change.add_removed(definition.id());
  definition.set_id(change.next_number());
  change.set_next_number(definition.id() + 1);
  return change;
}

Task<SqlStatus> ClusterDatabase::follow_iceberg_schema(std::string folder) {
  const auto plan = [&](const Schema& schema) -> Task<SqlResult<proto::CatalogChange>> {
    const Entry* table = schema.iceberg_table_in(folder);
    if (table == nullptr) co_return schema.begin_change();
    // It is read after the catalog, so the columns never go back to an earlier schema.
    CO_TRY(const iceberg::VersionPtr version, co_await iceberg_.load(iceberg::home_of(*table)));
    co_return plan_following(schema, *table, version->metadata);
  };
  CO_TRY_STATUS(co_await change_catalog(nullptr, plan));
  co_return SqlStatus();
}

Task<SqlStatus> ClusterDatabase::set_iceberg_parameters(const Requester& requester, const statement::Alter& alter) {
  // A rollback could not take the table's commit back.
  if (requester.draft != nullptr)
    co_return sql_error(sqlstate::active_sql_transaction, "ALTER TABLE ... SET cannot run inside a transaction block");
  const SchemaPtr seen = schema(requester);
  CO_TRY(const Entry* table, entry_of(*seen, *alter.relation));
  CO_TRY(const boost::json::array updates, iceberg::updates_for_options(alter.altered, alter.parameters));
  const auto edit = [&](iceberg::VersionPtr latest,
                        std::vector<std::string>&) -> Task<SqlResult<std::optional<iceberg::Metadata>>> {
    co_return iceberg::updated(latest->metadata, updates, iceberg_.now_ms());
  };
  CO_TRY_STATUS(co_await iceberg_.commit(iceberg::home_of(*table), edit));
  co_return SqlStatus();
}

/// A change of the schema is two commits, and its node may have ended between them.
Task<SqlResult<iceberg::VersionPtr>> ClusterDatabase::load_iceberg(const Entry& table) {
  SqlResult<iceberg::VersionPtr> loaded = co_await iceberg_.load(iceberg::home_of(table));
  if (!loaded && loaded.error().state == sqlstate::insufficient_privilege)
    loaded.error().hint = fmt::format("The files of table {} are read as its owner {}, who must exist and may log in.",
                                      table.relation->name, table.relation->owner);
  CO_TRY(const iceberg::VersionPtr version, std::move(loaded));
  if (iceberg::has_current_schema(version->metadata, table)) co_return version;
  CO_TRY_STATUS(co_await follow_iceberg_schema(version->home.folder));
  co_return sql_error(sqlstate::undefined_table, "the columns of table {} have changed meanwhile",
                      table.relation->name);
}

/// `version` is null until the query, or the transaction that holds its snapshots, has read the table.
Task<SqlResult<std::unique_ptr<RowReader>>> ClusterDatabase::read_iceberg(const Requester& requester,
                                                                          std::shared_ptr<const Entry> table,
                                                                          const Input& input,
                                                                          iceberg::VersionPtr& version) {
  if (version == nullptr) {
    CO_TRY(version, co_await load_iceberg(*table));
    if (const std::vector<std::string> lacking = iceberg::lacking_columns(version->metadata); !lacking.empty())
      requester.notify(SqlError(sqlstate::warning, fmt::format("SQL leaves out these columns of table {}: {}",
                                                               table->relation->name, fmt::join(lacking, ", "))));
  }
  CO_TRY(auto contents, co_await iceberg_.contents(version));
  co_return co_await parquet_reader(flows_.context, requester, std::move(table), input, version, std::move(contents));
}

Task<SqlResult<std::shared_ptr<iceberg::TableWrite>>> ClusterDatabase::begin_iceberg_write(
    const Requester& requester, std::shared_ptr<const Relation> table) {
  const SchemaPtr seen = schema(requester);
  CO_TRY(const Entry* entry, entry_of(*seen, *table));
  CO_TRY_STATUS(check(requester, Permission::write, *table));
  CO_TRY(const iceberg::VersionPtr version, co_await load_iceberg(*entry));
  CO_TRY_STATUS(iceberg::check_writable(version->metadata));
  co_return std::make_shared<iceberg::TableWrite>(iceberg_, seen->entries.at(table->id), version);
}

Task<SqlStatus> ClusterDatabase::edit_schema_properties(const Requester& requester, std::string name,
                                                        std::function<SqlStatus(std::string&)> edit) {
  const auto plan = [&](const Schema& schema) -> SqlResult<proto::CatalogChange> {
    if (name == public_schema) return sql_error(sqlstate::feature_not_supported, "the schema public has no properties");
    proto::CatalogChange change = schema.begin_change();
    const auto found = std::ranges::find(*change.mutable_namespaces(), name, &proto::Namespace::name);
    if (found == change.mutable_namespaces()->end())
      return sql_error(sqlstate::invalid_schema_name, "schema \"{}\" does not exist", name);
    TRY_STATUS(check_owns_schema(requester, schema, name));
    TRY_STATUS(edit(*found->mutable_properties()));
    return change;
  };
  CO_TRY_STATUS(co_await change_catalog(nullptr, [&](const Schema& schema) { return finished(plan(schema)); }));
  co_return SqlStatus();
}

}  // namespace asterism::streams
