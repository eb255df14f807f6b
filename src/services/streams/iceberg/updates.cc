#include "services/streams/iceberg/updates.h"

#include <map>
#include <set>

#include "services/streams/types/scan.h"

namespace asterism::streams::iceberg {

namespace {

std::unexpected<SqlError> failed_requirement(std::string_view what) {
  return sql_error(sqlstate::serialization_failure, "Requirement failed: {}", what);
}

std::unexpected<SqlError> invalid_update(std::string_view why) {
  return sql_error(sqlstate::invalid_parameter_value, "the commit is invalid: {}", why);
}

json::value member_or_null(const json::object& object, std::string_view name) {
  const json::value* value = object.if_contains(name);
  return value != nullptr ? *value : json::value();
}

SqlStatus check_requirement(const Metadata& metadata, const json::object& requirement) {
  struct Equality {
    std::string_view type, given, stored, words;
  };
  static constexpr Equality equalities[] = {
      {"assert-table-uuid", "uuid", "table-uuid", "the table's UUID"},
      {"assert-last-assigned-field-id", "last-assigned-field-id", "last-column-id", "last assigned field id"},
      {"assert-current-schema-id", "current-schema-id", "current-schema-id", "current schema id"},
      {"assert-last-assigned-partition-id", "last-assigned-partition-id", "last-partition-id",
       "last assigned partition id"},
      {"assert-default-spec-id", "default-spec-id", "default-spec-id", "default spec id"},
      {"assert-default-sort-order-id", "default-sort-order-id", "default-sort-order-id", "default sort order id"}};
  const std::string type = exact_text_member(requirement, "type");
  if (type == "assert-create") return failed_requirement("table already exists");
  if (type == "assert-ref-snapshot-id") {
    const std::string name = exact_text_member(requirement, "ref");
    const json::object& ref = object_member(object_member(metadata, "refs"), name);
    if (member_or_null(ref, "snapshot-id") == member_or_null(requirement, "snapshot-id")) return {};
    return failed_requirement(fmt::format("branch or tag {} has changed", name));
  }
  const auto* equality = std::ranges::find(equalities, type, &Equality::type);
  if (equality == std::end(equalities)) return invalid_update(fmt::format("the requirement \"{}\" is unknown", type));
  if (member_or_null(requirement, equality->given) == member_or_null(metadata, equality->stored)) return {};
  return failed_requirement(fmt::format("{} has changed", equality->words));
}

/// Schemas, partition specs and sort orders are added, chosen and removed alike.
struct NumberedList {
  std::string_view array, key, chosen;
};
constexpr NumberedList schema_list{"schemas", "schema-id", "current-schema-id"};
constexpr NumberedList spec_list{"partition-specs", "spec-id", "default-spec-id"};
constexpr NumberedList order_list{"sort-orders", "order-id", "default-sort-order-id"};

std::set<int64_t> integers_member(const json::object& object, std::string_view name) {
  std::set<int64_t> integers;
  for (const json::value& item : array_member(object, name))
    if (item.is_int64()) integers.insert(item.get_int64());
  return integers;
}

class MetadataEditor {
 public:
  MetadataEditor(Metadata& metadata, int64_t now_ms) : metadata_(metadata), now_ms_(now_ms) {}

  SqlStatus apply(const json::object& update) {
    const std::string action = exact_text_member(update, "action");
    if (action == "add-snapshot") return add_snapshot(object_member(update, "snapshot"));
    if (action == "set-snapshot-ref") return set_ref(update);
    if (action == "add-schema") return add_schema(object_member(update, "schema"));
    if (action == "add-spec") return add_spec(object_member(update, "spec"));
    if (action == "set-current-schema") return choose(schema_list, update, "schema-id");
    if (action == "set-default-spec") return choose(spec_list, update, "spec-id");
    if (action == "set-default-sort-order") return choose(order_list, update, "sort-order-id");
    if (action == "assign-uuid") return assign_uuid(exact_text_member(update, "uuid"));
    if (action == "add-sort-order") {
      const json::object& order = object_member(update, "sort-order");
      add_numbered(order_list, order, array_member(order, "fields").empty() ? 0 : std::max(next_id(order_list), 1L));
    } else if (action == "upgrade-format-version") {
      metadata_["format-version"] = member_or_null(update, "format-version");
    } else if (action == "set-location") {
      std::string location = exact_text_member(update, "location");
      if (location.ends_with('/')) location.pop_back();
      metadata_["location"] = location;
    } else if (action == "set-properties") {
      for (const auto& each : object_member(update, "updates"))
        object_to_edit(metadata_, "properties")[each.key()] = each.value();
    } else if (action == "remove-properties") {
      for (const json::value& name : array_member(update, "removals"))
        if (name.is_string()) object_to_edit(metadata_, "properties").erase(name.get_string());
    } else {
      return apply_removal_or_statistics(action, update);
    }
    return {};
  }

 private:
  SqlStatus apply_removal_or_statistics(const std::string& action, const json::object& update) {
    if (action == "remove-snapshots") {
      remove_snapshots(integers_member(update, "snapshot-ids"));
    } else if (action == "remove-snapshot-ref") {
      remove_ref(exact_text_member(update, "ref-name"));
    } else if (action == "remove-schemas") {
      remove_items(schema_list.array, schema_list.key, integers_member(update, "schema-ids"));
    } else if (action == "remove-partition-specs") {
      remove_items(spec_list.array, spec_list.key, integers_member(update, "spec-ids"));
    } else if (action == "set-statistics" || action == "set-partition-statistics") {
      const std::string array = action.substr(action.find('-') + 1);
      const json::object& file = object_member(update, array);
      remove_items(array, "snapshot-id", {integer_member(file, "snapshot-id")});
      array_to_edit(metadata_, array).push_back(file);
    } else if (action == "remove-statistics" || action == "remove-partition-statistics") {
      remove_items(action.substr(action.find('-') + 1), "snapshot-id", {integer_member(update, "snapshot-id")});
    } else {
      return sql_error(sqlstate::feature_not_supported, "the update \"{}\" is not supported", action);
    }
    return {};
  }

  SqlStatus assign_uuid(const std::string& uuid) {
    const bool is_new = array_member(metadata_, "schemas").empty();
    if (!is_new && uuid != exact_text_member(metadata_, "table-uuid")) return invalid_update("a table keeps its UUID");
    metadata_["table-uuid"] = uuid;
    return {};
  }

  void raise(std::string_view counter, int64_t least) {
    metadata_[counter] = std::max(integer_member(metadata_, counter), least);
  }

  int64_t next_id(const NumberedList& list) const {
    int64_t next = 0;
    for (const json::object& item : objects_in(metadata_, list.array))
      next = std::max(next, int64_t{static_cast<int32_t>(integer_member(item, list.key))} + 1);
    return next;
  }

  /// An item that the list has already keeps its id.
  void add_numbered(const NumberedList& list, json::object item, int64_t id) {
    for (const json::object& known : objects_in(metadata_, list.array)) {
      if (array_member(known, "fields") != array_member(item, "fields")) continue;
      if (integers_member(known, "identifier-field-ids") != integers_member(item, "identifier-field-ids")) continue;
      last_added_[list.array] = integer_member(known, list.key);
      return;
    }
    item[list.key] = id;
    array_to_edit(item, "fields");
    last_added_[list.array] = id;
    array_to_edit(metadata_, list.array).push_back(std::move(item));
  }

  SqlStatus add_schema(json::object schema) {
    TRY(const int64_t last_id, last_field_id(schema));
    raise("last-column-id", last_id);
    schema["type"] = "struct";
    add_numbered(schema_list, std::move(schema), next_id(schema_list));
    return {};
  }

  SqlStatus add_spec(const json::object& spec) {
    for (const json::object& field : objects_in(spec, "fields")) {
      if (integer_member(field, "field-id") <= 0) return invalid_update("a field of a partition spec has no id");
      raise("last-partition-id", integer_member(field, "field-id"));
    }
    add_numbered(spec_list, spec, next_id(spec_list));
    return {};
  }

  /// The id -1 stands for the item that this commit has added last.
  SqlStatus choose(const NumberedList& list, const json::object& update, std::string_view member) {
    const int64_t id = integer_member(update, member);
    if (id == -1 && !last_added_.contains(list.array))
      return invalid_update(fmt::format("it has added nothing to {}", list.array));
    metadata_[list.chosen] = id == -1 ? last_added_.at(list.array) : id;
    return {};
  }

  void remove_items(std::string_view array, std::string_view key, const std::set<int64_t>& ids) {
    if (!metadata_.contains(array)) return;
    json::array kept;
    for (const json::object& item : objects_in(metadata_, array))
      if (!ids.contains(integer_member(item, key))) kept.push_back(item);
    metadata_[array] = std::move(kept);
  }

  SqlStatus add_snapshot(const json::object& snapshot) {
    const int64_t id = integer_member(snapshot, "snapshot-id"), sequence = integer_member(snapshot, "sequence-number");
    const std::string list = exact_text_member(snapshot, "manifest-list");
    if (id == 0 || list.empty() || !check_text(list) || integer_member(snapshot, "timestamp-ms") <= 0)
      return invalid_update("a snapshot needs an id, a time and a manifest list");
    if (item_with(metadata_, "snapshots", "snapshot-id", id) != nullptr)
      return invalid_update(fmt::format("the table has snapshot {} already", id));
    if (sequence <= integer_member(metadata_, "last-sequence-number"))
      return failed_requirement(fmt::format("another snapshot has got the sequence number {}", sequence));
    metadata_["last-sequence-number"] = sequence;
    array_to_edit(metadata_, "snapshots").push_back(snapshot);
    added_snapshots_[id] = integer_member(snapshot, "timestamp-ms");
    return {};
  }

  SqlStatus set_ref(json::object ref) {
    const std::string name = exact_text_member(ref, "ref-name"), type = exact_text_member(ref, "type");
    const int64_t id = integer_member(ref, "snapshot-id");
    if (item_with(metadata_, "snapshots", "snapshot-id", id) == nullptr)
      return invalid_update(fmt::format("the table has no snapshot {}", id));
    if (type != "branch" && (type != "tag" || name == "main")) return invalid_update("a ref is a branch or a tag");
    ref.erase("action");
    ref.erase("ref-name");
    object_to_edit(metadata_, "refs")[name] = std::move(ref);
    if (name != "main" || integer_member(metadata_, "current-snapshot-id") == id) return {};
    metadata_["current-snapshot-id"] = id;
    // Readers refuse a log whose times fall, and writers' clocks differ.
    int64_t time_ms = added_snapshots_.contains(id) ? added_snapshots_.at(id) : now_ms_;
    for (const json::object& earlier : objects_in(metadata_, "snapshot-log"))
      time_ms = std::max(time_ms, integer_member(earlier, "timestamp-ms"));
    array_to_edit(metadata_, "snapshot-log").push_back(json::object{{"timestamp-ms", time_ms}, {"snapshot-id", id}});
    raise("last-updated-ms", time_ms);
    return {};
  }

  void remove_ref(std::string_view name) {
    object_to_edit(metadata_, "refs").erase(name);
    if (name == "main") metadata_.erase("current-snapshot-id");
  }

  void remove_snapshots(const std::set<int64_t>& ids) {
    for (const char* array : {"snapshots", "statistics", "partition-statistics"})
      remove_items(array, "snapshot-id", ids);
    const json::object refs = object_member(metadata_, "refs");
    for (const auto& each : refs)
      if (ids.contains(integer_member(object_member(refs, each.key()), "snapshot-id"))) remove_ref(each.key());
    // With a gap, the log would tell that the snapshot before it was current for longer.
    json::array log;
    for (const json::object& entry : objects_in(metadata_, "snapshot-log")) {
      log.push_back(entry);
      if (ids.contains(integer_member(entry, "snapshot-id"))) log.clear();
    }
    metadata_["snapshot-log"] = std::move(log);
  }

  Metadata& metadata_;
  const int64_t now_ms_;
  std::map<std::string_view, int64_t> last_added_;  // by NumberedList::array
  std::map<int64_t, int64_t> added_snapshots_;      // their times
};

}  // namespace

SqlStatus check_requirements(const Metadata& metadata, const json::array& requirements) {
  for (const json::value& requirement : requirements) {
    if (!requirement.is_object()) return invalid_update("a requirement is no object");
    TRY_STATUS(check_requirement(metadata, requirement.get_object()));
  }
  return {};
}

SqlResult<Metadata> updated(Metadata metadata, const json::array& updates, int64_t now_ms) {
  // An update may take time in proportion to the metadata.
  constexpr size_t updates_max = 1000;
  if (updates.size() > updates_max) return invalid_update(fmt::format("it has more than {} updates", updates_max));
  MetadataEditor editor(metadata, now_ms);
  for (const json::value& update : updates) {
    if (!update.is_object()) return invalid_update("an update is no object");
    TRY_STATUS(editor.apply(update.get_object()));
  }
  return metadata;
}

}  // namespace asterism::streams::iceberg
