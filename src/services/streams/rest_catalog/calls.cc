#include "services/streams/rest_catalog/calls.h"

#include "engine/base/ascii.h"
#include "engine/base/contains.h"
#include "front/http/json_members.h"
#include "services/streams/iceberg/columns.h"
#include "services/streams/iceberg/features.h"
#include "services/streams/iceberg/updates.h"
#include "services/streams/types/scan.h"

namespace asterism::streams::iceberg {

namespace {

constexpr size_t namespace_properties_bytes_max = 4 << 10;

/// In a path, the levels of a namespace are joined by this.
constexpr char level_separator = '\x1F';

SqlStatus check_new_name(std::string_view name) {
  if (name.contains(level_separator))
    return sql_error(sqlstate::feature_not_supported, "a namespace has only one level");
  if (!name.empty() && name.size() <= name_bytes_max && check_text(name)) return {};
  return sql_error(sqlstate::invalid_name, "a name has 1 to {} bytes of text", name_bytes_max);
}

/// Of the member "namespace", as a path has it.
std::string namespace_in(const json::object& object) {
  std::string name;
  for (const json::value& level : array_member(object, "namespace")) {
    if (!name.empty()) name += level_separator;
    if (level.is_string()) name += level.get_string();
  }
  return name;
}

json::array levels_of(std::string_view schema) { return json::array(1, json::value(schema)); }

std::shared_ptr<const Schema> schema_for(const RestCall& call) { return call.database.schema(call.requester); }

SqlStatus check_namespace(const RestCall& call) {
  if (schema_for(call)->has_namespace(call.schema)) return {};
  return sql_error(sqlstate::invalid_schema_name, "Namespace does not exist: {}", call.schema);
}

SqlResult<std::shared_ptr<const Entry>> find_table(const RestCall& call, Permission permission) {
  const std::shared_ptr<const Schema> schema = schema_for(call);
  const Entry* table = schema->find(full_name(call.schema, call.table));
  if (table == nullptr || !table->is_iceberg() || schema_name(*table->relation) != call.schema)
    return sql_error(sqlstate::undefined_table, "Table does not exist: {}.{}", call.schema, call.table);
  TRY_STATUS(call.database.check(call.requester, permission, *table->relation));
  return schema->entries.at(table->relation->id);
}

Task<RestAnswer> get_config(RestCall& call) {
  json::object defaults{{"s3.path-style-access", "true"}, {"s3.region", "us-east-1"}, {"client.region", "us-east-1"}};
  const NodeInfo* node = call.context.member.cluster.node(call.context.self);
  if (node != nullptr && node->port("s3") != 0)
    defaults["s3.endpoint"] =
        fmt::format("http{}://{}", call.context.clients_tls ? "s" : "", node->client_address("s3").to_string());
  // S3 then takes any key, and a client without one would search for it.
  if (call.context.logins == nullptr) defaults["s3.access-key-id"] = defaults["s3.secret-access-key"] = "asterism";
  json::array endpoints;
  for (const RestOperation& operation : rest_operations().subspan(1)) endpoints.emplace_back(operation.endpoint);
  co_return json::object{{"defaults", defaults}, {"overrides", json::object()}, {"endpoints", endpoints}};
}

// Namespaces.

json::object parsed_properties(std::string_view text) { return parse_json_object(text).value_or(json::object()); }

SqlResult<std::string> stored_properties(const json::object& properties) {
  std::string text = properties.empty() ? "" : json::serialize(properties);
  const auto is_text = [](const json::key_value_pair& each) { return each.value().is_string(); };
  if (text.size() <= namespace_properties_bytes_max && std::ranges::all_of(properties, is_text)) return text;
  return sql_error(sqlstate::program_limit_exceeded,
                   "a namespace's properties are strings, of at most {} bytes as JSON", namespace_properties_bytes_max);
}

Task<RestAnswer> list_namespaces(RestCall& call) {
  json::object answer;
  json::array& names = array_to_edit(answer, "namespaces");
  if (const std::string* parent = call.request.parameter("parent"); parent != nullptr && !parent->empty()) {
    call.schema = *parent;
    CO_TRY_STATUS(check_namespace(call));
    co_return answer;
  }
  names.push_back(levels_of(public_schema));
  for (const auto& [name, owner] : schema_for(call)->namespaces) names.push_back(levels_of(name));
  co_return answer;
}

Task<RestAnswer> load_namespace(RestCall& call) {
  CO_TRY_STATUS(check_namespace(call));
  co_return json::object{{"namespace", levels_of(call.schema)},
                         {"properties", parsed_properties(schema_for(call)->properties_of(call.schema))}};
}

Task<RestAnswer> create_namespace(RestCall& call) {
  call.schema = namespace_in(call.body);
  CO_TRY_STATUS(check_new_name(call.schema));
  if (call.schema.starts_with("pg_") || call.schema == information_schema)
    co_return sql_error(sqlstate::reserved_name, "unacceptable schema name \"{}\"", call.schema);
  CO_TRY(const std::string properties, stored_properties(object_member(call.body, "properties")));
  CO_TRY_STATUS(co_await call.database.create_schema(call.requester, {.name = call.schema}));
  const auto set = [&](std::string& stored) {
    stored = properties;
    return SqlStatus();
  };
  if (!properties.empty())
    CO_TRY_STATUS(co_await call.database.edit_schema_properties(call.requester, call.schema, set));
  co_return co_await load_namespace(call);
}

Task<RestAnswer> update_properties(RestCall& call) {
  json::object answer;
  const json::object& updates = object_member(call.body, "updates");
  const auto edit = [&](std::string& stored) -> SqlStatus {
    json::object properties = parsed_properties(stored);
    for (const char* list : {"updated", "removed", "missing"}) answer[list].emplace_array();
    for (const json::value& name : array_member(call.body, "removals")) {
      if (!name.is_string() || updates.contains(name.get_string()))
        return sql_error(sqlstate::invalid_parameter_value, "a removal is the name of a property that is not updated");
      array_to_edit(answer, properties.erase(name.get_string()) > 0 ? "removed" : "missing").push_back(name);
    }
    for (const auto& each : updates) {
      properties[each.key()] = each.value();
      array_to_edit(answer, "updated").emplace_back(each.key());
    }
    TRY(stored, stored_properties(properties));
    return {};
  };
  CO_TRY_STATUS(co_await call.database.edit_schema_properties(call.requester, call.schema, edit));
  co_return answer;
}

Task<RestAnswer> drop_namespace(RestCall& call) {
  CO_TRY_STATUS(co_await call.database.drop(call.requester, {.names = {call.schema}, .of_schemas = true}));
  co_return json::object();
}

// Tables.

json::object table_answer(const Version& version) {
  return {
      {"metadata-location", location_of(version.path())}, {"metadata", version.metadata}, {"config", json::object()}};
}

Task<RestAnswer> list_tables(RestCall& call) {
  CO_TRY_STATUS(check_namespace(call));
  json::object answer;
  json::array& names = array_to_edit(answer, "identifiers");
  for (const auto& [name, table] : schema_for(call)->by_name)
    if (names_iceberg(*table) && schema_name(*table) == call.schema)
      names.push_back(json::object{{"namespace", levels_of(call.schema)}, {"name", own_name(*table)}});
  co_return answer;
}

Task<RestAnswer> load_table(RestCall& call) {
  CO_TRY(const auto table, find_table(call, Permission::read));
  CO_TRY(const VersionPtr version, co_await call.database.iceberg_tables().load(home_of(*table)));
  co_return table_answer(*version);
}

/// The statement for the call's table, if that can be created.
SqlResult<statement::Create> creation_for(const RestCall& call) {
  TRY_STATUS(check_namespace(call));
  TRY_STATUS(check_new_name(call.table));
  const Relation table{.name = full_name(call.schema, call.table),
                       .options = {{"format", "iceberg"}},
                       .schema = call.schema == public_schema ? "" : call.schema};
  TRY_STATUS(ClusterDatabase::check_may_create(call.requester, table.name));
  if (schema_for(call)->find(table.name) == nullptr) return statement::Create{.relation = table};
  return sql_error(sqlstate::duplicate_table, "Table already exists: {}.{}", call.schema, call.table);
}

std::unexpected<SqlError> foreign_location() {
  return sql_error(sqlstate::feature_not_supported, "this catalog chooses the locations of its tables");
}

Task<RestAnswer> create_table(RestCall& call) {
  Tables& tables = call.database.iceberg_tables();
  call.table = exact_text_member(call.body, "name");
  CO_TRY(const statement::Create create, creation_for(call));
  if (!exact_text_member(call.body, "location").empty()) co_return foreign_location();
  const Home home = tables.new_home(user_of(call.requester), create.relation.name);
  CO_TRY(Metadata metadata, new_metadata(call.body, home.folder, tables.new_uuid(), tables.now_ms()));
  CO_TRY_STATUS(check_change(nullptr, metadata));
  if (flag_member(call.body, "stage-create")) {
    CO_TRY_STATUS(co_await tables.make_home(home));
    co_return json::object{{"metadata", metadata}, {"config", json::object()}};
  }
  CO_TRY(const VersionPtr version,
         co_await call.database.create_iceberg(call.requester, create, home, std::move(metadata)));
  co_return table_answer(*version);
}

/// For a table that was dropped without its files, or restored from a backup. It may have features that a commit could
/// not add, and check_writable() then keeps SQL from rewriting it.
Task<RestAnswer> register_table(RestCall& call) {
  call.table = exact_text_member(call.body, "name");
  CO_TRY(const statement::Create create, creation_for(call));
  const std::string location = exact_text_member(call.body, "metadata-location");
  const std::optional<Home> home =
      Tables::home_at(user_of(call.requester), location.substr(0, location.rfind("/metadata/")));
  if (!home) co_return foreign_location();
  CO_TRY(const VersionPtr version, co_await call.database.iceberg_tables().load(*home));
  if (location != location_of(version->path()))
    co_return sql_error(sqlstate::invalid_parameter_value, "the table's latest metadata is {}",
                        location_of(version->path()));
  CO_TRY_STATUS(co_await call.database.add_iceberg(call.requester, create, version));
  co_return table_answer(*version);
}

Task<RestAnswer> create_staged_table(RestCall& call) {
  Tables& tables = call.database.iceberg_tables();
  CO_TRY(const statement::Create create, creation_for(call));
  auto job = [blank = blank_metadata(tables.new_uuid(), tables.now_ms()), updates = array_member(call.body, "updates"),
              now_ms = tables.now_ms()] { return updated(blank, updates, now_ms); };
  CO_TRY(Metadata metadata, co_await call.compute(std::move(job)));
  const std::optional<Home> home = Tables::home_at(user_of(call.requester), exact_text_member(metadata, "location"));
  if (!home) co_return foreign_location();
  CO_TRY_STATUS(check_metadata(metadata, home->folder));
  CO_TRY_STATUS(check_change(nullptr, metadata));
  // The client has named the folder, so a failure leaves it.
  CO_TRY(const VersionPtr version, co_await tables.create(*home, std::move(metadata)));
  CO_TRY_STATUS(co_await call.database.add_iceberg(call.requester, create, version));
  co_return table_answer(*version);
}

bool has_item_with(const json::object& body, std::string_view array, std::string_view key, std::string_view value) {
  return std::ranges::any_of(objects_in(body, array),
                             [&](const json::object& each) { return exact_text_member(each, key) == value; });
}

bool only_changes_rows(const json::object& body) {
  return std::ranges::all_of(objects_in(body, "updates"), [](const json::object& each) {
    return contains(std::array{"add-snapshot", "set-snapshot-ref"}, exact_text_member(each, "action"));
  });
}

SqlStatus check_views_can_write(const Schema& schema, const Entry& table, const Metadata& metadata) {
  const std::vector<const Entry*> views = schema.views_writing_to(table);
  const SqlStatus writable = views.empty() ? SqlStatus() : check_writable(metadata);
  if (writable) return {};
  return sql_error(sqlstate::dependent_objects_still_exist, "view {} writes to the table, and {}",
                   views.front()->relation->name, writable.error().message);
}

Task<RestAnswer> commit_table(RestCall& call) {
  if (has_item_with(call.body, "requirements", "type", "assert-create")) {
    RestAnswer created = co_await create_staged_table(call);
    if (!created && created.error().state == sqlstate::duplicate_table)
      created.error().state = sqlstate::serialization_failure;
    co_return created;
  }
  CO_TRY(const auto table, find_table(call, Permission::write));
  if (!only_changes_rows(call.body)) CO_TRY_STATUS(find_table(call, Permission::alter));
  Tables& tables = call.database.iceberg_tables();
  const auto edit = [&](VersionPtr latest, std::vector<std::string>&) -> Task<SqlResult<std::optional<Metadata>>> {
    auto job = [latest, body = call.body, now_ms = tables.now_ms()]() -> SqlResult<std::optional<Metadata>> {
      TRY_STATUS(check_requirements(latest->metadata, array_member(body, "requirements")));
      TRY(Metadata metadata, updated(latest->metadata, array_member(body, "updates"), now_ms));
      TRY_STATUS(check_metadata(metadata, latest->home.folder));
      TRY_STATUS(check_change(&latest->metadata, metadata));
      if (metadata == latest->metadata) return std::nullopt;
      return metadata;
    };
    CO_TRY(std::optional<Metadata> metadata, co_await call.compute(std::move(job)));
    if (metadata) CO_TRY_STATUS(ClusterDatabase::plan_following(*schema_for(call), *table, *metadata));
    if (metadata && check_writable(latest->metadata))
      CO_TRY_STATUS(check_views_can_write(*schema_for(call), *table, *metadata));
    co_return metadata;
  };
  CO_TRY(const VersionPtr version, co_await tables.commit(home_of(*table), edit));
  // The commit stands. After an error the next statement about the table makes it follow.
  if (!has_current_schema(version->metadata, *table))
    (void)co_await call.database.follow_iceberg_schema(version->home.folder);
  co_return table_answer(*version);
}

Task<RestAnswer> drop_table(RestCall& call) {
  CO_TRY(const auto table, find_table(call, Permission::drop));
  const statement::Drop drop{.names = {table->relation->name}};
  std::shared_ptr<const Schema> before;
  CO_TRY(const proto::CatalogChange change, co_await call.database.drop_definitions(call.requester, drop, before));
  const std::string* purges = call.request.parameter("purgeRequested");
  if (purges != nullptr && equals_folded(*purges, "true"))
    co_await call.database.iceberg_tables().remove_dropped(*before, change);
  co_return json::object();
}

Task<RestAnswer> rename_table(RestCall& call) {
  const json::object &source = object_member(call.body, "source"),
                     &destination = object_member(call.body, "destination");
  call.schema = namespace_in(source);
  call.table = exact_text_member(source, "name");
  CO_TRY(const auto table, find_table(call, Permission::alter));
  const std::string schema = namespace_in(destination), name = exact_text_member(destination, "name");
  CO_TRY_STATUS(check_new_name(schema));
  CO_TRY_STATUS(check_new_name(name));
  statement::Alter alter{.relation = table->relation, .altered = *table->relation, .is_move = true};
  alter.altered.name = full_name(schema, name);
  alter.altered.schema = schema == public_schema ? "" : schema;
  CO_TRY_STATUS(co_await call.database.alter(call.requester, std::move(alter)));
  co_return json::object();
}

/// Clients report their scans, which changes nothing.
Task<RestAnswer> take_metrics(RestCall&) { co_return json::object(); }

}  // namespace

std::span<const RestOperation> rest_operations() {
  static constexpr RestOperation all[] = {
      {"GET /v1/config", get_config},
      {"GET /v1/{prefix}/namespaces", list_namespaces},
      {"POST /v1/{prefix}/namespaces", create_namespace, "CREATE SCHEMA"},
      {"GET /v1/{prefix}/namespaces/{namespace}", load_namespace},
      {"HEAD /v1/{prefix}/namespaces/{namespace}", load_namespace},
      {"DELETE /v1/{prefix}/namespaces/{namespace}", drop_namespace, "DROP SCHEMA"},
      {"POST /v1/{prefix}/namespaces/{namespace}/properties", update_properties, "ALTER SCHEMA"},
      {"GET /v1/{prefix}/namespaces/{namespace}/tables", list_tables},
      {"POST /v1/{prefix}/namespaces/{namespace}/tables", create_table, "CREATE TABLE"},
      {"GET /v1/{prefix}/namespaces/{namespace}/tables/{table}", load_table},
      {"HEAD /v1/{prefix}/namespaces/{namespace}/tables/{table}", load_table},
      {"POST /v1/{prefix}/namespaces/{namespace}/tables/{table}", commit_table},
      {"DELETE /v1/{prefix}/namespaces/{namespace}/tables/{table}", drop_table, "DROP TABLE"},
      {"POST /v1/{prefix}/namespaces/{namespace}/tables/{table}/metrics", take_metrics},
      {"POST /v1/{prefix}/namespaces/{namespace}/register", register_table, "REGISTER TABLE"},
      {"POST /v1/{prefix}/tables/rename", rename_table, "RENAME TABLE"}};
  return all;
}

}  // namespace asterism::streams::iceberg
