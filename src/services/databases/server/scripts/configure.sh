# Writes the settings $DUTY and $SETTINGS. Replaces what ALTER SYSTEM has set, since that could keep every server from
# starting. The server does not read the folder's pg_hba.conf: with $GUARDS_COPIES, a client's copy asks for passwords.

printf %s "$DUTY" >"$PGHOST/duty"
mv "$PGHOST/duty" "$PGHOST/duty.conf"
printf %s "$SETTINGS" >"$PGDATA/settings"
mv "$PGDATA/settings" "$PGDATA/postgresql.auto.conf"
if $GUARDS_COPIES; then
  printf '%s scram-sha-256\n' 'local all all' 'host all all 127.0.0.1/32' 'host all all ::1/128' >"$PGHOST/copied"
  mv "$PGHOST/copied" "$PGDATA/pg_hba.conf"
fi
[ ! -e "$PGDATA/postmaster.pid" ] || pg_ctl reload --silent
