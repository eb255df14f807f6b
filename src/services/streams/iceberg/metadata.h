// The JSON of a table's metadata, in Iceberg's format version 2. Pure.
//
// The metadata stays JSON, so what other writers put there is kept. The accessors read a missing member as empty or 0.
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

/// Returns a path's S3 location: "s3://b/x" for "/buckets/b/x".
std::string location_of(std::string_view path);
/// The inverse of location_of(), for a location below `folder`. Errors: feature_not_supported.
SqlResult<std::string> path_within(std::string_view folder, std::string_view location);

/// The item of an array whose member `key` is `id`. Null if there is none.
const json::object* item_with(const json::object& object, std::string_view array, std::string_view key, int64_t id);
/// These two return the member for editing. They create it if it is missing, and replace it if it has another type.
json::object& object_to_edit(json::object& object, std::string_view name);
json::array& array_to_edit(json::object& object, std::string_view name);

/// The metadata must have passed check_metadata().
const json::object& current_schema(const Metadata& metadata);
/// Returns null if the table has no current snapshot.
const json::object* current_snapshot(const Metadata& metadata);
/// Returns a table property, or an empty string if it is not set.
std::string property(const Metadata& metadata, std::string_view name);

/// Returns metadata without a schema, a partition spec or a sort order, which therefore fails check_metadata().
Metadata blank_metadata(std::string_view uuid, int64_t now_ms);
/// `request` is the REST catalog's request to create a table. The fields get new ids. Errors: as check_metadata().
SqlResult<Metadata> new_metadata(const json::object& request, std::string_view folder, std::string_view uuid,
                                 int64_t now_ms);
/// The greatest id of a schema's fields, at any depth. Errors: invalid_parameter_value.
SqlResult<int64_t> last_field_id(const json::object& schema);
/// Errors: invalid_parameter_value, feature_not_supported.
SqlStatus check_metadata(const Metadata& metadata, std::string_view folder);

/// Appends `base` to the metadata log of its successor `next`. Returns the locations that drop out of the log.
std::vector<std::string> note_earlier_version(const Version& base, int64_t now_ms, Metadata& next);
bool has_earlier_version(const Metadata& metadata, const Version& earlier);

}  // namespace asterism::streams::iceberg
