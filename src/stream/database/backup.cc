#include "stream/database/backup.h"

#include "stream/flow/layout.h"
#include "stream/flow/pair_list.h"

namespace asterism::stream {

namespace {

constexpr std::string_view streams_part = "relations";

/// The restored topics have other ids, and their producers are forgotten.
Result<Bytes> without_topic_ids(BytesView key, Bytes value) {
  if (key.starts_with(layout::all_progress)) {
    proto::Progress progress;
    TRY_STATUS(group_set::parse(value, progress));
    for (proto::InputProgress& input : *progress.mutable_inputs()) input.clear_topic_id();
    return progress.SerializeAsString();
  }
  if (key[0] != layout::sink(0)[0]) return value;
  proto::SinkState sink;
  TRY_STATUS(group_set::parse(value, sink));
  sink.clear_topic_id();
  return sink.SerializeAsString();
}

}  // namespace

Task<BackupPlan> StreamsBackup::plan(Instant) {
  BackupPlan plan;
  if (!flows_.catalog.schema()->entries.empty())
    plan.parts.push_back({.name = std::string(streams_part), .node = flows_.context.self});
  co_return plan;
}

Task<Status> StreamsBackup::save(std::string, BackupWriter& out) {
  const std::shared_ptr<const Schema> schema = flows_.catalog.schema();
  proto::CatalogChange all;
  std::map<uint32_t, std::vector<StoreId>> stores;
  for (const auto& [id, entry] : schema->entries) {
    *all.add_put() = entry->definition;
    if (entry->is_stored()) stores[entry->definition.flow()].push_back(entry->definition.store());
  }
  CO_TRY_STATUS(co_await out.add(streams_part, all.SerializeAsString()));
  for (auto& [flow, of_flow] : stores)
    if (const SqlStatus saved = co_await save_flow(flow, std::move(of_flow), out); !saved)
      co_return fail(ErrorCode::unavailable, "{}", saved.error().message);
  co_return Status();
}

Task<SqlStatus> StreamsBackup::save_flow(uint32_t flow, std::vector<StoreId> stores, BackupWriter& out) {
  proto::Request::Open open;
  open.set_takes_filling(true);
  for (const StoreId store : stores) {
    open.add_stores(store);
    // The progress comes first: by it a flow finds the keys of a restore that has not ended.
    for (const Bytes& prefix : {layout::progress(store), layout::sink(store), layout::data(store)}) {
      proto::KeyRange& range = *open.add_ranges();
      range.set_from(prefix);
      range.set_to(layout::end_of(prefix));
    }
  }
  CO_TRY(FlowClient::Opened opened, co_await client_.open(flow, open));
  for (int i = 0; i < open.ranges_size(); ++i) {
    for (RangeReader range(opened.cursor, std::move(*opened.reply.mutable_pages(i)), open.ranges(i).to());
         !range.has_ended();) {
      CO_TRY(const Bytes pairs, co_await range.next());
      Bytes record;
      ByteWriter(record).varint(flow);
      if (!pairs.empty()) CO_TRY_STATUS(co_await out.add("", record + pairs));
    }
  }
  co_return SqlStatus();
}

Task<Status> StreamsBackup::check_empty() {
  CO_TRY_STATUS(co_await flows_.catalog.sync());
  const auto& relations = flows_.catalog.schema()->by_name;
  if (relations.empty()) co_return Status();
  co_return exists_already("the SQL relation " + relations.begin()->first);
}

Task<Status> StreamsBackup::check(RestoreOrder order, BackupReader& heads) {
  CO_TRY(const std::optional<BackupRecord> head, co_await heads.next_head());
  if (!head || order.replace) co_return Status();
  co_return co_await check_empty();
}

Task<Status> StreamsBackup::restore(RestoreOrder order, BackupReader& in) {
  CO_TRY(const std::optional<BackupRecord> head, co_await in.next_head());
  if (!head) co_return Status();
  proto::CatalogChange saved;
  CO_TRY_STATUS(group_set::parse(head->value, saved));
  CO_TRY_STATUS(co_await (order.replace ? flows_.catalog.sync() : check_empty()));

  proto::CatalogChange reservation = flows_.catalog.schema()->begin_change();
  uint64_t next = reservation.next_number();
  for (const proto::Definition& definition : saved.put()) next = std::max(next, definition.id() + 1);
  reservation.set_reserved_first(next);
  std::map<StoreId, StoreId> stores;
  for (proto::Definition& definition : *saved.mutable_put()) {
    if (definition.store() == 0) continue;
    CO_TRY_STATUS(co_await flows_.create(definition.flow()));
    stores[definition.store()] = next;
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
  for (const auto& [id, entry] : flows_.catalog.schema()->entries) saved.add_removed(id);
  co_return co_await flows_.catalog.change(saved);
}

Task<Status> StreamsBackup::restore_pairs(BytesView record, const std::map<StoreId, StoreId>& stores) {
  ByteReader in(record);
  const auto flow = static_cast<uint32_t>(in.varint());
  CO_TRY(auto pairs, read_pair_list(in.rest()));
  PairListWriter moved;
  for (auto& [key, value] : pairs) {
    ByteReader parts(key);
    const BytesView kind = parts.raw(1);
    const auto store = stores.find(parts.u64_be());
    if (parts.failed() || store == stores.end() || !value)
      co_return fail(ErrorCode::corrupt, "a saved key is malformed");
    CO_TRY(const Bytes restored, without_topic_ids(key, std::move(*value)));
    moved.add(layout::numbered(Bytes(kind), store->second).append(parts.rest()), restored);
  }
  proto::Command command;
  command.set_restore(moved.take());
  co_return co_await flows_.propose(flow, command);
}

}  // namespace asterism::stream
