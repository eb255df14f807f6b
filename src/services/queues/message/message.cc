#include "services/queues/message/message.h"

#include <algorithm>
#include <charconv>

#include "engine/base/assert.h"
#include "engine/base/parse_as.h"
#include "services/queues/limits.h"

namespace asterism::queues {

const Properties::Slot Properties::slots[] = {
    {.name = "content_type", .text = &Properties::content_type},
    {.name = "content_encoding", .text = &Properties::content_encoding},
    {.name = "headers"},
    {.name = "delivery_mode", .number = &Properties::delivery_mode},
    {.name = "priority", .number = &Properties::priority},
    {.name = "correlation_id", .text = &Properties::correlation_id},
    {.name = "reply_to", .text = &Properties::reply_to},
    {.name = "expiration", .text = &Properties::expiration},
    {.name = "message_id", .text = &Properties::message_id},
    {.name = "timestamp", .number = &Properties::timestamp},
    {.name = "type", .text = &Properties::type},
    {.name = "user_id", .text = &Properties::user_id},
    {.name = "app_id", .text = &Properties::app_id},
    {.name = "cluster_id", .text = &Properties::cluster_id},
};

namespace {

constexpr uint16_t first_flag = 0x8000, unknown_flags = 0x0003;
constexpr size_t deaths_max = 64, routing_keys_max = 1000;

}  // namespace

Result<Properties> Properties::decode(BytesView bytes) {
  ByteReader in(bytes);
  const uint16_t flags = in.u16_be();
  Properties found;
  for (size_t i = 0; i < std::size(slots); ++i) {
    if ((flags & first_flag >> i) == 0) continue;
    const Slot& slot = slots[i];
    if (slot.text != nullptr) {
      found.*slot.text = in.raw(in.u8());
    } else if (slot.number != nullptr) {
      found.*slot.number = slot.number == &Properties::timestamp ? in.u64_be() : in.u8();
    } else {
      TRY(found.headers, FieldTable::decode(in.raw(in.u32_be())));
    }
  }
  if (in.failed() || !in.at_end() || (flags & unknown_flags) != 0)
    return fail(ErrorCode::corrupt, "the properties of a message are malformed");
  return found;
}

Bytes Properties::encode() const {
  Bytes bytes(sizeof(uint16_t), '\0');
  ByteWriter out(bytes);
  uint16_t flags = 0;
  for (size_t i = 0; i < std::size(slots); ++i) {
    const Slot& slot = slots[i];
    const size_t before = bytes.size();
    if (slot.text != nullptr && this->*slot.text) {
      const Bytes& text = *(this->*slot.text);
      ASSERT(text.size() <= UINT8_MAX);
      out.u8(static_cast<uint8_t>(text.size()));
      out.raw(text);
    } else if (slot.number == &Properties::timestamp && timestamp) {
      out.u64_be(*timestamp);
    } else if (slot.number != nullptr && this->*slot.number) {
      out.u8(static_cast<uint8_t>(*(this->*slot.number)));
    } else if (slot.text == nullptr && slot.number == nullptr && headers) {
      const Bytes table = headers->encode();
      out.u32_be(static_cast<uint32_t>(table.size()));
      out.raw(table);
    }
    if (bytes.size() > before) flags |= first_flag >> i;
  }
  store_big_endian(bytes.data(), flags);
  return bytes;
}

Result<std::optional<uint64_t>> Properties::ttl_ms() const {
  if (!expiration) return std::nullopt;
  const auto ms = parse_as<uint64_t>(*expiration);
  if (!ms || *ms > ttl_ms_max)
    return fail(ErrorCode::invalid_argument, "invalid expiration '{}': it must be 0 to {} milliseconds", *expiration,
                ttl_ms_max);
  return *ms;
}

std::optional<int64_t> Properties::timestamp_ms() const {
  if (const Field* exact = headers ? headers->find(timestamp_header) : nullptr) return exact->integer();
  return timestamp ? std::optional(static_cast<int64_t>(*timestamp * 1000)) : std::nullopt;
}

std::optional<int64_t> Properties::expiry_ms() const {
  const std::optional<uint64_t> ttl = ttl_ms().value_or(std::nullopt);
  if (!ttl || !timestamp_ms()) return std::nullopt;
  return static_cast<int64_t>(static_cast<uint64_t>(*timestamp_ms()) + *ttl);
}

Result<std::vector<Bytes>> Properties::routing_keys(BytesView key) const {
  std::vector<Bytes> keys{Bytes(key)};
  for (const char* name : {"CC", "BCC"}) {
    const Field* more = headers ? headers->find(name) : nullptr;
    if (more == nullptr) continue;
    for (const Field& item : more->items())
      if (item.text() && item.content.size() <= UINT8_MAX) keys.push_back(item.content);
  }
  if (keys.size() > routing_keys_max)
    return fail(ErrorCode::too_large, "a message has at most {} routing keys, with CC and BCC", routing_keys_max);
  return keys;
}

Status Properties::check_copies() const {
  for (const char* name : {"CC", "BCC"})
    if (const Field* more = headers ? headers->find(name) : nullptr; more != nullptr && more->type != 'A')
      return fail(ErrorCode::invalid_argument, "the header {} must be an array", name);
  return {};
}

// A later version may append fields, which this one passes over.
Bytes Message::encode() const {
  Bytes bytes;
  bytes.reserve(exchange.size() + routing_key.size() + properties.size() + body.size() + envelope.size() + 48);
  ByteWriter out(bytes);
  out.u8(priority);
  out.u8(was_delivered ? 1 : 0);
  out.varint(ttl_ms ? *ttl_ms + 1 : 0);
  for (const BytesView part : {exchange, routing_key, properties, body}) out.sized(part);
  const bool has_optional_fields = !group.empty() || !deduplication_id.empty() || due_us || earlier_deliveries > 0 ||
                                   !envelope.empty() || is_large();
  if (!has_optional_fields) return bytes;
  out.varint(due_us ? static_cast<uint64_t>(*due_us) + 1 : 0);
  out.varint(earlier_deliveries);
  for (const BytesView part : {group, deduplication_id, envelope}) out.sized(part);
  if (arrives_when_due || is_large()) out.u8(arrives_when_due ? 1 : 0);
  if (!is_large()) return bytes;
  out.varint(large_body_bytes);
  out.varint(large_body_id);
  return bytes;
}

void Message::prepare_move() {
  deduplication_id = {};
  earlier_deliveries = 0;
  // A message of version 1 stays one.
  if (!envelope.empty()) due_us = due_us.value_or(0);
}

Result<Message> Message::decode(BytesView bytes) {
  ByteReader in(bytes);
  Message message;
  message.priority = in.u8();
  message.was_delivered = in.u8() != 0;
  if (const uint64_t ttl = in.varint(); ttl > 0) message.ttl_ms = std::min(ttl - 1, ttl_ms_max);
  for (BytesView* part : {&message.exchange, &message.routing_key, &message.properties, &message.body})
    *part = in.sized();
  if (!in.failed() && !in.at_end()) {
    if (const uint64_t due = in.varint(); due > 0) message.due_us = std::min<uint64_t>(due - 1, INT64_MAX - 1);
    message.earlier_deliveries = in.varint();
    for (BytesView* part : {&message.group, &message.deduplication_id, &message.envelope}) *part = in.sized();
    message.arrives_when_due = !in.failed() && !in.at_end() && in.u8() == 1;
  }
  if (!in.failed() && !in.at_end()) {
    message.large_body_bytes = in.varint();
    message.large_body_id = in.varint();
    if (message.large_body_bytes > body_bytes_max) in.fail();
  }
  if (in.failed() || std::max({message.exchange.size(), message.routing_key.size(), message.group.size()}) > UINT8_MAX)
    return fail(ErrorCode::corrupt, "a stored message is malformed");
  return message;
}

std::optional<int64_t> take_delay_ms(Properties& properties) {
  const Field* header = properties.headers ? properties.headers->find("x-delay") : nullptr;
  if (header == nullptr) return std::nullopt;
  int64_t ms = header->integer().value_or(0);
  if (const auto real = header->real(); real > 0 && real <= UINT32_MAX) ms = static_cast<int64_t>(*real);
  if (const auto text = header->text()) std::from_chars(text->begin(), text->end(), ms);
  if (ms <= 0 || ms > UINT32_MAX) return std::nullopt;
  Field negated = Field::of_integer(-ms);
  // Some clients take an integer of 64 bits for unsigned.
  if (ms <= INT32_MAX) negated = {.type = 'I', .content = negated.content.substr(sizeof(int32_t))};
  properties.headers->set("x-delay", std::move(negated));
  return ms;
}

static std::vector<Field> deaths_in(const Properties& properties) {
  const Field* deaths = properties.headers ? properties.headers->find("x-death") : nullptr;
  return deaths != nullptr ? deaths->items() : std::vector<Field>();
}

static FieldTable first_death(const Message& message, const Death& death, const Properties& properties) {
  std::vector<Field> keys;
  for (const Bytes& key : properties.routing_keys(message.routing_key).value_or(std::vector<Bytes>()))
    keys.push_back(Field::of_text(key));
  FieldTable entry;
  entry.set("reason", Field::of_text(death.reason));
  entry.set("queue", Field::of_text(death.queue));
  entry.set("time", Field::of_time(death.time_s));
  entry.set("exchange", Field::of_text(message.exchange));
  entry.set("routing-keys", Field::of_array(keys));
  if (properties.expiration) entry.set("original-expiration", Field::of_text(*properties.expiration));
  return entry;
}

void note_death(const Message& message, const Death& death, Properties& properties) {
  std::vector<Field> deaths = deaths_in(properties);
  const auto same = std::ranges::find_if(deaths, [&](const Field& each) {
    const FieldTable earlier = FieldTable::in(each);
    return earlier.text("queue") == death.queue && earlier.text("reason") == death.reason;
  });
  FieldTable entry = same != deaths.end() ? FieldTable::in(*same) : first_death(message, death, properties);
  if (same != deaths.end()) deaths.erase(same);
  const Field* count = entry.find("count");
  const int64_t before = count != nullptr ? count->integer().value_or(0) : 0;
  entry.set("count", Field::of_integer(std::clamp<int64_t>(before, 0, INT64_MAX - 1) + 1));
  deaths.insert(deaths.begin(), entry.as_field());
  if (deaths.size() > deaths_max) deaths.resize(deaths_max);

  if (!properties.headers) properties.headers.emplace();
  FieldTable& headers = *properties.headers;
  const auto note = [&](const std::string& prefix) {
    headers.set(prefix + "reason", Field::of_text(death.reason));
    headers.set(prefix + "queue", Field::of_text(death.queue));
    headers.set(prefix + "exchange", Field::of_text(message.exchange));
  };
  if (headers.find("x-first-death-queue") == nullptr) note("x-first-death-");
  note("x-last-death-");
  headers.set("x-death", Field::of_array(deaths));
  if (const Field* copies = headers.find("CC"); death.replaces_routing_keys && copies != nullptr && copies->type == 'A')
    headers.erase("CC");
  properties.expiration.reset();
}

bool would_circle(const Properties& properties, BytesView queue) {
  for (const Field& each : deaths_in(properties)) {
    const FieldTable death = FieldTable::in(each);
    if (death.text("reason") == "rejected") return false;
    if (death.text("queue") == queue) return true;
  }
  return false;
}

}  // namespace asterism::queues
