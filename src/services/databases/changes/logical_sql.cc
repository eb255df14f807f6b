#include "services/databases/changes/logical_sql.h"

#include <fmt/ranges.h>

#include <boost/json.hpp>

#include "services/databases/sql_files.h"

namespace asterism::databases::logical {

namespace {

constexpr size_t copy_id_digits = 16;

constexpr const char* settings_sql =
    "SET client_encoding = UTF8; SET application_name = {}; SET search_path = pg_catalog; SET DateStyle = ISO; "
    "SET IntervalStyle = postgres; SET TimeZone = UTC; SET extra_float_digits = 3; SET bytea_output = hex; "
    "SET lc_monetary = 'C'; SET row_security = off; SET statement_timeout = 0; SET lock_timeout = 0; "
    "SET synchronous_commit = on; SET client_min_messages = error;\n";

/// The catalogs whose xmin counts, each with a condition that leaves out temporary objects.
constexpr std::string_view fingerprinted_catalogs[] = {"pg_namespace WHERE oid IN (TABLE spaces)",
                                                       "pg_attribute WHERE attrelid IN (TABLE relations)",
                                                       "pg_attrdef WHERE adrelid IN (TABLE relations)",
                                                       "pg_inherits WHERE inhrelid IN (TABLE relations)",
                                                       "pg_policy WHERE polrelid IN (TABLE relations)",
                                                       "pg_rewrite WHERE ev_class IN (TABLE relations)",
                                                       "pg_sequence WHERE seqrelid IN (TABLE relations)",
                                                       "pg_statistic_ext WHERE stxrelid IN (TABLE relations)",
                                                       "pg_trigger WHERE tgrelid IN (TABLE relations)",
                                                       "pg_constraint WHERE connamespace IN (TABLE spaces)",
                                                       "pg_proc WHERE pronamespace IN (TABLE spaces)",
                                                       "pg_type WHERE typnamespace IN (TABLE spaces)",
                                                       "pg_publication WHERE oid IN (TABLE publications)",
                                                       "pg_publication_rel WHERE prpubid IN (TABLE publications)",
                                                       "pg_db_role_setting WHERE setdatabase = (SELECT oid FROM own)",
                                                       "pg_description WHERE classoid <> 'pg_publication'::regclass",
                                                       "pg_depend WHERE deptype IN ('e', 'x')",
                                                       "pg_depend WHERE objid IN (TABLE relations) AND refobjsubid > 0",
                                                       "pg_am",
                                                       "pg_amop",
                                                       "pg_amproc",
                                                       "pg_cast",
                                                       "pg_collation",
                                                       "pg_conversion",
                                                       "pg_default_acl",
                                                       "pg_enum",
                                                       "pg_event_trigger",
                                                       "pg_extension",
                                                       "pg_foreign_data_wrapper",
                                                       "pg_foreign_server",
                                                       "pg_foreign_table",
                                                       "pg_language",
                                                       "pg_opclass",
                                                       "pg_operator",
                                                       "pg_opfamily",
                                                       "pg_seclabel",
                                                       "pg_transform",
                                                       "pg_ts_config",
                                                       "pg_ts_config_map",
                                                       "pg_ts_dict",
                                                       "pg_ts_parser",
                                                       "pg_ts_template"};

constexpr const char* digest_sql =
    "SELECT concat(count(*), ' ', sum(('x' || left(md5(convert_to(ROW({})::text, CASE getdatabaseencoding() "
    "WHEN 'SQL_ASCII' THEN 'SQL_ASCII' ELSE 'UTF8' END)), 16))::bit(64)::bigint)) FROM ONLY {}";

Result<TextRow> texts_in(const boost::json::value& array, size_t count_min) {
  const auto malformed = fail(ErrorCode::corrupt, "PostgreSQL's answer is malformed");
  if (!array.is_array() || array.get_array().size() < count_min) return malformed;
  TextRow texts;
  for (const boost::json::value& each : array.get_array()) {
    if (!each.is_string()) return malformed;
    texts.emplace_back(each.get_string());
  }
  return texts;
}

/// Null if it is no JSON.
boost::json::value json_of_answer(std::string_view answer) {
  boost::json::error_code malformed;
  return boost::json::parse(answer, malformed);
}

/// One statement that gives the values of these queries as a JSON array.
std::string values_of(const std::vector<std::string>& queries) {
  return fmt::format("SELECT to_json(ARRAY[{}{}{}]::text[])", queries.empty() ? "" : "(", fmt::join(queries, "), ("),
                     queries.empty() ? "" : ")");
}

std::string published_tables(std::span<const Table> tables, bool has_identity) {
  std::string list;
  for (const Table& table : tables)
    if (table.has_identity == has_identity) list += (list.empty() ? "FOR TABLE ONLY " : ", ONLY ") + table.name;
  return list;
}

}  // namespace

std::string copy_name(std::string_view prefix, uint64_t id) { return fmt::format("{}{:016x}", prefix, id); }

bool is_copy_name(std::string_view name, std::string_view prefix) {
  return name.starts_with(prefix) && name.size() == prefix.size() + copy_id_digits &&
         name.find_first_not_of("0123456789abcdef", prefix.size()) == name.npos;
}

Result<TextRow> parse_texts(std::string_view answer, size_t count_min) {
  return texts_in(json_of_answer(answer), count_min);
}

Result<Relations> Relations::parse(std::string_view answer) {
  enum Column : uint8_t { kind, schema, name, bytes, has_identity, forces_row_security, first_column };
  const boost::json::value listed = json_of_answer(answer);
  if (!listed.is_array()) return fail(ErrorCode::corrupt, "PostgreSQL's list of tables is malformed");
  Relations relations;
  for (const boost::json::value& each : listed.get_array()) {
    TRY(const TextRow row, texts_in(each, first_column));
    const std::string qualified = in_quotes(row[schema], '"') + '.' + in_quotes(row[name], '"');
    if (row[kind] == "S") relations.sequences.push_back(qualified);
    if (row[kind] == "m") relations.filled_views.push_back(qualified);
    if (row[kind] != "r") continue;
    relations.tables.push_back({.name = qualified,
                                .columns = {row.begin() + first_column, row.end()},
                                .bytes = parse_unsigned(row[bytes]).value_or(0),
                                .has_identity = row[has_identity] == "true",
                                .forces_row_security = row[forces_row_security] == "true"});
  }
  return relations;
}

std::vector<Table> Relations::tables_to_compare() const {
  std::vector<Table> by_size = tables;
  std::ranges::sort(by_size, {}, &Table::bytes);
  std::vector<Table> chosen;
  uint64_t bytes = 0;
  for (Table& table : by_size) {
    if (table.has_identity) bytes += table.bytes;
    if (!table.has_identity || bytes <= compared_bytes_max) chosen.push_back(std::move(table));
  }
  return chosen;
}

Result<SubscriptionState> SubscriptionState::parse(std::string_view answer) {
  enum Column : uint8_t { enabled, receiving, all, ready, bytes, commit, start_time, columns };
  if (answer.empty()) return fail(ErrorCode::not_found, "the subscription was dropped");
  TRY(const TextRow row, parse_texts(answer, columns));
  return SubscriptionState{.is_enabled = row[enabled] == "true",
                           .is_receiving = row[receiving] == "true",
                           .tables = parse_unsigned(row[all]).value_or(0),
                           .ready_tables = parse_unsigned(row[ready]).value_or(0),
                           .database_bytes = parse_unsigned(row[bytes]).value_or(0),
                           .last_commit = row[commit],
                           .server = row[start_time]};
}

std::string session_settings(std::string_view name) { return fmt::format(settings_sql, name); }

std::string server_obstacles() { return fmt::format(sql::obstacle_lines, sql::with_relations, sql::server_obstacles); }

std::string content_obstacles() {
  return fmt::format(sql::obstacle_lines, sql::with_relations, sql::content_obstacles);
}

std::string schema_fingerprint(bool with_roles) {
  std::string parts = with_roles ? sql::fingerprinted_roles : "";
  for (const std::string_view catalog : fingerprinted_catalogs)
    parts += fmt::format("\n  UNION ALL SELECT xmin::text FROM {}", catalog);
  return fmt::format(sql::fingerprint, parts);
}

std::string list_relations() { return std::string(sql::with_relations) + sql::list_relations; }

/// PostgreSQL refuses an UPDATE or DELETE that it would have to publish without a replica identity.
std::string publish(std::string_view name, std::span<const Table> tables) {
  return fmt::format(
      "BEGIN; {1}; CREATE PUBLICATION {0} {2}; CREATE PUBLICATION {0}_inserts {3} WITH (publish = 'insert, truncate'); "
      "COMMIT",
      name, unpublish(name), published_tables(tables, true), published_tables(tables, false));
}

std::string create_slot(std::string_view name) {
  return fmt::format(
      "SELECT pg_create_logical_replication_slot('{0}', 'pgoutput') "
      "WHERE '{0}' NOT IN (SELECT slot_name FROM pg_replication_slots)",
      name);
}

std::string note_table_slots(std::string_view name, std::string_view pattern) {
  return fmt::format("COMMENT ON PUBLICATION {} IS {}", name, in_quotes(pattern, '\''));
}

std::string show_slot(std::string_view name) {
  return fmt::format(
      "SELECT to_json(ARRAY[pg_current_wal_flush_lsn(), confirmed_flush_lsn]::text[]) FROM pg_replication_slots "
      "WHERE slot_name = '{}' AND restart_lsn IS NOT NULL",
      name);
}

std::string mark_position() { return "SELECT pg_logical_emit_message(true, 'asterism', '')"; }

/// Autovacuum has no user.
std::string count_writers() {
  return "SELECT count(*) + (SELECT count(*) FROM pg_prepared_xacts WHERE database = current_database()) "
         "FROM pg_stat_activity WHERE datname = current_database() AND backend_xid IS NOT NULL AND usename IS NOT NULL";
}

std::string read_sequences(std::span<const std::string> sequences) {
  std::vector<std::string> queries;
  for (const std::string& sequence : sequences)
    queries.push_back("SELECT last_value || ' ' || is_called FROM " + sequence);
  return values_of(queries);
}

std::string drop_slots(std::string_view name) {
  return fmt::format(sql::drop_slots, name, fmt::format(sql::own_slots, name));
}

std::string unpublish(std::string_view name) {
  return fmt::format("DROP PUBLICATION IF EXISTS {0}, {0}_inserts", name);
}

std::string analyze_tables() { return sql::analyze_tables; }

std::string digest_tables(std::span<const Table> tables) {
  std::vector<std::string> queries;
  for (const Table& table : tables) {
    std::vector<std::string> columns;
    for (const std::string& column : table.columns) columns.push_back(in_quotes(column, '"'));
    queries.push_back(fmt::format(digest_sql, fmt::join(columns, ", "), table.name));
  }
  return values_of(queries);
}

std::string digest_copied_tables(std::span<const Table> tables) {
  std::string text = "BEGIN; ";
  for (const Table& table : tables)
    if (table.forces_row_security) text += fmt::format("ALTER TABLE {} NO FORCE ROW LEVEL SECURITY; ", table.name);
  return text + digest_tables(tables) + "; ROLLBACK";
}

std::string set_sequences(std::span<const std::string> sequences, const TextRow& values) {
  std::vector<std::string> queries;
  for (size_t i = 0; i < sequences.size(); ++i)
    queries.push_back(fmt::format("SELECT setval({}, {}::bigint, {})", in_quotes(sequences[i], '\''),
                                  in_quotes(values[i].substr(0, values[i].find(' ')), '\''),
                                  values[i].ends_with("true")));
  return values_of(queries);
}

std::string refresh_views(std::span<const std::string> views) {
  std::vector<std::string> names;
  for (const std::string& view : views) names.push_back(in_quotes(view, '\''));
  return "SET row_security = on; DO " + in_quotes(fmt::format(sql::refresh_views, fmt::join(names, ", ")), '\'');
}

std::string subscription_sql(SubscriptionStep step, const Subscription& subscription) {
  // The database's own event triggers must not take this for its DDL.
  const std::string unseen = "SET session_replication_role = replica; ";
  const std::string& name = subscription.name;
  if (step == SubscriptionStep::show) return fmt::format(sql::show_subscription, name);
  if (step == SubscriptionStep::enable) return fmt::format("{}ALTER SUBSCRIPTION {} ENABLE", unseen, name);
  if (step == SubscriptionStep::drop)
    return unseen + fmt::format(sql::drop_subscriptions, fmt::format(sql::find_subscription, "current_database()"));
  const std::string block = fmt::format(sql::create_subscription, name, in_quotes(subscription.source, '\''),
                                        subscription.is_synchronous ? "on" : "off");
  return fmt::format("{}DO {}; {}", unseen, in_quotes(block, '\''), fmt::format(sql::table_slots, name));
}

std::string find_subscription(std::string_view database) {
  return fmt::format(sql::find_subscription, in_quotes(database, '\''));
}

}  // namespace asterism::databases::logical
