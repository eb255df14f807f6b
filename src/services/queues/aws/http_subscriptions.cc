#include "services/queues/aws/http_subscriptions.h"

#include <boost/json.hpp>

#include "engine/base/ascii.h"
#include "engine/base/digest.h"
#include "front/http/json_members.h"
#include "front/service/secret_random.h"
#include "services/queues/aws/allowed_hosts.h"
#include "services/queues/aws/delivery_policy.h"
#include "services/queues/aws/envelope.h"
#include "services/queues/aws/settings.h"
#include "services/queues/aws/signature.h"

namespace asterism::queues::aws {

namespace {

constexpr size_t http_subscriptions_max = 1000, endpoint_bytes_max = 2048;
constexpr Duration http_retention = 14 * 24h;
/// Of the binding: the digests of the latest tokens. Whoever lists bindings must not learn a token.
constexpr BytesView tokens_argument = "x-http-tokens";
constexpr size_t token_bytes = 32, tokens_max = 4;

/// A subscriber needs no permission for the subscription's queue.
Session session_of_node(Broker& broker) {
  return Session(broker, {.vhost = Bytes(Topology::default_vhost), .is_operator = true});
}

Bytes token_digest(BytesView token) { return to_hex(sha256(token)); }

FieldTable with_token(FieldTable arguments, BytesView token) {
  const Bytes digest = token_digest(token);
  const BytesView earlier = arguments.text(tokens_argument).substr(0, (tokens_max - 1) * digest.size());
  arguments.set(tokens_argument, Field::of_text(digest + Bytes(earlier)));
  arguments.sort();
  return arguments;
}

Task<Checked<void>> create_pending(Call& call, Binding binding, BytesView token) {
  Broker& broker = call.endpoint.broker;
  if (http_subscriptions(broker.exchanges.topology()).size() >= http_subscriptions_max)
    co_return std::unexpected(Fault("SubscriptionLimitExceeded",
                                    fmt::format("The cluster has {} HTTP subscriptions.", http_subscriptions_max),
                                    403));
  FieldTable& arguments = binding.decoded_arguments;
  for (const char* name : {"Protocol", "Endpoint"}) put_sns_attribute(arguments, name, *call.parameters.text(name));
  put_sns_attribute(arguments, "PendingConfirmation", "true");
  put_sns_attribute(arguments, "ConfirmationWasAuthenticated", "false");
  arguments.set(http_region_argument, Field::of_text(call.region));
  binding.arguments = with_token(arguments, token).encode();
  Session session = session_of_node(broker);
  proto::Binding stored = binding.to_proto();
  CO_TRY_STATUS(session.prepare_binding(stored));  // a refusal must not leave a queue behind

  const FieldTable limits{.entries = {{"x-message-ttl", Field::of_integer(http_retention / 1ms)}}};
  CO_TRY_STATUS(
      co_await session.declare_queue({.name = binding.destination, .durable = true, .arguments = limits.encode()}));
  CO_TRY_STATUS(co_await session.bind(std::move(stored)));
  co_return Checked<void>();
}

/// False if the subscription is confirmed, and needs no token.
Task<Checked<bool>> store_token(Call& call, const Binding& wanted, BytesView token) {
  while (true) {
    CO_TRY(const Topic topic, co_await find_topic(call, wanted.source));
    const auto found = std::ranges::find(topic.subscriptions, wanted.destination, &Binding::destination);
    if (found == topic.subscriptions.end()) {
      CO_TRY_STATUS(co_await create_pending(call, wanted, token));
      co_return true;
    }
    if (!is_pending(*found)) co_return false;
    CO_TRY(const bool is_stored, co_await replace_arguments(call, *found, with_token(found->decoded_arguments, token)));
    if (is_stored) co_return true;
  }
}

Task<Checked<void>> enqueue_confirmation(Call& call, const Binding& binding, BytesView token) {
  const std::string id = call.endpoint.new_uuid(), topic = arn_of("sns", call.region, binding.source);
  json::object text{{"Type", confirmation_type}, {"MessageId", id}, {"Token", token}, {"TopicArn", topic}};
  text["Message"] = fmt::format(
      "You have chosen to subscribe to the topic {}.\nTo confirm the subscription, visit the SubscribeURL included in "
      "this message.",
      topic);
  text["SubscribeURL"] = fmt::format("{}/?Action=ConfirmSubscription&TopicArn={}&Token={}", call.origin,
                                     percent_encode(topic, ":"), token);
  text["Timestamp"] = iso_time(call.endpoint.now(), true);
  const Bytes body = json::serialize(text);
  proto::Command command;
  *command.mutable_queue() = queue_name(Topology::default_vhost, binding.destination);
  command.mutable_enqueue()->add_messages(
      encode_with_envelope({.routing_key = confirmation_type, .body = body}, id, {}));
  CO_TRY(const proto::Outcome outcome, co_await call.endpoint.broker.groups.propose(std::move(command)));
  if (outcome.missing() || !outcome.refused().empty())
    co_return std::unexpected(Fault("InternalError", "The queue of the subscription is full or deleted.", 500));
  co_return Checked<void>();
}

}  // namespace

bool is_http_subscription(const Binding& binding) {
  return !binding.to_exchange && binding.destination.starts_with(http_queue_prefix) &&
         !sns_attribute(binding.decoded_arguments, "Endpoint").empty();
}

bool is_pending(const Binding& binding) {
  return is_http_subscription(binding) && sns_attribute(binding.decoded_arguments, "PendingConfirmation") == "true";
}

std::vector<const Binding*> http_subscriptions(const Topology& topology) {
  const Result<const VirtualHost*> host = topology.vhost(Topology::default_vhost);
  if (!host) return {};
  std::vector<const Binding*> found;
  const Binding first{.destination = Bytes(http_queue_prefix)};
  const auto& bindings = (*host)->by_destination;
  for (auto each = bindings.lower_bound(&first); each != bindings.end(); ++each) {
    if (!(*each)->destination.starts_with(http_queue_prefix)) break;
    if (is_http_subscription(**each)) found.push_back(*each);
  }
  return found;
}

Bytes dead_letter_queue_in(const FieldTable& arguments) {
  const auto policy = parse_json_object(sns_attribute(arguments, "RedrivePolicy"));
  if (!policy) return {};
  const BytesView arn = Parameters(*policy).text("deadLetterTargetArn").value_or("");
  return Bytes(name_in_arn("sqs", arn).value_or(""));
}

Checked<void> check_http_attributes(const Call& call, const FieldTable& arguments) {
  if (const auto policy = DeliveryPolicy::from(sns_attribute(arguments, "DeliveryPolicy")); !policy)
    return invalid_parameter("DeliveryPolicy: {}", policy.error().message);
  const Bytes queue = dead_letter_queue_in(arguments);
  if (is_fifo(queue) || queue.starts_with(http_queue_prefix))
    return invalid_parameter("RedrivePolicy: the dead-letter queue must be a standard queue");
  if (!queue.empty()) TRY_STATUS(call.session.check(Permission::write, queue_resources, queue));
  return {};
}

Checked<Bytes> http_queue_for(const Call& call, BytesView topic) {
  TRY_STATUS(call.session.check(Permission::read, exchange_resources, topic));
  const BytesView protocol = *call.parameters.text("Protocol"),
                  endpoint = call.parameters.text("Endpoint").value_or("");
  if (is_fifo(topic)) return invalid_parameter("Invalid protocol type: {}", protocol);
  if (endpoint.size() > endpoint_bytes_max)
    return invalid_parameter("Endpoint Reason: the URL has more than {} bytes", endpoint_bytes_max);
  const Result<Url> url = parse_url(endpoint);
  if (!url) return invalid_parameter("Endpoint Reason: {}", url.error().message);
  if (url->tls != (protocol == "https")) return invalid_parameter("Endpoint must match the specified protocol");
  if (!is_allowed_host(call.endpoint.broker.context.settings.text(sns_hosts_setting), *url))
    return invalid_parameter("Endpoint Reason: {} is not allowed; an operator can add it to the setting {}", url->host,
                             sns_hosts_setting.name);
  constexpr size_t digest_bytes = 16;
  return Bytes(http_queue_prefix) + to_hex(sha256(fmt::format("{} {}", topic, endpoint)).substr(0, digest_bytes));
}

Task<Answer> subscribe_http(Call& call, Binding wanted) {
  const ServiceContext& context = call.endpoint.broker.context;
  CO_TRY_STATUS(check_http_attributes(call, wanted.decoded_arguments));
  CO_TRY_STATUS(call.check_disk());
  const Bytes token = to_hex(SecretRandom(context).bytes(token_bytes));
  CO_TRY(const bool needs_confirmation, co_await store_token(call, wanted, token));
  if (needs_confirmation) CO_TRY_STATUS(co_await enqueue_confirmation(call, wanted, token));
  const bool wants_arn = folded(call.parameters.text("ReturnSubscriptionArn").value_or("")) == "true";
  if (needs_confirmation && !wants_arn) co_return json::object{{"SubscriptionArn", "pending confirmation"}};
  co_return json::object{{"SubscriptionArn", subscription_arn(call.region, wanted)}};
}

Task<Answer> confirm_subscription(Call& call) {
  CO_TRY(const BytesView name, sns_resource(call, "TopicArn"));
  const Bytes digest = token_digest(call.parameters.text("Token").value_or(""));
  while (true) {
    Checked<Topic> topic = co_await find_topic(call, Bytes(name));
    // A request without a signature must not learn which topics exist.
    if (!topic && topic.error().status == 404) co_return invalid_parameter("Token");
    CO_TRY_STATUS(topic);
    const std::vector<Binding>& all = topic->subscriptions;
    const auto named = std::ranges::find_if(
        all, [&](const Binding& each) { return each.decoded_arguments.text(tokens_argument).contains(digest); });
    if (named == all.end()) co_return invalid_parameter("Token");
    // Two calls of Subscribe at the same moment may have bound the queue twice.
    const auto pending = std::ranges::find_if(
        all, [&](const Binding& each) { return each.destination == named->destination && is_pending(each); });
    const BytesView region = named->decoded_arguments.text(http_region_argument);
    if (pending == all.end()) co_return json::object{{"SubscriptionArn", subscription_arn(region, *named)}};
    FieldTable arguments = pending->decoded_arguments;
    put_sns_attribute(arguments, "PendingConfirmation", "");
    if (call.session.user()) put_sns_attribute(arguments, "ConfirmationWasAuthenticated", "true");
    CO_TRY_STATUS(co_await replace_arguments(call, *pending, std::move(arguments)));
  }
}

Task<Status> delete_http_subscription(Broker& broker, Bytes queue) {
  Session session = session_of_node(broker);
  CO_TRY_STATUS(co_await session.delete_queue(std::move(queue), /*if_unused=*/false, /*if_empty=*/false));
  co_return Status();
}

}  // namespace asterism::queues::aws
