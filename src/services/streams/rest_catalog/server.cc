#include "services/streams/rest_catalog/server.h"

#include <ranges>

#include "engine/base/utf8.h"
#include "front/access/over_limit.h"
#include "front/http/json_members.h"
#include "services/streams/rest_catalog/calls.h"

namespace asterism::streams::iceberg {

namespace {

HttpResponse rest_refusal(int status, std::string_view type, std::string_view message) {
  json::object body;
  body["error"] = json::object{{"message", to_utf8(message)}, {"type", type}, {"code", status}};
  return HttpResponse::json(status, json::serialize(body));
}

/// A client removes the files of its commit after 4xx, and keeps them after 5xx.
HttpResponse rest_refusal(const SqlError& error, const RestCall& call) {
  const auto refuse = [&](int status, std::string_view type) { return rest_refusal(status, type, error.message); };
  const std::string_view state = error.state;
  if (state == sqlstate::undefined_table) return refuse(404, "NoSuchTableException");
  if (state == sqlstate::invalid_schema_name) return refuse(404, "NoSuchNamespaceException");
  if (state == sqlstate::duplicate_table || state == sqlstate::duplicate_schema)
    return refuse(409, "AlreadyExistsException");
  if (state == sqlstate::serialization_failure) return refuse(409, "CommitFailedException");
  if (state == sqlstate::dependent_objects_still_exist && call.table.empty())
    return refuse(409, "NamespaceNotEmptyException");
  if (state == sqlstate::insufficient_privilege) return refuse(403, "ForbiddenException");
  if (state == sqlstate::statement_completion_unknown) return refuse(500, "CommitStateUnknownException");
  if (state == sqlstate::cannot_connect_now) return refuse(503, "ServiceUnavailableException");
  for (const std::string_view of_request : {"0A", "22", "2B", "42", "54"})
    if (state.starts_with(of_request)) return refuse(400, "BadRequestException");
  return refuse(500, "ServerErrorException");
}

/// If the request is for that endpoint, it sets the call's names.
bool matches_endpoint(std::string_view endpoint, RestCall& call) {
  const size_t blank = endpoint.find(' ');
  if (endpoint.substr(0, blank) != to_string(call.request.method)) return false;
  std::map<std::string_view, std::string> names;
  auto segment = call.request.segments.begin();
  for (const auto each : std::views::split(endpoint.substr(blank + 2), '/')) {
    const std::string_view part(each);
    if (part == "{prefix}") continue;
    if (segment == call.request.segments.end() || (!part.starts_with('{') && *segment != part)) return false;
    names[part] = *segment++;
  }
  call.schema = names["{namespace}"];
  call.table = names["{table}"];
  return segment == call.request.segments.end();
}

Task<RestAnswer> run_rest_operation(const RestOperation& operation, RestCall& call) {
  if (call.request.method == HttpMethod::post) {
    auto job = [text = call.request.body]() -> RestAnswer {
      auto parsed = parse_json_object(text);
      if (parsed) return std::move(*parsed);
      return sql_error(sqlstate::invalid_parameter_value, "the request is no JSON object of at most 32 levels");
    };
    CO_TRY(call.body, co_await call.compute(std::move(job)));
  }
  CO_TRY_STATUS(co_await call.database.sync());
  if (operation.audited_as.empty()) co_return co_await operation.serve(call);
  AuditedAct act(call.context.audit, role_name(call.requester.role), call.request.from,
                 std::string(operation.audited_as));
  RestAnswer answer = co_await operation.serve(call);
  // A creation has its names in its body.
  act.add_words(to_utf8(" " + (call.table.empty() ? call.schema : full_name(call.schema, call.table))));
  (void)act.end(answer ? Status() : fail(ErrorCode::invalid_argument, "{}", answer.error().message));
  co_return answer;
}

}  // namespace

Task<HttpResponse> RestCatalog::serve(HttpRequest request) {
  if (!is_same_origin(request)) co_return rest_refusal(403, "ForbiddenException", "Pages from elsewhere may not ask");
  auto user = co_await context_.http_guard.sender(request);
  if (!user) {
    const HttpResponse& denial = user.error();
    HttpResponse response = rest_refusal(
        denial.status, denial.status == 401 ? "NotAuthorizedException" : "ServiceUnavailableException", denial.body);
    if (const std::string* scheme = denial.header("WWW-Authenticate"))
      response.headers.emplace_back("WWW-Authenticate", *scheme);
    co_return response;
  }
  if (*user && !limits_.take((*user)->role(), context_.executor.now()))
    co_return rest_refusal(429, "SlowDownException", over_limit_message((*user)->role()));
  RestCall call{.context = context_,
                .database = database_,
                .computations = computations_,
                .request = request,
                .requester = {.role = *user, .notify = [](const SqlError&) {}}};
  for (const RestOperation& operation : rest_operations()) {
    if (!matches_endpoint(operation.endpoint, call)) continue;
    const RestAnswer answer = co_await run_rest_operation(operation, call);
    if (!answer) co_return rest_refusal(answer.error(), call);
    if (answer->empty() || request.method == HttpMethod::head)
      co_return HttpResponse{.status = 204, .headers = {}, .body = {}};
    co_return HttpResponse::json(200, json::serialize(*answer));
  }
  co_return rest_refusal(406, "UnsupportedOperationException",
                         fmt::format("{} {} is not supported", to_string(request.method), request.path));
}

Status RestCatalog::listen(const Address& address) {
  TRY(std::unique_ptr<Listener> listener, context_.clients.listen(address));
  HttpRouter router;
  for (const HttpMethod method : {HttpMethod::get, HttpMethod::post, HttpMethod::delete_})
    router.add(method, "/v1/", [this](HttpRequest request) { return serve(std::move(request)); });
  HttpServerOptions options;
  options.traffic = &context_.traffic;
  http_ =
      std::make_unique<HttpServer>(context_.executor, std::move(listener), std::move(router), context_.log, options);
  return {};
}

}  // namespace asterism::streams::iceberg
