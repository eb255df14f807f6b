// The actions of SNS that send messages to the queues of a topic.
#include <boost/json.hpp>

#include "engine/base/base64.h"
#include "engine/base/utf8.h"
#include "engine/runtime/slices.h"
#include "front/http/json_members.h"
#include "services/queues/aws/envelope.h"
#include "services/queues/aws/filter_policy.h"
#include "services/queues/aws/http_subscriptions.h"
#include "services/queues/aws/signature.h"
#include "services/queues/aws/topics.h"
#include "services/queues/store/policy.h"

namespace asterism::queues::aws {

namespace {

constexpr size_t subject_characters_max = 100, published_entries_max = 10;
constexpr size_t parsed_bytes_per_work = 8;
constexpr size_t unlimited_queues_max = 16'384, room_checks_at_once = 64;

struct Notification {
  std::string id{}, sequence_number{};
  Bytes text{};
  std::map<BytesView, Bytes> texts_by_protocol{};  // of MessageStructure; other protocols get `text`
  std::optional<BytesView> subject{};
  proto::SqsEnvelope envelope{};
  Bytes deduplication_id{};  // for the queues, which may have other topics too
  size_t bytes = 0;

  /// The subscription may be null.
  const Bytes& text_for(const Binding* subscription) const {
    const bool is_http = subscription != nullptr && is_http_subscription(*subscription);
    const auto own =
        texts_by_protocol.find(is_http ? sns_attribute(subscription->decoded_arguments, "Protocol") : "sqs");
    return own != texts_by_protocol.end() ? own->second : text;
  }
};

size_t message_bytes_max_of(const Topic& topic) {
  return topic_message_size(sns_attribute(topic.arguments, "MaximumMessageSize")).value_or(standard_topic_message_size);
}

Checked<void> read_texts(const Parameters& entry, Notification& notification) {
  const BytesView message = entry.text("Message").value_or("");
  if (message.empty()) return invalid_parameter("Empty message");
  notification.text = message;
  if (entry.text("MessageStructure") != "json") return {};
  const auto by_protocol = parse_json_object(message);
  if (!by_protocol) return invalid_parameter("Message Structure - JSON message body failed to parse");
  const Parameters texts(*by_protocol);
  if (!texts.text("default")) return invalid_parameter("Message Structure - No default entry in JSON message body");
  notification.text = *texts.text("default");
  for (const BytesView protocol : {"sqs", "http", "https"})
    if (const auto own = texts.text(protocol)) notification.texts_by_protocol[protocol] = *own;
  return {};
}

Checked<void> read_ordering(const Parameters& entry, const Topic& topic, proto::SqsEnvelope& envelope) {
  const auto group = entry.text("MessageGroupId"), id = entry.text("MessageDeduplicationId");
  if (group && !is_token(*group)) return invalid_parameter("MessageGroupId");
  if (id && !is_token(*id)) return invalid_parameter("MessageDeduplicationId");
  envelope.set_group(Bytes(group.value_or("")));
  if (!is_fifo(topic.name) && id)
    return invalid_parameter(
        "MessageDeduplicationId Reason: The request includes MessageDeduplicationId parameter that is not valid for "
        "this topic type");
  if (!is_fifo(topic.name)) return {};
  if (!group) return invalid_parameter("The MessageGroupId parameter is required for FIFO topics");
  if (!id && sns_attribute(topic.arguments, "ContentBasedDeduplication") != "true")
    return invalid_parameter(
        "The topic should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly");
  envelope.set_deduplication_id(id ? Bytes(*id) : to_hex(sha256(*entry.text("Message"))));
  return {};
}

Checked<Notification> notification_in(const Call& call, const Parameters& entry, const Topic& topic) {
  Notification made{.id = call.endpoint.new_uuid(), .subject = entry.text("Subject")};
  if (made.subject && (made.subject->empty() || !is_utf8(*made.subject) ||
                       count_characters(*made.subject) > subject_characters_max || made.subject->contains('\n')))
    return invalid_parameter("Subject");
  TRY_STATUS(read_texts(entry, made));
  if (!is_utf8(made.text)) return invalid_parameter("Message Reason: it is not UTF-8");
  TRY(*made.envelope.mutable_attributes(), attributes_in(entry.map("MessageAttributes"), true));
  made.bytes = entry.text("Message")->size() + bytes_of(made.envelope.attributes());
  TRY_STATUS(read_ordering(entry, topic, made.envelope));
  made.envelope.set_sent_us(call.endpoint.now().us);
  made.envelope.set_trace_header(call.trace_header);
  if (call.session.user()) made.envelope.set_sender(call.session.user()->role());
  if (!is_fifo(topic.name)) return made;
  const bool is_by_group = sns_attribute(topic.arguments, "FifoThroughputScope") == "MessageGroup";
  made.deduplication_id = sha256(
      fmt::format("{} {} {}", topic.name, is_by_group ? made.envelope.group() : "", made.envelope.deduplication_id()));
  call.endpoint.last_sequence_us = std::max(call.endpoint.last_sequence_us + 1, made.envelope.sent_us());
  made.sequence_number = fmt::format("1{:019}", call.endpoint.last_sequence_us);
  return made;
}

Result<json::object> attribute_values(const Attributes& attributes) {
  json::object values;
  for (const auto& each : attributes) {
    const bool is_number = each.type().starts_with("Number");
    if (is_number || each.type() == "String.Array") {
      TRY(json::value value, parse_filter_subject(each.value()));
      if (const auto number = number_in(each.value()); is_number && value.is_null() && number) value = *number;
      values[each.name()] = std::move(value);
    } else if (each.type().starts_with("String")) {
      values[each.name()] = each.value();
    }
  }
  return values;
}

/// What filter policies look at. Each part is parsed when the first policy needs it.
class FilterSubjects {
 public:
  explicit FilterSubjects(const Notification& notification) : notification_(notification) {}

  /// Errors: those of parse_filter_subject().
  Result<bool> pass(const Binding& subscription) {
    const BytesView stored = sns_attribute(subscription.decoded_arguments, "FilterPolicy");
    if (stored.empty()) return true;
    spend_work(stored.size() / parsed_bytes_per_work);
    boost::system::error_code error;
    const json::value policy = json::parse(stored, error);
    if (!policy.is_object()) return false;
    if (sns_attribute(subscription.decoded_arguments, "FilterPolicyScope") != "MessageBody") {
      if (!attributes_) {
        TRY(const json::object values, attribute_values(notification_.envelope.attributes()));
        attributes_.emplace(values);
      }
      return attributes_->matches(policy.get_object());
    }
    const Bytes& text = notification_.text_for(&subscription);
    const bool is_parsed = bodies_.contains(&text);
    std::optional<FilterSubject>& body = bodies_[&text];
    if (!is_parsed) {
      TRY(const json::value parsed, parse_filter_subject(text));
      if (parsed.is_object()) body.emplace(with_dots_nested(parsed).get_object());
    }
    return body && body->matches(with_dots_nested(policy).get_object());
  }

 private:
  const Notification& notification_;
  std::optional<FilterSubject> attributes_;
  std::map<const Bytes*, std::optional<FilterSubject>> bodies_;  // by the text; none if that is no JSON object
};

/// A queue, and the notifications that it gets.
struct Recipient {
  proto::QueueName queue{};
  const Binding* subscription = nullptr;  // null for a queue that is reached through another exchange
  std::vector<const Notification*> notifications{};
  bool has_shown_room = false;
};

/// It may give way.
Checked<std::vector<Recipient>> recipients_of(const Call& call, const Topic& topic,
                                              std::span<const Notification> notifications) {
  TRY(const VirtualHost* host, call.endpoint.broker.exchanges.topology().vhost(call.session.vhost()));
  std::map<BytesView, const Binding*> subscriptions;
  for (const Binding& each : topic.subscriptions) subscriptions[each.destination] = &each;
  const Bytes no_key;
  std::vector<Recipient> recipients;
  for (const auto& [queue, id] : route(*host, topic.name, {&no_key, 1}, nullptr))
    recipients.push_back({.queue = queue_name(call.session.vhost(), queue, id), .subscription = subscriptions[queue]});
  std::erase_if(recipients,
                [](const Recipient& each) { return each.subscription != nullptr && is_pending(*each.subscription); });
  for (const Notification& notification : notifications) {
    FilterSubjects subjects(notification);
    for (Recipient& each : recipients) {
      const Result<bool> passes = each.subscription == nullptr ? true : subjects.pass(*each.subscription);
      if (!passes) return invalid_parameter("Message Reason: {}", passes.error().message);
      if (*passes) each.notifications.push_back(&notification);
    }
  }
  std::erase_if(recipients, [](const Recipient& each) { return each.notifications.empty(); });
  return recipients;
}

Bytes wrapped_in_json(const Call& call, const Notification& notification, const Binding& subscription) {
  json::object body{{"Type", "Notification"}, {"MessageId", notification.id}};
  if (!notification.sequence_number.empty()) body["SequenceNumber"] = notification.sequence_number;
  body["TopicArn"] = arn_of("sns", call.region, subscription.source);
  if (notification.subject) body["Subject"] = *notification.subject;
  body["Message"] = notification.text_for(&subscription);
  body["Timestamp"] = iso_time({notification.envelope.sent_us()}, true);
  body["UnsubscribeURL"] = fmt::format("{}/?Action=Unsubscribe&SubscriptionArn={}", call.origin,
                                       subscription_arn(call.region, subscription));
  json::object attributes;
  for (const auto& each : notification.envelope.attributes())
    attributes[each.name()] = json::object{
        {"Type", each.type()}, {"Value", each.type().starts_with("Binary") ? to_base64(each.value()) : each.value()}};
  if (!attributes.empty()) body["MessageAttributes"] = std::move(attributes);
  return json::serialize(body);
}

bool takes_raw_messages(const Recipient& recipient) {
  return recipient.subscription == nullptr ||
         sns_attribute(recipient.subscription->decoded_arguments, "RawMessageDelivery") != "false";
}

Bytes body_for(const Call& call, const Notification& notification, const Recipient& recipient) {
  if (takes_raw_messages(recipient)) return notification.text_for(recipient.subscription);
  return wrapped_in_json(call, notification, *recipient.subscription);
}

Bytes message_for(const Call& call, const Notification& notification, const Topic& topic, const Recipient& recipient) {
  const Bytes& queue = recipient.queue.name();
  proto::SqsEnvelope envelope = notification.envelope;
  if (!takes_raw_messages(recipient)) envelope.clear_attributes();
  if (is_fifo(topic.name) && !is_fifo(queue)) envelope.clear_group();
  const Bytes body = body_for(call, notification, recipient);
  const bool is_http = recipient.subscription != nullptr && is_http_subscription(*recipient.subscription);
  const Message message{.exchange = topic.name,
                        .routing_key = is_http && !takes_raw_messages(recipient) ? notification_type : "",
                        .body = body,
                        .group = is_fifo(queue) ? BytesView(envelope.group()) : "",
                        .deduplication_id = notification.deduplication_id};
  return encode_with_envelope(message, is_http ? notification.id : call.endpoint.new_uuid(), envelope);
}

std::unexpected<Fault> refused_by_a_queue() {
  return std::unexpected(
      Fault("InternalError", "A queue of the topic has reached its maximal length, or its node is down.", 500));
}

Task<Checked<void>> check_room(Call& call, Recipient& recipient) {
  const proto::QueueName& queue = recipient.queue;
  const Result<proto::QueueInfo> info = co_await call.endpoint.broker.groups.describe(queue);
  if (!info && info.error().code == ErrorCode::not_found) co_return Checked<void>();  // it is about to be unbound
  if (!info) co_return std::unexpected(info.error());
  const proto::Policy& policy = info->definition().policy();
  if (!refuses_overflow(policy)) {
    auto& unlimited = call.endpoint.unlimited_queues;
    if (unlimited.size() >= unlimited_queues_max) unlimited.clear();
    unlimited[queue.name()] = info->definition().queue().id();
    co_return Checked<void>();
  }
  uint64_t bytes = 0;
  for (const Notification* each : recipient.notifications) bytes += body_for(call, *each, recipient).size();
  if (!has_room_for(*info, recipient.notifications.size(), bytes)) co_return refused_by_a_queue();
  recipient.has_shown_room = true;
  co_return Checked<void>();
}

/// SDKs repeat a call that fails, so it must fail before any queue has a copy.
Task<Checked<void>> check_all_take_it(Call& call, std::span<Recipient> recipients) {
  Broker& broker = call.endpoint.broker;
  std::vector<Recipient*> unchecked;
  for (Recipient& each : recipients) {
    if (!broker.groups.check_home(broker.groups.group_of(each.queue))) co_return refused_by_a_queue();
    const auto known = call.endpoint.unlimited_queues.find(each.queue.name());
    if (known == call.endpoint.unlimited_queues.end() || known->second != each.queue.id()) unchecked.push_back(&each);
  }
  Checked<void> verdict;
  const auto check_next_ones = [&]() -> Task<void> {
    while (verdict.has_value() && !unchecked.empty()) {
      Recipient& next = *unchecked.back();
      unchecked.pop_back();
      if (Checked<void> room = co_await check_room(call, next); !room) verdict = std::move(room);
    }
  };
  TaskGroup checks(broker.context.executor);
  while (checks.size() < std::min(unchecked.size(), room_checks_at_once)) checks.spawn(check_next_ones());
  co_await checks.join();
  co_return verdict;
}

Task<Checked<void>> distribute(Call& call, const Topic& topic, std::span<const Notification> notifications) {
  CO_TRY_STATUS(call.session.check(Permission::write, exchange_resources, topic.name));
  CO_TRY_STATUS(call.check_disk());
  Checked<std::vector<Recipient>> found;
  co_await in_slices([&] { found = recipients_of(call, topic, notifications); });
  CO_TRY(std::vector<Recipient> recipients, std::move(found));
  CO_TRY_STATUS(co_await check_all_take_it(call, recipients));
  Sender& sender = call.session.sender();
  const auto receipt = std::make_shared<Receipt>();
  Slicer slicer;
  for (const Recipient& recipient : recipients) {
    for (const Notification* notification : recipient.notifications) {
      co_await slicer.after_call();
      if (sender.is_full()) CO_TRY_STATUS(co_await sender.make_room());
      sender.enqueue(recipient.queue, message_for(call, *notification, topic, recipient), receipt,
                     {.has_shown_room = recipient.has_shown_room});
    }
  }
  CO_TRY_STATUS(co_await sender.drain());
  if (receipt->is_refused) {
    call.endpoint.unlimited_queues.clear();  // one of them may have got a limit
    co_return refused_by_a_queue();
  }
  call.endpoint.broker.published += notifications.size();
  co_return Checked<void>();
}

json::object published_json(const Notification& notification) {
  json::object answer{{"MessageId", notification.id}};
  if (!notification.sequence_number.empty()) answer["SequenceNumber"] = notification.sequence_number;
  return answer;
}

Task<Answer> publish(Call& call) {
  if (call.parameters.text("PhoneNumber")) co_return invalid_parameter("PhoneNumber Reason: only topics are supported");
  CO_TRY(const BytesView name, sns_resource(call, call.parameters.text("TargetArn") ? "TargetArn" : "TopicArn"));
  CO_TRY(const Topic topic, co_await find_topic(call, Bytes(name)));
  CO_TRY(const Notification notification, notification_in(call, call.parameters, topic));
  if (notification.bytes > message_bytes_max_of(topic)) co_return invalid_parameter("Message too long");
  CO_TRY_STATUS(co_await distribute(call, topic, {&notification, 1}));
  co_return published_json(notification);
}

Checked<void> check_entry_ids(const std::vector<Parameters>& entries) {
  if (entries.empty()) return fault("EmptyBatchRequest", "The batch request doesn't contain any entries.");
  if (entries.size() > published_entries_max)
    return fault("TooManyEntriesInBatchRequest", "The batch request contains more entries than permissible.");
  std::set<BytesView> ids;
  for (const Parameters& entry : entries) {
    const BytesView id = entry.text("Id").value_or("");
    if (!is_plain_name(id, 80))
      return fault("InvalidBatchEntryId", "The Id of a batch entry in the batch request {}: {}",
                   id.size() > 80 ? "is too long" : "contains an impermissible character", id);
    if (!ids.insert(id).second)
      return fault("BatchEntryIdsNotDistinct", "Two or more batch entries in the request have the same Id.");
  }
  return {};
}

Task<Answer> publish_batch(Call& call) {
  CO_TRY(const BytesView name, sns_resource(call, "TopicArn"));
  const std::vector<Parameters> entries = call.parameters.entries("PublishBatchRequestEntries");
  CO_TRY_STATUS(check_entry_ids(entries));
  CO_TRY(const Topic topic, co_await find_topic(call, Bytes(name)));
  std::vector<Notification> notifications;
  json::array successful;
  size_t bytes = 0;
  for (const Parameters& entry : entries) {
    CO_TRY(Notification notification, notification_in(call, entry, topic));
    bytes += notification.bytes;
    successful.emplace_back(published_json(notification)).as_object()["Id"] = *entry.text("Id");
    notifications.push_back(std::move(notification));
  }
  if (bytes > message_bytes_max_of(topic))
    co_return fault("BatchRequestTooLong", "The length of all the messages put together is more than the limit.");
  CO_TRY_STATUS(co_await distribute(call, topic, notifications));
  json::object answer;
  answer["Successful"] = std::move(successful);
  answer["Failed"].emplace_array();
  co_return answer;
}

}  // namespace

std::span<const Action> publish_actions() {
  static constexpr Action all[] = {{"Publish", publish}, {"PublishBatch", publish_batch}};
  return all;
}

}  // namespace asterism::queues::aws
