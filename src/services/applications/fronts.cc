#include "services/applications/fronts.h"

#include "engine/runtime/timeout.h"
#include "services/applications/effects.h"

namespace asterism::applications {

namespace {

constexpr size_t front_connections_max = 64, request_body_bytes_max = 1 << 20;
/// Of the bodies that one node has passed to an application, whose memory must hold them.
constexpr size_t passed_bytes_max = 2 << 20;
constexpr Duration front_request_limit = 30s;

std::string method_name(const HttpRequest& request) {
  return request.method == HttpMethod::other ? request.other_method : asterism::to_string(request.method);
}

/// Whether a browser sends it for a page of another server, and its method may change something.
bool is_foreign_change(const HttpRequest& request) {
  const std::string *origin = request.header("Origin"), *host = request.header("Host");
  if (origin == nullptr || (host != nullptr && (*origin == "http://" + *host || *origin == "https://" + *host)))
    return false;
  return request.method != HttpMethod::get && request.method != HttpMethod::head &&
         request.method != HttpMethod::options;
}

Term request_term(HttpRequest request) {
  std::vector<std::pair<Term, Term>> query;
  for (auto& [name, value] : request.query) query.emplace_back(Term::binary(name), Term::binary(value));
  std::vector<Term> segments;
  for (std::string& segment : request.segments) segments.push_back(Term::binary(std::move(segment)));
  return named({{"method", Term::binary(method_name(request))},
                {"path", Term::binary(request.path)},
                {"segments", Term::list(std::move(segments))},
                {"query", Term::map(std::move(query))},
                {"query_values", values_by_name(request.query)},
                {"headers", headers_term(request.headers)},
                {"header_values", header_values_term(request.headers)},
                {"body", Term::binary(std::move(request.body))}});
}

Result<HttpResponse> response_from(const Term& given) {
  if (given[0].number() < 200 || given[0].number() > 599)
    return fail(ErrorCode::invalid_argument, "a response's status is an integer from 200 to 599");
  HttpResponse response{static_cast<int>(given[0].number()), {}, Bytes(given[2].text())};
  TRY(response.headers, headers_from(given[1]));
  if (response.header("Content-Type") == nullptr)
    response.headers.emplace_back("Content-Type", "text/plain; charset=utf-8");
  return response;
}

}  // namespace

Fronts::Front::Front(Executor& executor) : expiry(executor), passed_bytes(passed_bytes_max) {}

Bytes Fronts::announcement(uint16_t port, std::string_view application) {
  Bytes bytes;
  ByteWriter(bytes).u16_be(port);
  bytes += application;
  return bytes;
}

Status Fronts::keep_open(uint16_t port, const std::string& application) {
  if (!fronts_.contains(port)) {
    TRY(auto listener, context_.clients.listen({host_, port}));
    Front& made = fronts_.try_emplace(port, context_.executor).first->second;
    HttpRouter router;
    router.set_stream("/", [this, &made](HttpExchange& exchange) { return serve(made, exchange); });
    HttpServerOptions options;
    options.connections_max = front_connections_max;
    options.stream_silence_limit = front_request_limit;
    options.traffic = &context_.traffic;
    made.server.emplace(context_.executor, std::move(listener), std::move(router), context_.log, options);
  }
  Front& front = fronts_.at(port);
  front.application = application;
  front.expiry.arm(context_.executor.now() + kept_for, [this, port] { tasks_.spawn(close_if_unused(port)); });
  return {};
}

/// An application also falls silent while the cluster lacks a majority. Its clients then get 503 from an open port.
Task<void> Fronts::close_if_unused(uint16_t port) {
  const Front& front = fronts_.at(port);
  const auto record = co_await registry_.ask(query::Find{front.application}, context_.executor.now() + announce_every);
  if (front.expiry.armed()) co_return;
  if (record ? record->wish == Record::Wish::run && record->port == port : record.error().code != ErrorCode::not_found)
    (void)keep_open(port, front.application);
  else
    fronts_.erase(port);
}

Task<Status> Fronts::serve(Front& front, HttpExchange& exchange) {
  auto response = co_await with_timeout(front_request_limit, answer(front, exchange));
  if (response) co_return co_await exchange.respond(std::move(*response));
  const Error& error = response.error();
  co_return co_await exchange.respond(
      HttpResponse::text(error.code == ErrorCode::invalid_argument ? 500 : 503, error.message + "\n"));
}

Task<Result<HttpResponse>> Fronts::answer(Front& front, HttpExchange& exchange) {
  HttpRequest request = exchange.request();
  if (is_foreign_change(request)) {
    CO_TRY(const bool allowed, co_await allows_origin(front, request));
    if (!allowed) co_return HttpResponse::text(403, "the application's answer to OPTIONS does not allow this origin\n");
  }
  for (bool more = true; more;) {
    CO_TRY(const Bytes piece, co_await exchange.read());
    more = !piece.empty();
    request.body += piece;
    if (request.body.size() > request_body_bytes_max) co_return HttpResponse::text(413, "a body has at most 1 MiB\n");
  }
  co_return co_await call(front, std::move(request));
}

/// Makes the preflight request of CORS, which a browser leaves out for forms.
Task<Result<bool>> Fronts::allows_origin(Front& front, HttpRequest request) {
  const std::string origin = *request.header("Origin");
  request.headers.emplace_back("Access-Control-Request-Method", method_name(request));
  request.method = HttpMethod::options;
  CO_TRY(const HttpResponse response, co_await call(front, std::move(request)));
  const std::string* allowed = response.header("Access-Control-Allow-Origin");
  co_return allowed != nullptr && (*allowed == "*" || *allowed == origin);
}

Task<Result<HttpResponse>> Fronts::call(Front& front, HttpRequest request) {
  const Semaphore::Permit permit = co_await front.passed_bytes.acquire(request.body.size());
  // The process of this name is in lua/application.lua.
  CO_TRY(const Term response,
         co_await servers_.call(front.application + ".http", "http", Term::list({request_term(std::move(request))}),
                                context_.executor.now() + front_request_limit));
  co_return response_from(response);
}

}  // namespace asterism::applications
