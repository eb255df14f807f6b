#include "services/ledgers/ledger_service_routes.h"

#include <boost/json.hpp>

#include "front/service/json_router.h"

namespace asterism::ledgers {

namespace json = boost::json;

namespace {

constexpr size_t calls_max = 100;  // of a batch

bool is_call_of(const RpcMethodNames& methods, const json::value& call) {
  const json::object* object = call.if_object();
  const json::value* method = object != nullptr ? object->if_contains("method") : nullptr;
  return method != nullptr && method->is_string() && methods.contains(std::string_view(method->get_string()));
}

std::optional<HttpResponse> refusal(const HttpRequest& request, const RpcMethodNames& methods) {
  if (!is_from_own_page(request)) return json_error(403, "only pages of this node may do this, with JSON");
  json::error_code bad;
  const json::value body = json::parse(request.body, bad);
  if (bad) return json_error(400, "the body is no JSON");
  const json::array* batch = body.if_array();
  if (batch == nullptr ? is_call_of(methods, body)
                       : batch->size() <= calls_max && std::ranges::all_of(*batch, [&](const json::value& call) {
                           return is_call_of(methods, call);
                         }))
    return std::nullopt;
  return json_error(400, fmt::format("this path takes up to {} calls of {}", calls_max, fmt::join(methods, ", ")));
}

}  // namespace

std::vector<ServiceRoute> rpc_routes(const ServiceContext& context, std::string_view chain, RpcMethodNames questions,
                                     RpcMethodNames changes, RpcHandler answer) {
  const auto route = [&](const std::string& at, RpcMethodNames methods) {
    const auto handler = [&context, chain, methods, answer](HttpRequest request) -> Task<HttpResponse> {
      if (auto refused = refusal(request, methods)) co_return std::move(*refused);
      auto caller = co_await identify_caller(context, chain, request);
      if (!caller) co_return std::move(caller.error());
      co_return co_await answer(std::move(request), std::move(*caller));
    };
    return ServiceRoute{.method = HttpMethod::post, .path = at, .handler = handler, .counts_itself = true};
  };
  const std::string path = fmt::format("/ledgers/{}", chain);
  return {route(path, std::move(questions)), route(path + "/change", std::move(changes))};
}

}  // namespace asterism::ledgers
