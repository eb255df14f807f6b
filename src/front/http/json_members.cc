#include "front/http/json_members.h"

#include <boost/json/parse.hpp>

#include <boost/json.hpp>

namespace asterism {

std::string exact_text_member(const boost::json::object& object, std::string_view name) {
  const boost::json::value* value = find_member(object, name);
  return value != nullptr && value->is_string() ? std::string(value->get_string()) : std::string();
}

int64_t integer_member(const boost::json::object& object, std::string_view name) {
  const boost::json::value* value = find_member(object, name);
  return value != nullptr && value->is_int64() ? value->get_int64() : 0;
}

double real_member(const boost::json::object& object, std::string_view name) {
  const boost::json::value* value = find_member(object, name);
  return value != nullptr && value->is_number() ? value->to_number<double>() : 0;
}

bool flag_member(const boost::json::object& object, std::string_view name) {
  const boost::json::value* value = find_member(object, name);
  return value != nullptr && value->is_bool() && value->get_bool();
}

const boost::json::array& array_member(const boost::json::object& object, std::string_view name) {
  static const boost::json::array none;
  const boost::json::value* value = find_member(object, name);
  return value != nullptr && value->is_array() ? value->get_array() : none;
}

const boost::json::object& object_member(const boost::json::object& object, std::string_view name) {
  static const boost::json::object none;
  const boost::json::value* value = find_member(object, name);
  return value != nullptr && value->is_object() ? value->get_object() : none;
}

std::vector<std::string> strings_member(const boost::json::object& object, std::string_view name) {
  std::vector<std::string> strings;
  for (const boost::json::value& each : array_member(object, name))
    if (each.is_string()) strings.emplace_back(each.get_string());
  return strings;
}

JsonObjects objects_in(const boost::json::object& object, std::string_view name) {
  JsonObjects objects;
  for (const boost::json::value& each : array_member(object, name))
    if (each.is_object()) objects.emplace_back(each.get_object());
  return objects;
}

const boost::json::value* find_member(const boost::json::object& object, std::string_view path) {
  if (const boost::json::value* value = object.if_contains(path)) return value;
  const size_t dot = path.find('.');
  if (dot == std::string_view::npos) return nullptr;
  const boost::json::value* outer = object.if_contains(path.substr(0, dot));
  return outer != nullptr && outer->is_object() ? find_member(outer->get_object(), path.substr(dot + 1)) : nullptr;
}

std::optional<boost::json::object> parse_json_object(std::string_view text) {
  boost::json::error_code malformed;
  boost::json::value value = boost::json::parse(text, malformed);
  return value.is_object() ? std::optional(std::move(value.get_object())) : std::nullopt;
}

}  // namespace asterism
