// GET /livez and GET /readyz, which an orchestrator asks without a login.
#pragma once

#include "front/http/http.h"

namespace asterism {

/// `why_unready` returns an empty string if the node is ready, and else the reason, as Node::why_unready() does.
inline void add_probe_routes(HttpRouter& router, std::function<Task<std::string>()> why_unready) {
  router.add(HttpMethod::get, "/livez",
             [](HttpRequest) -> Task<HttpResponse> { co_return HttpResponse::text(200, "alive\n"); });
  router.add(HttpMethod::get, "/readyz", [why_unready = std::move(why_unready)](HttpRequest) -> Task<HttpResponse> {
    const std::string why = co_await why_unready();
    co_return why.empty() ? HttpResponse::text(200, "ready\n") : HttpResponse::text(503, why + "\n");
  });
}

}  // namespace asterism
