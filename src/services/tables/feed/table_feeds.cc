#include "services/tables/feed/table_feeds.h"

#include "front/service/neighbours.h"
#include "services/tables/cql/plan/resource.h"

namespace asterism::tables {

TableFeeds::TableFeeds(const ServiceContext& context, bool logins, const Schema& schema, TableService& rows,
                       Replica& replica)
    : context_(context), logins_(logins), parts_{context.member, schema, rows}, replica_(replica) {
  context.neighbours.table_feeds = this;
  replica.on_stored([this](BytesView mutation) {
    if (watchers_.empty()) return;
    if (const Result<MutationView> changes = MutationView::split(mutation)) note(*changes);
  });
}

void TableFeeds::note(const MutationView& mutation) {
  const Bytes subject = feed_subject_of(mutation.table);
  const Bytes prefix = partition_prefix(mutation.table, mutation.token, mutation.partition_key).substr(subject.size());
  const Bytes rows = prefix + static_cast<char>(Place::row), end = after_prefix(rows);
  for (const MutationView::Change& change : mutation.changes) {
    if (change.place == Place::row) {
      watchers_.note(subject, FeedRange::of_key(Bytes(rows).append(change.clustering)));
      continue;
    }
    const PartitionHead head =
        change.place == Place::head ? decode_head(change.value).value_or(PartitionHead()) : PartitionHead();
    if (head.ranges.empty() || !head.deletion.none())
      watchers_.note(subject, {.from = prefix + static_cast<char>(Place::head), .to = end});
    for (const RangeDeletion& range : head.ranges)
      if (range.to.empty() || range.from < range.to)
        watchers_.note(subject, {.from = rows + range.from, .to = range.to.empty() ? end : rows + range.to});
  }
}

TablePtr TableFeeds::find(const FeedName& name) const {
  const TablePtr table = parts_.schema.table(name.place, name.name);
  return table != nullptr ? table : parts_.schema.view(name.place, name.name);
}

Status TableFeeds::check_readable(const std::string& user, const Table& table) const {
  TRY(const std::optional<Principal> role, acting_role(context_.access, logins_, user));
  const std::string& name = table.base.empty() ? table.name : table.base;
  if (!role || role->may(Permission::read, cql::table_resource(table.keyspace, name))) return {};
  return fail(ErrorCode::unauthorized, "role {} has no SELECT permission on table {}.{}", user, table.keyspace, name);
}

Task<Result<std::unique_ptr<FeedSource>>> TableFeeds::open(FeedName name, std::vector<std::string> columns) {
  constexpr Duration schema_limit = 5s;
  // The table may have been created through another node a moment ago.
  if (find(name) == nullptr)
    CO_TRY_STATUS(co_await context_.member.metadata.barrier(context_.executor.now() + schema_limit));
  const TablePtr table = find(name);
  if (table == nullptr)
    co_return fail(ErrorCode::not_found, "the CQL table {}.{} does not exist", name.place, name.name);
  const auto check = [this, user = name.user, table] { return check_readable(user, *table); };
  CO_TRY_STATUS(check());
  co_return make_table_source(parts_, table, columns, check);
}

bool wants_cdc(const Table& table, FeatureLevel level) {
  const auto cdc = table.options.find(level >= stored_cdc_feature_level ? "cdc" : std::string(cdc_feed_option));
  return cdc != table.options.end() && cdc->second == "true";
}

Feeds::AllKnown TableFeeds::known() {
  const FeatureLevel level = parts_.schema.cluster().level();
  if (known_ != nullptr && known_version_ == parts_.schema.version_index() && known_level_ == level) return known_;
  std::vector<Known> all;
  for (const auto& [place, keyspace] : parts_.schema.keyspaces()) {
    for (const TablePtr& table : keyspace.tables_and_views()) {
      all.push_back({.name = {.place = place, .name = table->name},
                     .shape = feed_shape_of(*table),
                     .wants_cdc = wants_cdc(*table, level)});
    }
  }
  known_version_ = parts_.schema.version_index();
  known_level_ = level;
  return known_ = std::make_shared<const std::vector<Known>>(std::move(all));
}

}  // namespace asterism::tables
