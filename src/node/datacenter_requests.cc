#include "node/datacenter_requests.h"

#include <boost/json.hpp>
#include <ranges>

#include "engine/cluster/takeover.h"
#include "front/http/json_members.h"
#include "front/service/request_parts.h"
#include "front/service/stretch_guard.h"
#include "node/member_requests.h"

namespace asterism {
namespace {

/// With the roll call before it, it ends within the HTTP server's limit for a handler.
constexpr Duration takeover_limit = 30s;

Task<Status> propose_to_cluster(Node& node, Bytes command, Instant deadline) {
  CO_TRY(std::ignore, co_await node.metadata().propose(ClusterState::section_name, std::move(command), deadline));
  co_return Status();
}

Task<Status> switch_stretch(Node& node, bool on, Instant deadline) {
  CO_TRY_STATUS(co_await node.metadata().barrier(deadline));
  const Stretch& stretch = node.cluster().stretch();
  if (StretchGuard* guard = StretchGuard::among(node.neighbours()); guard != nullptr && on && !stretch.is_on())
    CO_TRY_STATUS(co_await guard->check_stretch());
  if (stretch.is_on() == on) co_return Status();
  const StretchStep step{.phase = on ? Stretch::Phase::filling : Stretch::Phase::off, .since = stretch.since};
  co_return co_await propose_to_cluster(node, ClusterState::stretch_command(step), deadline);
}

/// "of" is what `status` calls a scope, such as "topic orders"; "scope" and "part" name one group. With neither, all.
Result<std::string> find_home_key(Node& node, const boost::json::object& body) {
  const std::string name = exact_text_member(body, "of"), scope = exact_text_member(body, "scope");
  if (name.empty() && scope.empty()) return GroupMap::home_key("");
  const Health names = node.health();
  for (const GroupInfo& group : node.cluster().groups().all() | std::views::values) {
    if (group.scope == scope && group.number == integer_member(body, "part"))
      return GroupMap::home_key(scope, group.number);
    if (name.empty() || names.name_of(group.scope).name != name) continue;
    if (group.assigned)
      return fail(ErrorCode::invalid_argument, "the replicas of {} were assigned, so it has no home", name);
    return GroupMap::home_key(group.scope);
  }
  return fail(ErrorCode::not_found, "there is no {}", name.empty() ? "such group" : name);
}

Task<Status> move_home(Node& node, const boost::json::object& body, Instant deadline) {
  CO_TRY_STATUS(co_await node.metadata().barrier(deadline));
  CO_TRY(const std::string key, find_home_key(node, body));
  const Home home{.datacenter = exact_text_member(body, "datacenter"), .keeps_all = flag_member(body, "keeps_all")};
  co_return co_await propose_to_cluster(node, ClusterState::home_command(key, home), deadline);
}

/// Without "other_is_off" it only plans.
Task<Result<boost::json::object>> take_over(Node& node, Executor& executor, const boost::json::object& body) {
  CO_TRY(const TakeoverPlan plan, co_await node.plan_takeover());
  const bool acts = flag_member(body, "other_is_off") && (plan.risks.empty() || flag_member(body, "lose_data"));
  if (acts) CO_TRY_STATUS(co_await node.takeover().carry_out(plan, executor.now() + takeover_limit));
  co_return boost::json::object{{"taken_over", acts},
                                {"datacenter", plan.side},
                                {"other", plan.other},
                                {"risks", boost::json::array(plan.risks.begin(), plan.risks.end())}};
}

Task<Result<boost::json::object>> act_on_datacenters(Node& node, Executor& executor, DatacenterAction action,
                                                     const boost::json::object& body) {
  const Instant deadline = executor.now() + decide_limit;
  if (action == DatacenterAction::takeover) co_return co_await take_over(node, executor, body);
  if (action == DatacenterAction::home)
    CO_TRY_STATUS(co_await move_home(node, body, deadline));
  else
    CO_TRY_STATUS(co_await switch_stretch(node, action == DatacenterAction::stretch, deadline));
  co_return node.datacenters();
}

}  // namespace

const char* to_string(DatacenterAction action) {
  constexpr const char* names[] = {"stretch", "unstretch", "home", "takeover"};
  return names[static_cast<size_t>(action)];
}

Task<HttpResponse> change_datacenters(Node& node, Executor& executor, DatacenterAction action, HttpRequest request) {
  if (!is_same_origin(request)) co_return HttpResponse::text(403, "only pages of this server may do this\n");
  const auto body = parse_json_object(request.body);
  if (!body) co_return HttpResponse::text(400, "the body must be a JSON object\n");
  const Result<boost::json::object> answer = co_await act_on_datacenters(node, executor, action, *body);
  co_return answer ? HttpResponse::json(200, boost::json::serialize(*answer)) : refusal(answer.error());
}

}  // namespace asterism
