#include "front/service/json_router.h"

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "engine/base/utf8.h"
#include "front/http/json_members.h"

namespace asterism {

namespace json = boost::json;

static bool has_json_type(const json::value& value, JsonMember::Type type) {
  using enum JsonMember::Type;
  if (type == text) return value.is_string();
  if (type == number) return value.is_int64() && value.get_int64() >= 0;
  if (type == flag) return value.is_bool();
  if (type == texts) return value.is_array() && std::ranges::all_of(value.get_array(), &json::value::is_string);
  return true;
}

std::string JsonCall::text(std::string_view name) const { return exact_text_member(body, name); }

std::vector<std::string> JsonCall::texts(std::string_view name) const {
  std::vector<std::string> all;
  if (const json::value* value = body.if_contains(name); value && has_json_type(*value, JsonMember::Type::texts))
    for (const json::value& each : value->get_array()) all.emplace_back(each.get_string());
  return all;
}

uint64_t JsonCall::number(std::string_view name, uint64_t otherwise) const {
  const json::value* value = body.if_contains(name);
  if (value == nullptr || !value->is_int64()) return otherwise;
  return static_cast<uint64_t>(std::max<int64_t>(0, value->get_int64()));
}

bool JsonCall::flag(std::string_view name) const { return body.contains(name) && body.at(name) == true; }

int usual_status_of(const Error& error) {
  using enum ErrorCode;
  if (error.code == unauthorized) return 403;
  if (error.code == not_found) return 404;
  if (error.code == already_exists) return 409;
  constexpr ErrorCode transient[] = {unavailable, timeout, overloaded, closed, not_leader, wrong_epoch, no_space, io};
  return std::ranges::count(transient, error.code) > 0 ? 503 : 400;
}

bool is_from_own_page(const HttpRequest& request, std::string_view type) {
  const std::string* sent = request.header("Content-Type");
  return is_same_origin(request) && sent != nullptr && sent->starts_with(type);
}

HttpResponse json_error(int status, std::string_view message) {
  return HttpResponse::json(status, json::serialize(json::object{{"error", message}}));
}

HttpResponse JsonRouter::refusal(const Error& error) const {
  const json::object body{{"error", to_utf8(error.message)}, {"code", to_string(error.code)}};
  return HttpResponse::json(dialect_.status_of(error), json::serialize(body));
}

Result<json::object> JsonRouter::read_body(const JsonRoute& route, BytesView text) const {
  std::optional<json::object> body = parse_json_object(text);
  if (!body) return fail(ErrorCode::invalid_argument, "the body is no JSON object");
  for (const auto& [name, value] : *body) {
    const auto known = std::ranges::find(route.members, std::string_view(name), &JsonMember::name);
    if (dialect_.checks_members && (known == route.members.end() || !has_json_type(value, known->type)))
      return fail(ErrorCode::invalid_argument, "the parameter {} is unknown, or has the wrong type",
                  percent_encode(name));
  }
  return std::move(*body);
}

template <class Answer>
Task<HttpResponse> JsonRouter::respond(Task<Result<Answer>> handling) const {
  Result<Answer> answer = co_await std::move(handling);
  if (!answer) co_return refusal(answer.error());
  if constexpr (std::is_same_v<Answer, json::object>)
    co_return HttpResponse::json(200, json::serialize(*answer));
  else if constexpr (std::is_same_v<Answer, Bytes>)
    co_return HttpResponse::json(200, std::move(*answer));
  else
    co_return std::move(*answer);
}

Task<HttpResponse> JsonRouter::serve(const JsonRoute& route, const Handler& handler, HttpRequest request) const {
  const bool has_body = route.method != HttpMethod::get;
  if (has_body && !(dialect_.checks_origin_only ? is_same_origin(request) : is_from_own_page(request)))
    co_return json_error(403, "only pages of this node may do this, with application/json");
  auto sender = co_await (route.proven ? guard_->proven_sender(request) : guard_->sender(request));
  if (!sender) co_return std::move(sender).error();
  if (route.superuser)
    if (auto refused = co_await guard_->refusal(request, true)) co_return std::move(*refused);
  auto body = has_body ? read_body(route, request.body) : json::object();
  if (!body) co_return refusal(body.error());
  JsonCall call{.request = std::move(request), .sender = std::move(*sender), .body = std::move(*body)};
  co_return co_await std::visit([&](const auto& handle) { return respond(handle(call)); }, handler);
}

ServiceRoute JsonRouter::route(JsonRoute route, Handler handler) const {
  auto serving = [router = *this, route, handler = std::move(handler)](HttpRequest request) {
    return router.serve(route, handler, std::move(request));
  };
  return {.method = route.method,
          .path = route.path,
          .handler = std::move(serving),
          .superuser = route.superuser,
          .act = route.act};
}

std::optional<HttpResponse> refusal_of_post(const HttpRequest& request) {
  if (!is_same_origin(request)) return json_error(403, "only pages of this node may do this");
  const std::string* type = request.header("Content-Type");
  if (!type || (*type != "application/json" && !type->starts_with("application/json;")))
    return json_error(415, "the body must be application/json");
  return std::nullopt;
}

}  // namespace asterism
