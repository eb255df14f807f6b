// Routes of a service that take and answer JSON: who may call them, their bodies, and their errors.
#pragma once

#include <boost/json/object.hpp>
#include <variant>

#include "front/service/service.h"

namespace asterism {

/// A member that the body of a request may have. A `number` is whole and not negative; `texts` is an array of strings.
struct JsonMember {
  enum class Type : uint8_t { any, text, number, flag, texts };
  std::string_view name;
  Type type = Type::any;
};

struct JsonRoute {
  std::string path;
  std::vector<JsonMember> members{};
  /// Of a GET, neither the origin nor the body is looked at: it must change nothing.
  HttpMethod method = HttpMethod::post;
  bool proven = false;     // see HttpGuard::proven_sender
  bool superuser = false;  // see ServiceRoute
  RouteAct act{};
};

/// A request that has passed the router's checks.
struct JsonCall {
  HttpRequest request;
  std::optional<Principal> sender;  // none: it may do everything
  boost::json::object body{};

  // A member that is missing or of another type is empty, `otherwise` or false. A negative number is 0.
  std::string text(std::string_view name) const;
  std::vector<std::string> texts(std::string_view name) const;
  uint64_t number(std::string_view name, uint64_t otherwise = 0) const;
  bool flag(std::string_view name) const;
};

/// 503 if a retry may succeed; 403, 404 and 409 for unauthorized, not_found and already_exists; else 400.
int usual_status_of(const Error& error);

/// Where the routes of a service depart from the defaults.
struct JsonDialect {
  int (*status_of)(const Error&) = usual_status_of;
  /// Any Content-Type is accepted.
  bool checks_origin_only = false;
  /// A member that the route does not name, or that has another type, is refused.
  bool checks_members = true;
};

/// Checks a request's origin, sender and body, in this order, and then calls the handler.
class JsonRouter {
 public:
  /// The call lives until the task ends; the handler may move from it.
  template <class Answer>
  using HandlerOf = std::function<Task<Result<Answer>>(JsonCall&)>;
  /// It answers with an object, with JSON that is serialized already, or with any response.
  using Handler = std::variant<HandlerOf<boost::json::object>, HandlerOf<Bytes>, HandlerOf<HttpResponse>>;

  /// The guard must outlive the routes; the router need not.
  explicit JsonRouter(HttpGuard& guard, JsonDialect dialect = {}) : guard_(&guard), dialect_(dialect) {}

  ServiceRoute route(JsonRoute route, Handler handler) const;
  /// {"error": its message, "code": its name}
  HttpResponse refusal(const Error& error) const;

 private:
  Task<HttpResponse> serve(const JsonRoute& route, const Handler& handler, HttpRequest request) const;
  Result<boost::json::object> read_body(const JsonRoute& route, BytesView text) const;
  template <class Answer>
  Task<HttpResponse> respond(Task<Result<Answer>> handling) const;

  HttpGuard* guard_;
  JsonDialect dialect_;
};

/// is_same_origin(), and the Content-Type begins with `type`, which must be one that no form of a page can send.
bool is_from_own_page(const HttpRequest& request, std::string_view type = "application/json");
/// {"error": message}
HttpResponse json_error(int status, std::string_view message);

/// What to refuse a POST of the console with, if anything: it must come from a page of this node, or from no browser,
/// and be application/json, which no form of another page can send.
std::optional<HttpResponse> refusal_of_post(const HttpRequest& request);

}  // namespace asterism
