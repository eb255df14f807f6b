#include "services/queues/aws/envelope.h"

#include <boost/json.hpp>

#include "engine/base/ascii.h"
#include "engine/base/base64.h"
#include "engine/base/digest.h"
#include "engine/base/parse_as.h"
#include "engine/base/parse_proto.h"
#include "services/queues/limits.h"

namespace asterism::queues::aws {

namespace {

using Attribute = proto::SqsEnvelope::Attribute;

constexpr size_t attribute_name_bytes_max = 256;

BytesView base_type(const Attribute& attribute) {
  return BytesView(attribute.type()).substr(0, attribute.type().find('.'));
}
bool is_binary(const Attribute& attribute) { return base_type(attribute) == "Binary"; }

bool is_number_of_sqs(BytesView text) {
  const std::optional<double> number = number_in(text);
  const BytesView mantissa = text.substr(0, text.find_first_of("eE"));
  const size_t first = mantissa.find_first_of("123456789");
  if (!number || first == BytesView::npos) return number.has_value();
  const auto digits =
      std::ranges::count_if(mantissa.substr(first, mantissa.find_last_of("123456789") + 1 - first), is_digit);
  return digits <= 38 && std::abs(*number) >= 1e-128 && std::abs(*number) <= 1e126;
}

/// Empty if it is valid.
std::string problem_of_name(BytesView name) {
  // Letters begin behind U+00BF.
  const auto is_allowed = [](char c) {
    return ((c & 0x80) != 0 && c != '\xc2') || is_digit(c) || (to_lower(c) >= 'a' && to_lower(c) <= 'z') ||
           BytesView("_-.").contains(c);
  };
  if (name.empty() || !is_xml_text(name)) return "The request must contain non-empty message attribute name.";
  if (name.size() > attribute_name_bytes_max) return "Length of message attribute name must be less than 256 bytes.";
  if (const auto bad = std::ranges::find_if_not(name, is_allowed); bad != name.end())
    return fmt::format(
        "Invalid non-alphanumeric character '#x{:X}' was found in the message attribute name. Can only include "
        "alphanumeric characters, hyphens, underscores, or dots.",
        static_cast<uint8_t>(*bad));
  if (name.starts_with('.')) return "Invalid message attribute name starting with character '.' was found.";
  if (name.ends_with('.')) return "Invalid message attribute name ending with character '.' was found.";
  if (name.contains("..")) return "Message attribute name can not have successive '.' character.";
  if (folded(name).starts_with("aws.") || folded(name).starts_with("amazon."))
    return "You can't use message attribute names beginning with 'AWS.' or 'Amazon.'. These strings are reserved for "
           "internal use.";
  return "";
}

/// Fills in type and value. Empty if they are valid.
std::string read_value(const Parameters& given, bool is_sns, Attribute& attribute) {
  const std::string subject =
      fmt::format("{} attribute '{}'", is_sns ? "The message" : "Message (user)", attribute.name());
  attribute.set_type(Bytes(given.text("DataType").value_or("")));
  const BytesView base = base_type(attribute);
  const bool is_known =
      (base == "String" || base == "Number" || base == "Binary") && attribute.type().size() != base.size() + 1;
  if (!is_known || attribute.type().size() > attribute_name_bytes_max || !is_xml_text(attribute.type()))
    return subject +
           " has an invalid message attribute type, the set of supported type prefixes is Binary, Number, and String.";
  const BytesView field = is_binary(attribute) ? "Binary" : "String";
  const BytesView value = given.text(Bytes(field) + "Value").value_or("");
  if (value.empty() && !given.text(is_binary(attribute) ? "StringValue" : "BinaryValue").value_or("").empty())
    return fmt::format("{} with type '{}' must use field '{}'.", subject, base, field);
  if (value.empty() && is_sns)
    return fmt::format("{} must contain non-empty message attribute value for message attribute type '{}'.", subject,
                       base);
  if (value.empty()) return fmt::format("{} must contain a non-empty value of type '{}'.", subject, base);
  if (is_binary(attribute))
    return from_base64(value, *attribute.mutable_value(), SIZE_MAX) ? "" : subject + " is not base64.";
  if (!is_xml_text(value)) return subject + " contains invalid binary characters.";
  if (base == "Number" && attribute.type() != "Number.Array" && !is_number_of_sqs(value))
    return fmt::format("Can't cast the value of message (user) attribute '{}' to a number.", attribute.name());
  attribute.set_value(Bytes(value));
  return "";
}

Field header_of(const Attribute& attribute) {
  const Bytes& value = attribute.value();
  if (is_binary(attribute)) return {.type = 'x', .content = value};
  if (base_type(attribute) != "Number") return Field::of_text(value);
  if (const auto whole = parse_as<int64_t>(value)) return Field::of_integer(*whole);
  const std::optional<double> real = number_in(value);
  return real ? Field::of_real(*real) : Field::of_text(value);
}

/// Passes over what SQS could not have sent.
void add_attribute(Attributes& attributes, BytesView name, const Field& field) {
  Attribute attribute;
  attribute.set_name(Bytes(name));
  attribute.set_type(field.integer() || field.real() ? "Number" : "String");
  if (field.integer()) attribute.set_value(fmt::to_string(*field.integer()));
  if (field.real() && std::isfinite(*field.real())) attribute.set_value(fmt::to_string(*field.real()));
  if (field.flag()) attribute.set_value(fmt::to_string(*field.flag()));
  if (field.text()) attribute.set_value(field.content);
  if (field.type == 'x' || !is_xml_text(attribute.value())) attribute.set_type("Binary");
  const bool is_new = std::ranges::count(attributes, name, &Attribute::name) == 0;
  if (is_new && !attribute.value().empty() && problem_of_name(name).empty() &&
      std::cmp_less(attributes.size(), attributes_max))
    *attributes.Add() = std::move(attribute);
}

void sort_by_name(Attributes& attributes) {
  std::sort(attributes.pointer_begin(), attributes.pointer_end(),
            [](const Attribute* a, const Attribute* b) { return a->name() < b->name(); });
}

}  // namespace

Checked<Attributes> attributes_in(const json::object& given, bool is_sns) {
  const std::string_view type = is_sns ? "ParameterValueInvalid" : "InvalidParameterValueException";
  if (!is_sns && given.size() > attributes_max)
    return fault(type, "Number of message attributes [{}] exceeds the allowed maximum [{}].", given.size(),
                 attributes_max);
  Attributes attributes;
  for (const auto& [name, value] : given) {
    Attribute& attribute = *attributes.Add();
    attribute.set_name(Bytes(name));
    std::string problem = problem_of_name(name);
    if (problem.empty()) problem = read_value(Parameters(Parameters(given).map(name)), is_sns, attribute);
    if (!problem.empty()) return fault(type, "{}", problem);
  }
  sort_by_name(attributes);
  return attributes;
}

json::object attributes_json(const Attributes& attributes) {
  json::object all;
  for (const Attribute& each : attributes) {
    json::object& value = all[each.name()].emplace_object();
    value[is_binary(each) ? "BinaryValue" : "StringValue"] = is_binary(each) ? to_base64(each.value()) : each.value();
    value["DataType"] = each.type();
  }
  return all;
}

size_t bytes_of(const Attributes& attributes) {
  size_t bytes = 0;
  for (const Attribute& each : attributes) bytes += each.name().size() + each.type().size() + each.value().size();
  return bytes;
}

std::string digest_of(const Attributes& attributes) {
  Bytes all;
  ByteWriter out(all);
  const auto add = [&](BytesView part) {
    out.u32_be(static_cast<uint32_t>(part.size()));
    out.raw(part);
  };
  for (const Attribute& each : attributes) {
    add(each.name());
    add(each.type());
    out.u8(is_binary(each) ? 2 : 1);
    add(each.value());
  }
  return to_hex(md5(all));
}

std::optional<double> number_in(BytesView text) {
  if (text.starts_with('+')) text.remove_prefix(1);
  const auto number = parse_as<double>(text);
  return number && std::isfinite(*number) ? number : std::nullopt;
}

bool is_token(BytesView text) {
  return !text.empty() && text.size() <= 128 && std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

std::string uuid_of(uint64_t high, uint64_t low) {
  return fmt::format("{:08x}-{:04x}-4{:03x}-{:04x}-{:012x}", high >> 32, high >> 16 & 0xffff, high & 0xfff,
                     0x8000 | (low >> 48 & 0x3fff), low & 0xffff'ffff'ffff);
}

Bytes encode_with_envelope(Message message, BytesView message_id, const proto::SqsEnvelope& envelope) {
  Properties properties{
      .content_type = "text/plain", .delivery_mode = persistent_mode, .message_id = Bytes(message_id)};
  size_t bytes = 0;
  for (const Attribute& each : envelope.attributes()) {
    bytes += each.ByteSizeLong();
    if (each.name().size() > name_bytes_max || bytes > properties_bytes_max / 2) continue;
    if (!properties.headers) properties.headers.emplace();
    properties.headers->entries.emplace_back(each.name(), header_of(each));
  }
  const Bytes encoded = properties.encode(), sealed = Message::sqs_envelope + envelope.SerializeAsString();
  message.properties = encoded;
  message.envelope = sealed;
  return message.encode();
}

Result<Opened> Opened::from(BytesView stored) {
  TRY(const Message message, Message::decode(stored));
  if (message.is_large())
    return fail(ErrorCode::too_large, "a message of {} bytes is too large for SQS: receive it by AMQP",
                message.body_bytes());
  TRY(const Properties properties, Properties::decode(message.properties));
  Opened opened{.body = Bytes(message.body)};
  if (properties.headers) opened.died_in = properties.headers->text("x-last-death-queue");
  if (message.envelope.starts_with(Message::sqs_envelope)) {
    TRY(opened.envelope, parsed<proto::SqsEnvelope>(message.envelope.substr(1)));
    opened.message_id = properties.message_id;
    return opened;
  }
  if (is_token(message.group)) opened.envelope.set_group(Bytes(message.group));
  Attributes& attributes = *opened.envelope.mutable_attributes();
  if (!is_xml_text(opened.body)) {
    opened.body = to_base64(opened.body);
    add_attribute(attributes, "Content-Transfer-Encoding", Field::of_text("base64"));
  }
  for (const auto& [name, text] :
       {std::pair("correlation_id", &properties.correlation_id), {"reply_to", &properties.reply_to}})
    if (*text) add_attribute(attributes, name, Field::of_text(**text));
  if (properties.headers)
    for (const auto& [name, field] : properties.headers->entries)
      if (!name.starts_with("x-first-death") && !name.starts_with("x-last-death"))
        add_attribute(attributes, name, field);
  sort_by_name(attributes);
  return opened;
}

}  // namespace asterism::queues::aws
