#include <boost/json.hpp>

#include "engine/base/contains.h"
#include "services/databases/changes/logical_copy.h"
#include "services/databases/server/scripts.h"
#include "services/databases/server/servers.h"
#include "services/databases/service/attach_script.h"
#include "services/databases/service/routes.h"
#include "services/databases/sql_files.h"

namespace asterism::databases {

namespace {

namespace json = boost::json;

Task<Result<json::array>> select_rows(RouteParts parts, InstanceGroup& group, const char* select,
                                      const char* before = "") {
  const std::string text = fmt::format("{} SELECT coalesce(json_agg(listed), '[]') FROM ({}) listed", before, select);
  CO_TRY(const Bytes listed, co_await ask_primary(parts.context.member, group, text, survey_limit));
  json::error_code malformed;
  json::value rows = json::parse(listed, malformed);
  if (!rows.is_array()) co_return fail(ErrorCode::internal, "PostgreSQL's answer is no JSON array");
  co_return std::move(rows.get_array());
}

Task<Result<json::object>> execute(RouteParts parts, InstanceGroup& group, std::string text,
                                   std::string database = {}) {
  CO_TRY_STATUS(co_await ask_primary(parts.context.member, group, std::move(text), route_limit, std::move(database)));
  co_return json::object();
}

/// As find_database() decides it.
void mark_hidden(const Directory& directory, json::array& databases) {
  const auto text_of = [](const json::value& row, const char* name) { return std::string(row.at(name).as_string()); };
  std::map<std::string, std::string> reached;
  for (const json::value& row : databases) {
    const std::string name = text_of(row, "name"), instance = text_of(row, "instance");
    if (!reached.contains(name) || instance == name_of_instance(directory, place_of(directory, name)))
      reached[name] = instance;
  }
  for (json::value& row : databases) {
    const std::string name = text_of(row, "name"), instance = text_of(row, "instance");
    const bool is_shard = contains(shards_of(directory, name), instance, &Directory::Entry::name);
    row.get_object()["hidden"] = reached[name] != instance && !is_shard;
    if (is_shard) row.get_object()["shard"] = true;
  }
}

Task<Result<json::object>> serve_list(RouteParts parts, JsonCall&) {
  json::array databases, unavailable;
  if (!parts.groups.is_used()) co_return json::object{{"databases", databases}};
  CO_TRY(const auto directory, co_await parts.groups.fetch_directory(survey_limit));
  for (const auto& [entry, found] : co_await parts.overseer.survey_all(directory, survey_limit)) {
    if (entry.is_unfinished() || (found && !exists(found->instance))) continue;
    Result<json::array> rows = fail(ErrorCode::unavailable, "the group does not answer");
    if (found) rows = co_await select_rows(parts, parts.groups.instance(entry.number()), sql::all_databases);
    if (!rows) unavailable.emplace_back(entry.name());
    for (json::value& row : rows.value_or(json::array())) {
      row.as_object()["instance"] = entry.name();
      databases.push_back(row);
    }
  }
  mark_hidden(*directory, databases);
  json::object answer{{"databases", databases}};
  if (!unavailable.empty()) answer["unavailable"] = unavailable;
  co_return answer;
}

Task<Result<json::object>> serve_queries(RouteParts parts, JsonCall& call) {
  CO_TRY(const ChosenInstance chosen, co_await choose_instance(parts, call));
  CO_TRY(const json::array running, co_await select_rows(parts, *chosen.group, sql::running_queries));
  const Result<json::array> slowest = co_await select_rows(
      parts, *chosen.group, sql::slowest_queries, "CREATE EXTENSION IF NOT EXISTS pg_stat_statements SCHEMA public;");
  // The server refuses it where shared_preload_libraries leaves the extension out.
  if (!slowest && slowest.error().code != ErrorCode::invalid_argument) co_return fail(slowest.error());
  co_return json::object{{"running", running}, {"slowest", slowest.value_or(json::array())}};
}

Task<Result<json::object>> serve_cancel_query(RouteParts parts, JsonCall& call) {
  CO_TRY(const ChosenInstance chosen, co_await choose_instance(parts, call));
  // A session that is idle in its transaction has no statement to cancel, and holds its locks.
  const std::string text = fmt::format(
      "SELECT CASE state WHEN 'active' THEN pg_cancel_backend(pid) ELSE pg_terminate_backend(pid) END "
      "FROM pg_stat_activity WHERE pid = {} AND state <> 'idle' AND usename <> current_user",
      call.number("pid"));
  co_return co_await execute(parts, *chosen.group, text);
}

/// Runs SQL that gives the instance a database of this name, unless any instance has one.
Task<Result<json::object>> take_name(RouteParts parts, ChosenInstance chosen, std::string name, std::string text) {
  CO_TRY_STATUS(check_database_name(*chosen.directory, name));
  if (name == common_name && chosen.group->number != main_number)
    co_return fail(ErrorCode::invalid_argument, "the name {} always leads to the instance {}", name, main_name);
  CO_TRY(const std::optional<uint32_t> other,
         co_await find_database(parts.context.member, parts.groups, chosen.directory, name, route_limit));
  if (other) co_return fail(ErrorCode::already_exists, "the database {} exists", name);
  // First, since otherwise a login could create the database on `main` meanwhile.
  CO_TRY_STATUS(co_await parts.groups.place(chosen.directory, name, chosen.group->number, route_limit));
  CO_TRY_STATUS(co_await execute(parts, *chosen.group, std::move(text)));
  co_return co_await execute(parts, *chosen.group, Catalog::note_databases);
}

Task<Result<json::object>> serve_create(RouteParts parts, JsonCall& call) {
  CO_TRY(const ChosenInstance chosen, co_await choose_instance(parts, call));
  const std::string name = call.text("database"), owner = call.text("owner").empty() ? common_name : call.text("owner");
  if (owner != common_name && parts.context.logins == nullptr)
    co_return fail(ErrorCode::invalid_argument, "without logins {} owns the database: hand it over by ALTER DATABASE",
                   common_name);
  if (owner.size() > identifier_bytes_max || owner.contains('\0') || owner.contains('/'))
    co_return fail(ErrorCode::invalid_argument, "{} is no name of a role", owner);
  std::string locale;
  for (const std::string_view option : locale_options)
    if (call.body.contains(option)) locale += fmt::format(" {} {}", option, in_quotes(call.text(option), '\''));
  if (locale.contains('\0') || (!locale.empty() && call.body.contains("shards")))
    co_return fail(ErrorCode::invalid_argument, "a locale has no NUL, and a new database with shards has C.UTF-8");
  if (!locale.empty()) locale += " TEMPLATE template0";
  if (call.body.contains("shards")) co_return co_await create_shards(parts, call, chosen.directory, owner);
  CO_TRY_STATUS(check_no_shard(*chosen.directory, chosen.group->number, "another database"));
  const std::string role = in_quotes(owner, '"');
  const std::string add_role = fmt::format("BEGIN CREATE USER {}; EXCEPTION WHEN duplicate_object THEN END", role);
  CO_TRY_STATUS(co_await execute(parts, *chosen.group, "DO " + in_quotes(add_role, '\'')));
  co_return co_await take_name(parts, chosen, name,
                               fmt::format("CREATE DATABASE {} OWNER {}{}", in_quotes(name, '"'), role, locale));
}

Task<Result<json::object>> serve_rename(RouteParts parts, JsonCall& call) {
  CO_TRY(const ChosenInstance chosen, co_await choose_by_database(parts, call));
  const std::string old_name = call.text("database"), name = call.text("name");
  const std::string text = fmt::format(
      "{} SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = {}; ALTER DATABASE {} RENAME TO {}",
      Catalog::note_databases, in_quotes(old_name, '\''), in_quotes(old_name, '"'), in_quotes(name, '"'));
  co_return co_await take_name(parts, chosen, name, text);
}

Task<Result<json::object>> serve_drop(RouteParts parts, JsonCall& call) {
  CO_TRY(const Groups::DirectoryView directory, co_await parts.groups.fetch_directory(route_limit));
  if (const auto shards = shards_of(*directory, call.text("database"));
      !shards.empty() && !call.body.contains("instance")) {
    Change change;
    change.set_step(Change::REMOVE);
    change.set_name(call.text("database"));
    for (const Directory::Entry& shard : shards) change.add_shards(shard.number());
    change.set_target(change.shards(0));
    co_return co_await begin_change(parts, change);
  }
  CO_TRY(const ChosenInstance chosen, co_await choose_by_database(parts, call));
  CO_TRY_STATUS(co_await drop_subscription_of(parts, *chosen.group, call.text("database")));
  CO_TRY_STATUS(
      co_await execute(parts, *chosen.group, Catalog::prepare_drop(call.text("database")) + Catalog::note_databases));
  co_return co_await execute(parts, *chosen.group,
                             fmt::format("DROP DATABASE {} (FORCE)", in_quotes(call.text("database"), '"')));
}

Task<Status> check_following_move(RouteParts parts, InstanceGroup& target, const JsonCall& call) {
  // The first step drops a database of this name on the target.
  CO_TRY(const bool is_taken, co_await has_database(parts.context.member, target, call.text("database"), route_limit));
  if (is_taken)
    co_return fail(ErrorCode::already_exists, "the instance {} has another database of this name", call.text("to"));
  co_return Status();
}

/// A slot names positions of its instance's WAL. Those of an earlier move, of a table's first copy and of views do not
/// count.
Task<Status> check_no_slots(RouteParts parts, InstanceGroup& source, std::string database) {
  const std::string text = fmt::format(
      "SELECT min(slot_name::text) FROM pg_replication_slots WHERE database = {} AND NOT temporary "
      "AND slot_name !~ '^(asterism_move_|asterism_views_|pg_[0-9]+_sync_)'",
      in_quotes(database, '\''));
  CO_TRY(const Bytes slot, co_await ask_primary(parts.context.member, source, text, route_limit));
  if (slot.empty()) co_return Status();
  co_return fail(ErrorCode::invalid_argument, "the replication slot {} would be lost: drop it first", slot);
}

Task<Result<json::object>> serve_move(RouteParts parts, JsonCall& call) {
  const std::string name = call.text("database");
  if (name == common_name)
    co_return fail(ErrorCode::invalid_argument, "the name {} always leads to the instance {}", name, main_name);
  CO_TRY(const ChosenInstance source, co_await choose_by_database(parts, call));
  CO_TRY(const uint32_t number, instance_named(*source.directory, call.text("to")));
  if (number == source.group->number)
    co_return fail(ErrorCode::invalid_argument, "{} is on {} already", name, call.text("to"));
  CO_TRY_STATUS(check_no_shard(*source.directory, number, "another database"));
  // The target serves before logins have to wait.
  InstanceGroup& target = parts.groups.instance(number);
  CO_TRY_STATUS(co_await execute(parts, target, "SELECT"));
  CO_TRY(const Instance from, co_await source.group->fetch(route_limit));
  CO_TRY(const Instance to, co_await target.fetch(route_limit));
  if (major_version_of(to) < major_version_of(from))
    co_return fail(ErrorCode::invalid_argument, "a database cannot move from version {} to the older version {}",
                   major_version_of(from), major_version_of(to));
  CO_TRY_STATUS(co_await check_no_slots(parts, *source.group, name));
  CO_TRY_STATUS(co_await check_no_subscription(parts, *source.group, name));
  const bool follows = call.flag("follow");
  if (follows) CO_TRY_STATUS(co_await check_following_move(parts, target, call));
  CO_TRY_STATUS(co_await parts.groups.place(source.directory, name, source.group->number, route_limit));
  Change change;
  change.set_step(follows ? Change::FOLLOW : Change::PAUSE);
  change.set_follows(follows);
  change.set_name(name);
  change.set_source(source.group->number);
  change.set_target(number);
  co_return co_await begin_change(parts, change);
}

/// Waits for servers that are starting, as those of a new instance are.
Task<Status> check_installed(RouteParts parts, InstanceGroup& group, std::string extension) {
  constexpr Duration start_poll = 200ms;
  Member& member = parts.context.member;
  const Instant deadline = parts.context.executor.now() + route_limit;
  const auto is_starting = [](const auto& server) {
    return server.second && server.second->role() == Report::STARTING;
  };
  CO_TRY(Survey found, co_await parts.overseer.survey(group, survey_limit));
  while (std::ranges::any_of(found.servers, is_starting) && parts.context.executor.now() + survey_limit < deadline) {
    co_await sleep_for(start_poll);
    CO_TRY(found, co_await parts.overseer.survey(group, survey_limit));
  }
  proto::Query query;
  query.set_instance(group.number);
  query.set_text(fmt::format("SELECT 1 FROM pg_available_extensions WHERE name = {}", in_quotes(extension, '\'')));
  for (const auto& [node, report] : found.servers) {
    query.set_wants_standby(node.value != found.instance.primary());
    const Result<Bytes> has = co_await ask_server(member, node, query, deadline);
    if (!has || has->empty())
      co_return fail(has ? ErrorCode::invalid_argument : ErrorCode::unavailable,
                     "the extension {} must be installed on {}: {}", extension, member.cluster.name_of(node),
                     has ? "it is not" : has.error().message);
  }
  co_return Status();
}

Task<Result<json::object>> change_extension(RouteParts parts, ChosenInstance chosen, const JsonCall& call) {
  const std::string name = in_quotes(call.text("name"), '"'), database = call.text("database");
  const bool is_shard = !sharded_database_on(*chosen.directory, chosen.group->number).empty();
  const std::string drop = is_shard ? "DROP EXTENSION IF EXISTS " : "DROP EXTENSION ";
  if (call.flag("drop")) co_return co_await execute(parts, *chosen.group, drop + name, database);
  CO_TRY_STATUS(co_await check_installed(parts, *chosen.group, call.text("name")));
  const std::string schema = in_quotes(call.text("schema").empty() ? "public" : call.text("schema"), '"');
  // An extension with a fixed schema ignores the path.
  const std::string text = fmt::format("SET search_path = {}; CREATE EXTENSION IF NOT EXISTS {} CASCADE", schema, name);
  co_return co_await execute(parts, *chosen.group, text, database);
}

/// Where it fails on a shard, the same command completes it.
Task<Result<json::object>> serve_extension(RouteParts parts, JsonCall& call) {
  CO_TRY(const Groups::DirectoryView directory, co_await parts.groups.fetch_directory(route_limit));
  const std::vector<Directory::Entry> shards = shards_of(*directory, call.text("database"));
  if (is_splitting(*directory, call.text("database")))
    co_return fail(ErrorCode::invalid_argument, "a shard is being split: see asterism db status");
  for (const Directory::Entry& shard : shards)
    CO_TRY_STATUS(co_await change_extension(
        parts, {.directory = directory, .group = &parts.groups.instance(shard.number())}, call));
  // A router learns of the new types when it next opens a link.
  for (const Directory::Entry& shard : shards)
    CO_TRY_STATUS(co_await execute(parts, parts.groups.instance(shard.number()), "SELECT pg_shards.seal()",
                                   call.text("database")));
  if (!shards.empty()) co_return json::object();
  CO_TRY(const ChosenInstance chosen, co_await choose_by_database(parts, call));
  co_return co_await change_extension(parts, chosen, call);
}

Task<Result<json::object>> serve_attach(RouteParts parts, JsonCall& call) {
  const Attachment attachment{.hosts = call.text("hosts"),
                              .ports = call.text("ports"),
                              .has_logins = parts.context.logins != nullptr,
                              .schemas = call.texts("schemas"),
                              .names = call.texts("names"),
                              .columns = call.texts("columns")};
  CO_TRY(const ChosenInstance chosen, co_await choose_by_database(parts, call));
  CO_TRY_STATUS(co_await execute(parts, *chosen.group, attach_script(attachment), call.text("database")));
  co_return json::object{{"relations", attachment.names.size()}, {"needs_mapping", attachment.has_logins}};
}

Task<Result<json::object>> serve_detach(RouteParts parts, JsonCall& call) {
  CO_TRY(const ChosenInstance chosen, co_await choose_by_database(parts, call));
  co_return co_await execute(parts, *chosen.group, detach_script(), call.text("database"));
}

}  // namespace

Status check_database_name(const Directory& directory, const std::string& name) {
  if (name.empty() || name.size() > identifier_bytes_max || name.contains('\0'))
    return fail(ErrorCode::invalid_argument, "a name has 1 to {} bytes", identifier_bytes_max);
  if (name == node_database || name == "template0" || name == "template1")
    return fail(ErrorCode::invalid_argument, "{} belongs to the instance", name);
  if (is_moving(directory, name))
    return fail(ErrorCode::invalid_argument, "{} is moving: see asterism db status", name);
  return {};
}

Task<Result<ChosenInstance>> choose_by_database(RouteParts parts, const JsonCall& call) {
  CO_TRY(ChosenInstance chosen, co_await choose_instance(parts, call));
  const std::string name = call.text("database");
  CO_TRY_STATUS(check_database_name(*chosen.directory, name));
  if (!shards_of(*chosen.directory, name).empty())
    co_return fail(ErrorCode::unsupported, "{} has shards, for which this command is not supported", name);
  if (call.body.contains("instance")) co_return chosen;
  CO_TRY(const std::optional<uint32_t> number,
         co_await find_database(parts.context.member, parts.groups, chosen.directory, name, route_limit));
  if (!number) co_return fail(ErrorCode::not_found, "there is no database {}", name);
  chosen.group = &parts.groups.instance(*number);
  co_return chosen;
}

std::vector<ServiceRoute> database_routes(RouteParts parts) {
  using enum JsonMember::Type;
  const auto route = [&](JsonRoute declared, Task<Result<json::object>> (*serve)(RouteParts, JsonCall&)) {
    declared.superuser = true;
    return JsonRouter(parts.context.http_guard).route(std::move(declared), [=](JsonCall& call) {
      return serve(parts, call);
    });
  };
  const JsonMember instance{"instance", text}, database{"database", text};
  std::vector<JsonMember> members_of_create{database, instance, {"owner", text}, {"shards", number}};
  for (const std::string_view option : locale_options) members_of_create.push_back({option, text});
  return {
      route({.path = "/databases/list"}, serve_list),
      route({.path = "/databases/queries", .members = {instance}}, serve_queries),
      route({.path = "/databases/cancel-query",
             .members = {instance, {"pid", number}},
             .act = {.words = "CANCEL QUERY", .subjects = {"instance", "pid"}}},
            serve_cancel_query),
      route({.path = "/databases/create",
             .members = members_of_create,
             .act = {.words = "CREATE DATABASE", .subjects = {"database", "instance"}}},
            serve_create),
      route({.path = "/databases/rename",
             .members = {database, instance, {"name", text}},
             .act = {.words = "RENAME DATABASE", .subjects = {"database", "name"}}},
            serve_rename),
      route({.path = "/databases/drop",
             .members = {database, instance},
             .act = {.words = "DROP DATABASE", .subjects = {"database", "instance"}}},
            serve_drop),
      // These run code of the database as PostgreSQL's superuser.
      route({.path = "/databases/attach",
             .members =
                 {database, {"hosts", text}, {"ports", text}, {"schemas", texts}, {"names", texts}, {"columns", texts}},
             .proven = true,
             .act = {.words = "ATTACH DATABASE", .subjects = {"database"}}},
            serve_attach),
      route({.path = "/databases/detach",
             .members = {database},
             .proven = true,
             .act = {.words = "DETACH DATABASE", .subjects = {"database"}}},
            serve_detach),
      route({.path = "/databases/move",
             .members = {database, {"to", text}, {"follow", flag}},
             .proven = true,
             .act = {.words = "MOVE DATABASE", .subjects = {"database", "to"}}},
            serve_move),
      route({.path = "/databases/extension",
             .members = {database, {"name", text}, {"schema", text}, {"drop", flag}},
             .proven = true,
             .act = {.words = "CHANGE EXTENSION", .subjects = {"database", "name", "drop"}}},
            serve_extension)};
}

}  // namespace asterism::databases
