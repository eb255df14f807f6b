#include "services/databases/simulation/shard_session.h"

#include <fmt/ranges.h>

#include "engine/base/contains.h"
#include "engine/base/split.h"
#include "services/databases/simulation/processes.h"

namespace asterism::databases::model {

namespace {

constexpr Duration modelled_lock_timeout = 400ms;

/// Those between the parentheses behind the mark, without quotes.
std::vector<std::string> arguments_of(std::string_view statement, std::string_view mark) {
  std::string all = text_between(statement, fmt::format("{}(", mark), ")");
  std::erase(all, '\'');
  return split_text(all, ", ");
}

std::string layout_text(const ShardData& data) {
  std::vector<std::string> shards;
  for (const auto& [instance, modulus, remainder] : data.map.shards)
    shards.push_back(
        fmt::format(R"({{"instance": "{}", "modulus": {}, "remainder": {}}})", instance, modulus, remainder));
  return fmt::format(R"({{"version": 1, "shards": [{}], "tables": [{{"schema": "public", "name": "accounts", )"
                     R"("kind": "distributed", "key": "id", "type": "bigint", "columns": ["id", "numbers"]}}]}})",
                     fmt::join(shards, ", "));
}

}  // namespace

ShardSession::Step ShardSession::step_for(std::string_view statement) {
  using S = ShardSession;
  // The first entry counts whose words the statement has.
  constexpr std::pair<std::string_view, Step> known[] = {{"$install$", &S::install},
                                                         {"FROM pg_shards.version", &S::show_version},
                                                         {"FROM pg_shards.map", &S::list_shards},
                                                         {"UPDATE pg_shards.place", &S::announce_move},
                                                         {"UPDATE accounts", &S::update},
                                                         {"FROM accounts", &S::select},
                                                         {"pg_current_xact_id_if_assigned", &S::show_id},
                                                         {"PREPARE TRANSACTION", &S::prepare},
                                                         {" PREPARED '", &S::end_prepared},
                                                         {"pg_shards.decide(", &S::decide},
                                                         {"LOCK pg_shards.decisions", &S::lock_decisions},
                                                         {"gid", &S::list_prepared},
                                                         {"pg_shards.outcome(", &S::show_outcome},
                                                         {"pg_shards.decisions", &S::forget_decisions},
                                                         {"claim_split(", &S::claim},
                                                         {"hold_split(", &S::claim},
                                                         {"lock_tables(", &S::change_source},
                                                         {"_capture(", &S::change_source},
                                                         {"cut_source(", &S::change_source},
                                                         {"delete_moved(", &S::change_source},
                                                         {"add_to_map(", &S::add_to_map},
                                                         {"split_copies(", &S::list_copies},
                                                         {"DELETE FROM pg_shards.split_log", &S::take_changes},
                                                         {"TO STDOUT", &S::copy_out},
                                                         {"FROM STDIN", &S::copy_in},
                                                         {"apply_log(", &S::show_one},
                                                         {"describe_source(", &S::show_one},
                                                         {"add_users_script(", &S::show_one},
                                                         {"SHOW max_prepared_transactions", &S::show_one},
                                                         {"SELECT pg_database_size('", &S::show_one},
                                                         {"SET LOCAL lock_timeout", &S::limit_waits},
                                                         {"pg_shards.", &S::nothing},
                                                         {"pg_blocking_pids", &S::nothing},
                                                         {"CREATE USER", &S::nothing}};
  for (const auto& [words, step] : known)
    if (statement.contains(words)) return step;
  if (statement.starts_with("BEGIN")) return &S::begin;
  if (statement == "COMMIT") return &S::commit;
  if (statement == "ROLLBACK") return &S::roll_back;
  return statement.starts_with("SET ") || statement == "1" ? &S::nothing : nullptr;
}

Task<Result<bool>> ShardSession::answer(std::string text) {
  const bool is_of_instance = text.contains("gid") || text.contains("max_prepared_transactions") ||
                              text.starts_with("DO 'BEGIN CREATE USER") || text.contains("pg_database_size('");
  if (backend_.database != sharded_database && !is_of_instance) co_return false;
  const bool is_of_view =
      text.contains("'key_obstacle'") || text.ends_with("-- logged_table") || text.contains("FROM public.numbers");
  if (is_of_view) co_return false;
  const std::vector<std::string> statements = text.starts_with("DO ") ? std::vector{text} : split_text(text, "; ");
  if (!std::ranges::all_of(statements, step_for)) co_return false;
  Status done;
  for (const std::string& statement : statements)
    if (done) done = co_await (this->*step_for(statement))(statement);
  if (done && !is_in_block_) done = co_await commit("");
  if (!done && done.error().code != ErrorCode::invalid_argument) co_return fail(done.error());
  if (!done) {
    end_transaction();
    answers_ += encode_message(wire::backend::error, fmt::format("VERROR{0}M{1}{0}{0}", '\0', done.error().message));
  }
  answers_ += encode_message(wire::backend::ready, is_in_block_ ? "T" : "I");
  CO_TRY_STATUS(co_await link_.send(std::exchange(answers_, {})));
  co_return true;
}

const ShardData& ShardSession::data() {
  const auto found = server_.data.databases.find(sharded_database);
  server_.shard.data.catch_up(found == server_.data.databases.end() ? "" : found->second);
  return server_.shard.data;
}

void ShardSession::show(const TextRow& row) {
  const Bytes result = encode_result(row);
  // A router expects one end of the statement, and needs none.
  answers_ += result.substr(0, result.rfind(wire::backend::command_complete + Bytes("\0\0\0", 3)));
}

void ShardSession::write(Effect effect) {
  if (transaction_.effects.empty()) server_.shard.transactions.push_back(&transaction_);
  if (transaction_.id == 0 && effect[0] != "lock") transaction_.id = ++server_.shard.last_id;
  transaction_.effects.push_back(std::move(effect));
}

bool ShardSession::is_locked(const std::string& table, bool wants_alone) {
  const auto conflicts = [&](const Effect& each) {
    return each[0] == "lock" && each[1] == table && (wants_alone || each[2] == "alone");
  };
  for (const ShardTransaction* other : server_.shard.transactions)
    if (other != &transaction_ && std::ranges::any_of(other->effects, conflicts)) return true;
  return std::ranges::any_of(data().prepared,
                             [&](const auto& each) { return std::ranges::any_of(each.second, conflicts); });
}

Task<Status> ShardSession::lock(std::string table, bool alone) {
  constexpr Duration look_pause = 10ms;
  for (Duration waited = 0s; is_locked(table, alone); waited += look_pause) {
    if (backend_.is_terminated) co_return fail(ErrorCode::closed, "the session was terminated");
    if (limits_waits_ && waited >= modelled_lock_timeout) co_return fail(ErrorCode::invalid_argument, "lock timeout");
    co_await sleep_for(look_pause);
  }
  write({"lock", table, alone ? "alone" : "shared"});
  co_return Status();
}

Task<Status> ShardSession::store(std::vector<Effect> effects) {
  if (server_.data.is_standby) co_return fail(ErrorCode::invalid_argument, "a standby is read-only");
  co_return co_await server_.commit(backend_, {Commit::Kind::insert, sharded_database, effects_text(effects)});
}

void ShardSession::end_transaction() {
  std::erase(server_.shard.transactions, &transaction_);
  transaction_ = {};
  is_in_block_ = limits_waits_ = false;
  snapshot_.reset();
}

Task<Status> ShardSession::nothing(std::string) { co_return Status(); }

Task<Status> ShardSession::begin(std::string) {
  is_in_block_ = true;
  co_return Status();
}

Task<Status> ShardSession::commit(std::string) {
  if (transaction_.id != 0) CO_TRY_STATUS(co_await store(transaction_.effects));
  end_transaction();
  co_return Status();
}

Task<Status> ShardSession::roll_back(std::string) {
  end_transaction();
  co_return Status();
}

Task<Status> ShardSession::prepare(std::string statement) {
  std::vector<Effect> effects = transaction_.effects;
  for (Effect& effect : effects) effect.insert(effect.begin(), {"prepare", text_between(statement, "'", "'")});
  CO_TRY_STATUS(co_await store(std::move(effects)));
  end_transaction();
  co_return Status();
}

Task<Status> ShardSession::end_prepared(std::string statement) {
  const std::string name = text_between(statement, "'", "'");
  CO_TRY_STATUS(co_await lock(name, true));
  if (!data().prepared.contains(name)) co_return fail(ErrorCode::invalid_argument, "no such prepared transaction");
  co_return co_await store({{"end", name, statement.substr(0, statement.find(' '))}});
}

Task<Status> ShardSession::show_id(std::string) {
  show({transaction_.id == 0 ? "" : std::to_string(transaction_.id)});
  co_return Status();
}

Task<Status> ShardSession::limit_waits(std::string) {
  limits_waits_ = true;
  co_return Status();
}

Task<Status> ShardSession::show_one(std::string) {
  show({"1"});
  co_return Status();
}

Task<Status> ShardSession::install(std::string statement) {
  if (data().count != 0) co_return Status();
  // It tells this database from an earlier one of its name.
  write({"created", std::to_string(server_.wal.end())});
  const std::vector<std::string> place = arguments_of(statement, "pg_shards.place VALUES ");
  write({"place", place.at(2), place.at(3), arguments_of(statement, "pg_shards.version VALUES ").at(1)});
  for (const std::string& line : split_text(statement, "\n")) {
    Effect shard = arguments_of(line, "pg_shards.map VALUES ");
    shard.insert(shard.begin(), "map");
    if (shard.size() > 1) write(shard);
  }
  co_return Status();
}

Task<Status> ShardSession::show_version(std::string statement) {
  CO_TRY_STATUS(co_await lock("version", false));
  if (data().count == 0) co_return fail(ErrorCode::invalid_argument, "the schema is not installed");
  show(statement.contains("layout") ? TextRow{layout_text(data())} : TextRow{"1", std::to_string(data().count)});
  co_return Status();
}

Task<Status> ShardSession::update(std::string statement) {
  CO_TRY_STATUS(co_await lock("accounts", false));
  const std::string account = text_between(statement, "id = ", " "), number = text_between(statement, "|| ", " ");
  if (!data().owns(account)) co_return Status();
  write({"add", account, number});
  if (data().captures && data().moves(account)) write({"log", account, number});
  show({account});
  co_return Status();
}

Task<Status> ShardSession::select(std::string statement) {
  if (statement.contains("kill_postmaster")) server_.die();
  CO_TRY_STATUS(co_await lock("accounts", false));
  const std::string wanted = text_between(statement, "id = ", " ");
  for (const auto& [account, number] : data().rows)
    if (account == wanted) show({number});
  co_return Status();
}

Task<Status> ShardSession::list_shards(std::string statement) {
  for (const shards::ShardMap::Shard& shard : data().map.shards)
    show(statement.ends_with("-- table_shards") ? TextRow{shard.instance, "distributed", ""} : TextRow{shard.instance});
  co_return Status();
}

Task<Status> ShardSession::decide(std::string statement) {
  CO_TRY_STATUS(co_await lock("decisions", false));
  write({"decide", arguments_of(statement, "decide").at(0)});
  co_return Status();
}

Task<Status> ShardSession::lock_decisions(std::string) { return lock("decisions", true); }

Task<Status> ShardSession::list_prepared(std::string statement) {
  const bool wants_nonces = statement.contains("split_part");
  std::string nonces;
  for (const auto& [name, effects] : data().prepared) {
    nonces += name.substr(name.rfind(':') + 1) + ',';
    if (!wants_nonces) show({name});
  }
  if (!wants_nonces) co_return Status();
  show({nonces});
  write({"message"});
  co_return Status();
}

Task<Status> ShardSession::show_outcome(std::string statement) {
  const std::vector<std::string> asked = arguments_of(statement, "outcome");
  const bool runs = contains(server_.shard.transactions, std::stoull(asked.at(0)), &ShardTransaction::id);
  show({contains(data().decisions, asked.at(1)) ? "COMMIT" : runs ? "" : "ROLLBACK"});
  co_return Status();
}

/// A snapshot is the number of the decisions that it sees.
Task<Status> ShardSession::forget_decisions(std::string statement) {
  const std::vector<std::string>& decisions = data().decisions;
  if (statement.starts_with("SELECT")) {
    show({std::to_string(decisions.size())});
    co_return Status();
  }
  const std::vector<std::string> needed = split_text(text_between(statement, "{", "}"), ",");
  const size_t seen = std::min<size_t>(decisions.size(), std::stoull(text_between(statement, "'", "'")));
  for (size_t i = 0; i < seen; ++i)
    if (!decisions[i].empty() && !contains(needed, decisions[i])) write({"forget", std::to_string(i)});
  co_return Status();
}

Task<Status> ShardSession::claim(std::string statement) {
  const bool holds = statement.contains("hold_split");
  const std::vector<std::string> given = arguments_of(statement, "_split");
  if (holds) CO_TRY_STATUS(co_await lock("version", true));
  CO_TRY_STATUS(co_await lock("splits", true));
  const auto found = data().splits.find(given.at(0));
  const ShardData::Split split = found == data().splits.end() ? ShardData::Split() : found->second;
  const bool is_late = split.attempt > std::stoull(given.at(1));
  if (is_late && holds) co_return fail(ErrorCode::invalid_argument, "a later attempt has begun");
  if (is_late) co_return Status();
  write({"split", given[0], given[1], holds ? given.at(2) : split.stage});
  show({split.stage});
  co_return Status();
}

Task<Status> ShardSession::change_source(std::string statement) {
  if (statement.contains("delete_moved")) {
    write({"sweep"});
    show({"f"});
    co_return Status();
  }
  CO_TRY_STATUS(co_await lock("accounts", true));
  if (statement.contains("lock_tables")) co_return Status();
  write({"capture", statement.contains("begin_capture") ? "on" : "off"});
  if (statement.contains("end_capture")) write({"empty_log"});
  if (statement.contains("cut_source"))
    write({"place", std::to_string(2 * data().modulus), std::to_string(data().remainder),
           arguments_of(statement, "cut_source").at(0)});
  co_return Status();
}

Task<Status> ShardSession::announce_move(std::string) {
  write({"moves"});
  co_return Status();
}

Task<Status> ShardSession::add_to_map(std::string statement) {
  const std::vector<std::string> given = arguments_of(statement, "add_to_map");
  const shards::ShardMap::Shard source = data().map.shards.at(std::stoull(given.at(0)));
  const std::string modulus = std::to_string(2 * source.modulus);
  write({"map", given[0], source.instance, modulus, std::to_string(source.remainder)});
  write({"map", std::to_string(data().map.size()), given.at(1), modulus,
         std::to_string(source.remainder + source.modulus)});
  if (given[0] != "0")
    write({"place", std::to_string(data().modulus), std::to_string(data().remainder),
           std::to_string(data().map.size() + 1)});
  co_return Status();
}

Task<Status> ShardSession::list_copies(std::string) {
  CO_TRY_STATUS(co_await lock("accounts", false));
  snapshot_ = data();
  show({"COPY accounts TO STDOUT", "COPY accounts FROM STDIN"});
  co_return Status();
}

Task<Status> ShardSession::copy_out(std::string) {
  for (const auto& [account, number] : snapshot_.value().rows)
    if (snapshot_->moves(account)) answers_ += encode_message(wire::backend::copy_data, account + ' ' + number);
  co_return Status();
}

Task<Status> ShardSession::take_changes(std::string statement) {
  const std::vector<std::string> given = arguments_of(statement, "is_claimed");
  const ShardData& seen = snapshot_ ? *snapshot_ : data();
  if (seen.splits.at(given.at(0)).attempt != std::stoull(given.at(1))) co_return Status();
  for (const auto& [account, number] : seen.split_log) {
    write({"take", account, number});
    if (statement.starts_with("COPY")) answers_ += encode_message(wire::backend::copy_data, account + ' ' + number);
  }
  co_return Status();
}

Task<Status> ShardSession::copy_in(std::string) {
  while (true) {
    CO_TRY(const wire::Message message, co_await link_.receive());
    if (message.type == wire::frontend::copy_done) co_return Status();
    const std::vector<std::string> row = split_text(message.body, " ");
    write({"add", row.at(0), row.at(1)});
  }
}

}  // namespace asterism::databases::model
