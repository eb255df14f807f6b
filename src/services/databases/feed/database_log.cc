#include "services/databases/feed/database_log.h"

#include <fmt/ranges.h>

#include <set>

#include "engine/base/retry.h"
#include "services/databases/defects.h"
#include "services/databases/feed/log_slot.h"
#include "services/databases/feed/log_stream.h"
#include "services/databases/feed/sharded_table.h"
#include "services/databases/sql_files.h"

namespace asterism::databases {

namespace {

constexpr size_t parsed_lines_per_turn = 256, other_tables_max = 10'000;
constexpr Duration log_again_after = 1s;

/// WAL without a commit behind it may stay unwritten for seconds. Taking a transaction id brings such a commit about.
constexpr const char* mark_log_query =
    "SELECT inserted, CASE WHEN inserted > flushed THEN pg_current_xact_id() END "
    "FROM pg_current_wal_insert_lsn() inserted, pg_current_wal_flush_lsn() flushed -- mark_log";

class DatabaseLog final : public ChangeLog {
 public:
  DatabaseLog(const ServiceContext& context, Gateway& gateway, LoggedShard shard)
      : context_(context), gateway_(gateway), shard_(std::move(shard)) {}

  Task<Status> open() {
    CO_TRY(unstarted_, co_await log_in_for_stream());
    CO_TRY(const LogSlot slot, co_await find_or_create_log_slot(*unstarted_, context_.random.next()));
    origin_ = slot.name;
    CO_TRY(copy_, co_await copy_log_slot(*unstarted_, origin_, context_.random.next()));
    CO_TRY(asking_,
           co_await gateway_.log_in({.database = shard_.database, .instance = shard_.instance, .decodes = true}));
    CO_TRY_STATUS(
        co_await asking_->query(fmt::format(fmt::runtime(sql::prepare_log_check), version_sql("oids::oid[]"))));
    co_return Status();
  }

  const std::string& origin() const override { return origin_; }
  uint64_t oldest() const override { return copy_.confirmed; }

  Task<Status> start(uint64_t position, std::function<void()> on_news) override {
    on_news_ = std::move(on_news);
    return begin_stream(position);
  }

  bool has_news() const override { return !received_.empty() || stream_->has_news(); }

  Task<Result<Page>> read(std::span<LoggedTable* const> followed, bool needs_commits) override {
    // A drop of the database ends the stream first, and fails if another one begins.
    if (!stream_->status()) co_await sleep_for(log_again_after);
    CO_TRY_STATUS(Status(stream_->status()));
    if (received_.empty()) {
      received_ = stream_->take();
      received_position_ = stream_->position();
    }
    Page page{.position = received_position_};
    if (received_.empty()) co_return page;
    CO_TRY(const Tables tables, own_parts_of(followed));
    CO_TRY(page.outdated, co_await check(tables));
    if (std::ranges::any_of(received_, &ReceivedTransaction::changes_shards)) CO_TRY_STATUS(co_await check_shards());
    if (!page.outdated.empty()) co_return page;
    CO_TRY(const Parts parts, co_await find_parts(tables, page.doubts));
    page.transactions = co_await parse(tables, parts);
    LoggedTransaction& last = page.transactions.back();
    const auto is_listed = [&](const LoggedChange& change) {
      return tables[change.table]->use() == LoggedTable::Use::changes;
    };
    if (last.position == 0 && (needs_commits || std::ranges::any_of(last.changes, is_listed)))
      CO_TRY_STATUS(co_await find_commit(received_.back(), last));
    received_.clear();
    co_return page;
  }

  Task<Result<uint64_t>> mark() override {
    CO_TRY(const TextRow row, co_await asking_->query(mark_log_query, 1));
    CO_TRY_STATUS(co_await check_shards());
    co_return parse_position(row[0]);
  }

 private:
  /// By the name in the log, the places of the tables that get its changes.
  using Parts = std::multimap<std::string_view, size_t>;
  using Tables = std::vector<const PostgresLoggedTable*>;

  Result<Tables> own_parts_of(std::span<LoggedTable* const> followed) const {
    Tables tables;
    for (LoggedTable* table : followed) {
      PostgresLoggedTable* const part = static_cast<ShardedTable*>(table)->on_shard(shard_.number);
      if (part == nullptr) return fail(ErrorCode::wrong_epoch, "the database has been replaced");
      part->former_partitions = table->former_partitions;
      part->was_altered = table->was_altered;
      tables.push_back(part);
    }
    return tables;
  }

  /// Only the first shard knows of a split.
  Task<Status> check_shards() {
    if (shard_.instance.empty() || shard_.number != 0) co_return Status();
    CO_TRY(const std::vector<TextRow> shards, co_await asking_->query_rows(list_shards_sql));
    if (shards.size() != shard_.count) co_return fail(ErrorCode::wrong_epoch, "a shard has been split");
    co_return Status();
  }

  Task<Result<std::unique_ptr<Link>>> log_in_for_stream() {
    return gateway_.log_in(
        {.database = shard_.database, .instance = shard_.instance, .decodes = true, .reads_log = true});
  }

  Task<Status> begin_stream(uint64_t position) {
    // The server would begin later without a word.
    if (position < copy_.confirmed) co_return fail(ErrorCode::unavailable, "the replication slot has advanced");
    CO_TRY_STATUS(co_await unstarted_->query(fmt::format(
        R"(START_REPLICATION SLOT {} LOGICAL {} ("include-timestamp" 'on'))", copy_.name, position_text(position))));
    stream_.emplace(context_.executor, std::move(unstarted_), position, on_news_);
    co_return Status();
  }

  /// Waits until reads see the received transactions. The log does not tell of DDL, but a table's version in such a
  /// snapshot does. Yields the places of the tables whose version is another.
  Task<Result<std::vector<size_t>>> check(const Tables& tables) {
    std::vector<std::string> oids;
    for (const PostgresLoggedTable* table : tables) oids.push_back(in_quotes(table->oids(), '\''));
    const std::string query =
        fmt::format("EXECUTE check_log ({}, ARRAY[{}]::text[])", in_quotes(origin_, '\''), fmt::join(oids, ", "));
    for (Backoff pauses(1ms, 200ms);; co_await sleep_for(pauses.next())) {
      CO_TRY(const std::vector<TextRow> rows, co_await asking_->query_rows(query));
      if (rows.size() != tables.size() + 1 || rows[0].size() != 2)
        co_return fail(ErrorCode::internal, "PostgreSQL has answered check_log with too few rows");
      if (rows[0][1] != "t") co_return fail(ErrorCode::unavailable, "the replication slot {} is lost", origin_);
      const Snapshot snapshot(rows[0][0]);
      const auto is_seen = [&](const ReceivedTransaction& each) { return snapshot.sees(each.id); };
      if (!std::ranges::all_of(received_, is_seen) && !context_.defects.has(defect::tell_hidden_changes)) continue;
      std::vector<size_t> outdated;
      for (size_t place = 0; place < tables.size(); ++place)
        if (rows[place + 1][0] != tables[place]->version()) outdated.push_back(place);
      co_return outdated;
    }
  }

  /// The log has the name that a partition had at its change, and does not tell when that ended. A former name that no
  /// table has now was the partition's. One that a table has may have been that table's already.
  Task<Result<Parts>> find_parts(const Tables& tables, std::vector<Doubt>& doubts) {
    Parts parts;
    for (size_t place = 0; place < tables.size(); ++place) {
      const PostgresLoggedTable& table = *tables[place];
      for (const std::string& part : table.parts()) parts.emplace(part, place);
      std::optional<Doubt> doubt;
      for (const auto& [name, position] : co_await strangers_of(table)) {
        const bool is_former = table.had_partition(name);
        CO_TRY(const bool is_taken, co_await has_table(name, is_former));
        if (is_former && !is_taken) parts.emplace(name, place);
        if (is_former == is_taken && (!doubt || doubt->position < position))
          doubt = {.table = place, .partition = std::string(name), .position = position};
      }
      if (doubt) doubts.push_back(std::move(*doubt));
    }
    co_return parts;
  }

  /// The names in the received lines that are not those of the table's parts, but may have been. Each with its last
  /// commit.
  Task<std::map<std::string_view, uint64_t>> strangers_of(const PostgresLoggedTable& table) const {
    std::map<std::string_view, uint64_t> strangers;
    const bool may_have_names = table.parts().size() > 1 || !table.former_partitions.empty() || table.was_altered;
    if (table.use() != LoggedTable::Use::changes || table.parts().empty() || !may_have_names) co_return strangers;
    const std::set<std::string_view> own(table.parts().begin(), table.parts().end());
    size_t count = 0;
    for (const ReceivedTransaction& received : received_) {
      const uint64_t position = received.head.position != 0 ? received.head.position : UINT64_MAX;
      for (const ReceivedTransaction::Line& each : received.lines) {
        const DecodedLine line = DecodedLine::of(each.text);
        if (!own.contains(line.table) && (table.had_partition(line.table) || table.resembles_partition(line)))
          strangers[line.table] = position;
        for (const std::string_view name : line.truncated)
          if (table.had_partition(name)) strangers[name] = position;
        if (++count % parsed_lines_per_turn == 0) co_await yield_now();
      }
    }
    co_return strangers;
  }

  Task<Result<bool>> has_table(std::string_view name, bool asks_again) {
    if (!asks_again && other_tables_.contains(name)) co_return true;
    CO_TRY(const TextRow row,
           co_await asking_->query(fmt::format("SELECT to_regclass({}) IS NOT NULL", in_quotes(name, '\'')), 1));
    if (other_tables_.size() >= other_tables_max) other_tables_.clear();
    if (row[0] == "t") other_tables_.emplace(name);
    co_return row[0] == "t";
  }

  Task<std::vector<LoggedTransaction>> parse(const Tables& tables, const Parts& places) const {
    std::vector<LoggedTransaction> transactions;
    size_t count = 0;
    for (const ReceivedTransaction& received : received_) {
      LoggedTransaction& transaction = transactions.emplace_back(received.head);
      transaction.shard = shard_.number;
      transaction.shards = shard_.count;
      std::vector<LoggedChange>& changes = transaction.changes;
      for (const ReceivedTransaction::Line& each : received.lines) {
        const DecodedLine line = DecodedLine::of(each.text);
        for (auto [found, end] = places.equal_range(line.table); found != end; ++found) {
          LoggedChange& change = changes.emplace_back(tables[found->second]->change_in(line, each.is_cut));
          change.table = found->second;
          change.number = each.number;
        }
        std::set<size_t> truncated;
        for (const std::string_view part : line.truncated)
          for (auto [found, end] = places.equal_range(part); found != end; ++found) truncated.insert(found->second);
        for (const size_t place : truncated)
          changes.push_back({.kind = tables[place]->truncation_in(line), .table = place, .number = each.number});
        if (++count % parsed_lines_per_turn == 0) co_await yield_now();
      }
    }
    co_return transactions;
  }

  /// Only the last line of a transaction tells its commit. So it is decoded to its end, and then once more.
  Task<Status> find_commit(const ReceivedTransaction& received, LoggedTransaction& part) {
    CO_TRY(const LoggedTransaction head, co_await stream_->skip_to_commit());
    part.position = head.position;
    part.time_us = head.time_us;
    stream_.reset();
    CO_TRY(unstarted_, co_await log_in_for_stream());
    CO_TRY(copy_, co_await copy_log_slot(*unstarted_, origin_, context_.random.next()));
    CO_TRY_STATUS(co_await begin_stream(part.begins_after));
    stream_->resume(received.id, head, received.lines.back().number);
    co_return Status();
  }

  const ServiceContext& context_;
  Gateway& gateway_;
  const LoggedShard shard_;
  std::string origin_;
  LogSlot copy_;
  std::unique_ptr<Link> unstarted_, asking_;
  std::function<void()> on_news_;
  std::optional<LogStream> stream_;
  /// Taken from the stream, and kept while tables are opened again.
  std::vector<ReceivedTransaction> received_;
  uint64_t received_position_ = 0;
  /// They resemble a followed table, and were found to exist.
  std::set<std::string, std::less<>> other_tables_;
};

}  // namespace

Task<Result<std::unique_ptr<ChangeLog>>> open_database_log(const ServiceContext& context, Gateway& gateway,
                                                           LoggedShard shard) {
  auto log = std::make_unique<DatabaseLog>(context, gateway, std::move(shard));
  CO_TRY_STATUS(co_await log->open());
  co_return std::move(log);
}

}  // namespace asterism::databases
