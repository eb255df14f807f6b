#include "services/streams/iceberg/upkeep.h"

#include "services/streams/iceberg/columns.h"
#include "services/streams/iceberg/table_write.h"
#include "services/streams/iceberg/updates.h"

namespace asterism::streams::iceberg {

namespace {

constexpr Duration upkeep_delay = 5s, all_tables_period = 10min;

/// The locations of what some snapshots need.
struct Reach {
  std::set<std::string> lists, manifests, files;
};

/// Leaves out the manifests that `known` has.
Task<SqlResult<Reach>> reach_of(Tables& tables, Home home, JsonObjects snapshots, const Reach& known) {
  Reach reach;
  for (const json::object& snapshot : snapshots) {
    reach.lists.insert(exact_text_member(snapshot, "manifest-list"));
    CO_TRY(const auto manifests, co_await tables.manifests(home, &snapshot));
    for (const Manifest& manifest : *manifests) {
      if (known.manifests.contains(manifest.location) || !reach.manifests.insert(manifest.location).second) continue;
      CO_TRY(const auto entries, co_await tables.entries(home, manifest.location));
      for (const ManifestEntry& entry : *entries)
        if (entry.is_live()) reach.files.insert(entry.file.location);
      co_await yield_now();
    }
    co_await yield_now();
  }
  co_return reach;
}

/// The paths of what only the snapshots need that `after` has lost.
Task<SqlResult<std::vector<std::string>>> unreachable_files(Tables& tables, VersionPtr before, VersionPtr after,
                                                            std::set<int64_t> expired_ids) {
  JsonObjects expired = objects_in(before->metadata, "snapshots");
  std::erase_if(expired,
                [&](const json::object& each) { return !expired_ids.contains(integer_member(each, "snapshot-id")); });
  const Reach none;
  CO_TRY(const Reach kept, co_await reach_of(tables, after->home, objects_in(after->metadata, "snapshots"), none));
  CO_TRY(const Reach lost, co_await reach_of(tables, after->home, std::move(expired), kept));
  std::vector<std::string> paths;
  for (const auto kind : {&Reach::files, &Reach::manifests, &Reach::lists})
    for (const std::string& location : lost.*kind)
      if (const auto path = path_within(after->home.folder, location); path && !(kept.*kind).contains(location))
        paths.push_back(*path);
  co_return paths;
}

}  // namespace

void Upkeep::start(std::function<bool()> is_restoring) {
  is_restoring_ = std::move(is_restoring);
  tables_.on_commit = [this](const std::string& folder) {
    due_.insert(folder);
    noted_.wake_all();
  };
  tasks_.spawn(run());
  tasks_.spawn(note_all_tables());
}

void Upkeep::stop() {
  tables_.on_commit = [](const std::string&) {};
  tasks_.cancel();
}

Task<void> Upkeep::note_all_tables() {
  while (true) {
    co_await sleep_for(all_tables_period);
    if (tables_.context.member.metadata.leader() != tables_.context.self) continue;
    for (const auto& [id, entry] : catalog_.schema()->entries)
      if (entry->is_iceberg()) tables_.on_commit(home_of(*entry).folder);
  }
}

Task<void> Upkeep::run() {
  while (true) {
    while (due_.empty()) co_await noted_.wait();
    co_await sleep_for(upkeep_delay);
    for (const std::string& folder : std::exchange(due_, {})) {
      const std::shared_ptr<const Schema> schema = catalog_.schema();
      const Entry* table = schema->iceberg_table_in(folder);
      if (table == nullptr || is_restoring_()) continue;
      const SqlStatus compacted = co_await compact(schema->entries.at(table->relation->id));
      const SqlStatus expired = co_await expire(home_of(*table));
      for (const SqlStatus& status : {compacted, expired}) {
        // Another commit has come first, the table is gone, or it is one that only other writers change.
        if (status || status.error().state == sqlstate::serialization_failure ||
            status.error().state == sqlstate::undefined_table ||
            status.error().state == sqlstate::feature_not_supported)
          continue;
        tables_.context.log.warning("the upkeep of table {} has failed: {}", table->relation->name,
                                    status.error().message);
      }
    }
  }
}

Task<SqlStatus> Upkeep::compact(std::shared_ptr<const Entry> table) {
  CO_TRY(const VersionPtr version, co_await tables_.load(home_of(*table)));
  // The next statement about the table makes it follow.
  if (!has_current_schema(version->metadata, *table)) co_return SqlStatus();
  CO_TRY_STATUS(check_writable(version->metadata));
  CO_TRY(const auto contents, co_await tables_.contents(version));
  const std::vector<const Contents::File*> small = files_to_compact(version->metadata, *contents);
  if (small.empty()) co_return SqlStatus();
  TableWrite write(tables_, table, version);
  // Statements that overlap without a pause must not let the table reach its limit.
  if (contents->files.size() < table_files_max / 2) {
    CO_TRY(const bool must_yield, co_await tables_.is_being_rewritten(version->home));
    // That statement's commit brings the next upkeep.
    if (must_yield) co_return SqlStatus();
    write.yield_to_rewrites();
  }
  for (const Contents::File* file : small) write.rewrite(*file);
  CO_TRY_STATUS(co_await write.keep_other_rows());
  co_return co_await write.commit();
}

Task<SqlStatus> Upkeep::expire(Home home) {
  VersionPtr before;
  std::set<int64_t> expired;
  const auto edit = [&](VersionPtr latest, std::vector<std::string>&) -> Task<SqlResult<std::optional<Metadata>>> {
    before = latest;
    expired.clear();
    if (tables_.context.clock.is_trusted()) expired = expired_snapshots(latest->metadata, tables_.now_ms());
    if (expired.empty()) co_return std::nullopt;
    const json::object removal{{"action", "remove-snapshots"},
                               {"snapshot-ids", json::array(expired.begin(), expired.end())}};
    co_return updated(latest->metadata, json::array(1, removal), tables_.now_ms());
  };
  CO_TRY(const VersionPtr after, co_await tables_.commit(home, edit));
  if (expired.empty()) co_return SqlStatus();
  CO_TRY(const std::vector<std::string> paths, co_await unreachable_files(tables_, before, after, std::move(expired)));
  for (const std::string& path : paths)
    if (!is_restoring_()) co_await tables_.remove(home.owner, {path});
  co_return SqlStatus();
}

}  // namespace asterism::streams::iceberg
