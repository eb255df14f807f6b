#include "services/tables/cql/plan/properties.h"

#include <algorithm>

#include "engine/base/ascii.h"
#include "engine/base/parse_as.h"

namespace asterism::cql {

Answer<std::string> text_property(std::string_view name, const Term& value) {
  if (value.kind == Term::Kind::map) {
    return bad_syntax("Invalid value for property '{}'. It should be a string", name);
  }
  return value.text;
}

Answer<StringMap> map_property(std::string_view name, const Term& value) {
  if (value.kind != Term::Kind::map) {
    return bad_syntax("Invalid value for property '{}'. It should be a map.", name);
  }
  StringMap map;
  for (size_t i = 0; i + 1 < value.items.size(); i += 2) {
    const std::string& key = value.items[i].text;
    if (value.items[i + 1].kind == Term::Kind::map) {
      return bad_syntax("Invalid value for '{}' in property '{}'. It should be a string", key, name);
    }
    if (!map.emplace(key, value.items[i + 1].text).second) {
      return bad_syntax("Multiple definitions for '{}' in property '{}'", key, name);
    }
  }
  return map;
}

Answer<bool> flag_property(std::string_view name, const Term& value) {
  TRY(const std::string text, text_property(name, value));
  const auto is_one_of = [&](std::initializer_list<std::string_view> words) {
    return std::ranges::any_of(words, [&](std::string_view word) { return equals_folded(text, word); });
  };
  if (is_one_of({"1", "true", "yes"})) return true;
  if (is_one_of({"0", "false", "no"})) return false;
  return bad_syntax(
      "Invalid boolean value {} for '{}'. Positive values can be '1', 'true' or 'yes'. Negative values can be '0', "
      "'false' or 'no'.",
      text, name);
}

Answer<int32_t> int_property(std::string_view name, const Term& value) {
  TRY(const std::string text, text_property(name, value));
  const auto number = parse_as<int64_t>(text);
  if (!number || *number < INT32_MIN || *number > INT32_MAX) {
    return bad_syntax("Invalid integer value {} for '{}'", text, name);
  }
  return static_cast<int32_t>(*number);
}

Answer<double> number_property(std::string_view name, const Term& value) {
  TRY(const std::string text, text_property(name, value));
  const auto number = parse_as<double>(text);
  if (!number) return bad_syntax("Invalid double value {} for '{}'", text, name);
  return *number;
}

std::string class_in(std::string_view package, const std::string& given) {
  return given.contains('.') ? given : std::string(package) + given;
}

}  // namespace asterism::cql
