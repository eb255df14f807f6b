// How a node calls PostgreSQL's programs.
#pragma once

#include <cstddef>
#include <cstdint>

namespace asterism::databases {

/// The node's own superuser and database. No role of the cluster has a slash in its name.
inline constexpr const char* node_user = "asterism/node";
inline constexpr const char* node_database = "asterism_node";
/// PostgreSQL would cut a longer name, which could make it another's.
inline constexpr size_t identifier_bytes_max = 63;
/// The role of all clients without logins, and the database that tools expect.
inline constexpr const char* common_name = "postgres";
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

/// Runs the script $2 in the instance's folder $1, with the programs of the version $MAJOR, or else the first of
/// $PROGRAMS. PostgreSQL refuses root, and the user nobody may be unable to enter the folder's parents, so all paths
/// lead through descriptor 9.
inline constexpr const char* enter = R"sh(
programs_of() {
  IFS=:
  for programs in $PROGRAMS "/usr/lib/postgresql/$1/bin"; do
    [ "$1" != 0 ] || { echo "$programs"; return; }
    case $("$programs/postgres" --version 2>/dev/null) in *") $1"[.a-z]*) echo "$programs"; return ;; esac
  done
  echo "PostgreSQL $1 is not installed" >&2
  return 1
}
PATH=$(programs_of "$MAJOR"):/usr/bin:/bin
SOURCE_PROGRAMS=$(programs_of "${SOURCE_MAJOR:-0}")
export PATH SOURCE_PROGRAMS
umask 077
mkdir -p "$1/server"
chmod 700 "$1/.."
chmod 755 "$1"
exec 9<"$1"
export PGHOST=/proc/self/fd/9/server PGDATA=/proc/self/fd/9/server/data
[ "$(id -u)" = 0 ] || exec sh -ec "$2"
[ "$(stat -c %U "$1/server")" = nobody ] || chown -R nobody "$1/server" # it is new, or root has copied it
exec setpriv --reuid nobody --regid "$(id -g nobody)" --clear-groups --no-new-privs --pdeathsig KILL sh -ec "$2"
)sh";

/// Fails where no server of the program $1 could be created: a library or a file of its package is missing, or the user
/// cannot be switched to, or has no name while libnss-wrapper is missing. It writes nothing.
inline constexpr const char* trial = R"sh(
PATH=/usr/bin:/bin
cd /
set -- "${1%/*}/initdb" --show --pgdata /nonexistent
id -un >/dev/null 2>&1 || [ -n "$(LD_PRELOAD=libnss_wrapper.so env true 2>&1)" ] || set -- "$1" --version
[ "$(id -u)" != 0 ] || set -- setpriv --reuid nobody --regid "$(id -g nobody)" --clear-groups --no-new-privs "$@"
exec "$@" >/dev/null
)sh";

/// All processes of a server inherit its lock, so this waits for the last one of an earlier server.
inline constexpr const char* clear = R"sh(
flock --verbose --wait 30 9
[ ! -e "$PGHOST/origin" ] || { rm "$PGHOST/origin" && sync "$PGHOST"; }
find "$PGHOST/" -mindepth 1 -delete
)sh";

/// Its programs need a name for their user, which a container's user id may lack.
inline constexpr const char* create = R"sh(
flock 9
if ! id -un >/dev/null 2>&1; then
  echo "asterism:x:$(id -u):$(id -g)::/:/bin/sh" >"$PGHOST/passwd"
  export LD_PRELOAD=libnss_wrapper.so NSS_WRAPPER_PASSWD="$PGHOST/passwd" NSS_WRAPPER_GROUP=/etc/group
fi
initdb --username "$PGUSER" --auth trust --encoding UTF8 --locale C.UTF-8 --data-checksums --wal-segsize 1 --no-sync >&2
run() { postgres --single -F -c exit_on_error=on -c log_checkpoints=off "$1" >/dev/null; }
echo "ALTER DATABASE postgres RENAME TO $PGDATABASE" | run template1
run "$PGDATABASE" <<END
REVOKE ALL ON DATABASE $PGDATABASE, template1 FROM PUBLIC
CREATE ROLE postgres LOGIN CREATEDB
CREATE TABLE known_databases (name name PRIMARY KEY)
END
)sh";

/// The server's log has the warnings of wrong checksums too. Here they could fill the pipe, which is read last.
inline constexpr const char* pack = R"sh(
export PGOPTIONS="$PGOPTIONS -c client_min_messages=error"
exec pg_basebackup --pgdata - --format tar --wal-method none --checkpoint fast --no-manifest
)sh";

/// Gives the tar of the server's own files. The server's own damage is no reason to withhold the rest.
inline constexpr const char* show_files =
    "exec pg_basebackup --pgdata - --format tar --wal-method none --checkpoint fast --no-manifest "
    "--no-verify-checksums";

inline constexpr const char* unpack = R"sh(
flock 9
mkdir "$PGDATA"
tar --extract --gzip --touch --directory "$PGDATA"
: >"$PGDATA/standby.signal"
)sh";

/// Writes the file `origin`. The folder of a server without fsync is whole only until the machine restarts. A copy of
/// the folder, which may have been made while the server ran, has another inode.
inline constexpr const char* mark = R"sh(
lasts=synced
$IS_SYNCED || lasts=$(cat /proc/sys/kernel/random/boot_id)
echo "$lasts $ORIGIN $(stat -c %i "$PGDATA")" >"$PGHOST/origin"
sync "$PGHOST/origin" "$PGHOST"
)sh";

inline constexpr const char* sync_data = "exec initdb --sync-only >&2";

inline constexpr const char* note_checked = R"sh(printf %s "$BASE" >"$PGHOST/checked")sh";

/// Succeeds if the folder is whole and has the same $ORIGIN, and leaves it synced and ready for a standby. Gives what
/// note_checked has written. A stored mark may lack the inode. The histories of timelines without WAL are
/// removed, so that the server asks for the timeline of its last record: see Standby::check_kept_wal().
inline constexpr const char* resume = R"sh(
flock --wait 30 9
rm -rf "$PGHOST"/*.password "$PGHOST/blocked"
boot=$(cat /proc/sys/kernel/random/boot_id)
own="$ORIGIN $(stat -c %i "$PGDATA")"
case $(cat "$PGHOST/origin") in
  "synced $own") ;;
  "$boot $own" | "$boot $ORIGIN")
    initdb --sync-only >&2
    echo "synced $own" >"$PGHOST/origin"
    sync "$PGHOST/origin" ;;
  *) exit 1 ;;
esac
rm -rf "$PGDATA/postmaster.pid" "$PGHOST"/.s.PGSQL.* "$PGDATA"/pg_replslot/* "$PGDATA/promote"
: >"$PGDATA/standby.signal"
cd "$PGDATA/pg_wal"
ls -r | sed '/^[0-9A-F]\{24\}$/Q' | grep 'history$' | xargs -r rm
cat "$PGHOST/checked" || :
)sh";

/// Writes the password file $FILE for libpq, or removes it. The next server of this node finds none.
inline constexpr const char* keep_password = R"sh(
[ -n "$PASSWORD" ] || exec rm -f "$FILE"
printf '*:*:*:*:%s\n' "$PASSWORD" >"$FILE"
)sh";

inline constexpr const char* show_segment = R"sh(exec cat "$PGDATA/pg_wal/$SEGMENT")sh";

/// Gives the position at which the next server begins its replay, and then the files of pg_wal, each on a line.
inline constexpr const char* list_wal = R"sh(
cd "$PGDATA"
{ cat backup_label 2>/dev/null || pg_controldata; } |
  sed -n 's/^\(START WAL LOCATION\|Latest checkpoint.s REDO location\): *\([^ ]*\).*/\2/p'
exec ls pg_wal
)sh";

/// Its input has files for a server that does not run, each behind a line with its size and its path.
inline constexpr const char* add_files = R"sh(
cd "$PGDATA"
while read -r size path; do
  head -c "$size" >../added
  [ "$(stat -c %s ../added)" = "$size" ]
  sync ../added
  mkdir -p "${path%/*}"
  mv ../added "$path"
done
)sh";

/// Replaces what ALTER SYSTEM has set, since that could keep every server from starting.
inline constexpr const char* configure = R"sh(
printf %s "$DUTY" >"$PGHOST/duty"
mv "$PGHOST/duty" "$PGHOST/duty.conf"
printf %s "$SETTINGS" >"$PGDATA/settings"
mv "$PGDATA/settings" "$PGDATA/postgresql.auto.conf"
[ ! -e "$PGDATA/postmaster.pid" ] || pg_ctl reload --silent
)sh";

/// The server mostly ends by SIGKILL, so its System V memory is marked for removal as soon as the pid file names it.
/// docs/internals/databases.md gives the reasons for the settings.
inline constexpr const char* serve = R"sh(
flock 9
chmod 500 "$PGDATA/pg_tblspc" # CREATE TABLESPACE must fail: no other server could replay it
{
  until memory=$(sed -n 7p "$PGDATA/postmaster.pid") && [ -n "$memory" ]; do sleep 0.02; done
  ipcrm -m "${memory##* }"
} 2>/dev/null &
exec postgres --listen_addresses= --unix_socket_directories="$PGHOST" \
  --synchronous_standby_names=asterism_synchronous_standby --primary_conninfo=host=/proc/self/fd/9 \
  --wal_keep_size=16MB --wal_level=logical --max_wal_senders=64 --max_replication_slots=64 \
  --wal_sender_timeout=0 --wal_receiver_status_interval=1s \
  --restart_after_crash=off --client_connection_check_interval=1s \
  --lc_messages=C --log_destination=stderr --log_min_messages=warning --log_min_error_statement=panic \
  --log_error_verbosity=terse --log_line_prefix= --log_checkpoints=off --jit=off
)sh";

/// Stops the processes whose ids are on a line of its input, until the next line. They may have ended.
inline constexpr const char* pause_processes = R"sh(
exec 2>/dev/null
while read -r ids; do
  kill -STOP $ids || :
  read -r _ || :
  kill -CONT $ids || :
done
)sh";

/// The group may never get the new timeline, and another promotion would have the same number.
/// The worker of a subscription loads libpqwalreceiver before it does anything else. The folder `blocked` comes first
/// in the dynamic_library_path, so the empty file there makes every worker fail until allow_subscriptions has run.
inline constexpr const char* promote = R"sh(
mkdir -p "$PGHOST/blocked"
: >"$PGHOST/blocked/libpqwalreceiver"
rm "$PGHOST/origin"
sync "$PGHOST"
exec pg_ctl promote --silent --timeout 30
)sh";

inline constexpr const char* allow_subscriptions = R"sh(exec rm -rf "$PGHOST/blocked")sh";

/// PostgreSQL's processes notice the death of the postmaster when a pipe loses its only writer. A subscription then
/// stops waiting for the group, and confirms its commit to the source. This script becomes a second writer, and says so
/// by a line. If its input ends before it is killed, the node or the node's worker process has died. It outlives these
/// in a session of its own, and kills the subscriptions' processes before it lets go of the pipe.
inline constexpr const char* shield_children = R"sh(
postmaster=$(head -n 1 "$PGDATA/postmaster.pid")
exec 8>"$(find "/proc/$postmaster/fd" -lname 'pipe:*' -perm -u=w ! -name '[12]' -print -quit)"
exec setsid --fork --wait sh -c '
echo
read -r _
for process in /proc/[0-9]*; do
  [ "$process/cwd" -ef "$PGDATA" ] && grep -qs "logical replication" "$process/cmdline" &&
    kill -KILL "${process#/proc/}"
done'
)sh";

/// The server would wait for the other replication connections, which get no answers any more.
inline constexpr const char* shut_down = R"sh(
psql -Xqc "SELECT pg_terminate_backend(pid) FROM pg_stat_replication
  WHERE application_name <> 'asterism_synchronous_standby'" >/dev/null
exec pg_ctl stop --silent --mode fast --no-wait
)sh";

/// Copies the source's database $DATABASE with owners, grants and settings; with $SCHEMA_ONLY, without its rows.
/// With $IN_SECTIONS it creates only the empty database, and keeps the dump for restore_section.
/// - Roles that the target lacks are created first, with their passwords and members. A role that it has gets no more
/// members, since
///   that would give them rights in its other databases.
/// - pg_dump is that of $SOURCE_MAJOR: a newer major version's may predate what a minor release has added to the
///   source's catalog. With SQL_ASCII it converts nothing, not even the database's name.
/// - Extensions that need no superuser go to the database's owner, since pg_dump does not say whose they are.
inline constexpr const char* copy = R"sh(
export PGCLIENTENCODING=UTF8
source="env PGHOST=/proc/self/fd/9 PGPORT=5433"
roles=$PGHOST/roles
errors=$PGHOST/errors
$source psql -XAtq -v ON_ERROR_STOP=1 >"$roles" <<'END'
SELECT format('SELECT %L WHERE %L NOT IN (TABLE old_roles) \gexec', statement, rolname)
FROM pg_roles, LATERAL (
  SELECT 1 AS step, format('CREATE ROLE %I CONNECTION LIMIT %s ', rolname, rolconnlimit) ||
    string_agg(CASE WHEN has THEN '' ELSE 'NO' END || attribute, ' ') AS statement
  FROM (VALUES ('LOGIN', rolcanlogin), ('SUPERUSER', rolsuper), ('CREATEDB', rolcreatedb), ('INHERIT', rolinherit),
               ('CREATEROLE', rolcreaterole), ('BYPASSRLS', rolbypassrls),
               ('REPLICATION', rolreplication)) attributes (attribute, has)
  UNION ALL
  SELECT 2, format('UPDATE pg_authid SET (rolpassword, rolvaliduntil) = (%L, %L) WHERE rolname = %L',
    own.rolpassword, to_json(own.rolvaliduntil) #>> '{}', own.rolname)
  FROM pg_authid own WHERE own.oid = pg_roles.oid
  UNION ALL
  SELECT 2, format('INSERT INTO pg_db_role_setting VALUES (0, %L::regrole, %L)', oid::regrole, rolconfig)
  WHERE rolconfig IS NOT NULL
  UNION ALL
  SELECT 3, format('GRANT %I TO %s', rolname, member::regrole) || coalesce( -- these options came with version 16
    ' WITH ADMIN ' || admin_option || ', INHERIT ' || (to_jsonb(m) ->> 'inherit_option') || ', SET ' ||
    (to_jsonb(m) ->> 'set_option'), CASE WHEN admin_option THEN ' WITH ADMIN OPTION' ELSE '' END)
  FROM pg_auth_members m WHERE roleid = pg_roles.oid) statements
WHERE rolname !~ '^asterism/' ORDER BY step
END
psql -Xq1 -v ON_ERROR_STOP=1 -c 'CREATE TEMP TABLE old_roles AS SELECT rolname FROM pg_roles' -f "$roles"
dump() {
  $source PGDATABASE="$DATABASE" "$SOURCE_PROGRAMS/pg_dump" --format custom --compress 0 --quote-all-identifiers \
    --encoding SQL_ASCII ${SCHEMA_ONLY:+--schema-only} || echo pg_dump has failed >&2
}
restore() {
  [ -n "$IN_SECTIONS" ] || exec pg_restore --create --exit-on-error --dbname "$PGDATABASE"
  cat >"$PGHOST/dump"
  pg_restore --create --list "$PGHOST/dump" | grep -E '^[0-9; ]+(DATABASE|(ACL|COMMENT) - DATABASE) ' >"$PGHOST/list"
  pg_restore --create --exit-on-error --dbname "$PGDATABASE" --use-list "$PGHOST/list" "$PGHOST/dump"
}
if ! { dump | restore; } 2>"$errors" || grep -qx 'pg_dump has failed' "$errors"; then
  grep -v ': warning: ' "$errors" | head -c 400 >&2
  exit 1
fi
PGDATABASE="$DATABASE" psql -Xq -v ON_ERROR_STOP=1 -c ANALYZE -c "UPDATE pg_extension SET extowner = datdba
  FROM pg_database, pg_available_extension_versions WHERE datname = current_database() AND name = extname AND trusted"
)sh";

inline constexpr const char* restore_section =
    R"sh(exec pg_restore --exit-on-error --section "$SECTION" --dbname "$DATABASE" "$PGHOST/dump")sh";

}  // namespace script

}  // namespace asterism::databases
