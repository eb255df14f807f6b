#include <ranges>

#include <fmt/ranges.h>

#include "engine/base/hash.h"
#include "services/databases/server/scripts.h"
#include "services/databases/simulation/processes.h"

namespace asterism::databases::model {

namespace {

using Answer = Task<Result<TextRow>>;

struct Statement {
  Server& server;
  Backend& backend;
  const std::string text;

  static Answer row(TextRow values) { co_return values; }
  static std::string flag(bool value) { return value ? "t" : "f"; }
  std::string in_parentheses() const { return text_between(text, "(", ")"); }
  std::string named_database() const { return text_between(text, "datname = '", "'"); }
  std::string quoted_database() const { return text_between(text, "\"", "\""); }
  const std::string& rows() const { return server.data.databases.at(backend.database); }

  Answer commit(Commit commit) {
    if (server.data.is_standby) co_return fail(ErrorCode::invalid_argument, "a standby is read-only");
    CO_TRY_STATUS(co_await server.commit(backend, std::move(commit)));
    co_return TextRow();
  }

  Answer insert() { return commit({Commit::Kind::insert, backend.database, in_parentheses() + ' '}); }
  Answer copy_in() { return commit({Commit::Kind::insert, backend.database, in_parentheses()}); }
  Answer select() { return row({rows()}); }
  Answer digest() { return row({fmt::format(R"({{"numbers": "{}"}})", xxh3(rows()))}); }
  Answer nothing() { return row({}); }
  Answer no_value() { return row({""}); }
  Answer common_role() { return row({"common"}); }
  Answer no_subscriptions() { return row({"", "0"}); }
  Answer wal_end() { return row({position_text(server.wal.end())}); }
  Answer version() { return row({"15.0"}); }
  Answer list_oids() { return row({"1"}); }
  Answer size() { return row({std::to_string(server.data.pack().size())}); }
  Answer find_database() { return row({server.data.databases.contains(named_database()) ? "1" : ""}); }
  Answer create_database() { return commit({Commit::Kind::create, quoted_database()}); }

  Answer drop_database() {
    if (!server.data.databases.contains(quoted_database())) return nothing();
    return commit({Commit::Kind::drop, quoted_database()});
  }

  Answer list_databases() {
    const auto names = std::views::keys(server.data.databases);
    return row({fmt::format(R"({{"names": ["{}"], "bytes": 1}})", fmt::join(names, "\", \""))});
  }

  /// All clients have the role that script::create has created.
  Answer check_login() {
    const std::string name = named_database();
    const bool exists = server.data.databases.contains(name);
    return row({flag(text.contains(node_user)), flag(exists), flag(!exists && !server.data.dropped.contains(name))});
  }

  Answer terminate() {
    const std::string name = named_database();
    const auto is_meant = [&](const std::string& used) { return name.empty() ? used != node_database : used == name; };
    return row({std::to_string(server.terminate(is_meant))});
  }

  Answer identify_system() {
    return row({server.data.system_id, std::to_string(server.data.timeline()), position_text(server.wal.end())});
  }

  Answer timeline_history() {
    if (!text.ends_with(fmt::format(" {}", server.data.timeline())))
      co_return fail(ErrorCode::invalid_argument, "the server is on timeline {}", server.data.timeline());
    co_return TextRow{"history", history_text(server.data.switches)};
  }

  Answer die() {
    server.die();
    return nothing();
  }

  Answer hang() {
    server.hang(parse_unsigned(in_parentheses()).value() * 1ms);
    return nothing();
  }
};

/// The first entry counts whose words a statement has.
constexpr std::pair<std::string_view, Answer (Statement::*)()> known_statements[] = {
    // Of the workload and of script::copy.
    {"INSERT INTO numbers", &Statement::insert},
    {"COPY numbers", &Statement::copy_in},
    {"FROM numbers", &Statement::select},
    {"kill_postmaster", &Statement::die},
    {"hang_for_ms", &Statement::hang},
    // Of the node.
    {"pg_cancel_backend", &Statement::no_value},
    {"SET subsynccommit", &Statement::no_subscriptions},
    {"FROM pg_subscription JOIN", &Statement::no_value},
    {"UPDATE pg_subscription changed", &Statement::no_value},
    {"AS synchronous_from", &Statement::wal_end},
    {"min(restart_lsn)", &Statement::wal_end},
    {"CHECKPOINT", &Statement::nothing},
    {"pg_prepared_xacts", &Statement::nothing},
    {"min(slot_name", &Statement::nothing},
    {"creates_roles", &Statement::no_value},
    {"AS login_role", &Statement::common_role},
    {"IDENTIFY_SYSTEM", &Statement::identify_system},
    {"TIMELINE_HISTORY", &Statement::timeline_history},
    {"CREATE_REPLICATION_SLOT", &Statement::nothing},
    {"pg_logical_emit_message", &Statement::nothing},
    {"SHOW server_version", &Statement::version},
    {"SELECT sum(pg_database_size", &Statement::size},
    {"string_agg(oid", &Statement::list_oids},
    {"SELECT rolsuper", &Statement::check_login},
    {"known_databases SELECT datname", &Statement::nothing},
    {"SELECT 1 FROM pg_database", &Statement::find_database},
    {"CREATE DATABASE", &Statement::create_database},
    {"COMMENT ON DATABASE", &Statement::nothing},
    {"SET datistemplate", &Statement::nothing},
    {"DROP DATABASE", &Statement::drop_database},
    {"pg_terminate_backend", &Statement::terminate},
    {"SET subenabled", &Statement::nothing},
    {"json_agg(datname)", &Statement::list_databases},
    {"asterism.digests", &Statement::digest}};

}  // namespace

Task<Result<TextRow>> execute(Server& server, Backend& backend, std::string text) {
  if (text == "SELECT") co_return TextRow();
  Statement statement{.server = server, .backend = backend, .text = std::move(text)};
  for (const auto& [words, answer] : known_statements)
    if (statement.text.contains(words)) co_return co_await (statement.*answer)();
  // An error could go unnoticed: a move, for one, would merely be undone.
  assertion_failed(("the model of PostgreSQL knows " + statement.text).c_str(), __FILE__, __LINE__);
}

}  // namespace asterism::databases::model
