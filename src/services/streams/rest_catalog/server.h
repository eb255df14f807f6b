// The HTTP server of Iceberg's REST catalog: it checks logins, and converts errors to the catalog's format.
#pragma once

#include "front/access/request_limits.h"
#include "services/streams/database/cluster_database.h"

namespace asterism::streams::iceberg {

/// Used by one core.
class RestCatalog {
 public:
  /// The arguments must outlive it.
  RestCatalog(const ServiceContext& context, ClusterDatabase& database) : context_(context), database_(database) {}

  /// Errors: those of Network::listen.
  Status listen(const Address& address);
  void stop() { http_.reset(); }

 private:
  Task<HttpResponse> serve(HttpRequest request);

  const ServiceContext& context_;
  ClusterDatabase& database_;
  RequestLimits limits_{context_.access};
  Semaphore computations_{1};  // SQL's statements and steps need the other threads
  std::unique_ptr<HttpServer> http_;
};

}  // namespace asterism::streams::iceberg
