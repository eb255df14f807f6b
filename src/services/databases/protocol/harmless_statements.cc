#include "services/databases/protocol/harmless_statements.h"

#include <algorithm>
#include <optional>

#include "front/sql/tokens.h"

namespace asterism::databases {

namespace {

using namespace std::string_view_literals;
using postgres_sql::is_keyword;
using postgres_sql::Tokens;

constexpr std::string_view harmless_verbs[] = {
    "drop", "truncate", "vacuum", "checkpoint", "begin", "start", "commit", "end", "rollback", "abort", "savepoint",
    "release", "lock", "set", "reset", "show", "discard", "deallocate",
    // A replication command must stand alone.
    "identify_system", "timeline_history", "start_replication", "base_backup", "create_replication_slot",
    "read_replication_slot", "alter_replication_slot", "drop_replication_slot"};
constexpr std::string_view end_of_text = "\0"sv;

/// None if the text is cut short, or has dollar quotes or escapes.
std::optional<std::string_view> take_token(Tokens& tokens) {
  const std::string_view token = tokens.next();
  if (token.empty() || token[0] == '$' || (token.ends_with('\'') && token.contains('\\'))) return std::nullopt;
  return token;
}

/// What a router of shards sends around a DROP or a TRUNCATE. `rest` follows the verb.
bool is_of_router(std::string_view verb, std::string_view rest) {
  constexpr std::string_view calls[] = {" pg_shards.check_isolation(", " pg_shards.types(",
                                        " pg_shards.layout(",          " pg_shards.seal(",
                                        " pg_shards.decide(",          " pg_catalog.pg_current_xact_id_if_assigned("};
  if (verb == "PREPARE") return rest.starts_with(" TRANSACTION 'asterism:");
  if (verb != "SELECT" || std::ranges::none_of(calls, [&](auto call) { return rest.starts_with(call); })) return false;
  // The call has at most one argument, which may have a sign.
  Tokens tokens(rest, rest.find('(') + 1);
  tokens.skip({"-"});
  if (tokens.peek() != ")" && !take_token(tokens)) return false;
  if (!tokens.skip({")"})) return false;
  const std::string_view token = tokens.next();
  return token == ";" || token == end_of_text;
}

/// Takes the `rest` of a statement, and yields the token that ends it. None if it is not harmless.
std::optional<std::string_view> take_harmless(std::string_view verb, std::string_view rest, Tokens& tokens) {
  const auto is_verb = [&](std::string_view each) { return is_keyword(verb, each); };
  if (std::ranges::none_of(harmless_verbs, is_verb) && !is_of_router(verb, rest)) return std::nullopt;
  while (true) {
    const std::optional<std::string_view> token = take_token(tokens);
    if (!token || token == ";" || token == end_of_text) return token;
    // It writes a copy of the table.
    if (is_keyword(verb, "vacuum") && is_keyword(*token, "full")) return std::nullopt;
  }
}

}  // namespace

HarmlessStatements find_harmless_statements(std::string_view text) {
  HarmlessStatements found;
  for (Tokens tokens(text); !found.are_all; found.bytes = tokens.end()) {
    std::optional<std::string_view> token = take_token(tokens);
    const bool is_empty = token == ";" || token == end_of_text;
    if (token && !is_empty) token = take_harmless(*token, text.substr(tokens.end()), tokens);
    if (!token) break;
    if (!is_empty) ++found.count;
    found.are_all = token == end_of_text;
  }
  return found;
}

}  // namespace asterism::databases
