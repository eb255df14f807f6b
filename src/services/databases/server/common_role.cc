#include "services/databases/server/common_role.h"

#include "services/databases/settings.h"
#include "services/databases/sql_files.h"

namespace asterism::databases {

bool CommonRole::is_superuser() const { return context_.logins == nullptr && context_.settings.flag(common_superuser); }

Task<Status> CommonRole::adjust() {
  const Result<TextRow> done =
      co_await catalog_.ask(fmt::format(sql::adjust_common_role, context_.logins != nullptr, is_superuser()), 0);
  if (!done) co_return fail(ErrorCode::unavailable, "the role postgres was not prepared: {}", done.error().message);
  co_return Status();
}

Task<Status> CommonRole::prepare() {
  if (needs_renewal_) co_await renew();
  if (is_prepared_) co_return Status();
  CO_TRY_STATUS(co_await adjust());
  is_prepared_ = true;
  co_return Status();
}

Task<Status> CommonRole::check_replication() {
  if (context_.logins != nullptr || is_superuser()) co_return Status();
  CO_TRY(const TextRow found,
         co_await catalog_.ask("SELECT bool_or(rolreplication) FROM pg_authid WHERE rolname = 'postgres'", 1));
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
