#include "services/databases/cli/sharded_dump.h"

#include "services/databases/changes/logical_sql.h"
#include "services/databases/sql_files.h"

namespace asterism::databases {

namespace {

constexpr const char* list_shard_instances = "SELECT json_agg(instance ORDER BY number) FROM pg_shards.map";
constexpr const char* list_prepared_nonces =
    R"(SELECT string_agg(split_part(gid, ':', 4) || ',', '') FROM pg_prepared_xacts WHERE gid ~ '^asterism:[0-9:]+$')";

Task<Result<TextRow>> ask_texts(Psql& session, std::string query) {
  CO_TRY(const Bytes answer, co_await session.ask(std::move(query)));
  co_return logical::parse_texts(answer, 0);
}

/// Whether a transaction has committed on its decider, and is still prepared elsewhere.
Task<Result<bool>> is_any_half_committed(const std::vector<std::unique_ptr<Psql>>& shards) {
  std::string nonces;
  for (const auto& shard : shards) {
    CO_TRY(const Bytes listed, co_await shard->ask(list_prepared_nonces));
    nonces += listed;
  }
  for (const auto& shard : shards) {
    CO_TRY(const bool has_decided, co_await shard->holds(fmt::format("pg_shards.has_decided('{{{}-1}}')", nonces)));
    if (has_decided) co_return true;
  }
  co_return false;
}

}  // namespace

Task<Result<std::unique_ptr<ShardedDump>>> ShardedDump::open(ClientPrograms& programs, Connection database) {
  CO_TRY(const auto session, co_await programs.connect(database));
  CO_TRY(const bool has_shards, co_await session->holds("to_regnamespace('pg_shards') IS NOT NULL"));
  if (!has_shards) co_return nullptr;
  std::unique_ptr<ShardedDump> dump(new ShardedDump(programs, std::move(database)));
  CO_TRY(dump->instances_, co_await ask_texts(*session, list_shard_instances));
  CO_TRY_STATUS(co_await dump->take_snapshots());
  CO_TRY_STATUS(co_await dump->list_parts());
  co_return dump;
}

Connection ShardedDump::connection_to(size_t shard) const {
  Connection connection = database_;
  connection.add("options", "-c asterism.instance=" + instances_[shard]);
  return connection;
}

Task<Status> ShardedDump::take_snapshots() {
  constexpr Duration resolver_look_pause = 20ms;
  std::vector<std::unique_ptr<Psql>> holders;
  for (size_t shard = 0; shard < instances_.size(); ++shard) {
    CO_TRY(holders.emplace_back(), co_await programs_.connect(connection_to(shard)));
    CO_TRY(sessions_.emplace_back(), co_await programs_.connect(connection_to(shard)));
  }
  // Commits across shards wait from here on, so a command that is stopped must not keep the locks.
  for (const auto& holder : holders)
    CO_TRY_STATUS(
        co_await holder->run("SET idle_in_transaction_session_timeout = '10s'; SET lock_timeout = '10s'; "
                             "BEGIN ISOLATION LEVEL READ COMMITTED; SELECT pg_shards.hold_decisions()"));
  while (true) {
    CO_TRY(const bool must_wait, co_await is_any_half_committed(holders));
    if (!must_wait) break;
    co_await sleep_for(resolver_look_pause);
  }
  for (const auto& session : sessions_) {
    CO_TRY(snapshots_.emplace_back(),
           co_await session->ask("SET search_path = pg_catalog; SET idle_in_transaction_session_timeout = 0; "
                                 "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT pg_export_snapshot()"));
  }
  // This also shows that each lock has lasted.
  for (const auto& holder : holders) CO_TRY_STATUS(co_await holder->run("COMMIT"));
  CO_TRY(const TextRow present, co_await ask_texts(*sessions_[0], list_shard_instances));
  if (present != instances_) co_return fail(ErrorCode::unavailable, "a shard has just been split: try again");
  co_return Status();
}

Task<Status> ShardedDump::list_parts() {
  CO_TRY(const Bytes undoing, co_await sessions_[0]->ask(sql::undo_division));
  parts_ = {{.options = {"--section=pre-data"}}, {.text = undoing + '\n'}, {.options = {"--section=data"}}};
  for (size_t shard = 1; shard < instances_.size(); ++shard) {
    CO_TRY(TextRow options, co_await ask_texts(*sessions_[shard], sql::list_row_options));
    // Without a table's name pg_dump would take all.
    if (options.empty() || !options[0].starts_with("--table=")) break;
    options.emplace_back("--section=data");
    CO_TRY(const Bytes raising, co_await sessions_[shard]->ask(sql::raise_sequences));
    parts_.insert(parts_.end(), {{.shard = shard, .options = std::move(options)}, {.text = raising + '\n'}});
  }
  parts_.push_back({.options = {"--section=post-data"}});
  co_return Status();
}

Task<Result<Bytes>> ShardedDump::read() {
  while (true) {
    if (running_) {
      CO_TRY(Bytes piece, co_await running_->read());
      if (!piece.empty()) co_return piece;
      running_.reset();
    }
    if (parts_.empty()) co_return Bytes();
    Part part = std::move(parts_.front());
    parts_.pop_front();
    if (!part.text.empty()) co_return std::move(part.text);
    const Connection connection = connection_to(part.shard);
    part.options.insert(part.options.begin(),
                        {"pg_dump", "--no-owner", "--encoding=UTF8", "--snapshot=" + snapshots_[part.shard]});
    CO_TRY(running_, programs_.start(std::move(part.options), &connection));
  }
}

}  // namespace asterism::databases
