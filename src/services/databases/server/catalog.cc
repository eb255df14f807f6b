#include "services/databases/server/catalog.h"

#include "services/databases/server/scripts.h"

namespace asterism::databases {

Task<Result<std::unique_ptr<Link>>> Catalog::take_link() {
  if (idle_link_) co_return std::move(idle_link_);
  co_return co_await server_.log_in(Postmaster::Use::sql);
}

Task<Result<std::vector<TextRow>>> Catalog::ask_rows(std::string text) {
  const Semaphore::Permit turn = co_await preparing_.acquire();
  CO_TRY(auto link, co_await take_link());
  CO_TRY(auto rows, co_await link->query_rows(std::move(text)));
  idle_link_ = std::move(link);
  co_return rows;
}

Task<Result<TextRow>> Catalog::query(std::string text, size_t columns) {
  CO_TRY(auto link, co_await take_link());
  CO_TRY(TextRow row, co_await link->query(std::move(text), columns));
  idle_link_ = std::move(link);
  co_return row;
}

Task<Result<TextRow>> Catalog::ask(std::string text, size_t columns) {
  const Semaphore::Permit turn = co_await preparing_.acquire();
  co_return co_await query(std::move(text), columns);
}

Task<Status> Catalog::check_database(std::string name) {
  CO_TRY(const TextRow found,
         co_await ask(fmt::format("SELECT count(*) FROM pg_database WHERE datname = {}", in_quotes(name, '\'')), 1));
  if (found[0] == "0") co_return fail(ErrorCode::not_found, "the instance lacks the database");
  co_return Status();
}

Task<Status> Catalog::prepare(const proto::Login& login, bool keeps_role) {
  const Semaphore::Permit turn = co_await preparing_.acquire();
  const std::string question = fmt::format(
      "{0} SELECT (SELECT rolsuper FROM pg_authid WHERE rolname = {1}), "
      "EXISTS (SELECT FROM pg_database WHERE datname = {2}), "
      "NOT EXISTS (SELECT FROM public.known_databases WHERE name = {2}) AND (SELECT count(*) FROM pg_database) < {3}",
      login.wants_standby() ? "" : note_databases, in_quotes(login.user(), '\''), in_quotes(login.database(), '\''),
      created_databases_max);
  CO_TRY(const TextRow found, co_await query(question, 3));
  const bool has_role = !found[0].empty();
  const bool has_right_role = keeps_role || found[0] == (login.is_superuser() ? "t" : "f");
  const bool has_database = found[1] == "t";
  const bool may_create_database = found[2] == "t" && login.creates_database();
  if (has_right_role && has_database) co_return Status();
  if (login.wants_standby()) co_return fail(ErrorCode::unavailable, "the standby lacks the role or the database");
  if (login.needs_database() && !has_database) co_return fail(ErrorCode::not_found, "the instance lacks the database");

  // A session that was opened with a password of SQL must not become a superuser's.
  if (!has_right_role && has_role && login.is_superuser())
    CO_TRY_STATUS(co_await query(fmt::format(
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = {}", in_quotes(login.user(), '\''))));
  if (!has_right_role && has_role)
    server_.context.log.warning("PostgreSQL's role {:?} becomes {} superuser at its login, as the cluster's user is{}",
                                login.user(), login.is_superuser() ? "a" : "no", login.is_superuser() ? "" : " none");
  if (!has_right_role)
    CO_TRY_STATUS(
        co_await query(fmt::format("{} USER {} {}", has_role ? "ALTER" : "CREATE", in_quotes(login.user(), '"'),
                                   login.is_superuser() ? "SUPERUSER" : "NOSUPERUSER")));
  // The server itself tells the client of a missing database.
  if (!may_create_database) co_return Status();
  const std::string owner = login.database() == common_name ? common_name : login.user();
  CO_TRY_STATUS(co_await query(
      fmt::format("CREATE DATABASE {} OWNER {}", in_quotes(login.database(), '"'), in_quotes(owner, '"'))));
  CO_TRY_STATUS(co_await query(note_databases));
  co_return Status();
}

Task<Result<Bytes>> Catalog::run(std::string text, std::string database) {
  // On a connection of its own, so that the text may change settings.
  CO_TRY(const auto link, co_await server_.log_in(Postmaster::Use::sql, std::move(database)));
  CO_TRY(const TextRow row, co_await link->query(std::move(text)));
  co_return row.empty() ? "" : row[0];
}

Task<Status> Catalog::drop_database(std::string name) {
  CO_TRY_STATUS(co_await run(prepare_drop(name)));
  CO_TRY_STATUS(co_await run(fmt::format("DROP DATABASE IF EXISTS {} (FORCE)", in_quotes(name, '"'))));
  co_return Status();
}

std::string Catalog::prepare_drop(std::string_view database) {
  return fmt::format(
      "UPDATE pg_database SET datistemplate = false WHERE datistemplate AND datname = {0};"
      "SELECT pg_terminate_backend(active_pid, 5000) FROM pg_replication_slots WHERE database = {0};",
      in_quotes(database, '\''));
}

std::string Catalog::find_subscription(std::string_view database) {
  return fmt::format(
      "SELECT min(subname::text) FROM pg_subscription JOIN pg_database d ON d.oid = subdbid "
      "WHERE datname = {} AND subname !~ '^asterism_move_'",
      in_quotes(database, '\''));
}

static std::string quoted_list(const std::set<std::string>& names) {
  std::string list;
  for (const std::string& name : names) list += (list.empty() ? "" : ", ") + in_quotes(name, '\'');
  return list;
}

std::string Catalog::end_sessions(const std::set<std::string>& databases) {
  return fmt::format(
      "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity "
      "WHERE datname IN ({}) AND pid <> pg_backend_pid();",
      quoted_list(databases));
}

std::string Catalog::disable_subscriptions(const std::set<std::string>& databases) {
  return fmt::format(
      "UPDATE pg_subscription SET subenabled = false "
      "WHERE subdbid IN (SELECT oid FROM pg_database WHERE datname IN ({}));",
      quoted_list(databases));
}

Task<Status> Catalog::free_replay() {
  CO_TRY_STATUS(
      co_await query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
                     "WHERE usename <> current_user OR datname <> current_database(); SELECT pg_wal_replay_resume()"));
  co_return Status();
}

}  // namespace asterism::databases
