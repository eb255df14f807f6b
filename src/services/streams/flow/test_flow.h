// A catalog and one flow in memory, with topics whose records the test appends.
#pragma once

#include <gtest/gtest.h>

#include "services/streams/catalog/changes.h"
#include "services/streams/flow/layout.h"
#include "services/streams/flow/pair_list.h"
#include "services/streams/flow/row_blocks.h"
#include "services/streams/flow/row_list.h"
#include "services/streams/flow/step.h"
#include "services/streams/flow/summary.h"
#include "services/streams/sql/bind.h"
#include "services/streams/types/formats.h"

namespace asterism::streams {

/// A schema that SQL's statements change.
class TestSchema : public Catalog {
 public:
  std::shared_ptr<const Relation> find(std::string_view, std::string_view name) const override {
    const Entry* entry = schema->find(name);
    return entry == nullptr ? nullptr : entry->relation;
  }

  std::shared_ptr<const Relation> with_id(RelationId id) const override { return schema->find(id)->relation; }

  SqlStatus try_define(std::string_view sql) {
    TRY(const auto statements, parse_sql(sql));
    for (const auto& syntax : statements) {
      Parameters none{.values = Row()};
      TRY(const Statement bound, streams::bind(*syntax, *this, none, {}));
      TRY(const proto::CatalogChange change, change_for(bound));
      TRY(schema, schema->changed(change));
    }
    return {};
  }
  void define(std::string_view sql) {
    const SqlStatus defined = try_define(sql);
    EXPECT_TRUE(defined) << sql << ": " << defined.error().message;
  }
  const Entry& entry(std::string_view name) const { return *schema->find(name); }

  std::shared_ptr<const Schema> schema = std::make_shared<Schema>();

 private:
  SqlResult<proto::CatalogChange> change_for(const Statement& bound) const {
    if (const auto* create = std::get_if<statement::Create>(&bound)) return plan_create(*schema, *create, "ada");
    if (const auto* drop = std::get_if<statement::Drop>(&bound)) return plan_drop(*schema, *drop);
    if (const auto* alter = std::get_if<statement::Alter>(&bound)) return plan_alter(*schema, *alter);
    return plan_refill(*schema, {std::get<statement::Refresh>(bound).view->id});
  }
};

/// All its relations must lie in one flow.
class TestFlow : public TestSchema {
 public:
  struct Partition {
    uint64_t start = 0;
    std::vector<TopicAccess::Record> records;
  };

  void append(std::string_view source, size_t partition, std::string value) {
    std::vector<Partition>& partitions = topics[entry(source).relation->id];
    partitions.resize(std::max(partitions.size(), partition + 1));
    auto& records = partitions[partition].records;
    records.push_back({.value = std::move(value), .timestamp_ms = 1'700'000'000'000, .offset = records.size()});
  }

  /// Reads as a leader does, with pages of at most so many records. False if nothing has changed.
  bool step(size_t page_records = 1000) {
    StepOrder order = begin_order();
    std::vector<ViewProgress> views;
    for (const Entry* view : views_of(*schema, order.flow))
      views.push_back({.view = view, .progress = &order.progress[view->definition.store()]});
    const Positions positions = positions_of(views);
    order.progress = *read_progress(map);
    for (const auto& [source, partitions] : topics) {
      order.news.topics[source].id = "id";
      order.news.topics[source].idle = idle[source];
      for (const Partition& partition : partitions)
        order.news.topics[source].ends.emplace_back(partition.records.size());
    }
    for (const auto& [id, offsets] : positions) {
      if (stalled.contains(id)) continue;
      const SourceNews::TopicPage live = page_at(id, *offsets.rbegin(), page_records);
      if (live.from < live.until && !summarize(live, order, order.news.live_summaries)) order.news.live.push_back(live);
      if (offsets.size() == 1) continue;
      order.news.behind = page_at(id, *offsets.begin(), page_records);
      order.news.behind->until = live.from;
      if (summarize(*order.news.behind, order, order.news.summaries_behind)) order.news.behind.reset();
    }
    return !take(std::move(order)).parts.empty();
  }
  void settle() {
    for (int steps = 0; step(); ++steps) ASSERT_LT(steps, 10'000);
  }

  /// Takes all of the batch. Returns the number of steps.
  int feed(FeedBatch batch) {
    int steps = 1;
    for (FeedWork work{.batch = std::make_shared<const FeedBatch>(std::move(batch))}; feed_once(work);) ++steps;
    return steps;
  }
  /// Takes one step, and advances the work. False if nothing is left of it.
  bool feed_once(FeedWork& work) {
    StepOrder order = begin_order();
    order.news.feeds = {work};
    const std::optional<FeedPlace> place = take(std::move(order)).feed_places.at(0);
    work.place = place.value_or(FeedPlace());
    return place.has_value();
  }

  std::shared_ptr<proto::Write> write_of(std::string_view table, const Changes& changes) {
    auto write = std::make_shared<proto::Write>();
    write->set_sequence(next_sequence_++);
    proto::Write::Table& part = *write->add_tables();
    part.set_store(entry(table).definition.store());
    for (const Change& change : changes) {
      Bytes row;
      append_row(change.row, row);
      append_change(change.weight, row, *part.mutable_changes());
    }
    return write;
  }
  /// The outcomes' SQLSTATEs, with "ok" for a success.
  std::vector<std::string> send(std::vector<std::shared_ptr<const proto::Write>> writes) {
    StepOrder order = begin_order();
    order.writes = std::move(writes);
    std::vector<std::string> states;
    for (const SqlStatus& outcome : take(std::move(order)).outcomes)
      states.push_back(outcome ? "ok" : outcome.error().state);
    return states;
  }
  std::string write(std::string_view table, const Changes& changes) { return send({write_of(table, changes)}).at(0); }

  /// As "1,a; 2,b x3", in the order of their keys.
  std::string rows(std::string_view name) const {
    const Bytes prefix = layout::rows(entry(name).definition.store());
    std::string text;
    EXPECT_TRUE(scan_unpacked(map, prefix, after_prefix(prefix), [&](BytesView key, BytesView value) {
      const Change stored = *read_stored_row(key.substr(prefix.size()), value);
      for (size_t i = 0; i < stored.row.size(); ++i) {
        text += i > 0 ? "," : text.empty() ? "" : "; ";
        if (!is_null(stored.row[i])) append_text(entry(name).relation->columns[i].type, stored.row[i], text);
      }
      if (stored.weight > 1) text += fmt::format(" x{}", stored.weight);
      return true;
    }));
    return text;
  }
  proto::Progress progress(std::string_view name) const {
    return (*read_progress(map))[entry(name).definition.store()];
  }

  InMemoryMap map;
  std::map<RelationId, std::vector<Partition>> topics;
  std::map<RelationId, std::set<int32_t>> idle;
  std::set<PartitionId> stalled;
  std::set<StoreId> awaiting_pass;
  WallTime now{};
  bool trusts_now = true;
  bool lacks_disk = false;
  size_t piece_rows = 0;  // unless it is 0, pages are summarized
  size_t summarized_records = 0, summary_bytes = 0;
  Defects defects;
  Writers writers;
  StepResult latest;

 private:
  StepOrder begin_order() {
    if (!schema->by_store.empty()) flow_ = schema->by_store.begin()->second->definition.flow();
    return {.schema = schema,
            .flow = flow_,
            .version = version_++,
            .progress = *read_progress(map),
            .now = now,
            .trusts_now = trusts_now,
            .defects = defects,
            .news = {.awaiting_pass = awaiting_pass},
            .writers = writers,
            .lacks_disk = lacks_disk,
            .wave_rows = latest.wave_rows};
  }

  SourceNews::TopicPage page_at(PartitionId id, uint64_t offset, size_t records) const {
    const Partition& partition = topics.at(id.source)[static_cast<size_t>(id.partition)];
    RecordPage page{
        .partition = id.partition, .first = offset, .next = partition.start, .is_gap = offset < partition.start};
    if (!page.is_gap) page.next = std::min(offset + records, partition.records.size());
    for (uint64_t at = offset; at < page.next && !page.is_gap; ++at) page.records.push_back(partition.records[at]);
    return {.source = id.source, .page = std::make_shared<RecordPage>(page), .from = offset, .until = page.next};
  }

  bool summarize(const SourceNews::TopicPage& read, const StepOrder& order,
                 std::vector<SourceNews::Summary>& summaries) {
    if (piece_rows == 0 || order.wave_rows < wave_rows_max) return false;
    std::vector<ViewProgress> views;
    for (const auto& [store, progress] : order.progress)
      views.push_back({.view = schema->by_store.at(store), .progress = &progress});
    const Backlog backlog{
        .place = {{read.source, read.page->partition}, read.from}, .topic_id = "id", .until = read.until};
    const auto request = request_for(*schema, views, backlog);
    if (!request) return false;
    SummaryWriter writer = *SummaryWriter::create(schema, *request, defects);
    writer.piece_rows = piece_rows;
    EXPECT_TRUE(writer.add(*read.page));
    const auto summary = std::make_shared<const proto::Summary>(writer.finish());
    for (const proto::Summary::Piece& piece : summary->pieces()) summarized_records += piece.records();
    summary_bytes += summary->ByteSizeLong();
    summaries.push_back({.request = std::make_shared<const proto::Request::Summarize>(*request),
                         .summary = summary,
                         .from = read.from,
                         .until = read.until});
    return true;
  }

  const StepResult& take(StepOrder order) {
    SqlResult<StepResult> result = compute_step(std::move(order), map);
    EXPECT_TRUE(result) << result.error().message;
    latest = std::move(result).value_or(StepResult());
    for (const Bytes& part : latest.parts) EXPECT_TRUE(map.apply(*read_pair_list(part)));
    return latest;
  }

  uint32_t flow_ = 0;
  uint64_t version_ = 0, next_sequence_ = 0;
};

}  // namespace asterism::streams
