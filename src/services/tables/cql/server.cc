#include "services/tables/cql/server.h"

#include "services/tables/cql/connection.h"
#include "services/tables/cql/event_source.h"

namespace asterism::cql {

const char* to_string(StatementKind kind) {
  switch (kind) {
    case StatementKind::read:
      return "read";
    case StatementKind::write:
      return "write";
    case StatementKind::batch:
      return "batch";
    case StatementKind::schema:
      return "schema";
    case StatementKind::other:
      break;
  }
  return "other";
}

CqlServer::CqlServer(CqlServerOptions options, Executor& executor, Network& network, StatementExecutor& statements,
                     PreparedCache& prepared, const ClusterState& cluster, const tables::Schema& schema,
                     Liveness& liveness, MetadataState& metadata, CqlAccess access, RoleStatements& roles,
                     tables::TraceStore& traces, Log log)
    : options_(std::move(options)),
      executor_(executor),
      network_(network),
      statements_(statements),
      prepared_(prepared),
      cluster_(cluster),
      schema_(schema),
      access_(access),
      roles_(roles),
      traces_(traces),
      log_(std::move(log)),
      admission_(options_.admission, executor),
      tasks_(executor),
      accepting_(executor) {
  if (access_.required) statements_.require_principals();
  events_ = std::make_shared<EventSource>(options_.self, options_.up_event_delay, executor, cluster, schema, liveness,
                                          [this](const wire::Event& event) { send_event(event); });
  // Listeners cannot be taken back: they may outlive the server and then do nothing.
  liveness.on_change([events = std::weak_ptr(events_)](NodeId node, bool up) {
    if (auto source = events.lock()) source->liveness_changed(node, up);
  });
  metadata.on_change([events = std::weak_ptr(events_)] {
    if (auto source = events.lock()) source->metadata_changed();
  });
}

CqlServer::~CqlServer() {
  accepting_.cancel();
  tasks_.cancel();
}

Status CqlServer::listen(const Address& address) {
  TRY(auto listener, network_.listen(address));
  log_.info("CQL clients are served at {}", listener->local_address().to_string());
  listeners_.push_back(std::move(listener));
  accepting_.spawn(accept_loop(*listeners_.back()));
  return {};
}

void CqlServer::refuse_connections() {
  accepting_.cancel();
  listeners_.clear();
}

void CqlServer::announce(NodeId node, bool serves) { events_->announced(node, serves); }

void CqlServer::stop() {
  refuse_connections();
  tasks_.cancel();
  connections_.clear();
  counters_.connections_open = counters_.request_bytes_open = 0;
  admission_.forget();
}

Address CqlServer::local_address() const {
  return listeners_.empty() ? Address{} : listeners_.front()->local_address();
}

std::vector<ClientInfo> CqlServer::clients() const {
  std::vector<ClientInfo> all;
  all.reserve(connections_.size());
  for (const auto& [id, connection] : connections_) all.push_back(connection->info());
  return all;
}

Traffic CqlServer::traffic() const {
  Traffic all;
  all.received_bytes = counters_.bytes_received;
  all.sent_bytes = counters_.bytes_sent;
  for (const StatementCounters& statements : counters_.statements) {
    all.errors += statements.failed;
    all.time += statements.time;
  }
  all.requests = all.time.count() + admission_.refused();
  all.errors += admission_.refused();
  return all;
}

void CqlServer::report(MetricsPage& page) const {
  page.gauge("asterism_cql_connections", "Open CQL connections.", static_cast<double>(counters_.connections_open));
  page.gauge("asterism_cql_requests_open", "CQL requests under way.", static_cast<double>(admission_.open()));
  page.gauge("asterism_cql_requests_limit", "CQL requests that may be under way at the core's present pace.",
             static_cast<double>(admission_.limit()));
  page.counter("asterism_cql_requests_refused_total", "CQL requests refused because too many were under way.",
               admission_.refused());
  page.gauge("asterism_cql_request_bytes_open", "Bytes of CQL requests under way.",
             static_cast<double>(counters_.request_bytes_open));
  page.counter("asterism_cql_connections_refused_total", "CQL connections beyond the bound of the node.",
               counters_.connections_refused);
  page.counter("asterism_cql_connections_accepted_total", "CQL connections accepted.", counters_.connections_accepted);
  page.counter("asterism_cql_received_bytes_total", "Bytes received from CQL clients.", counters_.bytes_received);
  page.counter("asterism_cql_sent_bytes_total", "Bytes sent to CQL clients.", counters_.bytes_sent);
  for (const auto& [opcode, count] : counters_.requests)
    page.counter("asterism_cql_requests_total", "CQL requests by opcode.", count,
                 {{"opcode", wire::to_string(opcode)}});
  for (const auto& [code, count] : counters_.errors)
    page.counter("asterism_cql_errors_total", "CQL error answers by code.", count,
                 {{"code", fmt::format("{:#06x}", static_cast<uint32_t>(code))}});
  for (size_t i = 0; i < statement_kinds; ++i) {
    const StatementCounters& statements = counters_.statements[i];
    const char* kind = to_string(static_cast<StatementKind>(i));
    const char* help = "CQL statements by kind and result.";
    page.counter("asterism_cql_statements_total", help, statements.time.count() - statements.failed,
                 {{"kind", kind}, {"result", "ok"}});
    page.counter("asterism_cql_statements_total", help, statements.failed, {{"kind", kind}, {"result", "error"}});
    page.histogram("asterism_cql_statement_seconds", "From the whole CQL request to the whole answer, by kind.",
                   statements.time, {{"kind", kind}});
  }
}

Task<void> CqlServer::accept_loop(Listener& listener) {
  constexpr Duration pause = 100ms;
  while (true) {
    auto stream = co_await accept(listener);
    if (!stream && stream.error().code == ErrorCode::closed) co_return;
    if (!stream) {
      log_.warning("cannot accept a connection: {}", stream.error().to_string());
      co_await sleep_for(pause);
      continue;
    }
    if (counters_.connections_open >= options_.connections_max) {
      ++counters_.connections_refused;
      continue;
    }
    ++counters_.connections_accepted;
    tasks_.spawn(serve(std::move(*stream)));
    ++counters_.connections_open;
  }
}

Task<void> CqlServer::serve(std::unique_ptr<Stream> stream) {
  Connection connection(*this, std::move(stream));
  const uint64_t id = next_connection_++;
  connections_[id] = &connection;
  co_await connection.run();
  connections_.erase(id);
  --counters_.connections_open;
  co_await connection.finish();
}

void CqlServer::send_event(const wire::Event& event) {
  for (const auto& [id, connection] : connections_) connection->send_event(event);
}

}  // namespace asterism::cql
