#include "node/http_face.h"

#include <boost/json.hpp>

#include "engine/cluster/verdict_watch.h"
#include "front/access/over_limit.h"
#include "front/http/json_members.h"
#include "front/service/json_router.h"
#include "front/service/request_parts.h"
#include "node/audit_trail.h"
#include "node/backups.h"
#include "node/datacenter_requests.h"
#include "node/machine_changes.h"
#include "node/member_requests.h"
#include "node/node_rpc.h"
#include "node/probes.h"
#include "node/rescue_request.h"

namespace asterism {

constexpr Duration verify_limit = 55s, problems_limit = 1s, failing_programs_limit = 300ms;
/// How long verify waits for replicas that are being made.
constexpr Duration replicas_patience = 7s;
/// A request's body arrives before its login is checked, so these bound the memory that strangers can take.
constexpr size_t outside_connections_max = 64, outside_large_bodies_max = 4;
constexpr Duration member_report_limit = 1s, holdings_limit = 1s, busiest_limit = 300ms;

HttpFace::HttpFace(Node& node, NodePorts ports, NodeEnvironment* environment, Log log)
    : node_(node),
      ports_(ports),
      log_(std::move(log)),
      guard_(node.http_guard()),
      limits_(node.access()),
      console_(node, ports.executor, environment),
      stories_(ports.programs, environment) {
  if (environment == nullptr) return;
  joins_ = std::make_unique<JoinRequests>(node, ports_.executor, ports_.clock, *environment);
  operator_routes_.emplace(guard_, environment->folder_secret(), node.audit());
}

static HttpServerOptions http_options() {
  HttpServerOptions options;
  options.limits.large_target = restore_rows_target;
  options.limits.large_body_bytes_max = restore_rows_bytes_max;
  return options;
}

Status HttpFace::listen() {
  TRY(auto http, ports_.clients().listen(node_.config().http()));
  http_ =
      std::make_unique<HttpServer>(ports_.executor, std::move(http), routes(false), log_.child("http"), http_options());
  listen_outside();
  return {};
}

void HttpFace::close() {
  outside_http_.reset();
  http_.reset();
}

/// If `http_` listens on loopback instead of the node's address, other machines get a server of their own, so that they
/// cannot take the connections of local commands. It exists only with logins and TLS.
void HttpFace::listen_outside() {
  const NodeConfig& config = node_.config();
  if (joins_ == nullptr || config.tls.nodes.empty() || config.http().host == config.address) return;
  HttpServerOptions options = http_options();
  options.connections_max = outside_connections_max;
  options.large_bodies_max = outside_large_bodies_max;
  auto listener = ports_.clients().listen({config.address, config.http_port});
  if (!listener) return log_.warning("other machines cannot reach HTTP or join here: {}", listener.error().message);
  outside_http_ =
      std::make_unique<HttpServer>(ports_.executor, std::move(*listener), routes(true), log_.child("http"), options);
}

HttpHandler HttpFace::guarded(HttpHandler handler, bool superuser) {
  return [this, superuser, handler = std::move(handler)](HttpRequest request) -> Task<HttpResponse> {
    auto user = co_await guard_.sender(request);
    if (!user) co_return std::move(user).error();
    if (*user && !limits_.take((*user)->role(), ports_.executor.now()))
      co_return json_error(429, over_limit_message((*user)->role()));
    if (superuser)
      if (auto refused = co_await guard_.refusal(request, true)) co_return std::move(*refused);
    co_return co_await handler(std::move(request));
  };
}

/// Needs no login, so it names services only.
static HttpResponse health_page(Node& node) {
  const NodeVerdict verdict = node.verdict();
  // Where no other node could do better, a load balancer must go on sending the reads.
  const bool is_full_like_others = node.state() == NodeState::full && verdict.standing == Standing::serves_on &&
                                   node.verdict_watch().may_step_aside();
  if (node.state() != NodeState::serving && !is_full_like_others)
    return HttpResponse::text(503, std::string(to_string(node.state())) + "\n");
  if (verdict.steps_aside()) return HttpResponse::text(503, fmt::format("sick: {}\n", describe(verdict.ailment)));
  if (node.liveness().is_unreachable())
    return HttpResponse::text(503, "unreachable: the other nodes count it as down\n");
  const Health health = node.health();
  if (health.metadata_has_majority())
    return node.is_cut_from_other_side() ? HttpResponse::text(503, "cut off: the other datacenter does not answer\n")
                                         : HttpResponse::text(200, "serving\n");
  std::vector<std::string> services;
  for (const Problem& problem : health.lost_majorities()) services.push_back(problem.service);
  return HttpResponse::text(503, fmt::format("no majority: {}\n", fmt::join(services, ", ")));
}

static Task<void> fetch_member_report(Node& node, NodeId member, RpcMethod method, Instant deadline,
                                      boost::json::object& reports) {
  const std::string name = node.cluster().name_of(member);
  const auto answer = co_await node.rpc().call(member, method, {}, deadline);
  if (!answer) co_return;
  if (auto report = parse_json_object(*answer)) reports[name] = std::move(*report);
}

/// What the members answer to `method` in time, by name. Those that `reports` has already are not asked.
static Task<HttpResponse> members_page(Node& node, Executor& executor, RpcMethod method, boost::json::object reports) {
  TaskGroup asking(executor);
  for (const NodeInfo* member : node.cluster().all_nodes()) {
    const bool joins = !member->place.is_witness && !node.cluster().nodes().contains(member->id);
    if (!joins && !reports.contains(member->name) && node.liveness().answers(member->id))
      asking.spawn(fetch_member_report(node, member->id, method, executor.now() + member_report_limit, reports));
  }
  co_await asking.join();
  co_return HttpResponse::json(200, boost::json::serialize(reports));
}

void HttpFace::add_overview_routes(HttpRouter& router) {
  const auto load = [this](HttpRequest) {
    boost::json::object own;
    own[node_.config().name] = node_.load();
    return members_page(node_, ports_.executor, rpc_method::node_load, std::move(own));
  };
  const auto history = [this](HttpRequest) {
    return members_page(node_, ports_.executor, rpc_method::node_history, {});
  };
  const auto holdings = [this](HttpRequest) -> Task<HttpResponse> {
    const boost::json::object held = co_await node_.holdings(ports_.executor.now() + holdings_limit);
    co_return HttpResponse::json(200, boost::json::serialize(held));
  };
  const auto busiest = [this](HttpRequest) -> Task<HttpResponse> {
    const boost::json::object found = co_await node_.find_busiest(ports_.executor.now() + busiest_limit);
    co_return HttpResponse::json(200, boost::json::serialize(found));
  };
  router.add(HttpMethod::get, "/busiest", guarded(busiest, false));
  router.add(HttpMethod::get, "/load", guarded(load, false));
  router.add(HttpMethod::get, "/history", guarded(history, false));
  router.add(HttpMethod::get, "/holdings", guarded(holdings, false));
  const auto stories = [this](HttpRequest) -> Task<HttpResponse> { co_return stories_.list(); };
  router.add(HttpMethod::get, "/stories", guarded(stories, false));
  router.add(HttpMethod::post, "/stories/", guarded(std::bind_front(&StoryRequests::run, &stories_), false));
}

/// The routes by which a superuser changes the cluster.
void HttpFace::add_acts(HttpRouter& router) {
  const auto add = [&](std::string path, RouteAct act, HttpHandler handler) {
    router.add(HttpMethod::post, std::move(path),
               audited(guarded(std::move(handler), true), std::move(act), node_.audit(), guard_));
  };
  add("/verify", {.words = "VERIFY", .subjects = {"accept_losses"}, .needs_subject = true},
      [this](HttpRequest request) { return verify(std::move(request)); });
  add("/drain", {"DRAIN THIS NODE", {"force"}},
      [this](HttpRequest request) -> Task<HttpResponse> { co_return begin_drain(request); });
  add("/recover", {"RECOVER", {"lose_data"}},
      [this](HttpRequest request) { return recover_groups(node_, ports_.executor, std::move(request)); });
  add("/settings", {"SET SETTING", {"name", "value"}},
      [this](HttpRequest request) { return change_setting(node_, ports_.executor, std::move(request)); });
  constexpr std::pair<MemberAction, std::string_view> member_acts[] = {{MemberAction::add, "ADD NODE"},
                                                                       {MemberAction::remove, "DECOMMISSION NODE"},
                                                                       {MemberAction::remove_dead, "REMOVE DEAD NODE"},
                                                                       {MemberAction::give_up, "GIVE UP NODE"},
                                                                       {MemberAction::cancel, "CANCEL CHANGE OF NODE"},
                                                                       {MemberAction::rebalance, "REBALANCE"}};
  for (const auto& act : member_acts)
    add(std::string("/members/") + to_string(act.first), {act.second, {"name", "replaces", "lose_data"}},
        [this, action = act.first](HttpRequest request) {
          return change_members(node_, ports_.executor, action, std::move(request));
        });
  constexpr std::pair<DatacenterAction, std::string_view> datacenter_acts[] = {
      {DatacenterAction::stretch, "STRETCH"},
      {DatacenterAction::unstretch, "UNSTRETCH"},
      {DatacenterAction::home, "SET HOME"},
      {DatacenterAction::takeover, "TAKEOVER"}};
  for (const auto& act : datacenter_acts)
    add(std::string("/datacenters/") + to_string(act.first),
        {act.second, {"datacenter", "of", "scope", "part", "keeps_all", "other_is_off", "lose_data"}},
        [this, action = act.first](HttpRequest request) {
          return change_datacenters(node_, ports_.executor, action, std::move(request));
        });
}

HttpRouter HttpFace::routes(bool outside) {
  HttpRouter router;
  const auto status = [this](HttpRequest) -> Task<HttpResponse> {
    co_return HttpResponse::json(200, node_.status_json());
  };
  router.add(HttpMethod::get, "/status", guarded(status, false));
  router.add(HttpMethod::get, "/problems", guarded([this](HttpRequest) { return problems(); }, false));
  router.add(HttpMethod::get, "/clearance", guarded(std::bind_front(&HttpFace::clearance, this), false));
  router.add(HttpMethod::get, "/healthz", [this](HttpRequest) -> Task<HttpResponse> { co_return health_page(node_); });
  add_probe_routes(router, [this] { return node_.why_unready(); });
  add_overview_routes(router);
  const HttpHandler metrics = [this](HttpRequest) -> Task<HttpResponse> {
    const std::string of_cluster = co_await node_.cluster_metrics();
    MetricsPage page;
    report(page);
    HttpResponse response = HttpResponse::text(200, page.text() + of_cluster);
    response.headers = {{"Content-Type", MetricsPage::content_type}};
    co_return response;
  };
  const bool is_forwarded = !node_.config().advertise.empty() && !node_.config().insecure;
  router.add(HttpMethod::get, "/metrics", outside || is_forwarded ? guarded(metrics, false) : metrics);
  add_acts(router);
  const auto trail = [this](HttpRequest request) {
    return audit_trail_page(node_, ports_.executor, std::move(request));
  };
  router.add(HttpMethod::get, "/audit", guarded(trail, true));
  console_.add_routes(router);
  if (joins_ != nullptr) {
    joins_->add_routes(router);
    joins_->add_token_routes(router);
  }
  node_.shard_service().add_routes(router);
  if (operator_routes_) operator_routes_->add(router, "/backup", std::bind_front(&HttpFace::call_backups, this));
  router.add(HttpMethod::post, "/rescue", guarded(rescue_handler(node_, ports_.executor), true));
  const auto balance = [this](HttpRequest) { return balance_page(node_, ports_.executor); };
  router.add(HttpMethod::get, "/balance", guarded(balance, false));
  const auto password = [this](HttpRequest request) {
    return reset_password(node_, ports_.executor, std::move(request));
  };
  router.add(HttpMethod::post, "/password", guarded(password, true));
  for (ServiceRoute& route : node_.service_routes())
    router.add(route.method, route.path,
               audited(guarded(std::move(route.handler), route.superuser), route.act, node_.audit(), guard_));
  return router;
}

static std::string restore_act(boost::json::object& head) {
  const std::string item = exact_text_member(head, "item");
  return fmt::format("RESTORE {}/{} FROM BACKUP {}{}{}", exact_text_member(head, "service"),
                     exact_text_member(head, "part"), integer_member(head, "backup"),
                     head["replace"] == true ? " REPLACING" : "", item.empty() ? "" : " ONLY " + item);
}

Task<Result<HttpResponse>> HttpFace::call_backups(HttpRequest request) {
  CO_TRY(BackupMessage message, BackupMessage::decode(std::move(request.body)));
  const std::string action = exact_text_member(message.head, "do");
  // Every backup has the tables.
  if (action == "plan" && exact_text_member(message.head, "service") == "tables")
    operator_routes_->audit(request, "BACKUP", Status());
  if (action == "restore") operator_routes_->audit(request, restore_act(message.head), Status());
  if (action == "end" && message.head["abandons"] == true)
    operator_routes_->audit(request, "ABANDON RESTORE", Status());
  if (action == "schedule" || action == "unschedule")
    operator_routes_->audit(request, action == "schedule" ? "SET BACKUP SCHEDULE" : "REMOVE BACKUP SCHEDULE", Status());
  CO_TRY(Bytes answer, co_await node_.backups().call(std::move(message)));
  co_return HttpResponse{200, {{"Content-Type", "application/octet-stream"}}, std::move(answer)};
}

HttpResponse HttpFace::begin_drain(const HttpRequest& request) {
  if (!is_same_origin(request)) return HttpResponse::text(403, "only pages of this server may do this\n");
  const std::string* force = request.parameter("force");
  Status begun = node_.begin_drain(force != nullptr && *force == "true");
  if (!begun) return HttpResponse::text(409, begun.error().message + "\n");
  return HttpResponse::json(200, R"({"ok":true})");
}

Task<HttpResponse> HttpFace::problems() {
  constexpr Duration hot_groups_limit = 300ms;
  boost::json::array errors, warnings;
  std::vector<Problem> all = co_await node_.find_sick_nodes();
  const Instant checked_by = ports_.executor.now() + problems_limit;
  std::vector<Problem> unreadable;
  const auto find_unreadable = [&]() -> Task<void> { unreadable = co_await node_.find_unreadable(checked_by); };
  TaskGroup searching(ports_.executor);
  searching.spawn(find_unreadable());
  Node::Checkup checkup = co_await node_.check_up({}, checked_by);
  co_await searching.join();
  std::ranges::move(checkup.problems, std::back_inserter(all));
  std::ranges::copy(unreadable, std::back_inserter(all));
  std::ranges::move(node_.find_loss_risks(), std::back_inserter(all));
  for (Problem& failing : co_await node_.find_failing_programs(ports_.executor.now() + failing_programs_limit))
    all.push_back(std::move(failing));
  for (const Problem& problem : all)
    (problem.lost ? errors : warnings)
        .push_back({{"service", problem.service}, {"what", problem.what}, {"missing", problem.missing}});
  boost::json::array hot;
  for (const Problem& group : co_await node_.find_hot_groups(ports_.executor.now() + hot_groups_limit))
    hot.push_back({{"service", group.service}, {"what", group.what}});
  std::set<std::string> stopped;
  for (const Problem& problem : node_.health().lost_majorities()) stopped.insert(problem.service);
  for (const Problem& problem : unreadable) stopped.insert(problem.service);
  const boost::json::object answer{{"errors", std::move(errors)},
                                   {"warnings", std::move(warnings)},
                                   {"hot", std::move(hot)},
                                   {"obstacles", obstacles_json(checkup.clearance.obstacles)},
                                   {"without_majority", boost::json::array(stopped.begin(), stopped.end())}};
  co_return HttpResponse::json(200, boost::json::serialize(answer));
}

Task<HttpResponse> HttpFace::clearance(HttpRequest request) {
  constexpr Duration clearance_limit = 20s;
  const std::string* name = request.parameter("node");
  if (name == nullptr) co_return HttpResponse::text(400, "name the node: /clearance?node=n2\n");
  const Result<NodeId> machine = find_machine(node_.cluster(), *name);
  if (!machine) co_return HttpResponse::text(409, machine.error().message + "\n");
  const Node::Checkup found = co_await node_.check_up(*machine, ports_.executor.now() + clearance_limit);
  const std::vector<Obstacle> against_wipe = found.clearance.against_wipe(*name);
  const boost::json::object answer{{"node", *name},
                                   {"may_stop", found.clearance.against_stop(*name).empty()},
                                   {"may_wipe", against_wipe.empty()},
                                   {"obstacles", obstacles_json(against_wipe)},
                                   {"no_majority_without", found.outage}};
  co_return HttpResponse::json(200, boost::json::serialize(answer));
}

static Task<std::vector<Problem>> lasting_problems(Node& node, Executor& executor, Instant deadline) {
  for (const Instant until = executor.now() + replicas_patience;; co_await sleep_for(200ms)) {
    auto problems = co_await node.find_problems(deadline);
    const auto may_pass = [](const Problem& problem) { return problem.missing > 0; };
    if (problems.empty() || !std::ranges::all_of(problems, may_pass) || executor.now() >= until) co_return problems;
  }
}

Task<HttpResponse> HttpFace::verify(HttpRequest request) {
  if (!is_same_origin(request)) co_return HttpResponse::text(403, "only pages of this server may do this\n");
  const Instant deadline = ports_.executor.now() + verify_limit;
  if (const std::string* accept = request.parameter("accept_losses"); accept != nullptr && *accept == "true")
    if (const Status accepted = co_await node_.accept_losses(deadline); !accepted)
      co_return HttpResponse::text(503, accepted.error().to_string() + "\n");
  auto differences = co_await node_.shard_service().compare_replicas(deadline);
  if (!differences) co_return HttpResponse::text(503, differences.error().to_string() + "\n");
  boost::json::array& found = *differences;
  if (node_.lacks_rows()) found.push_back({{"service", "tables"}, {"what", node_.config().name + " is being rebuilt"}});
  for (const Problem& problem : co_await lasting_problems(node_, ports_.executor, deadline))
    found.push_back({{"service", problem.service}, {"what", problem.what}});
  for (const auto& [service, what] : co_await node_.verify_services(deadline))
    found.push_back({{"service", service}, {"what", what}});
  size_t tables = 0;
  for (const auto& [scope, name] : node_.shard_service().scope_names())
    tables += node_.shard_service().tables_of(scope).size();
  const boost::json::object answer{
      {"differences", std::move(found)}, {"shards", node_.cluster().shards().size()}, {"tables", tables}};
  co_return HttpResponse::json(200, boost::json::serialize(answer));
}

void HttpFace::report(MetricsPage& page) const {
  const AuthenticatorCounters& logins = node_.authenticator().counters();
  page.counter("asterism_logins_total", "Logins that succeeded.", logins.logins);
  page.counter("asterism_logins_refused_total", "Logins that were refused.", logins.refused);
  node_.report(page);
  http_->report(page);
}

}  // namespace asterism
