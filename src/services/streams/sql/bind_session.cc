// Binds the statements about a session: transactions, settings and cursors.
#include "services/streams/sql/binder.h"

namespace asterism::streams::sql {

namespace {

using statement::Transaction;

void read_transaction_modes(const Node& modes, Transaction& transaction) {
  for (const Node& mode : modes.items()) {
    const std::string_view name = mode["defname"].text();
    if (name == "transaction_isolation") transaction.isolation = mode["arg"]["sval"]["sval"].text();
    if (name == "transaction_read_only") transaction.is_read_only = mode["arg"].integer_constant() != 0;
  }
}

/// SET TRANSACTION and SET SESSION CHARACTERISTICS.
SqlResult<Statement> bind_set_modes(const Node& set) {
  Transaction modes{.kind = Transaction::Kind::set};
  read_transaction_modes(set["args"], modes);
  if (set["name"].text() == "TRANSACTION") return modes;
  if (set["name"].text() != "SESSION CHARACTERISTICS") return unsupported(set, "SET TRANSACTION SNAPSHOT");
  if (!modes.isolation.empty() && modes.is_read_only)
    return unsupported(set, "SET SESSION CHARACTERISTICS with several modes", "Set one mode in each statement.");
  if (!modes.isolation.empty())
    return statement::Set{.name = "default_transaction_isolation", .value = modes.isolation};
  if (!modes.is_read_only) return statement::Ignored{.tag = "SET", .notice = ""};
  return statement::Set{.name = "default_transaction_read_only", .value = *modes.is_read_only ? "on" : "off"};
}

SqlResult<std::string> setting_text(const Node& value) {
  if (value["ival"]) return std::to_string(value.integer_constant());
  if (value["fval"]) return std::string(value["fval"]["fval"].text());
  if (value["sval"]) return std::string(value["sval"]["sval"].text());
  return unsupported(value, "this value in SET");
}

}  // namespace

SqlResult<Statement> bind_transaction(const Node& transaction) {
  using enum Transaction::Kind;
  static constexpr std::pair<std::string_view, Transaction::Kind> kinds[] = {{"TRANS_STMT_BEGIN", begin},
                                                                             {"TRANS_STMT_START", begin},
                                                                             {"TRANS_STMT_COMMIT", commit},
                                                                             {"TRANS_STMT_ROLLBACK", rollback},
                                                                             {"TRANS_STMT_SAVEPOINT", savepoint},
                                                                             {"TRANS_STMT_RELEASE", release},
                                                                             {"TRANS_STMT_ROLLBACK_TO", rollback_to}};
  for (const auto& [name, kind] : kinds) {
    if (name != transaction["kind"].text()) continue;
    TRY_STATUS(expect_only(transaction, {"kind", "options", "savepoint_name"}));
    Transaction result{.kind = kind, .savepoint = std::string(transaction["savepoint_name"].text())};
    read_transaction_modes(transaction["options"], result);
    return result;
  }
  return unsupported(transaction, "a prepared transaction");
}

SqlResult<Statement> bind_set(const Node& set) {
  const std::string_view kind = set["kind"].text();
  if (kind == "VAR_SET_MULTI") return bind_set_modes(set);
  if (kind == "VAR_SET_CURRENT") return unsupported(set, "SET FROM CURRENT");
  statement::Set result{.name = std::string(set["name"].text()), .is_local = static_cast<bool>(set["is_local"])};
  for (const Node& argument : set["args"].items()) {
    TRY(const std::string text, setting_text(argument));
    if (result.value)
      *result.value += ", " + text;
    else
      result.value = text;
  }
  return result;
}

SqlResult<Statement> bind_fetch(const Node& fetch) {
  TRY_STATUS(expect_only(fetch, {"direction", "howMany", "portalname"}));
  const int64_t count = fetch["howMany"].integer();
  // FETCH 0 repeats the current row.
  if (fetch["direction"].text() != "FETCH_FORWARD" || count <= 0)
    return sql_error(sqlstate::object_not_in_prerequisite_state, "cursor can only scan forward");
  statement::Fetch result{.cursor = std::string(fetch["portalname"].text())};
  if (count != INT64_MAX) result.count = count;
  return result;
}

}  // namespace asterism::streams::sql
