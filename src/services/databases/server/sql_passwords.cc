#include "services/databases/server/sql_passwords.h"

#include <ranges>

#include "engine/base/utf8.h"
#include "engine/runtime/timeout.h"
#include "services/databases/server/scripts.h"
#include "services/databases/sql_files.h"

namespace asterism::databases {

static constexpr Duration users_look_pause = 1s, users_barrier_limit = 2s;

std::string fingerprint_of_user(const AccessState& access, std::string_view name) {
  const Role* user = access.role(name);
  if (user == nullptr) return "";
  const Bytes password = user->password ? user->password->salt + user->password->stored_key : "";
  return fmt::format("{} {} {}", access.rights(name)->superuser ? "superuser" : "user",
                     user->login ? "login" : "nologin", to_hex(sha256(password)));
}

Task<Result<RoleState>> SqlPasswords::find(std::string role) {
  // No client may log in as the node, whatever a superuser has set.
  if (!has_sql_passwords(context_) || role == node_user) co_return RoleState();
  const std::string question = fmt::format(sql::find_role, fmt::arg("name", in_quotes(role, '\'')),
                                           fmt::arg("fingerprint", fingerprint_of_user(context_.access, role)));
  const Result<TextRow> found = co_await catalog_.ask(question, 6);
  if (!found) co_return fail(ErrorCode::unavailable, "the server cannot tell passwords yet: {}", found.error().message);
  const TextRow& row = *found;
  RoleState state{
      .exists = row[2] == "t", .is_promoted = row[3] == "t", .is_noted = row[4] == "t", .is_older = row[5] == "t"};
  state.password.set_stored(row[0]);
  state.password.set_has_expired(row[1] == "t");
  co_return state;
}

Task<Status> SqlPasswords::note_promotion(std::string role, bool is_promoted) {
  const std::string text = fmt::format(
      "UPDATE public.cluster_users SET promoted_role = (SELECT oid FROM pg_authid WHERE rolname = name AND {}) "
      "WHERE name = {}",
      is_promoted, in_quotes(role, '\''));
  CO_TRY_STATUS(co_await catalog_.ask(text, 0));
  co_return Status();
}

std::string SqlPasswords::list_users() const {
  boost::json::object users;
  for (const std::string& name : std::views::keys(context_.access.roles()))
    if (name.size() <= identifier_bytes_max && is_utf8(name)) users[name] = fingerprint_of_user(context_.access, name);
  return boost::json::serialize(users);
}

Task<Status> SqlPasswords::note_users() {
  if (list_users() == noted_users_) co_return Status();
  // Outdated users would end passwords that are in effect.
  CO_TRY_STATUS(co_await context_.member.metadata.barrier(context_.executor.now() + users_barrier_limit));
  std::string users = list_users();
  noted_users_.clear();
  const std::string text = fmt::format(fmt::runtime(sql::note_users), in_quotes(users, '\''));
  CO_TRY(const Bytes ended, co_await with_timeout(server_.patience(), catalog_.run(text)));
  noted_users_ = std::move(users);
  if (ended != "0")
    context_.log.warning(
        "PostgreSQL's roles whose password or VALID UNTIL has ended, since it was ignored so far or the cluster's user "
        "has changed: {}",
        ended);
  co_return Status();
}

Task<void> SqlPasswords::catch_up() {
  const Semaphore::Permit turn = co_await noting_.acquire();
  if (!is_behind()) co_return;
  const uint64_t version = context_.access.version();
  has_failed_ = !co_await note_users();
  tried_version_ = version;
}

Task<Status> SqlPasswords::run() {
  while (true) {
    if (has_failed_) {
      const Semaphore::Permit turn = co_await noting_.acquire();
      has_failed_ = !co_await note_users();
    }
    co_await catch_up();
    co_await sleep_for(users_look_pause);
  }
}

}  // namespace asterism::databases
