// Serves SQL through PostgreSQL's protocol.
#pragma once

#include "front/clients/connections.h"
#include "front/service/service.h"
#include "services/streams/postgres/shared.h"

namespace asterism::streams {

/// Both arguments must outlive it. Used by one core.
class PostgresServer {
 public:
  static constexpr size_t connections_max = 2000;

  PostgresServer(const ServiceContext& context, Database& database);

  /// Errors: those of Network::listen.
  Status listen(const Address& address);
  /// Closes all connections, and ends their statements.
  void stop() { connections_.stop(); }
  void report(MetricsPage& page) const;
  /// For session::run_text(), whose queries then share the bounds of this server's.
  session::Context& sessions() { return shared_.sessions; }

 private:
  postgres::Shared shared_;
  Connections connections_;
};

}  // namespace asterism::streams
