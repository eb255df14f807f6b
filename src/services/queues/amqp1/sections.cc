#include "services/queues/amqp1/sections.h"

#include <set>

#include "engine/base/utf8.h"
#include "services/queues/limits.h"

namespace asterism::queues::amqp1 {

namespace {

constexpr size_t sections_max = 4'000'000;

/// The envelope is the letter, one of these, the sections before the body with their size, and the footer.
enum class BodyForm : char { data = 'd', string = 's', null = 'n', sections = 'r' };

// clang-format off
enum PropertyField : uint8_t {
  message_id, user_id, to, subject, reply_to, correlation_id, content_type, content_encoding, absolute_expiry_time,
  creation_time, group_id, group_sequence, property_fields
};
// clang-format on

/// The codes of AMQP 1.0 and the letters of 0-9-1 for the types that have the same bytes.
constexpr std::pair<uint8_t, char> alike_types[] = {{0x56, 't'}, {0x51, 'b'}, {0x50, 'B'}, {0x61, 's'}, {0x60, 'u'},
                                                    {0x71, 'I'}, {0x70, 'i'}, {0x81, 'l'}, {0x72, 'f'}, {0x82, 'd'}};

constexpr uint8_t small_int_code = 0x54, char_code = 0x73;

std::optional<Bytes> short_text(const Value& value) {
  if (value.integer()) return std::to_string(static_cast<uint64_t>(*value.integer()));
  if (value.is_uuid()) return to_hex(value.content).insert(20, "-").insert(16, "-").insert(12, "-").insert(8, "-");
  return value.bytes() && value.content.size() <= UINT8_MAX ? std::optional(Bytes(value.content)) : std::nullopt;
}

Field field_from(const Value& value) {
  for (const auto& [code, letter] : alike_types)
    if (code == value.code) return {.type = letter, .content = Bytes(value.content)};
  if (value.flag()) return Field::of_flag(*value.flag());
  if (value.code == small_int_code)
    return {.type = 'I', .content = Field::of_integer(*value.integer()).content.substr(sizeof(int32_t))};
  if (value.integer()) return Field::of_integer(*value.integer());
  if (value.is_binary()) return {.type = 'x', .content = Bytes(value.content)};
  if (value.is_uuid()) return Field::of_text(*short_text(value));
  return value.bytes() ? Field::of_text(value.content) : Field();
}

/// None for tables and arrays, which application properties may not be.
std::optional<Bytes> value_from(const Field& field) {
  for (const auto& [code, letter] : alike_types)
    if (letter == field.type) return make::fixed(code, field.content);
  if (field.type == 'T') return make::timestamp(static_cast<int64_t>(static_cast<uint64_t>(*field.integer()) * 1000));
  if (field.integer()) return make::fixed(0x81, Field::of_integer(*field.integer()).content);
  if (field.real()) return make::fixed(0x82, Field::of_real(*field.real()).content);
  if (field.text())
    return field.type == 'S' && is_utf8(field.content) ? make::string(field.content) : make::binary(field.content);
  return field.is_void() ? std::optional(make::null()) : std::nullopt;
}

void add_header(Properties& properties, BytesView name, Field field) {
  if (!properties.headers) properties.headers.emplace();
  properties.headers->entries.emplace_back(name, std::move(field));
}

void read_header(const Items& header, Arrived& arrived) {
  arrived.properties.delivery_mode = header[0].flag() == true ? persistent_mode : transient_mode;
  arrived.properties.priority = std::min<uint32_t>(header[1].count().value_or(default_priority), UINT8_MAX);
  if (const auto ttl_ms = header[2].count(); ttl_ms > 0) arrived.properties.expiration = std::to_string(*ttl_ms);
}

void read_annotations(const Value& annotations, WallTime now, Arrived& arrived) {
  const Items pairs = annotations.items();
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const int64_t number = std::clamp<int64_t>(pairs[i + 1].integer().value_or(0), 0, INT64_MAX / 4000);
    // Odd numbers are topics and temporary topics.
    if (pairs[i].bytes() == "x-opt-jms-dest") arrived.is_to_topic = number % 2 == 1;
    if (pairs[i].bytes() == "x-opt-jms-reply-to") arrived.replies_to_topic = number % 2 == 1;
    if (pairs[i].bytes() == "x-opt-delivery-time") arrived.message.due_us = number * 1000;
    if (pairs[i].bytes() == "x-opt-delivery-delay") arrived.message.due_us = now.us + number * 1000;
  }
}

void read_properties(const Items& fields, WallTime now, Arrived& arrived) {
  constexpr BytesView topic_prefix = "/topic/";
  Properties& properties = arrived.properties;
  properties.message_id = short_text(fields[message_id]);
  if (fields[user_id].bytes() > "") properties.user_id = Bytes(fields[user_id].content.substr(0, UINT8_MAX));
  properties.type = short_text(fields[subject]);
  properties.reply_to = short_text(fields[reply_to]);
  properties.correlation_id = short_text(fields[correlation_id]);
  properties.content_type = short_text(fields[content_type]);
  properties.content_encoding = short_text(fields[content_encoding]);
  if (const auto expiry_ms = fields[absolute_expiry_time].integer(); expiry_ms > 0 && !properties.expiration)
    properties.expiration = std::to_string(std::clamp<int64_t>(*expiry_ms - now.us / 1000, 0, ttl_ms_max));
  if (const auto ms = fields[creation_time].integer(); ms > 0) {
    properties.timestamp = *ms / 1000;
    add_header(properties, timestamp_header, Field::of_integer(*ms));
  }
  if (!properties.correlation_id && fields[correlation_id].bytes())
    add_header(properties, long_correlation_header, Field::of_text(fields[correlation_id].content));
  if (!properties.type && fields[subject].bytes())
    add_header(properties, long_type_header, Field::of_text(fields[subject].content));
  if (const auto number = fields[group_sequence].count())
    add_header(properties, group_sequence_header, Field::of_integer(*number));
  // Other protocols have no other way to tell it from a queue.
  const bool is_bare = properties.reply_to && !properties.reply_to->contains('/') &&
                       properties.reply_to->size() + topic_prefix.size() <= UINT8_MAX;
  if (arrived.replies_to_topic && is_bare) properties.reply_to->insert(0, topic_prefix);
  arrived.to = fields[to].bytes().value_or("");
  arrived.message.group = fields[group_id].bytes().value_or("");
}

void read_application_properties(const Items& pairs, Arrived& arrived) {
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const std::optional<Bytes> name = short_text(pairs[i]);
    if (name == deduplication_header) arrived.message.deduplication_id = pairs[i + 1].bytes().value_or("");
    if (name) add_header(arrived.properties, *name, field_from(pairs[i + 1]));
  }
}

Bytes optional_string(const std::optional<Bytes>& text) { return text ? make::string(to_utf8(*text)) : make::null(); }

/// Of a message that another protocol has sent.
Bytes translated(const Message& message, const Properties& properties) {
  const auto optional_symbol = [](const std::optional<Bytes>& text) {
    return text ? make::symbol(to_utf8(*text)) : make::null();
  };
  std::vector<Bytes> fields(property_fields, make::null());
  fields[message_id] = optional_string(properties.message_id);
  if (properties.user_id) fields[user_id] = make::binary(*properties.user_id);
  fields[subject] = optional_string(properties.type);
  fields[reply_to] = optional_string(properties.reply_to);
  fields[correlation_id] = optional_string(properties.correlation_id);
  fields[content_type] = optional_symbol(properties.content_type);
  fields[content_encoding] = optional_symbol(properties.content_encoding);
  if (const auto ms = properties.timestamp_ms()) fields[creation_time] = make::timestamp(*ms);
  if (!message.group.empty()) fields[group_id] = make::string(to_utf8(message.group));
  const std::vector<Bytes> annotations{make::symbol("x-exchange"),         make::string(to_utf8(message.exchange)),
                                       make::symbol("x-routing-key"),      make::string(to_utf8(message.routing_key)),
                                       make::symbol("x-opt-jms-reply-to"), make::fixed(0x51, BytesView("\0", 1))};
  Bytes sections =
      make::described(Type::message_annotations, make::map(annotations)) + make::list(Type::properties, fields);
  std::vector<Bytes> pairs;
  std::set<BytesView> names;
  if (!properties.headers) return sections;
  for (const auto& [name, field] : properties.headers->entries)
    if (auto value = value_from(field); value && names.insert(name).second)
      pairs.insert(pairs.end(), {make::string(to_utf8(name)), std::move(*value)});
  return sections + make::described(Type::application_properties, make::map(pairs));
}

/// It loses its time of expiry, for which receivers would drop it, and is told why it has died.
Bytes as_dead_letter(BytesView sections, const FieldTable& headers) {
  std::vector<Bytes> annotations;
  Bytes rest;
  for (ByteReader in(sections); !in.at_end();) {
    const Value section = Value::read(in);
    std::vector<Bytes> items = section.items().encodings();
    if (section.type == Type::properties && items.size() > absolute_expiry_time)
      items[absolute_expiry_time] = make::null();
    if (section.type == Type::message_annotations)
      annotations.assign(items.begin(), items.begin() + items.size() / 2 * 2);
    else
      rest += section.type == Type::properties ? make::list(Type::properties, items) : section.encoded;
  }
  for (const BytesView name : {"x-last-death-queue", "x-last-death-reason"}) {
    // A message that was received and sent again has them already.
    if (const auto earlier = std::ranges::find(annotations, make::symbol(name)); annotations.end() - earlier >= 2)
      annotations.erase(earlier, earlier + 2);
    annotations.insert(annotations.end(), {make::symbol(name), make::string(to_utf8(headers.text(name)))});
  }
  return make::described(Type::message_annotations, make::map(annotations)) + rest;
}

}  // namespace

Result<Arrived> Arrived::decode(BytesView payload, WallTime now) {
  Arrived arrived;
  read_header({}, arrived);
  Bytes before;
  BytesView footer;
  Value first_body;
  Type latest = Type::none;
  size_t sections = 0;
  for (ByteReader in(payload); !in.at_end();) {
    const Value section = Value::read(in);
    const bool is_body = section.type >= Type::data && section.type <= Type::amqp_value;
    if (section.type < Type::header || section.type > Type::footer || section.type < latest ||
        (section.type == latest && !is_body))
      return fail(ErrorCode::corrupt, "a message has a malformed section, or its sections are out of order");
    if (++sections > sections_max) return fail(ErrorCode::too_large, "a message has at most {} sections", sections_max);
    if (!is_body && section.encoded.size() > inline_body_bytes_max + properties_bytes_max)
      return fail(ErrorCode::too_large, "only the body of a message can have more than {} MiB",
                  inline_body_bytes_max >> 20);
    latest = section.type;
    if (section.type == Type::header) read_header(section.items(), arrived);
    if (section.type == Type::message_annotations) read_annotations(section, now, arrived);
    if (section.type == Type::properties) read_properties(section.items(), now, arrived);
    if (section.type == Type::application_properties) read_application_properties(section.items(), arrived);
    if (section.type >= Type::message_annotations && section.type < Type::data) before += section.encoded;
    if (section.type == Type::footer) footer = section.encoded;
    if (is_body && first_body.type == Type::none) first_body = section;
    if (is_body) arrived.message.body = {first_body.encoded.begin(), section.encoded.end()};
  }
  BodyForm form = BodyForm::sections;
  if (arrived.message.body.size() == first_body.encoded.size()) {
    if (first_body.type == Type::data && first_body.is_binary()) form = BodyForm::data;
    if (first_body.type == Type::amqp_value && first_body.is_string()) form = BodyForm::string;
    if (first_body.type == Type::amqp_value && first_body.is_null()) form = BodyForm::null;
  }
  if (form != BodyForm::sections) arrived.message.body = first_body.content;
  if (form == BodyForm::string && !arrived.properties.content_type) arrived.properties.content_type = "text/plain";
  arrived.envelope = {Message::amqp_1_envelope, static_cast<char>(form)};
  ByteWriter(arrived.envelope).sized(before);
  arrived.envelope += footer;
  return arrived;
}

Result<Bytes> sections_of(BytesView stored, uint64_t failures, bool redelivered) {
  TRY(const Message message, Message::decode(stored));
  TRY(const Properties properties, Properties::decode(message.properties));
  const bool has_ttl = message.ttl_ms && std::in_range<uint32_t>(*message.ttl_ms);
  Bytes sections =
      make::list(Type::header,
                 {make::flag(properties.delivery_mode == persistent_mode),
                  properties.priority ? make::ubyte(message.priority) : make::null(),
                  has_ttl ? make::uint(static_cast<uint32_t>(*message.ttl_ms)) : make::null(), make::flag(!redelivered),
                  make::uint(static_cast<uint32_t>(std::min<uint64_t>(failures, INT32_MAX)))});
  ByteReader envelope(message.envelope);
  const bool is_own = envelope.u8() == Message::amqp_1_envelope;
  const auto form = is_own ? static_cast<BodyForm>(envelope.u8()) : BodyForm::data;
  const Bytes before = is_own ? Bytes(envelope.sized()) : translated(message, properties);
  const bool has_died = properties.headers && properties.headers->find("x-death") != nullptr;
  sections.reserve(before.size() + message.body.size() + 256);
  sections += has_died ? as_dead_letter(before, *properties.headers) : before;
  if (message.is_large()) {
    if (form == BodyForm::sections) return sections;
    constexpr BytesView binary32 = "\xb0", string32 = "\xb1";
    sections +=
        form == BodyForm::data ? make::described(Type::data, binary32) : make::described(Type::amqp_value, string32);
    ByteWriter(sections).u32_be(static_cast<uint32_t>(message.large_body_bytes));
    return sections;
  }
  if (form == BodyForm::data) sections += make::described(Type::data, "") + make::binary(message.body);
  if (form == BodyForm::string) sections += make::described(Type::amqp_value, "") + make::string(message.body);
  if (form == BodyForm::null) sections += make::described(Type::amqp_value, make::null());
  if (form == BodyForm::sections) sections += message.body;
  if (is_own) sections += envelope.rest();
  return sections;
}

BytesView footer_of(BytesView stored) {
  ByteReader envelope(Message::decode(stored).value_or(Message()).envelope);
  if (envelope.u8() != Message::amqp_1_envelope) return {};
  envelope.u8();     // the BodyForm
  envelope.sized();  // the sections before the body
  return envelope.rest();
}

std::optional<int64_t> expiry_ms_of(const Message& message) {
  ByteReader envelope(message.envelope);
  if (envelope.u8() != Message::amqp_1_envelope) return std::nullopt;
  envelope.u8();  // the BodyForm
  for (ByteReader in(envelope.sized()); !in.at_end();)
    if (const Value section = Value::read(in); section.type == Type::properties)
      return section.items()[absolute_expiry_time].integer();
  return std::nullopt;
}

std::optional<Field> structured_body_of(const Message& message) {
  constexpr char of_sections[] = {Message::amqp_1_envelope, static_cast<char>(BodyForm::sections), '\0'};
  constexpr size_t structured_bytes_max = 1 << 20;
  if (!message.envelope.starts_with(of_sections) || message.body.size() > structured_bytes_max) return std::nullopt;
  ByteReader in(message.body);
  const Value body = Value::read(in);
  const Items items = body.items();
  const bool is_whole = in.at_end() && (items.empty() || items.back().encoded.end() == body.encoded.end());
  if (!is_whole || (!body.is_map() && !body.is_list())) return std::nullopt;
  std::vector<Field> fields;
  for (const Value& item : items) {
    const bool is_ascii_char = item.code == char_code && load_big_endian<uint32_t>(item.content.data()) <= INT8_MAX;
    fields.push_back(is_ascii_char ? Field::of_text(item.content.substr(3)) : field_from(item));
    if (fields.back().is_void() && !item.is_null()) return std::nullopt;  // a type that field tables lack
  }
  if (body.is_list()) return Field::of_array(fields);
  FieldTable table;
  for (size_t i = 0; i + 1 < fields.size(); i += 2) {
    if (!fields[i].text() || fields[i].content.size() > UINT8_MAX) return std::nullopt;
    table.entries.emplace_back(std::move(fields[i].content), std::move(fields[i + 1]));
  }
  return table.as_field();
}

}  // namespace asterism::queues::amqp1
