#include "services/streams/postgres/server.h"

#include "services/streams/postgres/connection.h"

namespace asterism::streams {

PostgresServer::PostgresServer(const ServiceContext& context, Database& database)
    : shared_{.context = context,
              .sessions = {.database = database,
                           .executor = context.executor,
                           .compute = context.compute,
                           .random = context.random}},
      // A client asks for TLS in plain text.
      connections_(context.executor, context.plain_clients, connections_max) {}

Status PostgresServer::listen(const Address& address) {
  return connections_.listen(address, [this](std::unique_ptr<Stream> stream) {
    return postgres::serve_connection(shared_, std::move(stream));
  });
}

void PostgresServer::report(MetricsPage& page) const {
  const session::Context& sessions = shared_.sessions;
  connections_.report(page, "sql", "SQL");
  page.gauge("asterism_sql_held_bytes", "Memory of the sessions' messages, statements and uncommitted changes.",
             static_cast<double>(sessions.memory.used()));
  page.gauge("asterism_sql_large_queries", "Open queries that join, group or sort many rows.",
             static_cast<double>(session::large_queries_max - sessions.large_queries->available()));
}

}  // namespace asterism::streams
