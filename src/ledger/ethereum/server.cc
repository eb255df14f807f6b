#include "ledger/ethereum/server.h"

#include "ledger/ethereum/subscriptions.h"

namespace asterism::ledger {

Status EthereumServer::listen(const asterism::Address& address) {
  TRY(auto listener, context_.clients.listen(address));
  HttpRouter router;
  router.add(HttpMethod::post, "/", [this](HttpRequest request) -> Task<HttpResponse> {
    if (auto refused = co_await refusal(request)) co_return std::move(*refused);
    Bytes answer = co_await chain_.answer(std::move(request.body));
    co_return answer.empty() ? HttpResponse{.status = 204, .headers = {}, .body = {}}
                             : HttpResponse::json(200, std::move(answer));
  });
  router.add_websocket(
      "/",
      [this](WebSocketConnection& socket) -> Task<void> {
        ClientSocket client(socket, chain_, context_.executor);
        co_await client.run();
      },
      [this](const HttpRequest& request) { return refusal(request); });
  HttpServerOptions options;
  options.limits.body_bytes_max = request_bytes_max;
  options.connections_max = connections_max;
  options.websockets_max = websockets_max;
  options.websocket.message_bytes_max = request_bytes_max;
  options.any_origin = true;
  http_ = std::make_unique<HttpServer>(context_.executor, std::move(listener), std::move(router),
                                       context_.log.child("ethereum"), options);
  return {};
}

/// With logins, rejects cross-origin requests: a browser lets other pages act for a user that has logged in.
Task<std::optional<HttpResponse>> EthereumServer::refusal(const HttpRequest& request) {
  if (context_.http_guard.on() && request.header("Origin") != nullptr && !is_same_origin(request))
    co_return HttpResponse::text(403, "with logins, no page from elsewhere may do this\n");
  co_return co_await context_.http_guard.refusal(request, false);
}

void EthereumServer::report(MetricsPage& page) const {
  page.counter("asterism_ethereum_calls_total", "Calls of Ethereum's JSON-RPC.", chain_.calls());
  page.gauge("asterism_ethereum_connections", "Open connections of Ethereum's clients.",
             http_ ? static_cast<double>(http_->connection_count()) : 0);
}

}  // namespace asterism::ledger
