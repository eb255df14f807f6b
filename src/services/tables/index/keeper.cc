#include "services/tables/index/keeper.h"

#include "engine/runtime/timeout.h"
#include "services/tables/schema/index_rules.h"

namespace asterism::tables {

constexpr size_t sweep_slice_steps = 256;
constexpr uint64_t least_changes_for_sweep = 10'000;
/// Expiry, deletions of ranges and moves of shards leave stale entries without being counted as changes.
constexpr Duration least_sweep_period = std::chrono::minutes(10);
constexpr int sweep_period_per_work = 100;
constexpr Duration least_slice_pause = std::chrono::microseconds(100), most_slice_pause = 100ms;
constexpr Duration pause_for_flush = 10ms, pause_after_error = 10s, look_for_sweeps_every = 1s;

IndexKeeper::IndexKeeper(Member& member, const Schema& schema, StoredIndexes& indexes)
    : member_(member),
      executor_(member.ports.executor),
      schema_(schema),
      indexes_(indexes),
      log_(member.options.log.child("indexes")),
      tasks_(executor_) {}

Task<void> IndexKeeper::run() {
  // Until then an index that the schema lacks may be new instead of dropped.
  co_await member_.metadata.know_past();
  while (true) {
    const Instant began = executor_.now();
    const Result<bool> worked = work_slice();
    if (!worked && worked.error().code == ErrorCode::overloaded) {
      co_await sleep_for(pause_for_flush);
    } else if (!worked) {
      log_.warning("work on indexes is put off: {}", worked.error().to_string());
      co_await sleep_for(pause_after_error);
    } else if (*worked) {
      co_await sleep_for(std::clamp(executor_.now() - began, least_slice_pause, most_slice_pause));
    } else if (indexes_.all().empty()) {
      co_await member_.news.wait();
    } else {
      co_await with_timeout(look_for_sweeps_every, woken(member_.news));
    }
  }
}

Status IndexKeeper::follow_schema() {
  if (followed_version_ == schema_.version_index()) return {};
  std::map<IndexId, TermMaker> wanted;
  for (const auto& [keyspace_name, keyspace] : schema_.keyspaces()) {
    for (const auto& [name, table] : keyspace.tables) {
      for (const Index& index : table->indexes) {
        if (is_vector_index(*table, index)) continue;
        const TermMaker maker(*table, index);
        wanted.emplace(maker.id(), maker);
      }
    }
  }
  std::vector<IndexId> obsolete;
  for (const auto& [id, kept] : indexes_.all())
    if (!wanted.contains(id) || wanted.at(id) != kept.state.maker) obsolete.push_back(id);
  for (const IndexId& id : obsolete) {
    TRY_STATUS(indexes_.remove(id));
    sweeps_.erase(id);
  }
  for (const auto& [id, maker] : wanted) {
    if (!indexes_.all().contains(id)) TRY_STATUS(indexes_.add(maker));
    sweeps_.try_emplace(id, Sweep{.began = executor_.now()});
  }
  followed_version_ = schema_.version_index();
  return {};
}

/// A sweep waits for as many changes as the last one left entries, so it costs a write two checks at most.
bool IndexKeeper::is_due(const Sweep& last, uint64_t changes) const {
  if (changes - last.changes >= std::max(last.valid_entries, least_changes_for_sweep)) return true;
  return executor_.now() - last.began >= std::max(least_sweep_period, last.work * sweep_period_per_work);
}

/// Serves the indexes in turn. False: none has work.
Result<bool> IndexKeeper::work_slice() {
  TRY_STATUS(follow_schema());
  const auto& all = indexes_.all();
  auto next = all.upper_bound(last_served_);
  for (size_t seen = 0; seen < all.size(); ++seen, ++next) {
    if (next == all.end()) next = all.begin();
    const auto& [id, kept] = *next;
    last_served_ = id;
    if (!kept.state.built()) {
      TRY_STATUS(indexes_.build_slice(id));
      return true;
    }
    Sweep& sweep = sweeps_.at(id);
    if (sweep.at.empty() && !is_due(sweep, kept.changes)) continue;
    if (sweep.at.empty()) sweep = {.at = entries_prefix(id), .changes = kept.changes, .began = executor_.now()};
    TRY_STATUS(sweep_slice(kept.state.maker, sweep));
    return true;
  }
  return false;
}

Status IndexKeeper::sweep_slice(const TermMaker& maker, Sweep& sweep) {
  const Instant began = executor_.now();
  ListedRows rows(indexes_.store(), maker);
  StoredIndexes::Stale stale(maker.id(), executor_.clock().wall_now().us / 1'000'000);
  uint64_t valid = 0;
  auto entries = indexes_.store().iterate({sweep.at, after_prefix(entries_prefix(maker.id())), false});
  for (entries.seek_first(); entries.valid() && rows.steps() < sweep_slice_steps; entries.next()) {
    TRY(const IndexEntry entry, IndexEntry::decode(entries.key(), entries.value()));
    TRY(const ListedRow row, rows.read(entry.listed));
    if (stale.check(entry, row)) ++valid;
  }
  TRY_STATUS(entries.status());
  Bytes next(entries.valid() ? entries.key() : BytesView());
  TRY_STATUS(indexes_.remove_stale(stale));
  sweep.at = std::move(next);
  sweep.valid_entries += valid;
  sweep.work += executor_.now() - began;
  return {};
}

void IndexKeeper::report(MetricsPage& page) const {
  double building = 0, progress = 1;
  for (const auto& [id, kept] : indexes_.all()) {
    if (!kept.state.built()) ++building;
    progress = std::min(progress, kept.state.progress());
  }
  page.gauge("asterism_indexes_building", "Indexes that this replica is building.", building);
  page.gauge("asterism_index_build_progress", "Progress of the least advanced index build, from 0 to 1.", progress);
  page.counter("asterism_index_stale_entries_total", "Stale entries removed from indexes.", indexes_.removed_entries());
}

}  // namespace asterism::tables
