// RabbitMQ, or another Asterism, as an end of a move: definitions by its management API, and messages by AMQP 0-9-1.
#include <boost/json.hpp>

#include "front/command/ask_nodes.h"
#include "front/command/server.h"
#include "front/http/http_client.h"
#include "front/http/url.h"
#include "services/queues/cli/amqp_backlog.h"
#include "services/queues/cli/broker_side.h"

namespace asterism::queues::moving {

namespace {

namespace json = boost::json;

constexpr uint16_t management_port_distance = 10'000;
constexpr size_t management_answer_bytes_max = 256 << 20;
/// RabbitMQ collects the numbers and the policy of a queue every 5 s.
constexpr Duration statistics_limit = 15s, statistics_poll = 250ms;

class RabbitMqSide final : public BrokerSide {
 public:
  RabbitMqSide(Url api, Network& network, const Selection& selection)
      : api_(std::move(api)), api_network_(network), selection_(selection) {}

  Task<Result<bool>> greet() override {
    CO_TRY(const json::object overview, co_await get_object("overview"));
    is_asterism_ = exact_text_member(overview, "product_name") == "Asterism";
    co_return is_asterism_;
  }

  Task<Result<json::object>> definitions() override { return get_object("definitions"); }

  Task<Result<std::vector<std::string>>> define(json::object file) override {
    std::vector<std::string> notes;
    if (!is_asterism_) {
      notes = adapt_to_rabbitmq(file);
      for (const json::value& each : array_member(file, "vhosts")) CO_TRY_STATUS(co_await add_vhost(each.as_object()));
      file.erase("vhosts");  // those that exist would lose their descriptions and tags
    }
    CO_TRY_STATUS(co_await call(HttpMethod::post, "definitions", json::serialize(file)));
    co_return notes;
  }

  Task<Result<std::vector<QueueFacts>>> list() override {
    const std::string path = selection_.vhost ? "queues/" + percent_encode(*selection_.vhost) : "queues";
    CO_TRY(const json::value all, co_await call(HttpMethod::get, path));
    if (!all.is_array()) co_return api_error(ErrorCode::corrupt, "its list of queues is no JSON array");
    std::map<std::string, std::vector<QueueFacts>> by_vhost;
    for (const json::value& each : all.get_array()) {
      if (!each.is_object()) continue;
      const QueueFacts queue = QueueFacts::from(each.get_object());
      if (selection_.has_queue(queue.vhost, queue.name)) by_vhost[queue.vhost].push_back(queue);
    }
    std::vector<QueueFacts> queues;
    for (auto& [vhost, its_queues] : by_vhost) {
      CO_TRY_STATUS(co_await count_ready(its_queues));
      queues.insert(queues.end(), its_queues.begin(), its_queues.end());
    }
    co_return queues;
  }

  Task<Result<QueueFacts>> describe(const QueueFacts& queue) override {
    const std::string path = fmt::format("queues/{}/{}", percent_encode(queue.vhost), percent_encode(queue.name));
    while (true) {
      CO_TRY(const json::object found, co_await get_object(path));
      QueueFacts facts = QueueFacts::from(found);
      if (facts.is_policy_known || waited_ >= statistics_limit) {
        CO_TRY_STATUS(co_await count_ready({&facts, 1}));
        co_return facts;
      }
      co_await sleep_for(statistics_poll);
      waited_ += statistics_poll;
    }
  }

  Task<Result<std::unique_ptr<BacklogReader>>> read(const QueueFacts& queue) override {
    return open_amqp_reader(access, queue);
  }
  Task<Result<std::unique_ptr<BacklogWriter>>> write(const QueueFacts& queue) override {
    return open_amqp_writer(access, queue);
  }

 private:
  std::unexpected<Error> api_error(ErrorCode code, std::string_view text) const {
    return fail(code, "the management API at {}: {:.4000}", api_.address.to_string(), text);
  }

  /// Null for an answer that is no JSON.
  Task<Result<json::value>> call(HttpMethod method, std::string path, Bytes body = {}) {
    HttpCall request{.to = api_.address,
                     .host = api_.host,
                     .method = method,
                     .target = api_.target + "api/" + path,
                     .body = std::move(body),
                     .limit = broker_limit,
                     .response_bytes_max = management_answer_bytes_max};
    request.headers = {login_header({.user = access.user, .password = access.password}),
                       {"Content-Type", "application/json"}};
    const Result<HttpResponse> response = co_await http_call(api_network_, std::move(request));
    if (!response)
      co_return api_error(ErrorCode::unavailable, response.error().message + "; see --management and --broker-ca");
    if (response->status / 100 != 2)
      co_return api_error(response->status == 404 ? ErrorCode::not_found : ErrorCode::invalid_argument,
                          fmt::format("/api/{} answers {} {}", path, response->status, response->body));
    boost::system::error_code error;
    co_return json::parse(response->body, error);
  }

  Task<Result<json::object>> get_object(std::string path) {
    CO_TRY(json::value answer, co_await call(HttpMethod::get, path));
    if (!answer.is_object()) co_return api_error(ErrorCode::corrupt, fmt::format("/api/{} is no JSON object", path));
    co_return std::move(answer.get_object());
  }

  /// Unlike a definitions file, this gives the user permissions in the new virtual host.
  Task<Status> add_vhost(json::object vhost) {
    const std::string path = "vhosts/" + percent_encode(exact_text_member(vhost, "name"));
    Result<json::value> answer = co_await call(HttpMethod::get, path);
    if (!answer && answer.error().code == ErrorCode::not_found)
      answer = co_await call(HttpMethod::put, path, json::serialize(vhost));
    CO_TRY_STATUS(answer);
    co_return Status();
  }

  /// Replaces the numbers of the API, which may be old. The queues have one virtual host.
  Task<Status> count_ready(std::span<QueueFacts> queues) {
    CO_TRY(const auto client, co_await connect_amqp(access, queues.front().vhost));
    for (QueueFacts& queue : queues) {
      if (queue.is_exclusive) continue;  // the broker would close the channel
      CO_TRY(const auto found,
             co_await client->call({.id = amqp::MethodId::queue_declare, .queue = queue.name, .passive = true}));
      const uint64_t ready = found.method().message_count;
      if (ready > queue.ready) queue.ready_bytes = QueueFacts::unlimited;
      if (ready == 0) queue.ready_bytes = 0;
      queue.ready = ready;
    }
    co_return co_await close_amqp(*client);
  }

  const Url api_;  // its target ends with a slash
  Network& api_network_;
  const Selection& selection_;
  bool is_asterism_ = false;
  Duration waited_{0};  // for the statistics of all queues
};

Result<Url> management_url(const BrokerUrl& broker, const std::string& given) {
  if (!given.empty()) return parse_url(given.ends_with('/') ? given : given + "/");
  if (broker.address.port > UINT16_MAX - management_port_distance)
    return fail(ErrorCode::invalid_argument, "name the broker's management API with --management");
  Url url{.tls = broker.tls, .address = broker.address};
  url.address.port += management_port_distance;
  return url;
}

}  // namespace

Result<std::unique_ptr<BrokerSide>> rabbitmq_side(const BrokerUrl& url, const MoveOptions& options, Network& plain,
                                                  Network& tls) {
  TRY(const Url api, management_url(url, options.management));
  auto side = std::make_unique<RabbitMqSide>(api, api.tls ? tls : plain, options.selection);
  side->access = {
      .network = url.tls ? &tls : &plain, .address = url.address, .user = url.user, .password = url.password};
  if (url.user.empty()) side->access.user = side->access.password = "guest";
  return side;
}

}  // namespace asterism::queues::moving
