#include "services/streams/iceberg/metadata.h"

#include <map>
#include <set>

#include "engine/base/assert.h"
#include "services/streams/types/type.h"

namespace asterism::streams::iceberg {

namespace {

constexpr std::string_view buckets_prefix = "/buckets/";
/// Iceberg reserves the ids above.
constexpr int64_t field_id_max = 2147483447, first_partition_field_id = 1000;

std::unexpected<SqlError> malformed_metadata(std::string_view what) {
  return sql_error(sqlstate::invalid_parameter_value, "the table's metadata is malformed: {}", what);
}

/// Adds the places of the type's ids, in the order in which Iceberg numbers them. JSON's parser bounds the depth.
SqlStatus find_ids(json::value& type, std::vector<json::value*>& ids) {
  if (type.is_string()) return {};
  if (!type.is_object()) return malformed_metadata("a field has no type");
  json::object& nested = type.get_object();
  const std::string kind = exact_text_member(nested, "type");
  std::vector<json::value*> inner;
  const auto add = [&](json::object& holder, std::string_view id, std::string_view of_type) {
    ids.push_back(holder.if_contains(id));
    inner.push_back(holder.if_contains(of_type));
  };
  if (kind == "list") {
    add(nested, "element-id", "element");
  } else if (kind == "map") {
    add(nested, "key-id", "key");
    add(nested, "value-id", "value");
  } else if (kind == "struct") {
    std::set<std::string> names{""};
    for (json::value& field : array_to_edit(nested, "fields")) {
      if (!field.is_object() || !names.insert(exact_text_member(field.get_object(), "name")).second)
        return malformed_metadata("a field has no name of its own");
      add(field.get_object(), "id", "type");
    }
  } else {
    return malformed_metadata("a type is unknown");
  }
  for (json::value* each : inner) {
    if (each == nullptr) return malformed_metadata("a field has no type");
    TRY_STATUS(find_ids(*each, ids));
  }
  return {};
}

SqlResult<std::vector<json::value*>> ids_of_schema(json::value& schema) {
  schema.get_object()["type"] = "struct";
  std::vector<json::value*> ids;
  TRY_STATUS(find_ids(schema, ids));
  std::set<int64_t> seen;
  for (const json::value* id : ids)
    if (id == nullptr || !id->is_int64() || id->get_int64() < 0 || id->get_int64() > field_id_max ||
        !seen.insert(id->get_int64()).second)
      return malformed_metadata("a field has no id of its own");
  return ids;
}

using NewIds = std::map<int64_t, int64_t>;

SqlStatus renumber_id(const NewIds& ids, json::value& id) {
  if (!id.is_int64() || !ids.contains(id.get_int64()))
    return malformed_metadata("it names a field that its schema lacks");
  id = ids.at(id.get_int64());
  return {};
}

/// The fields of a partition spec or of a sort order.
SqlResult<json::array> renumbered_fields(const NewIds& ids, const json::object& holder) {
  json::array fields;
  for (const json::object& each : objects_in(holder, "fields")) {
    json::object field = each;
    TRY_STATUS(renumber_id(ids, field["source-id"]));
    fields.push_back(std::move(field));
  }
  return fields;
}

}  // namespace

std::string location_of(std::string_view path) { return fmt::format("s3://{}", path.substr(buckets_prefix.size())); }

SqlResult<std::string> path_within(std::string_view folder, std::string_view location) {
  std::string path;
  for (const std::string_view scheme : {"s3://", "s3a://"})
    if (location.starts_with(scheme)) path = fmt::format("{}{}", buckets_prefix, location.substr(scheme.size()));
  const bool is_plain = !path.contains("//") && !(path + "/").contains("/./") && !(path + "/").contains("/../");
  if (is_plain && path.starts_with(fmt::format("{}/", folder)) && !path.ends_with('/')) return path;
  return sql_error(sqlstate::feature_not_supported, "the table's file {} is not below its location {}", location,
                   location_of(folder));
}

const json::object* item_with(const json::object& object, std::string_view array, std::string_view key, int64_t id) {
  for (const json::object& item : objects_in(object, array))
    if (integer_member(item, key) == id) return &item;
  return nullptr;
}

json::object& object_to_edit(json::object& object, std::string_view name) {
  json::value& member = object[name];
  return member.is_object() ? member.get_object() : member.emplace_object();
}

json::array& array_to_edit(json::object& object, std::string_view name) {
  json::value& member = object[name];
  return member.is_array() ? member.get_array() : member.emplace_array();
}

const json::object& current_schema(const Metadata& metadata) {
  const json::object* schema =
      item_with(metadata, "schemas", "schema-id", integer_member(metadata, "current-schema-id"));
  ASSERT(schema != nullptr);
  return *schema;
}

const json::object* current_snapshot(const Metadata& metadata) {
  if (!metadata.contains("current-snapshot-id")) return nullptr;
  return item_with(metadata, "snapshots", "snapshot-id", integer_member(metadata, "current-snapshot-id"));
}

std::string property(const Metadata& metadata, std::string_view name) {
  return exact_text_member(object_member(metadata, "properties"), name);
}

Metadata blank_metadata(std::string_view uuid, int64_t now_ms) {
  Metadata metadata{{"format-version", 2},       {"table-uuid", uuid},
                    {"last-sequence-number", 0}, {"last-updated-ms", now_ms},
                    {"last-column-id", 0},       {"last-partition-id", first_partition_field_id - 1}};
  for (const char* name : {"schemas", "partition-specs", "sort-orders", "snapshots", "snapshot-log", "metadata-log"})
    metadata[name].emplace_array();
  for (const char* name : {"properties", "refs"}) metadata[name].emplace_object();
  return metadata;
}

SqlResult<Metadata> new_metadata(const json::object& request, std::string_view folder, std::string_view uuid,
                                 int64_t now_ms) {
  json::value schema = object_member(request, "schema");
  TRY(const std::vector<json::value*> places, ids_of_schema(schema));
  NewIds ids;
  for (json::value* id : places) *id = ids.emplace(id->get_int64(), std::ssize(ids) + 1).first->second;
  for (json::value& id : array_to_edit(schema.get_object(), "identifier-field-ids")) TRY_STATUS(renumber_id(ids, id));
  schema.get_object()["schema-id"] = 0;
  TRY(json::array partition, renumbered_fields(ids, object_member(request, "partition-spec")));
  int64_t next_partition_id = first_partition_field_id;
  for (json::value& field : partition) field.get_object()["field-id"] = next_partition_id++;
  TRY(const json::array order, renumbered_fields(ids, object_member(request, "write-order")));
  const int order_id = order.empty() ? 0 : 1;

  Metadata metadata = blank_metadata(uuid, now_ms);
  metadata["location"] = location_of(folder);
  metadata["last-column-id"] = std::ssize(ids);
  metadata["current-schema-id"] = 0;
  array_to_edit(metadata, "schemas").push_back(std::move(schema));
  metadata["last-partition-id"] = next_partition_id - 1;
  metadata["default-spec-id"] = 0;
  array_to_edit(metadata, "partition-specs").push_back(json::object{{"spec-id", 0}, {"fields", partition}});
  metadata["default-sort-order-id"] = order_id;
  array_to_edit(metadata, "sort-orders").push_back(json::object{{"order-id", order_id}, {"fields", order}});
  metadata["properties"] = object_member(request, "properties");
  if (const std::string wanted = property(metadata, "format-version"); !wanted.empty() && wanted != "2")
    metadata["format-version"] = wanted;
  object_to_edit(metadata, "properties").erase("format-version");
  TRY_STATUS(check_metadata(metadata, folder));
  return metadata;
}

SqlResult<int64_t> last_field_id(const json::object& schema) {
  json::value copy = schema;
  TRY(const std::vector<json::value*> ids, ids_of_schema(copy));
  int64_t last = 0;
  for (const json::value* id : ids) last = std::max(last, id->get_int64());
  return last;
}

SqlStatus check_metadata(const Metadata& metadata, std::string_view folder) {
  constexpr size_t fields_max = columns_max - 2;  // SQL adds _file and _pos
  // So that no sum of them overflows.
  constexpr int64_t counter_max = int64_t{1} << 60;
  if (integer_member(metadata, "format-version") != 2)
    return sql_error(sqlstate::feature_not_supported, "only Iceberg's format-version 2 is supported");
  if (exact_text_member(metadata, "location") != location_of(folder))
    return sql_error(sqlstate::feature_not_supported, "the table's location must be {}", location_of(folder));
  const auto has_default = [&](std::string_view array, std::string_view key, std::string_view chosen) {
    return metadata.contains(chosen) && item_with(metadata, array, key, integer_member(metadata, chosen)) != nullptr;
  };
  if (!has_default("schemas", "schema-id", "current-schema-id"))
    return malformed_metadata("it lacks its current schema");
  if (!has_default("partition-specs", "spec-id", "default-spec-id"))
    return malformed_metadata("it lacks its default partition spec");
  if (!has_default("sort-orders", "order-id", "default-sort-order-id"))
    return malformed_metadata("it lacks its default sort order");
  if (metadata.contains("current-snapshot-id") && current_snapshot(metadata) == nullptr)
    return malformed_metadata("it lacks its current snapshot");
  for (const char* name : {"last-sequence-number", "last-updated-ms"})
    if (integer_member(metadata, name) < 0 || integer_member(metadata, name) > counter_max)
      return malformed_metadata(fmt::format("{} is out of range", name));
  for (const auto& each : object_member(metadata, "properties"))
    if (!each.value().is_string()) return malformed_metadata("a property is no string");
  if (array_member(current_schema(metadata), "fields").size() > fields_max)
    return sql_error(sqlstate::too_many_columns, "an Iceberg table has at most {} columns", fields_max);
  TRY_STATUS(last_field_id(current_schema(metadata)));
  return {};
}

std::vector<std::string> note_earlier_version(const Version& base, int64_t now_ms, Metadata& next) {
  next["last-updated-ms"] = std::max(now_ms, integer_member(next, "last-updated-ms"));
  json::array& log = array_to_edit(next, "metadata-log");
  log.push_back(json::object{{"timestamp-ms", integer_member(base.metadata, "last-updated-ms")},
                             {"metadata-file", location_of(base.path())}});
  std::vector<std::string> left;
  for (; log.size() > earlier_versions_max; log.erase(log.begin()))
    if (log.front().is_object()) left.push_back(exact_text_member(log.front().get_object(), "metadata-file"));
  return left;
}

bool has_earlier_version(const Metadata& metadata, const Version& earlier) {
  const std::string location = location_of(earlier.path());
  return std::ranges::any_of(objects_in(metadata, "metadata-log"), [&](const json::object& each) {
    return exact_text_member(each, "metadata-file") == location;
  });
}

}  // namespace asterism::streams::iceberg
