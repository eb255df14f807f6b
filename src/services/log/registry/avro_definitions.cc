#include "services/log/registry/avro_definitions.h"

#include <fmt/ranges.h>

#include "front/formats/avro_schema.h"
#include "services/log/registry/json_schema.h"

namespace asterism::log::registry {

namespace {

struct FlatDefinition {
  std::string text{};
  std::vector<std::string> uses{};  // names of types
};
using FlatDefinitions = std::map<std::string, FlatDefinition>;

/// Moves the definitions within a normalized type into `named`, and leaves their names. The depth of the JSON bounds
/// its recursion.
void extract_definitions(boost::json::value& type, std::vector<std::string>& uses, FlatDefinitions& named) {
  if (type.is_string()) uses.emplace_back(type.get_string());
  if (type.is_array())
    for (boost::json::value& branch : type.get_array()) extract_definitions(branch, uses, named);
  if (!type.is_object()) return;
  boost::json::object& object = type.get_object();
  const boost::json::value kind = object.at("type");
  if (kind == "array") return extract_definitions(object.at("items"), uses, named);
  if (kind == "map") return extract_definitions(object.at("values"), uses, named);
  const bool is_record = kind == "record" || kind == "error";
  if (!is_record && kind != "enum" && kind != "fixed") return;
  const std::string name(object.at("name").as_string());
  FlatDefinition& definition = named[name];
  if (is_record)
    for (boost::json::value& field : object.at("fields").as_array())
      extract_definitions(field.at("type"), definition.uses, named);
  object.erase("namespace");  // the name is a full one
  definition.text = sorted_json(type);
  uses.push_back(name);
  type = name;
}

/// The parser normalizes only its last text. So all texts become the fields of one record.
Result<boost::json::value> normalize_as_fields(std::span<const std::string> texts) {
  std::vector<std::string> fields;
  for (const std::string& text : texts)
    fields.push_back(fmt::format(R"({{"name":"f{}","type":{}}})", fields.size(), text));
  const std::string record =
      fmt::format(R"({{"type":"record","name":"_all_texts_","fields":[{}]}})", fmt::join(fields, ","));
  boost::json::value normalized;
  TRY_STATUS(AvroSchema::parse(std::span(&record, 1), &normalized));
  return std::move(normalized.at("fields"));
}

}  // namespace

Result<std::string> flat_definitions(std::span<const std::string> texts) {
  TRY(boost::json::value fields, normalize_as_fields(texts));
  FlatDefinitions named;
  std::vector<std::string> unvisited;
  for (boost::json::value& field : fields.as_array()) {
    unvisited.clear();  // only the last text's names count
    extract_definitions(field.at("type"), unvisited, named);
  }
  std::string lines = sorted_json(fields.as_array().back().at("type"));
  while (!unvisited.empty()) {
    const auto definition = named.extract(unvisited.back());
    unvisited.pop_back();
    // The type is primitive, or has its line already.
    if (!definition) continue;
    lines += '\n' + definition.mapped().text;
    unvisited.insert(unvisited.end(), definition.mapped().uses.begin(), definition.mapped().uses.end());
  }
  return lines;
}

}  // namespace asterism::log::registry
