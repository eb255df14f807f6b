#include "services/streams/iceberg/manifests.h"

#include <fmt/ranges.h>

#include "services/streams/iceberg/avro_file.h"
#include "services/streams/types/scan.h"

namespace asterism::streams::iceberg {

namespace {

using Range = DataFile::Range;

/// A member of data_file that maps field ids to one part of their Ranges.
template <class Part>
struct RangeMap {
  const char* name;
  int id, key_id;  // the value's id follows the key's
  std::optional<Part> Range::* part;
};
constexpr RangeMap<int64_t> count_maps[] = {{"column_sizes", 108, 117, &Range::bytes},
                                            {"value_counts", 109, 119, &Range::values},
                                            {"null_value_counts", 110, 121, &Range::nulls},
                                            {"nan_value_counts", 137, 138, &Range::nans}};
constexpr RangeMap<Bytes> bound_maps[] = {{"lower_bounds", 125, 126, &Range::lower},
                                          {"upper_bounds", 128, 129, &Range::upper}};
/// By ManifestEntry::State.
constexpr const char* state_words[] = {"existing", "added", "deleted"};

std::string avro_field(std::string_view name, int id, std::string_view type) {
  return fmt::format(R"({{"name":"{}","field-id":{},"type":{}}})", name, id, type);
}

std::string optional_avro_field(std::string_view name, int id, std::string_view type) {
  return fmt::format(R"({{"name":"{}","field-id":{},"type":["null",{}],"default":null}})", name, id, type);
}

std::string avro_record(std::string_view name, const std::vector<std::string>& fields) {
  return fmt::format(R"({{"type":"record","name":"{}","fields":[{}]}})", name, fmt::join(fields, ","));
}

constexpr std::string_view avro_int = R"("int")", avro_long = R"("long")", avro_string = R"("string")";

template <class Part>
std::string map_field(const RangeMap<Part>& map, std::string_view value_type) {
  const std::string pair =
      avro_record(fmt::format("k{}_v{}", map.key_id, map.key_id + 1),
                  {avro_field("key", map.key_id, avro_int), avro_field("value", map.key_id + 1, value_type)});
  return optional_avro_field(map.name, map.id,
                             fmt::format(R"({{"type":"array","logicalType":"map","items":{}}})", pair));
}

std::string manifest_schema() {
  std::vector<std::string> of_file{
      avro_field("content", 134, avro_int),        avro_field("file_path", 100, avro_string),
      avro_field("file_format", 101, avro_string), avro_field("partition", 102, avro_record("r102", {})),
      avro_field("record_count", 103, avro_long),  avro_field("file_size_in_bytes", 104, avro_long)};
  for (const auto& map : count_maps) of_file.push_back(map_field(map, avro_long));
  for (const auto& map : bound_maps) of_file.push_back(map_field(map, R"("bytes")"));
  return avro_record(
      "manifest_entry",
      {avro_field("status", 0, avro_int), optional_avro_field("snapshot_id", 1, avro_long),
       optional_avro_field("sequence_number", 3, avro_long), optional_avro_field("file_sequence_number", 4, avro_long),
       avro_field("data_file", 2, avro_record("r2", of_file))});
}

std::string manifest_list_schema() {
  return avro_record(
      "manifest_file",
      {avro_field("manifest_path", 500, avro_string), avro_field("manifest_length", 501, avro_long),
       avro_field("partition_spec_id", 502, avro_int), avro_field("content", 517, avro_int),
       avro_field("sequence_number", 515, avro_long), avro_field("min_sequence_number", 516, avro_long),
       avro_field("added_snapshot_id", 503, avro_long), avro_field("added_files_count", 504, avro_int),
       avro_field("existing_files_count", 505, avro_int), avro_field("deleted_files_count", 506, avro_int),
       avro_field("added_rows_count", 512, avro_long), avro_field("existing_rows_count", 513, avro_long),
       avro_field("deleted_rows_count", 514, avro_long)});
}

/// None also for a negative one.
std::optional<int64_t> count_member(const json::object& object, std::string_view name) {
  const json::value* value = object.if_contains(name);
  if (value == nullptr || !value->is_int64() || value->get_int64() < 0) return std::nullopt;
  return value->get_int64();
}

bool has_key_metadata(const json::object& record) { return !bytes_member(record, "key_metadata").empty(); }

std::unexpected<SqlError> encrypted_file(std::string_view location) {
  return sql_error(sqlstate::feature_not_supported, "{} is encrypted, which is not supported", location);
}

json::value json_of_optional(std::optional<int64_t> number) { return number ? json::value(*number) : json::value(); }

SqlStatus check_entry_count(size_t count) {
  if (count < 2 * table_files_max) return {};
  return sql_error(sqlstate::program_limit_exceeded, "it has more than {} entries", 2 * table_files_max);
}

std::unexpected<SqlError> malformed_entry() { return sql_error(sqlstate::data_corrupted, "an entry is malformed"); }

/// Sums of so many stay within an int64_t.
constexpr int64_t file_count_max = int64_t{1} << 44;

SqlResult<ManifestEntry> entry_of_record(const json::object& record) {
  const json::object& stored = object_member(record, "data_file");
  const int64_t state = count_member(record, "status").value_or(-1), content = integer_member(stored, "content");
  if (state < 0 || state > 2 || content < 0 || content > 2) return malformed_entry();
  ManifestEntry entry{.state = static_cast<ManifestEntry::State>(state),
                      .snapshot = count_member(record, "snapshot_id"),
                      .sequence = count_member(record, "sequence_number"),
                      .file_sequence = count_member(record, "file_sequence_number"),
                      .file = {.content = static_cast<DataFile::Content>(content),
                               .location = exact_text_member(stored, "file_path"),
                               .format = exact_text_member(stored, "file_format"),
                               .rows = integer_member(stored, "record_count"),
                               .bytes = integer_member(stored, "file_size_in_bytes"),
                               .is_encrypted = has_key_metadata(stored)}};
  if (std::min(entry.file.rows, entry.file.bytes) < 0 || std::max(entry.file.rows, entry.file.bytes) > file_count_max)
    return malformed_entry();
  if (!check_text(entry.file.location) || !check_text(entry.file.format)) return malformed_entry();
  for (const auto& map : count_maps)
    for (const json::object& pair : objects_in(stored, map.name))
      entry.file.ranges[integer_member(pair, "key")].*map.part = count_member(pair, "value");
  for (const auto& map : bound_maps)
    for (const json::object& pair : objects_in(stored, map.name))
      entry.file.ranges[integer_member(pair, "key")].*map.part = bytes_member(pair, "value");
  return entry;
}

json::object record_of_entry(const ManifestEntry& entry) {
  json::object stored{{"content", std::to_underlying(entry.file.content)},
                      {"file_path", entry.file.location},
                      {"file_format", entry.file.format},
                      {"partition", json::object()},
                      {"record_count", entry.file.rows},
                      {"file_size_in_bytes", entry.file.bytes}};
  // pyiceberg's inspect.entries() fails where it is null.
  array_to_edit(stored, "column_sizes");
  for (const auto& [id, range] : entry.file.ranges) {
    for (const auto& map : count_maps)
      if (range.*map.part)
        array_to_edit(stored, map.name).push_back(json::object{{"key", id}, {"value", *(range.*map.part)}});
    for (const auto& map : bound_maps)
      if (range.*map.part)
        array_to_edit(stored, map.name)
            .push_back(json::object{{"key", id}, {"value", json_of_bytes(*(range.*map.part))}});
  }
  json::object record{{"status", std::to_underlying(entry.state)},
                      {"snapshot_id", json_of_optional(entry.snapshot)},
                      {"sequence_number", json_of_optional(entry.sequence)},
                      {"file_sequence_number", json_of_optional(entry.file_sequence)}};
  record["data_file"] = std::move(stored);
  return record;
}

SqlResult<Manifest> manifest_of_record(const json::object& record) {
  Manifest manifest{.location = exact_text_member(record, "manifest_path"),
                    .bytes = integer_member(record, "manifest_length"),
                    .spec = integer_member(record, "partition_spec_id"),
                    .is_of_deletes = integer_member(record, "content") != 0,
                    .snapshot = integer_member(record, "added_snapshot_id"),
                    .sequence = integer_member(record, "sequence_number"),
                    .least_sequence = integer_member(record, "min_sequence_number"),
                    .is_encrypted = has_key_metadata(record)};
  if (!check_text(manifest.location)) return malformed_entry();
  for (size_t state = 0; state < std::size(state_words); ++state) {
    std::optional<int64_t> files = count_member(record, fmt::format("{}_files_count", state_words[state]));
    // Older writers have this name.
    if (!files) files = count_member(record, fmt::format("{}_data_files_count", state_words[state]));
    if (!files || *files > file_count_max) return malformed_entry();
    manifest.files[state] = *files;
    manifest.rows[state] = integer_member(record, fmt::format("{}_rows_count", state_words[state]));
  }
  return manifest;
}

json::object record_of_manifest(const Manifest& manifest) {
  json::object record{{"manifest_path", manifest.location},    {"manifest_length", manifest.bytes},
                      {"partition_spec_id", manifest.spec},    {"content", manifest.is_of_deletes ? 1 : 0},
                      {"sequence_number", manifest.sequence},  {"min_sequence_number", manifest.least_sequence},
                      {"added_snapshot_id", manifest.snapshot}};
  for (size_t state = 0; state < std::size(state_words); ++state) {
    record[fmt::format("{}_files_count", state_words[state])] = manifest.files[state];
    record[fmt::format("{}_rows_count", state_words[state])] = manifest.rows[state];
  }
  return record;
}

}  // namespace

SqlStatus check_manifest(const Metadata& metadata, const Manifest& manifest) {
  if (manifest.live_files() == 0) return {};
  if (manifest.is_encrypted) return encrypted_file(manifest.location);
  if (item_with(metadata, "partition-specs", "spec-id", manifest.spec) != nullptr) return {};
  return sql_error(sqlstate::feature_not_supported, "{} has the partition spec {}, which the table lacks",
                   manifest.location, manifest.spec);
}

SqlStatus check_not_encrypted(const DataFile& file) {
  return file.is_encrypted ? encrypted_file(file.location) : SqlStatus();
}

SqlResult<ManifestEntries> read_manifest(BytesView file) {
  constexpr size_t ranges_max = 100 * table_files_max;
  ManifestEntries entries;
  size_t ranges = 0;
  TRY_STATUS(read_avro_file(file, [&](const json::object& record) -> SqlStatus {
    TRY_STATUS(check_entry_count(entries.size()));
    TRY(entries.emplace_back(), entry_of_record(record));
    ranges += entries.back().file.ranges.size();
    if (ranges <= ranges_max) return {};
    return sql_error(sqlstate::program_limit_exceeded, "it has more than {} statistics of columns", ranges_max);
  }));
  return entries;
}

SqlResult<Manifests> read_manifest_list(BytesView file) {
  Manifests manifests;
  TRY_STATUS(read_avro_file(file, [&](const json::object& record) -> SqlStatus {
    TRY_STATUS(check_entry_count(manifests.size()));
    TRY(manifests.emplace_back(), manifest_of_record(record));
    return {};
  }));
  return manifests;
}

SqlResult<Bytes> write_manifest(const Metadata& metadata, const ManifestEntries& entries) {
  return write_avro_file(manifest_schema(),
                         {{"schema", json::serialize(current_schema(metadata))},
                          {"schema-id", std::to_string(integer_member(metadata, "current-schema-id"))},
                          {"partition-spec", "[]"},
                          {"partition-spec-id", std::to_string(integer_member(metadata, "default-spec-id"))},
                          {"format-version", "2"},
                          {"content", "data"}},
                         entries.size(), [&](size_t place) { return record_of_entry(entries[place]); });
}

SqlResult<Bytes> write_manifest_list(const json::object& snapshot, const Manifests& manifests) {
  std::map<std::string, std::string> header{{"format-version", "2"}};
  for (const char* name : {"snapshot-id", "parent-snapshot-id", "sequence-number"})
    header[name] = snapshot.contains(name) ? std::to_string(integer_member(snapshot, name)) : "null";
  return write_avro_file(manifest_list_schema(), std::move(header), manifests.size(),
                         [&](size_t place) { return record_of_manifest(manifests[place]); });
}

}  // namespace asterism::streams::iceberg
