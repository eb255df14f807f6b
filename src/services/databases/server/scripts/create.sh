# Creates a new server's files. Its programs need a name for their user, which a container's user id may lack.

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
