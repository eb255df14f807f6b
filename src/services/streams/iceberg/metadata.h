// The JSON of a table's metadata, in Iceberg's format version 2. Pure.
//
// It stays JSON, so what other writers put there is kept. The readers take a missing member as empty or 0.
#pragma once

#include <boost/json.hpp>

#include "front/http/json_members.h"
#include "services/streams/types/error.h"

namespace asterism::streams::iceberg {

namespace json = boost::json;
using Metadata = json::object;

/// Where a table's files are, and with whose rights they are read and written.
struct Home {
  std::string owner, folder;
};

/// One file of metadata.
struct Version {
  Home home;
  uint64_t number = 0;
  std::string name;
  Metadata metadata;

  std::string path() const { return fmt::format("{}/metadata/{}", home.folder, name); }
};
using VersionPtr = std::shared_ptr<const Version>;

inline constexpr size_t metadata_bytes_max = 8 << 20, earlier_versions_max = 100;

/// "s3://b/x" for "/buckets/b/x".
std::string location_of(std::string_view path);
/// The inverse, for a location below the folder. Errors: feature_not_supported.
SqlResult<std::string> path_within(std::string_view folder, std::string_view location);

/// The objects among the items of an array.
std::vector<const json::object*> objects_member(const json::object& object, std::string_view name);
/// The item of an array whose member `key` is `id`. Null if there is none.
const json::object* item_with(const json::object& object, std::string_view array, std::string_view key, int64_t id);
/// These replace a member that has another type.
json::object& object_to_edit(json::object& object, std::string_view name);
json::array& array_to_edit(json::object& object, std::string_view name);

/// Of checked metadata.
const json::object& current_schema(const Metadata& metadata);
/// Null in a table that has none.
const json::object* current_snapshot(const Metadata& metadata);
/// Empty if it is not set.
std::string property(const Metadata& metadata, std::string_view name);

/// Without a schema, a partition spec and a sort order, so it fails check_metadata().
Metadata blank_metadata(std::string_view uuid, int64_t now_ms);
/// The request is the REST catalog's for a new table. Its fields get new ids. Errors: as check_metadata().
SqlResult<Metadata> new_metadata(const json::object& request, std::string_view folder, std::string_view uuid,
                                 int64_t now_ms);
/// The greatest id of a schema's fields, at any depth. Errors: invalid_parameter_value.
SqlResult<int64_t> last_field_id(const json::object& schema);
/// Errors: invalid_parameter_value, feature_not_supported.
SqlStatus check_metadata(const Metadata& metadata, std::string_view folder);

/// Enters `base` into the log of the metadata that follows it. Returns the locations that leave the log.
std::vector<std::string> note_earlier_version(const Version& base, int64_t now_ms, Metadata& next);
bool has_earlier_version(const Metadata& metadata, const Version& earlier);

}  // namespace asterism::streams::iceberg
