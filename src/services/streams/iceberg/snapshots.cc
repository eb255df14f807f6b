#include "services/streams/iceberg/snapshots.h"

#include "engine/base/parse_as.h"

namespace asterism::streams::iceberg {

namespace {

using EntryState = ManifestEntry::State;

/// Each commit adds a manifest, and a query reads them all.
constexpr int64_t small_manifest_files_max = 100, small_manifests_max = 16;

bool is_small_manifest(const Manifest& manifest) {
  return !manifest.is_of_deletes && manifest.live_files() < small_manifest_files_max;
}

bool merges_manifests(const Manifests& manifests) {
  return std::ranges::count_if(manifests, is_small_manifest) >= small_manifests_max;
}

/// None unless the text is a number that is not negative.
std::optional<int64_t> number_in(const std::string& text) {
  const auto number = parse_as<int64_t>(text);
  return number && *number >= 0 ? number : std::nullopt;
}

/// The entry as the manifest of a later snapshot has it.
ManifestEntry carried_over(ManifestEntry entry, const Manifest& manifest) {
  entry.state = EntryState::existing;
  entry.snapshot = entry.snapshot.value_or(manifest.snapshot);
  entry.sequence = entry.sequence.value_or(manifest.sequence);
  entry.file_sequence = entry.file_sequence.value_or(manifest.sequence);
  return entry;
}

json::object summary_of(const json::object* parent, const FileChange& change, const ManifestEntries& entries) {
  struct Measure {
    const char *added, *removed, *total;
    int64_t DataFile::* amount;  // null: each file counts one
  };
  static constexpr Measure measures[] = {
      {"added-data-files", "deleted-data-files", "total-data-files", nullptr},
      {"added-records", "deleted-records", "total-records", &DataFile::rows},
      {"added-files-size", "removed-files-size", "total-files-size", &DataFile::bytes}};
  const bool removes = change.removes_all || !change.removed.empty();
  const char* const of_rows = !removes ? "append" : change.added.empty() ? "delete" : "overwrite";
  json::object summary{{"operation", change.keeps_rows ? "replace" : of_rows}, {"engine-name", "asterism"}};
  const auto total_before = [&](std::string_view name) -> std::optional<int64_t> {
    if (parent == nullptr || change.removes_all) return 0;
    return number_in(exact_text_member(object_member(*parent, "summary"), name));
  };
  for (const Measure& measure : measures) {
    std::map<EntryState, int64_t> sums;
    for (const ManifestEntry& entry : entries) sums[entry.state] += measure.amount ? entry.file.*measure.amount : 1;
    summary[measure.added] = std::to_string(sums[EntryState::added]);
    summary[measure.removed] = std::to_string(sums[EntryState::deleted]);
    const int64_t growth = sums[EntryState::added] - (change.removes_all ? 0 : sums[EntryState::deleted]);
    if (const auto before = total_before(measure.total))
      summary[measure.total] = fmt::to_string(__int128{*before} + growth);
  }
  for (const char* name : {"total-delete-files", "total-position-deletes", "total-equality-deletes"})
    if (const auto before = total_before(name)) summary[name] = std::to_string(*before);
  return summary;
}

}  // namespace

std::vector<bool> needs_entries(const Manifests& manifests, const FileChange& change) {
  const bool removes = change.removes_all || !change.removed.empty(), merges = merges_manifests(manifests);
  std::vector<bool> needs;
  for (const Manifest& manifest : manifests)
    needs.push_back(!manifest.is_of_deletes && (removes || (merges && is_small_manifest(manifest))));
  return needs;
}

SqlResult<NextSnapshot> next_snapshot(const Metadata& metadata, const std::vector<OpenManifest>& current,
                                      const FileChange& change, int64_t id, int64_t now_ms) {
  const int64_t sequence = integer_member(metadata, "last-sequence-number") + 1;
  NextSnapshot next;
  next.manifests.push_back({.location = "",
                            .spec = integer_member(metadata, "default-spec-id"),
                            .snapshot = id,
                            .sequence = sequence,
                            .least_sequence = sequence});
  const auto is_removed = [&](const ManifestEntry& entry) {
    return entry.is_live() && (change.removes_all || change.removed.contains(entry.file.location));
  };
  std::set<std::string> missing = change.removed;
  for (const auto& [manifest, entries] : current) {
    if (!change.removes_all) TRY_STATUS(check_manifest(metadata, manifest));
    if (entries == nullptr || (!is_small_manifest(manifest) && std::ranges::none_of(*entries, is_removed))) {
      if (manifest.live_files() > 0 && !change.removes_all) next.manifests.push_back(manifest);
      continue;
    }
    for (const ManifestEntry& entry : *entries) {
      if (!entry.is_live()) continue;
      if (!is_removed(entry)) TRY_STATUS(check_not_encrypted(entry.file));
      next.entries.push_back(carried_over(entry, manifest));
      if (!is_removed(entry)) continue;
      missing.erase(entry.file.location);
      next.entries.back().state = EntryState::deleted;
      next.entries.back().snapshot = id;
    }
  }
  if (!missing.empty())
    return sql_error(sqlstate::serialization_failure, "another commit has rewritten a file that this one changes");
  for (const DataFile& file : change.added) next.entries.push_back({.snapshot = id, .file = file});

  Manifest& written = next.manifests.front();
  for (const ManifestEntry& entry : next.entries) {
    written.files[std::to_underlying(entry.state)] += 1;
    written.rows[std::to_underlying(entry.state)] += entry.file.rows;
    if (entry.is_live()) written.least_sequence = std::min(written.least_sequence, entry.sequence.value_or(sequence));
  }
  int64_t files = 0;
  for (const Manifest& manifest : next.manifests) files += manifest.live_files();
  if (std::cmp_greater(files, table_files_max) || next.entries.size() > 2 * table_files_max)
    return sql_error(sqlstate::program_limit_exceeded, "an Iceberg table has at most {} files", table_files_max);

  const json::object* parent = current_snapshot(metadata);
  next.snapshot = {{"snapshot-id", id},
                   {"sequence-number", sequence},
                   {"timestamp-ms", now_ms},
                   {"schema-id", integer_member(metadata, "current-schema-id")},
                   {"summary", summary_of(parent, change, next.entries)}};
  if (parent != nullptr) next.snapshot["parent-snapshot-id"] = integer_member(*parent, "snapshot-id");
  return next;
}

json::array updates_to_add(const Metadata& metadata, const json::object& snapshot) {
  // The branch keeps its rules of expiry.
  json::object branch = object_member(object_member(metadata, "refs"), "main");
  branch["action"] = "set-snapshot-ref";
  branch["ref-name"] = "main";
  branch["type"] = "branch";
  branch["snapshot-id"] = integer_member(snapshot, "snapshot-id");
  return {json::object{{"action", "add-snapshot"}, {"snapshot", snapshot}}, branch};
}

std::vector<const Contents::File*> files_to_compact(const Metadata& metadata, const Contents& contents) {
  // Larger files stay apart, so that a table's scan spreads over many nodes.
  constexpr int64_t small_file_rows_max = 100'000, small_file_bytes_max = 4 << 20;
  constexpr size_t compacted_files_min = 8, compacted_files_max = 200;
  std::vector<const Contents::File*> small;
  for (const Contents::File& file : contents.files)
    if (file.data->rows < small_file_rows_max && file.data->bytes < small_file_bytes_max) small.push_back(&file);
  if (small.size() < compacted_files_min || property(metadata, "asterism.compaction") == "false") return {};
  small.resize(std::min(small.size(), compacted_files_max));
  return small;
}

std::set<int64_t> expired_snapshots(const Metadata& metadata, int64_t now_ms) {
  // Iceberg's default; but a commit each second would then make the metadata too large.
  constexpr int64_t usual_age_ms = 5 * 86'400'000, crowded_age_ms = 600'000, uncrowded_snapshots_max = 100;
  // Whatever age is chosen: each commit writes them all, and the metadata has a limit.
  constexpr int64_t snapshots_max = 2000;
  if (property(metadata, "gc.enabled") == "false") return {};
  std::set<int64_t> named;
  const json::object& refs = object_member(metadata, "refs");
  for (const auto& each : refs) {
    const json::object& ref = object_member(refs, each.key());
    // Such a ref has rules of its own, which its writer applies.
    const bool has_rules =
        integer_member(ref, "max-snapshot-age-ms") != 0 || integer_member(ref, "min-snapshots-to-keep") != 0;
    if (has_rules || (each.key() != "main" && exact_text_member(ref, "type") == "branch")) return {};
    named.insert(integer_member(ref, "snapshot-id"));
  }
  // A query that has begun just before that time still reads the snapshot.
  std::map<int64_t, int64_t> replaced_at_ms;
  const JsonObjects log = objects_in(metadata, "snapshot-log");
  for (size_t place = 1; place < log.size(); ++place)
    replaced_at_ms[integer_member(log[place - 1], "snapshot-id")] = integer_member(log[place], "timestamp-ms");

  const std::optional<int64_t> chosen_age_ms = number_in(property(metadata, "history.expire.max-snapshot-age-ms"));
  const int64_t kept = number_in(property(metadata, "history.expire.min-snapshots-to-keep")).value_or(1);
  const JsonObjects snapshots = objects_in(metadata, "snapshots");
  std::set<int64_t> expired;
  int64_t newer = std::ssize(snapshots);
  for (const json::object& snapshot : snapshots) {
    const int64_t id = integer_member(snapshot, "snapshot-id");
    const int64_t since_ms =
        replaced_at_ms.contains(id) ? replaced_at_ms.at(id) : integer_member(snapshot, "timestamp-ms");
    --newer;
    const int64_t age_ms = chosen_age_ms.value_or(newer >= uncrowded_snapshots_max ? crowded_age_ms : usual_age_ms);
    const bool is_old = since_ms <= now_ms - age_ms || newer >= snapshots_max;
    if (newer >= kept && !named.contains(id) && is_old) expired.insert(id);
  }
  return expired;
}

}  // namespace asterism::streams::iceberg
