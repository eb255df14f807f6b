#include "node/rescue_request.h"

#include <boost/json.hpp>

#include "engine/cluster/rescue.h"
#include "front/http/json_members.h"
#include "front/service/request_parts.h"
#include "front/service/services.h"

namespace asterism {
namespace {

/// With the roll call before them, they end within the HTTP server's limit for a handler.
constexpr Duration stranded_limit = 5s, rescue_limit = 30s;

/// Whether the plan is the one that the metadata keeps, which says already what was stranded.
bool has_begun(const ClusterState& cluster, const RescuePlan& plan) {
  return std::ranges::all_of(plan.gone, [&](NodeId node) {
    return cluster.node(node) == nullptr || (cluster.change() && cluster.change()->is_dead(node));
  });
}

boost::json::array names_as_json(const std::vector<std::string>& names) {
  boost::json::array array;
  for (const std::string& name : names) array.emplace_back(name);
  return array;
}

boost::json::object describe_missing(const RescuePlan& plan, std::string_view service, std::string_view more) {
  boost::json::array texts;
  for (const MissingData& missing : plan.missing)
    if (missing.service == service) texts.emplace_back(missing.what);
  if (!more.empty()) texts.emplace_back(std::string(more));
  return {{"service", std::string(service)}, {"may_be_missing", std::move(texts)}};
}

boost::json::object describe_rescue(Node& node, const RescuePlan& plan) {
  boost::json::array services;
  services.push_back(describe_missing(plan, "cluster", ""));
  for (const ServiceDescriptor& service : all_services())
    services.push_back(describe_missing(plan, service.name, service.lost_with_machines));
  boost::json::object answer;
  answer["stay"] = names_as_json(plan.stay_names);
  answer["gone"] = names_as_json(plan.gone_names);
  answer["ended"] = node.rescue().has_ended(plan);
  answer["services"] = std::move(services);
  return answer;
}

Task<HttpResponse> serve_rescue(Node& node, Executor& executor, HttpRequest request) {
  if (!is_same_origin(request)) co_return HttpResponse::text(403, "only pages of this server may do this\n");
  const auto body = parse_json_object(request.body);
  if (!body) co_return HttpResponse::text(400, "the body must be a JSON object\n");
  const Health health = node.health();
  const NameOfScope name_of = [&health](const std::string& scope) { return health.name_of(scope); };
  Result<RescuePlan> plan = co_await node.rescue().plan(name_of);
  if (!plan) co_return refusal(plan.error());
  if (!has_begun(node.cluster(), *plan))
    for (const auto& [service, stranded] : co_await node.find_stranded(plan->gone, executor.now() + stranded_limit))
      if (!stranded.things.empty())
        plan->missing.push_back({service, stranded.things + ": the machines that are left cannot read them"});
  if (const boost::json::value* confirmed = body->if_contains("gone")) {
    const std::string gone = fmt::to_string(fmt::join(plan->gone_names, ", "));
    if (*confirmed != boost::json::value(names_as_json(plan->gone_names)))
      co_return HttpResponse::text(409, fmt::format("the machines that are gone are now {}: run this again\n", gone));
    const Status begun = co_await node.rescue().carry_out(*plan, executor.now() + rescue_limit);
    node.audit().change(login_name(request), request.from, "RESCUE WITHOUT " + gone, begun);
    if (!begun) co_return refusal(begun.error());
  }
  co_return HttpResponse::json(200, boost::json::serialize(describe_rescue(node, *plan)));
}

}  // namespace

HttpHandler rescue_handler(Node& node, Executor& executor) {
  return [&node, &executor](HttpRequest request) { return serve_rescue(node, executor, std::move(request)); };
}

}  // namespace asterism
