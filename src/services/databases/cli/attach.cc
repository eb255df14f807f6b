#include "services/databases/cli/attach.h"

#include <fmt/ranges.h>

#include <boost/json.hpp>

#include "front/command/ask_nodes.h"
#include "front/command/run_task.h"
#include "services/databases/sql_files.h"

namespace asterism::databases {

Status describe_attachment(RealCore& core, const std::string& data, boost::json::object& body) {
  constexpr uint64_t relations_max = 100'000;
  constexpr const char* sql_port = "sql";
  TRY(const OpenedService service, open_service(core, data, sql_port, "have no port for SQL views"));
  std::vector<std::string> hosts;
  std::vector<uint16_t> ports;
  for (const NodeConfig& node : service.nodes) {
    hosts.push_back(node.service_address(sql_port).host);
    ports.push_back(node.service_address(sql_port).port);
  }
  body["hosts"] = fmt::format("{}", fmt::join(hosts, ","));
  body["ports"] = fmt::format("{}", fmt::join(ports, ","));

  TRY(RouteClient client, RouteClient::open(core, data, {.absent = "this cluster has no SQL views"}));
  const RouteCall call{.path = "/streams/query",
                       .body = {{"sql", sql::attached_relations}, {"rows", relations_max}},
                       .repeatable = true};
  TRY(const boost::json::object answer, *run_task(core, client.call(call)));
  const boost::json::array& results = array_member(answer, "results");
  if (results.size() != 1 || results[0].at("truncated") == true)
    return fail(ErrorCode::unavailable, "the relations cannot be listed: {}", text_member(answer, "error.message"));
  boost::json::array schemas, names, columns;
  for (const boost::json::value& row : results[0].at("rows").as_array()) {
    schemas.push_back(row.at(0));
    names.push_back(row.at(1));
    columns.push_back(row.at(2));
  }
  body["schemas"] = std::move(schemas);
  body["names"] = std::move(names);
  body["columns"] = std::move(columns);
  return {};
}

}  // namespace asterism::databases
