#include "services/streams/database/cluster_database.h"

#include "engine/base/contains.h"
#include "front/access/resource_pattern.h"
#include "services/streams/catalog/changes.h"
#include "services/streams/database/readers.h"
#include "services/streams/database/topic_writes.h"
#include "services/streams/flow/layout.h"
#include "services/streams/parquet/messages.h"

namespace asterism::streams {

struct HeldSnapshots {
  struct Flow {
    std::shared_ptr<FlowClient::Cursor> cursor;
    std::map<StoreId, proto::StoreReport> stores{};  // its tables, and the views that were readable
  };
  std::map<uint32_t, Flow> flows;
  std::map<RelationId, iceberg::VersionPtr> iceberg_tables;
};

namespace {

/// `choice` is one of Input::among, or null.
proto::KeyRange range_of(const Entry& stored, const Input& input, const Value& choice = {}) {
  const StoreId store = stored.definition.store();
  Bytes prefix = input.part == Input::Part::errors ? layout::errors(store) : layout::rows(store);
  if (input.part == Input::Part::late) prefix = layout::late(store);
  for (const Value& value : input.prefix) append_key(value, prefix);
  if (!is_null(choice)) append_key(choice, prefix);
  proto::KeyRange range;
  const auto with_bound = [&](const Value& bound) {
    Bytes key = prefix;
    if (!is_null(bound)) append_key(bound, key);
    return key;
  };
  range.set_from(with_bound(input.least));
  range.set_to(after_prefix(with_bound(input.greatest)));
  return range;
}

void warn_about(const Requester& requester, const Relation& view, const proto::StoreReport& report) {
  const proto::Progress& progress = report.progress();
  const auto warn = [&](std::string_view what) {
    requester.notify(SqlError(sqlstate::warning, fmt::format("view {} {}", view.name, what)));
  };
  if (!progress.failure().empty() || !progress.source_fault().empty()) {
    SqlError warning = failure_of(view, progress);
    warning.state = sqlstate::warning;
    requester.notify(warning);
  } else if (!report.standstill().empty()) {
    warn("does not follow its sources now: " + report.standstill());
    if (progress.is_torn() || progress.is_inexact())
      warn("may show a part of a transaction, or rows of different moments");
  } else if (progress.is_inexact()) {
    warn("is being compared with its source, and may have rows of different moments");
  }
  if (const std::string missed = missed_changes(progress); !missed.empty()) warn("is incomplete: " + missed);
  if (progress.errors() == 0) return;
  SqlError warning(sqlstate::warning, fmt::format("rows and records that view {} leaves out because of errors: {}",
                                                  view.name, progress.errors()));
  warning.hint = fmt::format("SELECT * FROM errors({}) shows them.", view.name);
  requester.notify(warning);
}

/// Tells a reader who keeps finding a view torn.
class TornNotices {
 public:
  TornNotices(const Requester& requester, Executor& executor) : requester_(requester), executor_(executor) {}

  void tell(const Relation& view, const proto::StoreReport& report) {
    constexpr Duration torn_notice_every = 10s;
    if (executor_.now() < next_at_) return;
    next_at_ = executor_.now() + torn_notice_every;
    const std::string reason = report.standstill().empty() ? "it is taking a large change" : report.standstill();
    requester_.notify(SqlError(sqlstate::notice, fmt::format("waiting for view {}: {}", view.name, reason)));
  }

 private:
  const Requester& requester_;
  Executor& executor_;
  Instant next_at_{0};
};

}  // namespace

Task<SqlStatus> ClusterDatabase::write_parquet(const Requester& requester, std::string path, Columns columns,
                                               parquet::RowsToWrite rows) {
  std::vector<parquet::wire::Column> written;
  for (const Column& column : columns) written.push_back(parquet::to_wire(column));
  CO_TRY_STATUS(co_await parquet_.write(user_of(requester), std::move(path), std::move(written), std::move(rows)));
  co_return SqlStatus();
}

std::shared_ptr<const Schema> ClusterDatabase::schema(const Requester& requester) const {
  return requester.draft != nullptr ? requester.draft->seen(flows_.catalog.schema()) : flows_.catalog.schema();
}

Task<SqlStatus> ClusterDatabase::sync() {
  const Status synced = co_await flows_.catalog.sync();
  if (synced) co_return SqlStatus();
  co_return sql_error(sqlstate::cannot_connect_now, "no majority of the nodes answers: {}", synced.error().message);
}

static SqlStatus check_role(const Principal& role, Permission permission, const Relation& relation) {
  const bool is_owner = role.role() == relation.owner && role.rights().login;
  if (is_owner || role.may(permission, named_resource(relation_resources, relation.name))) return {};
  return sql_error(sqlstate::insufficient_privilege, "permission denied for {} {}", kind_name(relation.kind),
                   relation.name);
}

/// A view reads other relations with its creator's permissions, for as long as that role can log in.
static SqlStatus check_creators(const AccessState& access, const Schema& schema, const Relation& view) {
  // A relation uses only those of lower ids.
  std::map<RelationId, const Relation*, std::greater<>> readers{{view.id, &view}};
  for (const auto& [id, reader] : readers) {
    const Principal creator(access, reader->owner);
    for (const RelationId used : reader->uses) {
      const Entry* entry = schema.find(used);
      if (entry == nullptr) continue;  // it was dropped meanwhile
      if (creator.rights().login) TRY_STATUS(check_role(creator, Permission::read, *entry->relation));
      readers.emplace(used, entry->relation.get());
    }
  }
  return {};
}

SqlStatus ClusterDatabase::check(const Requester& requester, Permission permission, const Relation& relation) const {
  // The service of a known relation checks who reads it.
  if (!requester.role || relation.kind == Relation::Kind::system || is_known(relation.id)) return {};
  TRY_STATUS(check_role(*requester.role, permission, relation));
  if (permission != Permission::read || relation.uses.empty() || requester.role->rights().superuser) return {};
  return check_creators(flows_.context.access, *schema(requester), relation);
}

/// The entries are those of the request's stores, all of one flow.
Task<SqlResult<FlowClient::Opened>> ClusterDatabase::open_filled(const Requester& requester, const Schema& schema,
                                                                 std::vector<const Entry*> entries,
                                                                 proto::Request::Open open) {
  for (TornNotices notices(requester, flows_.context.executor);;) {
    CO_TRY(FlowClient::Opened opened, co_await client_.open(entries[0]->definition.flow(), open));
    const bool has_snapshot = !opened.reply.pages().empty();
    for (int i = 0; i < opened.reply.stores_size(); ++i) {
      const Entry& entry = *entries[static_cast<size_t>(i)];
      const proto::Progress& progress = opened.reply.stores(i).progress();
      const bool reads_rows = open.ranges(i).from().starts_with(layout::rows(entry.definition.store()));
      if (has_snapshot && reads_rows) warn_about(requester, *entry.relation, opened.reply.stores(i));
      if (progress.is_filled() && progress.is_torn()) notices.tell(*entry.relation, opened.reply.stores(i));
      if (!entry.is_table() && !progress.is_filled())
        CO_TRY_STATUS(co_await watch_.wait(requester, schema, entry, ViewWatch::Goal::filled));
    }
    if (has_snapshot) co_return opened;
  }
}

std::shared_ptr<HeldSnapshots> ClusterDatabase::hold_snapshots() { return std::make_shared<HeldSnapshots>(); }

/// As open_filled(), but in the requester's snapshot of the flow, which the first call takes.
Task<SqlResult<FlowClient::Opened>> ClusterDatabase::open_held(const Requester& requester, const Schema& schema,
                                                               std::vector<const Entry*> entries,
                                                               proto::Request::Open open) {
  const uint32_t flow = entries[0]->definition.flow();
  std::map<uint32_t, HeldSnapshots::Flow>& held = requester.snapshots->flows;
  for (TornNotices notices(requester, flows_.context.executor); !held.contains(flow);) {
    for (const Entry* entry : entries)
      if (!entry->is_table()) CO_TRY_STATUS(co_await watch_.wait(requester, schema, *entry, ViewWatch::Goal::filled));
    proto::Request::Open all;
    all.set_takes_filling(true);
    all.set_is_held(true);
    for (const auto& [store, entry] : schema.by_store)
      if (entry->definition.flow() == flow) all.add_stores(store);
    CO_TRY(const FlowClient::Opened opened, co_await client_.open(flow, all));
    HeldSnapshots::Flow taken{.cursor = opened.cursor};
    bool has_torn = false;
    for (int i = 0; i < opened.reply.stores_size(); ++i) {
      const proto::StoreReport& report = opened.reply.stores(i);
      const Entry* entry = schema.by_store.at(all.stores(i));
      if (entry->is_table() || (report.progress().is_filled() && !report.progress().is_torn()))
        taken.stores[all.stores(i)] = report;
      if (!report.progress().is_torn() || !contains(entries, entry)) continue;
      notices.tell(*entry->relation, report);
      has_torn = true;
    }
    if (!has_torn) held[flow] = std::move(taken);
  }
  const HeldSnapshots::Flow& snapshot = held.at(flow);
  FlowClient::Opened opened{.reply = {}, .cursor = snapshot.cursor};
  for (int i = 0; i < open.stores_size(); ++i) {
    const Relation& relation = *entries[static_cast<size_t>(i)]->relation;
    if (!snapshot.stores.contains(open.stores(i)))
      co_return sql_error(sqlstate::serialization_failure, "\"{}\" is newer than the transaction's snapshot",
                          relation.name);
    if (open.ranges(i).from().starts_with(layout::rows(open.stores(i))))
      warn_about(requester, relation, snapshot.stores.at(open.stores(i)));
  }
  for (const proto::KeyRange& range : open.ranges()) opened.reply.add_pages()->set_next(range.from());
  co_return opened;
}

/// Sets the readers of the inputs with these numbers, which are stored in one flow.
Task<SqlStatus> ClusterDatabase::read_flow(const Requester& requester, const Schema& schema,
                                           const std::vector<Input>& inputs, const std::vector<size_t>& numbers,
                                           RowReaders& readers) {
  std::vector<const Entry*> entries;
  proto::Request::Open open;
  for (const size_t i : numbers) {
    entries.push_back(schema.find(inputs[i].relation));
    open.add_stores(entries.back()->definition.store());
    *open.add_ranges() = range_of(*entries.back(), inputs[i], inputs[i].among.empty() ? Value() : inputs[i].among[0]);
  }
  // Each store has the range at its own place, and further ones follow.
  for (const size_t i : numbers)
    for (size_t choice = 1; choice < inputs[i].among.size(); ++choice)
      *open.add_ranges() = range_of(*schema.find(inputs[i].relation), inputs[i], inputs[i].among[choice]);
  const auto open_flow = requester.snapshots != nullptr ? &ClusterDatabase::open_held : &ClusterDatabase::open_filled;
  CO_TRY(FlowClient::Opened opened, co_await (this->*open_flow)(requester, schema, std::move(entries), open));

  for (int k = 0, further = open.stores_size(); k < open.stores_size(); ++k) {
    const size_t i = numbers[static_cast<size_t>(k)];
    const Input& input = inputs[i];
    // A held snapshot has no first page by which to tell.
    const proto::Reply::Page& first = opened.reply.pages(k);
    const bool is_large =
        input.among.empty() && !first.next().empty() && (input.prefix.empty() || !first.pairs().empty());
    std::deque<RangeReader> ranges;
    for (int place = k;; place = further++) {
      ranges.emplace_back(opened.cursor, std::move(*opened.reply.mutable_pages(place)), open.ranges(place).to());
      if (ranges.size() >= input.among.size()) break;
    }
    readers[i] = stored_reader(std::move(ranges), input);
    if (k < opened.reply.stores_size()) readers[i]->relation_rows = opened.reply.stores(k).progress().rows();
    if (is_large && input.part == Input::Part::rows)
      readers[i]->divided = std::bind_front(leader_reader, std::cref(flows_.context), std::cref(requester),
                                            schema.entries.at(input.relation), opened.cursor, open.ranges(k));
  }
  co_return SqlStatus();
}

Task<SqlResult<RowReaders>> ClusterDatabase::read(const Requester& requester, std::vector<Input> inputs) {
  const SchemaPtr schema = this->schema(requester);
  RowReaders readers(inputs.size());
  std::map<uint32_t, std::vector<size_t>> by_flow;
  const std::shared_ptr<HeldSnapshots> held = requester.snapshots != nullptr ? requester.snapshots : hold_snapshots();
  for (size_t i = 0; i < inputs.size(); ++i) {
    const KnownEntries& all = is_known(inputs[i].relation) ? known_.by_id() : schema->entries;
    const std::shared_ptr<const Entry> entry = all.contains(inputs[i].relation) ? all.at(inputs[i].relation) : nullptr;
    const bool fits = entry != nullptr && (inputs[i].part != Input::Part::rows ||
                                           inputs[i].needed.size() == entry->relation->columns.size());
    if (!fits) co_return sql_error(sqlstate::undefined_table, "a relation was dropped meanwhile");
    if (entry->reads_changes()) {
      SqlError refusal(sqlstate::feature_not_supported,
                       fmt::format("only a materialized view can read the changes in {}", entry->relation->name));
      refusal.hint = "It gets those that are committed after its creation.";
      co_return std::unexpected(std::move(refusal));
    }
    if (entry->is_iceberg()) {
      CO_TRY(readers[i], co_await read_iceberg(requester, entry, inputs[i], held->iceberg_tables[inputs[i].relation]));
      continue;
    }
    if (entry->reads_parquet()) {
      CO_TRY(readers[i], co_await parquet_reader(flows_.context, requester, entry, inputs[i]));
      continue;
    }
    if (entry->is_stored())
      by_flow[entry->definition.flow()].push_back(i);
    else
      readers[i] =
          (entry->reads_outside() ? outside_reader : source_reader)(flows_.context, requester, entry, inputs[i]);
    if (entry->reads_topic() && inputs[i].part == Input::Part::rows)
      readers[i]->divided = std::bind_front(partitions_reader, std::cref(flows_.context), std::cref(requester), entry);
  }
  for (const auto& [flow, numbers] : by_flow)
    CO_TRY_STATUS(co_await read_flow(requester, *schema, inputs, numbers, readers));
  co_return readers;
}

Task<SqlResult<std::unique_ptr<ChangeFeed>>> ClusterDatabase::follow(const Requester& requester,
                                                                     std::shared_ptr<const Relation> relation) {
  const SchemaPtr schema = this->schema(requester);
  CO_TRY(const Entry* entry, entry_of(*schema, *relation));
  CO_TRY_STATUS(check(requester, Permission::read, *relation));
  ASSERT(entry->is_stored());
  proto::Request::Open open;
  open.add_stores(entry->definition.store());
  *open.add_ranges() = range_of(*entry, {});
  open.set_follows(true);
  CO_TRY(FlowClient::Opened opened, co_await open_filled(requester, *schema, {entry}, open));
  RangeReader rows(opened.cursor, std::move(*opened.reply.mutable_pages(0)), open.ranges(0).to());
  co_return change_feed(std::move(rows), opened.cursor, opened.reply.version());
}

Task<SqlStatus> ClusterDatabase::write(const Requester& requester, std::vector<TableChanges> tables, Instant start_by) {
  proto::Write write;
  write.set_draft(requester.draft != nullptr ? requester.draft->id() : 0);
  for (const TableChanges& table : tables) CO_TRY_STATUS(check(requester, Permission::write, *table.table));
  CO_TRY_STATUS(co_await unmark(tables, write.draft()));
  const SchemaPtr schema = this->schema(requester), cluster = flows_.catalog.schema();
  TopicWrites produced(flows_.context);
  size_t bytes = 0;
  for (TableChanges& table : tables) {
    CO_TRY(const Entry* entry, entry_of(*schema, *table.table));
    bytes += table.changes.size() + table.expected.size();
    if (table.changes.empty() && table.expected.empty()) continue;
    if (entry->reads_topic()) {
      CO_TRY_STATUS(co_await produced.add(schema->entries.at(table.table->id), std::move(table.changes)));
      continue;
    }
    proto::Write::Table& part = *write.add_tables();
    part.set_store(entry->definition.store());
    const Entry* shared = cluster->find(table.table->id);
    part.set_name((shared != nullptr ? shared : entry)->definition.name());
    part.set_changes(std::move(table.changes));
    part.set_expected(std::move(table.expected));
  }
  if (bytes > write_bytes_max)
    co_return sql_error(sqlstate::program_limit_exceeded, "a transaction changes at most {} MiB of rows",
                        write_bytes_max >> 20);
  const bool has_tables = !write.tables().empty();
  CO_TRY_STATUS(produced.check_sizes(has_tables));
  if (has_tables) CO_TRY_STATUS(co_await client_.write(flow_of_tables, std::move(write), start_by));
  co_return co_await produced.produce(has_tables);
}

Task<SqlResult<std::vector<RelationStatus>>> ClusterDatabase::statuses(const Requester& requester) {
  const SchemaPtr schema = this->schema(requester);
  std::vector<const Entry*> entries;
  for (const auto& [name, relation] : schema->by_name) {
    const Entry* entry = schema->find(relation->id);
    if (entry->is_stored() && check(requester, Permission::read, *relation)) entries.push_back(entry);
  }
  co_return co_await watch_.statuses(*schema, std::move(entries));
}

}  // namespace asterism::streams
