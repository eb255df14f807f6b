// The actions of SNS about subscriptions.
#include <boost/json.hpp>

#include "engine/base/ascii.h"
#include "engine/base/utf8.h"
#include "front/http/json_members.h"
#include "services/queues/aws/filter_policy.h"
#include "services/queues/aws/http_subscriptions.h"
#include "services/queues/aws/topics.h"

namespace asterism::queues::aws {

namespace {

constexpr size_t policy_bytes_max = 15 << 10;

std::unexpected<Fault> no_subscription() {
  return std::unexpected(Fault("NotFound", "Subscription does not exist", 404));
}

/// Errors: invalid_argument, with the reason.
Status set_subscription_attribute(FieldTable& arguments, BytesView name, BytesView value) {
  const auto refuse = [&](const std::string& why) { return fail(ErrorCode::invalid_argument, "{}: {}", name, why); };
  Bytes stored(value);
  if (value.size() > policy_bytes_max) return refuse(fmt::format("It has more than {} KiB.", policy_bytes_max >> 10));
  if (name == "RawMessageDelivery") {
    stored = folded(value);
    if (stored != "true" && stored != "false")
      return refuse(fmt::format("Invalid value [{}]. Must be true or false.", value));
  } else if (name == "FilterPolicyScope") {
    if (value != "MessageBody" && value != "MessageAttributes")
      return refuse(fmt::format("Invalid value [{}]. Please use either MessageBody or MessageAttributes", value));
  } else if (name == "FilterPolicy" || name == "RedrivePolicy" || name == "DeliveryPolicy") {
    const auto document = value.empty() ? json::object() : parse_json_object(value);
    if (!document) return refuse("failed to parse JSON.");
    const auto target = Parameters(*document).text("deadLetterTargetArn");
    if (name == "RedrivePolicy" && !value.empty() && !name_in_arn("sqs", target.value_or("")))
      return refuse("deadLetterTargetArn is an invalid arn");
    if (document->empty()) stored.clear();
  } else {
    return fail(ErrorCode::invalid_argument, "AttributeName");
  }
  put_sns_attribute(arguments, name, stored);
  return {};
}

/// `context`: what AWS puts before the reason.
Checked<void> set_subscription_attributes(FieldTable& arguments,
                                          const std::vector<std::pair<BytesView, BytesView>>& given,
                                          std::string_view context) {
  for (const auto& [name, value] : given)
    if (const Status set = set_subscription_attribute(arguments, name, value); !set)
      return invalid_parameter("{}{}", context, set.error().message);
  const auto policy = parse_json_object(sns_attribute(arguments, "FilterPolicy"));
  if (!policy) return {};
  const Status valid = check_filter_policy(*policy, sns_attribute(arguments, "FilterPolicyScope") == "MessageBody");
  if (valid) return {};
  return invalid_parameter("{}{}{}", context,
                           valid.error().code == ErrorCode::unsupported ? "" : "FilterPolicy: ", valid.error().message);
}

json::object summary_of(const Call& call, const Binding& binding) {
  json::object summary{{"SubscriptionArn", subscription_arn(call.region, binding)},
                       {"Owner", account},
                       {"Protocol", "sqs"},
                       {"Endpoint", arn_of("sqs", call.region, binding.destination)},
                       {"TopicArn", arn_of("sns", call.region, binding.source)}};
  if (is_http_subscription(binding))
    for (const char* name : {"Protocol", "Endpoint"})
      summary[name] = to_utf8(sns_attribute(binding.decoded_arguments, name));
  return summary;
}

/// A binding that another protocol has made gets the bare messages.
json::object subscription_attributes(const Call& call, const Binding& binding) {
  json::object all = summary_of(call, binding);
  all.insert(
      {{"PendingConfirmation", "false"}, {"ConfirmationWasAuthenticated", "true"}, {"RawMessageDelivery", "true"}});
  for (const auto& [name, value] : sns_attributes(binding.decoded_arguments)) all[name] = value;
  if (all.contains("FilterPolicy")) all.emplace("FilterPolicyScope", "MessageAttributes");
  if (!all.contains("FilterPolicy")) all.erase("FilterPolicyScope");
  return all;
}

Checked<Bytes> sqs_queue_for(const Call& call, BytesView topic) {
  const std::optional<BytesView> queue = name_in_arn("sqs", call.parameters.text("Endpoint").value_or(""));
  if (!queue) return invalid_parameter("SQS endpoint ARN");
  if (is_fifo(*queue) && !is_fifo(topic))
    return invalid_parameter(
        "Invalid parameter: Endpoint Reason: FIFO SQS Queues can not be subscribed to standard SNS topics");
  return Bytes(*queue);
}

Checked<void> check_same_attributes(const Call& call, const Binding& existing, const FieldTable& wanted) {
  json::object present = subscription_attributes(call, existing);
  present.emplace("FilterPolicyScope", "MessageAttributes");
  for (const auto& [attribute, value] : sns_attributes(wanted))
    if (present[attribute] != value)
      return invalid_parameter("Attributes Reason: Subscription already exists with different attributes");
  return {};
}

Task<Answer> subscribe(Call& call) {
  CO_TRY(const BytesView name, sns_resource(call, "TopicArn"));
  FieldTable wanted;
  CO_TRY_STATUS(set_subscription_attributes(wanted, call.parameters.pairs("Attributes"), "Attributes Reason: "));
  CO_TRY(Topic topic, co_await find_topic(call, Bytes(name)));
  const BytesView protocol = call.parameters.text("Protocol").value_or("");
  const bool is_http = protocol == "http" || protocol == "https";
  if (protocol != "sqs" && !is_http)
    co_return invalid_parameter("Protocol Reason: only sqs, http and https are supported, not {}", protocol);
  CO_TRY(const Bytes queue, is_http ? http_queue_for(call, name) : sqs_queue_for(call, name));
  const auto existing = std::ranges::find(topic.subscriptions, queue, &Binding::destination);
  if (existing != topic.subscriptions.end()) CO_TRY_STATUS(check_same_attributes(call, *existing, wanted));
  if (sns_attribute(wanted, "RawMessageDelivery").empty()) put_sns_attribute(wanted, "RawMessageDelivery", "false");
  put_sns_attribute(wanted, "SubscriptionPrincipal", call.user_arn());
  const Binding binding{
      .source = topic.name, .destination = queue, .arguments = wanted.encode(), .decoded_arguments = wanted};
  if (is_http) co_return co_await subscribe_http(call, binding);
  while (std::ranges::count(topic.subscriptions, queue, &Binding::destination) == 0) {
    const auto target = co_await call.endpoint.describe(queue);
    if (!target && target.error().status < 500)
      co_return invalid_parameter("Endpoint Reason: the queue {} does not exist; create it first", queue);
    CO_TRY_STATUS(co_await call.session.bind(binding.to_proto()));
    CO_TRY(topic, co_await find_topic(call, Bytes(name)));
  }
  co_return json::object{{"SubscriptionArn", subscription_arn(call.region, binding)}};
}

/// Several only if other protocols have bound the queue several times. Never none.
Task<Checked<std::vector<Binding>>> named_subscription(Call& call) {
  CO_TRY(const BytesView resource, sns_resource(call, "SubscriptionArn"));
  const size_t colon = resource.rfind(':');
  if (colon == BytesView::npos) co_return invalid_parameter("SubscriptionId");
  Checked<Topic> topic = co_await find_topic(call, Bytes(resource.substr(0, colon)));
  if (!topic) co_return topic.error().status == 404 ? no_subscription() : std::unexpected(topic.error());
  std::erase_if(topic->subscriptions,
                [&](const Binding& each) { return !subscription_arn(call.region, each).ends_with(resource); });
  if (topic->subscriptions.empty()) co_return no_subscription();
  co_return std::move(topic->subscriptions);
}

Task<Answer> unsubscribe(Call& call) {
  const auto bindings = co_await named_subscription(call);
  if (!bindings && bindings.error().status != 404) co_return std::unexpected(bindings.error());
  for (const Binding& each : bindings.value_or(std::vector<Binding>())) {
    CO_TRY_STATUS(call.session.check(Permission::read, exchange_resources, each.source));
    if (is_http_subscription(each))
      CO_TRY_STATUS(co_await delete_http_subscription(call.endpoint.broker, each.destination));
    else
      CO_TRY_STATUS(co_await call.session.unbind(each.to_proto()));
  }
  co_return std::nullopt;
}

Task<Answer> get_subscription(Call& call) {
  CO_TRY(const auto bindings, co_await named_subscription(call));
  json::object answer;
  answer["Attributes"] = subscription_attributes(call, bindings.front());
  co_return answer;
}

Task<Answer> change_subscription(Call& call) {
  const std::pair given(call.parameters.text("AttributeName").value_or(""),
                        call.parameters.text("AttributeValue").value_or(""));
  while (true) {
    CO_TRY(const auto bindings, co_await named_subscription(call));
    const Binding& binding = bindings.front();
    CO_TRY_STATUS(call.session.check(Permission::read, exchange_resources, binding.source));
    const bool is_http = is_http_subscription(binding);
    if (!is_http) CO_TRY_STATUS(call.session.check(Permission::write, queue_resources, binding.destination));
    FieldTable arguments = binding.decoded_arguments;
    CO_TRY_STATUS(set_subscription_attributes(arguments, {given}, ""));
    if (is_http) CO_TRY_STATUS(check_http_attributes(call, arguments));
    CO_TRY(const bool is_changed, co_await replace_arguments(call, binding, std::move(arguments)));
    if (is_changed) co_return std::nullopt;
  }
}

Answer subscriptions_page(const Call& call, std::span<const Topic> topics) {
  json::array items;
  for (const Topic& topic : topics) {
    for (const Binding& each : topic.subscriptions) {
      json::object summary = summary_of(call, each);
      if (is_pending(each)) summary["SubscriptionArn"] = "PendingConfirmation";
      items.push_back(std::move(summary));
    }
  }
  return sns_page(call, "Subscriptions", std::move(items));
}

Task<Answer> list_subscriptions(Call& call) {
  CO_TRY(const auto topics, co_await all_topics(call));
  co_return subscriptions_page(call, topics);
}

Task<Answer> list_subscriptions_by_topic(Call& call) {
  CO_TRY(const BytesView name, sns_resource(call, "TopicArn"));
  CO_TRY(const Topic topic, co_await find_topic(call, Bytes(name)));
  co_return subscriptions_page(call, {&topic, 1});
}

}  // namespace

std::span<const Action> subscription_actions() {
  static constexpr Action all[] = {{"Subscribe", subscribe},
                                   {"ConfirmSubscription", confirm_subscription},
                                   {"Unsubscribe", unsubscribe},
                                   {"GetSubscriptionAttributes", get_subscription},
                                   {"SetSubscriptionAttributes", change_subscription},
                                   {"ListSubscriptions", list_subscriptions},
                                   {"ListSubscriptionsByTopic", list_subscriptions_by_topic}};
  return all;
}

}  // namespace asterism::queues::aws
