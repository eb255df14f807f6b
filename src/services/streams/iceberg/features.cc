#include "services/streams/iceberg/features.h"

#include <map>
#include <ranges>

#include "engine/base/ascii.h"
#include "engine/base/contains.h"
#include "engine/base/parse_as.h"
#include "services/streams/parquet/duck_types.h"

namespace asterism::streams::iceberg {

namespace {

/// A field of a struct, the element of a list, or the key or value of a map.
struct NestedField {
  std::string name;
  int64_t parent = -1;                    // the id of the enclosing field; -1 for a column of the table
  std::string type;                       // the name of a primitive type, or else "struct", "list" or "map"
  const json::object* members = nullptr;  // null unless it is the field of a struct
};
using NestedFields = std::map<int64_t, NestedField>;  // by id

/// Adds all fields within a struct, list or map. JSON's parser bounds the depth.
void add_nested_fields(const json::object& type, int64_t parent, NestedFields& fields) {
  const auto add = [&](const json::object& holder, std::string_view id_member, std::string_view type_member,
                       NestedField field) {
    const int64_t id = integer_member(holder, id_member);
    const json::object& nested = object_member(holder, type_member);
    field.parent = parent;
    field.type = nested.empty() ? exact_text_member(holder, type_member) : exact_text_member(nested, "type");
    fields.emplace(id, std::move(field));
    if (!nested.empty()) add_nested_fields(nested, id, fields);
  };
  for (const json::object& field : objects_in(type, "fields"))
    add(field, "id", "type", {.name = exact_text_member(field, "name"), .type = "", .members = &field});
  for (const std::string part : {"element", "key", "value"})
    if (type.contains(part)) add(type, part + "-id", part, {.name = part, .type = ""});
}

NestedFields nested_fields(const json::object& schema) {
  NestedFields fields;
  add_nested_fields(schema, -1, fields);
  return fields;
}

/// The numbers between `opening` and `closing`, which commas separate. Empty if the type has another form.
std::vector<int32_t> type_arguments(std::string_view type, std::string_view opening, char closing) {
  if (!type.starts_with(opening) || !type.ends_with(closing)) return {};
  std::vector<int32_t> numbers;
  for (const auto part : std::views::split(type.substr(opening.size(), type.size() - opening.size() - 1), ',')) {
    numbers.push_back(parse_as<int32_t>(trim(std::string_view(part), " ")).value_or(-1));
    if (numbers.back() < 0) return {};
  }
  return numbers;
}

bool is_type_of_version_2(std::string_view type) {
  static constexpr std::string_view names[] = {"boolean", "int",       "long",        "float", "double",
                                               "date",    "time",      "string",      "uuid",  "binary",
                                               "struct",  "timestamp", "timestamptz", "list",  "map"};
  return contains(names, type) || decimal_of(type) || type_arguments(type, "fixed[", ']').size() == 1;
}

/// Whether the specification lets the type of a field that has values change in this way.
bool is_promotion(std::string_view from, std::string_view to) {
  const std::optional<TypeLimit> narrow = decimal_of(from), wide = decimal_of(to);
  if (narrow && wide) return narrow->scale == wide->scale && narrow->length <= wide->length;
  return from == to || (from == "int" && to == "long") || (from == "float" && to == "double");
}

const json::value& member_of_field(const NestedField* field, std::string_view name) {
  static const json::value absent;
  const json::value* value =
      field != nullptr && field->members != nullptr ? field->members->if_contains(name) : nullptr;
  return value != nullptr ? *value : absent;
}

/// `known` is the field with the same id in the table's current schema, or null.
SqlStatus check_field_features(const NestedField& field, const NestedField* known) {
  if (!is_type_of_version_2(field.type) && (known == nullptr || known->type != field.type))
    return sql_error(sqlstate::feature_not_supported, "field {:?} has the type {:?}, which format version 2 lacks",
                     field.name, field.type);
  if (field.members == nullptr) return {};
  for (const std::string_view member : extra_members(*field.members))
    if (member_of_field(&field, member) != member_of_field(known, member))
      return sql_error(sqlstate::feature_not_supported,
                       "field {:?} has the member {:?}, which format version 2 lacks: leave it out, and write the "
                       "values into the rows",
                       field.name, member);
  return {};
}

/// Refuses a field for which the existing rows would have another value than before, or no valid one.
SqlStatus check_field_fits_rows(const NestedField& field, const NestedFields& current, const NestedField* known) {
  const auto refuse = [&](std::string_view change) {
    return sql_error(sqlstate::invalid_parameter_value, "the table has rows, so field {:?} cannot {}", field.name,
                     change);
  };
  if (known == nullptr) {
    const bool has_rows = field.parent == -1 || current.contains(field.parent);
    const bool is_required = field.members == nullptr || flag_member(*field.members, "required");
    if (has_rows && is_required) return refuse("be added as required: add it as optional");
    return {};
  }
  if (known->parent != field.parent) return refuse("move to another parent: add a new field");
  if (!is_promotion(known->type, field.type))
    return refuse(fmt::format("change from {:?} to {:?}: add a new field", known->type, field.type));
  if (member_of_field(known, initial_default_member) != member_of_field(&field, initial_default_member))
    return refuse("lose its initial-default");
  return {};
}

/// False if the table was empty, or if the commit replaces it as CREATE OR REPLACE TABLE does. Such a commit gives the
/// ids of the old columns to new columns of the same names, whatever their types are.
bool keeps_earlier_rows(const Metadata& before, const Metadata& after) {
  const json::object* earlier = current_snapshot(before);
  if (earlier == nullptr || exact_text_member(object_member(*earlier, "summary"), "total-records") == "0") return false;
  const json::object* latest = current_snapshot(after);
  return latest != nullptr && (*latest == *earlier || integer_member(*latest, "parent-snapshot-id") != 0);
}

}  // namespace

std::optional<TypeLimit> decimal_of(std::string_view type) {
  const std::vector<int32_t> numbers = type_arguments(type, "decimal(", ')');
  if (numbers.size() != 2 || numbers[0] == 0 || std::ranges::max(numbers) > parquet::decimal_digits_max)
    return std::nullopt;
  return TypeLimit{.length = numbers[0], .scale = numbers[1]};
}

std::vector<std::string_view> extra_members(const json::object& field) {
  static constexpr std::string_view usual[] = {"id", "name", "type", "required", "doc"};
  std::vector<std::string_view> names;
  for (const auto& member : field)
    if (const std::string_view name = member.key(); !member.value().is_null() && !contains(usual, name))
      names.push_back(name);
  return names;
}

SqlStatus check_change(const Metadata* before, const Metadata& after) {
  const std::string key = property(after, encryption_property);
  if (!key.empty() && (before == nullptr || key != property(*before, encryption_property)))
    return sql_error(sqlstate::feature_not_supported, "format version 2 has no encryption: leave out the property {}",
                     encryption_property);
  const NestedFields current = before != nullptr ? nested_fields(current_schema(*before)) : NestedFields();
  const bool has_rows = before != nullptr && keeps_earlier_rows(*before, after);
  std::map<int64_t, const json::object*> stored;
  if (before != nullptr)
    for (const json::object& schema : objects_in(*before, "schemas"))
      stored.emplace(integer_member(schema, "schema-id"), &schema);
  for (const json::object& schema : objects_in(after, "schemas")) {
    // A table may return to an earlier schema. A scan fails for a file that does not fit it.
    const auto same = stored.find(integer_member(schema, "schema-id"));
    if (same != stored.end() && *same->second == schema) continue;
    for (const auto& [id, field] : nested_fields(schema)) {
      const NestedField* known = current.contains(id) ? &current.at(id) : nullptr;
      TRY_STATUS(check_field_features(field, known));
      if (has_rows) TRY_STATUS(check_field_fits_rows(field, current, known));
    }
  }
  return {};
}

}  // namespace asterism::streams::iceberg
