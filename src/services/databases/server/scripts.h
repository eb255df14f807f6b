// How a node calls PostgreSQL's programs.
#pragma once

#include <cstdint>

namespace asterism::databases {

/// The node's own superuser and database. No role of the cluster has a slash in its name.
inline constexpr const char* node_user = "asterism/node";
inline constexpr const char* node_database = "asterism_node";
/// The role of all clients without logins, and the database that tools expect.
inline constexpr const char* common_name = "postgres";
/// Of the connection that counts as the synchronous standby.
inline constexpr const char* synchronous_name = "asterism";
/// Within the instance's folder: where the server listens, and where the node listens for it as a standby.
inline constexpr const char* server_socket = "/server/.s.PGSQL.5432";
inline constexpr const char* sender_socket = "/.s.PGSQL.5432";
/// As script::create chooses it. Each base backup fills up two segments, so they are small.
inline constexpr uint64_t created_segment_bytes = 1 << 20;

namespace script {

/// Runs the script $2 in the instance's folder $1. PostgreSQL refuses root, and the user nobody may be unable to enter
/// the folder's parents, so all paths lead through descriptor 9.
inline constexpr const char* enter = R"sh(
umask 077
mkdir -p "$1/server"
chmod 700 "$1/.."
chmod 755 "$1"
exec 9<"$1"
export PGHOST=/proc/self/fd/9/server PGDATA=/proc/self/fd/9/server/data
[ "$(id -u)" = 0 ] || exec sh -ec "$2"
chown nobody "$1/server"
exec setpriv --reuid nobody --regid nogroup --clear-groups --no-new-privs --pdeathsig KILL sh -ec "$2"
)sh";

/// All processes of a server inherit its lock, so this waits for the last one of an earlier server.
inline constexpr const char* clear = R"sh(
flock --verbose --wait 30 9
find "$PGHOST/" -mindepth 1 -delete
)sh";

inline constexpr const char* create = R"sh(
flock 9
initdb --username "$PGUSER" --auth trust --encoding UTF8 --locale C.UTF-8 --data-checksums --wal-segsize 1 --no-sync >&2
run() { postgres --single -F -c exit_on_error=on -c log_checkpoints=off "$1" >/dev/null; }
echo "ALTER DATABASE postgres RENAME TO $PGDATABASE" | run template1
run "$PGDATABASE" <<END
REVOKE ALL ON DATABASE $PGDATABASE, template1 FROM PUBLIC
CREATE ROLE postgres LOGIN CREATEDB
CREATE TABLE known_databases (name name PRIMARY KEY)
END
)sh";

inline constexpr const char* pack =
    "exec pg_basebackup --pgdata - --format tar --compress 1 --wal-method none --checkpoint fast --no-manifest";

/// Drops what ALTER SYSTEM has set, since that could keep every server from starting.
inline constexpr const char* unpack = R"sh(
flock 9
mkdir "$PGDATA"
tar --extract --gzip --touch --directory "$PGDATA"
: >"$PGDATA/postgresql.auto.conf"
: >"$PGDATA/standby.signal"
)sh";

/// The server always ends by SIGKILL, so its System V memory is marked for removal as soon as the pid file names it.
/// docs/design/databases.md gives the reasons for the settings.
inline constexpr const char* serve = R"sh(
flock 9
chmod 500 "$PGDATA/pg_tblspc" # CREATE TABLESPACE must fail: no other server could replay it
{
  until memory=$(sed -n 7p "$PGDATA/postmaster.pid") && [ -n "$memory" ]; do sleep 0.02; done
  ipcrm -m "${memory##* }"
} 2>/dev/null &
exec postgres --listen_addresses= --unix_socket_directories="$PGHOST" --max_connections=300 \
  --synchronous_standby_names=asterism --primary_conninfo=host=/proc/self/fd/9 --wal_keep_size=16MB \
  --wal_sender_timeout=0 --wal_receiver_timeout=0 --wal_receiver_status_interval=1s --wal_retrieve_retry_interval=20ms \
  --fsync=off --restart_after_crash=off --dynamic_shared_memory_type=mmap --client_connection_check_interval=1s \
  --lc_messages=C --log_destination=stderr --log_min_messages=warning --log_min_error_statement=panic \
  --log_error_verbosity=terse --log_line_prefix= --log_checkpoints=off --jit=off
)sh";

inline constexpr const char* promote = "exec pg_ctl promote --silent --timeout 30";

}  // namespace script

}  // namespace asterism::databases
