# Runs the server. The server mostly ends by SIGKILL, so its System V memory is marked for removal as soon as the pid
# file names it. docs/internals/databases.md gives the reasons for the settings.

flock 9
chmod 500 "$PGDATA/pg_tblspc" # CREATE TABLESPACE must fail: no other server could replay it
printf 'local all all trust\nlocal replication all trust\n' >"$PGHOST/hba.conf" # the node has checked the login
{
  until memory=$(sed -n 7p "$PGDATA/postmaster.pid") && [ -n "$memory" ]; do sleep 0.02; done
  ipcrm -m "${memory##* }"
} 2>/dev/null &
exec postgres --listen_addresses= --unix_socket_directories="$PGHOST" --hba_file="$PGHOST/hba.conf" \
  --synchronous_standby_names=asterism_synchronous_standby --primary_conninfo=host=/proc/self/fd/9 \
  --wal_keep_size=16MB --wal_level=logical --max_wal_senders=64 --max_replication_slots=64 \
  --wal_sender_timeout=0 --wal_receiver_status_interval=1s \
  --restart_after_crash=off --client_connection_check_interval=1s \
  --lc_messages=C --log_destination=stderr --log_min_messages=warning --log_min_error_statement=panic \
  --log_error_verbosity=terse --log_line_prefix= --log_checkpoints=off --jit=off
