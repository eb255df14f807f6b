// A Database in memory, for tests. It computes a materialized view from scratch whenever that is read.
#pragma once

#include <algorithm>
#include <set>

#include "services/streams/catalog/changes.h"
#include "services/streams/flow/row_list.h"
#include "services/streams/session/write_buffer.h"

namespace asterism::streams::session {

class MemoryDatabase final : public Database {
 public:
  std::shared_ptr<const Schema> schema(const Requester& requester) const override {
    return requester.draft != nullptr ? requester.draft->seen(current_) : known_;
  }
  std::shared_ptr<const Relations> known_relations() override {
    static const auto none = std::make_shared<const Relations>();
    return none;
  }
  Task<SqlStatus> sync() override {
    known_ = current_;
    co_return SqlStatus();
  }
  SqlStatus check(const Requester&, Permission permission, const Relation& relation) const override {
    if (!forbidden.contains({relation.name, permission})) return {};
    return sql_error(sqlstate::insufficient_privilege, "permission denied for {}", relation.name);
  }

  Task<SqlResult<RowReaders>> read(const Requester&, std::vector<Input> inputs) override {
    ++reads;
    RowReaders readers;
    for (const Input& input : inputs) {
      CO_TRY(const auto relation, find(input.relation));
      Changes rows = input.part == Input::Part::rows ? rows_of(*relation, input.prefix) : Changes();
      for (Change& change : rows)
        for (size_t i = 0; i < change.row.size(); ++i)
          if (!input.needed[i]) change.row[i] = Null();
      readers.push_back(std::make_unique<Reader>(std::move(rows)));
    }
    co_return readers;
  }

  Task<SqlResult<std::unique_ptr<ChangeFeed>>> follow(const Requester&,
                                                      std::shared_ptr<const Relation> relation) override {
    co_return std::make_unique<Feed>(*this, std::move(relation));
  }

  Task<SqlStatus> write(const Requester&, std::vector<TableChanges> tables, Instant) override {
    ++writes;
    if (write_time > 0s) co_await sleep_for(write_time);
    for (const TableChanges& each : tables) CO_TRY_STATUS(find(each.table->id));
    for (const TableChanges& each : tables) CO_TRY_STATUS(check_expected(each));
    SqlStatus status;
    for (const TableChanges& each : tables) apply(each, 1);
    for (const TableChanges& each : tables)
      if (status) status = validate(each);
    if (!status)
      for (const TableChanges& each : tables) apply(each, -1);
    ++step_;
    stepped_.wake_all();
    co_return status;
  }

  Task<SqlStatus> write_parquet(const Requester&, std::string, Columns,
                                std::function<Task<SqlResult<Bytes>>()>) override {
    co_return sql_error(sqlstate::feature_not_supported, "this database has no files");
  }
  Task<SqlResult<std::shared_ptr<iceberg::TableWrite>>> begin_iceberg_write(const Requester&,
                                                                            std::shared_ptr<const Relation>) override {
    co_return sql_error(sqlstate::feature_not_supported, "this database has no files");
  }

  Task<SqlStatus> create(const Requester& requester, statement::Create create) override {
    if (create.if_not_exists && schema(requester)->find(create.relation.name) != nullptr) co_return SqlStatus();
    co_return change(requester, [&](const Schema& seen) { return plan_create(seen, create, ""); });
  }
  Task<SqlStatus> create_schema(const Requester& requester, statement::CreateSchema create) override {
    co_return change(requester, [&](const Schema& seen) { return plan_create_schema(seen, create, ""); });
  }
  Task<SqlStatus> drop(const Requester& requester, statement::Drop drop) override {
    co_return change(requester, [&](const Schema& seen) { return plan_drop(seen, drop); });
  }
  Task<SqlStatus> alter(const Requester& requester, statement::Alter alter) override {
    co_return change(requester, [&](const Schema& seen) { return plan_alter(seen, alter); });
  }
  std::shared_ptr<Draft> begin_draft() override {
    proto::Author author;
    author.set_draft(++drafts_);
    return std::make_shared<Draft>(author, current_);
  }
  Task<SqlStatus> check_draft(const Requester& requester) override {
    CO_TRY_STATUS(requester.draft->over(current_));
    co_return SqlStatus();
  }
  Task<SqlStatus> commit_draft(const Requester& requester) override {
    co_return change({}, [&](const Schema&) { return requester.draft->commitment(current_); });
  }
  std::shared_ptr<HeldSnapshots> hold_snapshots() override { return nullptr; }
  Task<SqlStatus> refresh(const Requester&, statement::Refresh) override { co_return SqlStatus(); }

  Task<SqlResult<std::vector<RelationStatus>>> statuses(const Requester&) override {
    std::vector<RelationStatus> all;
    for (const auto& [name, relation] : current_->by_name)
      if (relation->kind != Relation::Kind::view)
        all.push_back({.relation = relation, .state = "running", .rows = rows_of(*relation).size()});
    co_return all;
  }

  std::set<std::pair<std::string, Permission>> forbidden;
  Duration write_time = 0s;
  bool lags = false;  // schema() changes only at sync()
  size_t reads = 0, writes = 0, open_feeds = 0;

 private:
  class Reader final : public RowReader {
   public:
    explicit Reader(Changes rows) : rows_(std::move(rows)) {}
    Task<SqlResult<Page>> next() override {
      constexpr size_t page_rows = 500;
      Page page;
      while (taken_ < rows_.size() && page.rows.size() < page_rows) page.rows.push_back(std::move(rows_[taken_++]));
      page.is_last = taken_ == rows_.size();
      co_return page;
    }

   private:
    Changes rows_;
    size_t taken_ = 0;
  };

  class Feed final : public ChangeFeed {
   public:
    Feed(MemoryDatabase& database, std::shared_ptr<const Relation> relation)
        : database_(database), relation_(std::move(relation)) {
      ++database_.open_feeds;
    }
    ~Feed() override { --database_.open_feeds; }
    Task<SqlResult<Page>> next() override {
      while (step_ == database_.step_) co_await database_.stepped_.wait();
      step_ = database_.step_;
      Page page{.step = step_, .changes = std::exchange(shown_, database_.rows_of(*relation_))};
      for (Change& change : page.changes) change.weight = -change.weight;
      page.changes.insert(page.changes.end(), shown_.begin(), shown_.end());
      consolidate(page.changes);
      co_return page;
    }

   private:
    MemoryDatabase& database_;
    std::shared_ptr<const Relation> relation_;
    uint64_t step_ = 0;
    Changes shown_;
  };

  SqlStatus change(const Requester& requester,
                   const std::function<SqlResult<proto::CatalogChange>(const Schema&)>& plan) {
    Draft* const draft = requester.draft.get();
    TRY(const auto seen, draft != nullptr ? draft->over(current_) : current_);
    TRY(const proto::CatalogChange planned, plan(*seen));
    TRY(const proto::CatalogChange made, draft != nullptr ? draft->announcement(*current_, *seen, planned) : planned);
    TRY(current_, current_->changed(made));
    if (!lags) known_ = current_;
    return draft != nullptr ? draft->add(*seen, planned) : SqlStatus();
  }

  SqlResult<std::shared_ptr<const Relation>> find(RelationId id) const {
    if (const Entry* entry = current_->find(id)) return entry->relation;
    return sql_error(sqlstate::undefined_table, "the relation does not exist");
  }

  static Changes decoded(BytesView row_list) { return take_changes(row_list).value(); }

  static Bytes place_of(const Relation& table, const Row& row) {
    Bytes place = primary_key_of(table, row);
    append_row(row, place);
    return place;
  }

  void apply(const TableChanges& table, int64_t sign) {
    auto& stored = tables_[table.table->id];
    for (const Change& change : decoded(table.changes)) {
      const auto at = stored.try_emplace(place_of(*table.table, change.row), Change{change.row, 0}).first;
      at->second.weight += sign * change.weight;
      if (at->second.weight == 0) stored.erase(at);
    }
  }

  SqlStatus check_expected(const TableChanges& table) {
    const auto& stored = tables_[table.table->id];
    for (const Change& copies : decoded(table.expected)) {
      const auto found = stored.find(place_of(*table.table, copies.row));
      if (found == stored.end() || found->second.weight < copies.weight)
        return sql_error(sqlstate::serialization_failure, "could not serialize access due to concurrent update");
    }
    return {};
  }

  /// Of changes that are applied.
  SqlStatus validate(const TableChanges& table) {
    const auto& stored = tables_[table.table->id];
    for (const Change& change : decoded(table.changes)) {
      const auto found = stored.find(place_of(*table.table, change.row));
      if (found != stored.end() && found->second.weight < 0)
        return sql_error(sqlstate::serialization_failure, "could not serialize access due to concurrent update");
    }
    if (table.table->primary_key.empty()) return {};
    for (const Change& change : decoded(table.changes)) {
      const Changes same = rows_from(table.table->id, primary_key_of(*table.table, change.row));
      if (same.size() > 1 || (same.size() == 1 && same[0].weight > 1))
        return sql_error(sqlstate::unique_violation, "duplicate key");
    }
    return {};
  }

  Changes rows_from(RelationId table, const Bytes& prefix) {
    Changes rows;
    const auto& stored = tables_[table];
    for (auto at = stored.lower_bound(prefix); at != stored.end() && at->first.starts_with(prefix); ++at)
      rows.push_back(at->second);
    return rows;
  }

  Changes rows_of(const Relation& relation, const Row& first_values = {}) {
    Bytes prefix;
    for (const Value& value : first_values) append_key(value, prefix);
    if (relation.kind != Relation::Kind::materialized_view) return rows_from(relation.id, prefix);
    std::vector<Changes> changes;
    changes.reserve(relation.plan->inputs.size());
    std::vector<StepInput> inputs;
    for (const Input& input : relation.plan->inputs) {
      const auto read = find(input.relation);
      changes.push_back(read ? rows_of(**read) : Changes());
      for (Change& change : changes.back()) set_width(**read, input.needed.size(), change.row);
      inputs.push_back({.changes = changes.back()});
    }
    InMemoryMap state;
    Changes rows = run_step(*relation.plan, inputs, true, state).value_or(StepOutput()).rows;
    consolidate(rows);
    return rows;
  }

  std::shared_ptr<const Schema> current_ = std::make_shared<Schema>(), known_ = current_;
  std::map<RelationId, std::map<Bytes, Change>> tables_;
  uint64_t drafts_ = 0;
  uint64_t step_ = 1;
  WaitQueue stepped_;
};

}  // namespace asterism::streams::session
