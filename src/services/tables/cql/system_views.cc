#include "services/tables/cql/system_views.h"

#include "services/tables/cql/system_rows.h"
#include "services/tables/cql/system_tables.h"

namespace asterism::cql {

namespace {

constexpr const char* views_keyspace = "system_views";

std::vector<VirtualRow> client_rows(const CqlServer& server, const tables::Table& table) {
  std::vector<VirtualRow> rows;
  std::set<std::pair<Bytes, uint16_t>> keys;
  for (const ClientInfo& client : server.clients()) {
    const Bytes address = inet_bytes(client.address.host);
    if (address.empty() || !keys.emplace(address, client.address.port).second) continue;
    RowMaker row(table);
    row.raw("address", address)
        .i32("port", client.address.port)
        .text("hostname", client.address.host)
        .text("connection_stage", client.stage)
        .i64("request_count", static_cast<int64_t>(client.requests));
    if (client.version) row.i32("protocol_version", static_cast<int32_t>(*client.version));
    for (const auto& [column, text] : {std::pair{"driver_name", &client.driver_name},
                                       {"driver_version", &client.driver_version},
                                       {"keyspace_name", &client.keyspace},
                                       {"username", &client.user}})
      if (!text->empty()) row.text(column, *text);
    rows.push_back(row.take());
  }
  return rows;
}

/// One event loop serves all requests; admission takes the place of Cassandra's pool for them.
std::vector<VirtualRow> pool_rows(const CqlServer& server, const tables::Table& table) {
  uint64_t completed = 0;
  for (const StatementCounters& kind : server.counters().statements) completed += kind.time.count();
  const Admission& admission = server.admission();
  return {RowMaker(table)
              .text("name", "Native-Transport-Requests")
              .i32("active_tasks", static_cast<int32_t>(admission.open()))
              .i32("active_tasks_limit", static_cast<int32_t>(admission.limit()))
              .i64("blocked_tasks_all_time", static_cast<int64_t>(admission.refused()))
              .i64("completed_tasks", static_cast<int64_t>(completed))
              .take()};
}

std::map<std::string, std::string> server_settings(const CqlServerOptions& options) {
  const auto ms = [](Duration time) { return fmt::format("{}ms", time / 1ms); };
  return {{"cluster_name", options.cluster_name},
          {"native_transport_max_concurrent_connections", std::to_string(options.connections_max)},
          {"native_transport_max_frame_size", fmt::format("{}MiB", options.body_size_max >> 20)},
          {"partitioner", std::string(partitioner)},
          {"read_request_timeout", ms(options.read_timeout)},
          {"write_request_timeout", ms(options.write_timeout)}};
}

}  // namespace

void add_system_views(VirtualTables& tables, const CqlServer& server, const tables::Schema& schema,
                      std::map<std::string, std::string> node_settings) {
  if (schema.keyspace(views_keyspace) != nullptr) return;
  tables.add(function_table(
      views_keyspace, "clients",
      {"p address inet", "c port int", "connection_stage text", "driver_name text", "driver_version text",
       "hostname text", "keyspace_name text", "protocol_version int", "request_count bigint", "username text"},
      [&server](const tables::Table& table) { return client_rows(server, table); }));
  tables.add(function_table(views_keyspace, "thread_pools",
                            {"p name text", "active_tasks int", "active_tasks_limit int", "blocked_tasks bigint",
                             "blocked_tasks_all_time bigint", "completed_tasks bigint", "pending_tasks int"},
                            [&server](const tables::Table& table) { return pool_rows(server, table); }));
  node_settings.merge(server_settings(server.options()));
  tables.add(function_table(views_keyspace, "settings", {"p name text", "value text"},
                            [settings = std::move(node_settings)](const tables::Table& table) {
                              std::vector<VirtualRow> rows;
                              rows.reserve(settings.size());
                              for (const auto& [name, value] : settings)
                                rows.push_back(RowMaker(table).text("name", name).text("value", value).take());
                              return rows;
                            }));
}

}  // namespace asterism::cql
