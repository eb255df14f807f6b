#include "services/queues/aws/neighbour_queues.h"

#include <boost/json.hpp>

#include "engine/runtime/run_to_end.h"
#include "services/queues/aws/envelope.h"
#include "services/queues/aws/topics.h"

namespace asterism::queues::aws {

namespace {

constexpr size_t neighbour_batch_texts = 10;

std::unexpected<Error> error_for_neighbour(const Fault& refusal) {
  ErrorCode code = refusal.status >= 500 ? ErrorCode::unavailable : ErrorCode::invalid_argument;
  if (refusal.status == 403) code = ErrorCode::unauthorized;
  if (refusal.status == 404 || refusal.type == "QueueDoesNotExist") code = ErrorCode::not_found;
  return fail(code, "{}", refusal.message);
}

Task<Checked<void>> check_neighbours_target(Call& call, bool is_queue, Bytes name) {
  CO_TRY_STATUS(call.session.check(Permission::write, is_queue ? queue_resources : exchange_resources, name));
  if (is_fifo(name)) co_return fault("InvalidParameter", "It is FIFO.");
  if (is_queue)
    CO_TRY_STATUS(co_await call.endpoint.describe(name));
  else
    CO_TRY_STATUS(co_await find_topic(call, name));
  co_return Checked<void>();
}

Task<Checked<void>> send_neighbours_batch(Call& call, bool is_queue, Bytes name, std::span<const std::string> texts) {
  json::array entries;
  for (const std::string& text : texts)
    entries.push_back(
        json::object{{"Id", std::to_string(entries.size())}, {is_queue ? "MessageBody" : "Message", text}});
  json::object parameters;
  parameters[is_queue ? "Entries" : "PublishBatchRequestEntries"] = std::move(entries);
  if (is_queue) parameters["QueueUrl"] = call.url_of(name);
  if (!is_queue) parameters["TopicArn"] = fmt::format("arn:aws:sns:{}:{}:{}", call.region, account, name);
  call.parameters = Parameters(parameters);
  const std::span<const Action> actions = is_queue ? message_actions() : publish_actions();
  const std::string_view wanted = is_queue ? "SendMessageBatch" : "PublishBatch";
  CO_TRY(const std::optional<json::object> answer,
         co_await std::ranges::find(actions, wanted, &Action::name)->serve(call));
  const std::vector<Parameters> failed = Parameters(*answer).entries("Failed");
  if (!failed.empty()) co_return fault("InvalidParameter", "{}", failed.front().text("Message").value_or(""));
  co_return Checked<void>();
}

}  // namespace

NeighbourQueues::NeighbourQueues(Broker& broker)
    : endpoint_(std::make_unique<Endpoint>(broker)), calls_(broker.context.executor) {}

NeighbourQueues::~NeighbourQueues() = default;

Task<Status> NeighbourQueues::check_target(std::string user, Kind kind, std::string name) {
  return run_to_end(calls_, act(std::move(user), kind, std::move(name), {}));
}

Task<Status> NeighbourQueues::send_texts(std::string user, Kind kind, std::string name,
                                         std::vector<std::string> texts) {
  return run_to_end(calls_, act(std::move(user), kind, std::move(name), std::move(texts)));
}

Task<Status> NeighbourQueues::act(std::string user, Kind kind, std::string name, std::vector<std::string> texts) {
  Broker& broker = endpoint_->broker;
  const ServiceContext& context = broker.context;
  CO_TRY(std::optional<Principal> role, acting_role(context.access, context.logins != nullptr, user));
  Session session(broker, {.vhost = Bytes(Topology::default_vhost), .user = std::move(role)});
  const NodeInfo* self = context.member.cluster.node(context.self);
  const Address address = self != nullptr ? self->client_address("sqs") : Address();
  const json::object no_parameters;
  const std::function<bool()> has_client_gone = [] { return false; };
  Call call{.endpoint = *endpoint_,
            .session = session,
            .parameters = Parameters(no_parameters),
            .region = "us-east-1",
            .origin = (context.clients_tls ? "https://" : "http://") + address.to_string(),
            .path = {},
            .trace_header = {},
            .began = context.executor.now(),
            .has_client_gone = has_client_gone};
  const bool is_queue = kind == Kind::sqs;
  Checked<void> done;
  if (texts.empty()) done = co_await check_neighbours_target(call, is_queue, name);
  for (size_t sent = 0; done.has_value() && sent < texts.size(); sent += neighbour_batch_texts) {
    const auto batch = std::span(texts).subspan(sent, std::min(neighbour_batch_texts, texts.size() - sent));
    done = co_await send_neighbours_batch(call, is_queue, name, batch);
  }
  co_return done ? Status() : error_for_neighbour(done.error());
}

}  // namespace asterism::queues::aws
