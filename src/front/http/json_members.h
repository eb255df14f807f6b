// Members of JSON objects, for readers that take a missing one, or one of another type, as empty, 0 or false.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <vector>

namespace asterism {

std::string exact_text_member(const boost::json::object& object, std::string_view name);
int64_t integer_member(const boost::json::object& object, std::string_view name);
/// Takes integers too.
double real_member(const boost::json::object& object, std::string_view name);
bool flag_member(const boost::json::object& object, std::string_view name);
const boost::json::array& array_member(const boost::json::object& object, std::string_view name);
const boost::json::object& object_member(const boost::json::object& object, std::string_view name);
/// The strings of an array.
std::vector<std::string> strings_member(const boost::json::object& object, std::string_view name);
/// The member at "a.b", or null.
const boost::json::value* find_member(const boost::json::object& object, std::string_view path);

/// None if the text is no JSON, or no object.
std::optional<boost::json::object> parse_json_object(std::string_view text);

}  // namespace asterism
