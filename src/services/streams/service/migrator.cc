#include "services/streams/service/migrator.h"

#include "engine/base/retry.h"
#include "services/streams/catalog/migration.h"

namespace asterism::streams {

/// Whether the migration or CREATE OR REPLACE has refused the view, so that a retry would not help.
static bool is_refusal(const SqlError& error) {
  return error.state == sqlstate::feature_not_supported || error.state == sqlstate::object_not_in_prerequisite_state;
}

bool Migrator::is_in_charge() const {
  return flows_.context.member.metadata.leader() == flows_.context.self && !backup_.has_open_restore();
}

Task<SqlStatus> Migrator::migrate(std::shared_ptr<const Schema> schema, EntryPtr entry) {
  const auto renewed = std::make_shared<std::optional<statement::Create>>();
  auto job = [schema, entry, renewed]() -> SqlStatus {
    TRY(*renewed, plan_again(*schema, *entry));
    return {};
  };
  CO_TRY_STATUS(co_await session::compute(sessions_, std::move(job)));
  if (!*renewed) co_return SqlStatus();
  CO_TRY_STATUS(co_await database_.migrate(schema, *entry, std::move(**renewed)));
  flows_.context.log.info("{} {} has a new plan", kind_name(entry->relation->kind), entry->relation->name);
  co_return SqlStatus();
}

Task<bool> Migrator::migrate_all() {
  std::erase_if(settled_, [&](const EntryPtr& entry) {
    return flows_.catalog.schema()->find(entry->relation->id) != entry.get();
  });
  bool is_complete = true;
  // The order of the ids puts a relation before its readers, also after a replacement has renumbered them.
  for (RelationId last = 0; is_in_charge();) {
    const std::shared_ptr<const Schema> schema = flows_.catalog.schema();
    const auto next = schema->entries.upper_bound(last);
    if (next == schema->entries.end()) break;
    last = next->first;
    const EntryPtr entry = next->second;
    if (entry->relation->plan == nullptr || settled_.contains(entry)) continue;
    const SqlStatus migrated = co_await migrate(schema, entry);
    if (!migrated)
      flows_.context.log.warning("{} {} keeps an outdated plan: {}", kind_name(entry->relation->kind),
                                 entry->relation->name, migrated.error().message);
    if (migrated || is_refusal(migrated.error())) {
      settled_.insert(entry);
      continue;
    }
    // The readers of such a relation would be planned with its outdated plan.
    if (entry->relation->kind != Relation::Kind::materialized_view) co_return false;
    is_complete = false;
  }
  co_return is_complete;
}

Task<void> Migrator::run() {
  constexpr Duration pause_min = 5s, pause_max = 3600s;
  for (Backoff pauses(pause_min, pause_max);;) {
    while (flows_.catalog.schema()->entries.empty()) co_await flows_.context.member.news.wait();
    co_await sleep_for(pauses.next());
    if (co_await migrate_all()) pauses.reset();
  }
}

}  // namespace asterism::streams
