#include "services/keys/redis/json_word.h"

#include <algorithm>

#include "engine/base/base64.h"
#include "engine/base/utf8.h"

namespace asterism::keys {

boost::json::value to_json_word(BytesView bytes) {
  const auto has_long_escape = [](unsigned char c) { return c < ' ' && c != '\n' && c != '\r' && c != '\t'; };
  if (is_utf8(bytes) && std::ranges::none_of(bytes, has_long_escape)) return boost::json::string(bytes);
  return boost::json::object{{"base64", to_base64(bytes)}};
}

std::optional<Bytes> from_json_word(const boost::json::value& word) {
  if (word.is_string()) return Bytes(word.get_string());
  const boost::json::value* encoded = word.is_object() ? word.get_object().if_contains("base64") : nullptr;
  if (encoded == nullptr || !encoded->is_string()) return std::nullopt;
  Bytes bytes;
  if (!encoded->get_string().empty() && !from_base64(encoded->get_string(), bytes, SIZE_MAX)) return std::nullopt;
  return bytes;
}

boost::json::value to_json_reply(const resp::Value& reply) {
  using enum resp::Value::Type;
  if (reply.type == null) return nullptr;
  if (reply.type == integer) return reply.number;
  if (reply.type == status) return boost::json::object{{"status", to_utf8(reply.text)}};
  if (reply.type == error) return boost::json::object{{"error", to_utf8(reply.text)}};
  if (reply.type != array) return to_json_word(reply.text);
  boost::json::array elements;
  for (const resp::Value& element : reply.elements) elements.push_back(to_json_reply(element));
  return elements;
}

}  // namespace asterism::keys
