#include "services/streams/service/routes.h"

#include <boost/json.hpp>

#include "engine/base/hash.h"
#include "engine/runtime/timeout.h"
#include "front/service/json_router.h"
#include "services/streams/catalog/changes.h"
#include "services/streams/session/run_text.h"

namespace asterism::streams {

namespace {

namespace json = boost::json;

constexpr uint64_t usual_rows = 1000, usual_seconds = 20, seconds_max = 60;
/// A text ends at most so long after its client has left.
constexpr Duration client_recheck = 500ms;

json::object report_json(const SqlError& report) {
  return {{"state", report.state}, {"message", report.message}, {"hint", report.hint}, {"position", report.position}};
}

json::array columns_json(const Columns& columns) {
  json::array all;
  for (const Column& column : columns)
    if (!column.is_hidden) all.push_back(json::object{{"name", column.name}, {"type", name_of(column.type)}});
  return all;
}

json::object result_json(const session::StatementResult& result) {
  json::array rows;
  for (const auto& row : result.rows) {
    json::array& values = rows.emplace_back(json::array()).get_array();
    for (const std::optional<std::string>& value : row) values.push_back(value ? json::value(*value) : json::value());
  }
  json::object object{
      {"columns", columns_json(result.columns)}, {"tag", result.tag}, {"truncated", result.is_truncated}};
  object["rows"] = std::move(rows);
  return object;
}

/// The texts that run, by their senders and digests. An entry ends with its text's session.
using RunningTexts = std::map<std::pair<std::string, std::string>, std::weak_ptr<SplitProgress>>;

RunningTexts::key_type running_key(const JsonCall& call, std::string digest) {
  return {call.sender ? call.sender->role() : "", std::move(digest)};
}

Task<Result<json::object>> progress_route(const RunningTexts& running, JsonCall& call) {
  const auto found = running.find(running_key(call, call.text("digest")));
  const std::shared_ptr<SplitProgress> progress = found != running.end() ? found->second.lock() : nullptr;
  co_return json::object{{"done", progress ? progress->done : 0}, {"splits", progress ? progress->all : 0}};
}

Task<Result<session::Outcome>> run_for(session::Context& sessions, RunningTexts& running, const JsonCall& call,
                                       Duration limit) {
  session::Identity identity{
      .role = call.sender, .from = call.request.from, .progress = std::make_shared<SplitProgress>()};
  std::erase_if(running, [](const auto& each) { return each.second.expired(); });
  running[running_key(call, std::to_string(xxh3(call.text("sql"))))] = identity.progress;
  if (call.sender) identity.user = call.sender->role();
  co_return co_await session::run_text(sessions, std::move(identity), call.text("sql"), call.number("rows", usual_rows),
                                       limit);
}

Task<Result<json::object>> query_route(session::Context& sessions, RunningTexts& running, JsonCall& call) {
  const uint64_t seconds = call.number("seconds", usual_seconds);
  if (seconds == 0 || seconds > seconds_max)
    co_return fail(ErrorCode::invalid_argument, "seconds are 1 to {}", seconds_max);
  const Duration limit = static_cast<int64_t>(seconds) * 1s;
  const auto is_awaited = [&] { return !call.request.has_client_gone(); };
  (void)is_awaited();  // the server watches from now on
  // A text can have many statements.
  const Instant deadline = sessions.executor.now() + limit + seconds_max * 1s;
  CO_TRY(const session::Outcome outcome,
         co_await with_timeout_unless(client_recheck, is_awaited, deadline, run_for(sessions, running, call, limit)));
  json::object answer{{"results", json::array()}, {"notices", json::array()}, {"error", nullptr}};
  for (const session::StatementResult& result : outcome.results)
    answer["results"].get_array().push_back(result_json(result));
  for (const SqlError& notice : outcome.notices) answer["notices"].get_array().push_back(report_json(notice));
  if (outcome.error) answer["error"] = report_json(*outcome.error);
  co_return answer;
}

void add_status(const RelationStatus& status, json::object& relation) {
  relation.insert({{"state", status.state},
                   {"problem", status.problem},
                   {"flow", status.flow},
                   {"node", status.node},
                   {"rows", status.rows},
                   {"errors", status.errors},
                   {"late_rows", status.late_rows},
                   {"records", status.records},
                   {"lag", status.lag},
                   {"unsent_records", status.unsent_records},
                   {"disk_bytes", status.disk_bytes}});
}

Task<Result<json::object>> relations_route(Database& database, JsonCall& call) {
  const Requester requester{.role = call.sender, .notify = [](const SqlError&) {}};
  const auto statuses = co_await database.statuses(requester);
  if (!statuses) co_return fail(ErrorCode::unavailable, "{}", statuses.error().message);
  const std::shared_ptr<const Schema> schema = database.schema(requester);
  std::map<RelationId, std::string_view> names;
  for (const auto& [name, relation] : schema->by_name) names[relation->id] = name;
  std::map<RelationId, const RelationStatus*> by_id;
  for (const RelationStatus& status : *statuses) by_id[status.relation->id] = &status;

  json::array all;
  for (const auto& [name, relation] : schema->by_name) {
    if (!database.check(requester, Permission::read, *relation)) continue;
    json::array reads;
    for (const RelationId id : relation->uses)
      if (names.contains(id)) reads.emplace_back(names.at(id));
    json::object options;
    for (const auto& [option, value] : relation->options) options[option] = value;
    json::object shown{{"name", name},
                       {"kind", relation->kind == Relation::Kind::source ? "source" : kind_name(relation->kind)},
                       {"columns", columns_json(relation->columns)},
                       {"definition", relation->definition}};
    shown["reads"] = std::move(reads);
    shown["options"] = std::move(options);
    if (by_id.contains(relation->id)) add_status(*by_id[relation->id], shown);
    all.push_back(std::move(shown));
  }
  json::object answer;
  answer["relations"] = std::move(all);
  co_return answer;
}

}  // namespace

std::vector<ServiceRoute> stream_routes(HttpGuard& guard, session::Context& sessions) {
  using Type = JsonMember::Type;
  const JsonRouter router(guard);
  const auto running = std::make_shared<RunningTexts>();
  return {router.route({.path = "/streams/query",
                        .members = {{"sql", Type::text}, {"rows", Type::number}, {"seconds", Type::number}}},
                       [&sessions, running](JsonCall& call) { return query_route(sessions, *running, call); }),
          router.route({.path = "/streams/progress", .members = {{"digest", Type::text}}},
                       [running](JsonCall& call) { return progress_route(*running, call); }),
          router.route({.path = "/streams/relations"},
                       [&sessions](JsonCall& call) { return relations_route(sessions.database, call); })};
}

}  // namespace asterism::streams
