#include "services/streams/cli/sql_client.h"

#include <boost/json.hpp>

#include "engine/base/hash.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"

namespace asterism {

namespace {

/// How much longer than its statements a request may take. The route gives a text of many statements another minute.
constexpr Duration sql_query_slack = 3s, sql_text_slack = 65s;

}  // namespace

std::string SqlAnswer::state() const { return error ? text_member(*error, "state") : ""; }

bool SqlAnswer::has_transient_error() const {
  // Connection, rolled back transaction, resources, operator's intervention, system.
  const std::string kind = state().substr(0, 2);
  return kind == "08" || kind == "40" || kind == "53" || kind == "57" || kind == "58";
}

Result<SqlClient> SqlClient::open(RealCore& core, const std::string& data) {
  TRY(RouteClient routes,
      RouteClient::open(core, data,
                        {.absent = "the nodes serve no SQL: see --services and --sql-port of asterism up"}));
  return SqlClient(std::move(routes));
}

Task<Result<SqlAnswer>> SqlClient::run(SqlRequest request) {
  const Duration slack = request.repeatable ? sql_query_slack : sql_text_slack;
  RouteCall call{.path = "/streams/query",
                 .body = {{"sql", request.text}, {"rows", request.rows}, {"seconds", request.seconds}},
                 .repeatable = request.repeatable,
                 .limit = static_cast<int64_t>(request.seconds) * 1s + slack};
  call.exact_body = boost::json::serialize(call.body);
  if (call.exact_body.size() > sql_text_bytes_max) co_return fail(sql_text_too_large());
  CO_TRY(const boost::json::object body, co_await routes_.call(std::move(call)));
  SqlAnswer answer;
  answer.results = array_member(body, "results");
  answer.notices = array_member(body, "notices");
  const boost::json::value* error = body.if_contains("error");
  if (error != nullptr && error->is_object()) answer.error = error->get_object();
  co_return answer;
}

Task<Result<boost::json::array>> SqlClient::relations() {
  CO_TRY(const boost::json::object body, co_await routes_.call({.path = "/streams/relations", .repeatable = true}));
  co_return array_member(body, "relations");
}

Task<Result<boost::json::object>> SqlClient::progress(std::string_view text) {
  return routes_.call(
      {.path = "/streams/progress", .body = {{"digest", std::to_string(xxh3(text))}}, .repeatable = true});
}

const boost::json::object* find_relation(const boost::json::array& relations, std::string_view name) {
  for (const boost::json::value& relation : relations)
    if (exact_text_member(relation.as_object(), "name") == name) return &relation.get_object();
  return nullptr;
}

Error sql_text_too_large() {
  return {ErrorCode::too_large,
          fmt::format("a statement or transaction block has at most {} here: use psql", size_text(sql_text_bytes_max))};
}

}  // namespace asterism
