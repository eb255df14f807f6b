// The statements of ClusterDatabase that change the catalog.
#include "engine/base/contains.h"
#include "engine/base/retry.h"
#include "front/access/resource_pattern.h"
#include "services/streams/catalog/migration.h"
#include "services/streams/catalog/options.h"
#include "services/streams/catalog/replacement.h"
#include "services/streams/database/cluster_database.h"
#include "services/streams/database/sink_keys.h"
#include "services/streams/defects.h"
#include "services/streams/flow/layout.h"
#include "services/streams/flow/outbox.h"
#include "services/streams/flow/pair_list.h"
#include "services/streams/flow/sink_formats.h"
#include "services/streams/flow/topic_sink.h"
#include "services/streams/leader/cql_sink.h"
#include "services/streams/source/change_rows.h"
#include "services/streams/source/files.h"
#include "services/streams/source/outside.h"
#include "services/streams/source/registry_format.h"
#include "services/streams/source/topics.h"

namespace asterism::streams {

namespace {

using PlannedChange = SqlResult<proto::CatalogChange>;

/// Creates a missing topic, as producers do.
Task<Status> find_or_create_topic(TopicAccess& topics, std::string user, std::string name, Permission permission) {
  const auto found = co_await topics.describe(user, name, permission);
  if (found) co_return Status();
  if (found.error().code != ErrorCode::not_found) co_return fail(found.error());
  co_return co_await topics.append(std::move(user), std::move(name), {});
}

Task<Status> check_files(FileAccess& files, const Entry& source, const Requester* warned = nullptr) {
  CO_TRY(FileListing listing, co_await list_files(files, source));
  if (listing.files.empty()) co_return Status();
  CO_TRY(const RecordPage page, co_await read_file(files, source, listing, 0, 0));
  if (warned != nullptr && page.wraps_rows) co_return fail(ErrorCode::invalid_argument, "{}", page.doubt);
  if (warned != nullptr && !page.doubt.empty()) warned->notify(SqlError(sqlstate::warning, page.doubt));
  co_return Status();
}

/// The registry refuses a schema that its subject's consumers could not read.
Task<SqlStatus> register_sink_schemas(SchemaAccess& registry, proto::Definition& view) {
  CO_TRY(const auto entry, Entry::read(view));
  for (const bool is_of_keys : {true, false}) {
    proto::Sink& sink = *view.mutable_sink();
    if ((is_of_keys ? sink.key_format() : sink.value_format()).format() != proto::Source::AVRO) continue;
    CO_TRY(const std::string text, sink_schema_of(*entry, is_of_keys));
    const std::string subject = sink.topic() + (is_of_keys ? "-key" : "-value");
    CO_TRY(const auto added, co_await registry.add(view.owner(), subject, SchemaAccess::Format::avro, text));
    proto::SinkFormat& format = is_of_keys ? *sink.mutable_key_format() : *sink.mutable_value_format();
    format.set_schema_id(added.id);
    format.set_schema(text);
  }
  co_return SqlStatus();
}

/// The table with the columns and the key of its source.
Task<SqlResult<Relation>> complete_outside_table(const ServiceContext& context, Relation table, std::string user) {
  CO_TRY(const proto::Source source, source_of(table));
  CO_TRY(const auto opened, co_await open_outside(context, source.outside(), std::move(user), {}));
  CO_TRY_STATUS(take_shape(opened->shape(), table));
  if (source.is_of_changes()) CO_TRY_STATUS(add_change_columns(table));
  co_return table;
}

/// For the table of a topic or of files that declares no columns. Only files and schemas name theirs.
Task<SqlResult<Columns>> find_columns(const ServiceContext& context, parquet::ParquetFiles& parquet_files,
                                      const Requester& requester, Relation table) {
  // These options name columns.
  for (const char* name : {"event_time", "watermark", "idle_timeout", "lateness", "time_unit"})
    table.options.erase(name);
  table.owner = user_of(requester);
  proto::Definition definition = definition_of(table);
  CO_TRY(*definition.mutable_source(), source_of(table));
  CO_TRY(const auto source, Entry::read(std::move(definition)));
  if (source->reads_topic() && !needs_schemas(source->definition.source().format())) {
    requester.notify(SqlError(sqlstate::warning, fmt::format("table {} has only hidden columns, such as _key: a topic "
                                                             "names its columns only in Avro and Protobuf",
                                                             table.name)));
    co_return Columns();
  }
  Columns columns;
  if (source->reads_topic()) {
    CO_TRY(columns, co_await find_topic_columns(context.neighbours, *source));
  } else if (source->reads_parquet()) {
    CO_TRY(columns, co_await parquet_files.find_columns(*source));
  } else {
    CO_TRY(columns, co_await find_file_columns(*context.neighbours.files, *source));
  }
  std::string shown;
  for (const Column& column : columns)
    shown += fmt::format("{}{} {}", shown.empty() ? "" : ", ", column.name, name_of(column.type));
  requester.notify(SqlError(sqlstate::notice, fmt::format("the columns of {} are: {}", table.name, shown)));
  co_return columns;
}

/// That the new view's owner can follow all rows of other services that it reads, and that it writes none of them.
Task<SqlStatus> check_followed(const ServiceContext& context, const Schema& schema,
                               const proto::CatalogChange& change) {
  CO_TRY(const auto with_view, schema.changed(change));
  const Entry& entry = *with_view->find(change.put().rbegin()->id());
  const Relation& view = *entry.relation;
  if (view.kind != Relation::Kind::materialized_view) co_return SqlStatus();
  if (entry.definition.has_sink()) CO_TRY_STATUS(co_await check_no_loop_now(context, *with_view, entry));
  std::map<RelationId, Origins> origins;
  for (const Input& input : view.plan->inputs) {
    const Entry& source = *with_view->find(input.relation);
    if (!source.reads_outside()) continue;
    const std::vector<std::string> columns = columns_to_read(*source.relation, input.needed);
    std::unique_ptr<LoggedTable> logged;
    std::unique_ptr<FeedSource> by_keys;
    if (source.reads_changes() && change_logs_of(context) != nullptr) {
      CO_TRY(logged, co_await open_logged(*change_logs_of(context), source, view.owner, columns));
    } else {
      CO_TRY(by_keys, co_await open_outside(context, source.definition.source().outside(), view.owner, columns));
    }
    FeedSource* const opened = logged ? &logged->rows() : by_keys.get();
    if (by_keys && !opened->shape().obstacle.empty())
      co_return sql_error(sqlstate::feature_not_supported, "{}", opened->shape().obstacle);
    if (opened->shape().needs_log && !source.reads_log())
      co_return sql_error(sqlstate::feature_not_supported,
                          "a view cannot follow a database with shards by transactions = false");
    CO_TRY_STATUS(check_shape(opened->shape(), source, input.needed));
    if (const std::string changed = changed_types(opened->shape(), *source.relation, input.needed); !changed.empty())
      co_return sql_error(sqlstate::feature_not_supported, "{}", changed);
    // A database checks permissions only when rows are read.
    if (by_keys) CO_TRY_STATUS(co_await opened->scan({}));
    origins[input.relation] = origins_in(opened->shape(), *source.relation);
  }
  co_return check_comparisons(*with_view, view, origins);
}

Task<bool> finds_rows_in_sink(const ServiceContext& context, const Relation& view, std::string owner) {
  if (view.kind != Relation::Kind::materialized_view || !names_sink(view)) co_return false;
  proto::Definition definition = definition_of(view);
  definition.set_owner(std::move(owner));
  // The creation reports what is wrong with the options.
  *definition.mutable_sink() = sink_of(view).value_or(proto::Sink());
  co_return has_readable_sink(definition) && !definition.sink().skips_filling() &&
      co_await sink_has_rows(context, definition);
}

/// That the source has the table's new columns. Gives them their origins.
Task<SqlStatus> complete_added_columns(const ServiceContext& context, statement::Alter& alter, std::string user) {
  const size_t first = alter.relation->columns.size();
  Relation added{
      .name = alter.altered.name,
      .columns = {alter.altered.columns.begin() + static_cast<ptrdiff_t>(first), alter.altered.columns.end()},
      .options = alter.altered.options};
  CO_TRY(added, co_await complete_outside_table(context, std::move(added), std::move(user)));
  for (auto& [place, origin] : added.origins)
    alter.altered.origins[static_cast<uint32_t>(first + place)] = std::move(origin);
  co_return SqlStatus();
}

/// Fails if the table's topic lacks a record between its first and last offset. A compaction may have removed it.
Task<SqlStatus> check_no_gaps(TopicAccess& topics, const Entry& source) {
  const std::string &owner = source.relation->owner, &topic = source.definition.source().topic();
  CO_TRY(const auto partitions, co_await topics.offsets(owner, topic));
  for (int32_t number = 0; const TopicAccess::Offsets& partition : partitions) {
    for (uint64_t offset = partition.start; offset < partition.end;) {
      CO_TRY(const TopicAccess::Records page, co_await topics.read(owner, topic, number, offset));
      if (page.records.empty() || page.records.back().offset + 1 != offset + page.records.size())
        co_return cannot_migrate(fmt::format("topic {} has gaps, so it may have lost records by compaction", topic));
      offset += page.records.size();
    }
    ++number;
  }
  co_return SqlStatus();
}

/// Writes the progress and the data of a view to a reserved store, without its output.
Task<SqlStatus> write_copy(FlowClient& client, uint32_t flow, StoreId store, proto::Progress progress,
                           RangeReader data) {
  // It is filled once it stands where the views of its new flow do.
  progress.clear_is_filled();
  progress.clear_outbox_end();
  progress.clear_outbox_records();
  progress.clear_refused_entry();
  progress.clear_is_holding();
  progress.clear_held_rows();
  progress.clear_released_to();
  progress.clear_row_spans();
  PairListWriter moved;
  moved.add(layout::progress(store), progress.SerializeAsString());
  const Bytes prefix = layout::data(store);
  while (!data.has_ended()) {
    CO_TRY(const Bytes page, co_await data.next());
    CO_TRY(auto pairs, read_pair_list(page));
    for (auto& [key, value] : pairs) {
      key.replace(0, prefix.size(), prefix);
      if (!key.starts_with(layout::outbox(store)) && !key.starts_with(layout::held(store))) moved.add(key, value);
    }
    proto::Write write;
    write.mutable_copy()->set_store(store);
    write.mutable_copy()->set_pairs(moved.take());
    CO_TRY_STATUS(co_await client.write(flow, std::move(write)));
  }
  co_return SqlStatus();
}

}  // namespace

SqlStatus ClusterDatabase::check_may_create(const Requester& requester, std::string_view name) {
  if (!requester.role || requester.role->may(Permission::create, named_resource(relation_resources, name))) return {};
  return sql_error(sqlstate::insufficient_privilege, "permission denied to create relation {}", name);
}

SqlStatus ClusterDatabase::check_owns_schema(const Requester& requester, const Schema& schema,
                                             const std::string& name) {
  if (!requester.role || requester.role->role() == schema.namespaces.at(name) ||
      requester.role->may(Permission::drop, named_resource(relation_resources, name)))
    return {};
  return sql_error(sqlstate::insufficient_privilege, "must be owner of schema {}", name);
}

/// Plans the change for the latest catalog, again if another node was faster. Returns it as it was made: in the draft,
/// if there is one.
Task<PlannedChange> ClusterDatabase::change_catalog(Draft* draft, PlanChange plan) {
  constexpr int attempts_max = 100;
  const Semaphore::Permit turn = co_await catalog_turn_.acquire();
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    CO_TRY_STATUS(co_await flows_.catalog.sync());
    const SchemaPtr cluster = flows_.catalog.schema();
    CO_TRY(const SchemaPtr seen, draft != nullptr ? draft->over(cluster) : cluster);
    CO_TRY(proto::CatalogChange change, co_await plan(*seen));
    CO_TRY(const proto::CatalogChange proposed,
           draft != nullptr ? draft->announcement(*cluster, *seen, change) : change);
    Status changed;
    if (cluster->is_changed_by(proposed)) changed = co_await flows_.catalog.change_and_end_grants(proposed);
    if (changed && draft != nullptr) CO_TRY_STATUS(draft->add(*seen, change));
    const bool has_marked = draft != nullptr && std::ranges::any_of(proposed.put(), &proto::Definition::replaced_by);
    // No step after that of an empty write takes writes by an older catalog.
    if (changed && has_marked) CO_TRY_STATUS(co_await client_.write(flow_of_tables, {}));
    if (changed) co_return change;
    if (may_have_happened(changed.error()))
      co_return sql_error(sqlstate::statement_completion_unknown, "the statement may or may not take effect: {}",
                          changed.error().message);
    if (changed.error().code != ErrorCode::wrong_epoch) co_return std::unexpected(SqlError(changed.error()));
  }
  co_return sql_error(sqlstate::serialization_failure, "other nodes keep changing the relations; try again");
}

/// Removes the marks of other drafts from the tables: see Definition.replaced_by.
Task<SqlStatus> ClusterDatabase::unmark(const std::vector<TableChanges>& tables, uint64_t own_draft) {
  const auto plan = [&](const Schema& schema) {
    proto::CatalogChange change = schema.begin_change();
    for (const TableChanges& each : tables) {
      const Entry* entry = schema.find(each.table->id);
      if (entry == nullptr || !entry->is_replaced_by_other(own_draft)) continue;
      proto::Definition& unmarked = *change.add_put() = entry->definition;
      unmarked.clear_replaced_by();
    }
    return change;
  };
  if (plan(*flows_.catalog.schema()).put().empty()) co_return SqlStatus();
  CO_TRY_STATUS(
      co_await change_catalog(nullptr, [&](const Schema& schema) { return finished(PlannedChange(plan(schema))); }));
  co_return SqlStatus();
}

/// That the topics, files or table of a new relation are there, and open to its owner.
Task<SqlStatus> ClusterDatabase::check_outside(const Requester& requester, const proto::Definition& definition) {
  const Neighbours& neighbours = flows_.context.neighbours;
  const std::string& owner = definition.owner();
  if (!definition.source().topic().empty())
    co_return co_await find_or_create_topic(*neighbours.topics, owner, definition.source().topic(), Permission::read);
  if (!definition.sink().topic().empty())
    co_return co_await find_or_create_topic(*neighbours.topics, owner, definition.sink().topic(), Permission::write);
  if (!definition.sink().directory().empty())
    co_return co_await neighbours.files->make_directory(owner, definition.sink().directory());
  if (definition.sink().has_outside()) CO_TRY_STATUS(co_await open_outside_sink(flows_.context, definition));
  if (definition.source().path().empty()) co_return SqlStatus();
  CO_TRY(const auto source, Entry::read(definition));
  if (source->reads_parquet()) co_return co_await parquet_.check_table(*source);
  co_return co_await check_files(*neighbours.files, *source, &requester);
}

/// Sets what the view's options do not decide.
Task<SqlStatus> ClusterDatabase::complete_sink(const Requester& requester, proto::Definition& view) {
  const ServiceContext& context = flows_.context;
  proto::Sink& sink = *view.mutable_sink();
  if (!sink.iceberg().empty()) CO_TRY_STATUS(complete_iceberg_sink(requester, view));
  if (sink.has_outside() || !sink.directory().empty() || !sink.iceberg().empty())
    sink.set_writer(context.random.next() | 1);
  sink.set_shunned_nodes(shunned_nodes(flows_));
  SinkFit fit;
  if (sink.has_outside()) {
    CO_TRY(const auto entry, Entry::read(view));
    CO_TRY(fit, co_await fit_outside_sink(context, *entry));
  } else if (!sink.cql_table().empty()) {
    CO_TRY(CqlFit cql, co_await check_cql_table(*context.neighbours.tables, view));
    sink.mutable_cql_converted()->Add(cql.converted.begin(), cql.converted.end());
    fit.key_forms = std::move(cql.key_forms);
  }
  if (fit.obstacle) co_return std::unexpected(std::move(*fit.obstacle));
  fit.apply_to(sink);
  if (!fit.doubt.empty()) requester.notify(SqlError(sqlstate::warning, fit.doubt));
  sink.set_has_key_index(needs_key_index(view));
  co_return SqlStatus();
}

Task<PlannedChange> ClusterDatabase::prepare_create(const Requester& requester, const Schema& schema,
                                                    const statement::Create& create, ViewCopies& copies) {
  if (create.if_not_exists && schema.find(create.relation.name) != nullptr) {
    copies = {};
    requester.notify(
        SqlError(sqlstate::notice, fmt::format("relation \"{}\" already exists, skipping", create.relation.name)));
    co_return schema.begin_change();
  }
  // create() has seen a relation of that name.
  if (create.relation.kind == Relation::Kind::table && names_iceberg(create.relation) &&
      schema.find(create.relation.name) == nullptr)
    co_return sql_error(sqlstate::undefined_table, "relation \"{}\" was dropped meanwhile", create.relation.name);
  const Entry* replaced = create.or_replace ? schema.find(create.relation.name) : nullptr;
  if (replaced != nullptr) CO_TRY_STATUS(co_await check_replacing(requester, schema, *replaced, create.relation));
  // A migration passes the owner of the stored view.
  std::string owner = create.relation.owner.empty() ? user_of(requester) : create.relation.owner;
  CO_TRY(proto::CatalogChange change,
         plan_create(schema, create, std::move(owner), known_.by_id(), flows_.usable_count()));
  proto::Definition& definition = *change.mutable_put()->rbegin();
  CO_TRY_STATUS(co_await check_followed(flows_.context, schema, change));
  if (definition.has_sink()) CO_TRY_STATUS(co_await complete_sink(requester, definition));
  CO_TRY_STATUS(co_await check_outside(requester, definition));
  if (has_sink_formats(definition.sink()))
    CO_TRY_STATUS(co_await register_sink_schemas(*flows_.context.neighbours.schemas, definition));
  if (definition.store() != 0) CO_TRY_STATUS(co_await flows_.create(definition.flow()));
  change = with_copies(schema, std::move(change), copies);
  if (replaced == nullptr || change.put().empty()) co_return change;
  co_return as_replacement(schema, *replaced, std::move(change));
}

Task<SqlStatus> ClusterDatabase::check_replacing(const Requester& requester, const Schema& schema, const Entry& old,
                                                 const Relation& view) {
  CO_TRY_STATUS(check(requester, Permission::drop, *old.relation));
  CO_TRY_STATUS(check_replacement(schema, old, view));
  if (old.relation->only_appends) {
    requester.notify(
        SqlError(sqlstate::notice, fmt::format("view {} keeps its rows; the new query gets later records", view.name)));
    co_return SqlStatus();
  }
  SqlResult<std::vector<SqlError>> warnings = co_await watch_.check_refill(schema, {&old});
  if (!warnings) warnings.error().hint = "Drop it and create it again to accept the loss.";
  CO_TRY_STATUS(warnings);
  for (const SqlError& warning : *warnings) requester.notify(warning);
  co_return SqlStatus();
}

/// The result's last definition is the relation's. It has none if that exists already.
Task<PlannedChange> ClusterDatabase::add_relation(const Requester& requester, const statement::Create& create) {
  constexpr int copy_attempts_max = 3;
  ViewCopies copies;
  const auto plan = [&](const Schema& schema) { return prepare_create(requester, schema, create, copies); };
  for (int attempts = 0;;) {
    CO_TRY(proto::CatalogChange change, co_await change_catalog(requester.draft.get(), plan));
    if (copies.originals.empty() || copies.are_written) co_return change;
    copies.replaceable = change.reserved_first();
    if (change.reserved_first() != copies.first_store) {
      co_await wait_for_reservation(change.reserved_first());
      continue;
    }
    if (++attempts > copy_attempts_max)
      co_return sql_error(sqlstate::serialization_failure,
                          "the copying of the views that it reads was interrupted {} times; try again",
                          copy_attempts_max);
    const SqlStatus written = co_await write_copies(requester, copies);
    // That error means that the reservation or a snapshot is gone.
    if (!written && written.error().state != sqlstate::serialization_failure) CO_TRY_STATUS(written);
    copies.are_written = written.has_value();
  }
}

/// Checks that the view would be filled again from the same data. check_replacing() covers expired records.
Task<SqlStatus> ClusterDatabase::check_same_sources(const Schema& schema, const Entry& view) {
  CO_TRY(const std::vector<RelationId> outdated, co_await watch_.outdated(schema, view));
  if (!outdated.empty()) co_return cannot_migrate("it has failed, or its files have changed");
  for (const Input& input : view.relation->plan->inputs) {
    const Entry& source = *schema.find(input.relation);
    // A table that upserts needs only the records that a compaction keeps.
    if (source.reads_topic() && !source.definition.source().upserts())
      CO_TRY_STATUS(co_await check_no_gaps(*flows_.context.neighbours.topics, source));
  }
  co_return SqlStatus();
}

Task<SqlStatus> ClusterDatabase::migrate(SchemaPtr schema, const Entry& old, statement::Create renewed) {
  if (old.relation->kind != Relation::Kind::materialized_view) {
    const auto plan = [&](const Schema& latest) { return finished(plan_in_place(latest, old, renewed.relation)); };
    CO_TRY_STATUS(co_await change_catalog(nullptr, plan));
    co_return SqlStatus();
  }
  if (!old.relation->only_appends) CO_TRY_STATUS(co_await check_same_sources(*schema, old));
  const Requester node{.role = std::nullopt, .notify = [](const SqlError&) {}};
  CO_TRY_STATUS(co_await add_relation(node, renewed));
  co_return SqlStatus();
}

/// Waits some time for the end of another statement's reservation, which may be abandoned.
Task<void> ClusterDatabase::wait_for_reservation(StoreId first) {
  constexpr Duration reservation_patience = 10s, reservation_poll = 20ms;
  const Instant until = flows_.context.executor.now() + reservation_patience;
  while (flows_.catalog.schema()->is_reserved(first) && flows_.context.executor.now() < until)
    co_await sleep_for(reservation_poll);
}

/// The views of one flow are copied at one step.
Task<SqlStatus> ClusterDatabase::write_copies(const Requester& requester, const ViewCopies& copies) {
  if (flows_.context.defects.has(defect::replay_other_views)) co_return SqlStatus();
  const SchemaPtr schema = flows_.catalog.schema();
  std::map<uint32_t, std::vector<size_t>> by_flow;
  for (size_t i = 0; i < copies.originals.size(); ++i) by_flow[copies.originals[i]->definition.flow()].push_back(i);
  for (const auto& [flow, numbers] : by_flow) {
    std::vector<const Entry*> entries;
    proto::Request::Open open;
    for (const size_t i : numbers) {
      const StoreId store = copies.originals[i]->definition.store();
      if (!schema->by_store.contains(store))
        co_return sql_error(sqlstate::undefined_table, "a view was dropped meanwhile");
      entries.push_back(schema->by_store.at(store));
      open.add_stores(store);
      proto::KeyRange& range = *open.add_ranges();
      range.set_from(layout::data(store));
      range.set_to(after_prefix(range.from()));
    }
    CO_TRY(FlowClient::Opened opened, co_await open_filled(requester, *schema, std::move(entries), open));
    for (int k = 0; k < open.ranges_size(); ++k) {
      RangeReader keys(opened.cursor, std::move(*opened.reply.mutable_pages(k)), open.ranges(k).to());
      CO_TRY_STATUS(co_await write_copy(client_, copies.flow, copies.first_store + numbers[static_cast<size_t>(k)],
                                        opened.reply.stores(k).progress(), std::move(keys)));
    }
  }
  co_return SqlStatus();
}

/// The views lose their rows, so all their sources must be there, with what the views have read of them.
Task<PlannedChange> ClusterDatabase::prepare_refill(const Schema& schema, const std::vector<RelationId>& views,
                                                    std::vector<SqlError>& warnings) {
  CO_TRY(proto::CatalogChange change, plan_refill(schema, views));
  const Neighbours& neighbours = flows_.context.neighbours;
  std::vector<const Entry*> refilled;
  for (const proto::Definition& view : change.put()) {
    refilled.push_back(schema.find(view.id()));
    for (const Input& input : schema.find(view.id())->relation->plan->inputs) {
      const Entry& source = *schema.find(input.relation);
      if (source.reads_files()) CO_TRY_STATUS(co_await check_files(*neighbours.files, source));
      if (!source.reads_topic()) continue;
      const auto topic = co_await neighbours.topics->describe(source.relation->owner,
                                                              source.definition.source().topic(), Permission::read);
      if (topic) continue;
      SqlError refusal(topic.error());
      refusal.hint = "The view keeps its rows until its topic is there again.";
      co_return std::unexpected(std::move(refusal));
    }
  }
  if (refilled.empty()) co_return change;  // they were dropped meanwhile
  CO_TRY(warnings, co_await watch_.check_refill(schema, refilled));
  co_return change;
}

Task<SqlStatus> ClusterDatabase::wait_for_view(const Requester& requester, RelationId id, ViewWatch::Goal goal) {
  const SchemaPtr schema = this->schema(requester);
  const Entry* view = schema->find(id);
  SqlStatus filled = sql_error(sqlstate::undefined_table, "");
  if (view != nullptr) filled = co_await watch_.wait(requester, *schema, *view, goal);
  // The caller would take that error for a reason to run the statement again.
  if (!filled && filled.error().state == sqlstate::undefined_table)
    co_return sql_error(sqlstate::object_not_in_prerequisite_state,
                        "the view was dropped or refreshed while it was filled");
  if (!filled && filled.error().hint.empty() && requester.draft == nullptr)
    filled.error().hint = "The view exists, and goes on when it can.";
  co_return filled;
}

Task<SqlStatus> ClusterDatabase::create(const Requester& requester, statement::Create create) {
  CO_TRY_STATUS(check_may_create(requester, create.relation.name));
  for (const auto& used : create.uses) CO_TRY_STATUS(check(requester, Permission::read, *used));
  const bool exists = schema(requester)->find(create.relation.name) != nullptr;
  const bool is_table = create.relation.kind == Relation::Kind::table;
  if (is_table && names_iceberg(create.relation) && !exists)
    co_return co_await create_iceberg(requester, std::move(create));
  if (create.relation.kind == Relation::Kind::materialized_view && create.relation.options.contains("iceberg") &&
      !exists)
    CO_TRY_STATUS(co_await create_iceberg_sink(requester, create.relation));
  const bool is_new_source = is_table && !create.relation.options.empty() && !(exists && create.if_not_exists);
  if (is_new_source && names_outside(create.relation)) {
    CO_TRY(create.relation, co_await complete_outside_table(flows_.context, create.relation, user_of(requester)));
  } else if (is_new_source && create.relation.columns.empty() && !exists) {
    CO_TRY(create.relation.columns, co_await find_columns(flows_.context, parquet_, requester, create.relation));
  }
  const bool has_earlier_rows =
      !exists && co_await finds_rows_in_sink(flows_.context, create.relation, user_of(requester));
  CO_TRY(const proto::CatalogChange change, co_await add_relation(requester, create));
  if (change.put().empty() || create.relation.kind != Relation::Kind::materialized_view) co_return SqlStatus();
  const proto::Definition& view = *change.put().rbegin();
  if (has_earlier_rows) {
    SqlError notice(
        sqlstate::notice,
        fmt::format("the sink of view {} has rows already, and keeps those that the view lacks", view.name()));
    if (!view.only_appends()) notice.hint = fmt::format("CALL reconcile({}) removes them.", view.name());
    requester.notify(notice);
  }
  co_return co_await wait_for_view(requester, view.id(), ViewWatch::Goal::present);
}

Task<SqlStatus> ClusterDatabase::create_schema(const Requester& requester, statement::CreateSchema create) {
  if (create.if_not_exists && schema(requester)->has_namespace(create.name)) {
    requester.notify(SqlError(sqlstate::notice, fmt::format("schema \"{}\" already exists, skipping", create.name)));
    co_return SqlStatus();
  }
  CO_TRY_STATUS(check_may_create(requester, create.name));
  const auto plan = [&](const Schema& schema) {
    return finished(plan_create_schema(schema, create, user_of(requester)));
  };
  CO_TRY_STATUS(co_await change_catalog(requester.draft.get(), plan));
  co_return SqlStatus();
}

Task<SqlStatus> ClusterDatabase::drop(const Requester& requester, statement::Drop drop) {
  SchemaPtr before;
  CO_TRY(const proto::CatalogChange change, co_await drop_definitions(requester, std::move(drop), before));
  if (requester.draft == nullptr) co_await iceberg_.remove_dropped(*before, change);
  co_return SqlStatus();
}

Task<PlannedChange> ClusterDatabase::drop_definitions(const Requester& requester, statement::Drop drop,
                                                      SchemaPtr& before) {
  std::vector<std::string> notices;
  const auto plan = [&](const Schema& schema) -> PlannedChange {
    TRY(proto::CatalogChange change, plan_drop(schema, drop));
    before = flows_.catalog.schema();
    notices.clear();
    std::vector<std::string> missing = drop.missing;
    for (const std::string& name : drop.names) {
      if (drop.of_schemas ? !schema.has_namespace(name) : schema.find(name) == nullptr)
        missing.push_back(name);
      else if (drop.of_schemas)
        TRY_STATUS(check_owns_schema(requester, schema, name));
    }
    for (const std::string& name : missing)
      notices.push_back(
          fmt::format("{} \"{}\" does not exist, skipping", drop.of_schemas ? "schema" : kind_name(drop.kind), name));
    for (const RelationId id : change.removed()) {
      if (schema.find(id)->is_unnamed()) continue;
      const Relation& relation = *schema.find(id)->relation;
      const bool is_named = contains(drop.names, drop.of_schemas ? relation.schema : relation.name);
      if (is_named) TRY_STATUS(check(requester, Permission::drop, relation));
      for (const Entry* view : schema.views_writing_to(*schema.find(id)))
        if (!contains(change.removed(), view->relation->id))
          return sql_error(sqlstate::dependent_objects_still_exist,
                           "cannot drop table {} because view {} writes to it; drop the view first", relation.name,
                           view->relation->name);
      if (!is_named || drop.of_schemas)
        notices.push_back(fmt::format("drop cascades to {} {}", kind_name(relation.kind), relation.name));
    }
    return change;
  };
  CO_TRY(proto::CatalogChange change,
         co_await change_catalog(requester.draft.get(), [&](const Schema& schema) { return finished(plan(schema)); }));
  for (std::string& text : notices) requester.notify(SqlError(sqlstate::notice, std::move(text)));
  co_return change;
}

Task<SqlStatus> ClusterDatabase::alter(const Requester& requester, statement::Alter alter) {
  CO_TRY_STATUS(check(requester, Permission::alter, *alter.relation));
  if (alter.altered.name != alter.relation->name) CO_TRY_STATUS(check_may_create(requester, alter.altered.name));
  if (alter.relation->kind == Relation::Kind::source && alter.altered.columns.size() > alter.relation->columns.size())
    CO_TRY_STATUS(co_await complete_added_columns(flows_.context, alter, user_of(requester)));
  if (!alter.parameters.empty()) CO_TRY_STATUS(co_await set_iceberg_parameters(requester, alter));
  const auto plan = [&](const Schema& schema) { return finished(plan_alter(schema, alter)); };
  CO_TRY_STATUS(co_await change_catalog(requester.draft.get(), plan));
  co_return SqlStatus();
}

Task<SqlStatus> ClusterDatabase::check_draft(const Requester& requester) {
  CO_TRY_STATUS(co_await sync());
  CO_TRY_STATUS(requester.draft->over(flows_.catalog.schema()));
  co_return SqlStatus();
}

Task<SqlStatus> ClusterDatabase::commit_draft(const Requester& requester) {
  SchemaPtr before;
  const auto plan = [&](const Schema&) {
    before = flows_.catalog.schema();
    return finished(requester.draft->commitment(before));
  };
  CO_TRY(const proto::CatalogChange change, co_await change_catalog(nullptr, plan));
  co_await iceberg_.remove_dropped(*before, change);
  co_return SqlStatus();
}

Task<SqlStatus> ClusterDatabase::reconcile(const Requester& requester, const Entry& view) {
  constexpr int reconcile_attempts_max = 5;
  CO_TRY_STATUS(check(requester, Permission::alter, *view.relation));
  for (int attempt = 1;; ++attempt) {
    CO_TRY_STATUS(co_await wait_for_view(requester, view.relation->id, ViewWatch::Goal::present));
    const SqlResult<uint64_t> left = co_await reconcile_sink(flows_.context, client_, view);
    if (!left && left.error().state == sqlstate::serialization_failure && attempt < reconcile_attempts_max) continue;
    CO_TRY_STATUS(left);
    if (*left > 0)
      requester.notify(SqlError(sqlstate::warning,
                                fmt::format("keys that stay, because they do not fit the view's columns: {}", *left)));
    co_return co_await wait_for_view(requester, view.relation->id, ViewWatch::Goal::present);
  }
}

Task<SqlStatus> ClusterDatabase::acknowledge(const Requester& requester, const Entry& view) {
  CO_TRY_STATUS(check(requester, Permission::alter, *view.relation));
  proto::Write write;
  write.set_acknowledged_store(view.definition.store());
  co_return co_await client_.write(view.definition.flow(), std::move(write));
}

Task<SqlStatus> ClusterDatabase::refresh(const Requester& requester, statement::Refresh refresh) {
  const SchemaPtr before = schema(requester);
  CO_TRY(const Entry* view, entry_of(*before, *refresh.view));
  CO_TRY_STATUS(check(requester, Permission::read, *refresh.view));
  if (refresh.call == statement::Refresh::Call::reconcile) co_return co_await reconcile(requester, *view);
  if (refresh.call == statement::Refresh::Call::acknowledge) co_return co_await acknowledge(requester, *view);
  CO_TRY(const std::vector<RelationId> outdated, co_await watch_.outdated(*before, *view));
  for (const RelationId id : outdated) {
    const Entry& entry = *before->find(id);
    const Entry& named = entry.is_copy() ? *before->find(entry.definition.copied_for()) : entry;
    CO_TRY_STATUS(check(requester, Permission::alter, *named.relation));
  }
  std::vector<SqlError> warnings;
  if (!outdated.empty())
    CO_TRY_STATUS(co_await change_catalog(
        nullptr, [&](const Schema& schema) { return prepare_refill(schema, outdated, warnings); }));
  for (const SqlError& warning : warnings) requester.notify(warning);
  co_return co_await wait_for_view(requester, refresh.view->id, ViewWatch::Goal::compared);
}

}  // namespace asterism::streams
