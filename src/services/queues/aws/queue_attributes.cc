#include "services/queues/aws/queue_attributes.h"

#include <boost/json.hpp>
#include <charconv>

#include "engine/base/ascii.h"
#include "engine/base/parse_as.h"
#include "engine/base/utf8.h"
#include "front/http/json_members.h"
#include "services/queues/store/policy.h"
#include "services/queues/store/records.h"

namespace asterism::queues::aws {

namespace {

struct Setting {
  enum class Type : uint8_t { number, flag, choice, document, text };
  BytesView name;
  Type type;
  BytesView otherwise{};
  int64_t least = 0, most = 0;
  BytesView other_choice{};
  bool needs_fifo = false;
};

constexpr Setting settings[] = {
    {.name = "VisibilityTimeout", .type = Setting::Type::number, .otherwise = "30", .most = visibility_seconds_max},
    {.name = "MaximumMessageSize",
     .type = Setting::Type::number,
     .otherwise = "1048576",
     .least = 1024,
     .most = sqs_message_bytes_max},
    // CreateQueue sets it: the queues of other protocols keep their messages.
    {.name = "MessageRetentionPeriod", .type = Setting::Type::number, .least = 60, .most = 1'209'600},
    {.name = "DelaySeconds", .type = Setting::Type::number, .otherwise = "0", .most = delay_seconds_max},
    {.name = "ReceiveMessageWaitTimeSeconds",
     .type = Setting::Type::number,
     .otherwise = "0",
     .most = wait_seconds_max},
    {.name = "Policy", .type = Setting::Type::document},
    {.name = "RedrivePolicy", .type = Setting::Type::document},
    {.name = "RedriveAllowPolicy", .type = Setting::Type::document},
    {.name = "KmsMasterKeyId", .type = Setting::Type::text},
    {.name = "KmsDataKeyReusePeriodSeconds", .type = Setting::Type::number, .least = 60, .most = 86'400},
    {.name = "SqsManagedSseEnabled", .type = Setting::Type::flag, .otherwise = "false"},
    {.name = "FifoQueue", .type = Setting::Type::flag, .otherwise = "true", .needs_fifo = true},
    {.name = "ContentBasedDeduplication", .type = Setting::Type::flag, .otherwise = "false", .needs_fifo = true},
    {.name = "DeduplicationScope",
     .type = Setting::Type::choice,
     .otherwise = "queue",
     .other_choice = "messageGroup",
     .needs_fifo = true},
    {.name = "FifoThroughputLimit",
     .type = Setting::Type::choice,
     .otherwise = "perQueue",
     .other_choice = "perMessageGroupId",
     .needs_fifo = true}};

constexpr BytesView reported[] = {"QueueArn",
                                  "ApproximateNumberOfMessages",
                                  "ApproximateNumberOfMessagesNotVisible",
                                  "ApproximateNumberOfMessagesDelayed",
                                  "CreatedTimestamp",
                                  "LastModifiedTimestamp"};
constexpr BytesView standard_retention = "345600", standard_key_reuse = "300", tags_name = "tags";
constexpr int64_t receives_max = 1000;

const Setting* setting_named(BytesView name) {
  const auto found = std::ranges::find(settings, name, &Setting::name);
  return found != std::end(settings) ? found : nullptr;
}

Bytes argument_for(BytesView attribute) { return Bytes(sqs_argument_prefix).append(attribute); }

/// Returns it as AWS does, with a number for the count.
Checked<Bytes> check_redrive_policy(BytesView text, BytesView queue) {
  const auto refuse = [&](std::string_view why) {
    return fault("InvalidParameterValueException", "Value {} for parameter RedrivePolicy is invalid. Reason: {}.", text,
                 why);
  };
  const std::optional<json::object> policy = parse_json_object(text);
  if (!policy) return refuse("Redrive policy is not a valid JSON map");
  const Parameters members(*policy);
  for (const BytesView name : {"deadLetterTargetArn", "maxReceiveCount"})
    if (!policy->contains(name))
      return refuse(fmt::format("Redrive policy does not contain mandatory attribute: {}", name));
  const int64_t count = members.number("maxReceiveCount").value_or(std::nullopt).value_or(0);
  if (count < 1 || count > receives_max)
    return refuse(fmt::format("Invalid value for maxReceiveCount: {}, valid values are from 1 to 1000 both inclusive",
                              json::serialize(policy->at("maxReceiveCount"))));
  const BytesView arn = members.text("deadLetterTargetArn").value_or("");
  const std::optional<BytesView> target = name_in_arn("sqs", arn);
  if (!target) return refuse("Invalid value for deadLetterTargetArn");
  if (is_fifo(*target) != is_fifo(queue)) return refuse("Dead-letter queue must be same type of queue as the source");
  return json::serialize(json::object{{"deadLetterTargetArn", arn}, {"maxReceiveCount", count}});
}

bool is_allow_policy(const json::object& policy) {
  const Parameters members(policy);
  const BytesView permission = members.text("redrivePermission").value_or("");
  const size_t sources = members.texts("sourceQueueArns").size();
  return permission == "byQueue" ? sources >= 1 && sources <= 10
                                 : sources == 0 && (permission == "allowAll" || permission == "denyAll");
}

}  // namespace

bool is_plain_name(BytesView name, size_t most) {
  const auto is_plain = [](char c) {
    return is_digit(c) || (to_lower(c) >= 'a' && to_lower(c) <= 'z') || c == '-' || c == '_';
  };
  return !name.empty() && name.size() <= most && std::ranges::all_of(name, is_plain);
}

std::string arn_of(BytesView service, BytesView region, BytesView name) {
  return fmt::format("arn:aws:{}:{}:{}:{}", service, region, account, name);
}

std::optional<BytesView> name_in_arn(BytesView service, BytesView arn) {
  BytesView parts[5];
  for (BytesView& part : parts) {
    const size_t colon = arn.find(':');
    if (colon == BytesView::npos) return std::nullopt;
    part = arn.substr(0, colon);
    arn.remove_prefix(colon + 1);
  }
  return parts[0] == "arn" && parts[2] == service && !arn.empty() ? std::optional(arn) : std::nullopt;
}

BytesView QueueAttributes::text(BytesView name) const {
  if (const BytesView stored = arguments_.text(argument_for(name)); !stored.empty()) return stored;
  if (name == "KmsDataKeyReusePeriodSeconds" && !text("KmsMasterKeyId").empty()) return standard_key_reuse;
  const Setting* setting = setting_named(name);
  return setting != nullptr && (!setting->needs_fifo || is_fifo(queue_)) ? setting->otherwise : "";
}

/// A client of AMQP may have written anything.
int64_t QueueAttributes::number(BytesView name) const {
  const BytesView digits = text(name);
  int64_t value = 0;
  std::from_chars(digits.begin(), digits.end(), value);
  return std::clamp(value, setting_named(name)->least, setting_named(name)->most);
}

std::optional<Redrive> QueueAttributes::redrive() const {
  const BytesView target = text(redrive_queue_attribute), digits = text(receives_max_attribute);
  Redrive found{.queue = Bytes(target)};
  std::from_chars(digits.begin(), digits.end(), found.receives_max);
  return target.empty() ? std::nullopt : std::optional(found);
}

/// `policy` is checked.
void QueueAttributes::put_redrive(BytesView policy) {
  const json::object document = parse_json_object(policy).value_or(json::object());
  const Parameters members(document);
  BytesView target = name_in_arn("sqs", members.text("deadLetterTargetArn").value_or("")).value_or("");
  // Its messages would circle without being received.
  if (target == queue_) target = "";
  put(redrive_queue_attribute, target);
  put(receives_max_attribute, target.empty() ? "" : std::to_string(**members.number("maxReceiveCount")));
}

bool QueueAttributes::allows_source(BytesView queue) const {
  const json::object policy = parse_json_object(text("RedriveAllowPolicy")).value_or(json::object());
  const Parameters members(policy);
  if (members.text("redrivePermission").value_or("allowAll") == "allowAll") return true;
  return std::ranges::any_of(members.texts("sourceQueueArns"),
                             [&](BytesView arn) { return name_in_arn("sqs", arn) == queue; });
}

json::object QueueAttributes::all(const proto::QueueState& state, BytesView region) const {
  json::object found;
  found["QueueArn"] = arn_of("sqs", region, queue_);
  found["ApproximateNumberOfMessages"] = std::to_string(state.ready());
  found["ApproximateNumberOfMessagesNotVisible"] = std::to_string(state.unacknowledged());
  found["ApproximateNumberOfMessagesDelayed"] = std::to_string(count_in(state, proto::Schedule::DELAYED));
  const auto add = [&](BytesView name) {
    if (const BytesView value = text(name); !value.empty() && is_xml_text(value)) found[name] = value;
  };
  add("CreatedTimestamp");
  add("LastModifiedTimestamp");
  for (const Setting& each : settings) add(each.name);
  return found;
}

bool QueueAttributes::is_known(BytesView name) {
  return setting_named(name) != nullptr || std::ranges::count(reported, name) > 0;
}

/// Returns what is stored.
Checked<Bytes> QueueAttributes::check(BytesView name, BytesView value, bool creates) const {
  const Setting* setting = setting_named(name);
  if (setting != nullptr && setting->needs_fifo && !is_fifo(queue_) && setting->type == Setting::Type::choice)
    return fault("InvalidAttributeName", "You can specify the {} only when FifoQueue is set to true.", name);
  if (setting == nullptr || (setting->needs_fifo && !is_fifo(queue_)))
    return fault("InvalidAttributeName", "Unknown Attribute {}.", name);
  if (name == "FifoQueue" && !creates && folded(value) != "true")
    return fault("InvalidAttributeValue",
                 "Invalid value for the parameter FifoQueue. Reason: Modifying queue type is not supported.");
  const auto invalid = [&] { return fault("InvalidAttributeValue", "Invalid value for the parameter {}.", name); };
  switch (setting->type) {
    case Setting::Type::number: {
      const auto number = parse_as<int64_t>(value);
      if (!number || *number < setting->least || *number > setting->most) return invalid();
      return std::to_string(*number);
    }
    case Setting::Type::flag:
      if (folded(value) != "true" && folded(value) != "false") return invalid();
      return folded(value);
    case Setting::Type::choice:
      if (value != setting->otherwise && value != setting->other_choice) return invalid();
      return Bytes(value);
    case Setting::Type::document: {
      if (value.empty()) return Bytes();
      if (name == "RedrivePolicy") return check_redrive_policy(value, queue_);
      const std::optional<json::object> document = parse_json_object(value);
      if (!document || (name == "RedriveAllowPolicy" && !is_allow_policy(*document))) return invalid();
      return json::serialize(*document);
    }
    case Setting::Type::text:
      break;
  }
  return Bytes(value);
}

Checked<void> QueueAttributes::set(const std::vector<std::pair<BytesView, BytesView>>& given, bool creates,
                                   WallTime now) {
  const std::string seconds = std::to_string(now.us / 1'000'000);
  if (creates) put("CreatedTimestamp", seconds);
  if (creates) put("MessageRetentionPeriod", standard_retention);
  put("LastModifiedTimestamp", seconds);
  for (const auto& [name, value] : given) {
    TRY(const Bytes checked, check(name, value, creates));
    put(name, checked);
    if (name == "RedrivePolicy") put_redrive(checked);
  }
  if (text("FifoThroughputLimit") == "perMessageGroupId" && text("DeduplicationScope") != "messageGroup")
    return fault("InvalidAttributeValue",
                 "Invalid value for the parameter FifoThroughputLimit. Reason: perMessageGroupId needs the "
                 "DeduplicationScope messageGroup.");
  return {};
}

void QueueAttributes::put(BytesView name, BytesView value) {
  if (value.empty()) return arguments_.erase(argument_for(name));
  arguments_.set(argument_for(name), Field::of_text(value));
}

FieldTable QueueAttributes::tags() const { return tags_in(arguments_.find(argument_for(tags_name))); }

void QueueAttributes::set_tags(const FieldTable& tags) {
  arguments_.erase(argument_for(tags_name));
  if (!tags.entries.empty()) arguments_.set(argument_for(tags_name), tags_field(tags));
}

/// A tag with a long key is stored without a name, as an array of its key and its value.
Field tags_field(const FieldTable& tags) {
  FieldTable stored = tags;
  for (auto& [key, value] : stored.entries)
    if (key.size() > UINT8_MAX) value = Field::of_array({Field::of_text(std::exchange(key, {})), value});
  return stored.as_field();
}

FieldTable tags_in(const Field* stored) {
  FieldTable tags = stored != nullptr ? FieldTable::in(*stored) : FieldTable();
  for (auto& tag : tags.entries)
    if (const std::vector<Field> pair = tag.second.items(); tag.first.empty() && pair.size() == 2)
      tag = {pair[0].content, pair[1]};
  return tags;
}

std::string add_tag(FieldTable& tags, BytesView key, BytesView value) {
  constexpr size_t tags_max = 50, key_characters_max = 128, value_characters_max = 256;
  if (key.empty() || count_characters(key) > key_characters_max || count_characters(value) > value_characters_max)
    return "A tag's key has 1 to 128 characters, and its value at most 256.";
  tags.set(key, Field::of_text(value));
  return tags.entries.size() > tags_max ? "Too many tags: there may be 50." : "";
}

}  // namespace asterism::queues::aws
