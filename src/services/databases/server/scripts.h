// How a node calls PostgreSQL's programs. Scripts of more than one command are the files of scripts/.
#pragma once

#include <cstddef>
#include <cstdint>

#include "services/databases/sh_files.h"

namespace asterism::databases {

/// The node's own superuser and database. No role of the cluster has a slash in its name.
inline constexpr const char* node_user = "asterism/node";
inline constexpr const char* node_database = "asterism_node";
/// PostgreSQL would cut a longer name, which could make it another's.
inline constexpr size_t identifier_bytes_max = 63;
/// The role of clients without logins that name no other, and the database that tools expect.
inline constexpr const char* common_name = "postgres";
/// The options of CREATE DATABASE that choose its locale. The route /databases/create has a member for each.
inline constexpr std::string_view locale_options[] = {"locale",     "lc_collate", "lc_ctype",      "locale_provider",
                                                      "icu_locale", "icu_rules",  "builtin_locale"};
/// Of the connection that counts as the synchronous standby. A subscriber would be taken for it by the same name.
inline constexpr const char* synchronous_name = "asterism_synchronous_standby";
/// Within the instance's folder: where the server listens, and where the node listens for it as a standby.
inline constexpr const char* server_socket = "/server/.s.PGSQL.5432";
inline constexpr const char* sender_socket = "/.s.PGSQL.5432";
/// Where the node listens for script::copy, and connects it to the source's primary.
inline constexpr const char* source_socket = "/.s.PGSQL.5433";
/// Where the node listens for the postgres_fdw of a shard's server.
inline constexpr const char* gather_socket = "/.s.PGSQL.5434";
/// Settings of the node's own sessions, which outrank those that operators and the owners of databases have chosen.
inline constexpr const char* node_options =
    "-c standard_conforming_strings=on -c search_path=pg_catalog -c role=none -c statement_timeout=0 -c lock_timeout=0 "
    "-c idle_session_timeout=0 -c idle_in_transaction_session_timeout=0 -c default_transaction_read_only=off "
    "-c default_transaction_isolation=read\\ committed -c synchronous_commit=on -c pg_stat_statements.track=none "
    "-c session_preload_libraries= -c local_preload_libraries=";
/// As script::create chooses it. Each base backup fills up two segments, so they are small.
inline constexpr uint64_t created_segment_bytes = 1 << 20;

namespace script {

/// Gives the tar of the server's own files. The server's own damage is no reason to withhold the rest.
inline constexpr const char* show_files =
    "exec pg_basebackup --pgdata - --format tar --wal-method none --checkpoint fast --no-manifest "
    "--no-verify-checksums";

inline constexpr const char* sync_data = "exec initdb --sync-only >&2";

inline constexpr const char* note_checked = R"sh(printf %s "$BASE" >"$PGHOST/checked")sh";

inline constexpr const char* show_segment = R"sh(exec cat "$PGDATA/pg_wal/$SEGMENT")sh";

inline constexpr const char* allow_subscriptions = R"sh(exec rm -rf "$PGHOST/blocked")sh";

inline constexpr const char* restore_section =
    R"sh(exec pg_restore --exit-on-error --section "$SECTION" --dbname "$DATABASE" "$PGHOST/dump")sh";

}  // namespace script

}  // namespace asterism::databases
