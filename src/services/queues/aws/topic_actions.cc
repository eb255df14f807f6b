// The actions of SNS about topics.
#include <boost/json.hpp>

#include "engine/base/ascii.h"
#include "engine/base/utf8.h"
#include "services/queues/aws/http_subscriptions.h"
#include "services/queues/aws/topics.h"

namespace asterism::queues::aws {

namespace {

constexpr BytesView topic_tags = "x-sns-tags";
/// Stored without a check. Those about other endpoints and IAM have no effect.
constexpr BytesView kept_attributes[] = {"DisplayName",      "Policy",        "DeliveryPolicy",     "KmsMasterKeyId",
                                         "SignatureVersion", "TracingConfig", "FifoThroughputScope"};

FieldTable tags_of(const FieldTable& arguments) { return tags_in(arguments.find(topic_tags)); }

Checked<void> add_topic_tags(const Call& call, FieldTable& arguments) {
  FieldTable tags = tags_of(arguments);
  std::set<BytesView> keys;
  for (const Parameters& tag : call.parameters.entries("Tags")) {
    const BytesView key = tag.text("Key").value_or("");
    if (!keys.insert(key).second) return invalid_parameter("Duplicated keys are not allowed.");
    if (const std::string problem = add_tag(tags, key, tag.text("Value").value_or("")); !problem.empty())
      return invalid_parameter("Tags Reason: {}", problem);
  }
  if (!keys.empty()) arguments.set(topic_tags, tags_field(tags));
  return {};
}

Checked<void> set_topic_attribute(const Call& call, FieldTable& arguments, BytesView topic, BytesView name,
                                  BytesView value) {
  const bool is_flag = name == "ContentBasedDeduplication" && is_fifo(topic);
  const bool is_feedback =
      name.size() < 64 && (name.ends_with("FeedbackRoleArn") || name.ends_with("FeedbackSampleRate"));
  const bool is_size = name == "MaximumMessageSize";
  if (is_size && !topic_message_size(value))
    return invalid_parameter("{}: Invalid value [{}]. Must be an integer from 1024 to 1048576.", name, value);
  if (!is_flag && !is_size && !is_feedback && std::ranges::count(kept_attributes, name) == 0)
    return invalid_parameter("AttributeName");
  if (is_flag && folded(value) != "true" && folded(value) != "false")
    return invalid_parameter("{}: Invalid value [{}]. Must be true or false.", name, value);
  if (const Status admitted = call.admit_attribute(name, value); !admitted)
    return invalid_parameter("{}: {}.", name, admitted.error().message);
  put_sns_attribute(arguments, name, is_flag ? folded(value) : value);
  return {};
}

json::object standard_policy(const std::string& arn) {
  json::object statement{{"Sid", "__default_statement_ID"}, {"Effect", "Allow"}, {"Resource", arn}};
  statement["Principal"].emplace_object()["AWS"] = "*";
  statement["Action"] = one_or_many({"GetTopicAttributes", "SetTopicAttributes", "AddPermission", "RemovePermission",
                                     "DeleteTopic", "Subscribe", "ListSubscriptionsByTopic", "Publish"},
                                    "SNS:{}");
  statement["Condition"].emplace_object()["StringEquals"].emplace_object()["AWS:SourceOwner"] = account;
  json::object policy{{"Version", "2008-10-17"}, {"Id", "__default_policy_ID"}};
  policy["Statement"].emplace_array().push_back(std::move(statement));
  return policy;
}

json::object attributes_of(const Call& call, const Topic& topic) {
  const std::string arn = arn_of("sns", call.region, topic.name);
  const auto pending = std::ranges::count_if(topic.subscriptions, is_pending);
  json::object all{{"TopicArn", arn},
                   {"Owner", account},
                   {"DisplayName", ""},
                   {"SubscriptionsPending", std::to_string(pending)},
                   {"SubscriptionsDeleted", "0"},
                   {"SubscriptionsConfirmed", std::to_string(topic.subscriptions.size() - pending)},
                   {"Policy", json::serialize(standard_policy(arn))}};
  if (is_fifo(topic.name)) all.insert({{"FifoTopic", "true"}, {"ContentBasedDeduplication", "false"}});
  for (const auto& [name, value] : sns_attributes(topic.arguments)) all[name] = value;
  return all;
}

Task<Answer> create_topic(Call& call) {
  const Bytes name(call.parameters.text("Name").value_or(""));
  const bool wants_fifo =
      folded(Parameters(call.parameters.map("Attributes")).text("FifoTopic").value_or("")) == "true";
  if (wants_fifo != is_fifo(name) || name.size() > name_bytes_max ||
      !is_plain_name(wants_fifo ? name.substr(0, name.rfind('.')) : name, name_bytes_max))
    co_return invalid_parameter("Topic Name");
  FieldTable wanted;
  for (const auto& [attribute, value] : call.parameters.pairs("Attributes"))
    if (attribute != "FifoTopic") CO_TRY_STATUS(set_topic_attribute(call, wanted, name, attribute, value));
  CO_TRY_STATUS(add_topic_tags(call, wanted));
  CO_TRY_STATUS(call.session.check(Permission::create, exchange_resources, name));
  if (!co_await find_topic(call, name)) {
    proto::Exchange exchange;
    exchange.set_name(name);
    exchange.set_type("fanout");
    exchange.set_durable(true);
    exchange.set_arguments(wanted.encode());
    CO_TRY_STATUS(co_await call.session.declare_exchange(std::move(exchange)));
  }
  CO_TRY(const Topic topic, co_await find_topic(call, name));
  json::object present = attributes_of(call, topic);
  for (const auto& [attribute, value] : sns_attributes(wanted))
    if (present[attribute] != value)
      co_return invalid_parameter("Attributes Reason: Topic already exists with different attributes");
  const FieldTable its_tags = tags_of(topic.arguments);
  const auto is_missing = [&](const auto& tag) { return std::ranges::count(its_tags.entries, tag) == 0; };
  if (std::ranges::any_of(tags_of(wanted).entries, is_missing))
    co_return invalid_parameter("Tags Reason: Topic already exists with different tags");
  co_return json::object{{"TopicArn", arn_of("sns", call.region, name)}};
}

Task<Checked<Topic>> topic_in(Call& call, std::string_view parameter) {
  CO_TRY(const BytesView name, sns_resource(call, parameter));
  Checked<Topic> topic = co_await find_topic(call, Bytes(name));
  if (!topic && topic.error().status == 404 && parameter == "ResourceArn")
    co_return std::unexpected(Fault("ResourceNotFound", "Resource does not exist", 404));
  co_return topic;
}

Task<Answer> delete_topic(Call& call) {
  const Checked<Topic> topic = co_await topic_in(call, "TopicArn");
  if (!topic && topic.error().status != 404) co_return std::unexpected(topic.error());
  if (!topic) co_return std::nullopt;
  CO_TRY_STATUS(co_await call.session.delete_exchange(topic->name, false));
  for (const Binding& each : topic->subscriptions)
    if (is_http_subscription(each))
      CO_TRY_STATUS(co_await delete_http_subscription(call.endpoint.broker, each.destination));
  co_return std::nullopt;
}

Task<Answer> list_topics(Call& call) {
  CO_TRY(const auto topics, co_await all_topics(call));
  json::array items;
  for (const Topic& each : topics) items.push_back(json::object{{"TopicArn", arn_of("sns", call.region, each.name)}});
  co_return sns_page(call, "Topics", std::move(items));
}

Task<Answer> get_topic_attributes(Call& call) {
  CO_TRY(const Topic topic, co_await topic_in(call, "TopicArn"));
  json::object answer;
  answer["Attributes"] = attributes_of(call, topic);
  co_return answer;
}

/// Those that name it by ResourceArn have an empty result.
Task<Answer> change_topic(Call& call, std::string_view parameter, std::function<Checked<void>(Topic&)> change) {
  while (true) {
    CO_TRY(Topic topic, co_await topic_in(call, parameter));
    CO_TRY_STATUS(call.session.check(Permission::create, exchange_resources, topic.name));
    CO_TRY_STATUS(change(topic));
    proto::TopologyChange wanted;
    *wanted.mutable_set_arguments()->mutable_exchange() = topic.exchange;
    wanted.mutable_set_arguments()->set_arguments(topic.arguments.encode());
    const Status changed = co_await call.session.change_topology(std::move(wanted));
    if (changed) co_return parameter == "ResourceArn" ? std::optional(json::object()) : std::nullopt;
    if (changed.error().code != ErrorCode::wrong_epoch) co_return std::unexpected(changed.error());
  }
}

Task<Answer> set_topic_attributes(Call& call) {
  return change_topic(call, "TopicArn", [&call](Topic& topic) {
    return set_topic_attribute(call, topic.arguments, topic.name, call.parameters.text("AttributeName").value_or(""),
                               call.parameters.text("AttributeValue").value_or(""));
  });
}

Task<Answer> tag_resource(Call& call) {
  return change_topic(call, "ResourceArn", [&call](Topic& topic) { return add_topic_tags(call, topic.arguments); });
}

Task<Answer> untag_resource(Call& call) {
  return change_topic(call, "ResourceArn", [&call](Topic& topic) {
    FieldTable tags = tags_of(topic.arguments);
    for (const BytesView key : call.parameters.texts("TagKeys")) tags.erase(key);
    topic.arguments.set(topic_tags, tags_field(tags));
    return Checked<void>();
  });
}

Task<Answer> list_topic_tags(Call& call) {
  CO_TRY(const Topic topic, co_await topic_in(call, "ResourceArn"));
  json::object answer;
  json::array& tags = answer["Tags"].emplace_array();
  for (const auto& [key, value] : tags_of(topic.arguments).entries)
    tags.push_back(json::object{{"Key", to_utf8(key)}, {"Value", to_utf8(value.content)}});
  co_return answer;
}

Task<Answer> change_topic_permission(Call& call, bool adds) {
  return change_topic(call, "TopicArn", [&call, adds](Topic& topic) -> Checked<void> {
    const std::string arn = arn_of("sns", call.region, topic.name);
    const BytesView label = call.parameters.text("Label").value_or("");
    std::optional<json::object> statement;
    if (adds) {
      statement = {{"Sid", label}, {"Effect", "Allow"}, {"Resource", arn}};
      (*statement)["Principal"].emplace_object()["AWS"] =
          one_or_many(call.parameters.texts("AWSAccountId"), "arn:aws:iam::{}:root");
      (*statement)["Action"] = one_or_many(call.parameters.texts("ActionName"), "SNS:{}");
    }
    const Checked<Bytes> policy =
        with_statement(sns_attribute(topic.arguments, "Policy"), standard_policy(arn), label, statement);
    if (!policy && adds) return invalid_parameter("Statement already exists");
    if (policy) put_sns_attribute(topic.arguments, "Policy", *policy);
    return {};
  });
}

}  // namespace

std::span<const Action> topic_actions() {
  static constexpr Action all[] = {
      {"CreateTopic", create_topic},
      {"DeleteTopic", delete_topic},
      {"ListTopics", list_topics},
      {"GetTopicAttributes", get_topic_attributes},
      {"SetTopicAttributes", set_topic_attributes},
      {"TagResource", tag_resource},
      {"UntagResource", untag_resource},
      {"ListTagsForResource", list_topic_tags},
      {"AddPermission", [](Call& call) { return change_topic_permission(call, true); }},
      {"RemovePermission", [](Call& call) { return change_topic_permission(call, false); }}};
  return all;
}

}  // namespace asterism::queues::aws
