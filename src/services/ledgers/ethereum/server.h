// JSON-RPC over HTTP and WebSockets on one port, with subscriptions on the latter.
#pragma once

#include "front/access/request_limits.h"
#include "front/service/service.h"
#include "services/ledgers/ethereum/served_chain.h"

namespace asterism::ledgers {

/// Used by one core.
class EthereumServer {
 public:
  static constexpr size_t connections_max = 1024, websockets_max = 256;
  static constexpr size_t request_bytes_max = 2 << 20;

  /// Both must outlive it.
  EthereumServer(ServiceContext& context, ServedChain& chain) : context_(context), chain_(chain) {}

  /// Errors: those of Network::listen.
  Status listen(const asterism::Address& address);
  void stop() { http_.reset(); }
  void report(MetricsPage& page) const;

 private:
  Task<std::expected<Caller, HttpResponse>> admit(const HttpRequest& request, RequestLimits* limits);

  ServiceContext& context_;
  ServedChain& chain_;
  RequestLimits limits_{context_.access};
  std::unique_ptr<HttpServer> http_;
};

}  // namespace asterism::ledgers
