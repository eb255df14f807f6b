#include "services/streams/database/backup.h"

#include <set>

#include "engine/base/contains.h"
#include "services/streams/database/sink_cuts.h"
#include "services/streams/flow/layout.h"
#include "services/streams/flow/pair_list.h"
#include "services/streams/flow/topic_sink.h"

namespace asterism::streams {

namespace {

constexpr std::string_view streams_part = "relations";

/// The restored topics have other ids, and their producers are forgotten. Keys and databases were saved after the view,
/// so it writes all its rows to them again.
Result<Bytes> as_restored(BytesView key, Bytes value, const proto::Sink& written) {
  if (key.starts_with(layout::all_progress)) {
    proto::Progress progress;
    TRY_STATUS(parse_into(value, progress));
    for (proto::InputProgress& input : *progress.mutable_inputs()) input.clear_topic_id();
    if (written.has_outside() && !written.key().empty()) progress.set_resend_from("");
    return progress.SerializeAsString();
  }
  if (key[0] != layout::sink(0)[0]) return value;
  proto::SinkState sink;
  TRY_STATUS(parse_into(value, sink));
  sink.clear_topic_id();
  sink.set_shunned_nodes(written.shunned_nodes());
  return sink.SerializeAsString();
}

/// For a pair list of progress. A backup has a key for each row, so the spans do not hold for it.
Result<Bytes> without_row_spans(BytesView list) {
  TRY(const auto pairs, read_pair_list(list));
  PairListWriter saved;
  for (const auto& [key, value] : pairs) {
    proto::Progress progress;
    TRY_STATUS(parse_into(value.value_or(""), progress));
    progress.clear_row_spans();
    saved.add(key, progress.SerializeAsString());
  }
  return saved.take();
}

/// Gives the definitions the ids from `first` on, in their order.
Status renumber(proto::CatalogChange& saved, RelationId first) {
  std::map<RelationId, RelationId> ids;
  for (const proto::Definition& definition : saved.put()) ids[definition.id()] = first++;
  for (proto::Definition& definition : *saved.mutable_put()) {
    definition.set_id(ids[definition.id()]);
    for (uint64_t& used : *definition.mutable_uses()) used = ids[used];
    // A copy outlives its original, and any number but 0 marks it.
    if (definition.copy_of() != 0) definition.set_copy_of(definition.id());
    if (definition.copied_for() != 0) definition.set_copied_for(ids[definition.copied_for()]);
    if (definition.plan().empty()) continue;
    TRY(Plan plan, decode_plan(definition.plan()));
    for (Input& input : plan.inputs) input.relation = ids[input.relation];
    definition.set_plan(encode_plan(plan));
  }
  return {};
}

Status check_names_free(const Schema& schema, const proto::CatalogChange& saved) {
  for (const proto::Definition& definition : saved.put())
    if (definition.copied_for() == 0 && schema.find(definition.name()) != nullptr)
      return exists_already("the SQL relation " + definition.name());
  return {};
}

/// The restore of its files would roll a renamed Iceberg table back, and two tables would then have one folder.
Status check_folders_free(const Schema& schema, const proto::CatalogChange& saved) {
  for (const proto::Definition& definition : saved.put()) {
    if (definition.source().format() != proto::Source::ICEBERG) continue;
    const Entry* present = schema.iceberg_table_in(definition.source().path());
    if (present == nullptr || contains(saved.put(), present->relation->name, &proto::Definition::name)) continue;
    return fail(ErrorCode::invalid_argument,
                "the Iceberg table {0} has the files of the backup's table {1}. Copy it by CREATE TABLE AS if you need "
                "its present rows, and then drop {0} or rename it back",
                present->relation->name, definition.name());
  }
  return {};
}

/// Removes the relations of the saved names, and the views that read them. Notes those that the backup lacks.
void remove_replaced(const Schema& schema, proto::CatalogChange& saved, BackupReader& in) {
  std::set<RelationId> removed;
  for (const proto::Definition& definition : saved.put())
    if (const Entry* entry = schema.find(definition.name()); entry != nullptr && definition.copied_for() == 0)
      removed.insert(entry->relation->id);
  for (const auto& [id, entry] : schema.entries) {
    const auto used = std::ranges::find_first_of(entry->relation->uses, removed);
    if (used != entry->relation->uses.end() && removed.insert(id).second)
      in.note(fmt::format("the view {} is dropped: the backup lacks it, and it reads {}, which is replaced",
                          entry->relation->name, schema.find(*used)->relation->name));
  }
  for (const auto& [id, entry] : schema.entries)
    if (removed.contains(id) || removed.contains(entry->definition.copied_for())) saved.add_removed(id);
}

/// The queues are saved without the messages that the restored views will send.
void hint_at_queues(const Schema& schema, const proto::Request::Open& open, const proto::Reply& reply,
                    BackupWriter& out) {
  for (int i = 0; i < open.stores_size(); ++i) {
    const proto::Sink& sink = schema.by_store.at(open.stores(i))->definition.sink();
    if (!sink.has_outside() || sink.outside().service() != proto::Outside::QUEUES) continue;
    const proto::SinkState& state = reply.stores(i).sink();
    out.add_hint(
        {.service = "queues",
         .item = sink.outside().name(),
         .numbers = {static_cast<int64_t>(writer_in_use(sink, state)), static_cast<int64_t>(state.sent_records())}});
  }
}

}  // namespace

Task<BackupPlan> StreamsBackup::plan(Instant) {
  BackupPlan plan;
  if (!flows_.catalog.schema()->entries.empty() || !flows_.catalog.schema()->namespaces.empty())
    plan.parts.push_back({.name = std::string(streams_part), .node = flows_.context.self});
  co_return plan;
}

Task<Status> StreamsBackup::save(std::string, BackupWriter& out) {
  const std::shared_ptr<const Schema> schema = flows_.catalog.schema();
  proto::CatalogChange all;
  std::map<uint32_t, std::vector<StoreId>> stores;
  *all.mutable_namespaces() = schema->begin_change().namespaces();
  for (const auto& [id, entry] : schema->entries) {
    if (entry->is_draft()) continue;
    *all.add_put() = entry->definition;
    if (entry->is_stored()) stores[entry->definition.flow()].push_back(entry->definition.store());
  }
  CO_TRY_STATUS(co_await out.add(streams_part, all.SerializeAsString()));
  for (const uint32_t flow : readers_first(*schema))
    if (const SqlStatus saved = co_await save_flow(*schema, flow, std::move(stores[flow]), out); !saved)
      co_return fail(ErrorCode::unavailable, "{}", saved.error().message);
  co_return Status();
}

Task<SqlStatus> StreamsBackup::save_flow(const Schema& schema, uint32_t flow, std::vector<StoreId> stores,
                                         BackupWriter& out) {
  proto::Request::Open open;
  open.set_takes_filling(true);
  for (const StoreId store : stores) {
    open.add_stores(store);
    // The progress comes first: by it a flow finds the keys of a restore that has not ended.
    for (const Bytes& prefix : {layout::progress(store), layout::sink(store), layout::data(store)}) {
      proto::KeyRange& range = *open.add_ranges();
      range.set_from(prefix);
      range.set_to(after_prefix(prefix));
    }
  }
  const int saved_ranges = open.ranges_size();
  SinkCuts sinks(flows_, client_, schema, flow);
  CO_TRY_STATUS(co_await sinks.prepare(open));
  CO_TRY(FlowClient::Opened opened, co_await client_.open(flow, open));
  Bytes number;
  ByteWriter(number).varint(flow);
  for (int i = 0; i < saved_ranges; ++i) {
    for (RangeReader range(opened.cursor, std::move(*opened.reply.mutable_pages(i)), open.ranges(i).to());
         !range.has_ended();) {
      CO_TRY(Bytes pairs, co_await range.next());
      if (open.ranges(i).from().starts_with(layout::all_progress)) {
        CO_TRY(pairs, without_row_spans(pairs));
      }
      if (!pairs.empty()) CO_TRY_STATUS(co_await out.add("", number + pairs));
    }
  }
  hint_at_queues(schema, open, opened.reply, out);
  CO_TRY(const Bytes sent, co_await sinks.finish(opened, out));
  if (!sent.empty()) CO_TRY_STATUS(co_await out.add("", number + sent));
  co_return SqlStatus();
}

Task<Status> StreamsBackup::check(RestoreOrder order, BackupReader& heads) {
  CO_TRY(const std::optional<BackupRecord> head, co_await heads.next_head());
  if (!head) co_return Status();
  proto::CatalogChange saved;
  CO_TRY_STATUS(parse_into(head->value, saved));
  CO_TRY_STATUS(co_await flows_.catalog.sync());
  CO_TRY_STATUS(check_folders_free(*flows_.catalog.schema(), saved));
  co_return order.replace ? Status() : check_names_free(*flows_.catalog.schema(), saved);
}

Task<Status> StreamsBackup::restore(RestoreOrder order, BackupReader& in) {
  CO_TRY(const std::optional<BackupRecord> head, co_await in.next_head());
  if (!head) co_return Status();
  proto::CatalogChange saved;
  CO_TRY_STATUS(parse_into(head->value, saved));
  CO_TRY_STATUS(co_await flows_.catalog.sync());
  CO_TRY_STATUS(check_folders_free(*flows_.catalog.schema(), saved));
  if (!order.replace) CO_TRY_STATUS(check_names_free(*flows_.catalog.schema(), saved));

  proto::CatalogChange reservation = flows_.catalog.schema()->begin_change();
  CO_TRY_STATUS(renumber(saved, reservation.next_number()));
  uint64_t next = reservation.next_number() + static_cast<uint64_t>(saved.put_size());
  reservation.set_reserved_first(next);
  RestoredStores stores;
  for (proto::Definition& definition : *saved.mutable_put()) {
    if (definition.store() == 0) continue;
    CO_TRY_STATUS(co_await flows_.create(definition.flow()));
    // The sink may have had later rows of the saved writer.
    if (definition.sink().writer() != 0) definition.mutable_sink()->set_writer(flows_.context.random.next() | 1);
    if (definition.has_sink()) definition.mutable_sink()->set_shunned_nodes(shunned_nodes(flows_));
    stores[definition.store()] = &definition;
    definition.set_store(next++);
  }
  reservation.set_reserved_end(next);
  reservation.set_next_number(next);
  CO_TRY_STATUS(co_await flows_.catalog.change(reservation));

  while (true) {
    CO_TRY(const std::optional<Bytes> record, co_await in.next_content());
    if (!record) break;
    CO_TRY_STATUS(co_await restore_pairs(*record, stores));
  }
  // It is refused if a statement or another restore has changed the relations since the reservation.
  saved.set_base_version(reservation.base_version() + 1);
  saved.set_next_number(next);
  // Of a name that stands twice, the present schema counts.
  saved.mutable_namespaces()->MergeFrom(reservation.namespaces());
  remove_replaced(*flows_.catalog.schema(), saved, in);
  co_return co_await flows_.catalog.change(saved);
}

Task<Status> StreamsBackup::restore_pairs(BytesView record, const RestoredStores& stores) {
  ByteReader in(record);
  const auto flow = static_cast<uint32_t>(in.varint());
  CO_TRY(auto pairs, read_pair_list(in.rest()));
  PairListWriter moved;
  for (auto& [key, value] : pairs) {
    ByteReader parts(key);
    const BytesView kind = parts.raw(1);
    const auto store = stores.find(parts.u64_be());
    if (parts.failed() || store == stores.end()) co_return fail(ErrorCode::corrupt, "a saved key is malformed");
    if (value) {
      CO_TRY(value, as_restored(key, std::move(*value), store->second->sink()));
    }
    moved.add(layout::numbered(Bytes(kind), store->second->store()).append(parts.rest()), value);
  }
  proto::Command command;
  command.set_restore(moved.take());
  co_return co_await flows_.propose(flow, command);
}

}  // namespace asterism::streams
