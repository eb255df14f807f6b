#include "services/queues/stomp/headers.h"

#include <set>

namespace asterism::queues::stomp {

namespace {

constexpr std::pair<BytesView, std::optional<Bytes> Properties::*> text_headers[] = {
    {"content-type", &Properties::content_type},
    {"content-encoding", &Properties::content_encoding},
    {"correlation-id", &Properties::correlation_id},
    {"reply-to", &Properties::reply_to},
    {"expiration", &Properties::expiration},
    {"amqp-message-id", &Properties::message_id},
    {"type", &Properties::type},
    {"user-id", &Properties::user_id},
    {"app-id", &Properties::app_id}};

/// They are read otherwise, or are the server's to set.
constexpr BytesView other_headers[] = {"destination",
                                       "destination-type",
                                       "content-length",
                                       "receipt",
                                       "transaction",
                                       "persistent",
                                       "priority",
                                       "expires",
                                       "message-id",
                                       "subscription",
                                       "ack",
                                       "redelivered",
                                       "AMQ_SCHEDULED_DELAY",
                                       "AMQ_SCHEDULED_TIME",
                                       "JMSXGroupID"};
constexpr BytesView numeric_arguments[] = {"x-message-ttl",      "x-expires",      "x-max-length",
                                           "x-max-length-bytes", "x-max-priority", "x-delivery-limit"};
constexpr BytesView text_arguments[] = {"x-dead-letter-exchange", "x-dead-letter-routing-key", "x-overflow",
                                        "x-queue-type", "x-dead-letter-strategy"};
constexpr uint64_t time_ms_max = INT64_MAX / 4000;
constexpr BytesView single_consumer_header = "x-single-active-consumer";

std::optional<Bytes> text_from(const Field& field) {
  if (field.integer()) return fmt::to_string(*field.integer());
  if (field.real()) return fmt::to_string(*field.real());
  if (field.flag()) return fmt::to_string(*field.flag());
  return field.text() ? std::optional(field.content) : std::nullopt;
}

}  // namespace

Result<Sent> Sent::from(const Frame& send, WallTime now) {
  const bool repeats = send.header("AMQ_SCHEDULED_REPEAT").value_or("0") != "0";
  if (repeats || !send.header("AMQ_SCHEDULED_CRON").value_or("").empty())
    return fail(ErrorCode::unsupported, "AMQ_SCHEDULED_REPEAT and AMQ_SCHEDULED_CRON are not supported");
  Sent sent{.message = {.body = send.body,
                        .group = send.header("JMSXGroupID").value_or(""),
                        .deduplication_id = send.header(deduplication_header).value_or("")}};
  Properties& properties = sent.properties;
  std::set<BytesView> seen(std::begin(other_headers), std::end(other_headers));
  for (const auto& [name, value] : send.headers) {
    if (!seen.insert(name).second) continue;
    const auto* known = std::ranges::find(text_headers, name, [](const auto& each) { return each.first; });
    const bool is_property = known != std::end(text_headers);
    if ((is_property ? value : name).size() > UINT8_MAX)
      return fail(ErrorCode::invalid_argument, "the {} of the header '{:.40}' has more than 255 bytes",
                  is_property ? "value" : "name", name);
    if (is_property) properties.*known->second = value;
    if (!is_property)
      (properties.headers ? *properties.headers : properties.headers.emplace())
          .entries.emplace_back(name, Field::of_text(value));
  }
  properties.timestamp = now.us / 1'000'000;
  (properties.headers ? *properties.headers : properties.headers.emplace())
      .set(timestamp_header, Field::of_integer(now.us / 1000));
  // So JMS tells a text from bytes.
  if (!properties.content_type && !send.header("content-length")) properties.content_type = "text/plain";
  if (const auto persistent = send.header("persistent"))
    properties.delivery_mode = persistent == "true" ? persistent_mode : transient_mode;
  TRY(properties.priority, send.number("priority", UINT8_MAX));
  TRY(const auto expires_ms, send.number("expires", time_ms_max));
  if (expires_ms > 0)
    properties.expiration =
        std::to_string(std::clamp<int64_t>(static_cast<int64_t>(*expires_ms) - now.us / 1000, 0, ttl_ms_max));
  TRY(const auto delay_ms, send.number("AMQ_SCHEDULED_DELAY", time_ms_max));
  TRY(const auto time_ms, send.number("AMQ_SCHEDULED_TIME", time_ms_max));
  if (delay_ms) sent.message.due_us = now.us + static_cast<int64_t>(*delay_ms) * 1000;
  if (time_ms) sent.message.due_us = static_cast<int64_t>(*time_ms) * 1000;
  return sent;
}

Status add_message(const Message& message, Frame& frame) {
  TRY(const Properties properties, Properties::decode(message.properties));
  for (const auto& [name, member] : text_headers)
    if (properties.*member) frame.headers.emplace_back(name, *(properties.*member));
  if (properties.delivery_mode)
    frame.headers.emplace_back("persistent", fmt::to_string(properties.delivery_mode == persistent_mode));
  if (properties.priority) frame.headers.emplace_back("priority", std::to_string(*properties.priority));
  const bool has_own_timestamp = properties.headers && properties.headers->find("timestamp") != nullptr;
  if (const auto ms = properties.timestamp_ms(); ms && !has_own_timestamp)
    frame.headers.emplace_back("timestamp", std::to_string(*ms));
  if (const auto ms = properties.expiry_ms()) frame.headers.emplace_back("expires", std::to_string(*ms));
  if (!message.group.empty()) frame.headers.emplace_back("JMSXGroupID", message.group);
  frame.headers.emplace_back("content-length", std::to_string(message.body_bytes()));
  frame.body = message.body;
  if (!properties.headers) return {};
  // Some clients take the last header of a name.
  std::set<Bytes> names{"ack", "receipt", Bytes(timestamp_header)};
  for (const auto& [name, value] : frame.headers) names.insert(name);
  for (const auto& [name, field] : properties.headers->entries)
    if (auto text = text_from(field); text && !name.empty() && names.insert(name).second)
      frame.headers.emplace_back(name, std::move(*text));
  return {};
}

bool is_true(std::optional<BytesView> header) { return header == "true" || header == "True"; }

Result<FieldTable> queue_arguments(const Frame& frame) {
  FieldTable arguments;
  for (const BytesView name : numeric_arguments) {
    TRY(const auto number, frame.number(name, INT64_MAX));
    if (number) arguments.set(name, Field::of_integer(static_cast<int64_t>(*number)));
  }
  for (const BytesView name : text_arguments)
    if (const auto text = frame.header(name)) arguments.set(name, Field::of_text(*text));
  if (is_true(frame.header(single_consumer_header)) || is_true(frame.header("activemq.exclusive")))
    arguments.set(single_consumer_header, Field::of_flag(true));
  return arguments;
}

}  // namespace asterism::queues::stomp
