#include "node/console_face.h"

#include <boost/json.hpp>

#include "engine/base/hash.h"
#include "engine/ports/loopback.h"
#include "front/access/scram.h"
#include "front/http/json_members.h"
#include "front/service/json_router.h"
#include "front/service/request_parts.h"
#include "node/console_files.h"

namespace asterism {
namespace {

constexpr std::string_view actions_prefix = "/local/nodes/";

HttpResponse answer_with(const ConsoleFile& file, const HttpRequest& request) {
  const std::string tag = fmt::format("\"{:016x}\"", xxh3(file.gzip));
  HttpHeaders headers{{"ETag", tag}, {"Cache-Control", "no-cache"}};
  if (const std::string* known = request.header("If-None-Match"); known && *known == tag)
    return {304, std::move(headers), {}};
  headers.emplace_back("Content-Type", file.content_type);
  headers.emplace_back("Content-Encoding", "gzip");
  headers.emplace_back("Content-Security-Policy",
                       "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "
                       "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'");
  headers.emplace_back("X-Content-Type-Options", "nosniff");
  headers.emplace_back("Referrer-Policy", "no-referrer");
  return {200, std::move(headers), Bytes(file.gzip)};
}

}  // namespace

ConsoleFace::ConsoleFace(Node& node, Executor& executor, NodeEnvironment* environment)
    : node_(node), environment_(environment), guard_(node.http_guard()), feed_(node, executor, environment) {}

void ConsoleFace::add_routes(HttpRouter& router) {
  for (const ConsoleFile& file : console_files())
    router.add(HttpMethod::get, std::string(file.path), [this, &file](HttpRequest request) -> Task<HttpResponse> {
      // The page asks for the login, which the browser then sends with the rest.
      if (file.path == "/")
        if (auto refused = co_await guard_.refusal(request, false)) co_return std::move(*refused);
      co_return answer_with(file, request);
    });
  router.add_websocket(
      "/live", [this](WebSocketConnection& socket, const HttpRequest&) { return feed_.serve(socket); },
      [this](const HttpRequest& request) { return guard_.refusal(request, false); });
  if (environment_ == nullptr) return;
  router.add(HttpMethod::post, "/local/fault",
             [this](HttpRequest request) -> Task<HttpResponse> { co_return set_fault(request); });
  if (!environment_->is_supervised()) return;
  router.add(HttpMethod::post, std::string(actions_prefix),
             [this](HttpRequest request) { return act_on_node(std::move(request)); });
  router.add(HttpMethod::post, "/local/isolated",
             [this](HttpRequest request) -> Task<HttpResponse> { co_return set_isolated(request); });
}

Task<HttpResponse> ConsoleFace::act_on_node(HttpRequest request) {
  if (auto refused = refusal_of_post(request)) co_return std::move(*refused);
  const std::string_view rest = std::string_view(request.path).substr(actions_prefix.size());
  const size_t slash = std::min(rest.find('/'), rest.size());
  const boost::json::object question{{"node", rest.substr(0, slash)},
                                     {"action", rest.substr(std::min(slash + 1, rest.size()))}};
  // Before the act, which may end this node.
  node_.audit().change("", request.from, fmt::format("CONSOLE {}", rest), {});
  auto answer = co_await environment_->ask_supervisor(boost::json::serialize(question));
  if (!answer) co_return json_error(503, answer.error().message);
  const auto said = parse_json_object(*answer);
  const bool done = said && !said->contains("error");
  co_return HttpResponse::json(done ? 200 : 409, std::move(*answer));
}

HttpResponse ConsoleFace::set_isolated(const HttpRequest& request) {
  if (auto refused = refusal_of_post(request)) return std::move(*refused);
  boost::json::error_code bad;
  const boost::json::value value = boost::json::parse(request.body, bad);
  const boost::json::value* isolated = !bad && value.is_object() ? value.get_object().if_contains("isolated") : nullptr;
  if (!isolated || !isolated->is_bool()) return json_error(400, "isolated must be true or false");
  node_.isolate(isolated->get_bool());
  return HttpResponse::json(200, "{}");
}

HttpResponse ConsoleFace::set_fault(const HttpRequest& request) {
  const auto [name, proof] = folder_secret_header(environment_->folder_secret());
  const std::string* given = request.header(name);
  if (given == nullptr || !equal_in_constant_time(*given, proof))
    return HttpResponse::text(403, "faults need the secret of the node's folder\n");
  if (!is_loopback(node_.config().address))
    return HttpResponse::text(409, "faults are only for a cluster on loopback\n");
  const auto value = parse_json_object(request.body);
  if (!value) return HttpResponse::text(400, "the body is no JSON object\n");
  const int64_t delay_ms = integer_member(*value, "delay_ms");
  const int64_t seconds = integer_member(*value, "seconds");
  if (delay_ms < 0 || delay_ms > LinkFault::delay_max / 1ms || seconds < 1 || seconds > LinkFault::lasting_max / 1s)
    return HttpResponse::text(400, fmt::format("delay_ms must be 0 to {}, and seconds 1 to {}\n",
                                               LinkFault::delay_max / 1ms, LinkFault::lasting_max / 1s));
  LinkFault fault{.cut = flag_member(*value, "cut"), .delay = delay_ms * 1ms};
  if (flag_member(*value, "between_datacenters"))
    for (const NodeInfo* other : node_.cluster().all_nodes())
      if (other->place.datacenter == node_.config().place.datacenter) fault.spared.insert(other->id);
  node_.audit().change("", request.from,
                       fmt::format("FAULT cut={} delay_ms={} seconds={}", fault.cut, delay_ms, seconds), {});
  node_.set_fault(fault, seconds * 1s);
  return HttpResponse::json(200, "{}");
}

}  // namespace asterism
