// The HTTP ports of applications on this node. Each request becomes a call of its application, wherever that runs.
#pragma once

#include "front/service/service.h"
#include "services/applications/process/servers.h"
#include "services/applications/registry_group.h"

namespace asterism::applications {

/// Used by one core. The arguments must outlive it.
class Fronts {
 public:
  /// An instance announces its port to all nodes this often. After `kept_for` without that, they ask the registry.
  static constexpr Duration announce_every = 1s, kept_for = 15s;

  Fronts(const ServiceContext& context, RegistryGroup& registry, Servers& servers, std::string host)
      : context_(context), registry_(registry), servers_(servers), host_(std::move(host)), tasks_(context.executor) {}

  /// The request of method::front: the port as u16, and its application.
  static Bytes announcement(uint16_t port, std::string_view application);
  /// Serves the port for as long as this application may need it. Errors: those of Network::listen.
  Status keep_open(uint16_t port, const std::string& application);

 private:
  struct Front {
    explicit Front(Executor& executor);

    std::string application;
    Timer expiry;
    Semaphore passed_bytes;
    std::optional<HttpServer> server;
  };
  Task<void> close_if_unused(uint16_t port);
  Task<Status> serve(Front& front, HttpExchange& exchange);
  Task<Result<HttpResponse>> answer(Front& front, HttpExchange& exchange);
  Task<Result<bool>> allows_origin(Front& front, HttpRequest request);
  Task<Result<HttpResponse>> call(Front& front, HttpRequest request);

  const ServiceContext& context_;
  RegistryGroup& registry_;
  Servers& servers_;
  const std::string host_;
  std::map<uint16_t, Front> fronts_;
  TaskGroup tasks_;
};

}  // namespace asterism::applications
