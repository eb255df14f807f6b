#include "front/service/operator_routes.h"

#include "front/access/scram.h"
#include "front/service/request_parts.h"

namespace asterism {

void OperatorRoutes::add(HttpRouter& router, const char* path, Handler handler, std::optional<Duration> limit) {
  const auto serve = [this, handler = std::move(handler)](HttpRequest request) -> Task<HttpResponse> {
    if (!co_await is_allowed(request)) {
      const Error refused = missing_proof(guard_);
      audit(request, "BACKUP " + request.path, fail(refused));
      co_return refusal(refused);
    }
    auto answer = co_await handler(std::move(request));
    co_return answer ? std::move(*answer) : refusal(answer.error());
  };
  router.add(HttpMethod::post, path, serve, limit);
}

Task<bool> OperatorRoutes::is_allowed(const HttpRequest& request) const {
  if (!is_same_origin(request)) co_return false;
  const std::string* secret = request.header(secret_header);
  if (secret != nullptr && equal_in_constant_time(*secret, secret_)) co_return true;
  co_return co_await has_superuser_login(guard_, request);
}

void OperatorRoutes::audit(const HttpRequest& request, const std::string& what, const Status& outcome) const {
  audit_.change(login_name(request), request.from, what, outcome);
}

}  // namespace asterism
