#include "services/queues/admin/json.h"

#include <boost/json.hpp>
#include <cmath>

#include "engine/base/base64.h"
#include "engine/base/hash.h"
#include "engine/base/parse_as.h"
#include "engine/base/utf8.h"
#include "front/http/http_message.h"
#include "services/queues/limits.h"
#include "services/queues/store/policy.h"
#include "services/queues/store/records.h"

namespace asterism::queues {

namespace {

json::value field_json(const Field& field) {
  if (field.text()) return json::string(to_utf8(field.content));
  if (field.flag()) return *field.flag();
  if (field.integer()) return *field.integer();
  if (field.real() && std::isfinite(*field.real())) return *field.real();
  if (field.type == 'F') return table_json(FieldTable::in(field));
  if (field.type != 'A') return nullptr;
  json::array items;
  for (const Field& item : field.items()) items.push_back(field_json(item));
  return items;
}

json::object arguments_json(BytesView encoded) {
  return table_json(FieldTable::decode(encoded).value_or(FieldTable()));
}

/// None if a name is too long, or an integer too large.
std::optional<Field> field_from(const json::value& value) {
  if (value.is_string()) return Field::of_text(value.get_string());
  if (value.is_bool()) return Field::of_flag(value.get_bool());
  if (value.is_int64()) return Field::of_integer(value.get_int64());
  if (value.is_uint64()) return std::nullopt;
  if (value.is_double()) return Field::of_real(value.get_double());
  if (value.is_null()) return Field();
  if (value.is_array()) {
    std::vector<Field> items;
    for (const json::value& each : value.get_array()) {
      std::optional<Field> item = field_from(each);
      if (!item) return std::nullopt;
      items.push_back(std::move(*item));
    }
    return Field::of_array(items);
  }
  FieldTable table;
  for (const auto& [name, each] : value.get_object()) {
    std::optional<Field> member = field_from(each);
    if (!member || name.size() > UINT8_MAX) return std::nullopt;
    table.entries.emplace_back(name, std::move(*member));
  }
  return table.as_field();
}

json::object properties_json(const Properties& properties) {
  json::object object;
  for (const Properties::Slot& slot : Properties::slots) {
    if (slot.text != nullptr && properties.*slot.text) object[slot.name] = to_utf8(*(properties.*slot.text));
    if (slot.number != nullptr && properties.*slot.number) object[slot.name] = *(properties.*slot.number);
  }
  if (properties.headers) object["headers"] = table_json(*properties.headers);
  return object;
}

}  // namespace

json::object table_json(const FieldTable& table) {
  json::object object;
  for (const auto& [name, value] : table.entries) object.emplace(to_utf8(name), field_json(value));
  return object;
}

json::object queue_json(const proto::QueueInfo& queue, bool with_state) {
  const proto::Definition& definition = queue.definition();
  json::object object;
  object["name"] = definition.queue().name();
  object["vhost"] = definition.queue().vhost();
  object["durable"] = definition.durable();
  object["auto_delete"] = definition.auto_delete();
  object["arguments"] = arguments_json(definition.arguments());
  if (!with_state) return object;
  const json::value* type = object["arguments"].as_object().if_contains("x-queue-type");
  json::value named = is_local_id(definition.queue().id()) ? "local" : type != nullptr ? *type : json::value("classic");
  const proto::QueueState& state = queue.state();
  object["type"] = std::move(named);
  object["policy"] = definition.policy_name().empty() ? json::value() : json::value(definition.policy_name());
  object["effective_policy_definition"] = arguments_json(definition.policy_definition());
  object["exclusive"] = definition.owner() != 0;
  object["state"] = queue.is_down() ? "down" : "running";
  object["messages"] =
      state.ready() + state.unacknowledged() + count_in(state, proto::Schedule::DELAYED) + state.kept_letters();
  object["messages_dlx"] = state.kept_letters();
  object["messages_delayed"] = count_in(state, proto::Schedule::DELAYED);
  object["messages_ready"] = state.ready();
  object["messages_unacknowledged"] = state.unacknowledged();
  object["message_bytes_ready"] = state.ready_bytes();
  object["consumers"] = state.consumers();
  json::object& totals = object["message_stats"].emplace_object();
  totals["publish"] = state.published();
  totals["deliver_get"] = state.delivered();
  totals["ack"] = state.acknowledged();
  return object;
}

/// Releases of RabbitMQ differ in where they read the type.
json::object vhost_json(BytesView name, const VirtualHost& host) {
  json::object settings;
  if (!host.default_queue_type.empty()) settings["default_queue_type"] = host.default_queue_type;
  if (host.is_protected) settings["protected_from_deletion"] = true;
  json::object object = settings;
  object["name"] = name;
  if (!settings.empty()) object["metadata"] = std::move(settings);
  return object;
}

Result<std::optional<bool>> protection_in(const json::object& vhost) {
  const json::value* metadata = vhost.if_contains("metadata");
  const json::value* wanted = vhost.if_contains("protected_from_deletion");
  if (wanted == nullptr && metadata != nullptr && metadata->is_object())
    wanted = metadata->get_object().if_contains("protected_from_deletion");
  if (wanted == nullptr || wanted->is_null()) return std::nullopt;
  if (!wanted->is_bool()) return fail(ErrorCode::invalid_argument, "'protected_from_deletion' must be true or false");
  return wanted->get_bool();
}

Result<std::optional<Bytes>> default_queue_type_in(const json::object& vhost) {
  const json::value* metadata = vhost.if_contains("metadata");
  const bool has_metadata = metadata != nullptr && metadata->is_object();
  JsonMembers members(vhost);
  Bytes type = members.text("default_queue_type", members.text("defaultqueuetype"));
  TRY_STATUS(members.status);
  if (type.empty() && has_metadata) type = JsonMembers(metadata->get_object()).text("default_queue_type");
  if (type.empty() || type == "undefined") return std::nullopt;
  if (type == "classic") return Bytes();
  if (type == "quorum") return type;
  return fail(ErrorCode::invalid_argument, "'default_queue_type' must be classic or quorum, not '{:.255}'", type);
}

json::object exchange_json(BytesView vhost, const proto::Exchange& exchange) {
  json::object object;
  object["name"] = exchange.name();
  object["vhost"] = vhost;
  object["type"] = exchange.type();
  object["durable"] = exchange.durable();
  object["auto_delete"] = exchange.auto_delete();
  object["internal"] = exchange.internal();
  object["arguments"] = arguments_json(exchange.arguments());
  return object;
}

json::object policy_json(BytesView vhost, const proto::NamedPolicy& policy) {
  json::object object;
  object["vhost"] = vhost;
  object["name"] = policy.name();
  object["pattern"] = to_utf8(policy.pattern());
  object["apply-to"] = policy.apply_to();
  object["definition"] = arguments_json(policy.definition());
  object["priority"] = policy.priority();
  if (policy.is_fallback()) object["fallback"] = true;
  return object;
}

Result<proto::NamedPolicy> policy_in(Bytes name, const json::object& body) {
  JsonMembers members(body);
  proto::NamedPolicy policy;
  policy.set_name(std::move(name));
  policy.set_pattern(members.text("pattern"));
  policy.set_apply_to(members.text("apply-to", "all"));
  policy.set_is_fallback(members.flag("fallback"));
  TRY(FieldTable definition, FieldTable::decode(members.table("definition")));
  TRY_STATUS(members.status);
  TRY_STATUS(check_dead_letter_strategy(definition.find("dead-letter-strategy")));
  definition.sort();
  policy.set_definition(definition.encode());
  const json::value* pattern = body.if_contains("pattern");
  if (pattern == nullptr || pattern->is_null()) return fail(ErrorCode::invalid_argument, "a policy needs a 'pattern'");
  if (const json::value* priority = body.if_contains("priority")) {
    if (!priority->is_int64()) return fail(ErrorCode::invalid_argument, "'priority' must be a whole number");
    policy.set_priority(priority->get_int64());
  }
  return policy;
}

std::string properties_key(const proto::Binding& binding) {
  const std::string key = percent_encode(binding.key());
  if (binding.arguments().empty()) return key.empty() ? "~" : key;
  return fmt::format("{}~{:x}", key, xxh3(binding.arguments()));
}

json::object binding_json(BytesView vhost, const proto::Binding& binding) {
  json::object object;
  object["source"] = binding.source();
  object["vhost"] = vhost;
  object["destination"] = binding.destination();
  object["destination_type"] = binding.to_exchange() ? "exchange" : "queue";
  object["routing_key"] = to_utf8(binding.key());
  object["arguments"] = arguments_json(binding.arguments());
  object["properties_key"] = properties_key(binding);
  return object;
}

Result<json::object> delivery_json(const proto::Delivery& delivery, PayloadForm form, BytesView large_body) {
  TRY(Message message, Message::decode(delivery.message()));
  if (message.is_large()) message.body = cut_utf8(large_body, form.bytes_max);
  TRY(const Properties properties, Properties::decode(message.properties));
  const bool is_text = !form.is_base64 && is_utf8(message.body);
  json::object object;
  object["exchange"] = to_utf8(message.exchange);
  object["routing_key"] = to_utf8(message.routing_key);
  object["redelivered"] = delivery.redelivered();
  object["properties"] = properties_json(properties);
  object["payload_bytes"] = message.body_bytes();
  object["payload_encoding"] = is_text ? "string" : "base64";
  object["payload"] =
      is_text ? Bytes(cut_utf8(message.body, form.bytes_max)) : to_base64(message.body.substr(0, form.bytes_max));
  return object;
}

const json::value* JsonMembers::find(std::string_view name) const {
  const json::value* member = object_.if_contains(name);
  return member != nullptr && !member->is_null() ? member : nullptr;
}

void JsonMembers::refuse(std::string_view name, std::string_view wanted) {
  if (status) status = fail(ErrorCode::invalid_argument, "'{}' must be {}", name, wanted);
}

Bytes JsonMembers::text(std::string_view name, BytesView otherwise) {
  const json::value* member = find(name);
  if (member != nullptr && member->is_string()) return Bytes(member->get_string());
  if (member != nullptr) refuse(name, "a string");
  return Bytes(otherwise);
}

bool JsonMembers::flag(std::string_view name, bool otherwise) {
  const json::value* member = find(name);
  if (member == nullptr) return otherwise;
  if (*member == true || *member == "true") return true;
  if (*member != false && *member != "false") refuse(name, "true or false");
  return false;
}

uint64_t JsonMembers::number(std::string_view name, uint64_t otherwise) {
  const json::value* member = find(name);
  if (member == nullptr) return otherwise;
  const std::string digits = member->is_string() ? Bytes(member->get_string()) : json::serialize(*member);
  const auto value = parse_as<uint64_t>(digits);
  if (!value) refuse(name, "a whole number that is not negative");
  return value.value_or(0);
}

Bytes JsonMembers::table(std::string_view name) {
  const json::value* member = find(name);
  // Older releases of RabbitMQ write an empty table as [].
  if (member == nullptr || *member == json::array()) return {};
  std::optional<Field> table = member->is_object() ? field_from(*member) : std::nullopt;
  if (table) return std::move(table->content);
  refuse(name, "an object with names of at most 255 bytes and integers of 64 bits");
  return {};
}

Properties JsonMembers::properties(std::string_view name) {
  Properties found;
  const json::value* member = find(name);
  if (member == nullptr || *member == json::array()) return found;
  if (!member->is_object()) {
    refuse(name, "an object");
    return found;
  }
  JsonMembers each(member->get_object());
  for (const Properties::Slot& slot : Properties::slots) {
    if (each.find(slot.name) == nullptr) continue;
    if (slot.text != nullptr) {
      found.*slot.text = each.text(slot.name);
      if ((found.*slot.text)->size() > UINT8_MAX) refuse(slot.name, "at most 255 bytes long");
    } else if (slot.number != nullptr) {
      found.*slot.number = each.number(slot.name, 0);
      if (found.*slot.number > UINT8_MAX && slot.number != &Properties::timestamp) refuse(slot.name, "at most 255");
    } else if (Result<FieldTable> headers = FieldTable::decode(each.table(slot.name))) {
      found.headers = std::move(*headers);
    } else {
      refuse(slot.name, "less deeply nested");
    }
  }
  if (status) status = each.status;
  return found;
}

std::vector<const json::object*> JsonMembers::list(std::string_view name) {
  std::vector<const json::object*> objects;
  const json::value* member = find(name);
  if (member == nullptr) return objects;
  if (member->is_array())
    for (const json::value& each : member->get_array()) objects.push_back(each.if_object());
  if (member->is_array() && std::ranges::count(objects, nullptr) == 0) return objects;
  refuse(name, "a list of objects");
  return {};
}

}  // namespace asterism::queues
