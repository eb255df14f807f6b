#include "node/client_faces.h"

#include <boost/json.hpp>

#include "node/member_requests.h"
#include "node/node_rpc.h"
#include "node/shard_report.h"

namespace asterism {

constexpr size_t max_prepared = 10'000, max_prepared_bytes = 32 << 20;
constexpr Duration verify_limit = 55s, problems_limit = 1s, failing_programs_limit = 300ms;
/// How long verify looks again at rows that differ, and waits for replicas that are being made.
constexpr Duration rows_patience = 2s, replicas_patience = 7s;
/// A request's body arrives before its login is checked, so these bound the memory that strangers can take.
constexpr size_t outside_connections_max = 64, outside_large_bodies_max = 4;
constexpr Duration member_report_limit = 1s, holdings_limit = 1s;

static cql::CqlServerOptions cql_options(const NodeConfig& config) {
  cql::CqlServerOptions options;
  options.self = config.id;
  options.cluster_name = config.cluster_name;
  options.node_request_bytes_max = (uint64_t{config.memory_mib} << 20) / 8;
  return options;
}

/// Under the names of cassandra.yaml.
static std::map<std::string, std::string> shown_settings(const NodeConfig& config) {
  return {{"authenticator", config.authentication ? "PasswordAuthenticator" : "AllowAllAuthenticator"},
          {"client_encryption_options_enabled", config.tls.enabled() ? "true" : "false"},
          {"listen_address", config.address},
          {"native_transport_port", std::to_string(config.faces.at("cql").port)},
          {"rpc_address", config.address},
          {"storage_port", std::to_string(config.rpc_port)}};
}

ClientFaces::ClientFaces(Node& node, NodePorts ports, NodeEnvironment* environment, Log log)
    : node_(node),
      ports_(ports),
      log_(std::move(log)),
      prepared_(max_prepared, max_prepared_bytes),
      changes_(cql::make_schema_changes(node.metadata(), node.liveness())),
      statements_(cql::Catalog{node.schema(), virtual_tables_}, node.tables(), *changes_, ports.clock, ports.random),
      authenticator_(node.authenticator()),
      limits_(node.access()),
      roles_(statements_.catalog(), node.access(), *changes_, authenticator_),
      cql_(cql_options(node.config()), ports.executor, ports.clients(), statements_, prepared_, node.cluster(),
           node.schema(), node.liveness(), node.metadata().state(),
           cql::CqlAccess{node.access(), authenticator_, node.config().authentication, &limits_}, roles_,
           node.tables().traces(), log_.child("cql")),
      guard_(node.http_guard()),
      console_(node, ports.executor, environment, statements_, roles_, authenticator_, limits_, guard_) {
  cql::add_system_tables(virtual_tables_, {node.config().id, node.config().cluster_name, node.cluster(), node.schema(),
                                           prepared_, &node.tables().traces()});
  add_system_views(virtual_tables_, cql_, node.schema(), shown_settings(node.config()));
  add_index_views(virtual_tables_, node.schema(), node.replica().indexes());
  add_built_views(virtual_tables_, node.schema(), node.replica());
  if (environment == nullptr) return;
  joins_ = std::make_unique<JoinRequests>(node, ports_.executor, ports_.clock, *environment);
  backups_ = std::make_unique<BackupRequests>(node, ports_.executor, *environment);
}

static HttpServerOptions http_options() {
  HttpServerOptions options;
  options.limits.large_target = BackupRequests::rows_target;
  options.limits.large_body_bytes_max = BackupRequests::rows_bytes_max;
  return options;
}

Status ClientFaces::listen() {
  TRY(auto http, ports_.clients().listen(node_.config().http()));
  http_ =
      std::make_unique<HttpServer>(ports_.executor, std::move(http), routes(false), log_.child("http"), http_options());
  listen_outside();
  return {};
}

void ClientFaces::close_http() {
  outside_http_.reset();
  http_.reset();
}

/// If `http_` listens on loopback instead of the node's address, other machines get a server of their own, so that they
/// cannot take the connections of local commands. It exists only with logins and TLS.
void ClientFaces::listen_outside() {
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

HttpHandler ClientFaces::guarded(HttpHandler handler, bool superuser) {
  return [this, superuser, handler = std::move(handler)](HttpRequest request) -> Task<HttpResponse> {
    if (auto refused = co_await guard_.refusal(request, superuser)) co_return std::move(*refused);
    co_return co_await handler(std::move(request));
  };
}

/// Needs no login, so it names services only.
static HttpResponse health_page(Node& node) {
  if (node.state() != NodeState::serving) return HttpResponse::text(503, std::string(to_string(node.state())) + "\n");
  const Health health = node.health();
  if (health.metadata_has_majority()) return HttpResponse::text(200, "serving\n");
  std::vector<std::string> services;
  for (const Problem& problem : health.lost_majorities()) services.push_back(problem.service);
  return HttpResponse::text(503, fmt::format("no majority: {}\n", fmt::join(services, ", ")));
}

static Task<void> fetch_member_report(Node& node, NodeId member, RpcMethod method, Instant deadline,
                                      boost::json::object& reports) {
  const std::string name = node.cluster().name_of(member);
  const auto answer = co_await node.rpc().call(member, method, {}, deadline);
  if (!answer) co_return;
  boost::json::error_code malformed;
  boost::json::value report = boost::json::parse(*answer, malformed);
  if (report.is_object()) reports[name] = std::move(report);
}

/// What the members answer to `method` in time, by name. Those that `reports` has already are not asked.
static Task<HttpResponse> members_page(Node& node, Executor& executor, RpcMethod method, boost::json::object reports) {
  TaskGroup asking(executor);
  for (const auto& [id, member] : node.cluster().nodes())
    if (!reports.contains(member.name) && node.liveness().up(id))
      asking.spawn(fetch_member_report(node, id, method, executor.now() + member_report_limit, reports));
  co_await asking.join();
  co_return HttpResponse::json(200, boost::json::serialize(reports));
}

void ClientFaces::add_overview_routes(HttpRouter& router) {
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
  router.add(HttpMethod::get, "/load", guarded(load, false));
  router.add(HttpMethod::get, "/history", guarded(history, false));
  router.add(HttpMethod::get, "/holdings", guarded(holdings, false));
  const auto stories = [](HttpRequest) -> Task<HttpResponse> { co_return StoryRequests::list(); };
  router.add(HttpMethod::get, "/stories", guarded(stories, false));
  router.add(HttpMethod::post, "/stories/", guarded(std::bind_front(&StoryRequests::run, &stories_), false));
}

HttpRouter ClientFaces::routes(bool outside) {
  HttpRouter router;
  const auto status = [this](HttpRequest) -> Task<HttpResponse> {
    co_return HttpResponse::json(200, node_.status_json());
  };
  const auto shards = [this](HttpRequest request) -> Task<HttpResponse> { co_return shards_page(node_, request); };
  router.add(HttpMethod::get, "/status", guarded(status, false));
  router.add(HttpMethod::get, "/shards", guarded(shards, false));
  router.add(HttpMethod::get, "/problems", guarded([this](HttpRequest) { return problems(); }, false));
  router.add(HttpMethod::get, "/healthz", [this](HttpRequest) -> Task<HttpResponse> { co_return health_page(node_); });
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
  router.add(HttpMethod::post, "/verify",
             guarded([this](HttpRequest request) { return verify(std::move(request)); }, true));
  const auto drain = [this](HttpRequest request) -> Task<HttpResponse> { co_return begin_drain(request); };
  router.add(HttpMethod::post, "/drain", guarded(drain, true));
  console_.add_routes(router);
  if (joins_ != nullptr) {
    joins_->add_routes(router);
    joins_->add_token_routes(router);
  }
  if (backups_ != nullptr) backups_->add_routes(router);
  for (const MemberAction action : {MemberAction::add, MemberAction::remove, MemberAction::remove_dead,
                                    MemberAction::give_up, MemberAction::cancel, MemberAction::rebalance})
    router.add(
        HttpMethod::post, std::string("/members/") + to_string(action),
        guarded([this, action](
                    HttpRequest request) { return change_members(node_, ports_.executor, action, std::move(request)); },
                true));
  const auto recover = [this](HttpRequest request) {
    return recover_groups(node_, ports_.executor, std::move(request));
  };
  router.add(HttpMethod::post, "/recover", guarded(recover, true));
  const auto balance = [this](HttpRequest) { return balance_page(node_, ports_.executor); };
  router.add(HttpMethod::get, "/balance", guarded(balance, false));
  const auto settings = [this](HttpRequest request) {
    return change_setting(node_, ports_.executor, std::move(request));
  };
  router.add(HttpMethod::post, "/settings", guarded(settings, true));
  const auto password = [this](HttpRequest request) {
    return reset_password(node_, ports_.executor, std::move(request));
  };
  router.add(HttpMethod::post, "/password", guarded(password, true));
  for (ServiceRoute& route : node_.service_routes())
    router.add(route.method, route.path, guarded(std::move(route.handler), route.superuser));
  return router;
}

HttpResponse ClientFaces::begin_drain(const HttpRequest& request) {
  if (!is_same_origin(request)) return HttpResponse::text(403, "only pages of this server may do this\n");
  const std::string* force = request.parameter("force");
  Status begun = node_.begin_drain(force != nullptr && *force == "true");
  if (!begun) return HttpResponse::text(409, begun.error().message + "\n");
  return HttpResponse::json(200, R"({"ok":true})");
}

Task<HttpResponse> ClientFaces::problems() {
  constexpr Duration hot_groups_limit = 300ms;
  boost::json::array errors, warnings;
  std::vector<Problem> all = co_await node_.find_problems(ports_.executor.now() + problems_limit);
  for (Problem& failing : co_await node_.find_failing_programs(ports_.executor.now() + failing_programs_limit))
    all.push_back(std::move(failing));
  for (const Problem& problem : all)
    (problem.lost ? errors : warnings)
        .push_back({{"service", problem.service}, {"what", problem.what}, {"missing", problem.missing}});
  boost::json::array hot;
  for (const Problem& group : co_await node_.find_hot_groups(ports_.executor.now() + hot_groups_limit))
    hot.push_back({{"service", group.service}, {"what", group.what}});
  const boost::json::object answer{
      {"errors", std::move(errors)}, {"warnings", std::move(warnings)}, {"hot", std::move(hot)}};
  co_return HttpResponse::json(200, boost::json::serialize(answer));
}

static Task<std::vector<Problem>> lasting_problems(Node& node, Executor& executor, Instant deadline) {
  for (const Instant until = executor.now() + replicas_patience;; co_await sleep_for(200ms)) {
    auto problems = co_await node.find_problems(deadline);
    const auto may_pass = [](const Problem& problem) { return problem.missing > 0; };
    if (problems.empty() || !std::ranges::all_of(problems, may_pass) || executor.now() >= until) co_return problems;
  }
}

Task<HttpResponse> ClientFaces::verify(HttpRequest request) {
  if (!is_same_origin(request)) co_return HttpResponse::text(403, "only pages of this server may do this\n");
  const Instant deadline = ports_.executor.now() + verify_limit;
  if (const std::string* accept = request.parameter("accept_losses"); accept != nullptr && *accept == "true")
    if (const Status accepted = co_await node_.accept_losses(deadline); !accepted)
      co_return HttpResponse::text(503, accepted.error().to_string() + "\n");
  auto differences = co_await node_.anti_entropy().verify(deadline, rows_patience);
  if (!differences) co_return HttpResponse::text(503, differences.error().to_string() + "\n");
  boost::json::array found;
  const auto name_of = [&](NodeId id) {
    const NodeInfo* known = node_.cluster().node(id);
    return known != nullptr ? known->name : std::string();
  };
  for (const datastore::Difference& difference : *differences) {
    boost::json::array nodes{name_of(difference.a)};
    if (difference.b != difference.a) nodes.push_back(boost::json::string(name_of(difference.b)));
    found.push_back({{"keyspace", difference.keyspace},
                     {"table", difference.table},
                     {"shard", difference.shard.value},
                     {"nodes", std::move(nodes)},
                     {"ranges", difference.ranges},
                     {"what", difference.what}});
  }
  if (node_.state() == NodeState::rebuilding)
    found.push_back({{"service", "tables"}, {"what", node_.config().name + " is being rebuilt"}});
  for (const Problem& problem : co_await lasting_problems(node_, ports_.executor, deadline))
    found.push_back({{"service", problem.service}, {"what", problem.what}});
  for (const auto& [service, what] : co_await node_.verify_services(deadline))
    found.push_back({{"service", service}, {"what", what}});
  size_t tables = 0;
  for (const auto& [name, keyspace] : node_.schema().keyspaces()) tables += keyspace.tables.size();
  const boost::json::object answer{
      {"differences", std::move(found)}, {"shards", node_.cluster().shards().size()}, {"tables", tables}};
  co_return HttpResponse::json(200, boost::json::serialize(answer));
}

void ClientFaces::report(MetricsPage& page) const {
  cql_.report(page);
  const AuthenticatorCounters& logins = authenticator_.counters();
  page.counter("asterism_logins_total", "Logins that succeeded.", logins.logins);
  page.counter("asterism_logins_refused_total", "Logins that were refused.", logins.refused);
  page.counter("asterism_requests_limited_total", "Requests refused because their user has made too many.",
               limits_.refused());
  node_.report(page);
  http_->report(page);
}

}  // namespace asterism
