#include "services/databases/server/common_role.h"

#include "services/databases/settings.h"
#include "services/databases/sql_files.h"

namespace asterism::databases {

/// Operators wait for a status without warnings between two nodes of an upgrade, and older servers ignore the remedy.
static constexpr FeatureLevel named_roles_feature_level = 20;

bool CommonRole::is_superuser() const { return context_.logins == nullptr && context_.settings.flag(common_superuser); }

Task<Status> CommonRole::adjust() {
  const std::string adjustment = fmt::format(sql::adjust_common_role, context_.logins != nullptr, is_superuser());
  const Result<TextRow> done = co_await catalog_.ask(adjustment + ";" + sql::list_roles_acting_as_postgres, 1);
  if (!done) co_return fail(ErrorCode::unavailable, "the role postgres was not prepared: {}", done.error().message);
  if (context_.logins == nullptr) acting_as_postgres_ = (*done)[0];
  co_return Status();
}

Task<Status> CommonRole::prepare() {
  if (needs_renewal_) co_await renew();
  // A client may have revoked what the warning names.
  if (!acting_as_postgres_.empty())
    if (const auto listed = co_await catalog_.ask(sql::list_roles_acting_as_postgres, 1))
      acting_as_postgres_ = (*listed)[0];
  if (is_prepared_) co_return Status();
  CO_TRY_STATUS(co_await adjust());
  is_prepared_ = true;
  co_return Status();
}

std::string CommonRole::warning() const {
  if (acting_as_postgres_.empty() || context_.member.cluster.level() < named_roles_feature_level) return "";
  return fmt::format(
      "clients of these roles act as postgres, as before the upgrade: {}. Give each role what it needs, and then run "
      "REVOKE acts_as_postgres FROM it",
      acting_as_postgres_);
}

Task<Result<bool>> CommonRole::acts_as_named(std::string role) {
  const Result<TextRow> found = co_await catalog_.ask(fmt::format(sql::find_login_role, in_quotes(role, '\'')), 1);
  if (!found) co_return fail(ErrorCode::unavailable, "the server cannot tell roles yet: {}", found.error().message);
  if ((*found)[0] == "powerful" && !is_superuser())
    co_return fail(ErrorCode::invalid_argument,
                   "the role {} could run programs on the nodes: log in as another one, turn logins on, or start the "
                   "nodes with --postgresql-superuser",
                   role);
  co_return (*found)[0] != "common";
}

Task<Status> CommonRole::check_replication(std::string role) {
  if (context_.logins != nullptr || is_superuser()) co_return Status();
  const std::string question = "SELECT bool_or(rolreplication) FROM pg_authid WHERE rolname = " + in_quotes(role, '\'');
  CO_TRY(const TextRow found, co_await catalog_.ask(question, 1));
  if (found[0] == "t") co_return Status();
  co_return fail(ErrorCode::invalid_argument,
                 "replication connections need a role with the attribute REPLICATION: turn logins on, or start the "
                 "nodes with --postgresql-superuser");
}

Task<void> CommonRole::renew() {
  // The session may end meanwhile, and this task with it.
  needs_renewal_ = true;
  needs_renewal_ = !co_await adjust();
}

}  // namespace asterism::databases
