#include "services/files/s3/notification_rules.h"

#include <boost/json.hpp>

#include "engine/base/ascii.h"
#include "engine/base/utf8.h"
#include "front/http/aws_signature.h"
#include "services/files/policy/pattern.h"
#include "services/files/s3/description.h"

namespace asterism::s3 {

namespace {

/// "arn:minio:sqs:REGION:TOPIC:kafka", "arn:aws:sqs:REGION:ACCOUNT:QUEUE" or "arn:aws:sns:REGION:ACCOUNT:TOPIC".
Checked<std::string> topic_of_arn(std::string_view arn, bool is_of_sns) {
  constexpr size_t arn_fields = 6;
  std::vector<std::string_view> fields;
  for (const auto field : std::views::split(arn, ':')) fields.emplace_back(field);
  const bool is_whole = fields.size() == arn_fields && !fields[4].empty() && !arn.contains('\0');
  if (is_whole && !is_of_sns && arn.starts_with("arn:minio:sqs:") && fields[5] == "kafka")
    return std::string(fields[4]);
  if (is_whole && arn.starts_with(is_of_sns ? "arn:aws:sns:" : "arn:aws:sqs:"))
    return fmt::format("{}{}", is_of_sns ? NotificationRule::sns_prefix : NotificationRule::sqs_prefix, fields[5]);
  return not_implemented(
      "A destination other than a queue of SQS, a topic of SNS, or one of the log, arn:minio:sqs::TOPIC:kafka,");
}

Done read_key_filter(const XmlElement& filter, NotificationRule& rule) {
  for (const XmlElement& of_key : filter.children) {
    for (const XmlElement& each : of_key.children) {
      const std::string name = folded(each.text_of("Name"));
      if (name != "prefix" && name != "suffix") return invalid_argument("A filter's name is prefix or suffix.");
      (name == "prefix" ? rule.prefix : rule.suffix) = each.text_of("Value");
    }
  }
  return {};
}

Checked<NotificationRule> read_notification_rule(const XmlElement& element) {
  using namespace event_name;
  const bool is_of_sns = element.name == "TopicConfiguration";
  if (element.name != "QueueConfiguration" && !is_of_sns) return not_implemented(element.name);
  NotificationRule rule{.id = std::string(element.text_of("Id"))};
  TRY(rule.topic, topic_of_arn(trim(element.text_of(is_of_sns ? "Topic" : "Queue")), is_of_sns));
  for (const XmlElement& event : element.all("Event")) {
    const auto is_named = [&](std::string_view name) { return policy::matches_pattern(event.text, name); };
    if (std::ranges::none_of(std::array{put, post, copy, complete, remove, mark}, is_named))
      return not_implemented(fmt::format("The event {}", event.text));
    rule.events.push_back(event.text);
  }
  if (rule.events.empty()) return malformed_xml("Event is missing");
  for (const XmlElement& filter : element.all("Filter")) TRY_STATUS(read_key_filter(filter, rule));
  // AWS takes the filters URL-encoded, and MinIO as they are.
  if (NotificationRule::is_of_aws(rule.topic))
    for (std::string* part : {&rule.prefix, &rule.suffix}) *part = percent_decode(*part, true).value_or(*part);
  return rule;
}

/// MinIO spells the names of a user's metadata as Go does: X-Amz-Meta-Album.
void add_metadata(const Pairs& headers, boost::json::object& described) {
  const std::string* type = find_pair(headers, "content-type");
  boost::json::object metadata;
  for (auto [name, value] : headers) {
    if (name.starts_with("x-amz-meta-"))
      for (size_t i = 0; i < name.size(); ++i)
        if (i == 0 || name[i - 1] == '-') name[i] = to_upper(name[i]);
    metadata[to_utf8(name)] = to_utf8(value);
  }
  described["contentType"] = metadata["content-type"] = type != nullptr ? to_utf8(*type) : "binary/octet-stream";
  described["userMetadata"] = std::move(metadata);
}

}  // namespace

Checked<std::vector<NotificationRule>> NotificationRule::parse(BytesView document) {
  TRY(const XmlElement configuration, parse_document(document, root));
  if (configuration.children.size() > rules_max)
    return invalid_argument(fmt::format("A bucket has at most {} rules of notification.", rules_max));
  std::vector<NotificationRule> rules;
  for (const XmlElement& element : configuration.children) {
    TRY(NotificationRule rule, read_notification_rule(element));
    rules.push_back(std::move(rule));
  }
  return rules;
}

bool NotificationRule::covers(std::string_view event, std::string_view key) const {
  const auto names_it = [&](const std::string& pattern) { return policy::matches_pattern(pattern, event); };
  return key.starts_with(prefix) && key.ends_with(suffix) && std::ranges::any_of(events, names_it);
}

std::string message_of(const files::proto::ObjectEvent& event) {
  using boost::json::object;
  const files::proto::ObjectAnswer& version = event.version();
  const bool is_for_aws = NotificationRule::is_of_aws(event.topic());
  std::string key = percent_encode(event.key(), is_for_aws ? "/ " : " ");
  std::ranges::replace(key, ' ', '+');
  object described{{"key", key}, {"sequencer", fmt::format("{:016X}", event.sequence())}};
  if (event.name().starts_with("s3:ObjectCreated:")) {
    described["size"] = version.bytes();
    described["eTag"] = version.etag();
    if (!is_for_aws) add_metadata(decode_pairs(event.headers()), described);
  }
  if (!version.is_null()) described["versionId"] = version_text(version.number());
  const object bucket{{"name", event.bucket_name()},
                      {"ownerIdentity", object{{"principalId", ""}}},
                      {"arn", "arn:aws:s3:::" + event.bucket_name()}};
  const object record{
      {"eventVersion", is_for_aws ? "2.1" : "2.0"},
      {"eventSource", is_for_aws ? "aws:s3" : "minio:s3"},
      {"awsRegion", is_for_aws ? "us-east-1" : ""},
      {"eventTime", iso_time({event.time_us()}, true)},
      {"eventName", is_for_aws ? event.name().substr(event.name().find(':') + 1) : event.name()},
      {"userIdentity", object{{"principalId", event.user()}}},
      {"requestParameters", object{{"sourceIPAddress", event.client().empty() ? "0.0.0.0" : event.client()}}},
      {"responseElements", object{{"x-amz-request-id", event.request_id()}, {"x-amz-id-2", event.request_id()}}},
      {"s3",
       object{
           {"s3SchemaVersion", "1.0"}, {"configurationId", event.rule()}, {"bucket", bucket}, {"object", described}}}};
  object message;
  if (!is_for_aws) message = {{"EventName", event.name()}, {"Key", event.bucket_name() + '/' + event.key()}};
  message["Records"].emplace_array().push_back(record);
  return boost::json::serialize(message);
}

}  // namespace asterism::s3
