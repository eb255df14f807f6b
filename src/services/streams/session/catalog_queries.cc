#include "services/streams/session/catalog_queries.h"

namespace asterism::streams::session {

namespace {

constexpr size_t catalog_query_bytes_max = 64 << 10;

/// Texts are compared with single spaces, and without comments and "pg_catalog.".
struct Translation {
  /// Only a text's beginning identifies it, so that a user's statement may quote any of these queries.
  std::string_view begins;
  std::string_view contains{};
  /// Empty: the query stays, but for the substitutions. `{}` stands for the part of the query that begins with the
  /// last `from`, and ends before the next `to`.
  std::string_view answer{};
  std::string_view from{}, to{};
  bool takes_oids = false;
};

constexpr std::string_view no_rows = "SELECT 1 WHERE false";
constexpr std::string_view class_filter = "JOIN pg_namespace ON pg_namespace.oid = pg_class.relnamespace";

constexpr Translation translations[] = {
    // psql
    {R"(SELECT n.nspname as "Schema", c.relname as "Name",)", "pg_index", no_rows},
    {R"(SELECT n.nspname as "Schema", c.relname as "Name",)"},
    {R"(SELECT n.nspname AS "Name",)"},
    {R"(SELECT d.datname as "Name",)", "",
     R"(SELECT current_database() AS "Name", 'asterism' AS "Owner", 'UTF8' AS "Encoding", 'C' AS "Collate")"},
    {"SELECT c.oid, n.nspname, c.relname FROM pg_class c"},
    {"SELECT c.relchecks, c.relkind,", "",
     "SELECT 0, relkind, relhasindex, false, false, false, false, false, false, '', 0, '', 'p', 'd', NULL "
     "FROM pg_class c {}",
     "WHERE c.oid"},
    {"SELECT a.attname, format_type(a.atttypid, a.atttypmod), (SELECT", "a.attidentity, a.attgenerated",
     "SELECT attname, type_name, default_text, attnotnull, NULL, '', '', CASE WHEN attlen < 0 THEN 'x' ELSE 'p' END, "
     "NULL, NULL, NULL FROM pg_attribute a {}",
     "WHERE a.attrelid"},
    {"SELECT c2.relname, i.indisprimary,", "",
     "SELECT relname || '_pkey', true, true, false, true, ' USING btree (' || key_text || ')', "
     "'PRIMARY KEY (' || key_text || ')', 'p', false, false, false, 0, false FROM pg_class c {}",
     "WHERE c.oid", " AND"},
    {"SELECT pg_get_viewdef('", "::oid, true)", "SELECT definition FROM pg_class WHERE oid = {})", "('", "::"},
    {"SELECT pol.polname,", "", no_rows},
    {"SELECT oid, stxrelid::", "", no_rows},
    {"SELECT pubname", "pg_relation_is_publishable", no_rows},
    {"SELECT c.oid::regclass", "pg_inherits", no_rows},
    {"SELECT r.rulename,", "pg_rewrite", no_rows},
    // SQLAlchemy 1.4
    {"SELECT a.attname, format_type(a.atttypid, a.atttypmod),", "as identity_options",
     "SELECT attname, type_name, default_text, attnotnull, attrelid, NULL, '', NULL FROM pg_attribute a {}",
     "WHERE a.attrelid"},
    {R"(SELECT t.typname as "name",)", "pg_type_is_visible", no_rows},
    {"SELECT a.attname FROM pg_attribute a JOIN (", "ix.indisprimary",
     "SELECT attname FROM pg_attribute a {} AND key_place >= 0 ORDER BY key_place", "WHERE a.attrelid", " ORDER BY"},
    {"SELECT conname FROM pg_constraint r", "r.contype = 'p'",
     "SELECT relname || '_pkey' FROM (SELECT oid AS conrelid, relname FROM pg_class WHERE relhasindex) r {}",
     "WHERE r.conrelid", " AND"},
    {"SELECT r.conname, pg_get_constraintdef(", "", no_rows},
    {"SELECT i.relname as relname, ix.indisunique,", "", no_rows},
    {"SELECT cons.conname as name,", "pg_constraint", no_rows},
    {"SELECT pgd.description as table_comment", "", no_rows},
    // SQLAlchemy 2
    {"SELECT pg_attribute.attname AS name, format_type(", "",
     "SELECT attname AS name, type_name AS format_type, default_text AS default, attnotnull AS not_null, "
     "relname AS table_name, NULL AS comment, '' AS generated, NULL AS identity_options, NULL AS collation "
     "FROM pg_class LEFT JOIN pg_attribute ON pg_class.oid = attrelid {}",
     class_filter},
    // Drivers read the jsonb as the list that an array would be.
    {"SELECT attr.conrelid, array_agg(", "",
     "SELECT conrelid, key_names AS cols, relname || '_pkey' AS conname, NULL AS description, "
     "jsonb_array_length(key_names) AS indnkeyatts, false AS indnullsnotdistinct FROM (SELECT oid AS conrelid, "
     "'p' AS contype, relname, key_names FROM pg_class WHERE relhasindex) pg_constraint {}",
     "WHERE pg_constraint.contype", ") AS con"},
    {"SELECT pg_class.relname, pg_constraint.conname,", "nsp_ref.nspname",
     "SELECT relname, NULL AS conname, NULL AS anon_1, NULL AS nspname, NULL AS description FROM pg_class {}",
     class_filter, " ORDER BY"},
    {"SELECT pg_class.relname, pg_constraint.conname,", "",
     "SELECT relname, NULL AS conname, NULL AS anon_1, NULL AS description FROM pg_class {}", class_filter,
     " ORDER BY"},
    {"SELECT pg_class.relname, pg_description.description", "", "SELECT relname, NULL AS description FROM pg_class {}",
     class_filter},
    {"SELECT pg_class.oid, pg_class.relname, pg_class.reloptions,", "",
     "SELECT pg_class.oid, relname, NULL AS reloptions, NULL AS relhasoids, NULL AS access_method_name, "
     "NULL AS tablespace_name, NULL AS parent_table_names FROM pg_class {}",
     class_filter},
    {"SELECT pg_index.indrelid,", "", no_rows},
    {"SELECT pg_opclass.oid,", "", no_rows},
    {"SELECT pg_type.typname AS name,", "pg_type_is_visible", no_rows},
    // psycopg
    {"SELECT typname AS name, oid, typarray AS array_oid,", "$1",
     "SELECT typname AS name, oid, typarray AS array_oid, typname AS regtype, ',' AS delimiter FROM pg_type "
     "WHERE typname = $1"},
    // JDBC
    {"SELECT n.nspname = ANY(current_schemas(true)), n.nspname, t.typname", "",
     "SELECT true, 'pg_catalog', typname FROM pg_type WHERE oid = $1"},
    {"SELECT typinput='", "WHERE pg_type.oid = $1",
     "SELECT typelem <> 0 AS is_array, typtype, typname, oid FROM pg_type WHERE oid = $1"},
    // asyncpg, which reads the kind as bytes
    {"SELECT t.oid, t.typelem AS elemtype, t.typtype AS kind", "",
     "SELECT t.oid, t.typelem AS elemtype, 'b'::bytea AS kind {}", "FROM pg_type AS t"},
    {"SELECT pg_advisory_unlock_all();"},
    {"SELECT current_setting('jit') AS cur,", "", "SELECT 'off' AS cur, 'off' AS new"},
    {"SELECT set_config('jit', $1, false)", "", "SELECT $1"},
    {.begins = "WITH RECURSIVE typeinfo_tree(",
     .answer = "SELECT oid, 'pg_catalog' AS ns, typname AS name, 'b'::bytea AS kind, NULL AS basetype, "
               "typelem AS elemtype, ','::bytea AS elemdelim, NULL AS range_subtype, NULL AS attrtypoids, "
               "NULL AS attrnames, 0 AS depth, NULL AS basetype_name, substr(typname, 2) AS elemtype_name, "
               "NULL AS range_subtype_name FROM pg_type WHERE oid = ANY($1)",
     .takes_oids = true},
};

struct Substitution {
  std::string_view original, replacement;
};

constexpr Substitution substitutions[] = {
    {"OPERATOR(~)", "~"},
    {" COLLATE default", ""},
    {"pg_get_userbyid(c.relowner)", "c.owner_name"},
    {"pg_get_userbyid(n.nspowner)", "'asterism'"},
    {"pg_size_pretty(pg_table_size(c.oid))", "NULL"},
    {"obj_description(c.oid, 'pg_class')", "NULL"},
    {"obj_description(n.oid, 'pg_namespace')", "NULL"},
    {"array_to_string(n.nspacl, E'\\n')", "NULL"},
    {"pg_advisory_unlock_all()", "NULL"},
};

/// Leaves what is in single quotes as it is.
std::string normalized(std::string_view text) {
  constexpr std::string_view schema = "pg_catalog.";
  std::string result;
  bool is_quoted = false;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '\'') is_quoted = !is_quoted;
    if (!is_quoted && c == schema[0] && text.substr(i).starts_with(schema))
      i += schema.size() - 1;
    else if (!is_quoted && text.substr(i).starts_with("--"))
      i = std::min(text.find('\n', i), text.size()) - 1;
    else if (is_quoted || (c != ' ' && c != '\n' && c != '\t'))
      result += c;
    else if (!result.empty() && result.back() != ' ')
      result += ' ';
  }
  return result;
}

void replace_all(std::string& text, std::string_view original, std::string_view replacement) {
  for (size_t at = text.find(original); at != std::string::npos; at = text.find(original, at + replacement.size()))
    text.replace(at, original.size(), replacement);
}

}  // namespace

std::optional<CatalogQuery> translate_catalog_query(std::string_view text) {
  // Most statements end here, without being copied.
  if (text.size() > catalog_query_bytes_max || (!text.contains("pg_") && !text.contains("'jit'"))) return std::nullopt;
  const std::string query = normalized(text);
  for (const Translation& translation : translations) {
    if (!query.starts_with(translation.begins) || !query.contains(translation.contains)) continue;
    std::string answer = translation.answer.empty() ? query : std::string(translation.answer);
    if (!translation.from.empty()) {
      const size_t from = query.rfind(translation.from);
      if (from == std::string::npos) continue;
      const size_t to = translation.to.empty() ? query.size() : query.find(translation.to, from);
      replace_all(answer, "{}", std::string_view(query).substr(from, to - from));
    }
    for (const Substitution& each : substitutions) replace_all(answer, each.original, each.replacement);
    return CatalogQuery{.text = std::move(answer), .takes_oids = translation.takes_oids};
  }
  return std::nullopt;
}

}  // namespace asterism::streams::session
