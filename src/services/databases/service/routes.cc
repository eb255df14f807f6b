#include "services/databases/service/routes.h"

#include <boost/json.hpp>

#include "engine/base/ascii.h"
#include "engine/runtime/timeout.h"
#include "front/service/json_router.h"

namespace asterism::databases {

namespace {

constexpr Duration survey_limit = 4s, route_limit = 25s;

boost::json::object describe_server(const Survey& found, const std::optional<proto::Report>& report) {
  if (!report) return {{"role", "down"}};
  boost::json::object server{{"role", folded(proto::Report::Role_Name(report->role()))},
                             {"sessions", report->sessions()}};
  if (report->role() == proto::Report::STANDBY) server["lag_bytes"] = found.lag_bytes(*report);
  if (!report->trouble().empty()) server["trouble"] = report->trouble();
  return server;
}

Task<Result<boost::json::object>> serve_status(const ServiceContext& context, Overseer& overseer) {
  CO_TRY(const Survey found, co_await overseer.survey(survey_limit));
  boost::json::array instances, servers;
  for (const auto& [node, report] : found.servers) {
    boost::json::object server = describe_server(found, report);
    server["node"] = context.member.cluster.name_of(node);
    servers.push_back(std::move(server));
  }
  const Instance& instance = found.instance;
  if (!servers.empty())
    instances.push_back({{"name", instance_name},
                         {"version", instance.origin().server_version()},
                         {"timeline", latest_timeline(instance)},
                         {"restoring", instance.is_restoring()},
                         {"base_bytes", instance.bases().empty() ? 0 : instance.bases(0).bytes()},
                         {"wal_bytes", instance.wal_end() - instance.wal_start()},
                         {"servers", servers}});
  co_return boost::json::object{{"instances", instances}};
}

Task<Result<Bytes>> serve_list(const ServiceContext& context, Overseer& overseer) {
  CO_TRY(const Survey found, co_await overseer.survey(survey_limit));
  if (found.servers.empty()) co_return R"({"databases":[]})";
  const NodeId primary{found.instance.primary()};
  if (!primary) co_return fail(ErrorCode::unavailable, "PostgreSQL has no primary: see asterism db status");
  CO_TRY(const Bytes listed,
         co_await context.member.rpc.call(primary, method::list, {}, context.executor.now() + route_limit));
  co_return fmt::format(R"({{"databases":{}}})", listed);
}

Task<Result<boost::json::object>> serve_switchover(const ClusterState& cluster, Overseer& overseer, std::string name) {
  NodeId target;
  for (const auto& [id, node] : cluster.nodes())
    if (node.name == name) target = id;
  if (!target && !name.empty()) co_return fail(ErrorCode::not_found, "the cluster has no node {}", name);
  CO_TRY(const NodeId primary, co_await with_timeout(route_limit, overseer.switch_over(target)));
  if (target && primary != target)
    co_return fail(ErrorCode::timeout, "{} was too slow, and {} has become the primary", name,
                   cluster.name_of(primary));
  co_return boost::json::object{{"primary", cluster.name_of(primary)}};
}

}  // namespace

std::vector<ServiceRoute> database_routes(const ServiceContext& context, Overseer& overseer) {
  const JsonRouter router(context.http_guard);
  return {router.route({.path = "/databases/status"}, [&](JsonCall&) { return serve_status(context, overseer); }),
          router.route({.path = "/databases/list", .superuser = true},
                       [&](JsonCall&) { return serve_list(context, overseer); }),
          router.route(
              {.path = "/databases/switchover",
               .members = {{"node", JsonMember::Type::text}},
               .superuser = true,
               .act = {.words = "SWITCH PRIMARY", .results = {"primary"}}},
              [&](JsonCall& call) { return serve_switchover(context.member.cluster, overseer, call.text("node")); })};
}

}  // namespace asterism::databases
