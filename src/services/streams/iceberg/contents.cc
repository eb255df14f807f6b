// Tables::contents(): the data files of a snapshot, with the rows that its delete files remove.
#include "engine/base/ascii.h"
#include "services/streams/flow/row_list.h"
#include "services/streams/iceberg/tables.h"
#include "services/streams/parquet/messages.h"
#include "services/streams/types/scan.h"

namespace asterism::streams::iceberg {

namespace {

constexpr int32_t deleted_file_field_id = 2147483546, deleted_position_field_id = 2147483545;
/// Of the bits for all files. Those of one file go into each request of its scan.
constexpr size_t deleted_bytes_max = 32 << 20;
constexpr size_t files_per_turn = 256;

struct SequencedFile {
  Contents::File file;
  int64_t sequence = 0;
};

/// Those that the spec takes as they are. A file may leave them out.
std::vector<int64_t> identity_fields(const Metadata& metadata, int64_t spec_id) {
  std::vector<int64_t> ids;
  if (const json::object* spec = item_with(metadata, "partition-specs", "spec-id", spec_id))
    for (const json::object& field : objects_in(*spec, "fields"))
      if (exact_text_member(field, "transform") == "identity") ids.push_back(integer_member(field, "source-id"));
  return ids;
}

SqlStatus check_file_is_readable(const DataFile& file) {
  TRY_STATUS(check_not_encrypted(file));
  if (file.content == DataFile::Content::equality_deletes)
    return sql_error(sqlstate::feature_not_supported, "{} has equality deletes, which are not supported",
                     file.location);
  if (equals_folded(file.format, "parquet")) return {};
  return sql_error(sqlstate::feature_not_supported, "{} has the format {}, and only Parquet is supported",
                   file.location, file.format);
}

parquet::wire::Job job_for_deletes() {
  parquet::wire::Job job;
  *job.add_columns() = parquet::to_wire({.name = "file_path", .type = Type::text});
  *job.add_columns() = parquet::to_wire({.name = "pos", .type = Type::int8});
  job.mutable_columns(0)->set_field_id(deleted_file_field_id);
  job.mutable_columns(1)->set_field_id(deleted_position_field_id);
  return job;
}

class PositionDeletes {
 public:
  explicit PositionDeletes(std::vector<SequencedFile>& data) {
    for (SequencedFile& each : data) by_location_.emplace(each.file.data->location, &each);
  }

  /// The rows are some of the delete file's.
  Task<SqlStatus> apply(const SequencedFile& deletes, Bytes rows) {
    constexpr size_t deletes_per_turn = 1024;
    for (BytesView unread = rows; !unread.empty(); co_await yield_now()) {
      CO_TRY(const Changes some, take_changes(unread, deletes_per_turn));
      for (const Change& each : some) CO_TRY_STATUS(apply_one(deletes, each.row));
    }
    co_return SqlStatus();
  }

  size_t bytes = 0;

 private:
  SqlStatus apply_one(const SequencedFile& deletes, const Row& row) {
    const auto* location = row.size() == 2 ? std::get_if<std::string>(&row[0]) : nullptr;
    const auto* position = row.size() == 2 ? std::get_if<int64_t>(&row[1]) : nullptr;
    if (location == nullptr || position == nullptr || *position < 0)
      return sql_error(sqlstate::data_corrupted, "{} has a malformed delete", deletes.file.path);
    const auto [first, end] = by_location_.equal_range(*location);
    for (const auto& [name, data] : std::ranges::subrange(first, end)) {
      if (data->sequence > deletes.sequence) continue;
      Bytes& deleted = data->file.deleted_rows;
      bytes += std::max(static_cast<size_t>(*position) / 8 + 1, deleted.size()) - deleted.size();
      if (bytes > deleted_bytes_max)
        return sql_error(sqlstate::program_limit_exceeded, "files with position deletes have at most {} rows together",
                         8 * deleted_bytes_max);
      parquet::set_deleted(deleted, static_cast<uint64_t>(*position));
    }
    return {};
  }

  std::multimap<std::string_view, SequencedFile*> by_location_;
};

}  // namespace

Task<SqlResult<std::shared_ptr<const Contents>>> Tables::contents(VersionPtr version) {
  const Home& home = version->home;
  const json::object* snapshot = current_snapshot(version->metadata);
  if (snapshot == nullptr) co_return std::make_shared<const Contents>();
  const std::string key = fmt::format("contents {} {}", home.folder, exact_text_member(*snapshot, "manifest-list"));
  if (auto known = recall<Contents>(key)) co_return known;

  std::vector<SequencedFile> data, deletes;
  CO_TRY(const auto listed, co_await manifests(home, snapshot));
  for (const Manifest& manifest : *listed) {
    CO_TRY_STATUS(check_manifest(version->metadata, manifest));
    CO_TRY(const auto read, co_await entries(home, manifest.location));
    const std::vector<int64_t> of_partition = identity_fields(version->metadata, manifest.spec);
    for (const ManifestEntry& entry : *read) {
      if (!entry.is_live()) continue;
      if ((data.size() + deletes.size() + 1) % files_per_turn == 0) co_await yield_now();
      CO_TRY_STATUS(check_file_is_readable(entry.file));
      CO_TRY(std::string path, path_within(home.folder, entry.file.location));
      (entry.file.content == DataFile::Content::rows ? data : deletes)
          .push_back({.file = {.path = std::move(path), .data = {read, &entry.file}, .partition_fields = of_partition},
                      .sequence = entry.sequence.value_or(manifest.sequence)});
    }
    if (data.size() + deletes.size() > table_files_max)
      co_return sql_error(sqlstate::program_limit_exceeded, "the Iceberg table has more than {} files",
                          table_files_max);
    co_await yield_now();
  }
  std::ranges::sort(data, {}, [](const SequencedFile& each) { return std::tie(each.sequence, each.file.path); });
  PositionDeletes deleted(data);
  for (const SequencedFile& each : deletes)
    CO_TRY_STATUS(co_await scan(home, each.file.path, job_for_deletes(), {true, true},
                                [&](Bytes rows) { return deleted.apply(each, std::move(rows)); }));

  const auto found = std::make_shared<Contents>();
  for (SequencedFile& each : data) found->files.push_back(std::move(each.file));
  keep(key, found, key.size() + deleted.bytes + data.size() * (sizeof(Contents::File) + key.size()));
  co_return found;
}

}  // namespace asterism::streams::iceberg
