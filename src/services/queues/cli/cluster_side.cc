// This cluster as an end of a move: definitions by its routes, and messages by its port for AMQP.
#include <boost/json.hpp>

#include "engine/runtime/real/named_network.h"
#include "engine/runtime/timeout.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "services/queues/cli/amqp1_backlog.h"
#include "services/queues/cli/amqp_backlog.h"
#include "services/queues/cli/broker_side.h"
#include "services/queues/cli/commands.h"
#include "services/queues/store/policy.h"

namespace asterism::queues::moving {

namespace {

namespace json = boost::json;

/// For a node that is frozen or cut off.
constexpr Duration node_greeting_limit = 10s;

/// The defaults of the other broker: docs/services/queues/policies.md#poison-messages.
struct PoisonDefaults {
  std::string_view policy, dead_letter_queue, expiry_queue;
  int64_t delivery_limit;
};
constexpr PoisonDefaults activemq_defaults{
    .policy = "activemq", .dead_letter_queue = "ActiveMQ.DLQ", .expiry_queue = "ActiveMQ.DLQ", .delivery_limit = 6};
constexpr PoisonDefaults artemis_defaults{
    .policy = "artemis", .dead_letter_queue = "DLQ", .expiry_queue = "ExpiryQueue", .delivery_limit = 9};

class ClusterSide final : public BrokerSide {
 public:
  ClusterSide(RouteClient routes, std::vector<NodeConfig> nodes, std::unique_ptr<Network> network,
              const Selection& selection, BrokerKind other)
      : routes_(std::move(routes)),
        nodes_(std::move(nodes)),
        network_(std::move(network)),
        selection_(selection),
        other_(other) {
    access.network = network_.get();
    access.checks_user_id = nodes_.front().authentication;
  }

  Task<Result<bool>> greet() override {
    Result<std::unique_ptr<amqp::Client>> client;
    for (const NodeConfig& node : nodes_) {
      access.address = node.service_address("amqp");
      client = co_await with_timeout(node_greeting_limit, connect_amqp(access, "/"));
      if (client) co_return true;
    }
    co_return fail(client.error());
  }

  Task<Result<json::object>> definitions() override { return ask("export", {}); }

  Task<Result<std::vector<std::string>>> define(json::object file) override {
    if (other_ == BrokerKind::rabbitmq) return import_file(std::move(file));
    return define_for_jms(other_ == BrokerKind::artemis ? artemis_defaults : activemq_defaults);
  }

  Task<Result<std::vector<QueueFacts>>> list() override {
    CO_TRY(const json::object all, co_await ask("list", {{"vhost", selection_.vhost.value_or("")}}));
    std::vector<QueueFacts> queues;
    for (const json::value& each : array_member(all, "queues")) {
      QueueFacts queue = QueueFacts::from(each.as_object());
      if (!selection_.has_queue(queue.vhost, queue.name)) continue;
      if (each.at("state") == "down")
        co_return fail(ErrorCode::unavailable, "the queue '{}' is local to a node that is down", queue.name);
      queues.push_back(std::move(queue));
    }
    co_return queues;
  }

  Task<Result<QueueFacts>> describe(const QueueFacts& queue) override {
    CO_TRY(const json::object found, co_await ask("show", {{"vhost", queue.vhost}, {"name", queue.name}}));
    co_return QueueFacts::from(found);
  }

  Task<Result<std::unique_ptr<BacklogReader>>> read(const QueueFacts& queue) override {
    return other_ == BrokerKind::rabbitmq ? open_amqp_reader(access, queue)
                                          : open_amqp1_reader(access, in_amqp1(queue));
  }

  Task<Result<std::unique_ptr<BacklogWriter>>> write(const QueueFacts& queue) override {
    return other_ == BrokerKind::rabbitmq ? open_amqp_writer(access, queue)
                                          : open_amqp1_writer(access, in_amqp1(queue));
  }

 private:
  static Amqp1Queue in_amqp1(const QueueFacts& queue) {
    return {.hostname = "vhost:" + queue.vhost, .address = "/queues/" + percent_encode(queue.name)};
  }

  Task<Result<json::object>> ask(const std::string& action, json::object body) {
    return routes_.call(
        {.path = "/queues/" + action, .body = std::move(body), .repeatable = action != "import", .limit = 60s});
  }

  Task<Result<std::vector<std::string>>> import_file(json::object file) {
    constexpr std::string_view advice = "then run this command with --only messages";
    json::object request;
    request["definitions"] = std::move(file);
    if (json::serialize(request).size() > queue_definitions_bytes_max)
      co_return fail(ErrorCode::too_large,
                     "the definitions have more than {} KiB: POST them to /api/definitions, and {}",
                     queue_definitions_bytes_max >> 10, advice);
    CO_TRY(const json::object report, co_await ask("import", std::move(request)));
    const json::array& problems = array_member(report, "problems");
    for (const json::value& each : problems) print_error(each.as_string());
    if (!problems.empty())
      co_return fail(ErrorCode::invalid_argument, "nothing is imported: import an edited definitions file, and {}",
                     advice);
    std::vector<std::string> notes;
    for (const json::value& each : array_member(report, "notes")) notes.emplace_back(each.as_string());
    co_return notes;
  }

  /// As a client of JMS would create it. One that exists keeps its arguments.
  Task<Status> declare_for_jms(std::string_view name) {
    json::object request{{"vhost", *selection_.vhost}, {"name", name}};
    const Result<json::object> found = co_await ask("show", request);
    if (found) co_return Status();
    if (found.error().code != ErrorCode::not_found) co_return fail(found.error());
    request["durable"] = true;
    request["arguments"].emplace_object()[priorities_argument] = true;
    CO_TRY_STATUS(co_await ask("declare", std::move(request)));
    co_return Status();
  }

  Task<Result<std::vector<std::string>>> define_for_jms(const PoisonDefaults& defaults) {
    for (const std::string& name : selection_.queues) CO_TRY_STATUS(co_await declare_for_jms(name));
    CO_TRY(const json::object all, co_await ask("policies", {{"vhost", *selection_.vhost}}));
    for (const json::value& each : array_member(all, "policies")) {
      // An operator may have changed it.
      if (exact_text_member(each.as_object(), "name") == defaults.policy) co_return std::vector<std::string>();
    }
    CO_TRY_STATUS(co_await declare_for_jms(defaults.dead_letter_queue));
    CO_TRY_STATUS(co_await declare_for_jms(defaults.expiry_queue));
    json::object policy{{"vhost", *selection_.vhost},
                        {"name", defaults.policy},
                        {"pattern", ""},
                        {"apply-to", "jms_queues"},
                        {"fallback", true}};
    policy["definition"] = json::object{{"delivery-limit", defaults.delivery_limit},
                                        {"dead-letter-exchange", ""},
                                        {"dead-letter-routing-key", defaults.dead_letter_queue},
                                        {"expiry-queue", defaults.expiry_queue}};
    CO_TRY_STATUS(co_await ask("set-policy", std::move(policy)));
    co_return std::vector{fmt::format(
        "vhost '{}' gets the policy {}: a message goes to {} after {} deliveries, and to {} when it expires",
        *selection_.vhost, defaults.policy, defaults.dead_letter_queue, defaults.delivery_limit + 1,
        defaults.expiry_queue)};
  }

  RouteClient routes_;
  const std::vector<NodeConfig> nodes_;
  const std::unique_ptr<Network> network_;
  const Selection& selection_;
  const BrokerKind other_;
};

}  // namespace

Result<std::unique_ptr<BrokerSide>> cluster_side(RealCore& core, const MoveOptions& options, BrokerKind other) {
  TRY(OpenedService service,
      open_service(core, options.data, "amqp", "serve no queues: see --services and --amqp-port of asterism up"));
  TRY(Login login, choose_login(service.nodes.front(), options.data, options.user, options.password_file));
  if (login.user.empty()) login = {.user = "guest", .password = "guest"};
  TRY(RouteClient routes, open_queues(core, options.data));
  std::unique_ptr<Network> network = service.tls ? std::move(service.tls) : make_named_network(core);
  auto side = std::make_unique<ClusterSide>(std::move(routes), std::move(service.nodes), std::move(network),
                                            options.selection, other);
  side->access.user = login.user;
  side->access.password = login.password;
  return side;
}

}  // namespace asterism::queues::moving
