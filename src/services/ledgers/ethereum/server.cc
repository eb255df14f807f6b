#include "services/ledgers/ethereum/server.h"

#include "engine/ports/loopback.h"
#include "front/http/url.h"
#include "services/ledgers/ethereum/subscriptions.h"

namespace asterism::ledgers {

Status EthereumServer::listen(const asterism::Address& address) {
  TRY(auto listener, context_.clients.listen(address));
  HttpRouter router;
  router.add(HttpMethod::post, "/", [this](HttpRequest request) -> Task<HttpResponse> {
    auto caller = co_await admit(request, &limits_);
    if (!caller) co_return std::move(caller.error());
    Bytes answer = co_await chain_.answer(std::move(request.body), std::move(*caller));
    co_return answer.empty() ? HttpResponse{.status = 204, .headers = {}, .body = {}}
                             : HttpResponse::json(200, std::move(answer));
  });
  router.add_websocket(
      "/",
      [this](WebSocketConnection& socket, const HttpRequest& request) -> Task<void> {
        // The handshake was counted before the upgrade.
        auto caller = co_await admit(request, nullptr);
        if (!caller) co_return;
        caller->limits = &limits_;
        ClientSocket client(socket, chain_, std::move(*caller), context_.executor);
        co_await client.run();
      },
      [this](const HttpRequest& request) -> Task<std::optional<HttpResponse>> {
        auto caller = co_await admit(request, &limits_);
        if (!caller) co_return std::move(caller.error());
        co_return std::nullopt;
      });
  HttpServerOptions options;
  options.limits.body_bytes_max = request_bytes_max;
  options.connections_max = connections_max;
  options.websockets_max = websockets_max;
  options.websocket.message_bytes_max = request_bytes_max;
  options.any_origin = true;
  options.large_requests = context_.large_requests;
  http_ = std::make_unique<HttpServer>(context_.executor, std::move(listener), std::move(router),
                                       context_.log.child("ethereum"), options);
  return {};
}

/// Developers serve their own pages from the browser's machine.
static bool is_from_foreign_page(const HttpRequest& request) {
  const std::string* origin = request.header("Origin");
  if (origin == nullptr || is_same_origin(request)) return false;
  const Result<Url> page = parse_url(*origin);
  return !page || (page->address.host != "localhost" && !is_loopback(page->address.host));
}

/// With logins, rejects cross-origin requests: a browser lets other pages act for a user that has logged in.
Task<std::expected<Caller, HttpResponse>> EthereumServer::admit(const HttpRequest& request, RequestLimits* limits) {
  if (context_.http_guard.on() && request.header("Origin") != nullptr && !is_same_origin(request))
    co_return std::unexpected(HttpResponse::text(403, "with logins, no page from elsewhere may do this\n"));
  auto caller = co_await identify_caller(context_, ethereum_chain, request, limits);
  if (caller) caller->is_foreign_page = is_from_foreign_page(request);
  co_return caller;
}

void EthereumServer::report(MetricsPage& page) const {
  page.counter("asterism_ethereum_calls_total", "Calls of Ethereum's JSON-RPC.", chain_.calls());
  page.gauge("asterism_ethereum_connections", "Open connections of Ethereum's clients.",
             http_ ? static_cast<double>(http_->connection_count()) : 0);
}

}  // namespace asterism::ledgers
