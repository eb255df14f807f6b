// Reads members of JSON objects. A member that is missing or has another type reads as empty, 0 or false.
// Where no member has the whole name, "a.b" is the member b of the object a.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <vector>

namespace asterism {

std::string exact_text_member(const boost::json::object& object, std::string_view name);
int64_t integer_member(const boost::json::object& object, std::string_view name);
/// Accepts an integer too.
double real_member(const boost::json::object& object, std::string_view name);
bool flag_member(const boost::json::object& object, std::string_view name);
const boost::json::array& array_member(const boost::json::object& object, std::string_view name);
const boost::json::object& object_member(const boost::json::object& object, std::string_view name);
/// The strings of an array.
std::vector<std::string> strings_member(const boost::json::object& object, std::string_view name);
using JsonObjects = std::vector<std::reference_wrapper<const boost::json::object>>;
/// The objects of an array.
JsonObjects objects_in(const boost::json::object& object, std::string_view name);
/// Null if it is missing.
const boost::json::value* find_member(const boost::json::object& object, std::string_view path);

/// None if the text is no JSON, or no object.
std::optional<boost::json::object> parse_json_object(std::string_view text);

}  // namespace asterism
