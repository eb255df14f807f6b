#include "services/queues/openwire/translation.h"

#include <zlib.h>

#include <algorithm>
#include <charconv>

#include "engine/base/large_bytes.h"
#include "engine/base/utf8.h"
#include "engine/base/work.h"
#include "services/queues/amqp1/sections.h"
#include "services/queues/limits.h"

namespace asterism::queues::openwire {

namespace {

constexpr BytesView queue_prefix = "/queue/", existing_queue_prefix = "/amq/queue/", topic_prefix = "/topic/";
/// Clients begin the names of temporary destinations with this.
constexpr BytesView generated_prefix = "ID:";
constexpr BytesView delay_property = "AMQ_SCHEDULED_DELAY";
constexpr BytesView object_content_type = "application/x-java-serialized-object";
constexpr size_t length_bytes = sizeof(uint32_t);
constexpr uint8_t priority_max = 9;
/// They hold what OpenWire has in fields, or are the broker's own.
constexpr BytesView hidden_headers[] = {timestamp_header, long_correlation_header, long_type_header,
                                        group_sequence_header, origin_header};

/// What only OpenWire can express of a message. It is stored as Message::openwire_envelope and the fields in this
/// order, each as on the wire.
struct Envelope {
  Type type = Type::bytes_message;
  bool has_content = true, is_compressed = false;
  MessageKey key{};

  Bytes encode() const {
    Bytes bytes(1, Message::openwire_envelope);
    Writer out(bytes);
    out.u8(static_cast<uint8_t>(type));
    out.flag(has_content);
    out.flag(is_compressed);
    key.producer.write(out);
    out.i64(key.sequence);
    return bytes;
  }

  /// None for a message of another protocol.
  static std::optional<Envelope> decode(BytesView bytes) {
    Reader in(bytes);
    if (in.u8() != Message::openwire_envelope) return std::nullopt;
    const Envelope envelope{.type = static_cast<Type>(in.u8()),
                            .has_content = in.flag(),
                            .is_compressed = in.flag(),
                            .key = {.producer = Id::read(in), .sequence = in.i64()}};
    const bool is_valid = !in.failed() && envelope.type >= Type::message && envelope.type <= Type::text_message;
    return is_valid ? std::optional(envelope) : std::nullopt;
  }
};

/// The first `size` bytes of a stream of zlib.
Result<Bytes> inflate_front(BytesView packed, size_t size) {
  constexpr size_t deflate_ratio_max = 1032;
  if (size > inline_body_bytes_max + length_bytes)
    return fail(ErrorCode::too_large, "a message has at most {} MiB before its compression",
                inline_body_bytes_max >> 20);
  const auto malformed = [] { return fail(ErrorCode::corrupt, "a compressed message is malformed"); };
  if (size > packed.size() * deflate_ratio_max) return malformed();
  Bytes plain(size, '\0');
  uLongf filled = size;
  const int status = uncompress(reinterpret_cast<Bytef*>(plain.data()), &filled,
                                reinterpret_cast<const Bytef*>(packed.data()), packed.size());
  if (size > 0 && (filled != size || (status != Z_OK && status != Z_BUF_ERROR))) return malformed();
  return plain;
}

/// Removes the first characters from the text, and returns them. It parts no pair of surrogates.
BytesView take_characters(BytesView& text) {
  constexpr size_t taken_bytes_max = 32 << 10, surrogate_bytes = 3, converted_bytes_per_work = 16;
  BytesView taken = cut_utf8(text, taken_bytes_max);
  const BytesView next = text.substr(taken.size());
  const bool precedes_low_surrogate = next >= "\xED\xB0" && next < "\xEE";
  if (precedes_low_surrogate) taken = text.substr(0, taken.size() + surrogate_bytes);
  text.remove_prefix(taken.size());
  spend_work(taken.size() / converted_bytes_per_work);
  return taken;
}

void append_converted(Bytes& out, BytesView text, Bytes (*convert)(BytesView)) {
  out.reserve(out.size() + text.size() + text.size() / 64);
  while (!text.empty()) append_in_slices(out, convert(take_characters(text)));
}

/// A text is its length and its bytes, which are compressed together.
Result<Bytes> text_in(BytesView content, bool is_compressed) {
  Bytes inflated;
  if (is_compressed) {
    TRY(const Bytes length, inflate_front(content, length_bytes));
    TRY(inflated, inflate_front(content, length_bytes + Reader(length).u32_be()));
    content = inflated;
  }
  Reader in(content);
  const BytesView text = in.raw(in.u32_be());
  if (in.failed()) return fail(ErrorCode::corrupt, "a text message is malformed");
  Bytes converted;
  append_converted(converted, text, from_java_utf);
  return converted;
}

Result<Bytes> body_of(const JmsMessage& sent) {
  const BytesView content = sent.content.value_or("");
  if (content.empty()) return Bytes();
  if (sent.type == Type::text_message) return text_in(content, sent.is_compressed);
  if (sent.type != Type::bytes_message || !sent.is_compressed) return copy_in_slices(content);
  Reader in(content);
  const size_t size = in.u32_be();
  return inflate_front(in.rest(), size);
}

/// 0 if it is missing.
Result<int64_t> scheduling_number(const FieldTable& headers, BytesView name) {
  const Field* field = headers.find(name);
  if (field == nullptr || field->is_void()) return 0;
  int64_t number = field->integer().value_or(-1);
  if (const auto text = field->text(); text && std::from_chars(text->begin(), text->end(), number).ptr != text->end())
    number = -1;
  if (number < 0 || std::cmp_greater(number, ttl_ms_max))
    return fail(ErrorCode::invalid_argument, "{} must be a number from 0 to {}", name, ttl_ms_max);
  return number;
}

/// Removes the property, so that a consumer which forwards the message does not delay it again.
Result<int64_t> take_scheduled_delay_ms(FieldTable& headers) {
  if (scheduling_number(headers, "AMQ_SCHEDULED_REPEAT") != 0 || !headers.text("AMQ_SCHEDULED_CRON").empty())
    return fail(ErrorCode::unsupported, "AMQ_SCHEDULED_REPEAT and AMQ_SCHEDULED_CRON are not supported");
  TRY(const int64_t delay_ms, scheduling_number(headers, delay_property));
  headers.erase(delay_property);
  return delay_ms;
}

/// A text that is too long for its property goes into the header.
std::optional<Bytes> short_or_header(const std::optional<Bytes>& text, BytesView header, FieldTable& headers) {
  if (!text || text->size() <= UINT8_MAX) return text;
  headers.set(header, Field::of_text(*text));
  return std::nullopt;
}

std::optional<Bytes> property_or_header(const std::optional<Bytes>& text, BytesView header, const FieldTable& headers) {
  return text || headers.find(header) == nullptr ? text : Bytes(headers.text(header));
}

Bytes text_of(const MessageId& id) {
  const Id& producer = id.key.producer;
  if (id.text) return *id.text;
  return fmt::format("{}:{}:{}:{}", producer.connection, producer.session, producer.value, id.key.sequence);
}

/// Of a message that another protocol has sent.
bool is_text(const Message& stored, const Properties& properties) {
  constexpr char amqp_1_string[] = {Message::amqp_1_envelope, 's', '\0'};  // see amqp1/sections.cc
  const bool is_marked = properties.content_type.value_or("").starts_with("text/") ||
                         stored.envelope.starts_with(amqp_1_string) ||
                         stored.envelope.starts_with(Message::sqs_envelope);
  for (BytesView rest = stored.body; is_marked && !rest.empty();)
    if (!is_utf8(take_characters(rest))) return false;
  return is_marked;
}

/// 0 where the timestamp need not be the beginning of the time to live, since a client would drop the message early.
int64_t expiration_of(const Message& stored, const Properties& properties) {
  if (!properties.expiration) return 0;
  if (stored.envelope.starts_with(Message::amqp_1_envelope)) return amqp1::expiry_ms_of(stored).value_or(0);
  const bool has_exact_timestamp = properties.headers && properties.headers->find(timestamp_header) != nullptr;
  return has_exact_timestamp ? properties.expiry_ms().value_or(0) : 0;
}

}  // namespace

Bytes address_of(const JmsDestination& destination) {
  if (destination.is_topic()) return Bytes(topic_prefix) + destination.name;
  if (destination.is_temporary()) return Bytes(existing_queue_prefix) + destination.name;
  // Such a name is the address of another protocol's reply-to.
  if (destination.name.starts_with('/')) return destination.name;
  return Bytes(queue_prefix) + destination.name;
}

JmsDestination destination_at(BytesView address) {
  // Clients trim a name, and parse what follows a question mark or a comma.
  const auto named = [](Type type, BytesView name) {
    const bool is_blank = std::ranges::all_of(name, [](char each) { return static_cast<uint8_t>(each) <= ' '; });
    if (is_blank || name.find_first_of("?,") != BytesView::npos) return JmsDestination();
    return JmsDestination{.type = type, .name = Bytes(name)};
  };
  for (const auto& [scheme, type] : {std::pair(BytesView("queue://"), Type::queue), {"topic://", Type::topic}})
    if (address.starts_with(scheme)) return named(type, address.substr(scheme.size()));
  if (address.starts_with(topic_prefix)) {
    const BytesView name = address.substr(topic_prefix.size());
    return named(name.starts_with(generated_prefix) ? Type::temporary_topic : Type::topic, name);
  }
  if (address.starts_with(Bytes(existing_queue_prefix).append(generated_prefix)))
    return named(Type::temporary_queue, address.substr(existing_queue_prefix.size()));
  return named(Type::queue, address.substr(address.starts_with(queue_prefix) ? queue_prefix.size() : 0));
}

Result<Arrived> Arrived::from(const JmsMessage& sent, WallTime now) {
  if (sent.properties.value_or("").size() > properties_bytes_max)
    return fail(ErrorCode::too_large, "the properties of a message have at most 127 KiB");
  TRY(FieldTable headers, sent.properties ? decode_map(*sent.properties) : FieldTable());
  TRY(const int64_t delay_ms, take_scheduled_delay_ms(headers));
  Arrived arrived{.group = sent.group.value_or(""), .deduplication_id = Bytes(headers.text(deduplication_header))};
  TRY(arrived.body, body_of(sent));
  if (delay_ms > 0) arrived.due_us = now.us + delay_ms * 1000;
  const bool is_inflated = sent.type == Type::text_message || sent.type == Type::bytes_message;
  const Envelope envelope{.type = sent.type,
                          .has_content = sent.content.has_value(),
                          .is_compressed = sent.is_compressed && !is_inflated,
                          .key = sent.id.key};
  arrived.envelope = envelope.encode();

  Properties& properties = arrived.properties;
  if (sent.type == Type::text_message) properties.content_type = "text/plain";
  if (sent.type == Type::object_message && !sent.is_compressed) properties.content_type = object_content_type;
  properties.delivery_mode = sent.is_persistent ? persistent_mode : transient_mode;
  properties.priority = sent.priority;
  properties.message_id = text_of(sent.id);
  properties.correlation_id = short_or_header(sent.correlation_id, long_correlation_header, headers);
  properties.type = short_or_header(sent.jms_type, long_type_header, headers);
  // Clients of AMQP 0-9-1 reply to the bare name of a queue.
  if (sent.reply_to.type != Type::null)
    properties.reply_to = sent.reply_to.type == Type::queue ? sent.reply_to.name : address_of(sent.reply_to);
  if (properties.message_id->size() > UINT8_MAX || properties.reply_to.value_or("").size() > UINT8_MAX)
    return fail(ErrorCode::too_large, "JMSMessageID and the address of JMSReplyTo have at most 255 bytes");
  if (sent.timestamp_ms > 0) {
    properties.timestamp = sent.timestamp_ms / 1000;
    headers.set(timestamp_header, Field::of_integer(sent.timestamp_ms));
  }
  if (sent.expiration_ms > 0) {
    // Both times are of the client's clock. As in ActiveMQ, a delay does not use up the time to live.
    const int64_t sent_ms = sent.timestamp_ms > 0 ? sent.timestamp_ms : now.us / 1000;
    const int64_t ttl_ms = std::clamp<int64_t>(sent.expiration_ms - sent_ms, 0, ttl_ms_max);
    properties.expiration = std::to_string(std::min<int64_t>(ttl_ms + delay_ms, ttl_ms_max));
  }
  if (sent.group_sequence != 0) headers.set(group_sequence_header, Field::of_integer(sent.group_sequence));
  properties.headers = std::move(headers);
  return arrived;
}

Message Arrived::message() const {
  return {.body = body, .group = group, .deduplication_id = deduplication_id, .due_us = due_us, .envelope = envelope};
}

Status Leaving::read(const Message& stored) {
  TRY(Properties properties, Properties::decode(stored.properties));
  message.id.text = properties.message_id;
  message.timestamp_ms = properties.timestamp_ms().value_or(0);
  message.expiration_ms = expiration_of(stored, properties);
  message.is_persistent = properties.delivery_mode == persistent_mode;
  message.priority =
      static_cast<uint8_t>(std::min<uint64_t>(properties.priority.value_or(default_priority), priority_max));
  message.reply_to = destination_at(properties.reply_to.value_or(""));
  message.user_id = properties.user_id;
  if (!stored.group.empty()) message.group = stored.group;

  FieldTable headers = std::move(properties.headers).value_or(FieldTable());
  message.correlation_id = property_or_header(properties.correlation_id, long_correlation_header, headers);
  message.jms_type = property_or_header(properties.type, long_type_header, headers);
  if (const Field* sequence = headers.find(group_sequence_header))
    message.group_sequence = static_cast<int32_t>(sequence->integer().value_or(0));
  message.original_destination = destination_at(headers.text("x-first-death-queue"));
  for (const BytesView name : hidden_headers) headers.erase(name);
  if (!headers.entries.empty()) message.properties = properties_ = encode_map(headers);

  if (const std::optional<Field> body = amqp1::structured_body_of(stored)) {
    const bool is_map = body->type == 'F';
    message.type = is_map ? Type::map_message : Type::stream_message;
    converted = is_map ? encode_map(FieldTable::in(*body)) : encode_stream(body->items());
    message.content = converted.view();
    return {};
  }
  std::optional<Envelope> envelope = Envelope::decode(stored.envelope);
  if (!envelope && properties.content_type == object_content_type) envelope = Envelope{.type = Type::object_message};
  if (!envelope) envelope = Envelope{.type = is_text(stored, properties) ? Type::text_message : Type::bytes_message};
  message.type = envelope->type;
  message.is_compressed = envelope->is_compressed;
  if (headers.find("x-death") == nullptr) message.id.key = envelope->key;
  if (!envelope->has_content) return {};
  message.content = stored.body;
  if (message.type != Type::text_message) return {};
  Bytes content(length_bytes, '\0');
  append_converted(content, stored.body, to_java_utf);
  store_big_endian(content.data(), static_cast<uint32_t>(content.size() - length_bytes));
  converted = std::move(content);
  message.content = converted.view();
  return {};
}

}  // namespace asterism::queues::openwire
